package source

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/state/offsetplan"
)

// Client is what links use of Cluster. There is no other implementation, but tests can wrap it.
type Client interface {
	fetcher.Source
	Target

	Heard() Heard
	BrokerIDs() []int32
	ProbeBrokers(ctx context.Context, brokers []Broker) []Broker
	Unsupported(ctx context.Context, configs config.Described) (Unsupported, error)
	Age(ctx context.Context) (Age, error)
	Writes(ctx context.Context) (Writes, error)
	LacksController(ctx context.Context, patience time.Duration) (bool, error)
	Permissions(ctx context.Context, topics []string) (map[string]Permissions, error)

	Topics(ctx context.Context, names []string) ([]Topic, error)
	RecentTopics(within time.Duration) map[string]Topic
	TopicConfigs(ctx context.Context, names []string) (map[string]TopicConfigs, error)
	SomeTopicConfigs(ctx context.Context, names, configs []string) (map[string]TopicConfigs, error)
	TopicBytes(ctx context.Context) (map[string]int64, error)
	Conditions(ctx context.Context, topics []string) (map[string]Condition, error)
	RecentlySound(within time.Duration) map[string]Condition
	Ends(ctx context.Context, list []kafka.TopicPartition) []End
	LogEnds(ctx context.Context, list []kafka.TopicPartition) []End
	ListOffsets(ctx context.Context, list []kafka.TopicPartition, spec int64) []End

	Listed(kinds ...string) []string
	Unlisted(group string) bool
	KindOf(group string) string
	NewerGroups(ctx context.Context) (byType map[string][]string, _ error)
	LacksGroupProtocol(ctx context.Context, kind, group string) (bool, error)
	AllGroupConfigs(ctx context.Context, groups []string, matches func(string) bool) (map[string]TopicConfigs, error)
	Members(ctx context.Context, groups []string) (map[string]offsetplan.TargetGroup, error)
	WatchCommits(ctx context.Context, changed func(groups []string)) error
	ChangedShares(ctx context.Context) ([]string, error)

	ClientMetadata(ctx context.Context, topics []string) (*kmsg.MetadataResponse, error)
	Coordinator(ctx context.Context, kind int8, key string) (kmsg.MetadataResponseBroker, error)
	Producer(ctx context.Context, broker int32) (Producer, error)
	Call(ctx context.Context, rq *protocol.Request) ([]byte, error)
	Dedicate(ctx context.Context, address string) (*Dedicated, error)
}

var _ Client = (*Cluster)(nil)
