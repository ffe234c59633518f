package guard

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// That the source lacks the offsets of a group proves no deletion: it may have lost the log that had them (rule G8).

// newsMax is for how long a truncation counts as a loss although no offset is missing. An earlier version may have left an old one.
const newsMax = time.Hour

// provenEndQuery returns the end of each partition that is known to continue as its source does, and kafka.NoOffset for the others.
var provenEndQuery = leaders.Query[*Guard, leaders.None, kafka.Offset]{Name: "guard.proven-ends",
	Here: func(_ context.Context, g *Guard, led []leaders.Led, _ leaders.None) ([]kafka.Offset, error) {
		list := slices.Repeat([]kafka.Offset{kafka.NoOffset}, len(led))
		return list, g.each(led, func(i int, m stored.Mirror, p *partition.Partition) error {
			if status := g.Link.Status(m, led[i].ID.Partition); status.Compared && !status.Silent && status.Fault == fetchplan.NoFault {
				list[i] = p.Offsets().LogEnd
			}
			return nil
		})
	}}

// WereDeleted reports whether somebody has deleted the offsets that the source has just lacked. lacking is the number of their groups. The proof
// is that the source has its whole log of offsets. A standby that may not read that log takes only a mass deletion for a loss.
func (g *Guard) WereDeleted(ctx context.Context, lacking int) bool {
	img := g.Broker.Metadata.Image()
	log := stored.OffsetsLogOf(img, g.ID)
	isDenied := log.Whole() && g.Link.Status(log.Copy, 0).Fault == fetchplan.SourceDenied
	if g.protecting(img) != nil && (log.IsUnseen() || isDenied) {
		return g.hasMostGroups(ctx, lacking)
	}
	return log.Whole() && g.followsOffsets(ctx, log.Copy) && stored.OffsetsLogOf(g.Broker.Metadata.Image(), g.ID).Whole()
}

// hasMostGroups counts only the groups with positions, because running consumers create their groups again right after a loss.
func (g *Guard) hasMostGroups(ctx context.Context, lacking int) bool {
	live := g.Link.Live()
	if live == nil {
		return false
	}
	left, err := withPositions(ctx, live, g.mirrors(g.Broker.Metadata.Image()))
	return err == nil && !loss.Most(lacking, lacking+left)
}

// withPositions counts the groups of a Kafka that have offsets, and its share groups that have a state on some topics.
func withPositions(ctx context.Context, live source.Client, mirrors []stored.Mirror) (n int, _ error) {
	groups, err := live.AllGroups(ctx)
	if err != nil {
		return 0, err
	}
	offsets, err := live.GroupOffsets(ctx, groups, nil)
	if err != nil {
		return 0, err
	}
	others, err := live.OtherGroups(ctx)
	if err != nil {
		return 0, err
	}
	var topics, shareGroups []string
	for _, m := range mirrors {
		topics = append(topics, m.Rec.SourceTopic)
	}
	for _, group := range groups {
		if others[group].Share {
			shareGroups = append(shareGroups, group)
		} else if len(offsets[group].List) > 0 {
			n++
		}
	}
	if len(shareGroups) == 0 {
		return n, nil
	}
	shares, err := live.Shares(ctx, shareGroups, topics)
	for _, group := range shareGroups {
		if len(shares[group].List) > 0 {
			n++
		}
	}
	return n, err
}

// followsOffsets also asks the source, because a fetcher can need a moment to notice that its log is shorter.
func (g *Guard) followsOffsets(ctx context.Context, m stored.Mirror) bool {
	src := g.Link.Watched()
	found, _ := provenEndQuery.Await(ctx, g, leaders.Of(m), leaders.None{}) // a partition without an answer is not proven
	if src == nil || !found.Every(m.Topic, func(end kafka.Offset) bool { return end != kafka.NoOffset }) {
		return false
	}
	var asked []kafka.TopicPartition
	for p := range m.Topic.Partitions {
		asked = append(asked, kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: p})
	}
	for p, end := range src.Ends(ctx, asked) {
		if end.Err != nil || end.TopicID != m.Rec.SourceTopicID || end.Offset < found[m.Topic.ID][int32(p)] {
			return false
		}
	}
	return true
}

