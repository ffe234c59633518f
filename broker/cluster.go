package broker

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/hawserio/hawser/cluster/moves"
	"github.com/hawserio/hawser/cluster/placement"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/store/object"
)

// leaveTime bounds how long a broker that stops waits until others have its partitions. Container runtimes kill it after 10 s.
const leaveTime = 7 * time.Second

// life is this run of the broker, which partitions' entries name; 0 if the cluster can have only one broker.
func (b *Broker) life() int64 {
	if b.bucket == nil || b.bucketMeta != nil {
		return 0
	}
	return b.meta.Registration().Epoch()
}

// openMoves makes this broker one of several that share a bucket, and takes back the partitions that it had.
func (b *Broker) openMoves(ctx context.Context) error {
	b.mover = moves.New(moves.Env{
		View:       b.view,
		Life:       b.life(),
		Metadata:   b.meta,
		Partitions: b.topics.Moving(),
		Journal:    b.store.(*object.Store),
		Open:       b.topics.OpenReleased,
		Changed:    b.follow,
		Leads:      b.leads,
		Leaves:     b.leaves,
		Logger:     b.log,
	})
	if err := b.topics.Sweep(ctx, b.meta.Image()); err != nil {
		return err
	}
	return b.mover.Begin(ctx)
}

// joinCluster tells the other brokers where clients reach this one. From then on, it gets partitions.
func (b *Broker) joinCluster(ctx context.Context) error {
	if b.mover == nil {
		return nil
	}
	var listeners []meta.Listener
	for _, l := range b.kafka.OpenListeners() {
		host, port, err := advertised(l.Advertised)
		if err != nil {
			return err
		}
		listeners = append(listeners, meta.Listener{Name: l.Name, Host: host, Port: port})
	}
	err := b.meta.Registration().Announce(ctx, func(m *meta.Member) {
		m.Rack, m.Version, m.Listeners = b.values.Text("broker.rack"), b.cfg.Version, listeners
	})
	if err != nil {
		return err
	}
	// Otherwise, the first requests after "ready" could find no broker for a new topic.
	if err := b.meta.AwaitListed(ctx); err != nil {
		return err
	}
	running, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		b.mover.Run(running)
	}()
	b.onClose(func() error { cancel(); <-done; return nil })
	b.onClose(b.leaveCluster)
	return nil
}

// leaveCluster gives all partitions to other brokers before this one stops.
func (b *Broker) leaveCluster() error {
	ctx, cancel := context.WithTimeout(context.Background(), leaveTime)
	defer cancel()
	if b.store.(*object.Store).Err() != nil || b.meta.Err() != nil || !b.meta.Registration().Alive() || !b.hasOther(b.cfg.NodeID) {
		return nil
	}
	if err := b.meta.Registration().Announce(ctx, func(m *meta.Member) { m.Leaving = true }); err != nil {
		b.log.Warn("other brokers take over the partitions only after this one has stopped", "error", err)
		return nil
	}
	if err := b.mover.Left(ctx); err != nil {
		b.log.Warn("other brokers take over the remaining partitions after this one has stopped", "error", err)
	}
	return nil
}

// hasOther reports whether a broker can lead partitions that is not the given one.
func (b *Broker) hasOther(than int32) bool {
	return slices.ContainsFunc(moves.Brokers(b.meta.Members(), b.meta.Image()), func(other placement.Broker) bool {
		return other.ID != than && !other.Leaving
	})
}

// alive returns how to find out whether other brokers can have replaced this one; nil if there are none.
func (b *Broker) alive() func() bool {
	if b.mover == nil {
		return nil
	}
	return b.meta.Registration().Alive
}

// stalled implements rest.Deps.Stalled.
func (b *Broker) stalled() string {
	if r := b.meta.Registration(); r == nil || r.Alive() {
		return ""
	}
	return "This broker cannot renew its registration in etcd. Check that it reaches etcd, and that most members of etcd run. Hawser then continues by itself."
}

// servedPartition finds a partition that clients may use. A broker that others may have replaced has none.
func (b *Broker) servedPartition(id kafka.PartitionID) *partition.Partition {
	if !b.meta.Registration().Alive() {
		return nil
	}
	return b.owner.Get(id)
}

