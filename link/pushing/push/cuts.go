package push

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/recovery/rewind"
	"github.com/hawserio/hawser/link/recovery/standing"
	"github.com/hawserio/hawser/link/recovery/window"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/offsetplan"
)

// The standby of a pair gets only what is final. Package standing makes the cuts that say what that is, and this file passes them on: the records
// of the last cut to the writers (rule B1), and its group offsets to the next point (rule B2).

// noteCut starts a step after each regular cut. If the last step is still waiting for a slow broker, an extra round passes the cut on, so that the
// transactions on the other brokers do not wait too.
func (r *Runner) noteCut() {
	r.hasNewCut.Store(true)
	r.late.Reset(restIdle)
	r.Wake()
}

// finals returns the offsets below which the writers may send transactions.
func (r *tracker) finals(jobs []*job) writer.Finals {
	r.hasNewCut.Store(false)
	last, _ := r.cuts.Last()
	if last == nil {
		return nil
	}
	finals := writer.Finals{}
	for _, j := range jobs {
		if last.Topics[j.Topic] != nil {
			finals[j.Topic] = finalsOf(last, j.Topic)
		}
	}
	return finals
}

func finalsOf(cut *standing.Cut, topic kafka.TopicID) (list []writer.Final) {
	for p, below := range cut.Topics[topic].Stable {
		list = append(list, writer.Final{Below: below, Truncations: cut.Now.Live[topic][int32(p)].Truncations})
	}
	return list
}

// passCut gives a quick cut to the writers of the topics with transactions, without a step.
func (r *Runner) passCut(ctx context.Context, cut *standing.Cut) {
	finals := writer.Finals{}
	var ranges []leaders.Range
	for id, t := range cut.Topics {
		if t.HasTransactions {
			finals[id] = finalsOf(cut, id)
			ranges = append(ranges, leaders.Range{Topic: id, End: int32(len(t.Stable))})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, shortRound)
	defer cancel()
	_, _ = writer.CutQuery.Ask(ctx, r.leader, ranges, finals) // after an error, the next round has the cut too
}

// pointOfCut returns the last cut as a point, or nil if its groups may have passed output that it lacks.
func (r *standby) pointOfCut(jobs []*job) *point {
	last := r.cuts.LastWithGroups()
	// A topic that has never caught up can lack the output of commits that are older than the link, as after a reversal.
	lacksOutput := func(j *job) bool { return last.Topics[j.Topic] == nil || last.Now.CaughtUpMs(j.Topic) == window.Never }
	hasAllPartitions := last != nil && len(last.LeftOut) == 0 && len(last.Unusable) == 0
	if !hasAllPartitions || slices.ContainsFunc(jobs, lacksOutput) {
		return nil
	}
	p := &point{at: time.UnixMilli(last.CompleteMs), logs: leaders.Parts[leaders.State]{}}
	var commits []group.Position
	shares, purged := map[string][]offsetplan.Share{}, map[kafka.TopicID]bool{}
	for _, j := range jobs {
		t := last.Topics[j.Topic]
		purged[j.Topic] = loss.Purges(j.Target.Name)
		commits = append(commits, rewind.Positions(j.topic.Name, t.Groups)...)
		window.AddShares(shares, j.topic.Name, t.Shares)
		p.logs[j.Topic] = map[int32]leaders.State{}
		for n, part := range t.Parts {
			p.logs[j.Topic][int32(n)] = leaders.State{Start: last.Now.Live[j.Topic][int32(n)].LogStart, End: min(part.To, part.End)}
		}
	}
	p.groups = carry.PositionsOf(commits, shares)
	p.deletable = r.starts.passedBy(last, purged, r.broker.Now())
	return p
}

// cutStarts delays log starts until the groups have passed them. Kafka Streams deletes the records that it has committed, but a cut can have
// older commits than that, because one of its partitions lags (rules B2 and F16).
type cutStarts struct {
	seen   leaders.Parts[leaders.State] // nil if none wait
	seenAt time.Time
	passed leaders.Parts[leaders.State]
}

// passedBy returns the log starts of a time whose commits all count in a cut. Hawser's own log starts also wait for the recovery window,
// which the purged topics of Kafka Streams need not do on the standby, so those get the log starts of the source.
func (s *cutStarts) passedBy(cut *standing.Cut, purged map[kafka.TopicID]bool, now time.Time) leaders.Parts[leaders.State] {
	countedMs := min(cut.CompleteMs, cmp.Or(cut.DroppedMs, cut.CompleteMs))
	if s.seen != nil && countedMs > s.seenAt.UnixMilli() {
		s.passed, s.seen = s.seen, nil
	}
	if s.seen == nil {
		s.seen, s.seenAt = leaders.Parts[leaders.State]{}, now
		for id, parts := range cut.Now.Live {
			s.seen[id] = map[int32]leaders.State{}
			for n, part := range parts {
				start := part.LogStart
				if purged[id] {
					start = max(start, part.Start)
				}
				s.seen[id][n] = leaders.State{Start: start}
			}
		}
	}
	return s.passed
}
