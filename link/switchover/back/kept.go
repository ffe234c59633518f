package back

import (
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/wayback"
	"github.com/hawserio/hawser/meta"
)

// After a failover, the source has records that the target never got. It keeps them if the target has only markers at their offsets. This file
// adds that to the returns of a command, and says in the plan what it means for transactions and groups (rules F7 and F13).

// keepOwn follows the drafts of the returns.
func (s *survey) keepOwn() {
	list := s.accepted()
	hasOwn := slices.ContainsFunc(list, func(c *candidate) bool { return len(c.kept()) > 0 })
	if !hasOwn {
		return
	}
	s.keepTransactionsWhole(list)
	hasNewOwn := slices.ContainsFunc(list, func(c *candidate) bool {
		return slices.ContainsFunc(c.parts, func(p wayback.Partition) bool { return p.HasOwn })
	})
	for _, c := range list {
		c.ret.Producers = c.producers()
		c.ret.TargetLeads = hasNewOwn
		if c.keeps() {
			c.ret.Kept = c.kept()
		}
	}
}

func (c *candidate) kept() (all []meta.KeptRange) {
	for _, p := range c.parts {
		all = append(all, p.Kept...)
	}
	return all
}

// keeps reports whether the source has records that the target lacks, and goes on having them.
func (c *candidate) keeps() bool {
	return len(c.kept()) > 0 && c.conflict() == "" && c.ret.Recreate == nil
}

func (c *candidate) producers() (all []kafka.ProducerID) {
	for _, p := range c.parts {
		all = append(all, p.Producers...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (c *candidate) replace() {
	c.planRecreation()
	c.out.Method = methodOf(c.ret)
}

// keepTransactionsWhole is for transactions that only the source has, and that wrote to a topic which it keeps and to one which is replaced.
func (s *survey) keepTransactionsWhole(list []*candidate) {
	var topics []wayback.Transactions
	for _, c := range list {
		topics = append(topics, wayback.Transactions{Topic: c.name, Producers: c.producers(), AreKept: c.keeps()})
	}
	torn := wayback.Torn(topics, s.img.Links[s.id].Returns)
	for _, c := range list {
		tear, isTorn := torn[c.name]
		switch {
		case !isTorn:
		case s.cmd.AcceptDifference:
			c.out.Warnings = append(c.out.Warnings, tear.String())
		case tear.Kept != c.name:
			refuse(c.out, obstacle.New(obstacle.TearsTransactions, "%s", tear).With(obstacle.AcceptDifference))
		case slices.Contains(s.cmd.Recreate, c.name):
			c.replace()
		default:
			refuse(c.out, obstacle.New(obstacle.TearsTransactions, "%s To remove those transactions whole, give '%s' to --recreate too, which "+
				"deletes it on the source.", tear, c.name).With(obstacle.AcceptDifference))
		}
	}
}

// describeKept adds the kept records, and the groups that they concern, to the plan.
func (s *survey) describeKept(groups wayback.Groups) {
	keeping := slices.DeleteFunc(s.accepted(), func(c *candidate) bool { return len(c.ret.Kept) == 0 })
	var records int64
	var repaired []string
	for _, c := range keeping {
		records += stored.KeptRecords(c.ret.Kept)
		c.warnOfSlowGroups(groups)
		if slices.ContainsFunc(slices.Collect(maps.Values(c.delivered())), func(n int64) bool { return n > 0 }) {
			repaired = append(repaired, c.name)
		}
	}
	if len(repaired) > 0 {
		s.warn("The source gets the copies that a repair has delivered, and keeps their originals: %s. A reader that starts before the failover, "+
			"such as a new group, gets both.", brief.Quoted(repaired))
	}
	if len(keeping) > 0 {
		s.plan.Changes = slices.Insert(s.plan.Changes, 0, fmt.Sprintf("Keep the records that only the source has (up to %d), because the target has "+
			"markers at their offsets: %s.", records, brief.Quoted(namesOf(keeping))))
	}
}

// warnOfSlowGroups names the groups that cannot pass the kept records, because they have yet to read older ones.
func (c *candidate) warnOfSlowGroups(groups wayback.Groups) {
	before := map[string]bool{}
	for _, p := range groups.OnTarget[c.name] {
		for _, r := range stored.KeptIn(c.ret.Kept, p.Partition) {
			if r.Passes.To > r.From && p.State.Start < r.Passes.From && !p.Share {
				before[p.Group] = true
			}
		}
	}
	if len(before) > 0 {
		c.out.Warnings = append(c.out.Warnings, "These groups have not reached the failover yet: "+brief.Quoted(slices.Sorted(maps.Keys(before)))+
			". They will read the kept records, and again what a repair or an application has repeated. To avoid that, let them catch up on the target first.")
	}
}
