package rest

import (
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/rest/api"
)

// unnamed is a topic and a group that no ACL names. Only a user that may describe any name may describe this one.
const unnamed = "hawser.probe.none"

// restrictStatus leaves a user the names that it may describe.
func (c *call) restrictStatus(status *api.LinkStatus) {
	if reader, isRestricted := c.restrictedReader(); isRestricted {
		explain.Restrict(status, reader)
	}
}

// restrictedReader says which names the caller may see, unless it may see all. With ALTER on the cluster, it could grant itself all of them.
func (c *call) restrictedReader() (_ explain.Reader, isRestricted bool) {
	cluster := Resource{Type: "CLUSTER"}
	describes := func(kind string) func(string) bool {
		return func(name string) bool { return c.allowed(Describe, Resource{Type: kind, Name: name}) }
	}
	reader := explain.Reader{Topic: describes("TOPIC"), Group: describes("GROUP"), Lacks: "DESCRIBE on all topics and groups"}
	switch {
	case c.allowed(Alter, cluster):
		return reader, false
	case !c.allowed(DescribeConfigs, cluster): // the causes name principals and quotas of the source, as the link's check does
		reader.Lacks = "DESCRIBE_CONFIGS on the cluster, and " + reader.Lacks
	case c.describesAll():
		return reader, false
	}
	return reader, true
}

// describesAll reports whether the caller may describe any topic and group, also one that only the source has. Only an ACL can make an exception.
func (c *call) describesAll() bool {
	if c.closed.Any() && !c.isOfOpenLink {
		return false
	}
	examples, err := c.exampleResources()
	for resource := range examples {
		if !c.allowed(Describe, resource) {
			return false
		}
	}
	return err == nil
}

// exampleResources has a topic or group for each name and prefix in the ACLs, and one that no ACL names. Any other one is treated like one of them.
func (c *call) exampleResources() (map[Resource]bool, error) {
	asked := map[Resource]bool{{Type: "TOPIC", Name: unnamed}: true, {Type: "GROUP", Name: unnamed}: true}
	if c.ACLs == nil {
		return asked, nil
	}
	acls, err := c.ACLs.ListACLs(c.r.Context(), ACL{})
	for _, a := range acls {
		if a.PatternType == "PREFIXED" {
			a.ResourceName += unnamed
		}
		if a.ResourceType == "TOPIC" || a.ResourceType == "GROUP" {
			asked[Resource{Type: a.ResourceType, Name: a.ResourceName}] = true
		}
	}
	return asked, err
}
