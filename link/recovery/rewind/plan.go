// Package rewind plans and carries out failovers that remove records: as of a time, at given offsets, or with whole transactions. Package link
// calls it for the command, package failover before the topics accept writes, and package rehearsal for a plan that is never carried out.
package rewind

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/recovery/cut"
	"github.com/hawserio/hawser/link/recovery/window"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Request is the state that a failover is to leave.
type Request struct {
	AsOfMs      int64                  `json:",omitempty"` // Unix ms; 0 for now
	Offsets     map[int32]kafka.Offset `json:",omitempty"` // exclusive ends by partition, for one topic
	Consistent  bool                   `json:",omitempty"`
	DiscardTail bool                   `json:",omitempty"` // the removed records are not saved
	// SpareHealthy lets Consistent leave transactions torn if their removal would take many later records from healthy partitions.
	SpareHealthy bool `json:",omitempty"`
	// Standby is set if Consistent is for a Kafka that stands by (rule B1).
	Standby *Standby `json:"-"`
}

// Standby is what a cut must know if its state is for a Kafka that stands by.
type Standby struct {
	// Pushed has the offsets below which that Kafka has the records already, by partition. The cut keeps those.
	Pushed map[kafka.TopicID][]kafka.Offset
	// Preview says that the plan is only shown, so that Kafka can get more records before the last cut. Unread says that it has not even told
	// its present ends.
	Preview, Unread bool
	// Standing says that the plan will not be carried out. It then leaves out the topics that are unusable now, and does not list its doubts.
	Standing bool
	// OnlyRecords makes a standing plan leave out the groups, which are most of its work.
	OnlyRecords bool
	// MayLeaveOut reports whether a standing plan may go on without a partition that is far behind.
	MayLeaveOut func(kafka.TopicPartition) bool
	// Starved has the partitions that it must go on without, because they have no room until it does.
	Starved map[kafka.TopicPartition]bool
	// ReadFromMs makes the cut read the transactions since that time, unless it is 0.
	ReadFromMs int64
	// isThorough makes the last cut wait for partitions, and look for transactions, that are further back.
	isThorough bool
}

// PlanMax is how long the failover of a link waits for a plan that keeps transactions whole.
const PlanMax = time.Minute

// Refusal says why a failover cannot have the requested state, and what to do.
type Refusal string

// Error implements error.
func (r Refusal) Error() string { return string(r) }

func refuse(format string, args ...any) error { return Refusal(fmt.Sprintf(format, args...)) }

// advised is a Refusal whose advice fits only the command for single topics.
type advised struct{ reason, advice string }

func (a advised) Error() string { return a.reason + " " + a.advice }
func (a advised) Unwrap() error { return Refusal(a.Error()) }

func advise(reason error, advice string) error { return advised{reason.Error(), advice} }

// Reason returns an error of a consistent failover without the options that it suggests.
func Reason(err error) string {
	if a, is := errors.AsType[advised](err); is {
		return a.reason
	}
	return err.Error()
}

// Plan is what one command does to its topics. It is stored as JSON.
type Plan struct {
	SinceMs    int64                    `json:"since_ms"`
	AsOfMs     int64                    `json:"as_of_ms,omitempty"` // of the checkpoint
	Consistent bool                     `json:"consistent,omitempty"`
	Discard    bool                     `json:"discard,omitempty"`
	Gap        int64                    `json:"gap,omitempty"`
	Topics     map[kafka.TopicID]*Topic `json:"topics"`

	Dropped  int        `json:"-"` // transactions that the source has committed
	Unproven []string   `json:"-"` // why transactions may still be torn
	Now      window.Now `json:"-"` // what it was made of
	// Torn has the transactions that stay for SpareHealthy, and Spared the offsets that this keeps. Unproven has a sentence about them.
	Torn   []cut.Torn `json:"-"`
	Spared int64      `json:"-"`

	// The other fields are for a consistent plan. CompleteMs is when all partitions had caught up, apart from those in LeftOut.
	// Behind has all partitions that lag, and DroppedMs is when the first dropped transaction was prepared, or 0.
	Behind    []Lag `json:"-"`
	DroppedMs int64 `json:"-"`
	// GroupsInDoubt says which groups may have passed output of the partitions in LeftOut. It is empty if none may.
	GroupsInDoubt string `json:"-"`
	CompleteMs    int64  `json:"-"`
	NewestMs      int64  `json:"-"` // when any partition last had caught up
	LeftOut       []Lag  `json:"-"`
	// Unusable has the topics that a standing plan lacks.
	Unusable []string `json:"-"`
	// AwaitsLog says that the link syncs transactions, but lacks the copy of an internal topic that it needs for them.
	AwaitsLog bool `json:"-"`
}

