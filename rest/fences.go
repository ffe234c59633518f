package rest

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/hawserio/hawser/link/pushing/fence"
	"github.com/hawserio/hawser/rest/api"
)

// Fences is the fences of all links.
type Fences interface {
	Fence(ctx context.Context, link string, cmd fence.Command) ([]fence.Info, error)
	Fences(link string) ([]fence.Info, error)
	Footprint(link string) ([]api.FootprintItem, error)
}

func fenceCommand(lift bool) func(*call) error {
	return func(c *call) (err error) {
		var rq api.FenceRequest
		if err := c.body(&rq, bodyRequired); err != nil {
			return err
		}
		if err := c.meansAll("topic_names", len(rq.TopicNames) == 0, rq); err != nil {
			return err
		}
		cmd := fence.Command{Lift: lift, Topics: rq.TopicNames, Principal: rq.Principal}
		c.audited.topics = slices.Clone(rq.TopicNames[:min(len(rq.TopicNames), auditedMax)])
		if err := checkPrincipal(rq.Principal); err != nil {
			return err
		}
		if cmd.ValidateOnly, err = c.validateOnly(); err != nil {
			return err
		}
		if cmd.Configs, err = c.credentialsOf(c.linkName(), rq.Configs); err != nil {
			return err
		}
		infos, err := c.Links.Fence(c.r.Context(), c.linkName(), cmd)
		if err != nil {
			return err
		}
		c.audited.topics = nil
		for _, info := range infos[:min(len(infos), auditedMax)] {
			c.audited.topics = append(c.audited.topics, info.SourceTopic)
		}
		return c.fenceList(infos)
	}
}

// checkPrincipal checks the name of credentials on the other cluster. It can be empty.
func checkPrincipal(name string) error {
	if name != "" && !strings.Contains(name, ":") {
		return badRequest("The principal '%s' has no type. Use a name such as User:hawser.", name)
	}
	return nil
}

func listFences(c *call) error {
	infos, err := c.Links.Fences(c.linkName())
	if err != nil {
		return err
	}
	return c.fenceList(slices.DeleteFunc(slices.Clone(infos), func(f fence.Info) bool { return !c.seesTopic(cmp.Or(f.Topic, f.SourceTopic)) }))
}

func listFootprint(c *call) error {
	items, err := c.Links.Footprint(c.linkName())
	if err != nil {
		return err
	}
	items = slices.DeleteFunc(items, func(one api.FootprintItem) bool {
		return one.SourceTopicName != "" && !c.seesTopic(one.SourceTopicName)
	})
	return list(c, api.KindFootprintList, c.self("links", escape(c.linkName()), "footprint"), items)
}

func (c *call) fenceList(infos []fence.Info) error {
	out := make([]api.Fence, len(infos))
	for i, info := range infos {
		out[i] = api.Fence{TopicName: info.Topic, SourceTopicName: info.SourceTopic, State: string(info.State), LockedOut: []string{}, ACLs: []string{},
			WaitingFor: problemJSON(info.Problem), Warnings: info.Warnings}
		for _, a := range info.ACLs {
			out[i].ACLs = append(out[i].ACLs, a.String())
			if a.Shuts("") {
				out[i].LockedOut = append(out[i].LockedOut, a.Principal)
			}
		}
	}
	return list(c, api.KindFenceList, c.self("links", escape(c.linkName()), "fences"), out)
}
