package outage

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// snapshot is this cluster before some topics opened. It can be stored later, because nothing in it changes.
type snapshot struct {
	img       *meta.Image
	cluster   string // the ID of the source
	stopping  []stored.Mirror
	groups    map[string]map[string]map[int32]kafka.Offset // by topic
	sizes     map[string]int
	forgotten map[string][]string // groups by topic
	back      map[string][]string // the same
	accessCopy
	joined bool // the outage is stored
}

// Record stores the state of STOPPING topics, once for each stop. It never prevents a failover: Look stores what takes too long. If the broker
// crashes before that, a failback is more cautious.
func (k *Keeper) Record(ctx context.Context, stopping []stored.Mirror) {
	if len(stopping) == 0 {
		return
	}
	k.lock()
	defer k.unlock()
	if s := k.take(ctx, stopping); s != nil {
		k.unwritten = append(k.unwritten, s)
		if err := k.write(ctx); err != nil {
			k.Broker.Logger.Warn("topics open before their state at the stop is stored", "topics", len(stopping), "error", err)
		}
	}
	wakeup.Send(k.Wakes)
}

func isRecorded(img *meta.Image, m stored.Mirror, cluster string) bool {
	stop := img.HistoryOf(m.Topic, cluster).Stop
	return stop != nil && stop.AtMs == m.Rec.StateMs
}

// take returns nil if it has seen all of these stops before.
func (k *Keeper) take(ctx context.Context, stopping []stored.Mirror) *snapshot {
	img := k.Broker.Metadata.Image()
	link := img.Links[k.Link]
	if link == nil {
		return nil
	}
	taken := map[kafka.TopicID]int64{}
	for _, s := range k.unwritten {
		for _, m := range s.stopping {
			taken[m.Topic.ID] = m.Rec.StateMs
		}
	}
	s := &snapshot{img: img, cluster: link.RemoteClusterID}
	s.stopping = slices.DeleteFunc(slices.Clone(stopping), func(m stored.Mirror) bool {
		atMs, is := taken[m.Topic.ID]
		return is && atMs == m.Rec.StateMs || isRecorded(img, m, s.cluster)
	})
	if len(s.stopping) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, recordMax)
	defer cancel()
	positions, _ := leaders.Positions(ctx, k.Broker, s.stopping)                         // a group that is missing counts as having moved here
	s.groups, s.sizes = byTopic(append(positions, k.sharePositions(ctx, s.stopping)...)) // all kinds of groups have one namespace
	s.forgotten, s.back = k.forgottenGroups(ctx, s), k.groupsGoneBack(ctx, s)
	if Of(img, k.Link) == nil && len(k.unwritten) == 0 {
		s.accessCopy = k.copyAccess(img)
	}
	return s
}

// forgottenGroups trusts only the source of a planned failover, whose groups were just synced. A damaged one must get its groups back.
func (k *Keeper) forgottenGroups(ctx context.Context, s *snapshot) map[string][]string {
	if rec := s.img.Switchovers[k.Link]; rec == nil || !rec.Planned || !stored.StepOf(s.img, k.Link).Open() || stored.HasLoss(s.img, k.Link) {
		return nil
	}
	found := map[string][]string{}
	for topic, groups := range s.groups {
		found[topic] = slices.DeleteFunc(slices.Sorted(maps.Keys(groups)), func(name string) bool { return !k.Forgotten(name) })
		for _, name := range found[topic] {
			s.sizes[topic] += len(name)
		}
	}
	return found
}

// groupsGoneBack returns those of the recorded groups that can get records twice (rule H3).
func (k *Keeper) groupsGoneBack(ctx context.Context, s *snapshot) map[string][]string {
	if k.Doubts == nil {
		return nil
	}
	doubts, _ := k.Doubts(ctx) // it has the groups of the coordinators that answer
	found := map[string][]string{}
	for _, gap := range doubts.Back {
		if s.groups[gap.Topic][gap.Group] != nil {
			found[gap.Topic] = append(found[gap.Topic], gap.Group)
			s.sizes[gap.Topic] += len(gap.Group)
		}
	}
	for _, groups := range found {
		slices.Sort(groups)
	}
	return found
}

