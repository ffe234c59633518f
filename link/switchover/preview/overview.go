package preview

import (
	"slices"
	"strings"

	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/rest/api"
)

// A plan begins with what its reader wants to know: how long the move takes, how much disk it needs, and what applications can notice. Screens show
// the assumptions and hawser's own steps only on request, so whatever can change the reader's decision must be in this file too.

// overview has the time, the disk, and what happens to each cluster.
func (c moveCosts) overview() []api.PlanLine {
	here := "an unknown amount"
	if c.Bytes != nil {
		here = explain.Size(*c.Bytes)
	}
	if c.outgrowsBuffer() {
		here = explain.Size(c.buffer.limit)
	}
	disk := line("Disk", "%s on hawser, and %s for each replica on the target.", here, explain.Size(c.sum.TargetBytes()))
	if c.sum.FillerBytes > c.sum.TargetBytes()/10 {
		disk.Text += " During the copy, each replica needs up to " + explain.Size(c.sum.FillerBytes) + " more."
	}
	disk.Text += c.diskCaveats()
	copied, _ := c.copied()
	target := line("The target", "gets the %s.", some(copied))
	if !c.Unlocked {
		target.Text += " Producers cannot write to a topic there until " + c.ifStandby("a failover.", "you promote it.")
	}
	source := line("The source", "%s", c.ifStandby("is only read, until a failover.", c.fence))
	first := line("First copy", "%s.", about(c.sum.Time(c.in)))
	if limited := c.sum.LimitTime(c.in); limited >= costlyFrom && limited > c.sum.Time(c.in)/2 {
		first.Text += " To make it faster, raise " + c.limit + "."
	}
	return slices.Concat([]api.PlanLine{first}, c.slowest(), []api.PlanLine{disk, source, target})
}

// notices says what applications can find different on the target. It names every topic.
func (c moveCosts) notices(p *api.MovePlan) (list []string) {
	add := func(topics []string, text string) {
		if len(topics) > 0 {
			list = append(list, strings.Join(topics, ", ")+": "+text)
		}
	}
	add(p.Marked, "Offsets without a record get transaction markers. "+pushplan.MarkerEffects)
	add(c.filled(), "Nobody can read the topic on the target until Kafka has compacted it once.")
	add(p.Translated, "The records get other offsets. Hawser translates the offsets of groups, but not those that an application stores elsewhere. "+
		"Retention and compaction stay off until the promotion.")
	add(c.Declared, "The topic exists on the target without records, and keeps its replicas and configs there.")
	add(c.Adopted, "The topic exists on the standby without records. It keeps its replicas, and gets the configs of the source.")
	add(c.Unknown, "The target does not say which configs the topic would get. It says that only to a user with DESCRIBE_CONFIGS, within its controller_mutation_rate.")
	if c.LeftOut > 0 {
		list = append(list, "The target does not get the oldest records, because "+settings.KeyStartSpec+" leaves out "+explain.Count(int(c.LeftOut), "offset")+".")
	}
	_, omitted := c.copied()
	if c.Unlocked { // without an authorizer on the target, no application misses an ACL
		omitted = slices.DeleteFunc(omitted, func(what string) bool { return what == "ACLs" })
	}
	if len(omitted) > 0 {
		list = append(list, "The link does not copy "+strings.Join(omitted, " or ")+".")
	}
	if c.Unsampled > 0 {
		list = append(list, "The plan has not sampled the "+explain.Count(c.Unsampled, "smallest topic")+", which may get transaction markers.")
	}
	return list
}

func (c moveCosts) filled() []string {
	return c.named(func(t moveplan.MoveTopic) bool { return c.each[t.Name].Fillers > 0 })
}

// copied says what the target gets, and what the configs of the link leave out.
func (w moveWords) copied() (copied, omitted []string) {
	for _, part := range []struct {
		is   bool
		what string
	}{{true, "records"}, {w.set.Offsets.Wanted(), "group offsets"}, {w.set.ACLs.Enabled, "ACLs"}, {w.set.Quotas.Enabled, "client quotas"}} {
		if part.is {
			copied = append(copied, part.what)
		} else {
			omitted = append(omitted, part.what)
		}
	}
	return copied, omitted
}
