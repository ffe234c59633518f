package window

import (
	"slices"
	"sync"

	"github.com/hawserio/hawser/kafka"
)

// A checkpoint is put together from up to fullEvery records, and each of those can have all partitions and groups of the link. The cuts of a pair
// ask for the same few checkpoints once a second, or for the ones right after them. So the leader of the checkpoint topic remembers its last
// results, and reads only the records that follow one of those.

// recentMax is how many checkpoints are remembered. A cut asks for up to four.
const recentMax = 6

// logVersion names a checkpoint topic between two truncations. Meanwhile, its synced records do not change.
type logVersion struct {
	topic      kafka.TopicID
	generation int64
}

// knownCheckpoint is what readBack has returned for the record at last. Nobody changes it.
type knownCheckpoint struct {
	found
	last kafka.Offset
}

type recentCheckpoints struct {
	mu   sync.Mutex // guards the fields below
	log  logVersion
	list []knownCheckpoint // the one that was asked for last is first
}

// readBack puts together the checkpoint of the record at last, with the help of the remembered ones. The caller may change the result.
func (rc *recentCheckpoints) readBack(log logVersion, start, last kafka.Offset, read func(kafka.Offset) (record, error)) (found, error) {
	f, err := readBack(start, last, rc.of(log), read)
	if err != nil || f.Topics == nil {
		return f, err
	}
	rc.remember(log, knownCheckpoint{f, last})
	return f.clone(), nil
}

func (rc *recentCheckpoints) of(log logVersion) []knownCheckpoint {
	rc.mu.Lock()
	defer rc.mu.Unlock()
	if rc.log != log {
		rc.log, rc.list = log, nil
	}
	return slices.Clone(rc.list)
}

func (rc *recentCheckpoints) remember(log logVersion, one knownCheckpoint) {
	rc.mu.Lock()
	defer rc.mu.Unlock()
	if rc.log != log {
		return
	}
	others := slices.DeleteFunc(rc.list, func(other knownCheckpoint) bool { return other.last == one.last })
	rc.list = append([]knownCheckpoint{one}, others[:min(len(others), recentMax-1)]...)
}

func (f found) clone() found {
	topics := make(map[kafka.TopicID]Topic, len(f.Topics))
	for id, t := range f.Topics {
		t.Parts, t.Groups, t.Shares = slices.Clone(t.Parts), slices.Clone(t.Groups), slices.Clone(t.Shares)
		for i, s := range t.Shares {
			t.Shares[i].State.Ranges = slices.Clone(s.State.Ranges)
		}
		topics[id] = t
	}
	f.Topics = topics
	return f
}
