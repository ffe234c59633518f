package window

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/hawserio/hawser/kafka"
)

// countedLog is a checkpoint topic with some plans. Each checkpoint changes one of five topics.
type countedLog struct {
	added kafka.Offset // to the end of each partition
	reads int
}

func (l *countedLog) read(at kafka.Offset) (record, error) {
	l.reads++
	topic := Topic{Parts: []Part{{End: at + l.added}}}
	kind, c := kindChanges, Checkpoint{Topics: map[kafka.TopicID]Topic{{1, byte(at % 5)}: topic}}
	switch {
	case at%fullEvery == 0:
		kind, c.Topics[kafka.TopicID{2}] = kindFull, topic
	case at%7 == 0:
		kind = kindPlan
	}
	value, err := json.Marshal(c)
	return record{kind, 1 + int64(at), value}, err
}

// check compares a remembered result with the one from the log alone, and then changes it, as a caller may.
func (l *countedLog) check(t *testing.T, rc *recentCheckpoints, version logVersion, start, last kafka.Offset) {
	t.Helper()
	got, err := rc.readBack(version, start, last, l.read)
	want, _ := readBack(start, last, nil, (&countedLog{added: l.added}).read)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("the checkpoint at offset %d is %+v, want %+v: %v", last, got, want, err)
	}
	for id, topic := range got.Topics {
		topic.Parts[0].End = -1
		delete(got.Topics, id)
	}
}

func TestCutsReadOnlyTheCheckpointsThatAreNewToThem(t *testing.T) {
	const steps, cutsEach = fullEvery + 40, 3
	back := []kafka.Offset{30, 9, 1, 0}
	var rc recentCheckpoints
	var log countedLog
	for newest := range kafka.Offset(steps) {
		for range cutsEach {
			for _, n := range back {
				log.check(t, &rc, logVersion{}, 0, newest-n)
			}
		}
	}
	if log.reads > steps*len(back) || len(rc.list) > recentMax {
		t.Errorf("%d records were read, and %d checkpoints are remembered", log.reads, len(rc.list))
	}
}

func TestNoCheckpointOutlastsItsRecords(t *testing.T) {
	var rc recentCheckpoints
	var log countedLog
	for _, version := range []logVersion{{}, {generation: 1}, {topic: kafka.TopicID{1}, generation: 1}} {
		log.added++
		log.check(t, &rc, version, 0, 10)
		log.check(t, &rc, version, 1, 11) // the log has lost its full record
	}
}