// examineOffsets stores whether what has happened to the copy of the offsets log is a loss. Any power cut takes some last commits, and their
// groups only read again. So it is one if synced offsets are missing, or if nothing is left of what the copy had of a partition.
func (g *Guard) examineOffsets(ctx context.Context, diverged bool) error {
	img, now := g.Broker.Metadata.Image(), g.Broker.Now()
	log := stored.OffsetsLogOf(img, g.ID)
	damaged := diverged || len(log.Cuts) > 0
	switch {
	case !damaged && !log.Late, log.LostMs != 0, log.IsSpent(), g.Link.Watched() == nil:
		return nil
	case damaged && g.hasFailedOver(img, now.UnixMilli()): // the failback gives the source its offsets
		return g.storeOffsetsLog(ctx, meta.OffsetsLog{Spent: log.Copy.Topic.ID})
	case !damaged && (g.switching(img) || !g.lateIsDue(now)):
		return nil
	}
	lacking, err := g.Link.LackedGroups(ctx)
	if err != nil {
		return fmt.Errorf("compare the offsets of groups: %w", err)
	}
	emptied := slices.ContainsFunc(log.Cuts, func(c meta.Cut) bool { return c.Last == kafka.NoEpoch && now.Sub(time.UnixMilli(c.AtMs)) < newsMax })
	repairable := stored.HasLoss(img, g.ID) || g.moving(img) // the repair of a topic brings its offsets back
	hidden := !emptied && diverged && g.Link.Status(log.Copy, 0).Fault == fetchplan.TopicMissing
	logIsGone := (emptied || diverged) && !hidden
	switch {
	case damaged && len(lacking) > 0, logIsGone && !repairable && g.Link.Settings().Offsets.Wanted():
		err := g.storeOffsetsLog(ctx, g.lossOf(ctx, lacking, now))
		g.mu.Lock()
		g.seen.lostOffsets = err != nil
		g.mu.Unlock()
		if err != nil {
			return err
		}
		g.Broker.Logger.Error("the source has lost offsets of groups. This cluster keeps them until a command", "link", g.Name, "groups", len(lacking))
		return nil
	case diverged:
		return g.storeOffsetsLog(ctx, meta.OffsetsLog{Spent: log.Copy.Topic.ID})
	case len(lacking) == 0:
		return g.storeOffsetsLog(ctx, meta.OffsetsLog{SoundMs: now.UnixMilli()})
	}
	return nil // a late copy cannot tell why they are missing
}

// keptGroupsMax limits the names in the record of the link.
const keptGroupsMax = 2_000

// lossOf returns the record of a new loss. The next commits of its groups must not overwrite the last copy of their offsets.
func (g *Guard) lossOf(ctx context.Context, groups []string, now time.Time) meta.OffsetsLog {
	log := meta.OffsetsLog{LostMs: now.UnixMilli()}
	switch {
	case len(groups) == 0, g.Broker.Metadata.RequireUpgraded(ctx) != nil: // the alarm must not wait for an upgrade
	case len(groups) > keptGroupsMax:
		log.AllGroups = true
	default:
		log.Groups = groups
	}
	return log
}

// lateEvery is the pause between two examinations of a late copy. The offsets that keep it from counting can stay for days.
const lateEvery = 10 * time.Minute

func (g *Guard) lateIsDue(now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	due := now.Sub(g.seen.lateCopy) >= lateEvery
	if due {
		g.seen.lateCopy = now
	}
	return due
}

// hasFailedOver reports whether this cluster is live, or has been since a time.
func (g *Guard) hasFailedOver(img *meta.Image, sinceMs int64) bool {
	if g.switching(img) {
		return !stored.StepOf(img, g.ID).Fences()
	}
	older := slices.DeleteFunc(g.mirrors(img), func(m stored.Mirror) bool { return m.Topic.CreatedMs > sinceMs })
	return len(older) > 0 && !slices.ContainsFunc(older, func(m stored.Mirror) bool { return m.Rec.LastStop == nil || m.Rec.LastStop.AtMs < sinceMs })
}

// endLostOffsets ends an open loss of the offsets log.
func (g *Guard) endLostOffsets(ctx context.Context) error {
	log := stored.OffsetsLogOf(g.Broker.Metadata.Image(), g.ID)
	if log.LostMs == 0 {
		return nil
	}
	var next meta.OffsetsLog
	if log.HasCopy {
		next.Spent = log.Copy.Topic.ID
	}
	return g.storeOffsetsLog(ctx, next)
}

func (g *Guard) storeOffsetsLog(ctx context.Context, log meta.OffsetsLog) error {
	g.mu.Lock()
	g.seen.lostOffsets = false
	g.mu.Unlock()
	return g.updateLink(ctx, func(l *meta.Link) { l.OffsetsLog = &log })
}

// hasLostOffsets also knows of a loss that cannot be stored while a broker is too old.
func (g *Guard) hasLostOffsets(img *meta.Image, link *meta.Link) bool {
	if log := link.OffsetsLog; log != nil && log.LostMs != 0 {
		return !g.hasFailedOver(img, log.LostMs)
	}
	g.mu.Lock()
	unstored := g.seen.lostOffsets
	g.mu.Unlock()
	return unstored && !g.hasFailedOver(img, g.Broker.Now().UnixMilli())
}
