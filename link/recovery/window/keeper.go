package window

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

const (
	// fullEvery is how many checkpoints are read at most to get one state.
	fullEvery = 64
	// expireMax is the longest time between two moves of the limits. Each one writes the record of every mirror topic.
	expireMax = 10 * time.Minute
	// lookEvery is how often Run looks whether anything is due, and roundMax limits that work.
	lookEvery = 100 * time.Millisecond
	roundMax  = time.Minute
)

// Keeper keeps the window of one link. It answers calls on every broker, and Run runs on the one that coordinates the link.
type Keeper struct {
	Broker *local.Broker
	Link   kafka.TopicID
	// CaughtUp returns when a partition of this broker last had all records of its source, or the zero time.
	CaughtUp func(topic *meta.Topic, p int32) time.Time
	// Reachable reports whether the source responds. Nothing expires while it does not.
	Reachable func() bool

	// Only Run, or the caller of Round, uses these:
	last      Checkpoint // as it is stored
	sinceFull int        // checkpoints since the last full one; 0 if the next one must be full
	expired   time.Time

	arrivals arrivals
	recent   recentCheckpoints

	mu      sync.Mutex // guards the fields below
	bytes   map[kafka.TopicID]int64
	problem error
}

// Site implements leaders.Site.
func (k *Keeper) Site() (*local.Broker, kafka.TopicID) { return k.Broker, k.Link }

// Kept implements partition.Config.Kept.
func Kept(img *meta.Image, id kafka.PartitionID, now func() time.Time) (kept partition.Kept, is bool) {
	rec := img.Mirrors[id.Topic]
	if rec == nil || rec.State == mirror.Stopped.String() || img.Links[rec.Link] == nil {
		topic := img.Topics[id.Topic]
		return kept, rec == nil && topic != nil && topic.Aside != nil // it stays as it was set aside
	}
	link := img.Links[rec.Link]
	if stored.Rewinding(rec) || len(link.Rehearsals) > 0 && stored.Rehearsing(link, now().UnixMilli()) && !plant.On("rehearsal-holds-nothing") {
		return kept, true
	}
	if w := rec.Window; w != nil && int(id.Partition) < min(len(w.Starts), len(w.Floors)) {
		kept = partition.Kept{Start: w.Starts[id.Partition], Floor: w.Floors[id.Partition]}
	}
	if plant.On("cleaner-ignores-floor") {
		kept.Floor = math.MaxInt64
	}
	guarded := Guarded(img, id.Topic)
	if guarded {
		kept = guard(img, id, kept)
	}
	if holdsCleaner(img, rec) && !plant.On("new-config-acts-at-once") {
		kept.Floor = 0
	}
	isHidden := img.Topics[id.Topic] != nil && strings.HasPrefix(img.Topics[id.Topic].Name, kafka.OwnPrefix)
	return kept, guarded || isHidden || settings.Window(link) > 0
}

// Run writes checkpoints and moves the window until ctx ends.
func (k *Keeper) Run(ctx context.Context) {
	k.last, k.sinceFull = Checkpoint{}, 0 // another broker may have coordinated the link meanwhile
	var last time.Time
	var before *meta.Link
	var every time.Duration
	for ctx.Err() == nil {
		link := k.Broker.Metadata.Image().Links[k.Link]
		if link != nil && (link != before || time.Since(last) >= every) {
			before, last, every = link, time.Now(), settings.RecoveryOf(link).Every
			bounded, cancel := context.WithTimeout(ctx, roundMax)
			if err := k.Round(bounded); ctx.Err() == nil {
				k.note(link.Name, err)
			}
			cancel()
		}
		select {
		case <-ctx.Done():
		case <-time.After(min(max(every-time.Since(last), lookEvery), time.Second)):
		}
	}
}

func (k *Keeper) note(link string, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if err != nil && k.problem == nil && !leaders.Moving(err) {
		k.Broker.Logger.Warn("cannot keep the recovery window. Nothing expires meanwhile", "link", link, "error", err)
	}
	k.problem = err
}

// Problem returns why the last round has failed, or nil.
func (k *Keeper) Problem() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.problem
}

// Bytes estimates the space that the window of a topic costs.
func (k *Keeper) Bytes(topic kafka.TopicID) (bytes int64, known bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	bytes, known = k.bytes[topic]
	return bytes, known
}

