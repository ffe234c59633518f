package manifest

import (
	"strings"

	"github.com/hawserio/hawser/rest/api"
)

// Cluster is the current state of a cluster. It needs only the sections that the manifest manages.
type Cluster struct {
	Topics  map[string]TopicState  // without active mirror topics
	Links   map[string]LinkState   //
	Mirrors map[string]MirrorState // by name, including stopped ones
	ACLs    []api.CreateACLRequest
	Quotas  []Quota
}

// TopicState is an existing topic.
type TopicState struct {
	Partitions        int32
	ReplicationFactor int32
	Internal          bool // an internal topic, which is never deleted or exported
	Configs           map[string]Config
}

// LinkState is an existing link.
type LinkState struct {
	ClusterID string // of the other cluster, or empty if it was never reached
	Configs   map[string]Config
	Status    *api.LinkStatus // nil if the cluster cannot tell
}

// MirrorState is an existing mirror topic.
type MirrorState struct {
	Link, SourceTopic string
	Status            string // as in REST, for example PENDING_STOPPED
	StateMs           int64  // the Unix time in ms at which it got that status
	Message           string // the error, if it failed
	Configs           map[string]Config
}

func (s LinkState) on(name string) bool { return isTrue(s.Configs[name].Value) }

// isTrue reads a boolean config as a cluster does, which also accepts True and TRUE.
func isTrue(value string) bool { return strings.EqualFold(strings.TrimSpace(value), "true") }