// write stores snapshots for at most recordMax. The next call continues there. The caller holds mu.
func (k *Keeper) write(ctx context.Context) error {
	if len(k.unwritten) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, recordMax)
	defer cancel()
	for len(k.unwritten) > 0 {
		s := k.unwritten[0]
		img := k.Broker.Metadata.Image()
		s.stopping = slices.DeleteFunc(s.stopping, func(m stored.Mirror) bool { return !s.lacks(img, m) })
		if len(s.stopping) > 0 && !s.joined {
			if err := k.writeOutage(ctx, s); err != nil {
				return err
			}
			s.joined = true
		}
		if err := k.writeTopics(ctx, s); err != nil {
			return err
		}
		k.unwritten = slices.Delete(k.unwritten, 0, 1)
	}
	return nil
}

// lacks reports whether a topic still needs its record. A failback that has begun without one must not see it change.
func (s *snapshot) lacks(img *meta.Image, m stored.Mirror) bool {
	rec := img.Mirrors[m.Topic.ID]
	if rec == nil || isRecorded(img, m, s.cluster) {
		return false
	}
	if rec.State == m.Rec.State && rec.StateMs == m.Rec.StateMs {
		return true
	}
	sameStop := rec.LastStop != nil && rec.LastStop.AtMs == m.Rec.StateMs
	return sameStop && hasStopped(stored.NewMirror(rec, nil)) && !stored.Running(img.FailbackOf(m.Topic.ID))
}

func (k *Keeper) writeOutage(ctx context.Context, s *snapshot) error {
	if err := k.writePages(ctx, s.accessCopy); err != nil {
		return err
	}
	return k.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		return []meta.Change{meta.PutOutage(s.outage(img, k.Link))}, nil
	})
}

func (k *Keeper) transactions() *errgroup.Group {
	g := new(errgroup.Group)
	g.SetLimit(storesAtOnce)
	if k.Broker.InOrder {
		g.SetLimit(1)
	}
	return g
}

// outage returns the outage of a link after these topics have joined it.
func (s *snapshot) outage(img *meta.Image, link kafka.TopicID) meta.Outage {
	atMs := slices.MinFunc(s.stopping, func(a, b stored.Mirror) int { return cmp.Compare(a.Rec.StateMs, b.Rec.StateMs) }).Rec.StateMs
	o := meta.Outage{Link: link, SinceMs: atMs, Pages: s.keys}
	if len(s.keys) == 0 {
		o.Access = s.access
	}
	// Once the topics are open, img implies an outage without their record.
	if before := cmp.Or(img.Outages[link], Of(s.img, link)); before != nil {
		o = *before
	}
	o.UncheckedMs = cmp.Or(o.UncheckedMs, atMs)
	if rec := img.Links[link]; stored.TargetName(rec) != "" && rec.Configs[config.LinkPurpose] == api.PurposeMigration {
		// The topics that the failover of a move leaves out go on moving when the source is back, so they need its ACLs.
		allStopped := !slices.ContainsFunc(stored.Mirrors(img, link), func(m stored.Mirror) bool {
			return !hasStopped(m) && !stored.StaysOnSource(img, link, m.Rec.SourceTopic)
		})
		o.Whole = o.Whole && o.DownMs != 0 || allStopped
		return o
	}
	o.Whole = SyncWaits(img, link) || !mirrorsAny(img, link)
	return o
}

func (k *Keeper) writeTopics(ctx context.Context, s *snapshot) error {
	g := k.transactions()
	for rest := s.stopping; len(rest) > 0; {
		n := 0
		for size := 0; n < min(len(rest), stored.BatchMax) && size < bytesAtOnce; n++ {
			size += s.sizes[rest[n].Topic.Name]
		}
		some := rest[:n]
		rest = rest[n:]
		g.Go(func() error {
			return k.Broker.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
				for _, m := range some {
					if s.lacks(img, m) {
						stop := &meta.TopicAtStop{Outage: k.Link, AtMs: m.Rec.StateMs, Configs: m.Topic.Configs, Groups: s.groups[m.Topic.Name],
							Forgotten: s.forgotten[m.Topic.Name], Back: s.back[m.Topic.Name]}
						changes = append(changes, meta.PutHistory(meta.History{Topic: m.Topic.ID, Name: m.Topic.Name, Cluster: s.cluster, Stop: stop}))
					}
				}
				return changes, nil
			})
		})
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

// Crowded lists the topics with more group offsets than their record can have, sorted.
func Crowded(positions []group.Position) (topics []string) {
	_, sizes := byTopic(positions)
	for topic, size := range sizes {
		if size > bytesAtOnce {
			topics = append(topics, topic)
		}
	}
	slices.Sort(topics)
	return topics
}
