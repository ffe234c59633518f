package carry

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// forgetStops makes groups count as moved on this cluster, before their offsets are committed ahead of the switch. A group that returned to its
// offset of the failover would otherwise keep the higher one that the source has got.
func (r Groups) forgetStops(ctx context.Context, plans map[*Topic]*GroupPlan) error {
	for t, p := range plans {
		without := func(img *meta.Image) []meta.Change {
			link := img.Links[r.ID]
			if link == nil || !t.Failback || t.stage() != pushplan.Copying {
				return nil
			}
			h := img.HistoryOf(t.Local, link.RemoteClusterID)
			if h.Stop == nil {
				return nil
			}
			stop := *h.Stop
			stop.Groups = p.forgotten(h.Stop.Groups, r.Settings().Offsets.GroupPrefix)
			if maps.EqualFunc(stop.Groups, h.Stop.Groups, maps.Equal) {
				return nil
			}
			h.Stop = &stop
			return []meta.Change{meta.PutHistory(h)}
		}
		if without(r.Broker.Metadata.Image()) == nil {
			continue
		}
		if err := r.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) { return without(img), nil }); err != nil {
			return errcode.Local(err)
		}
	}
	return nil
}

// forgotten returns the offsets of a stop without those of the groups that are carried. Share groups keep their partitions, with NoOffset: they
// get a position on the source now, and must not be taken for groups that had one there which was not synced. A commit that is spared
// keeps its entry, or the next round would renew it.
func (p *GroupPlan) forgotten(atStop map[string]map[int32]kafka.Offset, prefix string) map[string]map[int32]kafka.Offset {
	kept := map[string]map[int32]kafka.Offset{}
	for group, offsets := range atStop {
		if name, is := strings.CutPrefix(group, prefix); !is || !p.carries(name) || p.needsStop(name) {
			kept[group] = maps.Clone(offsets)
		}
	}
	keep := func(group string, partition int32, offset kafka.Offset) {
		if kept[group] == nil {
			kept[group] = map[int32]kafka.Offset{}
		}
		kept[group][partition] = offset
	}
	for _, key := range p.spared {
		if offset, is := atStop[prefix+key.group][key.partition]; is {
			keep(prefix+key.group, key.partition, offset)
		}
	}
	for _, s := range p.ownShares {
		if s.unseen == 0 {
			keep(s.name, s.partition, kafka.NoOffset)
		}
	}
	return kept
}

// dropForgotten leaves out the groups that the source had deleted before the failover, unless they have worked on either cluster since.
// Each drill would otherwise begin their retention again.
func (v groupView) dropForgotten() {
	needed := map[string]bool{}
	for t, commits := range v.own {
		stop := stored.AtStop(v.img, v.img.Mirrors[t.Topic])
		for _, c := range commits {
			forgotten := t.Failback && stop != nil && slices.Contains(stop.Forgotten, c.Group) && offsetIn(stop.Groups[c.Group], c.Partition) == c.Offset
			needed[c.Group] = needed[c.Group] || !forgotten || len(v.present[v.nameThere(c.Group)].List) > 0
		}
	}
	for t, commits := range v.own {
		v.own[t] = slices.DeleteFunc(commits, func(c meta.PushCommit) bool { return !needed[c.Group] })
	}
}

// lastDrop returns when the last such failback of a link began, in Unix ms, or 0.
func lastDrop(img *meta.Image, link kafka.TopicID) (atMs int64) {
	for _, rec := range img.Pushes {
		if rec.Link == link && stored.DropsTransactions(rec) && stored.Decided(rec) {
			atMs = max(atMs, rec.SinceMs)
		}
	}
	return atMs
}

// BehindMax is how many offsets a failback stores for the message about skipped inputs.
const BehindMax = 20

// noteInput notes an offset of this cluster if the group has read further on the source, and nothing else takes it back.
func (p *GroupPlan) noteInput(here meta.PushCommit, s offsetplan.OffsetStates) {
	rereads := s.Own
	s.Own = false
	if s.Separate || s.There <= s.Here || offsetplan.MergeOffset(s) != offsetplan.Keep {
		return
	}
	p.Input = true
	if !rereads && len(p.Behind) < BehindMax {
		p.Behind = append(p.Behind, here)
	}
}

