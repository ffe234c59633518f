package clients

import (
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// endsMax is how long a repeated commit waits for the source. Producers wait 30 s for a response.
const endsMax = 10 * time.Second

// Drained reports whether this cluster has all that the source of a link has ever accepted. Only then is the last mirrored transaction of a
// producer known to be its last one (rule P8).
func Drained(ctx context.Context, img *meta.Image, link kafka.TopicID, connect func() (source.Client, error)) bool {
	var fenced []stored.Mirror
	for _, m := range stored.Mirrors(img, link) {
		switch {
		case m.State != mirror.Stopped:
			return false
		case stoppedAtFrozenEnds(img, m):
		case stoppedBehindFence(img, m):
			fenced = append(fenced, m)
		default:
			return false
		}
	}
	if len(fenced) == 0 {
		return true
	}
	src, err := connect()
	return err == nil && endsAtStops(ctx, img, src, fenced)
}

// endsAtStops reports whether the source of some topics has got nothing since they stopped. No fence keeps its super users out.
func endsAtStops(ctx context.Context, img *meta.Image, src source.Client, topics []stored.Mirror) bool {
	var asked []kafka.TopicPartition
	var stops []kafka.Offset
	for _, m := range topics {
		for n, p := range img.Partitions[m.Topic.ID].List {
			if p.Stop != nil { // the others were added here
				asked = append(asked, kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: int32(n)})
				stops = append(stops, p.Stop.Offset)
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, endsMax)
	defer cancel()
	return slices.EqualFunc(src.Ends(ctx, asked), stops, func(end source.End, stop kafka.Offset) bool { return end.Err == nil && end.Offset == stop })
}

func stoppedBehindFence(img *meta.Image, m stored.Mirror) bool {
	s := img.Switchovers[m.Rec.Link]
	fence := img.Fences[meta.FenceID(m.Rec.Link, m.Rec.SourceTopic)]
	if s == nil || !s.Planned || !pushplan.Step(s.Step).Open() || s.Terms == nil || len(s.Missing) > 0 {
		return false
	}
	fenced := fence != nil && aclplan.FenceState(fence.State) == aclplan.Fenced && s.Unfenced == "" && !s.Terms.FenceLater
	inDrain := s.Terms.DrainMs != 0 && m.Rec.StateMs >= s.Terms.DrainMs
	return fenced && inDrain && m.Rec.Gap == 0 && !s.Terms.MayLoseAny(m.Topic.Name)
}

func stoppedAtFrozenEnds(img *meta.Image, m stored.Mirror) bool {
	reversal := m.Rec.RoleChange
	entries := img.Partitions[m.Topic.ID]
	return reversal != nil && reversal.Handed && !reversal.Over && entries != nil &&
		slices.EqualFunc(entries.List, reversal.Ends, func(p meta.Partition, end kafka.Offset) bool { return p.Stop != nil && p.Stop.Offset == end })
}

// NameLostCommit stores a refused commit with each present outage, because an unmirrored transaction does not show its link. named is false
// if there is none.
func NameLostCommit(ctx context.Context, b *local.Broker, lost meta.LostCommit) (named bool, _ error) {
	if len(b.Metadata.Image().Outages) == 0 {
		return false, nil
	}
	trace, err := Trace(ctx, b, lost.Producer, lost.Epoch)
	if err != nil || trace.Mirroring {
		return false, err
	}
	lost.ID = printable(lost.ID)
	lost.Maybe = trace.SomeCommitted && !trace.Unfinished
	err = b.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
		changes, named = withLostCommit(img, lost)
		return changes, nil
	})
	return named && err == nil, err
}

func withLostCommit(img *meta.Image, lost meta.LostCommit) (changes []meta.Change, named bool) {
	same := func(c meta.LostCommit) bool { return c.Producer == lost.Producer && c.Epoch == lost.Epoch }
	for link, o := range img.Outages {
		if img.Links[link] == nil {
			continue
		}
		named = true
		if len(o.LostCommits) < meta.LostCommitsMax && !slices.ContainsFunc(o.LostCommits, same) {
			next := *o
			next.LostCommits = append(slices.Clip(o.LostCommits), lost)
			changes = append(changes, meta.PutOutage(next))
		}
	}
	return changes, named
}
