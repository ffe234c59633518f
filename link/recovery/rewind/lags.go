package rewind

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/recovery/cut"
	"github.com/hawserio/hawser/link/recovery/window"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
)

// A cut waits for its slowest partition. But a first copy, or one dead broker of the source, must not hold back all groups, or a whole standby. So
// a partition that is far behind the others is left out: nothing waits for it, and the plan says what is in doubt because of that.
//
// A Kafka that stands by could not take back half of a transaction, though. So if the source uses transactions, its cuts wait for each partition
// that has once had all records, for as long as the recovery window reaches back (rule B1).

const (
	// LeftOutAfter is how far a partition must be behind the newest one.
	LeftOutAfter = time.Minute
	// lagsAfter is how far it must be behind to count as lagging. Partitions that keep up differ by less.
	lagsAfter = 2 * time.Second
	// The last cut for a standby first tries to go back by up to thoroughFor, which is within the default recovery window. It may take thoroughMax.
	thoroughFor = 10 * time.Minute
	thoroughMax = 10 * time.Second
)

// Lag is a partition that is behind, by its name on the source.
type Lag struct {
	kafka.TopicPartition
	CaughtUpMs int64 // when it last had all records, or when its mirror topic was created
}

// lags says how far the partitions of a cut were mirrored. Times are in Unix ms, by the clock of this cluster.
type lags struct {
	// completeMs is when all partitions had caught up, apart from those that are left out. newestMs is that time of the newest one.
	completeMs, newestMs int64
	// behind has the partitions that lag, and leftOut a part of them.
	behind, leftOut map[kafka.TopicPartition]int64
	// most is how far the slowest partition that a cut may leave out is behind the newest one.
	most time.Duration
}

// waits reports whether the cut waits for a partition that lags.
func (l lags) waits() bool { return len(l.behind) > len(l.leftOut) }

func (c *consistent) findLags(target window.Checkpoint) {
	l := lags{completeMs: target.AtMs, behind: map[kafka.TopicPartition]int64{}, leftOut: map[kafka.TopicPartition]int64{}}
	var list []Lag
	awaited := map[kafka.TopicPartition]bool{}
	for _, m := range c.all() {
		for p := range m.Topic.Partitions {
			one := Lag{kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: p}, c.plan.Now.Live[m.Topic.ID][p].CaughtUpMs}
			if c.plan.AsOfMs != 0 {
				one.CaughtUpMs = target.CaughtUpMs(m.Topic.ID)
			}
			l.newestMs = max(l.newestMs, one.CaughtUpMs)
			awaited[one.TopicPartition] = c.awaits(m, one.CaughtUpMs)
			if one.CaughtUpMs == window.Never {
				one.CaughtUpMs = max(m.Topic.CreatedMs, c.plan.Now.Live[m.Topic.ID][p].RefilledMs)
			}
			list = append(list, one)
		}
	}
	for _, one := range list {
		behind := time.Duration(l.newestMs-one.CaughtUpMs) * time.Millisecond
		mayLeaveOut := !awaited[one.TopicPartition]
		if mayLeaveOut {
			l.most = max(l.most, behind)
		}
		if behind > lagsAfter {
			l.behind[one.TopicPartition] = one.CaughtUpMs
		}
		isStarved := c.rq.Standby != nil && c.rq.Standby.Starved[one.TopicPartition]
		if isStarved || mayLeaveOut && c.leavesOut(one.TopicPartition, behind) {
			l.leftOut[one.TopicPartition] = one.CaughtUpMs
		} else {
			l.completeMs = min(l.completeMs, one.CaughtUpMs)
		}
	}
	c.lags = l
}