// prepare completes changes of the metadata before they are written: new partitions get leaders.
func (b *Broker) prepare(img *meta.Image, changes []meta.Change) ([]meta.Change, error) {
	if b.mover == nil {
		return changes, nil
	}
	changes = slices.Clone(changes)
	for i, c := range changes {
		if states := c.Partitions(); states != nil {
			changes[i] = meta.PutPartitions(b.place(img, states))
		}
	}
	return changes, nil
}

// place chooses leaders of partitions that have none. A copy of a mirror topic is where the topic is.
func (b *Broker) place(img *meta.Image, states *meta.Partitions) *meta.Partitions {
	known := 0 // partitions that were moved into the bucket have no leader yet, and are not new
	if before := img.Partitions[states.Topic]; before != nil {
		known = len(before.List)
	}
	if known >= len(states.List) {
		return states
	}
	lives := map[int32]int64{b.cfg.NodeID: b.life()}
	for _, m := range b.meta.Members() {
		lives[m.NodeID] = m.Life
	}
	brokers := moves.Brokers(b.meta.Members(), img)
	now := moves.Leaders(img, func(id int32) bool { return lives[id] != 0 })
	leaders := placement.New(brokers, now, states.Topic, int32(len(states.List)))
	next := *states
	next.List = slices.Clone(states.List)
	chosen := 0
	for n := range next.List {
		e := &next.List[n]
		if n < known || e.Life != 0 {
			continue
		}
		switch {
		case !states.CopyOf.IsZero():
			e.Leader = img.Partitions[states.CopyOf].List[n].Leader
		case e.Target != nil: // the client has chosen it
			e.Leader, e.Target = *e.Target, nil
		case leaders == nil: // this broker is starting
			e.Leader = b.cfg.NodeID
		default:
			e.Leader = leaders[chosen]
			chosen++
		}
		e.Life, e.New = lives[e.Leader], true
	}
	return &next
}

// follow puts into effect what any broker has changed.
func (b *Broker) follow(ctx context.Context, old, now *meta.Image) {
	if old == nil {
		return
	}
	if !sameConfigs(old, now, strconv.Itoa(int(b.cfg.NodeID))) {
		b.obey()
		for _, topic := range now.Topics { // a broker's value is the default of a topic's key
			b.topics.Configure(topic)
		}
	}
	for id, topic := range now.Topics {
		before := old.Topics[id]
		if before == nil || before == topic {
			continue
		}
		b.topics.Configure(topic)
		if before.Name != topic.Name {
			if err := b.topics.Open(ctx, id); err != nil {
				b.log.Error("cannot open a topic under its new name", "topic", topic.Name, "error", err)
			}
			b.groups.TopicDeleted(ctx, before.Name)
		}
		if before.UndeletedMs == topic.UndeletedMs {
			continue
		}
		if err := b.topics.Revive(id); err != nil {
			b.log.Error("cannot open an undeleted topic again", "topic", topic.Name, "error", err)
		}
	}
	b.followCreated(old, now)
	for id, topic := range old.Topics {
		if now.Topics[id] != nil {
			continue
		}
		var err error
		if now.IsKept(id) {
			err = b.topics.Shelve(id)
		} else {
			b.topics.Forget(id)
			err = b.owner.Delete(id, topic.Partitions)
		}
		if err != nil {
			b.log.Error("cannot close or remove the files of a deleted topic", "topic", topic.Name, "error", err)
		}
		b.groups.TopicDeleted(ctx, topic.Name)
	}
}

// followCreated handles new topics that are open already, because this broker has created them while its loop was busy. Their configs may
// have changed since, and the coordinators do not know their partitions.
func (b *Broker) followCreated(old, now *meta.Image) {
	opened := slices.DeleteFunc(b.owner.Opened(), func(id kafka.PartitionID) bool { return old.Topics[id.Topic] != nil || now.Topics[id.Topic] == nil })
	configured := map[kafka.TopicID]bool{}
	for _, id := range opened {
		if !configured[id.Topic] {
			configured[id.Topic] = true
			b.topics.Configure(now.Topics[id.Topic])
		}
	}
	b.leads(opened)
}

func sameConfigs(old, now *meta.Image, node string) bool {
	for _, entity := range []string{"", node, takenEntity} {
		if !maps.Equal(old.Configs[entity], now.Configs[entity]) {
			return false
		}
	}
	return true
}
