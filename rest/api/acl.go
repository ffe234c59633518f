package api

// Kinds of ACL answers.
const (
	KindACL     = "KafkaAcl"
	KindACLList = "KafkaAclList"
)

// ACL is one ACL. Its values are Kafka's, in upper case, such as TOPIC, PREFIXED, READ or ALLOW.
type ACL struct {
	Kind         string   `json:"kind"`
	Metadata     Metadata `json:"metadata"`
	ClusterID    string   `json:"cluster_id"`
	ResourceType string   `json:"resource_type"`
	ResourceName string   `json:"resource_name"`
	PatternType  string   `json:"pattern_type"`
	Principal    string   `json:"principal"`
	Host         string   `json:"host"`
	Operation    string   `json:"operation"`
	Permission   string   `json:"permission"`
	SyncedByLink bool     `json:"synced_by_link,omitempty"` // the link removes it when its source does
}

// CreateACLRequest is the body of POST …/acls.
type CreateACLRequest struct {
	ResourceType string `json:"resource_type"`
	ResourceName string `json:"resource_name"`
	PatternType  string `json:"pattern_type"`
	Principal    string `json:"principal"`
	Host         string `json:"host"`
	Operation    string `json:"operation"`
	Permission   string `json:"permission"`
}

// CreateACLsRequest is the body of POST …/acls:batch.
type CreateACLsRequest struct {
	Data []CreateACLRequest `json:"data"`
}

// DeletedACLs is the response of DELETE …/acls.
type DeletedACLs struct {
	Data []ACL `json:"data"`
}
