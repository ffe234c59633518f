package carry

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// What groups need on the target beside their positions: their kind and their configs. Both are set at the hand-over.

// viewKinds adds the topologies and configs of the groups of this cluster, and what the target supports. It sends no request if there are none.
func (r Groups) viewKinds(ctx context.Context, target source.Target, topics []*Topic, v *groupView, final bool) (err error) {
	var consuming, configured []string
	for _, t := range topics {
		if stored.OfMove(t.Push) { // only a client of this cluster can have given a group its topology
			continue
		}
		for _, c := range v.own[t] {
			consuming = append(consuming, c.Group)
		}
	}
	if final {
		if v.topologies, err = leaders.Topologies(ctx, r.Broker, distinct(consuming)); err != nil {
			r.Broker.Logger.Warn("cannot find the streams groups. The other cluster gets classic groups instead", "link", r.Name, "error", err)
		}
		v.configured = v.configuredFor(topics, v.configuredGroups())
	}
	for _, names := range v.configured {
		for _, name := range names {
			configured = append(configured, v.nameThere(name))
		}
	}
	if len(v.ownShares)+len(v.theirShares)+len(v.topologies)+len(configured) == 0 {
		return nil
	}
	if v.support, err = target.GroupSupport(ctx); err != nil || !v.support.Configs || len(configured) == 0 {
		return err
	}
	v.configs, err = target.GroupConfigs(ctx, distinct(configured))
	return err
}

func (v groupView) configuredGroups() []string {
	groups := stored.ConfiguredGroups(v.img, v.cluster)
	if move := v.img.Links[v.set.Push.Move]; move != nil {
		groups = distinct(append(groups, stored.ConfiguredGroups(v.img, move.RemoteClusterID)...))
	}
	return groups
}

// groupConfigs gives a move the values of its source, and none that a client has set on this cluster.
func (v groupView) groupConfigs(t *Topic, name string) offsetplan.GroupConfigs {
	g := stored.GroupConfigs(v.img, v.cluster, name, v.configs[v.nameThere(name)].Set)
	if move := v.img.Links[t.Merged().Move]; move != nil {
		g.Here = stored.GroupConfigs(v.img, move.RemoteClusterID, name, nil).Common
	}
	return g
}

// configuredFor gives each group with configs to the first topic that it reads. In the failback of a whole link, the first topic also gets
// the groups that read nothing yet. A failback that writes nothing changes no configs.
func (v groupView) configuredFor(topics []*Topic, groups []string) map[*Topic][]string {
	byTopic := map[*Topic][]string{}
	topics = slices.DeleteFunc(slices.Clone(topics), func(t *Topic) bool { return !t.method().Writes() })
	for _, name := range groups {
		i := slices.IndexFunc(topics, func(t *Topic) bool {
			return v.ownShares[t][name] != nil || slices.ContainsFunc(v.own[t], func(c meta.PushCommit) bool { return c.Group == name })
		})
		if i < 0 {
			i = slices.IndexFunc(topics, func(t *Topic) bool { return stored.PolicyOf(t.Push).Leads && !v.separate(t, name) })
		}
		if i >= 0 {
			byTopic[topics[i]] = append(byTopic[topics[i]], name)
		}
	}
	return byTopic
}

// planKinds decides which streams groups are created, and which configs change.
func (v groupView) planKinds(t *Topic, p *GroupPlan) {
	carries := func(name string) bool { return p.carries(v.nameThere(name)) && !slices.Contains(p.left, name) }
	p.streams, p.configs = map[string]*leaders.Topology{}, map[string]map[string]*string{}
	for name, topology := range v.topologies {
		switch group := v.nameThere(name); {
		case !carries(name) || v.described[group].Streams:
		case v.support.Streams:
			p.streams[group] = topology
		default:
			p.classic = append(p.classic, group)
		}
	}
	for _, name := range v.configured[t] {
		group := v.nameThere(name)
		g := v.groupConfigs(t, name)
		changes, conflicts := offsetplan.CarryGroupConfigs(g)
		switch err := v.configs[group].Err; {
		case t.Failback && v.separate(t, name) && !carries(name):
		case err != nil && maps.Equal(g.Here, g.Common): // nothing has changed here
		case kafka.CodeOf(err) == kafka.GroupAuthorizationFailed:
			p.Needed = append(p.Needed, Permission{Operation: "DESCRIBE_CONFIGS", ResourceType: "GROUP", Resource: group})
			p.noConfigs(group, "the principal may not read them")
		case err != nil:
			p.noConfigs(group, err.Error())
		case len(changes) > 0 && !v.support.Configs:
			p.noConfigs(group, "group configs need Kafka 4.0")
		default:
			if len(changes) > 0 {
				p.configs[group] = changes
			}
			for _, key := range conflicts {
				p.notes = append(p.notes, fmt.Sprintf("Conflict: %s of group '%s' is %s on this cluster, and %s on the other cluster, which keeps its value.",
					key, group, shownValue(g.Here[key]), shownValue(g.There[key])))
			}
		}
	}
}

