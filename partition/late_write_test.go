package partition

import (
	"context"
	"errors"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// slowStream lets its first write time out. As in etcd, that write can still land, unless another one has changed the record.
type slowStream struct {
	*memStream
	land func()
}

func (s *slowStream) UpdatePartitions(ctx context.Context, topics []kafka.TopicID, decide func(*meta.Partitions) (*meta.Partitions, error)) error {
	if s.land != nil {
		return s.memStream.UpdatePartitions(ctx, topics, decide)
	}
	before := s.topics[topics[0]]
	late, err := decide(s.get(topics[0]))
	s.land = func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.topics[topics[0]] == before {
			s.topics[topics[0]] = late
		}
	}
	return errors.Join(err, errDown)
}

func TestAWriteCannotLandAfterThePartitionHasGoneOn(t *testing.T) {
	b := newBed(t, meta.RoleMirror, 1)
	b.mustMirror(0, made{values: make([]string, 10)}.build(t), made{base: 10, values: make([]string, 10)}.build(t))
	p, slow := b.p(0), &slowStream{memStream: b.stream}
	b.Owner.storer.stream = slow
	if _, err := p.TruncateMirror(t.Context(), 1, 10, "test"); !errors.Is(err, errDown) {
		t.Fatal(err)
	}
	await(t, p, "the partition goes on", func() bool { return p.Offsets().Role == meta.RoleMirror })
	slow.land()
	if stored, used := b.stream.get(p.id.Topic).List[0].Generation, p.Offsets().Generation; stored != used {
		t.Errorf("generation %d is stored, and the partition uses %d", stored, used)
	}
}
