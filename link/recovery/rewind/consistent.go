package rewind

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/recovery/cut"
	"github.com/hawserio/hawser/link/recovery/window"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/position"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

const (
	// clocksApart is how far the clocks of this cluster and of the source may differ beyond what sourceClock has measured. A transaction that
	// ended this long before the slowest partition was caught up is in all of them.
	clocksApart = 10 * time.Second
	// readBefore is how much earlier than that partition the logs are read: for the clocks in both directions, and for a slow commit.
	readBefore = 3 * clocksApart
	// partitionsPerScan limits the answer of a broker.
	partitionsPerScan = 1000
)

// consistent makes a plan keep whole transactions.
type consistent struct {
	*Rewinder
	rq      Request
	plan    *Plan
	mirrors []stored.Mirror
	hidden  map[string]stored.Mirror // by kind
	// synced has group offsets that the source had committed before any transaction that is dropped. The logs are read from begin on, which
	// is before the commits that it lacks. Both are empty for a young link.
	synced, begin window.Checkpoint
	lags          lags
	plain         *plainLimit     // nil if all plain commits count
	sources       map[string]bool // the topics, by their names on the source
	facts         cut.Facts
	commits       map[int32]commitsLog // by partition of the offsets topic
	failbacks     map[string]failback  // by the source's name of the topic
	uncaught      []string             // topics that were never caught up
}

func (r *Rewinder) makeConsistent(ctx context.Context, p *Plan, mirrors []stored.Mirror, target window.Checkpoint, rq Request) error {
	img := r.Broker.Metadata.Image()
	c := &consistent{Rewinder: r, rq: rq, sources: map[string]bool{}, plan: p, mirrors: mirrors, hidden: map[string]stored.Mirror{},
		facts: cut.Facts{Logs: map[kafka.TopicPartition]cut.Log{}, SpareHealthy: rq.SpareHealthy}}
	set := settings.RecoveryOf(cmp.Or(img.Links[r.Link], &meta.Link{}))
	c.facts.SkewMs = set.ClockSkew.Milliseconds()
	for _, kind := range []string{stored.Transactions, stored.Offsets} {
		m, is := stored.Hidden(img, kind, r.Link)
		if !is || p.Topics[m.Topic.ID] == nil {
			continue
		}
		// A link that has just begun to track transactions, or may not read them, would remove all recent ones as unknown.
		if isUseless := !set.Transactions && p.Now.CaughtUpMs(m.Topic.ID) == window.Never; !isUseless {
			c.hidden[kind] = m
		}
	}
	c.findLags(target)
	p.CompleteMs, p.LeftOut, p.Behind = c.lags.completeMs, sorted(c.lags.leftOut), sorted(c.lags.behind)
	p.NewestMs = c.lags.newestMs
	if err := c.findBegin(ctx, target); err != nil {
		return err
	}
	c.limitPlain(ctx, target)
	if err := c.read(ctx); err != nil {
		return fmt.Errorf("read the recent transactions: %w", err)
	}
	decided := cut.Decide(c.facts)
	p.Dropped, p.Unproven = decided.Dropped, c.doubts(decided)
	defer maps.DeleteFunc(p.Topics, func(id kafka.TopicID, _ *Topic) bool {
		return img.Topics[id] == nil || kafka.IsInternal(img.Topics[id].Name)
	})
	if lacking := c.lackingLog(); lacking != "" && !plant.On("cut-without-logs") {
		p.AwaitsLog = set.Transactions
		c.cutNothing(lacking)
		if rq.Standby != nil {
			c.setEarlierGroups()
		}
		return nil
	}
	p.Torn = decided.Torn
	p.Spared = decided.Spared
	if len(p.Torn) > 0 {
		p.Unproven = append(p.Unproven, c.tornText(decided))
	}
	for _, m := range mirrors {
		t := p.Topics[m.Topic.ID]
		for n := range t.Parts {
			tp := kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: int32(n)}
			part := decided.Parts[tp]
			t.HasTransactions = t.HasTransactions || len(c.facts.Logs[tp].Runs) > 0
			t.Parts[n].To, t.Parts[n].Commits, t.Stable[n] = part.To, part.Commits, min(t.Stable[n], part.Open)
			t.WaitsFor = cmp.Or(t.WaitsFor, part.WaitsFor)
			if part.DroppedMs != 0 {
				p.DroppedMs = min(cmp.Or(p.DroppedMs, part.DroppedMs), part.DroppedMs)
			}
		}
	}
	if rq.onlyRecords() {
		return nil
	}
	if err := c.dropLaterCommits(ctx, decided); err != nil {
		return fmt.Errorf("read the recent commits: %w", err)
	}
	if err := c.findFailbacks(ctx, decided); err != nil {
		return fmt.Errorf("read the offsets that the last failback has left: %w", err)
	}
	c.setGroups(ctx, decided)
	c.setShares()
	if !rq.isStanding() {
		c.nameLeftOut(ctx)
		c.nameUnsure(decided)
		c.namePaused()
	}
	if set.Window == 0 && decided.Dropped > 0 && !rq.isStanding() {
		return c.checkInputIsKept()
	}
	return nil
}

