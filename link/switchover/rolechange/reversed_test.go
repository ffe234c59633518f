package rolechange

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/roleplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// fixedMetadata keeps the changes of the last update without applying them.
type fixedMetadata struct {
	local.Metadata
	image   *meta.Image
	changes []meta.Change
}

func (m *fixedMetadata) Update(_ context.Context, decide func(*meta.Image) ([]meta.Change, error)) (err error) {
	m.changes, err = decide(m.image)
	return err
}

// The topic would be read-only on both clusters, for a reversal that is already complete.
func TestAnOutdatedConfirmationFreezesNothing(t *testing.T) {
	topic, link := kafka.TopicID{1}, kafka.TopicID{2}
	metadata := &fixedMetadata{image: &meta.Image{
		Topics: map[kafka.TopicID]*meta.Topic{topic: {ID: topic, Name: "orders"}},
		Links:  map[kafka.TopicID]*meta.Link{link: {ID: link}},
		Mirrors: map[kafka.TopicID]*meta.Mirror{
			topic: {Topic: topic, Link: link, State: mirror.Stopped.String(), RoleChange: &meta.RoleChange{ID: "back"}},
		},
	}}
	r := NewRunner(&Broker{Broker: &local.Broker{Metadata: metadata, Now: time.Now, Events: event.Discard}}, nil, link, "ab")
	rq := protocol.FreezeRequest{RoleChange: "there", Topic: topic}
	if err := r.storeFreeze(t.Context(), rq, "earlier"); err == nil || roleplan.Final(kafka.CodeOf(err)) || len(metadata.changes) > 0 {
		t.Errorf("an outdated confirmation made %d changes: %v", len(metadata.changes), err)
	}
	if err := r.storeFreeze(t.Context(), rq, "back"); err != nil || len(metadata.changes) == 0 {
		t.Errorf("a current confirmation made %d changes: %v", len(metadata.changes), err)
	}
}

// stopped is the metadata of a topic that was failed over, and that shows an error.
func stopped(code mirror.Reason) (*fixedMetadata, stored.Mirror) {
	topic := &meta.Topic{ID: kafka.TopicID{1}, Name: "orders"}
	rec := &meta.Mirror{Topic: topic.ID, Link: kafka.TopicID{2}, State: mirror.Stopped.String(), Error: string(code), ErrorText: "why"}
	return &fixedMetadata{image: &meta.Image{
		Topics:  map[kafka.TopicID]*meta.Topic{topic.ID: topic},
		Links:   map[kafka.TopicID]*meta.Link{rec.Link: {ID: rec.Link}},
		Mirrors: map[kafka.TopicID]*meta.Mirror{topic.ID: rec},
	}}, stored.NewMirror(rec, topic)
}

func (m *fixedMetadata) runner(link Link, id kafka.TopicID) *Runner {
	b := &local.Broker{Metadata: m, Now: time.Now, Events: event.Discard, Logger: slog.New(slog.DiscardHandler)}
	return NewRunner(&Broker{Broker: b}, link, id, "ab")
}

// A partition that was offline at the stop is still a mirror when it comes back, for example on another broker. It cannot be frozen, and
// nothing would open it after a role change has removed the error.
func TestNoRoleChangeBeginsBeforeAllPartitionsAreOpen(t *testing.T) {
	metadata, m := stopped(mirror.StorageError)
	err := metadata.runner(nil, m.Rec.Link).storeFreeze(t.Context(), protocol.FreezeRequest{RoleChange: "there", Topic: m.Topic.ID}, "")
	if err == nil || roleplan.Final(kafka.CodeOf(err)) {
		t.Errorf("the reversal does not wait: %v", err)
	}
	restore := stored.Command{Event: mirror.RestoreAsked, Link: metadata.image.Links[m.Rec.Link], TwoWay: true}
	if err := restore.Check(metadata.image, m); err == nil {
		t.Error("the restore is accepted")
	}
}

type quietLink struct{ Link }

func (quietLink) Grace() time.Duration                 { return time.Minute }
func (quietLink) Wake()                                {}
func (quietLink) Note(kafka.TopicID, []mirror.Problem) {}

// Rule T3: the deleted keys stay in the log until it is copied again.
func TestRoleChangesKeepTheMarkOfMissedDeletions(t *testing.T) {
	metadata, m := stopped(mirror.DeletionsMissed)
	r := metadata.runner(quietLink{}, m.Rec.Link)
	saved := func(err error) *meta.Mirror {
		t.Helper()
		img, invalid := metadata.image.With(metadata.changes)
		if err != nil || invalid != nil {
			t.Fatal(err, invalid)
		}
		return img.Mirrors[m.Topic.ID]
	}
	after := map[string]*meta.Mirror{
		"a freeze":  saved(r.storeFreeze(t.Context(), protocol.FreezeRequest{RoleChange: "there", Topic: m.Topic.ID}, "")),
		"a restore": stored.Command{Link: metadata.image.Links[m.Rec.Link]}.Restore(metadata.image, m, "orders", kafka.TopicID{3}, 1),
	}
	m.Rec.State, m.Rec.RoleChange = mirror.PendingSynchronize.String(), &meta.RoleChange{ID: "back"}
	after["a refused reversal"] = saved(r.giveUp(t.Context(), stored.NewMirror(m.Rec, m.Topic), kafka.InvalidRequest))
	for what, rec := range after {
		stored.ClearError(rec)
		if rec.Error != string(mirror.DeletionsMissed) {
			t.Errorf("after %s, the topic shows %q", what, rec.Error)
		}
	}
}

