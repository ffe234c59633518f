// Package moves makes the stored leaders of partitions true: it opens partitions that this broker is to lead, hands others over, and takes
// over those of brokers that are gone. On the controller, it also decides which broker leads what. No records are copied: a broker gives
// another one the lists of its files in the bucket.
//
// Every step can be repeated after a crash. The entry of a partition names the broker that has all its data, at any time.
package moves

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/hawserio/hawser/cluster"
	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/layout"
)

// Metadata is what the brokers agree on. meta.Meta implements it.
type Metadata interface {
	Image() *meta.Image
	MembersAt() (list []meta.Member, revision int64)
	// Stored reads the members, and then the image. Image and MembersAt can be older.
	Stored(ctx context.Context) ([]meta.Member, *meta.Image, error)
	// UpdatePartitions writes only while this life is registered.
	UpdatePartitions(ctx context.Context, topics []kafka.TopicID, decide func(*meta.Partitions) (*meta.Partitions, error)) error
	Notify(wake chan struct{}) (stop func())
}

// Partitions are those that are open here. partition.Owner implements it.
type Partitions interface {
	Opened() []kafka.PartitionID
	Release(ids []kafka.PartitionID) (closed []kafka.PartitionID, err error)
	Forget(ids []kafka.PartitionID)
	Withhold(id kafka.PartitionID, why error)
}

// Journal has the files of the partitions. object.Store implements it.
type Journal interface {
	Partitions() ([]kafka.PartitionID, error)
	Hurry() (done func())
	HandOver(ctx context.Context, ids []kafka.PartitionID) (object.Handover, error)
	Adopt(ctx context.Context, from object.Handover, ids []kafka.PartitionID) error
	Drop(ctx context.Context, ids []kafka.PartitionID) error
	Sealed(ctx context.Context, stream string, before layout.Life) (object.Handover, error)
	Retire(ctx context.Context, stream string, before layout.Life) error
}

// Env is what a Mover works on.
type Env struct {
	View       cluster.View
	Life       int64
	Metadata   Metadata
	Partitions Partitions
	Journal    Journal
	// Open opens the partitions of a topic that this broker holds.
	Open func(ctx context.Context, topic kafka.TopicID) error
	// Changed is told of each new image, to put configs into effect and to close deleted topics. old is nil at first.
	Changed func(ctx context.Context, old, now *meta.Image)
	// Leads is told which partitions of the coordinators' topics this broker leads now, and Leaves which it is about to give up. Leaves
	// returns when the coordinators write nothing more to them.
	Leads, Leaves func(ids []kafka.PartitionID)
	Logger        *slog.Logger
}

// Mover is the loop of one broker.
type Mover struct {
	env       Env
	log       *slog.Logger
	seen      *meta.Image
	assigning assigner
	// spare are closed partitions with directories in this journal: handed over, adopted, or left by an earlier life. Their entries decide
	// whether they are opened or dropped.
	spare map[kafka.PartitionID][]kafka.PartitionID
	// unsure repeats a write of entries that has failed and may still take effect; nil for none.
	unsure action
	// idle says that the last step had no partition to open, close or move.
	idle bool
}

// action is a part of a step.
type action func(context.Context) error

// New makes a Mover, which does nothing before Begin.
func New(env Env) *Mover {
	return &Mover{env: env, log: env.Logger, assigning: assigner{since: time.Now(), seen: map[int32]bool{}}, spare: map[kafka.PartitionID][]kafka.PartitionID{}}
}

const (
	// releaseAtOnce bounds how many partitions are closed at the same time, so that each is closed only shortly.
	releaseAtOnce = 250
	// topicsAtOnce is how many topics are opened at the same time.
	topicsAtOnce = 64
	retryFirst   = 100 * time.Millisecond
	retryLast    = 5 * time.Second
	// lookAgain is when the controller looks again for brokers that have not returned.
	lookAgain = time.Second
	// restMax bounds the pause after a step that found nothing to do.
	restMax = 50 * time.Millisecond
	// actionTime bounds the requests of one action.
	actionTime = 2 * time.Minute
)