// checkInputIsKept is for a link without a recovery window, whose topics follow each purge at once. Kafka Streams purges what it has read, so it
// could not write the output again that the cut removes.
func (c *consistent) checkInputIsKept() error {
	for _, m := range c.mirrors {
		if !loss.Purges(m.Rec.SourceTopic) {
			continue
		}
		for _, commit := range c.plan.Topics[m.Topic.ID].Groups {
			if commit.Offset < c.plan.Now.Live[m.Topic.ID][commit.Partition].LogStart {
				return refuse("Group '%s' would have to read records of topic '%s' again that the source has purged.", commit.Group, m.Topic.Name)
			}
		}
	}
	return nil
}

// cutNothing leaves the transactions as they were mirrored. Without both logs, a cut would remove output whose input stays committed (rule K7).
func (c *consistent) cutNothing(lacking string) {
	p := c.plan
	p.Consistent, p.Dropped = false, 0
	p.Unproven = []string{"The link has not mirrored " + lacking + ", so the failover removes no transaction."}
	for _, t := range p.Topics {
		for n := 0; n < len(t.Parts) && p.AsOfMs == 0; n++ {
			t.Parts[n].To = math.MaxInt64
		}
	}
}

func (c *consistent) tornText(decided cut.Cut) string {
	var names []string
	for _, t := range decided.Torn {
		names = append(names, fmt.Sprintf("%s (%d in %s)", t.ID, t.Transactions, some(t.Topics)))
	}
	if c.rq.Standby != nil {
		return fmt.Sprintf("The standby has got a part of the last transactions of these IDs while a partition was far behind, and cannot take it "+
			"back: %s. Applications can process their input twice, or not at all.", some(names))
	}
	return fmt.Sprintf("The last transactions of these IDs stay as they were mirrored, and can be incomplete: %s. Removing them would take %d "+
		"offsets from partitions that have kept working. Applications can process their input twice, or not at all.", some(names), decided.Spared)
}

// aheadMs returns cut.Log.AheadMs. It compares two times of this cluster, so the clocks of the source cannot make a partition look healthy.
func (c *consistent) aheadMs(topic kafka.TopicID, p int32) int64 {
	at := c.plan.Now.Live[topic][p].CaughtUpMs
	if c.plan.AsOfMs != 0 {
		at = min(at, c.plan.AsOfMs)
	}
	if slowest := c.facts.SettledMs + clocksApart.Milliseconds(); at <= slowest+cut.HealthyMs {
		return 0
	}
	return at
}

func (c *consistent) all() []stored.Mirror {
	return slices.AppendSeq(slices.Clone(c.mirrors), maps.Values(c.hidden))
}

