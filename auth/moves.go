package auth

import (
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// passesOn reports whether the link that has copied an ACL or a quota gives it to a target. A change here would then be one on that Kafka, by a
// user whom it has never authorized.
func passesOn(img *meta.Image, link kafka.TopicID) bool {
	return img.Links[link] != nil && strings.TrimSpace(img.Links[link].Configs[config.TargetLink]) != ""
}

func passedOnError(link *meta.Link, what string) error {
	return kafka.Errorf(kafka.PolicyViolation, "Cluster link '%s' copies %s from its source to its target. Change it on one of those clusters.",
		link.Name, what)
}
