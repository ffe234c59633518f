package replay

import (
	"fmt"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/delivery"
	"github.com/hawserio/hawser/meta"
)

// sifted plans the repair of 1,000 keys in a compacted topic. Every third one has a newer record. hole is how many offsets lack before those.
func sifted(t *testing.T, keysMax int, age time.Duration, hole kafka.Offset) *pieceRun {
	origin, live := &world{}, &world{end: hole}
	for i := range 1000 {
		b, _ := batch.Build(batch.Spec{}, []batch.Record{{Key: fmt.Append(nil, i)}})
		origin.store(b)
		if i%3 == 0 {
			live.store(b)
		}
	}
	r := &run{until: time.Now().Add(time.Hour), ValidateOnly: true,
		Replayer: &Replayer{Broker: &local.Broker{Now: time.Now}, keysMax: keysMax,
			Source: func(kafka.TopicID) (source.Client, error) { return cluster{w: origin}, nil },
			Target: func(kafka.TopicID, map[string]string) (Partitions, error) { return cluster{w: live}, nil }}}
	j := &job{Outcome: Outcome{OnSource: true}, mirror: &meta.Mirror{}, topic: &meta.Topic{Configs: map[string]string{"cleanup.policy": "compact"}}}
	p := &pieceRun{partitionRun: &partitionRun{run: r, ctx: t.Context(), job: j, span: span{to: noEnd}}, repair: &repairRun{run: r, choices: map[string]*Choice{}},
		Piece: delivery.Piece{To: noEnd, Later: noEnd, AgeMs: time.Now().Add(-age).UnixMilli()}, debt: &debt{job: j}, owed: &owed{}}
	if err := p.work(); err != nil {
		t.Fatal(err)
	}
	return p
}

func TestMoreKeysThanFitIntoMemoryGetTheSameVerdicts(t *testing.T) {
	for _, keysMax := range []int{150, 2000} {
		if p := sifted(t, keysMax, 0, 0); p.counts != (counts{delivery.Lacking: 666, delivery.Outdated: 334}) || p.sieve.count > keysMax {
			t.Errorf("with room for %d keys, it has %d, and counts %v", keysMax, p.sieve.count, p.counts)
		}
	}
}

func TestATombstoneMayHaveExpired(t *testing.T) {
	for _, c := range []struct {
		age      time.Duration
		hole     kafka.Offset
		unproven int64
	}{{time.Hour, 1, 0}, {25 * time.Hour, 0, 0}, {25 * time.Hour, 1, 666}} {
		if got := sifted(t, 0, c.age, c.hole).counts[delivery.Unproven]; got != c.unproven {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