// caughtUpMs is the time up to which a checkpoint has all records of all topics, or window.Never.
func (c *consistent) caughtUpMs(at window.Checkpoint) int64 {
	least := at.AtMs
	for _, m := range c.all() {
		least = min(least, at.CaughtUpMs(m.Topic.ID))
	}
	return least
}

func (c *consistent) findBegin(ctx context.Context, target window.Checkpoint) (err error) {
	complete := target.AtMs
	for _, m := range c.all() {
		at := target.CaughtUpMs(m.Topic.ID)
		if at == window.Never {
			c.uncaught, at = append(c.uncaught, m.Rec.SourceTopic), m.Topic.CreatedMs
		}
		complete = min(complete, at)
	}
	if c.rq.Standby != nil {
		complete = c.lags.completeMs
	}
	c.facts.SettledMs = complete - clocksApart.Milliseconds()
	if c.synced, err = c.At(ctx, complete); err != nil || c.synced.AtMs == 0 {
		return err
	}
	// An idle link writes no checkpoints, so an old one can stand for a later time. Reading more does no harm.
	before := c.caughtUpMs(c.synced)
	if c.rq.Standby != nil { // a new topic, or one that is left out, must not make each cut read whole logs
		before = max(before, c.synced.AtMs-LeftOutAfter.Milliseconds())
	}
	if before != window.Never {
		c.begin, err = c.At(ctx, before-(readBefore+c.Offsets().Period).Milliseconds())
	}
	if err != nil {
		return err
	}
	return c.readStuck(ctx)
}

func (c *consistent) ask(mirrors ...stored.Mirror) scanAsked { return c.askFrom(c.begin, mirrors...) }

// askFrom asks for the records that have arrived since a checkpoint.
func (c *consistent) askFrom(begin window.Checkpoint, mirrors ...stored.Mirror) scanAsked {
	in := scanAsked{Spans: map[kafka.TopicID][]span{}}
	for _, m := range mirrors {
		old := begin.Topics[m.Topic.ID].Parts
		for n, part := range c.plan.Topics[m.Topic.ID].Parts {
			s, now := span{To: part.To}, c.plan.Now.Live[m.Topic.ID][int32(n)]
			if n < len(old) && old[n].Truncations == now.Truncations && old[n].RefilledMs == now.RefilledMs {
				s.From = old[n].Stable
			}
			if c.isLeftOut(kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: int32(n)}) && !kafka.IsInternal(m.Topic.Name) {
				s.From = max(s.From, now.Stable) // its backlog can have more transactions than a cut may read, and all of them are old
			}
			in.Spans[m.Topic.ID] = append(in.Spans[m.Topic.ID], s)
		}
	}
	return in
}

