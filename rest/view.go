package rest

import (
	"cmp"
	"maps"
	"net/http"
	"slices"

	"github.com/hawserio/hawser/link"
	linksettings "github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/rest/api"
)

// This file has what the console needs beside the resources of Kafka's REST API.

// sizedMax limits the topics whose sizes one request reads.
const sizedMax = 100

// operationsOn lists those of some operations that the caller may do with a resource. It returns nil unless the query asks for them.
func (c *call) operationsOn(res Resource, ops ...Operation) ([]string, error) {
	isAsked, err := c.queryBool("include_authorized_operations", false)
	if !isAsked {
		return nil, err
	}
	list := []string{}
	for _, op := range ops {
		if c.allowed(op, res) {
			list = append(list, string(op))
		}
	}
	return list, nil
}

// createsTopics reports whether there is any name under which the caller may create a topic.
func (c *call) createsTopics() bool {
	if c.allowed(Create, Resource{Type: "CLUSTER"}) {
		return true
	}
	examples, err := c.exampleResources()
	for res := range examples {
		if res.Type == "TOPIC" && c.allowed(Create, res) {
			return true
		}
	}
	return err != nil // the command itself will tell
}

// markDenied says of each action that the caller cannot run which permission is missing.
func (c *call) markDenied(view *api.LinkView) {
	mark := func(a *api.Action) {
		if err := c.mayRun(a); err != nil {
			a.Denied = err.Error()
		}
	}
	if view.Next != nil {
		mark(view.Next)
	}
	for i := range view.Offers {
		mark(&view.Offers[i])
	}
	for _, line := range view.Lines {
		for i := range line.Actions {
			mark(&line.Actions[i])
		}
	}
}

func (c *call) mayRun(a *api.Action) error {
	cluster := Resource{Type: "CLUSTER"}
	missing := c.allow(Alter, cluster)
	switch a.Name {
	case api.ActionShowTopics, api.ActionShowSettings:
		return nil
	case api.ActionAddTopics:
		return cmp.Or(missing, c.allow(AlterConfigs, cluster))
	case api.ActionCheck:
		if missing != nil {
			return c.allow(DescribeConfigs, cluster)
		}
	case api.ActionPromote, api.ActionResume:
		if !slices.ContainsFunc(a.Names, func(name string) bool { return !c.allowed(Alter, topicResource(name)) }) {
			return nil
		}
	}
	return missing
}

// previewLink validates a new link, and returns what it finds on its source.
func (c *call) previewLink(spec link.CreateSpec) error {
	if !spec.ValidateOnly || !spec.Validate {
		return badRequest("A preview connects to the source, and creates nothing. Set validate_only=true, and leave out validate_link.")
	}
	spec.ListTopics = c.allowed(AlterConfigs, Resource{Type: "CLUSTER"}) // as for the source topics of a link
	spec.PlanMove = true
	info, err := c.Links.Create(c.r.Context(), spec)
	if err != nil {
		return err
	}
	_, secrets := linksettings.Split(spec.Configs)
	return c.json(http.StatusOK, api.LinkPreview{SourceTopics: c.sourceTopicsJSON(spec.Name, info.SourceTopics),
		SecretConfigs: append([]string{}, slices.Sorted(maps.Keys(secrets))...), Warnings: append([]string{}, info.Warnings...), Move: info.Move})
}

func (c *call) sourceTopicsJSON(name string, topics []link.SourceTopic) []api.LinkSourceTopic {
	self := c.self("links", escape(name), "source-topics")
	out := []api.LinkSourceTopic{}
	for _, t := range topics {
		out = append(out, api.LinkSourceTopic{
			Kind: api.KindSourceTopic, Metadata: api.Metadata{Self: self}, LinkName: name,
			SourceTopicName: t.Name, MirrorTopicName: t.MirrorTopic, PartitionsCount: t.Partitions, IsInternal: t.Internal, Obstacle: t.Obstacle,
		})
	}
	return out
}

// listSizes lists some topics with their sizes. It leaves out those that are gone, or that the caller may not DESCRIBE.
func listSizes(c *call, names []string) error {
	if len(names) > sizedMax {
		return badRequest("The query parameter size_of has %d names. Ask for at most %d at a time.", len(names), sizedMax)
	}
	var out []api.Topic
	for _, name := range names {
		if !c.allowed(Describe, topicResource(name)) {
			continue
		}
		if topic, err := c.Topics.Topic(c.r.Context(), name); err == nil {
			one := c.topicJSON(topic)
			one.SizeBytes = sizeOf(topic)
			out = append(out, one)
		}
	}
	return list(c, api.KindTopicList, c.self("topics"), out)
}

// sizeOf returns nil if the size of a partition is unknown.
func sizeOf(topic Topic) *int64 {
	var size int64
	for _, p := range topic.Partitions {
		if p.Log == nil {
			return nil
		}
		size += p.Log.Bytes
	}
	return &size
}

// topicLags adds up lags that are sorted by topic.
func topicLags(lags []GroupLag) (out []api.TopicLag) {
	for _, lag := range lags {
		if len(out) == 0 || out[len(out)-1].TopicName != lag.Topic {
			out = append(out, api.TopicLag{TopicName: lag.Topic})
		}
		sum := &out[len(out)-1]
		sum.HasMembers = sum.HasMembers || lag.Member.ID != ""
		sum.SyncedByLink = cmp.Or(sum.SyncedByLink, lag.SyncedBy)
		if sum.Lag == lagUnknown || lag.Records() == lagUnknown {
			sum.Lag = lagUnknown
		} else {
			sum.Lag += lag.Records()
		}
	}
	return out
}