func shownValue(value string) string { return cmp.Or(value, "not set") }

// carries reports whether a group of the target gets a position of this cluster.
func (p *GroupPlan) carries(group string) bool {
	return slices.ContainsFunc(p.carried, func(c meta.PushCommit) bool { return c.Group == group }) ||
		slices.ContainsFunc(p.ownShares, func(s ownShare) bool { return s.group == group })
}

func (p *GroupPlan) noConfigs(group, why string) {
	p.notes = append(p.notes, fmt.Sprintf("The other cluster does not get the configs of group '%s': %s. Set them there with kafka-configs.sh.",
		group, strings.TrimSuffix(why, ".")))
}

func configsText(changes map[string]*string) string {
	var list []string
	for _, key := range slices.Sorted(maps.Keys(changes)) {
		if value := changes[key]; value == nil {
			list = append(list, "no "+key)
		} else {
			list = append(list, key+"="+*value)
		}
	}
	return strings.Join(list, ", ")
}

// TryConfigs notes in a plan which configs of groups the target would refuse.
func (r Groups) TryConfigs(ctx context.Context, target source.Target, p *GroupPlan) error {
	return r.configureGroups(ctx, target, p, true)
}

// configureGroups changes the configs of groups on the target, or asks whether it could. A refused config does not keep a topic read-only.
func (r Groups) configureGroups(ctx context.Context, target source.Target, p *GroupPlan, validateOnly bool) error {
	if len(p.configs) == 0 {
		return nil
	}
	var failed map[string]error
	err := leaders.Change(ctx, r.Broker, func() (err error) {
		failed, err = target.ConfigureGroups(ctx, p.configs, validateOnly)
		return err
	})
	for _, group := range slices.Sorted(maps.Keys(failed)) {
		switch code := kafka.CodeOf(failed[group]); {
		case failed[group] == nil:
			continue
		case code.Retriable():
			return failed[group]
		case code == kafka.GroupAuthorizationFailed && validateOnly:
			p.Needed = append(p.Needed, Permission{Operation: "ALTER_CONFIGS", ResourceType: "GROUP", Resource: group})
		default:
			p.noConfigs(group, failed[group].Error())
		}
		delete(p.configs, group)
	}
	return err
}

// carryGroupConfigs is configureGroups, and then stores what both clusters have in common. So a later change on either of them is known as one.
func (r Groups) carryGroupConfigs(ctx context.Context, target source.Target, v groupView, t *Topic, p *GroupPlan) error {
	if err := r.configureGroups(ctx, target, p, false); err != nil {
		return err
	}
	for _, name := range v.configured[t] {
		group := v.nameThere(name)
		changes := p.configs[group]
		if len(changes) == 0 {
			continue
		}
		if r.Broker.Audit != nil {
			r.Broker.Audit(event.AuditEntry{Verb: "push-group-configs", Link: r.Name, Groups: []string{group}, Configs: slices.Sorted(maps.Keys(changes))})
		}
		common := v.groupConfigs(t, name).Carried(changes)
		err := r.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
			now := stored.GroupConfigs(img, v.cluster, name, nil)
			now.Common = common
			return stored.PutGroupConfigs(img, v.cluster, name, now), nil
		})
		if err != nil {
			return errcode.Local(fmt.Errorf("store the configs of group '%s': %w", name, err))
		}
	}
	return nil
}

// createStreamsGroups lets running applications follow: Kafka ends a member that finds no streams group. One that starts again creates it itself.
func (r Groups) createStreamsGroups(ctx context.Context, target source.Target, p *GroupPlan) error {
	for _, group := range slices.Sorted(maps.Keys(p.streams)) {
		topics := topicsOf(p.streams[group])
		found, err := target.Describe(ctx, topics)
		if err != nil {
			return err
		}
		// Kafka would create the missing internal topics, and their own failback would then find them.
		if slices.ContainsFunc(topics, func(name string) bool { return !found[name].Exists }) {
			p.classic = append(p.classic, group)
			continue
		}
		err = leaders.Change(ctx, r.Broker, func() error { return target.CreateStreamsGroup(ctx, group, p.streams[group]) })
		switch kafka.CodeOf(err) {
		case kafka.GroupIDNotFound, kafka.GroupAuthorizationFailed, kafka.TopicAuthorizationFailed, kafka.InvalidRequest, kafka.UnsupportedVersion,
			kafka.StreamsInvalidTopology, kafka.StreamsInvalidTopologyEpoch, kafka.StreamsTopologyFenced:
			p.classic = append(p.classic, group)
		default:
			if err != nil {
				return fmt.Errorf("create streams group '%s': %w", group, err)
			}
		}
	}
	return nil
}

func topicsOf(t *leaders.Topology) (topics []string) {
	for _, s := range t.Subtopologies {
		topics = slices.Concat(topics, s.SourceTopics, s.RepartitionSinkTopics)
		for _, internal := range slices.Concat(s.StateChangelogTopics, s.RepartitionSourceTopics) {
			topics = append(topics, internal.Topic)
		}
	}
	return distinct(topics)
}