func (c *consistent) read(ctx context.Context) error {
	for rest := c.mirrors; len(rest) > 0; {
		n := 1
		for count := rest[0].Topic.Partitions; n < len(rest) && count < partitionsPerScan; n++ {
			count += rest[n].Topic.Partitions
		}
		asked := c.ask(rest[:n]...)
		logs, err := runsQuery.Await(ctx, c.Broker, leaders.Of(rest[:n]...), asked)
		if err != nil {
			return err
		}
		for _, m := range rest[:n] {
			c.sources[m.Rec.SourceTopic] = true
			for p, log := range logs[m.Topic.ID] {
				log.AheadMs = c.aheadMs(m.Topic.ID, p)
				onStandbyBelow := max(stored.SeamStart(m.Rec.Seam, p), log.Freed.To)
				log.AtSeam = c.rq.Standby != nil && asked.Spans[m.Topic.ID][p].From < onStandbyBelow
				if pushed := cmp.Or(c.rq.Standby, &Standby{}).Pushed[m.Topic.ID]; int(p) < len(pushed) && !plant.On("cut-below-standby") {
					log.Pushed = pushed[p]
				}
				c.facts.Logs[kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: p}] = log
			}
		}
		rest = rest[n:]
	}
	if m, is := c.hidden[stored.Transactions]; is {
		in := c.ask(m)
		in.Topics, in.AllTopics = c.sources, c.rq.Standby != nil
		if c.asksForOvertaken() {
			in.Overtaken = c.arrivedInTime(ctx, m, c.plan.Now.Checkpoint)
		}
		states, err := statesQuery.Await(ctx, c.Broker, leaders.Of(m), in)
		if err != nil {
			return err
		}
		c.facts.States = slices.Concat(slices.Collect(maps.Values(states[m.Topic.ID]))...)
		c.facts.SettledMs -= c.clock.measure(m.Topic.ID, states[m.Topic.ID], c.begin, c.plan.Now) // last, because aheadMs needs this cluster's time
	}
	if c.rq.Standby != nil {
		c.awaitNew()
	}
	m, is := c.hidden[stored.Offsets]
	if !is {
		return nil
	}
	err := c.readCommits(ctx, m)
	for p, one := range c.commits {
		for _, l := range one.Commits {
			if l.Run >= 0 {
				run := &one.Log.Runs[l.Run]
				run.Consumed = append(run.Consumed, cut.Consumed{Partition: kafka.TopicPartition{Topic: l.Topic, Partition: l.Partition}, Offset: l.Offset})
			}
		}
		c.facts.Logs[kafka.TopicPartition{Topic: kafka.ConsumerOffsetsTopic, Partition: p}] = one.Log
	}
	return err
}

// asksForOvertaken reports whether the cut needs cut.State.Overtaken, because a standby could otherwise wait for a marker that is before a seam or
// in a gap. That field means that all partitions have caught up, so it stays false while one is left out, or has never caught up.
func (c *consistent) asksForOvertaken() bool {
	if c.rq.Standby == nil || len(c.uncaught) > 0 || len(c.lags.leftOut) > 0 {
		return false
	}
	for _, log := range c.facts.Logs {
		if log.AtSeam || log.Lost {
			return true
		}
	}
	return false
}

func (c *consistent) hasTransactions() bool {
	for _, log := range c.facts.Logs {
		if len(log.Runs) > 0 {
			return true
		}
	}
	return false
}

// lackingLog names an internal topic of the source that a cut needs, and that the link has no copy of. It is empty if there is none.
func (c *consistent) lackingLog() string {
	if _, is := c.hidden[stored.Transactions]; !is && c.hasTransactionalRecords() {
		return kafka.TransactionStateTopic
	}
	commitsOffsets := slices.ContainsFunc(c.facts.States, func(s cut.State) bool {
		return slices.ContainsFunc(s.Partitions, func(tp kafka.TopicPartition) bool { return tp.Topic == kafka.ConsumerOffsetsTopic })
	})
	if _, is := c.hidden[stored.Offsets]; commitsOffsets && !is {
		return kafka.ConsumerOffsetsTopic
	}
	return ""
}

// hasTransactionalRecords leaves out markers without records. A Kafka that was a standby has hawser's markers, although it may never have had a
// transaction, and so no transaction log.
func (c *consistent) hasTransactionalRecords() bool {
	for _, l := range c.facts.Logs {
		if slices.ContainsFunc(l.Runs, func(r cut.Run) bool { return r.Next > r.First }) {
			return true
		}
	}
	return false
}

// doubts says why transactions may be torn after a cut.
func (c *consistent) doubts(decided cut.Cut) (list []string) {
	if lacking := c.lackingLog(); lacking != "" {
		list = append(list, "The link has not mirrored "+lacking+".")
	}
	if c.hasTransactions() && len(c.uncaught) > 0 {
		list = append(list, fmt.Sprintf("These topics have never caught up: %s.", some(slices.Sorted(slices.Values(c.uncaught)))))
	}
	if len(decided.Unproven) > 0 {
		list = append(list, fmt.Sprintf("The markers of these transactional IDs do not match the source's transaction log in exactly one way: %s. "+
			"The source may have deleted records before they were mirrored, hawser may have freed them, or %s does not fit the source's clocks.",
			some(decided.Unproven), settings.KeyClockSkew))
	}
	return list
}

