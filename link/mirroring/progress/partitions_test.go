package progress

import (
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

type onePart struct {
	local.Partitions
	local.MirrorPartition
	at partition.Offsets
}

func (p onePart) Mirror(kafka.PartitionID) local.MirrorPartition { return p }
func (p onePart) Err() error                                     { return nil }
func (p onePart) Offsets() partition.Offsets                     { return p.at }

type fetches struct{ Link }

func (fetches) MayFetch() bool { return true }

type onePool struct {
	Pool
	status fetcher.Status
}

func (p onePool) Status(kafka.TopicPartition) fetcher.Status { return p.status }

// A mirror topic is paused, and the fetchers still have its partitions: its RPO and lag are known as before, and its fetchers' errors do not count.
func TestStatusOfAMirrorThatWasJustPaused(t *testing.T) {
	now := time.Now()
	parts := onePart{at: partition.Offsets{HighWatermark: 10, LogEnd: 10}}
	f := New(&local.Broker{Partitions: parts, Now: func() time.Time { return now }}, fetches{}, kafka.TopicID{}, "l", nil, nil)
	topic, tp := &meta.Topic{ID: kafka.NewTopicID(), Name: "t", Partitions: 1}, kafka.TopicPartition{Topic: "t"}
	f.assigned[tp] = assignment{}
	f.pool = onePool{status: fetcher.Status{SourceEnd: 12, LastFetched: 9, LastContact: now, CaughtUp: now.Add(-time.Second), Fault: fetchplan.NoProgress}}
	s := f.Status(stored.Mirror{Topic: topic, Rec: &meta.Mirror{}, State: mirror.Paused}, 0)
	if s.CaughtUp.IsZero() || s.SourceEnd != 12 || s.LagRecords != 2 || s.Fault != fetchplan.NoFault {
		t.Errorf("%+v", s)
	}
}

// The link asked for the source's end just before the fetchers let go of a partition. Neither that end nor the fetchers' times are lost.
func TestMergeKeepsWhatIsNewer(t *testing.T) {
	now := time.Now()
	asked := known{end: 122, heard: now, behind: now}
	got := asked.merge(fetcher.Status{SourceEnd: 10, LastContact: now.Add(-time.Second), CaughtUp: now.Add(-time.Second)}, 10)
	if got.end != 122 || !got.heard.Equal(now) || !got.behind.Equal(now) || !got.caughtUp.Equal(now.Add(-time.Second)) {
		t.Errorf("%+v", got)
	}
	got = known{end: 8, heard: now.Add(-time.Minute)}.merge(fetcher.Status{SourceEnd: 10, LastContact: now}, 10)
	if got.end != 10 || !got.heard.Equal(now) {
		t.Errorf("%+v", got)
	}
}

// A restore has truncated the partition at 50. If it has accepted writes since, its groups have read new records above that offset.
func TestAMoveLowersNoOffsetsThatWereCommittedAfterAStop(t *testing.T) {
	topic := &meta.Topic{ID: kafka.NewTopicID(), Name: "t", Partitions: 1}
	restored := []meta.Lineage{{Cluster: "here"}, {Start: 50, Cluster: "there"}}
	for _, c := range []struct {
		lineage []meta.Lineage
		lowered int
	}{
		{restored, 1},
		{append(restored, meta.Lineage{Start: 50, Cluster: "here"}), 0},
		{append(restored, meta.Lineage{Start: 80, Cluster: "here"}), 0},
	} {
		entry := meta.Partition{Cuts: []meta.Cut{{Offset: 50, AtMs: time.Now().UnixMilli()}}, Lineage: c.lineage}
		img := &meta.Image{Cluster: meta.Cluster{ID: "here"}, Partitions: map[kafka.TopicID]*meta.Partitions{topic.ID: {List: []meta.Partition{entry}}}}
		f := New(&local.Broker{Partitions: onePart{}, Now: time.Now}, fetches{}, kafka.TopicID{}, "l", nil, nil)
		f.recallPartition(img, stored.Mirror{Topic: topic}, 0)
		if got := f.truncations.take(); len(got) != c.lowered {
			t.Errorf("with the lineage %+v, offsets are lowered to %v", c.lineage, got)
		}
	}
}

type reopened struct {
	local.Partitions
	Pool
	turnover         uint64
	lookups, assigns int
}

func (r *reopened) Turnover() uint64            { return r.turnover }
func (r *reopened) Assign([]fetcher.Assignment) { r.assigns++ }

func (r *reopened) Mirror(kafka.PartitionID) local.MirrorPartition {
	r.lookups++
	return onePart{at: partition.Offsets{Generation: int64(r.turnover)}}
}

func TestPartitionsAreLookedUpOnlyAfterAChange(t *testing.T) {
	topic, r := &meta.Topic{ID: kafka.NewTopicID(), Name: "t", Partitions: 1}, &reopened{}
	img := &meta.Image{Partitions: map[kafka.TopicID]*meta.Partitions{topic.ID: {List: []meta.Partition{{Role: meta.RoleMirror}}}}}
	f := New(&local.Broker{Partitions: r, Metadata: oneImage{img: img}, Now: time.Now}, fetches{}, kafka.TopicID{}, "l", nil, nil)
	f.pool = r
	for want := 1; want <= 2; want++ {
		for range 3 {
			f.Assign(img, []stored.Mirror{{Topic: topic, Rec: &meta.Mirror{}, State: mirror.Active}})
		}
		if r.lookups != want || r.assigns != want {
			t.Errorf("%d lookups and %d assignments, want %d of each", r.lookups, r.assigns, want)
		}
		r.turnover++
	}
}

type oneImage struct {
	local.Metadata
	img *meta.Image
}

func (o oneImage) Image() *meta.Image { return o.img }
