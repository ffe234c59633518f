package recopy

import (
	"cmp"
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A mirror that is looked at every second, and stored as caught up once a minute, is not behind for that (rule T3).
func TestNoRetentionDoesNotMarkAtEveryLook(t *testing.T) {
	now := time.Now()
	stored, seen := fetchplan.LastCaughtUp{}, fetchplan.LastCaughtUp{Ends: []kafka.Offset{1}}
	for _, c := range []struct {
		value string
		last  fetchplan.LastCaughtUp
		want  time.Duration
	}{
		{"0", stored, tombstonesLeast},
		{"500", stored, tombstonesLeast},
		{"0", seen, tombstonesSeen},
		{"60000", seen, time.Minute},
		{"3600000", stored, time.Hour},
		{"9223372036854775807", seen, 1 << 62 / time.Millisecond * time.Millisecond},
	} {
		if got := keptAtLeast(map[string]string{"delete.retention.ms": c.value}, c.last.Ends != nil); got != c.want {
			t.Errorf("delete.retention.ms=%s counts as %v, want %v", c.value, got, c.want)
		}
	}
	none := map[string]string{"delete.retention.ms": "0"}
	missed := func(ago time.Duration, last fetchplan.LastCaughtUp) bool {
		last.At = now.Add(-ago)
		_, missed := fetchplan.MissedDeletions(last, now, keptAtLeast(none, last.Ends != nil))
		return missed
	}
	if missed(fetchplan.CaughtUpStoredEvery(0)+10*time.Second, stored) || missed(5*time.Second, seen) {
		t.Error("a mirror that was caught up at the last look is marked")
	}
	if !missed(5*time.Minute, stored) || !missed(11*time.Second, seen) {
		t.Error("a mirror that was away is not marked")
	}
}

// behind is a mirror topic that has just caught up, after longer than its source keeps tombstones.
type behind struct {
	local.Metadata // these have the methods that the tests never call
	local.Partitions
	Lags
	img *meta.Image
	err error // of updates
}

type online struct{ ended }

func (online) Err() error { return nil }

func (online) Epochs() []kafka.EpochStart { return nil }

func newBehind(copying *meta.Recopy) (*behind, *Deletions) {
	topic := &meta.Topic{ID: kafka.NewTopicID(), Name: "keys", Partitions: 1, Configs: map[string]string{"cleanup.policy": "compact"}}
	rec := &meta.Mirror{Topic: topic.ID, State: mirror.Active.String(), CaughtUpMs: time.Now().Add(-48 * time.Hour).UnixMilli(), Recopy: copying}
	b := &behind{img: &meta.Image{Topics: map[kafka.TopicID]*meta.Topic{topic.ID: topic}, Mirrors: map[kafka.TopicID]*meta.Mirror{topic.ID: rec}}}
	return b, NewDeletions(&local.Broker{Metadata: b, Partitions: b, Now: time.Now, Logger: slog.New(slog.DiscardHandler)}, b, "l")
}

func (b *behind) mirrors() []stored.Mirror { return stored.Mirrors(b.img, kafka.TopicID{}) }

func (b *behind) Mirror(kafka.PartitionID) local.MirrorPartition { return online{} }

func (b *behind) CaughtUpAt(_ context.Context, mirrors []stored.Mirror) map[kafka.TopicID]time.Time {
	return map[kafka.TopicID]time.Time{mirrors[0].Topic.ID: time.Now()}
}

func (b *behind) Update(_ context.Context, decide func(*meta.Image) ([]meta.Change, error)) error {
	changes, err := decide(b.img)
	if err = cmp.Or(b.err, err); err == nil {
		b.img, err = b.img.With(changes)
	}
	return err
}

func TestTheMarkIsStoredAfterAFailedAttempt(t *testing.T) {
	b, d := newBehind(nil)
	for _, b.err = range []error{meta.ErrConflict, nil} {
		d.Watch(t.Context(), b.mirrors())
	}
	if got := b.mirrors()[0].Rec.Error; got != string(mirror.DeletionsMissed) {
		t.Errorf("the topic shows %q", got)
	}
}

// The partitions that are not damaged keep their logs.
func TestTheMarkIsStoredDuringARepair(t *testing.T) {
	b, d := newBehind(&meta.Recopy{Damaged: true})
	d.Watch(t.Context(), b.mirrors())
	if got := b.mirrors()[0].Rec.Error; got != string(mirror.DeletionsMissed) {
		t.Errorf("the topic shows %q", got)
	}
}
