package outage

import (
	"cmp"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A link can be in an outage that it has not recorded. That is concluded from other records, and not stored, because a task could run first.

// Of returns the outage of a link, or nil.
func Of(img *meta.Image, link kafka.TopicID) *meta.Outage {
	if o := img.Outages[link]; o != nil {
		return o
	}
	return implied(img, link)
}

// implied returns an outage in which sync waits, or nil.
func implied(img *meta.Image, id kafka.TopicID) *meta.Outage {
	link := img.Links[id]
	if o := inherited(img, link); o != nil || link == nil {
		return o
	}
	return unrecorded(img, id)
}

// inherited returns the outage of a deleted link for the link that replaces it, as long as topics have not returned.
func inherited(img *meta.Image, link *meta.Link) *meta.Outage {
	if link == nil || !slices.Contains([]string{protocol.Destination, protocol.Bidirectional}, settings.ModeOf(link.Configs)) {
		return nil
	}
	for id, o := range img.Outages {
		downMs := cmp.Or(o.DownMs, o.UncheckedMs)
		if img.Links[id] != nil || !o.Whole || downMs == 0 || link.CreatedMs < downMs {
			continue
		}
		for _, h := range img.Histories {
			if h.Stop != nil && h.Stop.Outage == id && h.Stop.AtMs >= downMs && h.Cluster == link.RemoteClusterID && img.Topics[h.Topic] != nil &&
				!hasReturned(img, h.Topic) {
				return &meta.Outage{Link: link.ID, SinceMs: o.SinceMs, Access: o.Access, Pages: o.Pages, DownMs: downMs, Whole: true}
			}
		}
	}
	return nil
}

// unrecorded returns the outage of a failover whose record was not stored. All topics of the link have
// stopped, or have failed back since.
func unrecorded(img *meta.Image, link kafka.TopicID) *meta.Outage {
	var downMs int64
	var returned []*meta.Push
	for _, m := range img.Mirrors {
		switch {
		case m.Link != link:
		case stored.NewMirror(m, nil).State == mirror.Stopped:
			if leftSilentSource(m.LastStop) && stored.AtStop(img, m) == nil {
				downMs = max(downMs, m.LastStop.AtMs)
			}
		case img.FailbackOf(m.Topic) == nil:
			return nil
		default:
			returned = append(returned, img.FailbackOf(m.Topic))
		}
	}
	if downMs == 0 || slices.ContainsFunc(returned, func(p *meta.Push) bool { return p.SinceMs < downMs }) {
		return nil
	}
	return &meta.Outage{Link: link, SinceMs: downMs, DownMs: downMs, Whole: true}
}

// silentMs is the RPO from which a stop counts as one without a source. A promotion has none, and a link that works has less.
const silentMs = 5000

func leftSilentSource(stop *meta.LastStop) bool {
	return stop != nil && len(stop.RPOMs) > 0 && !slices.ContainsFunc(stop.RPOMs, func(ms int64) bool { return ms >= 0 && ms < silentMs })
}
