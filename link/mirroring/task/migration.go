package task

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// This file has the questions of a migration's check: whose offsets have arrived, and which old records only the source has.

// addArrivals sorts the idle groups of mirror topics by whether their offsets are synced. positions are those on the source.
func (t *Tasks) addArrivals(ctx context.Context, src source.Client, mirrors []stored.Mirror, positions map[string][]offsetplan.Commit,
	readers map[string]promoteplan.Readers) error {
	mirrors = slices.DeleteFunc(slices.Clone(mirrors), func(m stored.Mirror) bool { return !m.State.Follows() || len(readers[m.Topic.Name].Idle) == 0 })
	if len(mirrors) == 0 {
		return nil
	}
	list := make([]Mirror, len(mirrors))
	for i, m := range mirrors {
		list[i] = taskMirror(m)
	}
	bounds, unknown := thisCluster{t}.Bounds(ctx, list)
	synced, err := leaders.Positions(ctx, t.broker, mirrors)
	if err = cmp.Or(err, unknown); err != nil {
		return err
	}
	type place struct {
		group string
		at    kafka.TopicPartition
	}
	here := make(map[place]kafka.Offset, len(synced))
	for _, p := range synced {
		here[place{p.Group, p.TopicPartition}] = p.Offset
	}
	for _, m := range mirrors {
		r := readers[m.Topic.Name]
		for _, group := range r.Idle {
			lacks := func(c offsetplan.Commit) bool {
				at := kafka.TopicPartition{Topic: m.Topic.Name, Partition: c.TopicPartition.Partition}
				offset, has := here[place{offsetplan.GroupName(t.offsets.Prefix(), group), at}]
				if !has {
					offset = kafka.NoOffset
				}
				return c.TopicPartition.Topic == m.Rec.SourceTopic && !promoteplan.Arrived(c.Offset, offset, bounds[at].Start)
			}
			switch {
			case src.KindOf(group) == source.ShareKind: // it has ranges, and no offsets
			case slices.ContainsFunc(positions[group], lacks):
				r.Arriving = append(r.Arriving, group)
			default:
				r.Arrived = append(r.Arrived, group)
			}
		}
		readers[m.Topic.Name] = r
	}
	return nil
}

// startsAtOnce is how many topics NotCopied asks the source about at the same time.
const startsAtOnce = 16

// NotCopied returns the mirror topics, by name, that have deleted records which their source must keep. It leaves out those that were told to
// begin later. later has the topics that begin later for any reason.
func (t *Tasks) NotCopied(ctx context.Context, mirrors []stored.Mirror, later map[kafka.TopicID]promoteplan.LaterStart) (map[string]promoteplan.LaterStart, error) {
	src, err := t.link.KnownSource()
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex // guards found
	found := map[string]promoteplan.LaterStart{}
	var all errgroup.Group
	all.SetLimit(startsAtOnce)
	for _, m := range mirrors {
		one, is := later[m.Topic.ID]
		if start, err := settings.ParseStart(m.Rec.StartSpec); !is || err != nil || start != settings.StartEarliest {
			continue
		}
		all.Go(func() (err error) {
			if one.There, err = t.keptFrom(ctx, src, m, one); err == nil && one.There >= 0 && one.There < one.Here {
				mu.Lock()
				defer mu.Unlock()
				found[m.Topic.Name] = one
			}
			return err
		})
	}
	err = all.Wait()
	return found, err
}

// keptFrom returns the first offset that the source must keep, or NoOffset. With the same retention, a mirror topic can delete a segment earlier
// than its source, but only records that are due there too.
func (t *Tasks) keptFrom(ctx context.Context, src source.Client, m stored.Mirror, at promoteplan.LaterStart) (kafka.Offset, error) {
	value := t.valuesOf(m.Topic.Configs)
	age, _ := strconv.ParseInt(value("retention.ms"), 10, 64)
	switch {
	case !strings.Contains(value("cleanup.policy"), "delete"):
		return kafka.NoOffset, nil
	case !configplan.FollowsLogStart(t.include()):
		return at.There, nil
	case !strings.HasPrefix(value("retention.bytes"), "-"):
		return kafka.NoOffset, nil
	case age < 0 || age > t.broker.Now().UnixMilli():
		return at.There, nil
	}
	return src.ListOffset(ctx, kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: at.Partition}, t.broker.Now().UnixMilli()-age)
}
