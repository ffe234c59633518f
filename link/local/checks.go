package local

import (
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// CheckEntity is the entity of the dynamic configs under which the check of a link stores its results.
func CheckEntity(link kafka.TopicID) string { return "link-check:" + link.String() }

// ForgetCheck removes the stored results of a link's check.
func ForgetCheck(link kafka.TopicID) meta.Change { return meta.PutConfigs(CheckEntity(link), nil) }

// Moved reports whether the applications of a stopped topic have left the source, so that its cleanups must not reach them (rule G7).
func Moved(acknowledged []string, m stored.Mirror) bool {
	return m.Rec.Promoted || SplitOff(acknowledged, m.Topic.Name)
}

// SplitOff reports whether the operator has accepted that a topic has no standby, so that it no longer switches with its link.
func SplitOff(acknowledged []string, topic string) bool {
	return topicplan.Acknowledges(acknowledged, api.Split, topic)
}