func (m *fixedMetadata) Image() *meta.Image { return m.image }

// otherBroker is a cluster with a second broker, which gets the caller's metadata with each call.
type otherBroker struct {
	local.Cluster
	called func()
}

func (otherBroker) Self() int32     { return 0 }
func (otherBroker) Others() []int32 { return []int32{1} }

func (otherBroker) Served(string) []int32 { return nil }
func (otherBroker) Alive() bool           { return true }

func (b otherBroker) Call(context.Context, int32, string, kafka.TopicID, any, any) error {
	b.called()
	return nil
}

// openOffsets are the groups whose offsets are in open transactions.
type openOffsets struct {
	local.Groups
	names []string
}

func (o openOffsets) Undecided(string) []string { return o.names }

// reversing is the metadata of a topic with one empty, frozen partition.
func reversing(state mirror.State) (*fixedMetadata, stored.Mirror) {
	metadata, m := stopped("")
	m.Topic.Partitions = 1
	m.Rec.State, m.Rec.RoleChange = state.String(), &meta.RoleChange{ID: "there", Ends: []kafka.Offset{0}}
	metadata.image.Partitions = map[kafka.TopicID]*meta.Partitions{
		m.Topic.ID: {List: []meta.Partition{{Role: meta.RoleFrozen, Frozen: &meta.Freeze{Reversal: "there"}}}},
	}
	return metadata, stored.NewMirror(m.Rec, m.Topic)
}

// Rule R8: the other cluster reads the offsets right after the response. A group coordinator with older metadata would accept commits after that.
func TestAllBrokersKnowOfAHandOverBeforeItIsAnswered(t *testing.T) {
	for _, state := range []mirror.State{mirror.PendingMirror, mirror.HandedOver} {
		metadata, m := reversing(state)
		r, known := metadata.runner(quietLink{}, m.Rec.Link), false
		r.broker.Cluster = otherBroker{called: func() { known = state == mirror.HandedOver || len(metadata.changes) > 0 }}
		r.broker.Groups = openOffsets{}
		if err := handOver(t, r, metadata, m); err != nil || !known {
			t.Errorf("asked in %v: the other broker knows of the hand-over: %v, error: %v", state, known, err)
		}
	}
}

// Rule R8: a transaction that commits after the response would change offsets that the other cluster has read.
func TestAHandOverGivesTransactionsWithOffsetsTheGraceTime(t *testing.T) {
	for _, c := range []struct {
		state mirror.State
		age   time.Duration // of the state
		waits bool
	}{
		{mirror.PendingMirror, time.Hour, true},
		{mirror.HandedOver, time.Minute - time.Second, true},
		{mirror.HandedOver, time.Minute, false},
		{mirror.HandedOver, -time.Hour, false}, // the clock was set back
	} {
		metadata, m := reversing(c.state)
		r := metadata.runner(quietLink{}, m.Rec.Link)
		r.broker.Groups = openOffsets{names: []string{"billing"}}
		r.broker.Now = func() time.Time { return time.UnixMilli(m.Rec.StateMs).Add(c.age) }
		if err := handOver(t, r, metadata, m); (err != nil) != c.waits || c.waits && roleplan.Final(kafka.CodeOf(err)) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func handOver(t *testing.T, r *Runner, metadata *fixedMetadata, m stored.Mirror) error {
	body := protocol.HandOverRequest{RoleChange: "there", Topic: m.Topic.ID, Ends: m.Rec.RoleChange.Ends}.Encode()
	rq := &protocol.Request{Ask: protocol.Ask{Key: protocol.HandOver, Topics: []string{"orders"}, Body: body}}
	_, err := r.Answer(t.Context(), Question{Request: rq, Image: metadata.image, TwoWay: true})
	return err
}

// groupInUse is a link that cannot sync a group, and a cluster whose partitions are empty.
type groupInUse struct {
	quietLink
	local.Partitions
}

func (groupInUse) Call(context.Context, protocol.Ask) ([]byte, error)          { return nil, nil }
func (groupInUse) SyncConfigs(context.Context, stored.Mirror) []mirror.Problem { return nil }
func (groupInUse) Mirror(kafka.PartitionID) local.MirrorPartition              { return emptyPart{} }

func (groupInUse) SyncOffsets(context.Context, stored.Mirror) []mirror.Problem {
	return []mirror.Problem{{Code: string(mirror.ConsumerGroupInUse)}}
}

type emptyPart struct{ local.MirrorPartition }

func (emptyPart) Offsets() partition.Offsets { return partition.Offsets{Role: meta.RoleMirror} }
func (emptyPart) Err() error                 { return nil }

// Consumers have moved to this cluster during the reversal, and then the link has moved to this broker. Both topics are read-only.
func TestAGroupInUseDoesNotDelayTheHandOver(t *testing.T) {
	metadata, m := reversing(mirror.PendingHandOver)
	r := metadata.runner(groupInUse{}, m.Rec.Link)
	r.broker.Partitions = groupInUse{}
	r.Step(t.Context(), m.Topic.ID)
	img, err := metadata.image.With(metadata.changes)
	if err != nil {
		t.Fatal(err)
	}
	if state := img.Mirrors[m.Topic.ID].State; state != mirror.Stopping.String() {
		t.Errorf("the topic is %s", state)
	}
}

func (emptyPart) Epochs() []kafka.EpochStart { return nil }
