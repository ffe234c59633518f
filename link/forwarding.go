package link

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/clients/forward"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// This file connects package forward to links, to promotions and to the Produce handler.

// Forwards reports whether writes to a topic go to its source, or wait.
func (ls *Links) Forwards(topic kafka.TopicID) bool {
	return forward.WayOf(ls.env.Metadata.Image(), topic) != apps.WriteHere
}

// Forward sends batches on their way; see forward.Forwarder.Forward.
func (ls *Links) Forward(ctx context.Context, w forward.Write, batches []*forward.Batch) {
	img, byLink := ls.env.Metadata.Image(), map[*runner][]*forward.Batch{}
	for _, b := range batches {
		var r *runner
		if rec := img.Mirrors[b.To.Topic]; rec != nil {
			r = ls.runner(rec.Link)
		}
		switch {
		case r == nil:
			b.Local = true
		case ls.forwardsUnguarded(img.Links[r.id]):
			b.Refused = kafka.Errorf(kafka.TopicAuthorizationFailed, "The write is not forwarded. %s", unguarded)
		default:
			byLink[r] = append(byLink[r], b)
		}
	}
	for r, some := range byLink {
		r.forwarder.Forward(ctx, w, some)
	}
}

// ForwardSource implements forward.Link.
func (l procedureLink) ForwardSource() (forward.Source, error) {
	return l.KnownSource()
}

// Quiet implements forward.Link.
func (l procedureLink) Quiet() time.Duration { return l.Settings().PromoteQuiet }

func (r *runner) forwards() bool { return settings.Forwards(r.ls.env.Metadata.Image().Links[r.id]) }

// checkForwarded corrects what a promotion has found out about the records of a topic that forwards. Its own writes do not count as those of
// other producers, and it has caught up only while no more can begin (rule W1).
func (r *runner) checkForwarded(ctx context.Context, p *local.Promotion) {
	if len(p.Facts.Written) > 0 {
		p.Facts.Written = r.forwarder.Written(ctx, p.Mirror)[p.Mirror.Topic.ID]
	}
	if p.Facts.CaughtUp && p.Mirror.Rec.HeldMs == 0 {
		p.Facts.CaughtUp, p.Facts.DataText = false, "writes are still forwarded"
	}
}

// CheckOffsets implements failover.PromoteLink. With forwarding, consumers move before the promotion, so their groups do not block it. Rule G6
// does not cover a group that has moved before its first sync.
func (l procedureLink) CheckOffsets(ctx context.Context, list []*local.Promotion) {
	l.Tasks.CheckOffsets(ctx, list)
	l.dropGone(ctx, list)
	for _, p := range list {
		if p.Mirror.Rec.HeldMs != 0 {
			p.Facts.OffsetProblems = slices.DeleteFunc(p.Facts.OffsetProblems, func(one mirror.Problem) bool {
				return one.Code == string(mirror.ConsumerGroupInUse)
			})
		}
	}
}

func (l procedureLink) dropGone(ctx context.Context, list []*local.Promotion) {
	synced := slices.DeleteFunc(slices.Clone(list), func(p *local.Promotion) bool { return !p.Facts.OffsetsDone })
	if err := l.DropGone(ctx, local.MirrorsOf(synced)); err != nil {
		for _, p := range synced {
			p.Facts.OffsetProblems = append(p.Facts.OffsetProblems, mirror.Problem{Code: errcode.Of(err), Text: "cannot compare the groups: " + err.Error()})
		}
	}
}

// written lists the partitions whose sources still get records that a promotion would wait for.
func (r *runner) written(ctx context.Context, mirrors []stored.Mirror) map[kafka.TopicID][]int32 {
	if r.forwards() {
		return r.forwarder.Written(ctx, mirrors...)
	}
	return r.partitions.Written(ctx, mirrors)
}

// checkForwarding returns an error if a link must not forward.
func (ls *Links) checkForwarding(img *meta.Image, before, next *meta.Link) error {
	if ls.forwardsUnguarded(next) {
		return badRequest("%s", unguarded)
	}
	for _, m := range stored.Mirrors(img, next.ID) {
		if m.State == mirror.PendingStopped && !settings.Forwards(before) { // it may pass its checks without a suspension
			return badRequest("Mirror topic '%s' is being promoted. Wait until it is STOPPED, and then set %s.", m.Topic.Name, settings.KeyForward)
		}
	}
	return nil
}

const unguarded = "This cluster has no authorizer, so each of its clients could write to the source as the link's user. Set " +
	"authorizer.class.name on the brokers, or accept that with " + settings.KeyForwardOpen + "=true."

// forwardsUnguarded reports whether a link would forward for everybody, and nobody has accepted that. A restart can remove the authorizer.
func (ls *Links) forwardsUnguarded(link *meta.Link) bool {
	return settings.Forwards(link) && !ls.env.Broker.Authorizer && !settings.IsTrue(link.Configs[settings.KeyForwardOpen])
}

// losesForwarded warns that a failover leaves records on the source that this cluster has acknowledged.
func (e *execution) losesForwarded(lags []Lag) []Coded {
	var records int64
	for _, lag := range lags {
		records += lag.Unmirrored
	}
	if records == 0 || e.cmd.Verb != Failover {
		return nil
	}
	return []Coded{{string(mirror.ForwardedNotMirrored), fmt.Sprintf("Up to %d forwarded records were acknowledged to their producers, but are "+
		"only on the source. The topic lacks them after a failover.", records)}}
}
