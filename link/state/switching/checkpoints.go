package switching

import (
	"github.com/hawserio/hawser/link/state/gapplan"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
	"time"
)

// Flink and Spark keep offsets and transactions in checkpoints, which no link can change. These notes say what a switch means for them.

// planGap says which gap a failover leaves in some topics. The list is sorted.
func (f *failover) planGap(topics []string) {
	floor, markedFloor := f.GapFloor, f.MarkedFloor
	if !f.Settings.HasGap {
		floor, markedFloor = gapplan.Least, gapplan.Least
	} else if f.Settings.Gap == 0 {
		f.Warnings.say(NoGap)
		return
	}
	marked := those(f.Marked, func(name string) bool { return has(topics, name) })
	if len(marked) < len(topics) && floor > 0 {
		f.Lines.add(Note{Kind: LeavesGap, N: floor, Yes: len(f.Marked) == 0 && len(f.UnmarkedTables) > 0})
	}
	if len(marked) > 0 {
		f.Lines.add(Note{Kind: MarksGap, Names: marked, N: markedFloor})
	}
}

// planSinks names the Flink jobs that would ask the source to commit a transaction of this cluster.
func (f *failback) planSinks() {
	if f.needs(Action{Verb: AskSinks, Topics: f.topics.returning()}) {
		return
	}
	switch {
	case f.rq.NewSinkUIDs || f.options.Finish:
		f.Lines.about(ResetsSinks, f.Sinks)
	case len(f.Sinks) > 0:
		f.block(Note{Kind: SinksPending, Names: f.Sinks}, obstacle.NewSinkUIDs)
	}
	var owed []string
	for _, c := range stored.OwedCommits(f.Image, f.Link.ID) {
		owed = append(owed, c.ID)
	}
	f.Warnings.about(CommitsOwed, union(owed, nil))
	if f.failed(AskSinks) {
		f.Warnings.add(Note{Kind: SinksUnknown, Text: f.Results[AskSinks].Text})
	}
}

// sinksMax limits the search for sinks, because an emergency must not wait for it.
const sinksMax = 3 * time.Second

// planClientsOfPair says what clients need because the other Kafka has other leader epochs, and knows no transaction of this one.
func (f *failover) planClientsOfPair() {
	if f.Change == nil || f.needs(Action{Verb: AskSinks, Topics: names(f.moving, every), Within: sinksMax}) {
		return
	}
	for i, line := range f.Lines {
		if line.Kind == Restarts || line.Kind == RestartsAll {
			f.Lines[i].Cause = &Note{Kind: StopsBeforeNewAddress}
		}
	}
	if len(f.Sinks) > 0 {
		f.Lines.add(Note{Kind: ResetsSinksOfPair, Names: f.Sinks, Yes: f.Mode == api.Emergency})
	}
	if f.failed(AskSinks) {
		f.Warnings.add(Note{Kind: SinksOfPairUnknown, Text: f.Results[AskSinks].Text})
	}
}

func (o Observed) reused(topics []Topic) (ranges []string) {
	for _, t := range topics {
		for _, r := range o.Seen[t.Name].Reused {
			ranges = append(ranges, r.String())
		}
	}
	return ranges
}

func (j *judging) checkpoints() {
	if j.Switching { // a command that waits shows each warning as its reason
		return
	}
	j.Warnings.about(OffsetsReused, j.reused(j.topics))
	j.Warnings = append(j.Warnings, LostCommits(j.link.Image.Outages[j.link.Link.ID])...)
}

// LostCommits names the commits that this cluster has refused in an outage, which can be nil.
func LostCommits(o *meta.Outage) (notes Notes) {
	if o == nil {
		return nil
	}
	for _, k := range []Kind{CommitsLost, CommitsUnproven, CommitsRepaired} {
		n := Note{Kind: k}
		for _, c := range o.LostCommits {
			if kindOfCommit(c) == k {
				n.Names = append(n.Names, c.ID)
				n.Yes = n.Yes || c.Sink
			}
		}
		if len(o.LostCommits) == meta.LostCommitsMax {
			n.N = meta.LostCommitsMax
		}
		if len(n.Names) > 0 {
			n.Names = union(n.Names, nil)
			notes.add(n)
		}
	}
	return notes
}

func kindOfCommit(c meta.LostCommit) Kind {
	switch {
	case c.Repaired:
		return CommitsRepaired
	case c.Maybe:
		return CommitsUnproven
	}
	return CommitsLost
}
