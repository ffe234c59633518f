package failover

import (
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// promoteMax only ends a check that hangs. Each of its requests has a shorter limit. A limit that a large link can reach would keep that link
// from ever being promoted.
const promoteMax = 10 * time.Minute

// PromoteLink is what promotions need of the link that they belong to.
type PromoteLink interface {
	// Blocked says why nothing can be asked of the source now, if that is so.
	Blocked() (problem mirror.Problem, is bool)
	// Note shows what a topic waits for, instead of what was noted before.
	Note(topic kafka.TopicID, problems []mirror.Problem)
	// CheckRecords compares the records of topics with the source's.
	CheckRecords(ctx context.Context, list []*local.Promotion)
	// CheckConfigs and CheckOffsets sync configs and group offsets once more, and add any problems to the promotions.
	CheckConfigs(ctx context.Context, list []*local.Promotion)
	CheckOffsets(ctx context.Context, list []*local.Promotion)
	// Fence makes the source deny writes to some topics. It reports whether that is worth waiting for, which it is not if the source refuses.
	Fence(ctx context.Context, mirrors []stored.Mirror) (isUnderway bool)
	// Storing keeps the link from stopping some of the topics while the others are still being stored (rule P5). It returns what ends that.
	Storing() (done func())
}

// Promotions stops the PENDING_STOPPED mirror topics of one link once they have all that their sources have.
type Promotions struct {
	Broker *local.Broker
	Link   PromoteLink
	Name   string // the link's
}

// Confirmed returns the mirror topics of a link, except for those whose promotion waits for the confirmation of a restore.
func (c *Promotions) Confirmed(link kafka.TopicID) (list []stored.Mirror) {
	img := c.Broker.Metadata.Image()
	for _, m := range stored.Mirrors(img, link) {
		if stored.RestoredPromotion(img, m) {
			c.Link.Note(m.Topic.ID, []mirror.Problem{{Code: string(mirror.InvalidRequest), Text: meta.RestoreWaits}})
		} else {
			list = append(list, m)
		}
	}
	return list
}

// Examine checks mirror topics once, all together, and changes no state. The order is that of rule G2: records, then configs and offsets as they
// are after that, then the records again, because the source may have been written to meanwhile.
func (c *Promotions) Examine(ctx context.Context, mirrors []stored.Mirror) []*local.Promotion {
	list, blocked := c.begin(mirrors)
	if blocked {
		return list
	}
	c.Link.CheckRecords(ctx, list)
	caughtUp := slices.DeleteFunc(slices.Clone(list), func(p *local.Promotion) bool { return !p.Facts.CaughtUp })
	c.Link.CheckConfigs(ctx, caughtUp)
	c.Link.CheckOffsets(ctx, caughtUp)
	c.Link.CheckRecords(ctx, slices.DeleteFunc(caughtUp, func(p *local.Promotion) bool { return len(p.Obstacles()) > 0 }))
	return list
}

// Confirm is Examine for topics whose log ends the caller has just found equal on both clusters. check makes the other checks, and compares the
// records after it has read the offsets.
func (c *Promotions) Confirm(ctx context.Context, mirrors []stored.Mirror, check func(context.Context, []*local.Promotion)) []*local.Promotion {
	list, blocked := c.begin(mirrors)
	if !blocked {
		check(ctx, list)
	}
	return list
}

func (c *Promotions) begin(mirrors []stored.Mirror) (list []*local.Promotion, blocked bool) {
	problem, blocked := c.Link.Blocked()
	for _, m := range mirrors {
		p := &local.Promotion{Mirror: m, Facts: promoteplan.PromoteFacts{Topic: m.Topic.Name, MirrorPartitions: m.Topic.Partitions}}
		if blocked {
			p.Facts.Blocked = &problem
		}
		list = append(list, p)
	}
	return list, blocked
}

// Check examines the PENDING_STOPPED topics in the list, and stops those without obstacles.
func (c *Promotions) Check(ctx context.Context, mirrors []stored.Mirror) {
	pending := slices.DeleteFunc(slices.Clone(mirrors), func(m stored.Mirror) bool { return m.State != mirror.PendingStopped })
	if len(pending) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, promoteMax)
	defer cancel()
	before := c.Broker.Metadata.Image()
	list := c.Examine(ctx, pending)
	var done []kafka.TopicID
	var unfenced []stored.Mirror
	read := map[kafka.TopicID]*local.Promotion{}
	for _, p := range list {
		obstacles := p.Obstacles()
		c.Link.Note(p.Mirror.Topic.ID, obstacles)
		if len(obstacles) == 0 || plant.On("promoted-with-lag") {
			done, read[p.Mirror.Topic.ID] = append(done, p.Mirror.Topic.ID), p
			if lacksFence(before, p.Mirror) {
				unfenced = append(unfenced, p.Mirror)
			}
		}
	}
	if len(done) == 0 || ctx.Err() != nil {
		return
	}
	// The fence comes last, so that a promotion which cannot finish stops no producer. The next check then compares the records behind the
	// fence, so the source acknowledges none that the copy lacks. A link that forwards writes is itself a producer until its topics have stopped.
	switch {
	case len(unfenced) == 0:
	case settings.Forwards(before.Links[unfenced[0].Rec.Link]):
		defer c.Link.Fence(ctx, unfenced)
	case c.Link.Fence(ctx, unfenced):
		c.noteLateFences(before, unfenced)
		return
	}
	now := c.Broker.Now().UnixMilli()
	defer c.Link.Storing()()
	stop := func(img *meta.Image, rec *meta.Mirror) bool {
		if !leaders.Unchanged(rec, read[rec.Topic].Mirror.Rec) || !stored.Step(rec, mirror.PendingStopped, mirror.ChecksPassed, now) {
			return false
		}
		rec.Promoted = !stored.StepOf(img, rec.Link).Open()
		return true
	}
	inherits := c.Broker.TopicConfigs != nil && slices.ContainsFunc(list, func(p *local.Promotion) bool { return len(p.Inherited) > 0 })
	var configs func(*meta.Topic) map[string]string
	if inherits && stored.TargetOf(c.Broker.Metadata.Image(), pending[0].Rec.Link) == nil { // a target has its own defaults
		configs = func(t *meta.Topic) map[string]string {
			return promoteplan.Inherit(t.Configs, read[t.ID].Inherited, c.Broker.TopicConfigs(nil).Text)
		}
	}
	if err := stored.UpdateWithConfigs(ctx, c.Broker.Metadata, c.Broker.Events, done, stop, configs); err != nil {
		c.Broker.Logger.Warn("store that promotions passed their checks", "link", c.Name, "error", err)
	}
}

// lacksFence reports whether a promotion must fence the source of its topic, and that fence is not in effect.
func lacksFence(img *meta.Image, m stored.Mirror) bool {
	link, f := img.Links[m.Rec.Link], img.Fences[meta.FenceID(m.Rec.Link, m.Rec.SourceTopic)]
	isWanted := link != nil && settings.FencesSource(img, link) && !m.Rec.NoFence && !stored.StaysOnSource(img, link.ID, m.Rec.SourceTopic)
	return isWanted && (f == nil || aclplan.FenceState(f.State) != aclplan.Fenced)
}

// noteLateFences explains the wait for the fences that an earlier check has stored already.
func (c *Promotions) noteLateFences(before *meta.Image, unfenced []stored.Mirror) {
	for _, m := range unfenced {
		if before.Fences[meta.FenceID(m.Rec.Link, m.Rec.SourceTopic)] != nil {
			c.Link.Note(m.Topic.ID, []mirror.Problem{{Code: string(mirror.LagNotZero),
				Text: "the source can still get records, because not all of its brokers have the fence yet. To go on without it, promote with --no-fence"}})
		}
	}
}