// Round writes one checkpoint, and moves the window if that is due.
func (k *Keeper) Round(ctx context.Context) error {
	img := k.Broker.Metadata.Image()
	link := img.Links[k.Link]
	if link == nil {
		return nil
	}
	if err := BeginToHold(ctx, k.Broker, k.Link); err != nil {
		return err
	}
	all, window := stored.WithHidden(img, k.Link, stored.Mirrors(img, k.Link)), settings.CheckpointWindow(img, link)
	// A failover that is not finished needs its plan, and the state that the plan was made for.
	held := stored.Rehearsing(link, k.Broker.Now().UnixMilli()) || slices.ContainsFunc(all, func(m stored.Mirror) bool { return stored.Rewinding(m.Rec) })
	if window == 0 {
		return k.close(ctx, all, held)
	}
	mirrors := slices.DeleteFunc(all, func(m stored.Mirror) bool { return !m.State.Steady() })
	seen, err := k.Look(ctx, mirrors)
	if err != nil {
		return err
	}
	if err := k.checkpoint(ctx, mirrors, seen); err != nil {
		return err
	}
	now := k.Broker.Now()
	if held || img.Restore.Keeps(k.Broker.Now) || !k.Reachable() || now.Sub(k.expired).Abs() < min(window/10, expireMax) {
		return nil
	}
	horizonMs := now.Add(-window).UnixMilli()
	if _, usesTransactions := stored.Hidden(img, stored.Transactions, k.Link); usesTransactions && stored.TargetName(link) != "" {
		earliestMs := now.Add(-settings.HoldOf(link).Time).UnixMilli()
		horizonMs = min(horizonMs, max(awaitedSince(mirrors, seen), earliestMs))
	}
	if err := k.expire(ctx, mirrors, horizonMs); err != nil {
		return fmt.Errorf("move the window: %w", err)
	}
	k.expired = now
	return nil
}

// BeforeLag is how much a cut reads from before the time at which a partition fell behind.
const BeforeLag = 2 * time.Minute

// IsAwaited reports whether the transactions for a Kafka that stands by wait for a partition of a topic, which last had all records at a time.
// They wait for none that is copied from its beginning, because a cut would have to read all of it.
func IsAwaited(m stored.Mirror, caughtUpMs int64) bool {
	isCopiedAgain := m.Rec.Recopy != nil || m.Rec.Overlap != nil
	return caughtUpMs != Never && m.State != mirror.Failed && !isCopiedAgain
}

// awaitedSince returns the time from which the cuts for such a standby read, in Unix ms. The window must not pass it, because the transactions
// that wait for a lagging partition would then look settled (rule B1).
func awaitedSince(mirrors []stored.Mirror, now Now) int64 {
	sinceMs := now.AtMs
	for _, m := range mirrors {
		for _, part := range now.Live[m.Topic.ID] {
			if IsAwaited(m, part.CaughtUpMs) {
				sinceMs = min(sinceMs, part.CaughtUpMs)
			}
		}
	}
	return sinceMs - BeforeLag.Milliseconds()
}

func (k *Keeper) checkpoint(ctx context.Context, mirrors []stored.Mirror, now Now) error {
	changed, bytes := Checkpoint{Topics: map[kafka.TopicID]Topic{}}, map[kafka.TopicID]int64{}
	var begun []kafka.TopicID
	for _, m := range mirrors {
		id := m.Topic.ID
		old, had := k.last.Topics[id]
		t, seen := now.Topics[id]
		switch {
		case seen && m.Rec.Window == nil:
			begun, had = append(begun, id), false
		case !seen && had: // it stays as it was, and gets older
			t, t.CaughtUpMs = old, k.last.CaughtUpMs(id)
			now.Topics[id] = t
		case !seen:
			continue
		}
		if !had || !t.equal(old) || reconfiguredMs(m.Rec) >= k.last.AtMs {
			changed.Topics[id] = t
		}
		for _, one := range now.Live[id] {
			bytes[id] += one.KeptBytes
		}
	}
	k.mu.Lock()
	k.bytes = bytes
	k.mu.Unlock()
	if len(changed.Topics) == 0 {
		return nil
	}
	kind, count := kindChanges, k.sinceFull
	if count%fullEvery == 0 {
		kind, changed = kindFull, now.Checkpoint
	}
	k.sinceFull = 0 // after an error, it is unknown what is stored
	if _, err := k.append(ctx, kind, now.AtMs, changed); err != nil {
		k.last = Checkpoint{}
		return fmt.Errorf("write a checkpoint: %w", err)
	}
	k.last, k.sinceFull = now.Checkpoint, count%fullEvery+1
	return k.Broker.UpdateMirrors(ctx, begun, func(img *meta.Image, rec *meta.Mirror) bool {
		if rec.Window != nil || !stored.NewMirror(rec, nil).State.Steady() {
			return false
		}
		rec.Window = &meta.Window{SinceMs: now.AtMs}
		return true
	})
}

