package outage

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

const (
	// recordMax is how long the record may delay a failover.
	recordMax = 5 * time.Second
	// answerMax is how soon after a stop the source must answer to count as having been there.
	answerMax = 15 * time.Second
	// lookEvery is the time between looks for topics that have returned.
	lookEvery = time.Second
	// bytesAtOnce keeps a record, and a transaction, below the limit of etcd.
	bytesAtOnce = 400 << 10
	// storesAtOnce is how many transactions etcd gets to sync together.
	storesAtOnce = 8
)

// Keeper writes and ends the outages of one link, on the broker that coordinates the link.
type Keeper struct {
	Broker *local.Broker
	Link   kafka.TopicID
	// Require fails while the cluster has brokers that cannot read the records.
	Require func(context.Context) error
	// Answers asks the source whether it is there now. The state of the link would say so only after several failed checks.
	Answers func(context.Context) bool
	// Placed reports whether a share group of this cluster is known to have begun on a topic with its state of the source.
	Placed func(group, topic string) bool
	// Resumed is called when the tasks may follow the source again.
	Resumed func()
	Wakes   chan struct{} // room for one

	mu sync.Mutex // keeps Look from ending an outage whose topics are not stored yet
}

// Record stores the state of STOPPING topics, once for each stop. It never prevents a failover: without the record, a failback is more cautious.
func (k *Keeper) Record(ctx context.Context, stopping []stored.Mirror) {
	ctx, cancel := context.WithTimeout(ctx, recordMax)
	defer cancel()
	k.mu.Lock()
	defer k.mu.Unlock()
	if err := k.record(ctx, stopping); err != nil {
		k.Broker.Logger.Warn("cannot record the state of topics at their stop. A failback will not know which cluster has changed a config or "+
			"an offset", "topics", len(stopping), "error", err)
	}
	wakeup.Send(k.Wakes)
}

func (k *Keeper) record(ctx context.Context, stopping []stored.Mirror) error {
	img := k.Broker.Metadata.Image()
	link := img.Links[k.Link]
	if link == nil {
		return nil
	}
	stopping = slices.DeleteFunc(slices.Clone(stopping), func(m stored.Mirror) bool {
		before := img.HistoryOf(m.Topic, link.RemoteClusterID).Stop
		return before != nil && before.AtMs == m.Rec.StateMs
	})
	if len(stopping) == 0 {
		return nil
	}
	if err := k.Require(ctx); err != nil {
		return err
	}
	err := k.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		return []meta.Change{meta.PutOutage(joined(img, k.Link, stopping))}, nil
	})
	if err != nil {
		return err
	}
	positions, _ := leaders.Positions(ctx, k.Broker, stopping)                      // a group that is missing counts as having moved here
	groups, sizes := byTopic(append(positions, k.sharePositions(ctx, stopping)...)) // all kinds of groups have one namespace
	var g errgroup.Group
	g.SetLimit(storesAtOnce)
	for len(stopping) > 0 {
		n := 0
		for size := 0; n < min(len(stopping), stored.BatchMax) && size < bytesAtOnce; n++ {
			size += sizes[stopping[n].Topic.Name]
		}
		changes := make([]meta.Change, n)
		for i, m := range stopping[:n] {
			changes[i] = meta.PutHistory(meta.History{Topic: m.Topic.ID, Name: m.Topic.Name, Cluster: link.RemoteClusterID,
				Stop: &meta.TopicAtStop{Outage: k.Link, AtMs: m.Rec.StateMs, Configs: m.Topic.Configs, Groups: groups[m.Topic.Name]}})
		}
		g.Go(func() error {
			return k.Broker.Metadata.Update(ctx, func(*meta.Image) ([]meta.Change, error) { return changes, nil })
		})
		stopping = stopping[n:]
	}
	return g.Wait()
}