// awaits reports whether a cut waits for a partition of a topic, however far that is behind. The last cut gives that up if it takes too long.
func (c *consistent) awaits(m stored.Mirror, caughtUpMs int64) bool {
	log, usesTransactions := c.hidden[stored.Transactions]
	s := c.rq.Standby
	mayWait := s != nil && (s.Standing || s.isThorough)
	if !mayWait || !usesTransactions || !window.IsAwaited(m, caughtUpMs) {
		return false
	}
	w := log.Rec.Window
	hasWholeLog := w == nil || w.Starts == nil
	return hasWholeLog || w.SinceMs <= caughtUpMs-window.BeforeLag.Milliseconds()
}

func (c *consistent) leavesOut(tp kafka.TopicPartition, behind time.Duration) bool {
	switch s := c.rq.Standby; {
	case s != nil && s.isThorough:
		return behind > thoroughFor
	case s != nil && s.Standing:
		return behind > LeftOutAfter && s.MayLeaveOut(tp)
	}
	return behind > LeftOutAfter
}

func sorted(times map[kafka.TopicPartition]int64) (list []Lag) {
	for tp, ms := range times {
		list = append(list, Lag{tp, ms})
	}
	slices.SortFunc(list, func(a, b Lag) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return list
}

// isLeftOut reports whether a cut for a standby does not read a partition. That of any other link reads all.
func (c *consistent) isLeftOut(tp kafka.TopicPartition) bool {
	_, is := c.lags.leftOut[tp]
	return is && c.rq.Standby != nil
}

// readStuck lets the cut for a standby begin earlier if a commit may be stuck. A partition with too few replicas takes no marker, although it
// counts as caught up. Its transaction has been committed in the other partitions, perhaps long before what a cut usually reads.
func (c *consistent) readStuck(ctx context.Context) error {
	s := c.rq.Standby
	if s == nil {
		return nil
	}
	oldestMs := c.lags.newestMs - thoroughFor.Milliseconds()
	fromMs := max(s.ReadFromMs-readBefore.Milliseconds(), oldestMs)
	switch {
	case s.isThorough && c.hasOldTransaction():
		fromMs = oldestMs
	case s.ReadFromMs == 0:
		return nil
	}
	if fromMs >= c.begin.AtMs {
		return nil
	}
	var err error
	c.begin, err = c.At(ctx, fromMs)
	return err
}

// hasOldTransaction reports whether a transaction that was open at the beginning of the cut still is.
func (c *consistent) hasOldTransaction() bool {
	for _, m := range c.all() {
		for n, then := range c.begin.Topics[m.Topic.ID].Parts {
			if then.Stable < then.End && c.plan.Now.Live[m.Topic.ID][int32(n)].Stable < then.End {
				return true
			}
		}
	}
	return false
}

// awaitNew gives empty logs to the partitions that transactions have written to, and that the link is about to mirror. Otherwise, a standby would
// get the other half of those transactions.
func (c *consistent) awaitNew() {
	for _, s := range c.facts.States {
		for _, tp := range s.Partitions {
			if _, has := c.facts.Logs[tp]; !has && !kafka.IsInternal(tp.Topic) && (c.sources[tp.Topic] || c.Selects(tp.Topic)) {
				c.facts.Logs[tp] = cut.Log{}
			}
		}
	}
}

// nameLeftOut says in the plan who is in doubt because of the partitions that are left out.
func (c *consistent) nameLeftOut(ctx context.Context) {
	var names []string
	sinceMs := c.lags.newestMs
	for _, one := range c.plan.LeftOut {
		sinceMs = min(sinceMs, one.CaughtUpMs)
		if !kafka.IsInternal(one.Topic) {
			names = append(names, one.String())
		}
	}
	groups := map[string]bool{}
	for _, m := range c.mirrors {
		for _, commit := range c.plan.Topics[m.Topic.ID].Groups {
			groups[commit.Group] = true
		}
	}
	if len(names) > 0 && len(groups) > 0 {
		c.plan.GroupsInDoubt = fmt.Sprintf("These partitions lack records since %s: %s. If one of these groups writes to them, it can have passed "+
			"input whose output is missing: %s.", timeText(sinceMs), some(names), some(slices.Sorted(maps.Keys(groups))))
	}
	_, usesTransactions := c.hidden[stored.Transactions]
	if len(c.plan.LeftOut) == 0 || c.rq.Standby == nil || !usesTransactions {
		return
	}
	ids := "any transactional ID"
	if list, isWhole := c.idsOfLeftOut(ctx, sinceMs); isWhole && len(names) == len(c.plan.LeftOut) {
		if len(list) == 0 {
			return
		}
		ids = "the IDs " + some(list)
	}
	names = nil
	for _, one := range c.plan.LeftOut {
		names = append(names, one.String())
	}
	c.plan.Unproven = append(c.plan.Unproven, fmt.Sprintf("The standby has gone on without these partitions, which lack records since %s: %s. So "+
		"transactions of %s can be incomplete.", timeText(sinceMs), some(names), ids))
}

// namePaused is for a command that leaves out topics which are not mirrored now. Those may lack their part of a transaction that stays.
func (c *consistent) namePaused() {
	var paused []string
	for _, m := range stored.Mirrors(c.Broker.Metadata.Image(), c.Link) {
		if m.State.Live() && m.State != mirror.Active && !c.sources[m.Rec.SourceTopic] {
			paused = append(paused, m.Topic.Name)
		}
	}
	if len(paused) > 0 && c.hasTransactions() {
		c.plan.Unproven = append(c.plan.Unproven, fmt.Sprintf("These other topics are not mirrored now, so a transaction that also wrote to them can "+
			"be incomplete: %s. To keep it whole, name them too.", some(paused)))
	}
}

// nameUnsure names the transactions that a preview drops, although the standby can have a part of them by the time of the last cut. That needs a
// transaction that is old enough for a cut to have taken it for settled. A standby that has told its ends can get such a transaction only while a
// partition is far behind.
func (c *consistent) nameUnsure(decided cut.Cut) {
	s := c.rq.Standby
	if s == nil || !s.Preview {
		return
	}
	dropsOld := c.plan.DroppedMs != 0 && c.plan.DroppedMs < c.lags.newestMs-clocksApart.Milliseconds()+c.facts.SkewMs
	ids := slices.DeleteFunc(slices.Clone(decided.DroppedIDs), func(id string) bool {
		return slices.ContainsFunc(decided.Torn, func(t cut.Torn) bool { return t.ID == id })
	})
	var why string
	switch {
	case !dropsOld || len(ids) == 0:
		return
	case s.Unread:
		why = "The standby does not say which records it has."
	case c.lags.most > LeftOutAfter:
		why = "The standby is still getting records."
	default:
		return
	}
	c.plan.Unproven = append(c.plan.Unproven, fmt.Sprintf("%s If it has got a part of the last transactions of these IDs while a partition was far "+
		"behind, it cannot take it back: %s. Applications can then process their input twice, or not at all.", why, some(ids)))
}

// idsOfLeftOut lists the transactional IDs that have written to a partition that is left out, since a time. That is unknown if the copy of the
// transaction log does not go back so far, or has too many records.
func (c *consistent) idsOfLeftOut(ctx context.Context, sinceMs int64) (_ []string, isWhole bool) {
	log := c.hidden[stored.Transactions]
	if log.Rec.Window == nil || log.Rec.Window.SinceMs > sinceMs {
		return nil, false
	}
	begin, err := c.At(ctx, sinceMs-readBefore.Milliseconds())
	if err != nil {
		return nil, false
	}
	in := c.askFrom(begin, log)
	in.Topics = c.sources
	states, err := statesQuery.Await(ctx, c.Broker, leaders.Of(log), in)
	ids := map[string]bool{}
	for _, list := range states[log.Topic.ID] {
		for _, s := range list {
			if slices.ContainsFunc(s.Partitions, c.isLeftOut) {
				ids[s.ID] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(ids)), err == nil
}
