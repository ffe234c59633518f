package rewind

import (
	"context"
	"math"
	"slices"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/recovery/cut"
	"github.com/hawserio/hawser/link/recovery/window"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// No group may pass its output (rule B2). A mail service reads order 17, writes the mail, and commits offset 18 outside of any transaction. If the
// topic of the mails lags, this cluster has the commit without the mail. Nothing says which topics a service writes to, so a plain commit counts
// only if all partitions have caught up after it, and if the cut removes nothing that is older.

// plainLimit says which plain commits count.
type plainLimit struct {
	// A commit was made before all partitions had caught up if its offset is below Arrived, by partition of the offsets log, or if its timestamp
	// is before CaughtUpMs.
	Arrived    []kafka.Offset `json:",omitempty"`
	CaughtUpMs int64
	// DroppedMs is the timestamp from which commits can follow output that the cut removes.
	DroppedMs int64
}

// counts reports whether a commit in a partition of the offsets log is within the limit, which can be nil.
func (l *plainLimit) counts(partition int32, at kafka.Offset, ms int64) bool {
	if l == nil {
		return true
	}
	hadArrived := int(partition) < len(l.Arrived) && at < l.Arrived[partition]
	return (hadArrived || ms < l.CaughtUpMs) && ms < l.DroppedMs
}

// limitPlain finds the commits that were made before all partitions had caught up.
func (c *consistent) limitPlain(ctx context.Context, target window.Checkpoint) {
	log, hasLog := c.hidden[stored.Offsets]
	if !hasLog || c.rq.onlyRecords() || plant.On("commit-passes-output") {
		return
	}
	// If hawser is the standby, running clients can follow a failover, and expect their last commits. They keep those unless a partition lags.
	isOwnStandby := c.rq.Standby == nil
	if isOwnStandby && !c.lags.waits() {
		return
	}
	c.plain = &plainLimit{CaughtUpMs: c.lags.completeMs - clocksApart.Milliseconds(), DroppedMs: math.MaxInt64}
	if link := c.Broker.Metadata.Image().Links[c.Link]; link != nil && isOwnStandby { // the commits from before a young link have arrived late
		c.plain.CaughtUpMs = max(c.plain.CaughtUpMs, link.CreatedMs)
		// On a link that only tracks transactions by itself, a topic can be paused for any reason. Its groups go back only with a dropped transaction.
		if !settings.RecoveryOf(link).Transactions {
			c.plain.CaughtUpMs = math.MaxInt64
		}
	}
	c.plain.Arrived = c.arrivedInTime(ctx, log, target)
}

// arrivedInTime returns, for each partition of an internal topic, an offset below which its records were here before all partitions caught up.
func (c *consistent) arrivedInTime(ctx context.Context, log stored.Mirror, target window.Checkpoint) []kafka.Offset {
	arrived := c.Arrived(ctx, log, c.lags.completeMs)
	now := target.Topics[log.Topic.ID].Parts
	for n, then := range c.synced.Topics[log.Topic.ID].Parts { // the leaders have no notes from before their start
		if n < min(len(now), len(arrived)) && then.Truncations == now[n].Truncations {
			arrived[n] = max(arrived[n], then.End)
		}
	}
	return arrived
}

// readCommits reads the offsets log.
func (c *consistent) readCommits(ctx context.Context, log stored.Mirror) error {
	in := c.ask(log)
	in.Topics, in.Fold, in.Plain = c.sources, true, c.plain
	in.NoPlain = c.rq.onlyRecords()
	commits, err := commitsQuery.Await(ctx, c.Broker, leaders.Of(log), in)
	c.commits = commits[log.Topic.ID]
	return err
}

// dropLaterCommits takes back the plain commits that follow a transaction which the cut drops. The cut removes that transaction and all later
// records of its partitions, and those can be the output of any service.
func (c *consistent) dropLaterCommits(ctx context.Context, decided cut.Cut) error {
	if c.plain == nil {
		return nil
	}
	for tp, part := range decided.Parts {
		// If hawser is the standby, a cut can go back for hours. As with a partition that is left out, healthy groups do not follow it that far.
		isLongAgo := c.rq.Standby == nil && part.DroppedMs < c.lags.newestMs-(LeftOutAfter+clocksApart).Milliseconds()
		if part.DroppedMs != 0 && tp.Topic != kafka.ConsumerOffsetsTopic && !isLongAgo {
			c.plain.DroppedMs = min(c.plain.DroppedMs, part.DroppedMs-c.facts.SkewMs)
		}
	}
	if c.plain.DroppedMs < c.synced.AtMs && c.plain.DroppedMs > c.begin.AtMs && c.begin.AtMs != 0 { // an idle group has only its synced offset
		var err error
		if c.synced, err = c.At(ctx, c.plain.DroppedMs); err != nil {
			return err
		}
	}
	isLate := func(l logged) bool { return l.Run < 0 && l.Ms >= c.plain.DroppedMs }
	for _, one := range c.commits {
		if slices.ContainsFunc(one.Commits, isLate) { // it has taken the place of the earlier commits
			return c.readCommits(ctx, c.hidden[stored.Offsets])
		}
	}
	return nil
}

// failback is what one has left on a topic.
type failback struct {
	window.Topic
	endedMs int64
	// isUnlogged says that the copy of the offsets log has not caught up since.
	isUnlogged bool
}

// hasReplaced reports whether the failback has replaced a commit of the offsets log with one that this cluster may lack.
func (f failback) hasReplaced(l logged) bool { return f.isUnlogged && l.Ms < f.endedMs }

// findFailbacks finds those that are newer than the synced offsets, or than the copy of the offsets log. Both can then still have commits that
// the failback has replaced.
func (c *consistent) findFailbacks(ctx context.Context, decided cut.Cut) error {
	log, hasLog := c.hidden[stored.Offsets]
	if !hasLog || c.plan.AsOfMs != 0 {
		return nil
	}
	img, loaded := c.Broker.Metadata.Image(), map[kafka.Offset]map[kafka.TopicID]window.Topic{}
	loggedMs := c.plan.Now.CaughtUpMs(log.Topic.ID)
	c.failbacks = map[string]failback{}
	for _, m := range c.mirrors {
		p := img.FailbackOf(m.Topic.ID)
		if p == nil || stored.StageOf(p) != pushplan.Complete || p.StageMs <= min(c.synced.AtMs, loggedMs) {
			continue
		}
		f, isStored := failback{endedMs: p.StageMs, isUnlogged: loggedMs < p.StageMs}, false
		if p.Positions != nil {
			if _, is := loaded[*p.Positions]; !is {
				topics, err := c.LoadReturned(ctx, *p.Positions)
				if err != nil {
					return err
				}
				loaded[*p.Positions] = topics
			}
			f.Topic, isStored = loaded[*p.Positions][m.Topic.ID]
		}
		// A failback may have failed to store its positions. The present ones are the closest to those, unless the cut removes output.
		presentIsCloser := f.isUnlogged && loggedMs != window.Never && decided.Dropped == 0
		switch now := c.plan.Topics[m.Topic.ID]; {
		case isStored:
			c.failbacks[m.Rec.SourceTopic] = f
		case presentIsCloser:
			f.Topic = window.Topic{Groups: now.Groups, Shares: now.Shares}
			c.failbacks[m.Rec.SourceTopic] = f
		}
	}
	return nil
}

// earlier returns the positions on a topic that pass no output which the cut lacks, and their time.
func (c *consistent) earlier(m stored.Mirror) (then window.Topic, atMs int64, isKnown bool) {
	if f, is := c.failbacks[m.Rec.SourceTopic]; is {
		return f.Topic, f.endedMs, true
	}
	then, isKnown = c.synced.Topics[m.Topic.ID]
	return then, c.synced.AtMs, isKnown
}

// logStarts returns those of the source, by its names.
func (c *consistent) logStarts() map[kafka.TopicPartition]kafka.Offset {
	starts := map[kafka.TopicPartition]kafka.Offset{}
	for _, m := range c.mirrors {
		for p, live := range c.plan.Now.Live[m.Topic.ID] {
			starts[kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: p}] = live.Start
		}
	}
	return starts
}

// setEarlierGroups is for a source that hides its commits. Groups get the synced offsets of a time after which all partitions have caught up.
func (c *consistent) setEarlierGroups() {
	for _, m := range c.mirrors {
		if then, wasKnown := c.synced.Topics[m.Topic.ID]; wasKnown {
			c.plan.Topics[m.Topic.ID].Groups = slices.Clone(then.Groups)
		}
	}
}

// setShares gives share groups the state of a time after which all partitions have caught up. They finish jobs outside of transactions too.
func (c *consistent) setShares() {
	// Without a standby, the checkpoint is that of the slowest partition, however far behind it is.
	lagsLittle := c.lags.waits() && len(c.lags.leftOut) == 0
	if !lagsLittle && c.rq.Standby == nil || c.plan.AsOfMs != 0 {
		return
	}
	for _, m := range c.mirrors {
		then, _, wasKnown := c.earlier(m)
		if !wasKnown {
			continue
		}
		t := c.plan.Topics[m.Topic.ID]
		for i, now := range t.Shares {
			if at, had := slices.BinarySearchFunc(then.Shares, now, window.CompareShares); had {
				t.Shares[i] = then.Shares[at]
			}
		}
	}
}
