package group

import (
	"context"
	"sync"

	"github.com/hawserio/hawser/kafka"
)

// lowerings are the writes of one partition of the offsets topic that lower or delete a committed offset. Until such a write is durable, a
// crash brings back a higher offset than Clamp can see. They are not kept with the group, because the group can be deleted too.
type lowerings struct {
	mu   sync.Mutex
	ends map[string]kafka.Offset // by topic: the end of the log after the last of them
}

// noteLowered makes the next Clamp of a topic wait for the last write of the locked group.
func (g *group) noteLowered(topic string) {
	l := &g.shard.X.lowered
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ends == nil {
		l.ends = map[string]kafka.Offset{}
	}
	l.ends[topic] = max(l.ends[topic], g.End)
}

// end returns 0 if there is nothing to wait for.
func (l *lowerings) end(topic string) kafka.Offset {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ends[topic]
}

// forget removes the writes of a topic, unless one has come after end.
func (l *lowerings) forget(topic string, end kafka.Offset) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ends[topic] == end {
		delete(l.ends, topic)
	}
}

// awaitLowered waits until the lowered offsets of a topic are durable. If the caller gives up, the next one waits again, although it finds
// nothing to lower. A log that has failed delays only one caller, so that it cannot prevent a failover.
func awaitLowered(ctx context.Context, s *shard, topic string) error {
	end := s.X.lowered.end(topic)
	err := s.Synced(ctx, end)
	if err == nil || ctx.Err() == nil {
		s.X.lowered.forget(topic, end)
	}
	return err
}
