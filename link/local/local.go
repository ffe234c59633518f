// Package local declares what links use of this cluster: its metadata, partitions, groups and transactions, and its other brokers. The parts
// of a link and the simulator share this one definition.
package local

import (
	"context"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/share"
	"github.com/hawserio/hawser/txn"
)

// Broker is this cluster, as the parts of all links use it.
type Broker struct {
	Metadata     Metadata
	Partitions   Partitions
	Groups       Groups
	Shares       Shares       // nil for none
	Streams      Streams      // the same
	Transactions Transactions // this cluster's own; nil for none
	OpenTopic    func(ctx context.Context, id kafka.TopicID) error
	// Sinks returns what the transaction coordinator knows of Flink's sinks; nil for none.
	Sinks func() (apps.Sinks, error)
	// DeleteTopic deletes a topic that a link has created for its own use.
	DeleteTopic func(ctx context.Context, id kafka.TopicID) error
	// CreatesAtOnce is how many mirror topics the storage should get at the same time. 0 means a few.
	CreatesAtOnce int
	// ConfigsChanged applies a topic's stored configs to its open partitions; nil for none.
	ConfigsChanged func(id kafka.TopicID)
	// TopicConfigs returns the values of a topic with these configs, with the defaults of this broker; nil if those are unknown.
	TopicConfigs func(set map[string]string) config.Values
	Events       event.Sink
	Logger       *slog.Logger
	Now          func() time.Time
	NewID        func() kafka.TopicID // for a topic that is made
	// Clusters names both clusters of a link; nil if they have no names. Use ClustersOf.
	Clusters func(link *meta.Link) api.LinkClusters
	// Audit gets what a link does without a command; nil for none.
	Audit func(...event.AuditEntry)
	// Cluster is the brokers that share the partitions. It is nil if this broker has all of them. Partitions, Groups and Transactions are
	// only those of this broker: package leaders reaches all.
	Cluster Cluster
	// InOrder and AwaitMove let the simulator repeat a schedule. With InOrder, brokers are called and new partitions begin one after the
	// other. AwaitMove replaces the pause before a call is repeated because of a move. An error ends the repetitions.
	InOrder   bool
	AwaitMove func() error
}

// ClustersOf returns the names and addresses of both clusters of a link.
func (b *Broker) ClustersOf(link *meta.Link) api.LinkClusters {
	if b.Clusters == nil {
		return api.LinkClusters{}
	}
	return b.Clusters(link)
}

// UpdateMirrors changes mirror records; see stored.Update.
func (b *Broker) UpdateMirrors(ctx context.Context, ids []kafka.TopicID, change func(img *meta.Image, rec *meta.Mirror) bool) error {
	return stored.Update(ctx, b.Metadata, b.Events, ids, change)
}

// AuditACLs writes to the audit log that a link has changed ACLs.
func (b *Broker) AuditACLs(verb, link string, acls []aclplan.ACL) {
	if b.Audit == nil || len(acls) == 0 {
		return
	}
	entry := event.AuditEntry{Verb: verb, Link: link}
	for _, a := range acls {
		entry.ACLs = append(entry.ACLs, event.ACLText(a.Permission, a.Principal, a.Host, a.Operation, a.ResourceType, a.Resource, a.PatternType))
	}
	b.Audit(entry)
}

// Metadata is what links use of meta.Meta.
type Metadata interface {
	Image() *meta.Image
	Update(ctx context.Context, decide func(*meta.Image) ([]meta.Change, error)) error
	Watch(ctx context.Context, fn func(old, new *meta.Image))
	RequireUpgraded(ctx context.Context) error
}

// Partitions is what links use of partition.Owner.
type Partitions interface {
	// Mirror finds an open partition. It returns nil if the partition is not here.
	Mirror(id kafka.PartitionID) MirrorPartition
	// Turnover rises whenever a partition is opened, replaced or closed.
	Turnover() uint64
	StopMirrors(ctx context.Context, topics []kafka.TopicID, link string) error
	Freeze(ctx context.Context, topic kafka.TopicID, change string) ([]kafka.Offset, error)
	Refreeze(ctx context.Context, topic kafka.TopicID, from, to string) error
	Unfreeze(ctx context.Context, topic kafka.TopicID, change string) error
	FrozenBecomeMirror(ctx context.Context, topic kafka.TopicID, change, source string, cuts []kafka.Offset) error
	History(id kafka.PartitionID, below kafka.Offset) (partition.History, error)
	CopyTail(ctx context.Context, from, to kafka.PartitionID, first, end kafka.Offset) error
	Tail(id kafka.PartitionID, from kafka.Offset) int64
	Room(bytes int64) error
	FitsBesideBuffers(bytes int64) bool
	FitsOnVolume(bytes int64) bool
	BufferUse() partition.BufferUse
	OpenCopy(id kafka.PartitionID, copied kafka.TopicID, entry meta.Partition) error
	SalvageInto(ctx context.Context, id kafka.PartitionID, copied kafka.TopicID, below kafka.Offset) (batches int, err error)
	SwapCopy(ctx context.Context, id kafka.PartitionID, copied kafka.TopicID) error
	DropCopy(ctx context.Context, topic, copied kafka.TopicID, partitions int32) error
}