// reconfiguredMs returns when the source last changed a config that deletes more, or 0. A checkpoint follows, so that a later time does not
// get the configs from before.
func reconfiguredMs(rec *meta.Mirror) (ms int64) {
	if s := rec.Spared; s != nil && len(s.Configs) > 0 {
		ms = max(s.ConfigsMs, s.SinceMs)
	}
	if n := len(rec.Replaced); n > 0 {
		ms = max(ms, rec.Replaced[n-1].AtMs)
	}
	return ms
}

// expire lets the leaders remove what a failover as of the horizon does not need. They learn that from the records of their topics.
func (k *Keeper) expire(ctx context.Context, mirrors []stored.Mirror, horizonMs int64) error {
	old, err := ask(ctx, k, atQuery, horizonMs)
	if errors.Is(err, ErrNoLog) {
		return nil
	}
	if err != nil || old.AtMs == 0 {
		return err
	}
	ids := make([]kafka.TopicID, len(mirrors))
	for i, m := range mirrors {
		ids[i] = m.Topic.ID
	}
	err = k.Broker.UpdateMirrors(ctx, ids, func(img *meta.Image, rec *meta.Mirror) bool {
		t, known := old.Topics[rec.Topic]
		if !known || rec.Window == nil || rec.Window.SinceMs >= horizonMs || !stored.NewMirror(rec, nil).State.Steady() {
			return false
		}
		rec.Window = &meta.Window{SinceMs: horizonMs}
		for _, p := range t.Parts {
			if topic := img.Topics[rec.Topic]; topic != nil && kafka.IsInternal(topic.Name) {
				p.Start = max(p.Stable-1, p.Start) // its source compacts it instead. The last batch shows whether it has lost the log
			}
			rec.Window.Starts, rec.Window.Floors = append(rec.Window.Starts, p.Start), append(rec.Window.Floors, p.Stable)
		}
		return true
	})
	if err == nil && stored.MassDeletion(k.Broker.Metadata.Image(), k.Link) == nil { // a failover can return to the time before it
		_, err = ask(ctx, k, trimQuery, old.First)
	}
	return err
}

// close removes what a link had for its window.
func (k *Keeper) close(ctx context.Context, mirrors []stored.Mirror, held bool) error {
	k.last, k.sinceFull = Checkpoint{}, 0
	var ids []kafka.TopicID
	for _, m := range mirrors {
		if m.Rec.Window != nil {
			ids = append(ids, m.Topic.ID)
		}
	}
	err := k.Broker.UpdateMirrors(ctx, ids, func(_ *meta.Image, rec *meta.Mirror) bool {
		rec.Window = nil
		return true
	})
	if topic := k.Broker.Metadata.Image().TopicByName(stored.OwnTopic(stored.Checkpoints, k.Link)); topic != nil && err == nil && !held {
		return k.Broker.DeleteTopic(ctx, topic.ID)
	}
	return err
}

// Sweep deletes the topics that deleted links had for their own use.
func Sweep(ctx context.Context, b *local.Broker) {
	img := b.Metadata.Image()
	for name, id := range img.TopicIDs {
		if link, is := stored.OwnerOf(name); is && img.Links[link] == nil {
			if err := b.DeleteTopic(ctx, id); err != nil && kafka.CodeOf(err) != kafka.UnknownTopicID {
				b.Logger.Warn("cannot delete a topic of a deleted link yet", "topic", name, "error", err)
			}
		}
	}
}