// setGroups gives the groups that the link syncs their last offsets that stay. The synced offsets themselves can be ahead of the cut, or behind.
func (c *consistent) setGroups(ctx context.Context, decided cut.Cut) {
	set := c.Offsets()
	m, has := c.hidden[stored.Offsets]
	if !has && c.rq.Standby != nil {
		c.setEarlierGroups()
	}
	if !set.Enabled || !has {
		return
	}
	fromStart := !slices.ContainsFunc(c.ask(m).Spans[m.Topic.ID], func(s span) bool { return s.From > 0 })
	fromStart = fromStart && stored.OffsetsLogOf(c.Broker.Metadata.Image(), c.Link).Whole() // rule G8
	for _, live := range c.plan.Now.Live[m.Topic.ID] {
		fromStart = fromStart && live.LogStart <= live.Start // the window has not moved it
	}
	// A topic that returns from quarantine can go back further than the window. Without the later commits, older offsets would only repeat records.
	trimmed := false
	for n, s := range c.ask(m).Spans[m.Topic.ID] {
		trimmed = trimmed || s.From < s.To && c.plan.Now.Live[m.Topic.ID][int32(n)].LogStart > max(s.To-2, s.From) // the last offset stays
	}
	syncs := func(commit window.Commit) bool {
		name, is := strings.CutPrefix(commit.Group, set.GroupPrefix)
		return is && set.Filters.MatchLocal(name)
	}
	type key struct {
		group     string
		partition int32
	}
	bySource := map[string]map[key]window.Commit{}
	logs := c.readLogs(ctx)
	synced := map[string]map[key]kafka.Offset{}
	dropsNothingAsOf := c.plan.AsOfMs != 0 && decided.Dropped == 0
	keepsPresent := trimmed && dropsNothingAsOf
	for _, m := range c.mirrors {
		isAllLogged := fromStart && !c.failbacks[m.Rec.SourceTopic].isUnlogged
		now, before := c.plan.Topics[m.Topic.ID].Groups, c.plan.Topics[m.Topic.ID].Groups
		if old, oldMs, is := c.earlier(m); is && !keepsPresent {
			before = slices.Clone(old.Groups)
			for i, commit := range before { // the source may have lost records since
				before[i].Offset = logs[kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: commit.Partition}].Settled(commit.Offset, oldMs)
			}
		}
		offsets := map[key]window.Commit{}
		for _, commit := range slices.Concat(slices.DeleteFunc(slices.Clone(now), syncs),
			slices.DeleteFunc(slices.Clone(before), func(commit window.Commit) bool { return isAllLogged || !syncs(commit) })) {
			offsets[key{commit.Group, commit.Partition}] = commit
		}
		bySource[m.Rec.SourceTopic] = offsets
		synced[m.Rec.SourceTopic] = map[key]kafka.Offset{}
		for _, commit := range now {
			synced[m.Rec.SourceTopic][key{commit.Group, commit.Partition}] = commit.Offset
		}
	}
	atMs := cmp.Or(c.plan.AsOfMs, c.plan.Now.AtMs)
	for p, one := range c.commits {
		part := decided.Parts[kafka.TopicPartition{Topic: kafka.ConsumerOffsetsTopic, Partition: p}]
		for _, l := range one.staying(part) {
			log, commit := logs[kafka.TopicPartition{Topic: l.Topic, Partition: l.Partition}], l.position()
			l.Group = offsetplan.GroupName(set.GroupPrefix, l.Group)
			commit.Synced = log.Settled(synced[l.Topic][key{l.Group, l.Partition}], atMs)
			l.Offset = log.Locate(commit).Sure
			_, isHere := bySource[l.Topic][key{l.Group, l.Partition}]
			if isReplaced := isHere && c.failbacks[l.Topic].hasReplaced(l); syncs(l.Commit) && !isReplaced {
				bySource[l.Topic][key{l.Group, l.Partition}] = l.Commit
			}
		}
	}
	// A new group may have no commit that counts. Without an offset, auto.offset.reset would decide, and its default skips all input.
	starts := c.logStarts()
	for _, one := range c.commits {
		for _, l := range one.Late {
			first := window.Commit{Group: offsetplan.GroupName(set.GroupPrefix, l.Group), Partition: l.Partition,
				Offset: min(starts[kafka.TopicPartition{Topic: l.Topic, Partition: l.Partition}], l.Offset)}
			if earlier, has := bySource[l.Topic][key{first.Group, l.Partition}]; (!has || earlier.Offset < 0) && syncs(first) {
				bySource[l.Topic][key{first.Group, l.Partition}] = first
			}
		}
	}
	for _, m := range c.mirrors {
		t := c.plan.Topics[m.Topic.ID]
		t.Groups = slices.DeleteFunc(slices.Collect(maps.Values(bySource[m.Rec.SourceTopic])), func(commit window.Commit) bool { return commit.Offset < 0 })
		window.SortCommits(t.Groups)
	}
}

