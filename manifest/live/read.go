// Package live reads the state of a cluster for package manifest, and carries out the steps of its plans, through rest/client.
package live

import (
	"context"
	"errors"
	"net/http"

	"github.com/hawserio/hawser/manifest"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// Read reads what a manifest is compared with: the sections that it has. Secrets are compared on the cluster.
func Read(ctx context.Context, c *client.Client, want manifest.Manifest) (manifest.Cluster, error) {
	have, err := readNames(ctx, c)
	if err != nil {
		return have, err
	}
	for _, t := range want.Topics {
		if state, is := have.Topics[t.Name]; is {
			if state.Configs, err = topicConfigs(ctx, c, t.Name); err != nil {
				return have, err
			}
			have.Topics[t.Name] = state
		}
	}
	for _, m := range want.Mirrors {
		if state, is := have.Mirrors[m.Topic]; is && len(m.Configs) > 0 {
			if state.Configs, err = topicConfigs(ctx, c, m.Topic); err != nil {
				return have, err
			}
			have.Mirrors[m.Topic] = state
		}
	}
	for _, l := range want.Links {
		if state, is := have.Links[l.Name]; is {
			if err := compareSecrets(ctx, c, l, state); err != nil {
				return have, err
			}
		}
	}
	if want.ACLs != nil {
		if have.ACLs, err = acls(ctx, c, true); err != nil {
			return have, err
		}
	}
	if want.Quotas != nil {
		have.Quotas, err = quotas(ctx, c)
	}
	return have, err
}

// ReadAll reads everything that a manifest can describe. A broker without an authorizer has no ACLs, which is no error here.
// It leaves out the ACLs that links have synced: an apply would bring back one that was revoked on the source.
func ReadAll(ctx context.Context, c *client.Client) (manifest.Cluster, error) {
	have, err := readNames(ctx, c)
	if err != nil {
		return have, err
	}
	for name, state := range have.Topics {
		if state.Configs, err = topicConfigs(ctx, c, name); err != nil {
			return have, err
		}
		have.Topics[name] = state
	}
	for name, state := range have.Mirrors {
		if state.Configs, err = topicConfigs(ctx, c, name); err != nil && !client.NotFound(err) {
			return have, err
		}
		have.Mirrors[name] = state
	}
	if have.ACLs, err = acls(ctx, c, false); refusedAsWrong(err) {
		have.ACLs, err = nil, nil
	}
	if err != nil {
		return have, err
	}
	have.Quotas, err = quotas(ctx, c)
	return have, err
}

// refusedAsWrong reports a 400. To a list without a filter it only says that the broker has no authorizer.
func refusedAsWrong(err error) bool {
	refused := new(client.Error)
	return errors.As(err, &refused) && refused.Status == http.StatusBadRequest
}

// readNames reads topics and mirror topics without their configs, and links with theirs.
func readNames(ctx context.Context, c *client.Client) (manifest.Cluster, error) {
	have := manifest.Cluster{Topics: map[string]manifest.TopicState{}, Links: map[string]manifest.LinkState{},
		Mirrors: map[string]manifest.MirrorState{}}
	topics, err := c.Topics(ctx)
	if err != nil {
		return have, err
	}
	for _, t := range topics {
		have.Topics[t.TopicName] = topicState(t)
	}
	links, err := c.Links(ctx)
	if err != nil {
		return have, err
	}
	for _, l := range links {
		if have.Links[l.LinkName], err = linkState(ctx, c, l); err != nil {
			return have, err
		}
	}
	mirrors, err := c.Mirrors(ctx, client.AnyLink, "")
	if err != nil {
		return have, err
	}
	for _, m := range mirrors {
		// A topic that was stopped on one link and is mirrored over another is in both lists.
		if old, twice := have.Mirrors[m.MirrorTopicName]; twice && old.Status != stopped {
			continue
		}
		have.Mirrors[m.MirrorTopicName] = mirrorState(m)
	}
	for name, m := range have.Mirrors {
		if m.Status != stopped {
			delete(have.Topics, name)
		}
	}
	return have, nil
}

const stopped = "STOPPED"

// quarantine is the prefix of the topics that a restore moves records to.
const quarantine = "hawser.cut."

func topicState(t api.Topic) manifest.TopicState {
	return manifest.TopicState{Partitions: t.PartitionsCount, ReplicationFactor: t.ReplicationFactor,
		Internal: t.IsInternal || len(t.TopicName) > len(quarantine) && t.TopicName[:len(quarantine)] == quarantine}
}

func mirrorState(m api.Mirror) manifest.MirrorState {
	return manifest.MirrorState{Link: m.LinkName, SourceTopic: m.SourceTopicName, Status: m.MirrorStatus, StateMs: m.StateTimeMs,
		Message: m.MirrorTopicErrorMessage}
}

func linkState(ctx context.Context, c *client.Client, l api.Link) (manifest.LinkState, error) {
	state := manifest.LinkState{Configs: map[string]manifest.Config{}}
	if l.RemoteClusterID != nil {
		state.ClusterID = *l.RemoteClusterID
	}
	configs, err := c.LinkConfigs(ctx, l.LinkName)
	if err != nil {
		return state, err
	}
	for _, cfg := range configs {
		state.Configs[cfg.Name] = config(cfg.Value, !cfg.IsDefault && !manifest.OwnConfig(cfg.Name), cfg.IsReadOnly, cfg.IsSensitive)
	}
	// A cluster stores link.prefix under its other name. It is not Set, so that an export has the prefix once.
	prefix := state.Configs["cluster.link.prefix"]
	prefix.Set = false
	state.Configs["link.prefix"] = prefix
	state.Status, err = Status(ctx, c, l.LinkName)
	return state, err
}

func config(value *string, set, fixed, secret bool) manifest.Config {
	c := manifest.Config{Set: set, Fixed: fixed, Secret: secret, HasValue: value != nil}
	if value != nil {
		c.Value = *value
	}
	return c
}

func topicConfigs(ctx context.Context, c *client.Client, topic string) (map[string]manifest.Config, error) {
	configs, err := c.TopicConfigs(ctx, topic)
	have := map[string]manifest.Config{}
	for _, cfg := range configs {
		have[cfg.Name] = config(cfg.Value, cfg.Source == api.SourceTopic, cfg.IsReadOnly, cfg.IsSensitive)
	}
	return have, err
}

// compareSecrets has the cluster say which of the wanted secrets are not those that it has.
func compareSecrets(ctx context.Context, c *client.Client, want manifest.Link, have manifest.LinkState) error {
	var changes []api.AlterConfig
	for name, value := range want.Configs {
		if have.Configs[name].Secret {
			changes = append(changes, api.AlterConfig{Name: name, Value: &value})
		}
	}
	if len(changes) == 0 {
		return nil
	}
	differing, err := c.CompareLinkConfigs(ctx, want.Name, changes)
	if refusedAsWrong(err) {
		// The secrets do not fit the other configs, which may change too, as with a new key store. The change itself is checked as a whole.
		differing, err = nil, nil
		for _, change := range changes {
			differing = append(differing, change.Name)
		}
	}
	for _, name := range differing {
		state := have.Configs[name]
		state.Differs = true
		have.Configs[name] = state
	}
	return err
}

func acls(ctx context.Context, c *client.Client, withSynced bool) ([]api.CreateACLRequest, error) {
	found, err := c.ACLs(ctx, api.CreateACLRequest{})
	if err != nil {
		return nil, err
	}
	rules := []api.CreateACLRequest{}
	for _, a := range found {
		if a.SyncedByLink && !withSynced {
			continue
		}
		rules = append(rules, api.CreateACLRequest{ResourceType: a.ResourceType, ResourceName: a.ResourceName, PatternType: a.PatternType,
			Principal: a.Principal, Host: a.Host, Operation: a.Operation, Permission: a.Permission})
	}
	return rules, nil
}

func quotas(ctx context.Context, c *client.Client) ([]manifest.Quota, error) {
	found, err := c.Quotas(ctx)
	if err != nil {
		return nil, err
	}
	list := []manifest.Quota{}
	for _, q := range found {
		if q.SyncedByLink {
			continue // the link manages it
		}
		list = append(list, manifest.Quota{User: q.User, ClientID: q.ClientID, IP: q.IP, Limits: q.Limits})
	}
	return list, nil
}

// unlessAbsent returns nil if a request failed because the cluster lacks what it was about, and otherwise its error. A server of another
// cluster answers 404 to everything: then nothing is known, and the error is what it says.
func unlessAbsent(ctx context.Context, c *client.Client, failed error) error {
	if !client.NotFound(failed) {
		return failed
	}
	_, err := c.Cluster(ctx)
	return err
}

// Topic reads one topic; nil where there is none. A mirror topic is none until it is stopped.
func Topic(ctx context.Context, c *client.Client, name string) (*manifest.TopicState, error) {
	t, err := c.Topic(ctx, name)
	if err != nil {
		return nil, unlessAbsent(ctx, c, err)
	}
	state := topicState(t)
	state.Configs, err = topicConfigs(ctx, c, name)
	return &state, err
}

// Link reads one link; nil where there is none. The secrets of want are compared with its own.
func Link(ctx context.Context, c *client.Client, want manifest.Link) (*manifest.LinkState, error) {
	l, err := c.Link(ctx, want.Name)
	if err != nil {
		return nil, unlessAbsent(ctx, c, err)
	}
	state, err := linkState(ctx, c, l)
	if err != nil {
		return nil, err
	}
	return &state, compareSecrets(ctx, c, want, state)
}

// Mirror reads one mirror topic with its configs; nil where the link has none of that name.
func Mirror(ctx context.Context, c *client.Client, link, topic string) (*manifest.MirrorState, error) {
	m, err := c.Mirror(ctx, link, topic)
	if err != nil {
		return nil, unlessAbsent(ctx, c, err)
	}
	state := mirrorState(m)
	if state.Configs, err = topicConfigs(ctx, c, topic); client.NotFound(err) {
		err = nil // a stopped mirror topic stays listed after its topic was deleted
	}
	return &state, err
}
