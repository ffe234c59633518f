package outage

import (
	"cmp"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// RefuseReleased returns an error if a topic belongs to a link whose source was made live without this cluster (rule F19). Producers retry after
// it, so those of the bootstrap address take their records there.
func RefuseReleased(img *meta.Image, id kafka.TopicID, code kafka.ErrorCode) error {
	released := stored.Unfenced(img.Mirrors[id]) && img.Topics[id] != nil
	for _, s := range img.Switchovers {
		released = released || s.ReleasedMs != 0 && stored.Released(img, s.Link) && belongs(img, s, id)
	}
	if !released {
		return nil
	}
	return kafka.Errorf(code, "Topic '%s' is read-only on this cluster, because 'hawser link release' has made its source live.", img.Topics[id].Name)
}

// belongs reports whether a failback of the whole link would take a topic.
func belongs(img *meta.Image, s *meta.Switchover, id kafka.TopicID) bool {
	topic, rec, link := img.Topics[id], img.Mirrors[id], img.Links[s.Link]
	switch {
	case topic == nil || link == nil || kafka.IsInternal(topic.Name) || meta.IsQuarantine(topic.Name):
		return false
	case rec != nil && (rec.Link != s.Link || stored.NewMirror(rec, nil).State.Live()):
		return false
	case rec == nil && (topic.Origin != nil || topic.CreatedMs < Began(img, s.Link, cmp.Or(s.FailoverMs, s.ReleasedMs))):
		return false
	}
	set, err := settings.Read(link.Name, settings.All(link))
	if rec != nil {
		return !local.SplitOff(set.Acknowledged, topic.Name)
	}
	name, prefixed := strings.CutPrefix(topic.Name, set.Prefix)
	return err == nil && prefixed && set.AutoCreate.Enabled && set.AutoCreate.Filters.Match(name) && !topicplan.ServiceTopic(name)
}
