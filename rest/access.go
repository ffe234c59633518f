package rest

import "net/http"

// Access authenticates clients and checks their permissions, with the same ACLs as for Kafka clients.
type Access interface {
	// Login returns the principal that sent the request. An error with the code SaslAuthenticationFailed becomes status 401,
	// and the client gets its message.
	Login(r *http.Request) (principal string, err error)
	// Allowed reports whether the principal may do op on the resource.
	Allowed(r *http.Request, principal string, op Operation, res Resource) bool
}

// Operation is an ACL operation, by Kafka's name.
type Operation string

// The operations that the REST API checks.
const (
	Alter           Operation = "ALTER"
	AlterConfigs    Operation = "ALTER_CONFIGS"
	Create          Operation = "CREATE"
	Delete          Operation = "DELETE"
	Describe        Operation = "DESCRIBE"
	DescribeConfigs Operation = "DESCRIBE_CONFIGS"
	Read            Operation = "READ"
	Write           Operation = "WRITE"
)

// Resource is the object of an operation.
type Resource struct {
	Type string // CLUSTER, TOPIC, GROUP
	Name string // empty for the cluster
}

func topicResource(name string) Resource { return Resource{"TOPIC", name} }
func groupResource(name string) Resource { return Resource{"GROUP", name} }

// right is a permission that a route needs. The path has the name of the resource.
type right struct {
	op       Operation
	resource string // CLUSTER, TOPIC, GROUP
}

// Permissions of routes. For topics in a request body, the handler checks the permissions on each topic.
var (
	open             []right
	describeCluster  = []right{{Describe, "CLUSTER"}}
	alterCluster     = []right{{Alter, "CLUSTER"}}
	verifyMirrors    = []right{{Alter, "CLUSTER"}, {Describe, "CLUSTER"}}
	createMirrors    = []right{{Alter, "CLUSTER"}, {AlterConfigs, "CLUSTER"}}
	readBrokers      = []right{{DescribeConfigs, "CLUSTER"}}
	skipRecords      = []right{{AlterConfigs, "CLUSTER"}, {Delete, "TOPIC"}}
	writeBrokers     = []right{{AlterConfigs, "CLUSTER"}}
	describeTopic    = []right{{Describe, "TOPIC"}}
	alterTopic       = []right{{Alter, "TOPIC"}}
	deleteTopicRight = []right{{Delete, "TOPIC"}}
	readTopicConfig  = []right{{DescribeConfigs, "TOPIC"}}
	writeTopicConfig = []right{{AlterConfigs, "TOPIC"}}
	writeTopic       = []right{{Write, "TOPIC"}}
	readTopic        = []right{{Read, "TOPIC"}}
	describeGroup    = []right{{Describe, "GROUP"}}
	readGroup        = []right{{Read, "GROUP"}}
	readGroupConfig  = []right{{DescribeConfigs, "GROUP"}}
	writeGroupConfig = []right{{AlterConfigs, "GROUP"}}
	deleteGroupRight = []right{{Delete, "GROUP"}}
)

// identify finds out who has sent the request, and what is closed to that caller. access can be nil.
func (c *call) identify(access Access) error {
	principal := anonymous
	isOwner, err := c.isOfOwner(c.r)
	if isOwner {
		principal = ownerPrincipal
	} else if err == nil && access != nil {
		principal, err = access.Login(c.r)
	}
	if err != nil {
		return unauthenticated(err)
	}
	c.principal = principal
	hasCertificate := access == nil && c.r.TLS != nil && len(c.r.TLS.VerifiedChains) > 0
	if c.Closed != nil && principal == anonymous && !hasCertificate {
		c.closed = c.Closed()
	}
	return nil
}

// login authenticates the client and checks the permissions of the route.
func (c *call) login(rt route) error {
	if err := c.identify(c.Access); err != nil {
		return err
	}
	if err := c.checkClosed(rt.path); err != nil {
		return err
	}
	for _, need := range rt.needs {
		res := Resource{Type: need.resource}
		switch need.resource {
		case "TOPIC":
			res.Name = c.r.PathValue("topic_name")
		case "GROUP":
			res.Name = c.r.PathValue("consumer_group_id")
		}
		if err := c.allow(need.op, res); err != nil {
			return err
		}
	}
	return nil
}

// allow returns an error that names the missing ACL if the caller does not have the permission.
func (c *call) allow(op Operation, res Resource) error {
	switch {
	case !c.hasACL(c.Access, op, res):
		return forbidden(c.principal, op, res)
	case c.isClosed(op, res):
		return errClosed(res)
	}
	return nil
}

func (c *call) allowed(op Operation, res Resource) bool {
	return c.hasACL(c.Access, op, res) && !c.isClosed(op, res)
}

func (c *call) hasACL(access Access, op Operation, res Resource) bool {
	return access == nil || c.principal == ownerPrincipal || access.Allowed(c.r, c.principal, op, res)
}

// seesTopic reports whether the answers about a link may name one of its topics. Whoever may alter the cluster could grant that permission anyway.
func (c *call) seesTopic(name string) bool {
	if c.administers == nil {
		c.administers = new(c.hasACL(c.Access, Alter, Resource{Type: "CLUSTER"}))
	}
	return *c.administers || c.hasACL(c.Access, Describe, topicResource(name))
}

// checkSeesMirror is for the routes of one mirror topic.
func (c *call) checkSeesMirror() error {
	if name := c.r.PathValue("mirror_topic_name"); !c.seesTopic(name) {
		return forbidden(c.principal, Describe, topicResource(name))
	}
	return nil
}

// mayDoAll reports whether no permission needs to be checked.
func (c *call) mayDoAll() bool {
	return (c.Access == nil || c.principal == ownerPrincipal) && !c.closed.Any()
}

// isUnlimited reports whether no ACL limits the caller.
func (c *call) isUnlimited() bool {
	return c.principal == ownerPrincipal || c.IsSuperUser == nil || c.IsSuperUser(c.principal)
}
