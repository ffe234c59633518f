package handler

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/closed"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/meta"
)

// identify takes the client ID of a request, and finds out whether its sender has any credential.
func (c *call) identify(clientID *string) {
	hasPass := false
	c.from.ID = kafka.OrEmpty(clientID)
	if c.CheckPass != nil {
		c.from.ID, hasPass = c.CheckPass(c.from.ID)
	}
	c.isAnonymous = c.Closed != nil && c.from.Principal == Anonymous && !hasPass
}

// closedNow is asked for each check, because a request that waits can outlive the creation of a link.
func (c *call) closedNow() *closed.Set {
	if !c.isAnonymous {
		return nil
	}
	return c.Closed()
}

func (c *call) isClosed(op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool {
	return c.closedNow().Denies(op, kind, name)
}

func (c *call) hides(t *meta.Topic) bool { return c.closedNow().Hides(t.Name) }

// listedTopics is for the lists that need only a permission on the cluster.
func (c *call) listedTopics() []*meta.Topic {
	return slices.DeleteFunc(slices.Clone(c.Topics.All()), c.hides)
}

// hasClusterACL is clusterAllowed for a request that concerns only an open link, so that the closed ones do not matter.
func (c *call) hasClusterACL(op kmsg.ACLOperation) bool {
	return c.hasACL(op, kmsg.ACLResourceTypeCluster, clusterResource)
}

// mayListAccess is clusterAllowed for the lists of ACLs, users and quotas. Links copy those from their sources, and they have closed names.
func (c *call) mayListAccess(op kmsg.ACLOperation) bool {
	return !c.closedNow().Any() && c.clusterAllowed(op)
}

// asksClosedLink reports whether a request of another hawser or of an agent is about a closed link. Without the ID of a link, it gets answers
// about the link with its name, or about all links to the cluster that it claims to be.
func (c *call) asksClosedLink(rq *protocol.Request) bool {
	set := c.closedNow()
	if !set.Any() {
		return false
	}
	hello, err := protocol.DecodeHelloRequest(rq.Body)
	byName := rq.Ask.Key == protocol.Hello || rq.Ask.Key == protocol.DescribeSide
	listsCopies := rq.Ask.Key == protocol.DescribeMirrors || rq.Ask.Key == protocol.DescribeACLs
	return set.LinkID(rq.Link) || byName && err == nil && set.Link(hello.Link.Name) || listsCopies && set.LinkTo(rq.Caller)
}

var errClosedLink = kafka.Errorf(kafka.ClusterAuthorizationFailed, "The link stores a login, so requests about it need a login too. For an agent, "+
	"you can add "+Anonymous+" to the link's agent.principals instead. See 'Upgrade from 0.11' in CHANGELOG.md.")

// keepingTopicsClosed refuses an anonymous change of the broker config that opens topics. That also holds before the first link has a login,
// because an entry can open the topics of later links.
func (c *call) keepingTopicsClosed(change ConfigChange) ConfigChange {
	if c.closedNow() == nil {
		return change
	}
	return func(set map[string]string) (map[string]string, error) {
		before := set[config.AnonymousTopicsKey]
		wanted, err := change(set)
		if err == nil && wanted[config.AnonymousTopicsKey] != before {
			return nil, kafka.Errorf(kafka.ClusterAuthorizationFailed, "Only a client with a login can change %s. Use 'hawser config alter' "+
				"as hawser's system user.", config.AnonymousTopicsKey)
		}
		return wanted, err
	}
}
