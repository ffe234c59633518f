package schemas

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/schemas/merge"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/partition"
)

const (
	// Each broker samples partitionsMax partitions of a topic, with recordsMax records at each end. A check runs every minute, so it reads little.
	partitionsMax = 2
	topicsAtOnce  = 100
	sampleMax     = 5 * time.Second
	recordsMax    = 100
	readBytes     = 32 << 10
	inflatedMax   = 8 << 20 // bytes of a batch
)

// SampleQuery finds the schemas that the records of partitions name.
var SampleQuery = leaders.Query[*local.Broker, leaders.None, []merge.Sighting]{Name: "schemas.sample",
	Here: func(ctx context.Context, _ *local.Broker, led []leaders.Led, _ leaders.None) ([][]merge.Sighting, error) {
		taken := map[kafka.TopicID]int{}
		return leaders.Each(led, func(l leaders.Led) []merge.Sighting {
			log, readable := l.MirrorPartition.(reader)
			at := l.Offsets()
			hasRecords := readable && at.BufferStart() < at.HighWatermark
			if !hasRecords || taken[l.ID.Topic] >= partitionsMax || ctx.Err() != nil {
				return nil
			}
			taken[l.ID.Topic]++
			// The two ends are judged apart, because a topic can have begun without a registry.
			list := sampleAt(log, max(at.BufferStart(), at.HighWatermark-recordsMax))
			if at.HighWatermark-at.BufferStart() > recordsMax {
				list = append(list, sampleAt(log, at.BufferStart())...)
			}
			return list
		}), nil
	}}

type reader interface {
	Read(partition.Read) (partition.Answer, error)
}

var _ reader = (*partition.Partition)(nil)

func sampleAt(log reader, from kafka.Offset) []merge.Sighting {
	var s merge.Sample
	readSome(log, from, s.Add)
	return s.Sightings()
}

// readSome ignores errors. The check reports a partition that cannot be read in another way.
func readSome(log reader, from kafka.Offset, add func(batch.Record)) {
	answer, err := log.Read(partition.Read{From: from, MaxBytes: readBytes, AtLeastOne: true, Isolation: kafka.ReadUncommitted,
		CurrentEpoch: kafka.NoEpoch, LastEpoch: kafka.NoEpoch})
	if err != nil {
		return
	}
	defer answer.Slice.Close()
	if answer.Slice.Length == 0 {
		return
	}
	batches, _ := answer.Slice.Bytes()
	n := 0
	for b, err := range batches.All() {
		if err != nil || n >= recordsMax {
			break
		}
		if b.IsControl() {
			continue
		}
		for record, err := range b.Records(inflatedMax) {
			if err != nil || n >= recordsMax {
				break
			}
			if record.Offset >= from {
				add(record)
				n++
			}
		}
	}
}

func compareSightings(a, b merge.Sighting) int {
	return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.GUID, b.GUID))
}

// sampled is the last sample of a topic.
type sampled struct {
	at   time.Time
	list []merge.Sighting // sorted
}

// sample returns the schemas that each topic names. It reads the topics that it never has, as time allows, or else those with the oldest
// samples. The error says why some are missing or old.
func (s *Syncer) sample(ctx context.Context, mirrors []stored.Mirror) (_ map[string][]merge.Sighting, err error) {
	ctx, cancel := context.WithTimeout(ctx, sampleMax)
	defer cancel()
	s.sampling.Lock()
	defer s.sampling.Unlock()
	last := map[kafka.TopicID]sampled{}
	for _, m := range mirrors {
		last[m.Topic.ID] = s.samples[m.Topic.ID]
	}
	s.samples = last
	slices.SortStableFunc(mirrors, func(a, b stored.Mirror) int { return last[a.Topic.ID].at.Compare(last[b.Topic.ID].at) })
	for some := range slices.Chunk(mirrors, topicsAtOnce) {
		if some[0].Topic != mirrors[0].Topic && !last[some[0].Topic.ID].at.IsZero() {
			break
		}
		parts, failed := SampleQuery.Ask(ctx, s.Broker, leaders.Of(some...), leaders.None{})
		err = cmp.Or(err, failed, ctx.Err())
		for _, m := range some {
			list := slices.Concat(slices.Collect(maps.Values(parts[m.Topic.ID]))...)
			slices.SortFunc(list, compareSightings)
			if len(list) > 0 || parts.Complete(m.Topic) && ctx.Err() == nil {
				last[m.Topic.ID] = sampled{s.Broker.Now(), list}
			}
		}
		if ctx.Err() != nil {
			break
		}
	}
	seen := map[string][]merge.Sighting{}
	for _, m := range mirrors {
		seen[m.Topic.Name] = last[m.Topic.ID].list
	}
	return seen, err
}
