package clients

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/clients/forward"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// This file connects package forward to the Produce handler, and says when a link must not forward.

// Forwards reports whether writes to a topic go to its source, or wait.
func (f *Front) Forwards(topic kafka.TopicID) bool {
	return forward.WayOf(f.broker.Metadata.Image(), topic) != apps.WriteHere
}

// Forward sends batches on their way; see forward.Forwarder.Forward.
func (f *Front) Forward(ctx context.Context, w forward.Write, batches []*forward.Batch) {
	img, byLink := f.broker.Metadata.Image(), map[*Link][]*forward.Batch{}
	for _, b := range batches {
		var l *Link
		if rec := img.Mirrors[b.To.Topic]; rec != nil {
			l = f.env.LinkOf(rec.Link)
		}
		switch {
		case l == nil:
			b.Local = true
		case f.forwardsUnguarded(img.Links[l.id]):
			b.Refused = kafka.Errorf(kafka.TopicAuthorizationFailed, "The write is not forwarded. %s", unguarded)
		default:
			byLink[l] = append(byLink[l], b)
		}
	}
	for l, some := range byLink {
		l.Forwarder.Forward(ctx, w, some)
	}
}

// checkForwarding returns an error if a link must not forward.
func (f *Front) checkForwarding(img *meta.Image, before, next *meta.Link) error {
	if f.forwardsUnguarded(next) {
		return failure.OfRequest("%s", unguarded)
	}
	for _, m := range stored.Mirrors(img, next.ID) {
		if m.State == mirror.PendingStopped && !settings.Forwards(before) { // it may pass its checks without a suspension
			return failure.OfRequest("Mirror topic '%s' is being promoted. Wait until it is STOPPED, and then set %s.", m.Topic.Name, settings.KeyForward)
		}
	}
	return nil
}

const unguarded = "This cluster has no authorizer, so each of its clients could write to the source as the link's user. Set " +
	"authorizer.class.name on the brokers, or accept that with " + settings.KeyForwardOpen + "=true."

// forwardsUnguarded reports whether a link would forward for everybody, and nobody has accepted that. A restart can remove the authorizer.
func (f *Front) forwardsUnguarded(link *meta.Link) bool {
	return settings.Forwards(link) && !f.env.HasAuthorizer && !settings.IsTrue(link.Configs[settings.KeyForwardOpen])
}