// sharePositions returns the start offsets of share groups. A placed group with members has NoOffset: its workers have come here before the
// failover, so a lower start offset on the source does not mean that it has missed jobs, or was set back there.
func (k *Keeper) sharePositions(ctx context.Context, stopping []stored.Mirror) (positions []group.Position) {
	shares, _ := leaders.SharesOn(ctx, k.Broker, stopping) // after an error, a failback only repeats more jobs
	used, _ := leaders.InUse(ctx, k.Broker, slices.Sorted(maps.Keys(shares)))
	for name, list := range shares {
		came := slices.Contains(used, name)
		for _, s := range list {
			if came && k.Placed(name, s.Topic) {
				s.Start = kafka.NoOffset
			}
			positions = append(positions, group.Position{Group: name, Synced: group.Synced{TopicPartition: s.TopicPartition, Offset: s.Start}})
		}
	}
	return positions
}

// joined returns the outage of a link after more of its topics have stopped.
func joined(img *meta.Image, link kafka.TopicID, stopping []stored.Mirror) meta.Outage {
	atMs := slices.MinFunc(stopping, func(a, b stored.Mirror) int { return cmp.Compare(a.Rec.StateMs, b.Rec.StateMs) }).Rec.StateMs
	o := meta.Outage{Link: link, SinceMs: atMs}
	if before := Of(img, link); before != nil {
		o = *before
	} else if len(img.ACLs)+len(img.Scrams)+len(img.Quotas) <= accessMax {
		o.Access = accessOf(img)
	}
	o.UncheckedMs, o.Whole = cmp.Or(o.UncheckedMs, atMs), SyncWaits(img, link) || !mirrorsAny(img, link)
	return o
}

// byTopic sorts offsets by topic, group and partition, and estimates their stored size. The offsets of a group with members here never were
// those of the source.
func byTopic(positions []group.Position) (groups map[string]map[string]map[int32]kafka.Offset, sizes map[string]int) {
	const offsetBytes = 20
	groups, sizes = map[string]map[string]map[int32]kafka.Offset{}, map[string]int{}
	for _, p := range positions {
		topic := p.TopicPartition.Topic
		if p.Members || sizes[topic] > bytesAtOnce {
			continue
		}
		if groups[topic] == nil {
			groups[topic] = map[string]map[int32]kafka.Offset{}
		}
		if groups[topic][p.Group] == nil {
			groups[topic][p.Group] = map[int32]kafka.Offset{}
			sizes[topic] += len(p.Group)
		}
		groups[topic][p.Group][p.TopicPartition.Partition] = p.Offset
		sizes[topic] += offsetBytes
	}
	return groups, sizes
}

// Run calls Look until ctx ends.
func (k *Keeper) Run(ctx context.Context) {
	for ctx.Err() == nil {
		if err := k.Look(ctx); err != nil && ctx.Err() == nil {
			k.Broker.Logger.Warn("cannot update the record of an outage yet", "error", err)
		}
		select {
		case <-ctx.Done():
		case <-k.Wakes:
		case <-time.After(lookEvery):
		}
	}
}

// Look finds out whether the source was there at the last stop, and ends the outage of topics that have returned.
func (k *Keeper) Look(ctx context.Context) error {
	metadata := k.Broker.Metadata
	followed := FollowsSource(metadata.Image(), k.Link)
	err := k.CheckSource(ctx)
	for err == nil && len(ending(metadata.Image(), k.Link)) > 0 {
		k.mu.Lock()
		err = metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) { return ending(img, k.Link), ctx.Err() })
		k.mu.Unlock()
	}
	if !followed && FollowsSource(metadata.Image(), k.Link) {
		k.Resumed()
	}
	return err
}

// CheckSource stores whether the source answers, if that is unknown for the last stop.
func (k *Keeper) CheckSource(ctx context.Context) error {
	read := k.Broker.Metadata.Image().Outages[k.Link]
	if read == nil || read.UncheckedMs == 0 {
		return nil
	}
	asking, cancel := context.WithTimeout(ctx, answerMax)
	defer cancel()
	answers := k.Answers(asking)
	return k.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if now := img.Outages[k.Link]; now == nil || now.UncheckedMs != read.UncheckedMs {
			return nil, nil
		}
		o := *img.Outages[k.Link]
		if !answers {
			o.DownMs = cmp.Or(o.DownMs, o.UncheckedMs)
		}
		o.UncheckedMs = 0
		return []meta.Change{meta.PutOutage(o)}, ctx.Err()
	})
}
