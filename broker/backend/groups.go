package backend

import (
	"context"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/rest"
)

// restGroups lets REST see and change consumer groups, whichever broker coordinates them. It implements rest.Groups.
type restGroups struct{ b *Backend }

// Groups implements rest.Groups.
func (g *restGroups) Groups(ctx context.Context) ([]rest.Group, error) {
	reports, err := g.b.allGroups(ctx, false)
	list := make([]rest.Group, len(reports))
	for i := range reports {
		list[i] = reports[i].Group
	}
	return list, err
}

// Group implements rest.Groups.
func (g *restGroups) Group(ctx context.Context, id string) (rest.Group, error) {
	report, err := g.b.group(ctx, id, false)
	return report.Group, err
}

// Lags implements rest.Groups.
func (g *restGroups) Lags(ctx context.Context, id string) ([]rest.GroupLag, error) {
	report, err := g.b.group(ctx, id, true)
	if err != nil {
		return nil, err
	}
	return g.b.lagsOf(ctx, []groupReport{report})[id], nil
}

// AllLags implements rest.Groups.
func (g *restGroups) AllLags(ctx context.Context) (map[string][]rest.GroupLag, error) {
	reports, err := g.b.allGroups(ctx, true)
	if i := slices.IndexFunc(reports, func(r groupReport) bool { return r.Unknown }); i >= 0 && err == nil {
		err = &rest.Incomplete{Missing: "The state of share group '" + reports[i].ID + "' cannot be read. Try again."}
	}
	return g.b.lagsOf(ctx, reports), err
}

// OwnLags returns the lags of the groups that this broker coordinates, by ID.
func (b *Backend) OwnLags(ctx context.Context) (map[string][]rest.GroupLag, error) {
	found, err := b.groupsHere(ctx, groupsAsked{Offsets: true})
	if err != nil {
		return nil, err
	}
	return b.lagsOf(ctx, found.Groups), nil
}

// lagsOf returns the lags of groups by ID. It asks each leader of a partition once.
func (b *Backend) lagsOf(ctx context.Context, reports []groupReport) map[string][]rest.GroupLag {
	positions := make([]map[kafka.TopicPartition]int64, len(reports))
	owners := make([]map[kafka.TopicPartition]rest.Member, len(reports))
	used := map[kafka.TopicPartition]bool{}
	for i := range reports {
		positions[i], owners[i] = reports[i].committed(), map[kafka.TopicPartition]rest.Member{}
		for _, m := range reports[i].Members {
			for _, o := range m.Owns {
				tp := kafka.TopicPartition{Topic: o.Topic, Partition: o.Partition}
				if reports[i].Type != rest.ShareGroup { // its members share their partitions
					owners[i][tp] = m
				}
				if _, is := positions[i][tp]; !is {
					positions[i][tp] = -1 // its consumer has committed nothing yet
				}
			}
		}
		for tp := range positions[i] {
			used[tp] = true
		}
	}
	ends, empty := b.endsOf(ctx, slices.Collect(maps.Keys(used)))
	all := make(map[string][]rest.GroupLag, len(reports))
	for i := range reports {
		if reports[i].Unknown {
			continue
		}
		id, list, finished := reports[i].ID, []rest.GroupLag{}, map[kafka.TopicPartition]int64{}
		for _, p := range reports[i].Shares {
			finished[p.TopicPartition] = b.finished(p, ends[p.TopicPartition])
		}
		syncs := map[string]string{} // the link that syncs the group, by topic
		for tp, offset := range positions[i] {
			end, is := ends[tp]
			if !is {
				continue // the topic was deleted since
			}
			if _, known := syncs[tp.Topic]; !known {
				syncs[tp.Topic] = b.Links.SyncsOffsets(id, tp.Topic)
			}
			unused, is := finished[tp]
			if !is {
				unused = stored.Unused(b.Metadata.Image(), tp, kafka.Offset(offset), end)
			}
			list = append(list, rest.GroupLag{Topic: tp.Topic, Partition: tp.Partition, Committed: offset, End: int64(end), Member: owners[i][tp],
				SyncedBy: syncs[tp.Topic], Unused: unused, Empty: empty[tp]})
		}
		all[id] = list
	}
	return all
}