// Topic is the part of a plan for one topic.
type Topic struct {
	Parts  []meta.RewindPart `json:"parts"`
	Groups []window.Commit   `json:"groups,omitempty"` // all offsets on it afterwards
	Shares []window.Share    `json:"shares,omitempty"` // the same for share groups
	// Stable are the last stable offsets of what stays, by partition, before open transactions are ended.
	Stable []kafka.Offset `json:"stable,omitempty"`
	// Gap and Gaps replace the gap of the plan, if the topic opens on a target.
	Gap  int64   `json:"gap,omitempty"`
	Gaps []int64 `json:"gaps,omitempty"`
	// WaitsFor is a partition whose missing records make a consistent plan drop a transaction of this topic. It is empty if none is dropped.
	WaitsFor kafka.TopicPartition `json:"-"`
	// HasTransactions says that a consistent plan has read some in this topic.
	HasTransactions bool `json:"-"`
}

// setsGroups reports whether the offsets of groups are replaced. Otherwise, they are only lowered, as in any failover.
func (p *Plan) setsGroups() bool { return p.AsOfMs != 0 || p.Consistent }

// Removed returns how many offsets the plan removes, by topic and partition.
func (p *Plan) Removed(mirrors []stored.Mirror) map[string][]int64 {
	removed := map[string][]int64{}
	for _, m := range mirrors {
		for _, part := range p.Topics[m.Topic.ID].Parts {
			removed[m.Topic.Name] = append(removed[m.Topic.Name], int64(max(part.End-part.To, 0)))
		}
	}
	return removed
}

// SetsBack reports whether the plan gives a group a lower offset than a plain failover would.
func (p *Plan) SetsBack() bool {
	for id, t := range p.Topics {
		now := p.Now.Topics[id].Groups
		for _, c := range t.Groups {
			i, has := slices.BinarySearchFunc(now, c, window.CompareCommits)
			if has && c.Offset < min(now[i].Offset, t.Parts[c.Partition].End) {
				return true
			}
		}
	}
	return false
}

// Rewinder plans and carries out the failovers of one link.
type Rewinder struct {
	*window.Keeper
	// Offsets returns which groups the link syncs.
	Offsets func() settings.Offsets
	// Selects reports whether the link mirrors a new topic of the source with this name.
	Selects func(topic string) bool
	// Note replaces the problems that are shown for a topic.
	Note func(topic kafka.TopicID, problems []mirror.Problem)
	// Wake makes the link call Finish again soon.
	Wake func()

	clock sourceClock
}

// Plan decides where each partition ends, and what its groups have committed there. It changes nothing. It refuses all topics if one of them
// cannot have the state. The plan stays valid while mirroring continues: later records are removed too.
func (r *Rewinder) Plan(ctx context.Context, mirrors []stored.Mirror, rq Request) (*Plan, error) {
	if rq.Standby != nil && !rq.isStanding() {
		thorough := rq
		thorough.Standby = new(*rq.Standby)
		thorough.Standby.isThorough = true
		bounded, cancel := context.WithTimeout(ctx, thoroughMax)
		defer cancel()
		if p, err := r.plan(bounded, mirrors, thorough); err == nil {
			return p, nil
		}
	}
	return r.plan(ctx, mirrors, rq) // it reads less, and so has more doubts
}

