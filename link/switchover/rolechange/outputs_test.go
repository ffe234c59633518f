package rolechange

import (
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// writtenBy is a cluster whose partitions know one producer.
type writtenBy struct {
	local.Partitions
	emptyPart
	coordinatorEpoch int32 // of its last marker
}

func (w writtenBy) Mirror(kafka.PartitionID) local.MirrorPartition { return w }

func (w writtenBy) Producers() []partition.Producer {
	return []partition.Producer{{TxnStart: kafka.NoOffset, CoordinatorEpoch: w.coordinatorEpoch}}
}

// Rule R10.
func TestAnInputIsHandedOverAfterItsOutputsAreFrozen(t *testing.T) {
	var r *Runner
	var in, out stored.Mirror
	look := func(coordinatorEpoch int32) {
		r.broker.Partitions = writtenBy{coordinatorEpoch: coordinatorEpoch}
		r.findTransactions(t.Context(), out)
	}
	after := func(age time.Duration) {
		r.broker.Now = func() time.Time { return time.UnixMilli(in.Rec.StateMs).Add(age) }
	}
	for _, c := range []struct {
		name  string
		given func()
		waits bool
	}{
		{"the other topic has transactions", func() { look(0) }, true},
		{"it has none", func() { look(-1) }, false},
		{"it had none in an earlier reversal", func() { look(-1); out.Rec.RoleChange.ID = "later" }, true},
		{"its producers are unknown", func() {}, true},
		{"it is frozen", func() { out.Rec.RoleChange.Ends = []kafka.Offset{0} }, false},
		{"its reversal was refused", func() { out.Rec.State = mirror.Active.String() }, false},
		{"it belongs to another command", func() { out.Rec.RoleChange.SinceMs++ }, false},
		{"it belongs to another link", func() { out.Rec.Link = kafka.TopicID{9} }, false},
		{"the source is aborting its transactions", func() { after(time.Minute) }, true},
		{"it is stuck", func() { after(time.Minute + askMax) }, false},
		{"the clock was set back", func() { after(-time.Hour) }, false},
		{"no group reads the input", func() { r.ahead.found[in.Topic.ID] = &ahead{roleChange: in.Rec.RoleChange.ID, known: true} }, false},
	} {
		var metadata *fixedMetadata
		metadata, in = reversing(mirror.PendingHandOver)
		topic := &meta.Topic{ID: kafka.TopicID{3}, Name: "out", Partitions: 1}
		out = stored.NewMirror(&meta.Mirror{Topic: topic.ID, Link: in.Rec.Link, State: mirror.PendingSynchronize.String(),
			RoleChange: &meta.RoleChange{ID: "too"}}, topic)
		metadata.image.Topics[topic.ID], metadata.image.Mirrors[topic.ID] = topic, out.Rec
		r = metadata.runner(quietLink{}, in.Rec.Link)
		after(0)
		c.given()
		if got := r.awaitsOutputs(in); got != c.waits {
			t.Errorf("%s: the input waits: %v, want %v", c.name, got, c.waits)
		}
	}
}

func (writtenBy) Epochs() []kafka.EpochStart { return nil }
