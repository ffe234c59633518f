package stranded

import (
	"strings"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// letters is a partition with a letter for each offset: r and c are a record and a marker of the source, p and m those of a push.
type letters struct {
	source.Partition
	log     string
	fetches int
}

// Half of all hawser clusters assign IDs above those of a push.
var producers = map[byte]kafka.ProducerID{'c': pushplan.PushProducer + 1<<50, 'p': pushplan.PushProducer, 'm': pushplan.PushProducer + 1}

func (l *letters) Fetch(from kafka.Offset, _ kafka.Isolation) (read batch.Batches, _ []kafka.Aborted, _ error) {
	l.fetches++
	for at := from; at < min(from+3, kafka.Offset(len(l.log))); at++ {
		spec := batch.Spec{BaseOffset: at, ProducerID: producers[l.log[at]]}
		b, err := batch.Build(spec, []batch.Record{{Offset: at}})
		if err != nil {
			return nil, nil, err
		}
		if l.log[at] == 'c' || l.log[at] == 'm' {
			b = batch.BuildMarker(spec, batch.Commit, 0, 0)
		}
		read = append(read, b...)
	}
	return read, nil, nil
}

func TestTheOffsetsOfAPushAreFoundWithFewReads(t *testing.T) {
	for _, own := range []int{0, 1, 2, 7, 1000} {
		for _, pushed := range []string{"", "m", "p", "mmmmppmp", strings.Repeat("m", 1_000_000) + "p"} {
			remote := &letters{log: strings.Repeat("rc", own)[:own] + pushed}
			got, err := PushedFrom(remote, 0, kafka.Offset(len(remote.log)))
			if err != nil || got != kafka.Offset(own) || remote.fetches > 21 || pushed == "" && remote.fetches > 1 {
				t.Errorf("%d offsets before %.10q: %d after %d fetches, %v", own, pushed, got, remote.fetches, err)
			}
		}
	}
	if _, err := PushedFrom(&letters{log: "r"}, 0, 5); err == nil {
		t.Error("an empty response is accepted")
	}
}

func TestAStoredRepairCountsBeforeTheNextLook(t *testing.T) {
	rec := &meta.Mirror{Topic: kafka.TopicID{1}, SourceTopicID: kafka.TopicID{2}}
	stopped := meta.Partition{Role: meta.RoleOpen, Stop: &meta.StopPoint{Offset: 100}}
	img := &meta.Image{Partitions: map[kafka.TopicID]*meta.Partitions{rec.Topic: {List: []meta.Partition{stopped, stopped}}}}
	found := spans{{partition: 0, from: 102, offsets: 17}, {partition: 1, from: 100, offsets: 3}}
	for repaired, want := range map[kafka.Offset]int64{100: 20, 102: 20, 110: 12, 119: 3, 150: 3} {
		replay := &meta.Replay{Topic: rec.Topic, Origin: rec.SourceTopicID, From: 100, Done: meta.ReplayMark{Next: repaired}}
		img.Replays = map[kafka.TopicID]*meta.Replay{replay.ID(): replay}
		if got := found.left(img, rec); got != want {
			t.Errorf("after a repair up to offset %d, %d are left, want %d", repaired, got, want)
		}
	}
}