// Begin takes back what earlier lives of this broker had, and opens it.
func (m *Mover) Begin(ctx context.Context) error {
	there, err := m.directories()
	if err != nil {
		return err
	}
	// Directories of unknown topics are left to the caller.
	for topic, states := range m.env.Metadata.Image().Partitions {
		if !states.CopyOf.IsZero() {
			continue // its directory may have replaced the log of a mirror partition that has moved here since
		}
		for n := range states.List {
			id := kafka.PartitionID{Topic: topic, Partition: int32(n)}
			if all := states.List[n].Dirs(id); slices.ContainsFunc(all, func(dir kafka.PartitionID) bool { return there[dir] }) {
				m.spare[id] = all
			}
		}
	}
	_, err = m.step(ctx, false)
	return err
}

// Run follows the stored state until ctx ends.
func (m *Mover) Run(ctx context.Context) {
	wake := make(chan struct{}, 1)
	defer m.env.Metadata.Notify(wake)()
	retry := retryFirst
	for ctx.Err() == nil {
		begun := time.Now()
		later, err := m.step(ctx, true)
		if m.idle {
			// A step reads all partitions, and most changes of the metadata move none. At most a fifth of the time is spent on finding that out.
			backoff.Sleep(ctx, min(4*time.Since(begun), restMax))
		}
		wait := time.Duration(1<<63 - 1)
		switch {
		case err != nil:
			if ctx.Err() == nil {
				m.log.Warn("partitions are not where they should be yet. This is tried again", "error", err)
			}
			wait, retry = retry, min(2*retry, retryLast)
		case later:
			wait, retry = lookAgain, retryFirst
		default:
			retry = retryFirst
		}
		timer := time.NewTimer(wait)
		select {
		case <-timer.C:
		case <-wake:
		case <-ctx.Done():
		}
		timer.Stop()
	}
}

// Left returns when this broker leads nothing more, when all brokers are stopping, or when ctx ends. Run must be under way.
func (m *Mover) Left(ctx context.Context) error {
	wake := make(chan struct{}, 1)
	defer m.env.Metadata.Notify(wake)()
	for {
		left := 0
		for _, states := range m.env.Metadata.Image().Partitions {
			for n := range states.List {
				if states.List[n].Life == m.env.Life && states.CopyOf.IsZero() { // the next leader makes a new copy
					left++
				}
			}
		}
		if members, _ := m.env.Metadata.MembersAt(); left == 0 || len(serving(Brokers(members, m.env.Metadata.Image()))) == 0 {
			return nil
		}
		select {
		case <-wake:
		case <-ctx.Done():
			return fmt.Errorf("%d partitions have not moved to other brokers in time: %w", left, ctx.Err())
		}
	}
}

// step does all that the newest image asks for. It reports whether there is something to look at later.
func (m *Mover) step(ctx context.Context, serving bool) (later bool, err error) {
	if m.unsure != nil {
		ctx, cancel := context.WithTimeout(ctx, actionTime)
		defer cancel()
		if err := m.surely(ctx, m.unsure); err != nil {
			return false, err
		}
	}
	img := m.env.Metadata.Image()
	members, revision := m.env.Metadata.MembersAt()
	live := map[int32]int64{}
	for _, member := range members {
		live[member.NodeID] = member.Life
	}
	opened := map[kafka.PartitionID]bool{}
	for _, id := range m.env.Partitions.Opened() {
		opened[id] = true
	}
	do := plan(&situation{self: m.env.View.Self(), life: m.env.Life, img: img, live: live,
		open: func(id kafka.PartitionID) bool { return opened[id] }})
	moving := len(do.returns)+len(do.takeovers)+len(do.adopts)+len(do.releases) > 0
	m.idle = !moving && len(do.claims)+len(do.opens) == 0
	if moving {
		defer m.env.Journal.Hurry()() // clients wait for several flushes in a row
	}
	errs := []error{m.giveUp(ctx, img, opened)}
	if img != m.seen {
		m.env.Changed(ctx, m.seen, img)
		m.seen = img
	}
	act := func(a action) {
		if m.unsure == nil {
			ctx, cancel := context.WithTimeout(ctx, actionTime)
			defer cancel()
			errs = append(errs, a(ctx))
		}
	}
	act(func(ctx context.Context) error { return m.claim(ctx, do.claims) })
	act(func(ctx context.Context) error { return m.takeBack(ctx, do.returns) })
	if serving {
		for _, node := range slices.Sorted(maps.Keys(do.takeovers)) {
			act(func(ctx context.Context) error { return m.takeOver(ctx, node, revision, do.takeovers[node]) })
		}
		for _, left := range do.handovers() {
			act(func(ctx context.Context) error { return m.adopt(ctx, left, do.adopts[left]) })
		}
	}
	act(func(ctx context.Context) error { return m.open(ctx, do.opens) })
	if serving {
		act(func(ctx context.Context) error {
			return m.release(ctx, do.releases[:min(len(do.releases), releaseAtOnce)])
		})
		act(func(ctx context.Context) (err error) {
			later, err = m.assign(ctx, img, members)
			return err
		})
	}
	return later, errors.Join(errs...)
}

