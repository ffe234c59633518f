// Package replay is the repair. It writes the records that a live topic lacks, once. They are on the source of a STOPPED topic, before the gap of
// a topic that has failed back, or in a quarantine topic. It holds back those that could do harm, restores deleted topics, and moves groups. The
// metadata has the progress, and the live partition refuses a second copy of a batch. See DESIGN.md.
package replay

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/pushing/fence"
	"github.com/hawserio/hawser/link/recovery/stranded"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

const (
	// workTime is when a request begins no more reads.
	workTime = 30 * time.Second
	// partitionsAtOnce are read at the same time. Each holds some MiB.
	partitionsAtOnce = 8
)

// Replayer runs the commands of this broker.
type Replayer struct {
	Broker *local.Broker
	// Source connects to the other cluster of a link for reading, and Target for writing.
	Source func(link kafka.TopicID) (source.Client, error)
	Target func(link kafka.TopicID, credentials map[string]string) (Partitions, error)
	// Admin connects with exactly these credentials. Without any, they are the link's own.
	Admin func(link kafka.TopicID, credentials map[string]string) (source.Target, error)
	// Principal returns the name of credentials on the source, or "".
	Principal func(ctx context.Context, link kafka.TopicID, credentials map[string]string) string
	// Footprint returns what sends the temporary changes of a repair.
	Footprint func(link kafka.TopicID) (*fence.Keeper, error)
	// MirrorAgain creates the successor of a mirror topic that was set aside.
	MirrorAgain func(ctx context.Context, name string, was *meta.Mirror)
	// Late returns what stopped groups have committed on the source of a move, for some moved topics or for all. It can be nil.
	Late func(ctx context.Context, link *meta.Link, topics []string) ([]LateCommits, error)
	// Pairs brings over the topics that the old Kafka of a pair has created just before a failover.
	Pairs PairTopics

	replayed  atomic.Int64
	repairing sync.Mutex
	sieves    sieves
	keysMax   int // replaces the constant in tests
}

// Replayed counts the records that this broker has replayed since its start.
func (r *Replayer) Replayed() int64 { return r.replayed.Load() }

// run is what all partitions of a request share.
type run struct {
	*Replayer
	Configs      map[string]string // credentials that may write to a live source
	ValidateOnly bool
	until        time.Time

	mu sync.Mutex // guards the results
}

func (r *run) late() bool { return r.Broker.Now().After(r.until) }

// prepare also removes the records of topics and quarantine topics that are gone.
func (r *Replayer) prepare(ctx context.Context) error {
	return r.Broker.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
		gone := func(id kafka.TopicID) bool { return img.Topics[id] == nil && img.Deletions[id] == nil }
		for _, rec := range img.Replays {
			if (gone(rec.Topic) || rec.Aside && gone(rec.Origin)) && len(changes) < stored.BatchMax {
				changes = append(changes, meta.DeleteReplay(rec))
			}
		}
		return changes, nil
	})
}

// askSources drops the partitions whose sources end where mirroring stopped. Most do, and one request tells that for all.
func (r *run) askSources(ctx context.Context, jobs []*job) {
	byLink := map[kafka.TopicID][]*job{}
	for _, j := range jobs {
		if j.Origin == "" && !j.OnSource && len(j.spans) > 0 {
			byLink[j.mirror.Link] = append(byLink[j.mirror.Link], j)
		}
	}
	for link, some := range byLink {
		src, err := r.Source(link)
		var asked []kafka.TopicPartition
		for _, j := range some {
			for _, s := range j.spans {
				asked = append(asked, kafka.TopicPartition{Topic: j.mirror.SourceTopic, Partition: s.partition})
			}
			asked = append(asked, kafka.TopicPartition{Topic: j.mirror.SourceTopic, Partition: j.spans[len(j.spans)-1].partition + 1})
		}
		if err != nil {
			for _, j := range some {
				j.fail(err)
			}
			continue
		}
		ends := src.Ends(ctx, asked)
		for _, j := range some {
			n := len(j.spans) + 1
			j.narrow(ends[:n])
			ends = ends[n:]
			if len(j.spans) == 0 {
				continue
			}
			if follows, err := stranded.Follows(ctx, src, j.mirror.SourceTopic); follows || err != nil {
				j.fail(err) // a source that mirrors this topic has no records of its own
			}
		}
	}
}
