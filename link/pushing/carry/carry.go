// Package carry gives the other cluster what belongs to pushed records: groups, topic configs, ACLs and client quotas. Packages push and protect
// decide when. It keeps no state, and each call can be repeated.
package carry

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Link is the link whose other cluster is changed.
type Link struct {
	Broker   *local.Broker
	ID       kafka.TopicID
	Name     string
	Settings func() settings.Settings
	// Principal returns the name of some credentials on the other cluster, or of the link's for nil. Only Access.Compare needs it.
	Principal func(ctx context.Context, configs map[string]string) string
	// Heard returns the positions on the source of a move, for the topics whose groups were read there. Only Groups needs it.
	Heard func(ctx context.Context, topics []kafka.TopicID) (map[kafka.TopicID][]offsetplan.GroupPosition, error)
}

// Groups carries the positions, kinds and configs of groups.
type Groups Link

// Access carries ACLs and client quotas.
type Access Link

// Permission is an operation on a resource of the other cluster, with Kafka's names.
type Permission = aclplan.Permission

// Topic is a push, stored or planned.
type Topic struct {
	*meta.Push
	Local *meta.Topic
	// Compared says how far the target has the records. No group gets a later offset.
	Compared []meta.PushPart
	// Earlier has the positions that the target gets instead of the present ones. It may be nil.
	Earlier *Positions
	// Unwatched is that of offsetplan.GroupSides.
	Unwatched bool
	// given replaces the positions of the source, unless it is nil.
	given []offsetplan.GroupPosition
	// Translate replaces offsets below that by those of the target, if the push does not keep them.
	Translate func(context.Context, []meta.PushCommit) error
}

func (t *Topic) stage() pushplan.Stage   { return stored.StageOf(t.Push) }
func (t *Topic) method() pushplan.Method { return stored.MethodOf(t.Push) }

func targetNames(topics []*Topic) (names []string) {
	for _, t := range topics {
		names = append(names, t.Target.Name)
	}
	return names
}

// Configs returns the configs of this cluster that the target gets at the end, and says which others differ.
func Configs(img *meta.Image, rec *meta.Push, topic *meta.Topic, there map[string]string, include []string) (carried map[string]string, notes []string) {
	if !rec.Failback || there == nil {
		return configplan.CarriedConfigs(there, topic.Configs, include), nil
	}
	states := configplan.ConfigStates{Here: topic.Configs, There: there, Include: include, Own: rec.Merged().OwnConfigs}
	if stop := stored.AtStop(img, img.Mirrors[rec.Topic]); stop != nil {
		states.Then = stop.Configs
	}
	return configplan.MergeConfigs(states)
}
