package standing

import (
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/recovery/rewind"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A partition with a full buffer gets room only when the standby has taken its records. If those wait for a cut, and the cut waits for the
// partition, nothing ever moves. The cuts then leave the partition out until it has caught up (rule U3).
//
// They never do that while a Kafka fails. A transaction then waits for its other partition, however full the buffer is.

const (
	// starvedAfter is how long nothing must have moved.
	starvedAfter = 5 * time.Second
	// sourceSilentAfter is how long no partition must have had all records of the source, until room would not help any more.
	sourceSilentAfter = 10 * time.Second
)

// starvation is what the cuts remember of such partitions.
type starvation struct {
	leftOut map[kafka.TopicPartition]bool
	since   time.Time
	// moved has the end of each partition that is left out, and when that has last had a reason to stand still.
	moved map[kafka.TopicPartition]movement
	// torn has the partitions that were left out, and have not caught up since. The standby may have the rest of their transactions.
	torn map[kafka.TopicPartition]bool
}

type movement struct {
	end kafka.Offset
	at  time.Time
}

// note judges the newest cut.
func (s *starvation) note(img *meta.Image, p *rewind.Plan, mirrors []stored.Mirror, now time.Time) {
	lagging, stuck := map[kafka.TopicPartition]bool{}, waitingForRoom(img, p, mirrors)
	for _, one := range p.Behind {
		lagging[one.TopicPartition] = true
	}
	if s.torn == nil {
		s.torn = map[kafka.TopicPartition]bool{}
	}
	maps.Copy(s.torn, s.leftOut)
	maps.DeleteFunc(s.torn, func(tp kafka.TopicPartition, _ bool) bool { return !lagging[tp] })
	s.noteMovement(p, mirrors, now)
	maps.DeleteFunc(s.leftOut, func(tp kafka.TopicPartition, _ bool) bool {
		return !lagging[tp] || now.Sub(s.moved[tp].at) >= starvedAfter
	})
	for _, one := range p.LeftOut {
		delete(lagging, one.TopicPartition)
	}
	waitsForOthers := slices.ContainsFunc(p.Behind, func(one rewind.Lag) bool { return lagging[one.TopicPartition] && !stuck[one.TopicPartition] })
	if mayFail := waitsForOthers || now.Sub(time.UnixMilli(p.NewestMs)) >= sourceSilentAfter; mayFail {
		*s = starvation{torn: s.torn}
		return
	}
	if isDeadlocked := len(stuck) > 0; !lastsLessThan(starvedAfter, &s.since, isDeadlocked, now) && isDeadlocked {
		maps.Copy(stuck, s.leftOut)
		s.leftOut = stuck
	}
}

// noteMovement finds out whether the source still serves the partitions that are left out. One with room must then grow.
func (s *starvation) noteMovement(p *rewind.Plan, mirrors []stored.Mirror, now time.Time) {
	moved := map[kafka.TopicPartition]movement{}
	for i := 0; len(s.leftOut) > 0 && i < len(mirrors); i++ {
		for n, live := range p.Now.Live[mirrors[i].Topic.ID] {
			tp := kafka.TopicPartition{Topic: mirrors[i].Rec.SourceTopic, Partition: n}
			last, isKnown := s.moved[tp]
			if standsStill := isKnown && last.end == live.End; standsStill && !live.IsFull {
				moved[tp] = last
			} else if s.leftOut[tp] {
				moved[tp] = movement{live.End, now}
			}
		}
	}
	s.moved = moved
}

// waitingForRoom returns the full partitions that get no room by themselves. Their standby has all that a cut allows, or takes nothing of them.
func waitingForRoom(img *meta.Image, p *rewind.Plan, mirrors []stored.Mirror) map[kafka.TopicPartition]bool {
	stuck := map[kafka.TopicPartition]bool{}
	for _, m := range mirrors {
		if p.Topics[m.Topic.ID] == nil {
			continue
		}
		awaitsCommand := stored.AwaitsPush(img, m.Rec)
		for n, allowed := range p.Topics[m.Topic.ID].Stable {
			live := p.Now.Live[m.Topic.ID][int32(n)]
			if awaitsCut := allowed <= live.Compared && allowed < live.Stable; live.IsFull && (awaitsCut || awaitsCommand) {
				stuck[kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: int32(n)}] = true
			}
		}
	}
	return stuck
}