// readLogs returns what package position needs of the partitions, by their names on the source (rule H3).
func (c *consistent) readLogs(ctx context.Context) map[kafka.TopicPartition]position.Log {
	committed := map[kafka.TopicPartition]kafka.LeaderEpoch{} // the oldest epoch on each
	for _, one := range c.commits {
		for _, l := range one.Commits {
			tp := kafka.TopicPartition{Topic: l.Topic, Partition: l.Partition}
			if oldest, has := committed[tp]; l.NextEpoch > 0 && (!has || l.NextEpoch-1 < oldest) {
				committed[tp] = l.NextEpoch - 1
			}
		}
	}
	states, _ := leaders.States(ctx, c.Broker, leaders.Of(c.mirrors...)) // without epochs, the known losses still count
	losses := stored.LossesOf(c.Broker.Metadata.Image(), c.Link)
	logs, ids := map[kafka.TopicPartition]position.Log{}, map[kafka.TopicPartition]kafka.PartitionID{}
	var ranges []leaders.Range
	for _, m := range c.mirrors {
		for p := range m.Topic.Partitions {
			tp, id := kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: p}, kafka.PartitionID{Topic: m.Topic.ID, Partition: p}
			lost := losses.Until(id, cmp.Or(c.plan.AsOfMs, math.MaxInt64))
			if oldest, has := committed[tp]; len(lost) > 0 || has && oldest < states[id.Topic][p].LastEpoch {
				logs[tp], ids[tp] = position.Log{Losses: lost, MirroredMs: m.Topic.CreatedMs, SawFirstEpoch: m.Rec.SawFirstEpoch}, id
				ranges = append(ranges, leaders.Range{Topic: id.Topic, First: p, End: p + 1})
			}
		}
	}
	epochs, _ := leaders.Epochs(ctx, c.Broker, ranges)
	for tp, id := range ids {
		if list, is := epochs[id.Topic][id.Partition]; is {
			log := position.NewLog(logs[tp].Losses, list)
			log.MirroredMs, log.SawFirstEpoch = logs[tp].MirroredMs, logs[tp].SawFirstEpoch
			logs[tp] = log
		}
	}
	return logs
}

// staying returns the commits that count after a cut. The input of a transaction that is dropped or torn must be read again, so a plain commit
// cannot pass it. The plain commits that were read are those within the plainLimit, and stay.
func (c commitsLog) staying(part cut.Part) (list []logged) {
	undone := map[commitKey]bool{}
	for _, l := range c.Commits {
		stays := !undone[l.key()]
		if l.Run >= 0 {
			run := c.Log.Runs[l.Run]
			stays = part.Committed(run) && !part.Torn[run.First]
			if run.Commit {
				undone[l.key()] = !stays
			}
		}
		if stays {
			list = append(list, l)
		}
	}
	return list
}
