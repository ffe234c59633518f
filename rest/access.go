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

// login authenticates the client and checks the permissions of the route.
func (c *call) login(needs []right) error {
	if c.Access == nil {
		return nil
	}
	principal, err := c.Access.Login(c.r)
	if err != nil {
		return unauthenticated(err)
	}
	c.principal = principal
	for _, need := range needs {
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
	if c.allowed(op, res) {
		return nil
	}
	return forbidden(c.principal, op, res)
}

func (c *call) allowed(op Operation, res Resource) bool {
	return c.Access == nil || c.Access.Allowed(c.r, c.principal, op, res)
}
