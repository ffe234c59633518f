package failover

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

var topicID = kafka.TopicID{1}

// fake is a link with one mirror topic. Its partition is writable, and all steps and checks succeed.
type fake struct {
	local.Metadata // these have the methods that the tests never call
	local.Partitions
	img *meta.Image
	// meanwhile is the record that other brokers store before this one stores anything; nil for none.
	meanwhile *meta.Mirror
}

type openPart struct{ local.MirrorPartition }

func (openPart) Offsets() partition.Offsets { return partition.Offsets{Role: meta.RoleOpen} }
func (openPart) Err() error                 { return nil }

func (openPart) Epochs() []kafka.EpochStart { return nil }

func newFake(rec *meta.Mirror) *fake {
	return &fake{img: &meta.Image{
		Topics:     map[kafka.TopicID]*meta.Topic{topicID: {ID: topicID, Name: "t", Partitions: 1}},
		Partitions: map[kafka.TopicID]*meta.Partitions{topicID: {Topic: topicID, List: []meta.Partition{{Role: meta.RoleOpen}}}},
		Mirrors:    map[kafka.TopicID]*meta.Mirror{topicID: rec},
	}}
}

func record(state mirror.State, sinceMs int64) *meta.Mirror {
	return &meta.Mirror{Topic: topicID, State: state.String(), StateMs: sinceMs}
}

func (f *fake) broker() *local.Broker {
	return &local.Broker{Metadata: f, Partitions: f, Events: event.Discard, Logger: slog.New(slog.DiscardHandler), Now: time.Now}
}

func (f *fake) mirrors() []stored.Mirror { return stored.Mirrors(f.img, kafka.TopicID{}) }

func (f *fake) Image() *meta.Image { return f.img }

func (f *fake) Update(_ context.Context, decide func(*meta.Image) ([]meta.Change, error)) error {
	if f.meanwhile != nil {
		f.img.Mirrors[topicID] = f.meanwhile
	}
	changes, err := decide(f.img)
	if err == nil {
		f.img, err = f.img.With(changes)
	}
	return err
}

func (*fake) Mirror(kafka.PartitionID) local.MirrorPartition             { return openPart{} }
func (*fake) StopMirrors(context.Context, []kafka.TopicID, string) error { return nil }
func (*fake) Note(kafka.TopicID, []mirror.Problem)                       {}
func (*fake) WarnOfDeletions(context.Context, []stored.Mirror) error     { return nil }
func (*fake) Report([]stored.Mirror, map[kafka.TopicID]*meta.LastStop)   {}
func (*fake) Blocked() (mirror.Problem, bool)                            { return mirror.Problem{}, false }
func (*fake) CheckConfigs(context.Context, []*local.Promotion)           {}
func (*fake) CheckOffsets(context.Context, []*local.Promotion)           {}
func (*fake) Fence(context.Context, []stored.Mirror) bool                { return false }
func (*fake) Storing() func()                                            { return func() {} }

func (*fake) CheckRecords(_ context.Context, list []*local.Promotion) {
	for _, p := range list {
		p.Facts.CaughtUp = true
	}
}

func (*fake) Halt(context.Context, []stored.Mirror) (map[kafka.TopicID]*meta.LastStop, error) {
	return nil, nil
}

// A broker is paused before it stores the result of a step. The others finish the step, make the topic a mirror again, and get the same
// command again. The result must not count for that one: its partitions would never open, or it would lack records.
func TestALateResultDoesNotCountForTheNextCommand(t *testing.T) {
	for _, c := range []struct {
		from, to mirror.State
		step     func(*fake)
	}{
		{mirror.Stopping, mirror.Stopped, func(f *fake) { (&Stops{Broker: f.broker(), Link: f}).Finish(t.Context(), f.mirrors()) }},
		{mirror.PendingStopped, mirror.Stopping, func(f *fake) { (&Promotions{Broker: f.broker(), Link: f}).Check(t.Context(), f.mirrors()) }},
	} {
		f := newFake(record(c.from, 1))
		f.meanwhile = record(c.from, 2)
		c.step(f)
		if f.mirrors()[0].State != c.from {
			t.Errorf("the result of an earlier %v has made the topic %v", c.from, f.mirrors()[0].State)
		}
		c.step(f)
		if f.mirrors()[0].State != c.to {
			t.Errorf("after its own step, a topic that was %v is %v", c.from, f.mirrors()[0].State)
		}
	}
}

// The broker that has opened the last partition failed before it stored that.
func TestTheErrorOfOfflinePartitionsEndsWhenAllAreOpen(t *testing.T) {
	rec := record(mirror.Stopped, 1)
	rec.Error, rec.ErrorText = string(mirror.StorageError), "1 of 1 partitions are offline"
	f := newFake(rec)
	s := &Stops{Broker: f.broker(), Link: f}
	s.OpenLate(t.Context(), s.Back(t.Context(), f.img, f.mirrors()))
	if rec := f.mirrors()[0].Rec; rec.Error != "" {
		t.Errorf("the topic still shows %s: %s", rec.Error, rec.ErrorText)
	}
}

// returning is a mirror partition that is offline until group offsets are lowered for the first time, and a group on it.
type returning struct {
	local.MirrorPartition
	local.Partitions
	local.Groups
	back      bool
	role      meta.Role
	committed kafka.Offset
}

func (r *returning) Mirror(kafka.PartitionID) local.MirrorPartition { return r }
func (r *returning) Offsets() partition.Offsets                     { return partition.Offsets{Role: r.role, LogEnd: 90} }

func (r *returning) Err() error {
	if r.back {
		return nil
	}
	return kafka.KafkaStorageError
}

func (r *returning) Clamp(_ context.Context, _ string, ends []kafka.Offset) (int, error) {
	r.back, r.committed = true, min(r.committed, ends[0])
	return 0, nil
}

func (r *returning) StopMirrors(context.Context, []kafka.TopicID, string) error {
	r.role = meta.RoleOpen
	return nil
}

// Rule G1: the group would skip the next 5 records. An offline partition comes back when it moves to another broker.
func TestAPartitionThatComesBackDuringAStopOpensWithLoweredOffsets(t *testing.T) {
	f, part := newFake(record(mirror.Stopping, 1)), &returning{role: meta.RoleMirror, committed: 95}
	f.img.Partitions[topicID].List[0].Role = meta.RoleMirror
	s := &Stops{Broker: f.broker(), Link: f}
	s.Broker.Partitions, s.Broker.Groups = part, part
	for try := 0; try < 2 && f.mirrors()[0].State == mirror.Stopping; try++ {
		s.Finish(t.Context(), f.mirrors())
	}
	if state := f.mirrors()[0].State; state != mirror.Stopped || part.role != meta.RoleOpen || part.committed != 90 {
		t.Errorf("the topic is %v, its partition is %v and ends at 90, and the group is at %d", state, part.role, part.committed)
	}
}

func (*returning) Epochs() []kafka.EpochStart { return nil }
