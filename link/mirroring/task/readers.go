package task

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
)

// This file finds what the readers of a link's topics would miss. The check, promotions and the plan of a failover all ask here.

// startsAtOnce is how many log starts of the source are read at the same time.
const startsAtOnce = 16

// Ahead returns the synced groups that have read mirror topics further on this cluster than on the source. It does not need the source.
func (t *Tasks) Ahead(ctx context.Context) (list []plan.GroupGap, _ error) {
	uses, err := leaders.UsesWithShares(ctx, t.broker, nil)
	img := t.broker.Metadata.Image()
	for name, use := range uses {
		for topic, n := range use.Ahead() {
			if rec := img.Mirrors[img.TopicIDs[topic]]; rec != nil && rec.Link == t.id && stored.NewMirror(rec, nil).State.Live() && t.SelectsGroup(name) {
				list = append(list, plan.GroupGap{Group: name, Topic: topic, Offsets: n})
			}
		}
	}
	return sortedGaps(list), err
}

func sortedGaps(list []plan.GroupGap) []plan.GroupGap {
	slices.SortFunc(list, func(a, b plan.GroupGap) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic))
	})
	return list
}

// sourcePositions returns where the groups of applications are on some topics of the source. Each group has an entry.
func sourcePositions(ctx context.Context, src source.Client, mirrors []stored.Mirror) (map[string][]plan.Commit, error) {
	var topics []string
	for _, m := range mirrors {
		topics = append(topics, m.Rec.SourceTopic)
	}
	groups, err := src.Groups(ctx)
	if err != nil {
		return nil, err
	}
	offsets, err := src.GroupOffsets(ctx, slices.DeleteFunc(groups, plan.ServiceGroup), topics)
	all := map[string][]plan.Commit{}
	for name, g := range offsets {
		all[name] = g.List
		if code := kafka.CodeOf(g.Err); code != kafka.GroupIDNotFound && code != kafka.GroupAuthorizationFailed { // offset sync reports those
			err = cmp.Or(err, g.Err)
		}
	}
	if err != nil {
		return all, err
	}
	shares, err := src.Shares(ctx, src.Listed(source.ShareKind), topics)
	for name, g := range shares {
		err = cmp.Or(err, g.Err)
		all[name] = nil
		for _, s := range g.List {
			all[name] = append(all[name], plan.Commit{TopicPartition: s.TopicPartition, Offset: s.Start})
		}
	}
	return all, err
}

// mayBeginLater reports whether a mirror topic is set to have less than its source. The others may delete a segment a little earlier, but only
// records that are due there too.
func mayBeginLater(m stored.Mirror, synced []string) bool {
	start, err := settings.ParseStart(m.Rec.StartSpec)
	return err == nil && start != settings.StartEarliest || !slices.Contains(synced, "retention.ms") || !slices.Contains(synced, "retention.bytes")
}

// Unread returns the synced groups that have yet to read records from before the start of these mirror topics.
func (t *Tasks) Unread(ctx context.Context, mirrors []stored.Mirror) ([]plan.GroupGap, error) {
	synced := plan.Synced(t.include())
	mirrors = slices.DeleteFunc(slices.Clone(mirrors), func(m stored.Mirror) bool { return !m.State.Follows() || !mayBeginLater(m, synced) })
	if len(mirrors) == 0 {
		return nil, nil
	}
	src, err := t.link.KnownSource()
	if err != nil {
		return nil, err
	}
	early, err := t.beforeStarts(ctx, src, mirrors)
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex // guards sums
	sums := map[plan.GroupGap]int64{}
	var all errgroup.Group
	all.SetLimit(startsAtOnce)
	for tp, readers := range early {
		all.Go(func() error {
			start, err := src.ListOffset(ctx, tp, settings.StartEarliest)
			mu.Lock()
			defer mu.Unlock()
			for _, r := range readers {
				if n := plan.Unread(r.position, start, r.here.Start); n > 0 && err == nil {
					sums[plan.GroupGap{Group: r.group, Topic: r.here.Mirror.Topic}] += n
				}
			}
			return err
		})
	}
	err = all.Wait()
	var list []plan.GroupGap
	for gap, n := range sums {
		gap.Offsets = n
		list = append(list, gap)
	}
	return sortedGaps(list), err
}

// earlyReader is a group whose position on the source is below the start of a mirror partition.
type earlyReader struct {
	group    string
	position kafka.Offset
	here     plan.Bound
}

func (t *Tasks) beforeStarts(ctx context.Context, src source.Client, mirrors []stored.Mirror) (map[kafka.TopicPartition][]earlyReader, error) {
	var list []Mirror
	for _, m := range mirrors {
		list = append(list, taskMirror(m))
	}
	r := t.offsets.newRound(ctx, list)
	uses, usesErr := leaders.UsesWithShares(ctx, t.broker, nil)
	positions, err := sourcePositions(ctx, src, mirrors)
	early := map[kafka.TopicPartition][]earlyReader{}
	for group, commits := range positions {
		name := plan.GroupName(t.offsets.Prefix(), group)
		for _, c := range commits {
			b := r.bounds[kafka.TopicPartition{Topic: r.mirror[c.TopicPartition.Topic], Partition: c.TopicPartition.Partition}]
			readHere := func(own plan.OwnPosition) bool { return own.TopicPartition == b.Mirror && own.Base == c.Offset }
			if c.Offset >= 0 && c.Offset < b.Start && t.SelectsGroup(name) && !slices.ContainsFunc(uses[name].Own, readHere) {
				early[c.TopicPartition] = append(early[c.TopicPartition], earlyReader{name, c.Offset, b})
			}
		}
	}
	return early, cmp.Or(err, usesErr, r.unknown)
}

// Readers returns the groups that read the sources of some topics, by their names here. It leaves out idle groups that have continued here.
func (t *Tasks) Readers(ctx context.Context, mirrors []stored.Mirror) (map[string]plan.Readers, error) {
	if len(mirrors) == 0 {
		return nil, nil
	}
	src, err := t.link.KnownSource()
	if err != nil {
		return nil, err
	}
	positions, err := sourcePositions(ctx, src, mirrors)
	if err != nil {
		return nil, err
	}
	members, err := src.Members(ctx, slices.Sorted(maps.Keys(positions)))
	if err != nil {
		return nil, err
	}
	uses, err := leaders.UsesWithShares(ctx, t.broker, nil)
	bySource := plan.FindReaders(positions, members)
	all := map[string]plan.Readers{}
	for _, m := range mirrors {
		r := bySource[m.Rec.SourceTopic]
		r.Idle = slices.DeleteFunc(r.Idle, func(g string) bool { return uses[plan.GroupName(t.offsets.Prefix(), g)].Continues(m.Topic.Name) })
		all[m.Topic.Name] = r
	}
	return all, err
}