// Transactions is what links use of txn.Coordinator.
type Transactions interface {
	Holding(topic string) []txn.Open
	AbortOn(ctx context.Context, topic string) (aborted int, err error)
}

// MirrorPartition is what links use of partition.Partition.
type MirrorPartition interface {
	fetcher.Target
	Err() error // why it is offline, nil if it works
	BecomeMirror(ctx context.Context, start kafka.Offset) error
	Producers() []partition.Producer
	Verifiable
}

// Verifiable is what a verification reads of a mirror partition.
type Verifiable interface {
	Batches(from kafka.Offset) (batch.Batches, error)
	CleanedTo() kafka.Offset
}

// Groups is what links use of group.Coordinator.
type Groups interface {
	CommitSynced(ctx context.Context, group string, offsets []group.Synced, live func(kafka.TopicPartition) bool) (written int, err error)
	Renew(group string, offsets []group.Synced)
	Clamp(ctx context.Context, topic string, ends []kafka.Offset) (lowered int, err error)
	Committed(topic string) map[string][]group.Synced
	Undecided(topic string) (groups []string)
}

// Shares is what links use of share.Store, which has the states of this broker's share groups, and of share.States.
type Shares interface {
	OnTopics(topics []string) map[string][]share.Position
	Put(ctx context.Context, group string, list []share.Position, live func(kafka.TopicPartition) bool) (written int, err error)
	Clamp(ctx context.Context, topic string, ends []kafka.Offset) (lowered int, err error)
	Claim(ctx context.Context, group string) error
	Remove(ctx context.Context, group string, topics []string) error
	Home(group string) kafka.TopicPartition
	Uses() map[string]share.Use
	Rebase(ctx context.Context, group string, list []share.Own) error
}

// StoredShares implements Shares.
type StoredShares struct {
	*share.Store
	States *share.States
}

// Claim implements Shares.
func (s StoredShares) Claim(ctx context.Context, group string) error {
	return s.States.Claim(ctx, group)
}

// Remove implements Shares.
func (s StoredShares) Remove(ctx context.Context, group string, topics []string) error {
	return s.States.Remove(ctx, group, topics)
}

// Home implements Shares.
func (s StoredShares) Home(group string) kafka.TopicPartition { return s.States.Home(group) }

// Streams is what links use of group.Coordinator for streams groups, and to see what clients do in groups.
type Streams interface {
	Ensure(ctx context.Context, group string, kind group.Kind) error
	Topology(group string) *kmsg.StreamsGroupHeartbeatRequestTopology
	Dismiss(link kafka.TopicID) (threads int)
	Readers(link kafka.TopicID) []group.Reader
	InUse(names []string) []string
	Uses(names []string) map[string]group.Use
	Rebase(ctx context.Context, group string, list []group.Own, live func(kafka.TopicPartition) bool) error
	DropSynced(ctx context.Context, group string, list []group.Synced, live func(kafka.TopicPartition) bool) error
}

// Owned is a partition.Owner as links use it. Without it, a missing partition would be an interface that is not nil.
type Owned struct{ *partition.Owner }

// Mirror implements Partitions. A partition that was just closed for another broker is not offline: it is not here.
func (o Owned) Mirror(id kafka.PartitionID) MirrorPartition {
	if p := o.Get(id); p != nil && kafka.CodeOf(p.Err()) != kafka.NotLeaderForPartition {
		return p
	}
	return nil
}

var (
	_ Metadata        = (*meta.Meta)(nil)
	_ Partitions      = Owned{}
	_ MirrorPartition = (*partition.Partition)(nil)
	_ Groups          = (*group.Coordinator)(nil)
	_ Transactions    = (*txn.Coordinator)(nil)
)

// MayListAccess reports whether a link has a reason to use stored.ListAlso, and all brokers can read the result.
func (b *Broker) MayListAccess(ctx context.Context, link kafka.TopicID) bool {
	return stored.HasNeighbor(b.Metadata.Image(), link) && b.Metadata.RequireUpgraded(ctx) == nil
}