// changesSource reports whether the failback of a whole link writes anything. That can begin long after its command.
func (v groupView) changesSource(link kafka.TopicID) bool {
	for _, rec := range v.img.Pushes {
		if rec.Link != link || !stored.PolicyOf(rec).Together || !stored.Running(rec) {
			continue
		}
		for p, part := range rec.Parts {
			stop, gapEnd := v.stopOf(&Topic{Push: rec}, int32(p))
			if part.Local > max(stop, gapEnd) || rec.Merged().OwnOffsets || rec.Merged().Contested {
				return true
			}
		}
	}
	return false
}

func (t *Topic) passed(partition int32) (none meta.OffsetRange) {
	if list := t.Merged().Passes; int(partition) < len(list) {
		return list[partition]
	}
	return none
}

// repaired returns the unmirrored records of the source that a repair has taken during the outage.
func (t *Topic) repaired(img *meta.Image, partition int32) (none meta.OffsetRange) {
	part := stored.PartOf(t.Push, partition)
	done := stored.ReplayOf(img, t.Topic, partition, t.Target.ID, part.Kept).Done
	if !t.Failback || t.method() != pushplan.SameOffsets || part.Tail == kafka.NoOffset || done.Batches == 0 {
		return none
	}
	states := img.Partitions[t.Topic]
	if states == nil || states.List[partition].Stop == nil {
		return none
	}
	// A repair also steps over what an earlier failback has pushed. Only in the gap are there no such records.
	stop := states.List[partition].Stop
	end := min(done.Next, stop.GapEnd)
	if done.Records == 0 && done.Choice.Asked { // without a second copy, groups can read the records where they are
		end = min(end, done.Choice.KeptTo)
	}
	if ends := t.Merged().TailEnds; int(partition) < len(ends) { // a push into this cluster ignores the gap
		end = min(end, ends[partition])
	}
	return meta.OffsetRange{From: max(part.Kept, stop.Returned), To: end}
}

// pass returns the offset after unmirrored records, if a group has read all records before them. Otherwise, it would read
// records that are written again.
func (p *GroupPlan) pass(one meta.OffsetRange, c meta.PushCommit) kafka.Offset {
	if c.Offset < one.From {
		p.doubled = append(p.doubled, c.Group)
		return c.Offset
	}
	return max(c.Offset, one.To)
}

// pastGaps returns the offsets that OffsetFetch shows for own, in the same order. A group that is carried gets those, so the gap is no lag on the
// target either, and a repair finds that the group has skipped the unmirrored records. Only its commits tell whether it has moved here.
// In a failback, a commit at a gap that no record follows is lowered in own instead, because reading the gap's marker is no progress.
func (r Groups) pastGaps(ctx context.Context, own map[*Topic][]meta.PushCommit) map[*Topic][]kafka.Offset {
	shown := map[*Topic][]kafka.Offset{}
	byFailback := map[bool][]leaders.GroupOffset{}
	for t, commits := range own {
		shown[t] = make([]kafka.Offset, len(commits))
		for i, c := range commits {
			shown[t][i] = c.Offset
			if t.method().Writes() && t.method() != pushplan.TranslateOffsets { // a translation leaves no gap
				tp := kafka.TopicPartition{Topic: t.Local.Name, Partition: c.Partition}
				byFailback[t.Failback] = append(byFailback[t.Failback], leaders.GroupOffset{Partition: tp, Offset: &shown[t][i]})
			}
		}
	}
	leaders.SkipGaps(ctx, r.Broker, byFailback[false])
	leaders.SkipUsedGaps(ctx, r.Broker, byFailback[true])
	for t, commits := range own {
		for i := range commits {
			commits[i].Offset = min(commits[i].Offset, shown[t][i])
		}
	}
	return shown
}

// shownStart returns where a partition begins for the clients of this cluster, if it hides purged records.
func (v groupView) shownStart(t *Topic, partition int32) kafka.Offset {
	if states := v.img.Partitions[t.Topic]; states != nil && int(partition) < len(states.List) {
		return states.List[partition].ShownStart
	}
	return 0
}
