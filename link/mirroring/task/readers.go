package task

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
)

// This file finds where the readers of a link's topics are. differences.go compares their positions.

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
	plan.SortGaps(list)
	return list, err
}

// groupOffsets does not ask again for the groups whose answers the caller has.
func groupOffsets(ctx context.Context, src source.Client, groups, topics []string, have Answers) (Answers, error) {
	offsets := Answers{}
	var unknown []string
	for _, name := range groups {
		if answer, is := have[name]; is {
			offsets[name] = answer
		} else {
			unknown = append(unknown, name)
		}
	}
	answers, err := src.GroupOffsets(ctx, unknown, topics)
	maps.Copy(offsets, answers)
	return offsets, err
}

// sourcePositions returns where the groups of applications are on some topics of the source. Each group has an entry. It adds what it reads to have.
func sourcePositions(ctx context.Context, src source.Client, mirrors []stored.Mirror, have Answers) (map[string][]plan.Commit, error) {
	var topics []string
	for _, m := range mirrors {
		topics = append(topics, m.Rec.SourceTopic)
	}
	groups, err := src.Groups(ctx)
	if err != nil {
		return nil, err
	}
	offsets, err := groupOffsets(ctx, src, slices.DeleteFunc(groups, plan.ServiceGroup), topics, have)
	maps.Copy(have, offsets)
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

// Readers returns the groups that read the sources of some topics, by their names here. It leaves out idle groups that have continued here.
func (t *Tasks) Readers(ctx context.Context, mirrors []stored.Mirror) (map[string]plan.Readers, error) {
	if len(mirrors) == 0 {
		return nil, nil
	}
	src, err := t.link.KnownSource()
	if err != nil {
		return nil, err
	}
	positions, err := sourcePositions(ctx, src, mirrors, Answers{})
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
	return all, cmp.Or(err, t.addArrivals(ctx, src, mirrors, positions, all))
}
