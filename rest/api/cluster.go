package api

// Kinds of cluster and broker answers.
const (
	KindCluster     = "KafkaCluster"
	KindClusterList = "KafkaClusterList"
	KindBroker      = "KafkaBroker"
	KindBrokerList  = "KafkaBrokerList"
)

// Cluster is this cluster.
type Cluster struct {
	Kind                   string   `json:"kind"`
	Metadata               Metadata `json:"metadata"`
	ClusterID              string   `json:"cluster_id"`
	Controller             *Related `json:"controller"`
	ACLs                   Related  `json:"acls"`
	Brokers                Related  `json:"brokers"`
	BrokerConfigs          Related  `json:"broker_configs"`
	ConsumerGroups         Related  `json:"consumer_groups"`
	Topics                 Related  `json:"topics"`
	PartitionReassignments Related  `json:"partition_reassignments"`
	// AuthorizedOperations is what the caller may do with the cluster. It is set only if the request asks for it.
	AuthorizedOperations []string `json:"authorized_operations,omitzero"`
	// CreatesTopics comes with AuthorizedOperations. It says that the caller may create topics, at least under some names.
	CreatesTopics bool `json:"creates_topics,omitempty"`
}

// Broker is a broker, at the address it advertises.
type Broker struct {
	Kind              string   `json:"kind"`
	Metadata          Metadata `json:"metadata"`
	ClusterID         string   `json:"cluster_id"`
	BrokerID          int32    `json:"broker_id"`
	Host              *string  `json:"host"`
	Port              *int32   `json:"port"`
	Rack              *string  `json:"rack"`
	Configs           Related  `json:"configs"`
	PartitionReplicas Related  `json:"partition_replicas"`
	// State is RUNNING, STARTING, STOPPING, DRAINING, DRAINED or UNKNOWN. Partitions is how many the broker leads. Additions of hawser.
	State      string `json:"state,omitempty"`
	Version    string `json:"version,omitempty"`
	Partitions *int32 `json:"partitions,omitempty"`
}

// StalledHeader is set in responses while the broker cannot reach its etcd. Its value says what to do.
const StalledHeader = "Hawser-Stalled"

// Health is the answer of /health/live and /health/ready.
type Health struct {
	Status  string `json:"status"`            // "ok" or "not ready"
	Message string `json:"message,omitempty"` // what the broker waits for, or what fails although it is ready
	Restore string `json:"restore,omitempty"` // what waits or is kept after a restore
}
