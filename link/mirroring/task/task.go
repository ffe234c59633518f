// Package task implements and runs the tasks of a link: the sync of topic configs and partitions, of committed offsets, ACLs, quotas and schemas, and the
// creation of mirror topics. It also syncs configs and offsets once more before a topic becomes writable. All this is done once for a link, so
// in a cluster one broker does it.
package task

import (
	"context"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/topicplan"
)

// Names of the tasks in the REST API.
const (
	TopicConfigsSync   = "TopicConfigsSync"
	ConsumerOffsetSync = "ConsumerOffsetSync"
	AutoCreateMirror   = "AutoCreateMirror"
	ACLSync            = "AclSync"
	QuotaSync          = "QuotaSync"
	SchemaSync         = "SchemaSync"
)

// States of a task in the REST API.
const (
	StateUnknown         = "UNKNOWN"
	StateActive          = "ACTIVE"
	StateInError         = "IN_ERROR"
	StateNotConfigured   = "NOT_CONFIGURED"
	StateLinkFailed      = "LINK_FAILED"
	StateLinkUnavailable = "LINK_UNAVAILABLE"
	StateLinkPaused      = "LINK_PAUSED"
	StateFailedOver      = "FAILED_OVER"
)

// Source is the source cluster. Errors of a single topic or group are in the result, and all other errors are returned.
type Source = source.Client

// Mirror is a mirror topic that follows its source.
type Mirror struct {
	ID         kafka.TopicID
	Topic      string
	Source     string
	SourceID   kafka.TopicID
	Partitions int32
	Configs    map[string]string // the configs that are set on it. Do not change them
	// Copied and Overrides are as in configplan.AddedConfigs.
	Copied, Overrides map[string]string
}

// ConfigChange has the configs to set on a mirror topic.
type ConfigChange struct {
	Mirror Mirror
	Set    map[string]string
}

// Here is this cluster. Calls for mirror topics that have stopped meanwhile change nothing and return nil.
type Here interface {
	// Mirrors returns the mirror topics of the link that follow their sources.
	Mirrors() []Mirror
	// CheckConfig returns an error if this cluster does not accept the value of a topic config.
	CheckConfig(name, value string) error
	SetConfigs(ctx context.Context, changes []ConfigChange) error
	Widen(ctx context.Context, m Mirror, partitions int32) error
	// Bounds returns the current offsets of the partitions of mirror topics. The error says why some are missing.
	Bounds(ctx context.Context, mirrors []Mirror) (Bounds, error)
	// Committed returns the committed offsets of some groups on this cluster.
	Committed(ctx context.Context, groups []string) map[string]map[kafka.TopicPartition]offsetplan.Commit
	// Commit writes the copied offsets of a group, except for mirrors that were stopped or changed since their bounds were read. It keeps the equal
	// ones from expiring. For a group with members, it returns kafka.NonEmptyGroup. It is called for several groups at the same time.
	Commit(ctx context.Context, group string, offsets offsetplan.OffsetPlan, bounds Bounds) (written int, err error)
	CreateMirror(ctx context.Context, source string) error
	// ACLs returns the ACLs that this link has copied, and all others.
	ACLs() (copied, others []aclplan.ACL)
	// ChangeACLs creates and removes ACLs in this order. Created ACLs are marked as this link's.
	ChangeACLs(ctx context.Context, changes []aclplan.ACLChange) error
	Names() Names
}

// Bounds has the offsets of mirror partitions.
type Bounds map[kafka.TopicPartition]offsetplan.Bound

// Names reports which topic names are in use on this cluster.
type Names interface {
	Taken(mirror, source string) topicplan.Taken
	Collides(mirror string) string
}

// Result is the result of a run.
type Result struct {
	Problems []mirror.Problem
	Changed  int // number of written records, for logs
	Err      error
	// RetryIn shortens the wait for the next run, because a part of this one has failed. It is 0 for the usual wait.
	RetryIn time.Duration
}

// problemsMax is the maximum number of problems that are kept from a run.
const problemsMax = 50

// bound limits a list of problems, and adds one that says so.
func bound(list []mirror.Problem) []mirror.Problem {
	if len(list) <= problemsMax {
		return list
	}
	return append(list[:problemsMax:problemsMax], mirror.Problem{Code: string(mirror.Suppressed), Text: "there are more errors than the list can show"})
}

// backoffMax limits the wait after runs that could not reach the source.
const backoffMax = 15 * time.Second

// wait returns how long to wait after a run, normally the period. After failures in a row, it doubles from one second on. It is then at least
// the period, but never above backoffMax. So a task with a long period soon notices that its source is back.
func wait(period time.Duration, failures int) time.Duration {
	if failures == 0 {
		return period
	}
	return max(backoff.Doubled(time.Second, backoffMax, failures-1), min(period, backoffMax))
}