// surely writes entries that decide which journal counts. A failed write may have taken effect, or may do so later. Until a repetition
// has succeeded, the image does not show whose the partitions are, so nothing is opened, adopted or dropped.
func (m *Mover) surely(ctx context.Context, write action) error {
	m.unsure = nil
	err := write(ctx)
	if err != nil && !plant.On("failed-write-forgotten") {
		m.unsure = write
	}
	return err
}

// open opens topics, and tells the coordinators.
func (m *Mover) open(ctx context.Context, topics []kafka.TopicID) error {
	img := m.env.Metadata.Image()
	topics = slices.DeleteFunc(topics, func(id kafka.TopicID) bool { return img.Topics[id] == nil }) // links open their copies themselves
	if len(topics) == 0 {
		return nil
	}
	if err := m.reclaim(ctx); err != nil {
		return err
	}
	errs := parallel.Errors(topicsAtOnce, topics, func(_ int, topic kafka.TopicID) error { return m.env.Open(ctx, topic) })
	wanted := map[kafka.TopicID]bool{}
	for _, topic := range topics {
		wanted[topic] = true
	}
	m.env.Leads(slices.DeleteFunc(m.env.Partitions.Opened(), func(id kafka.PartitionID) bool { return !wanted[id.Topic] }))
	return errors.Join(errs...)
}

// change changes entries of partitions, and returns those that its last attempt changed. decide may be called several times, also with
// an entry that it has changed already, if the response was lost.
func (m *Mover) change(ctx context.Context, ids []kafka.PartitionID, decide func(kafka.PartitionID, *meta.Partition) bool) ([]kafka.PartitionID, error) {
	if len(ids) == 0 {
		return nil, nil
	}
	byTopic := map[kafka.TopicID][]kafka.PartitionID{}
	img := m.env.Metadata.Image()
	for _, id := range ids {
		if img.Partitions[id.Topic] != nil { // a deleted topic would fail the others
			byTopic[id.Topic] = append(byTopic[id.Topic], id)
		}
	}
	changed := map[kafka.TopicID][]kafka.PartitionID{}
	err := m.env.Metadata.UpdatePartitions(ctx, slices.Collect(maps.Keys(byTopic)), func(now *meta.Partitions) (*meta.Partitions, error) {
		var list []kafka.PartitionID
		for _, id := range byTopic[now.Topic] {
			if int(id.Partition) < len(now.List) && decide(id, &now.List[id.Partition]) {
				list = append(list, id)
			}
		}
		changed[now.Topic] = list
		if len(list) == 0 {
			return nil, nil
		}
		return now, nil
	})
	return slices.Concat(slices.Collect(maps.Values(changed))...), err
}

// stream names the journal of a broker.
func stream(node int32) string { return strconv.Itoa(int(node)) }

// entry returns the entry of a partition, nil if it was deleted.
func entry(img *meta.Image, id kafka.PartitionID) *meta.Partition {
	if states := img.Partitions[id.Topic]; states != nil && int(id.Partition) < len(states.List) {
		return &states.List[id.Partition]
	}
	return nil
}

// dirs lists the directories of partitions as an image has them.
func dirs(img *meta.Image, ids []kafka.PartitionID) (list []kafka.PartitionID) {
	for _, id := range ids {
		if e := entry(img, id); e != nil {
			list = append(list, e.Dirs(id)...)
		}
	}
	return list
}

func decodeHandover(left string) (from object.Handover, err error) {
	if err := json.Unmarshal([]byte(left), &from); err != nil {
		return from, fmt.Errorf("read what another broker has handed over: %w", err)
	}
	return from, nil
}
