package stored

import (
	"cmp"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// A hidden link belongs to a procedure of another link, and so do its mirror topics. A command of a user could break that procedure: a failover of
// such a topic would open both Kafkas. So for users, these links and topics do not exist. Each way into the broker asks IsHidden or IsHiddenTopic,
// and package link, which the procedures call, does not.

// IsHidden reports whether a link only serves the returns of a move, or was replaced by a reversal. link can be nil.
func IsHidden(link *meta.Link) bool {
	return link != nil && !link.ReturnOf.IsZero() || IsReplaced(link)
}

// IsHiddenTopic reports whether a topic is a mirror topic of a hidden link.
func IsHiddenTopic(img *meta.Image, topic kafka.TopicID) bool {
	rec := img.Mirrors[topic]
	return rec != nil && IsHidden(img.Links[rec.Link])
}

// ShownLink returns the link that users know: the owner or successor of a hidden link, and otherwise the link itself.
func ShownLink(img *meta.Image, link kafka.TopicID) kafka.TopicID {
	if rec := img.Links[link]; IsHidden(rec) {
		return cmp.Or(rec.ReturnOf, rec.ReplacedBy)
	}
	return link
}