func (rq Request) isStanding() bool { return rq.Standby != nil && rq.Standby.Standing }

func (rq Request) onlyRecords() bool { return rq.isStanding() && rq.Standby.OnlyRecords }

func (r *Rewinder) plan(ctx context.Context, mirrors []stored.Mirror, rq Request) (*Plan, error) {
	img := r.Broker.Metadata.Image()
	link := img.Links[r.Link]
	if link == nil {
		return nil, refuse("The link was deleted.")
	}
	if err := rq.check(img, link, mirrors, r.Broker.Now()); err != nil {
		return nil, err
	}
	read := mirrors
	if rq.Consistent {
		read = stored.WithHidden(img, r.Link, mirrors)
	}
	look := r.Look
	if rq.onlyRecords() {
		look = r.LookAtLogs
	}
	now, err := look(ctx, read)
	if err != nil {
		return nil, err
	}
	target := now.Checkpoint
	p := &Plan{SinceMs: now.AtMs, Consistent: rq.Consistent, Discard: rq.DiscardTail, Topics: map[kafka.TopicID]*Topic{}, Now: now}
	if rq.isStanding() {
		isUnusable := func(m stored.Mirror) bool { return checkUsable(m, now) != nil }
		for _, m := range read {
			if isUnusable(m) {
				p.Unusable = append(p.Unusable, m.Rec.SourceTopic)
			}
		}
		read, mirrors = slices.DeleteFunc(slices.Clone(read), isUnusable), slices.DeleteFunc(slices.Clone(mirrors), isUnusable)
	}
	if rq.AsOfMs != 0 {
		if target, err = r.At(ctx, rq.AsOfMs); err != nil {
			return nil, err
		}
		p.AsOfMs = target.AtMs
	}
	for _, m := range read {
		if err := checkUsable(m, now); err != nil {
			return nil, err
		}
		if _, had := target.Topics[m.Topic.ID]; !had && kafka.IsInternal(m.Topic.Name) {
			continue // the source had no such topic then
		}
		if p.Topics[m.Topic.ID], err = returnTo(img, m, target, now); err != nil {
			return nil, err
		}
	}
	if rq.AsOfMs != 0 {
		returnStarts(p, target)
	}
	switch {
	case rq.Consistent:
		err = r.makeConsistent(ctx, p, mirrors, target, rq)
	case len(rq.Offsets) > 0:
		err = r.cutAt(ctx, p.Topics[mirrors[0].Topic.ID], mirrors[0], rq.Offsets)
	}
	for i := 0; i < len(mirrors) && err == nil; i++ {
		err = p.Topics[mirrors[i].Topic.ID].finish(mirrors[i].Topic, now)
	}
	return p, err
}

// InCuts reports whether the cuts for a standby include a topic. One that has failed gets no more records, and a new one has none yet.
func InCuts(img *meta.Image, m stored.Mirror) bool {
	states := img.Partitions[m.Topic.ID]
	isCreated := states != nil && slices.ContainsFunc(states.List, func(p meta.Partition) bool { return p.Role == meta.RoleMirror })
	return m.State.Steady() && m.State != mirror.Failed && isCreated
}

// returnStarts keeps the records hidden that the source had deleted before a checkpoint (rule K8).
func returnStarts(p *Plan, then window.Checkpoint) {
	if plant.On("as-of-revives-purges") {
		return
	}
	for id, t := range p.Topics {
		for n, part := range then.Topics[id].Parts[:min(len(t.Parts), len(then.Topics[id].Parts))] {
			t.Parts[n].Start = part.Start
		}
	}
}

