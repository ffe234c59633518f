package task

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/share/ranges"
)

// This file finds where the readers of a link's topics are. differences.go compares their positions.

// Ahead returns the synced groups that have read mirror topics further on this cluster than on the source. It does not need the source.
func (t *Tasks) Ahead(ctx context.Context) (list []offsetplan.GroupGap, _ error) {
	if t.hasTarget() { // it gets nothing of that
		return nil, nil
	}
	uses, err := leaders.UsesWithShares(ctx, t.broker, nil)
	img := t.broker.Metadata.Image()
	for name, use := range uses {
		for topic, n := range use.Ahead() {
			if rec := img.Mirrors[img.TopicIDs[topic]]; rec != nil && rec.Link == t.id && stored.NewMirror(rec, nil).State.Live() && t.SelectsGroup(name) {
				list = append(list, offsetplan.GroupGap{Group: name, Topic: topic, Offsets: n})
			}
		}
	}
	offsetplan.SortGaps(list)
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

// sourcePositions returns where the groups of applications are on some topics of the source. Each group has an entry. It adds what it reads to have, and to
// states, which can be nil.
func sourcePositions(ctx context.Context, src source.Client, mirrors []stored.Mirror, have Answers, states map[string]source.Shares) (map[string][]offsetplan.Commit, error) {
	var topics []string
	for _, m := range mirrors {
		topics = append(topics, m.Rec.SourceTopic)
	}
	groups, err := src.Groups(ctx)
	if err != nil {
		return nil, err
	}
	offsets, err := groupOffsets(ctx, src, slices.DeleteFunc(groups, topicplan.ServiceGroup), topics, have)
	maps.Copy(have, offsets)
	all := map[string][]offsetplan.Commit{}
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
		if states != nil {
			states[name] = g
		}
		for _, s := range g.List {
			all[name] = append(all[name], offsetplan.Commit{TopicPartition: s.TopicPartition, Offset: s.Start})
		}
	}
	return all, err
}

// Readers returns the groups that read the sources of some topics, by their names here. It leaves out idle groups that have continued here.
func (t *Tasks) Readers(ctx context.Context, mirrors []stored.Mirror) (map[string]promoteplan.Readers, error) {
	if len(mirrors) == 0 {
		return nil, nil
	}
	src, err := t.link.KnownSource()
	if err != nil {
		return nil, err
	}
	answers, states := Answers{}, map[string]source.Shares{}
	positions, err := sourcePositions(ctx, src, mirrors, answers, states)
	if err != nil {
		return nil, err
	}
	members, err := src.Members(ctx, slices.Sorted(maps.Keys(positions)))
	if err != nil {
		return nil, err
	}
	bySource := promoteplan.FindReaders(positions, members)
	untraced := promoteplan.Untraced(positions, members)
	for _, m := range mirrors {
		if r := bySource[m.Rec.SourceTopic]; untraced != "" && m.State.Live() {
			r.Unknown = append(r.Unknown, untraced)
			bySource[m.Rec.SourceTopic] = r
		}
	}
	if t.hasTarget() {
		return forTarget(ctx, src, mirrors, bySource, positionsByTopic(answers, states))
	}
	uses, err := leaders.UsesWithShares(ctx, t.broker, nil)
	all := map[string]promoteplan.Readers{}
	for _, m := range mirrors {
		r := bySource[m.Rec.SourceTopic]
		continues := func(g string) bool { return uses[offsetplan.GroupName(t.offsets.Prefix(), g)].Continues(m.Topic.Name) }
		r.Continued = slices.DeleteFunc(slices.Clone(r.Idle), func(g string) bool { return !continues(g) })
		r.Idle = slices.DeleteFunc(r.Idle, continues)
		all[m.Topic.Name] = r
	}
	return all, cmp.Or(err, t.addArrivals(ctx, src, mirrors, positions, all))
}

func positionsByTopic(answers Answers, states map[string]source.Shares) map[string][]offsetplan.GroupPosition {
	all := map[string][]offsetplan.GroupPosition{}
	for _, name := range slices.Sorted(maps.Keys(answers)) {
		for _, c := range answers[name].List {
			tp := c.TopicPartition
			all[tp.Topic] = append(all[tp.Topic], offsetplan.GroupPosition{Group: name, Partition: tp.Partition, Commit: c.Offset, State: ranges.Snapshot{Start: c.Offset},
				Metadata: c.Metadata})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(states)) {
		for _, s := range states[name].List {
			all[s.Topic] = append(all[s.Topic], offsetplan.GroupPosition{Group: name, Partition: s.Partition, Share: true, Commit: s.From(0).Progress(),
				State: offsetplan.Settled(s.Snapshot)})
		}
	}
	return all
}

// forTarget returns readers that only a comparison with the target can show to have arrived. Both maps have the names of the source.
func forTarget(ctx context.Context, src source.Client, mirrors []stored.Mirror, readers map[string]promoteplan.Readers,
	positions map[string][]offsetplan.GroupPosition) (map[string]promoteplan.Readers, error) {
	moved := []string{}
	for _, m := range mirrors {
		if m.Rec.Move != nil && len(positions[m.Rec.SourceTopic]) > 0 {
			moved = append(moved, m.Rec.SourceTopic)
		}
	}
	topics, err := src.Topics(ctx, moved)
	if err != nil {
		return nil, err
	}
	ids := map[string]kafka.TopicID{}
	for _, t := range topics {
		ids[t.Name] = t.ID
	}
	all := map[string]promoteplan.Readers{}
	for _, m := range mirrors {
		r, id := readers[m.Rec.SourceTopic], ids[m.Rec.SourceTopic]
		r.Arriving, r.Positions = r.Idle, positions[m.Rec.SourceTopic]
		r.Recreated = !id.IsZero() && !m.Rec.SourceTopicID.IsZero() && id != m.Rec.SourceTopicID
		all[m.Topic.Name] = r
	}
	return all, nil
}
