// Package manifest describes the topics, links, mirror topics, ACLs and client quotas that a cluster should have. It reads and
// writes that description as YAML, compares it with what a cluster has, and plans the steps between them. The command line, the
// Terraform provider and the Kubernetes operator use it. It does no I/O: package manifest/live talks to the cluster.
package manifest

import (
	"cmp"
	"math"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/hawserio/hawser/rest/api"
)

// Manifest is the desired state. A nil section is not managed: nothing of its kind is compared or deleted.
type Manifest struct {
	Topics  []Topic  `yaml:"topics,omitempty"`
	Links   []Link   `yaml:"links,omitempty"`
	Mirrors []Mirror `yaml:"mirrors,omitempty"`
	ACLs    []ACL    `yaml:"acls,omitempty"`
	Quotas  []Quota  `yaml:"quotas,omitempty"`
}

// Topic is a regular topic. A zero count or factor means the broker's default, and is not compared.
type Topic struct {
	Name              string  `yaml:"name"`
	Partitions        int32   `yaml:"partitions,omitempty"`
	ReplicationFactor int32   `yaml:"replication_factor,omitempty"`
	Configs           Configs `yaml:"configs,omitempty"`
}

// Link is a link to another cluster.
type Link struct {
	Name      string `yaml:"name"`
	ClusterID string `yaml:"cluster_id,omitempty"` // expected id of the other cluster; empty accepts any
	Purpose   string `yaml:"purpose,omitempty"`    // standby, migration or sharing
	Live      Side   `yaml:"live,omitempty"`       // empty: not managed
	// LiveFrom is the mark that the link had when Live was chosen. Only its present mark lets Live move it.
	LiveFrom string `yaml:"live_from,omitempty"`
	// AllowUnfenced lets Live fail over from a source that cannot be fenced.
	AllowUnfenced bool    `yaml:"allow_unfenced,omitempty"`
	Configs       Configs `yaml:"configs,omitempty"`

	held   bool            // its move is blocked, and left out of the plan
	hidden map[string]bool // configs whose value came from a reference, and is not shown
}

// Mirror is a mirror topic.
type Mirror struct {
	Topic       string  `yaml:"topic"`
	Link        string  `yaml:"link"`
	SourceTopic string  `yaml:"source_topic,omitempty"` // empty: the topic's name without the link's prefix
	Status      Status  `yaml:"status,omitempty"`       // empty: active
	StopWith    Stop    `yaml:"stop_with,omitempty"`    // empty: promote
	StartWith   Start   `yaml:"start_with,omitempty"`   // empty: create
	Configs     Configs `yaml:"configs,omitempty"`
	// LiveFrom is the mark of the failover that a failback ends.
	LiveFrom string `yaml:"live_from,omitempty"`
	// TranslateOffsets and NoLock are the options of a failback.
	TranslateOffsets bool `yaml:"translate_offsets,omitempty"`
	NoLock           bool `yaml:"no_lock,omitempty"`
}

// Status is what a mirror topic should do.
type Status string

// The statuses.
const (
	Active  Status = "active"
	Paused  Status = "paused"
	Stopped Status = "stopped" // a regular topic that accepts writes
)

// Stop is how a mirror topic becomes a regular topic.
type Stop string

// The ways to stop.
const (
	Promote  Stop = "promote"  // waits until everything is copied; the source must be reachable
	Failover Stop = "failover" // at once, whatever is missing
	Reverse  Stop = "reverse"  // swaps the roles: the source topic becomes the mirror of this one
)

// Start is how an existing regular topic becomes a mirror topic.
type Start string

// The ways to start.
const (
	Create   Start = "create"   // only as a new topic
	Restore  Start = "restore"  // truncates what the source does not have, then mirrors
	Failback Start = "failback" // copies the new records to the source, then mirrors
	Follow   Start = "reverse"  // waits for a reversal that the other cluster starts
)

// ACL allows or denies operations of a principal on a resource.
type ACL struct {
	Principal    string   `yaml:"principal"`
	ResourceType string   `yaml:"resource_type"`
	ResourceName string   `yaml:"resource_name,omitempty"` // empty only for CLUSTER
	PatternType  string   `yaml:"pattern_type,omitempty"`  // empty: LITERAL
	Operations   []string `yaml:"operations"`
	Permission   string   `yaml:"permission,omitempty"` // empty: ALLOW
	Host         string   `yaml:"host,omitempty"`       // empty: *
}

// Quota limits a user, a client id, both together, or an IP address. <default> means all without their own quota.
type Quota struct {
	User     string `yaml:"user,omitempty"`
	ClientID string `yaml:"client_id,omitempty"`
	IP       string `yaml:"ip,omitempty"`
	Limits   Limits `yaml:"limits"`
}

// Limits are limits with Kafka's names, for example producer_byte_rate.
type Limits map[string]float64

// UnmarshalYAML also accepts numbers in quotes, as templates write them.
func (l *Limits) UnmarshalYAML(node *yaml.Node) error {
	var read map[string]limit
	if err := node.Decode(&read); err != nil {
		return err
	}
	*l = Limits{}
	for name, value := range read {
		(*l)[name] = float64(value)
	}
	return nil
}

type limit float64

// UnmarshalYAML implements yaml.Unmarshaler.
func (l *limit) UnmarshalYAML(node *yaml.Node) error {
	if n, err := strconv.ParseFloat(node.Value, 64); node.Tag == "!!str" && err == nil && !math.IsNaN(n) && !math.IsInf(n, 0) {
		*l = limit(n)
		return nil
	}
	return node.Decode((*float64)(l))
}

// MarshalYAML writes 1048576, not 1.048576e+06.
func (l Limits) MarshalYAML() (any, error) {
	node := &yaml.Node{Kind: yaml.MappingNode}
	for _, name := range sorted(l) {
		node.Content = append(node.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: name},
			&yaml.Node{Kind: yaml.ScalarNode, Value: number(l[name])})
	}
	return node, nil
}

func (q Quota) entity() api.QuotaEntity {
	return api.QuotaEntity{User: q.User, ClientID: q.ClientID, IP: q.IP}
}

func (q Quota) name() string {
	var parts []string
	for _, part := range []struct{ kind, name string }{{"user", q.User}, {"client", q.ClientID}, {"IP", q.IP}} {
		if part.name != "" {
			parts = append(parts, part.kind+" "+part.name)
		}
	}
	return strings.Join(parts, ", ")
}

// rules returns one ACL for each operation, as a cluster stores them.
func (a ACL) rules() []api.CreateACLRequest {
	var rules []api.CreateACLRequest
	for _, operation := range a.Operations {
		rules = append(rules, api.CreateACLRequest{
			ResourceType: strings.ToUpper(a.ResourceType), ResourceName: a.resource(), PatternType: upperOr(a.PatternType, "LITERAL"),
			Principal: a.Principal, Host: cmp.Or(a.Host, "*"), Operation: strings.ToUpper(operation), Permission: upperOr(a.Permission, "ALLOW"),
		})
	}
	return rules
}

// clusterResource is the only valid name for a resource of the type CLUSTER.
const clusterResource = "kafka-cluster"

func (a ACL) resource() string {
	if strings.EqualFold(a.ResourceType, "CLUSTER") {
		return cmp.Or(a.ResourceName, clusterResource)
	}
	return a.ResourceName
}

func upperOr(text, otherwise string) string { return strings.ToUpper(cmp.Or(text, otherwise)) }