func timeText(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z") }

func (rq Request) check(img *meta.Image, link *meta.Link, mirrors []stored.Mirror, now time.Time) error {
	set := settings.RecoveryOf(link)
	switch {
	case len(rq.Offsets) > 0 && (rq.AsOfMs != 0 || rq.Consistent):
		return refuse("--at-offset cannot be used together with --as-of or --consistent.")
	case len(rq.Offsets) > 0 && len(mirrors) != 1:
		return refuse("--at-offset is for one topic, but the command has %d.", len(mirrors))
	case rq.Consistent && !settings.TracksTransactions(img, link) && rq.Standby == nil:
		return advise(refuse("Cluster link '%s' does not have %s=true, so it does not know the transactions of its source.", link.Name,
			settings.KeyTransactionSync), "Fail over without --consistent.")
	case rq.AsOfMs != 0 && set.Window == 0:
		return refuse("Cluster link '%s' has no %s, so it does not know earlier states. Use --at-offset instead.", link.Name, settings.KeyWindow)
	case rq.AsOfMs > now.UnixMilli():
		return refuse("The time %s is in the future. It is %s on this cluster.", timeText(rq.AsOfMs), timeText(now.UnixMilli()))
	}
	for _, m := range mirrors {
		switch w := m.Rec.Window; {
		case !m.State.Steady():
			return advise(refuse("Topic '%s' is being stopped, reversed or restored.", m.Topic.Name), "Leave it out, or wait until that has ended.")
		case rq.AsOfMs == 0:
		case w == nil:
			return refuse("Topic '%s' has no checkpoint yet. Fail it over without --as-of, and then repeat this command for the others.", m.Topic.Name)
		case rq.AsOfMs < w.SinceMs:
			return refuse("Topic '%s' can go back only to %s. Choose a later time, or fail this topic over by itself and then the others.",
				m.Topic.Name, timeText(w.SinceMs))
		}
	}
	return nil
}

func checkUsable(m stored.Mirror, now window.Now) error {
	for p := range m.Topic.Partitions {
		live, known := now.Live[m.Topic.ID][p]
		if !known {
			live.Unusable = "has no leader"
		}
		if live.Unusable != "" {
			return advise(refuse("Partition %d of topic '%s' %s.", p, m.Topic.Name, live.Unusable),
				"Nothing was changed. Try again, or fail over without choosing a state.")
		}
	}
	return nil
}

// returnTo plans that a topic gets its state in a checkpoint. Partitions that were added since become empty.
func returnTo(img *meta.Image, m stored.Mirror, target window.Checkpoint, now window.Now) (*Topic, error) {
	then, known := target.Topics[m.Topic.ID]
	if !known {
		return nil, refuse("Topic '%s' has no checkpoint at that time. Choose another time.", m.Topic.Name)
	}
	t := &Topic{Groups: slices.Clone(then.Groups), Shares: slices.Clone(then.Shares)}
	for _, s := range now.Topics[m.Topic.ID].Shares { // without a position, a later group would skip the jobs before its first fetch
		if _, had := slices.BinarySearchFunc(then.Shares, s, window.CompareShares); !had {
			t.Shares = append(t.Shares, s)
		}
	}
	for p := range m.Topic.Partitions {
		live := now.Live[m.Topic.ID][p]
		old := window.Part{Stable: live.LogStart, End: live.LogStart, Truncations: live.Truncations, Home: live.Home, RefilledMs: live.RefilledMs}
		if int(p) < len(then.Parts) {
			old = then.Parts[p]
		}
		if old.Home != live.Home || old.RefilledMs != live.RefilledMs || truncatedBelow(img, kafka.PartitionID{Topic: m.Topic.ID, Partition: p}, old, live.Part) {
			return nil, refuse("Partition %d of topic '%s' was truncated or copied again after that time, so it no longer has the records of "+
				"then. Choose a later time, or use --at-offset.", p, m.Topic.Name)
		}
		t.Parts, t.Stable = append(t.Parts, meta.RewindPart{To: old.End, End: live.End}), append(t.Stable, old.Stable)
	}
	return t, nil
}

// truncatedBelow reports whether the source has lost records that a partition had at a checkpoint, as in an unclean leader election.
func truncatedBelow(img *meta.Image, id kafka.PartitionID, then, now window.Part) bool {
	since := now.Truncations - then.Truncations
	if since == 0 {
		return false
	}
	entry := img.Partitions[id.Topic].List[id.Partition]
	if since < 0 || entry.Truncations != now.Truncations || since > int64(len(entry.Cuts)) {
		return true
	}
	return slices.ContainsFunc(entry.Cuts[len(entry.Cuts)-int(since):], func(c meta.Cut) bool { return c.Offset < then.End })
}

// batchStartQuery returns where the batch with an offset begins. A log is truncated only between batches.
var batchStartQuery = leaders.Query[*local.Broker, map[int32]kafka.Offset, kafka.Offset]{Name: "rewind.batch-start",
	Here: func(_ context.Context, _ *local.Broker, led []leaders.Led, offsets map[int32]kafka.Offset) (starts []kafka.Offset, _ error) {
		for _, l := range led {
			p, err := l.Log()
			if err != nil {
				return nil, err
			}
			at := offsets[l.ID.Partition]
			header, err := p.HeaderAt(at)
			if err != nil {
				return nil, err
			}
			if header != nil && at > p.Offsets().BufferStart() {
				at = min(at, header.BaseOffset())
			}
			starts = append(starts, at)
		}
		return starts, nil
	}}

// cutAt ends some partitions at given offsets. The others keep all that they get.
func (r *Rewinder) cutAt(ctx context.Context, t *Topic, m stored.Mirror, offsets map[int32]kafka.Offset) error {
	for p, at := range offsets {
		if p < 0 || p >= m.Topic.Partitions {
			return refuse("Topic '%s' has no partition %d.", m.Topic.Name, p)
		}
		if at < 0 || at > t.Parts[p].End {
			return refuse("Partition %d of topic '%s' ends at offset %d, so it cannot return to offset %d.", p, m.Topic.Name, t.Parts[p].End, at)
		}
	}
	starts, err := batchStartQuery.Await(ctx, r.Broker, leaders.Of(m), offsets)
	for p := range m.Topic.Partitions {
		t.Parts[p].To = math.MaxInt64
		if err == nil {
			if _, named := offsets[p]; named {
				t.Parts[p].To = starts[m.Topic.ID][p]
			}
		}
	}
	return err
}

// finish checks that the logs still have the planned state, and limits the offsets of groups to it.
func (t *Topic) finish(topic *meta.Topic, now window.Now) error {
	for p, part := range t.Parts {
		live := now.Live[topic.ID][int32(p)]
		if least := max(live.LogStart, live.FreedTo, live.CleanedTo); part.To < least {
			return advise(refuse("Partition %d of topic '%s' cannot return to offset %d, because it has deleted or compacted records up to offset %d.",
				p, topic.Name, part.To, least), "Choose a later state.")
		}
		t.Stable[p] = max(min(t.Stable[p], part.To), live.LogStart)
	}
	t.Groups = slices.DeleteFunc(t.Groups, func(c window.Commit) bool { return c.Partition < 0 || int(c.Partition) >= len(t.Parts) })
	for i, c := range t.Groups {
		t.Groups[i].Offset = min(c.Offset, t.Parts[c.Partition].To)
	}
	t.Shares = slices.DeleteFunc(t.Shares, func(s window.Share) bool { return s.Partition < 0 || int(s.Partition) >= len(t.Parts) })
	for i, s := range t.Shares {
		t.Shares[i].State = s.State.Cut(t.Parts[s.Partition].To)
	}
	return nil
}

// Methods lists the calls of this package.
func Methods() []leaders.Method[*local.Broker] {
	return []leaders.Method[*local.Broker]{batchStartQuery, runsQuery, statesQuery, commitsQuery, sinksQuery}
}
