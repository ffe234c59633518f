package clients

import (
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// EpochsHiddenSince returns the Unix time in ms since which consumers get the records of a topic without leader epochs, or 0. After a failback,
// the source has the same records with lower epochs. A consumer that remembered one of this cluster would find its position truncated (rule F9).
func EpochsHiddenSince(img *meta.Image, id kafka.TopicID) int64 {
	if rec := img.Mirrors[id]; rec != nil {
		if !takesClientsBack(img.Links[rec.Link]) {
			return 0
		}
		if state := stored.NewMirror(rec, nil).State; state == mirror.Stopped || state == mirror.Stopping {
			return max(rec.StateMs, 1)
		}
		return 0
	}
	for _, o := range img.Outages {
		link, topic := img.Links[o.Link], img.Topics[id]
		createdMeanwhile := topic != nil && topic.CreatedMs >= o.SinceMs && !kafka.IsInternal(topic.Name)
		if createdMeanwhile && takesClientsBack(link) && apps.Side(link.Clients) == apps.SideHere {
			return topic.CreatedMs
		}
	}
	return 0
}

// takesClientsBack reports whether running clients can follow a failback that writes the records again. Each fetch asks, so it parses no config.
func takesClientsBack(link *meta.Link) bool {
	return link != nil && movesClients(link) && !settings.Bidirectional(link)
}

func movesClients(link *meta.Link) bool {
	return link.Configs[settings.KeyClientListener] != "" || link.Configs[settings.KeyRedirect] != ""
}
