package api

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/hawserio/hawser/internal/aclhost"
)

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
	Warning      string   `json:"warning,omitempty"`        // as CreateACLRequest.Mistake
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

// Mistake says why an ACL will not match what its author probably means, or returns "". Kafka accepts such an ACL, and so does hawser. But a DENY
// that matches nothing leaves its topics open.
func (a CreateACLRequest) Mistake() string {
	user, isUser := strings.CutPrefix(a.Principal, "User:")
	_, notAddress := netip.ParseAddr(a.Host)
	isAllNames := a.ResourceName == "*" && !strings.EqualFold(a.PatternType, "PREFIXED")
	switch {
	case !isUser:
		return fmt.Sprintf("The principal %s matches nobody, because the principal of every client starts with User:, in exactly this case.", a.Principal)
	case user != "*" && strings.HasSuffix(user, "*"):
		return fmt.Sprintf("The * in %s is no wildcard. Name each user, or use User:* for all users.", a.Principal)
	case a.Host != "*" && notAddress != nil && !aclhost.IsNetwork(a.Host):
		return fmt.Sprintf("The host %s matches no client, because an ACL compares IP addresses. Use an address, a network or *.", a.Host)
	case strings.Contains(a.ResourceName, "*") && !isAllNames:
		return fmt.Sprintf("The * in the name %s is no wildcard. For all names that start with a text, use a prefixed ACL without the *.", a.ResourceName)
	}
	return ""
}

// CreateACLsRequest is the body of POST …/acls:batch.
type CreateACLsRequest struct {
	Data []CreateACLRequest `json:"data"`
}

// DeletedACLs is the response of DELETE …/acls.
type DeletedACLs struct {
	Data []ACL `json:"data"`
}
