package source

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/topicplan"
)

// Target is what pushes and failbacks use of Cluster. It is the only way in which hawser changes another cluster. Each change can be repeated.
type Target interface {
	Brokers
	Lister
	BrokerConfigs(ctx context.Context, brokers []Broker) (config.Described, error)
	Probe(ctx context.Context) (Probe, error)
	// Partition connects to the leader of a partition until ctx ends. It refuses a topic with another ID, unless id is zero. refresh makes it ask
	// for the leader again.
	Partition(ctx context.Context, tp kafka.TopicPartition, id kafka.TopicID, refresh bool) (Partition, error)

	// Topics returns the topics with these names, or all for nil.
	Topics(ctx context.Context, names []string) ([]Topic, error)
	Describe(ctx context.Context, topics []string) (map[string]pushplan.Target, error)
	// Copies lists the brokers that have a log of a topic: the leaders, then a follower of each partition, and so on.
	Copies(ctx context.Context, topic string) ([]fetcher.Leaders, error)
	// Denied lists the operations on the cluster that the principal may not perform, as far as the cluster tells.
	Denied(ctx context.Context) ([]string, error)
	// Principal returns the name under which the cluster knows these credentials, or "" if it does not tell.
	Principal(ctx context.Context) (string, error)
	// HasCleaner is log.cleaner.enable, or true if the principal may not read it.
	HasCleaner(ctx context.Context) bool
	// ProducerExpiration is producer.id.expiration.ms, or Kafka's default if the principal may not read it.
	ProducerExpiration(ctx context.Context) time.Duration
	CreateTopic(ctx context.Context, name string, partitions int32, replicas int16, configs map[string]string) error
	// CreateTopics returns the errors of single topics.
	CreateTopics(ctx context.Context, topics map[string]configplan.NewTopic) (map[string]error, error)
	DeleteTopic(ctx context.Context, name string, id kafka.TopicID) error
	Widen(ctx context.Context, name string, partitions int32) error
	// Configure sets configs, by topic. A nil value removes the config. It returns the errors of single topics.
	Configure(ctx context.Context, configs map[string]map[string]*string) (map[string]error, error)

	// TryTopics and TryConfigs return what the cluster would refuse, by topic. TryWrites says why it would refuse records, or markers. None of
	// them changes anything.
	TryTopics(ctx context.Context, topics map[string]configplan.NewTopic) (map[string]error, error)
	TryConfigs(ctx context.Context, configs map[string]map[string]*string) (map[string]error, error)
	TryWrites(ctx context.Context, markers bool) (whyNot string, _ error)
	// PreviewTopics returns the replicas and configs that topics would get. It leaves out those that the cluster refuses, or says nothing about.
	PreviewTopics(ctx context.Context, topics map[string]configplan.NewTopic) (map[string]pushplan.Target, error)
	// TopicDefaults returns the values that topics inherit, as far as the principal may read the configs of a broker.
	TopicDefaults(ctx context.Context) (map[string]string, error)

	ACLs(ctx context.Context) ([]aclplan.ACL, error)
	CreateACLs(ctx context.Context, list []aclplan.ACL) error
	DeleteACLs(ctx context.Context, list []aclplan.ACL) error
	// LacksNetworks reports whether one of some ACLs has a network as its host, and the cluster is not known to match that.
	LacksNetworks(ctx context.Context, list []aclplan.ACL) (bool, error)
	// Unanswered counts the requests to controllers and coordinators whose response was lost. The client repeats them without an error, but the
	// first copy can still take effect.
	Unanswered() int64
	Quotas(ctx context.Context) (aclplan.Quotas, error)
	AlterQuotas(ctx context.Context, limits aclplan.Quotas) error
	ScramUsers(ctx context.Context) (map[string][]string, error)
	// Settled reports whether every broker has these topic configs, and has the ACLs that are true in acls but not the others.
	Settled(ctx context.Context, configs map[string]map[string]*string, acls map[aclplan.ACL]bool) (bool, error)

	Groups(ctx context.Context) ([]string, error)
	GroupOffsets(ctx context.Context, groups []string, topics []string) (map[string]GroupOffsets, error)
	DescribeGroups(ctx context.Context, groups []string) (map[string]offsetplan.TargetGroup, error)
	// Commit commits offsets for a group without members. ids has the IDs of their topics. After an error, it can have committed some of them.
	Commit(ctx context.Context, group string, offsets []offsetplan.Commit, ids map[string]kafka.TopicID) error
	// Recommit is Commit for offsets that were read from this cluster. They keep their leader epochs.
	Recommit(ctx context.Context, group string, read GroupOffsets, ids map[string]kafka.TopicID) error
	// JoinedGroups lists the consumer groups that have or have had members, sorted. After an error, it can lack some.
	JoinedGroups(ctx context.Context) ([]string, error)
	// DeleteGroup deletes a group with all its offsets. Kafka refuses that while it has members.
	DeleteGroup(ctx context.Context, group string) error
	// DeleteOffsets deletes offsets of a group. Kafka refuses that for the topics that its members read.
	DeleteOffsets(ctx context.Context, group string, partitions []kafka.TopicPartition) error
	// DeleteShares deletes the state of a share group without members on the whole topics of some partitions.
	DeleteShares(ctx context.Context, group string, partitions []kafka.TopicPartition) error
	// RemoveMembers ends the sessions of the members of classic groups. Those that still run join again.
	RemoveMembers(ctx context.Context, groups []string) error
	// OtherGroups describes all share groups and streams groups.
	OtherGroups(ctx context.Context) (map[string]offsetplan.TargetGroup, error)
	GroupSupport(ctx context.Context) (offsetplan.GroupSupport, error)
	// Shares is GroupOffsets for share groups.
	Shares(ctx context.Context, groups, topics []string) (map[string]Shares, error)
	// SetShares gives a share group without members these states on the topic with this ID, and creates it if it is missing. The states have
	// only finished ranges. exact is that of offsetplan.GroupSupport. It returns how many finished offsets the group may get again.
	SetShares(ctx context.Context, group string, id kafka.TopicID, list []offsetplan.Share, exact bool) (repeated int64, _ error)
	// CreateStreamsGroup makes a missing or empty classic group a streams group. Kafka refuses later members with another topology.
	CreateStreamsGroup(ctx context.Context, group string, topology *kmsg.StreamsGroupHeartbeatRequestTopology) error
	// GroupConfigs and ConfigureGroups have an error for each group.
	GroupConfigs(ctx context.Context, groups []string) (map[string]TopicConfigs, error)
	ConfigureGroups(ctx context.Context, configs map[string]map[string]*string, validateOnly bool) (map[string]error, error)
	Close()
}

var _ Target = (*Cluster)(nil)

// refusal is the error for an error code in the response to a change. It is nil for the codes that say that the change is made already.
func refusal(code int16, text *string, what string, done ...kafka.ErrorCode) error {
	if code == 0 || slices.Contains(done, kafka.ErrorCode(code)) {
		return nil
	}
	return kafka.Errorf(kafka.ErrorCode(code), "the other cluster refuses to %s: %.300s", what, cmp.Or(kafka.OrEmpty(text), "it gave no reason"))
}

// denied lists the operations that are missing in a set of authorized operations.
func denied(authorized int32) (names []string) {
	for op := kmsg.ACLOperationRead; op <= kmsg.ACLOperationAlterConfigs && authorized != math.MinInt32; op++ {
		if authorized&(1<<uint(op)) == 0 {
			names = append(names, op.String())
		}
	}
	return names
}

// Describe implements Target.
func (c *Cluster) Describe(ctx context.Context, topics []string) (map[string]pushplan.Target, error) {
	all := make(map[string]pushplan.Target, len(topics))
	var unread error
	for some := range slices.Chunk(topics, configsAsked) {
		resp, err := c.askAny(ctx, func() kmsg.Request { return metadataWithOperations(some) })
		if err != nil {
			return nil, err
		}
		c.learn(resp.(*kmsg.MetadataResponse))
		var readable []string
		for _, t := range resp.(*kmsg.MetadataResponse).Topics {
			name := kafka.OrEmpty(t.Topic)
			switch code := kafka.ErrorCode(t.ErrorCode); {
			case code == kafka.UnknownTopicOrPartition:
				if t.AuthorizedOperations != 0 { // whoever learns this may at least describe it
					all[name] = pushplan.Target{DeniedIfCreated: denied(t.AuthorizedOperations)}
				}
			case code == kafka.TopicAuthorizationFailed:
				all[name] = pushplan.Target{Denied: denied(0)}
			case code != kafka.None || len(t.Partitions) == 0 || len(t.Partitions) > partitionsMax:
				return nil, answered(int16(cmp.Or(code, kafka.LeaderNotAvailable)), "topic '%s'", name)
			default:
				all[name] = pushplan.Target{Exists: true, ID: t.TopicID, Partitions: int32(len(t.Partitions)),
					Replicas: int16(len(t.Partitions[0].Replicas)), Denied: denied(t.AuthorizedOperations)}
				c.refreshLeaders(&t)
				readable = append(readable, name)
			}
		}
		configs, err := c.TopicConfigs(ctx, readable)
		if err != nil {
			return nil, err
		}
		for _, name := range readable {
			t, read := all[name], configs[name]
			if read.Err != nil && !slices.Contains(t.Denied, string(DescribeConfigs)) {
				t.Unread = read.Err
				unread = cmp.Or(unread, read.Err)
			}
			t.Configs, t.Set = read.Values, read.Set
			all[name] = t
		}
	}
	if unread != nil {
		return nil, &unreadConfigsError{error: unread, found: all}
	}
	return all, nil
}

// Denied implements Target.
func (c *Cluster) Denied(ctx context.Context) ([]string, error) {
	resp, err := c.askAny(ctx, func() kmsg.Request {
		rq := kmsg.NewPtrDescribeClusterRequest()
		rq.IncludeClusterAuthorizedOperations = true
		return rq
	})
	if err != nil {
		return nil, err
	}
	answer := resp.(*kmsg.DescribeClusterResponse)
	return denied(answer.ClusterAuthorizedOperations), refusal(answer.ErrorCode, answer.ErrorMessage, "describe itself")
}

// ProducerExpiration implements Target.
func (c *Cluster) ProducerExpiration(ctx context.Context) time.Duration {
	const name, kafkaDefault = "producer.id.expiration.ms", 24 * time.Hour
	r, _ := c.brokerConfigs(ctx, name) // with an error, it has no value
	if ms, err := strconv.ParseInt(readConfigs(r).Values[name], 10, 32); err == nil {
		return time.Duration(ms) * time.Millisecond
	}
	return kafkaDefault
}

// HasCleaner implements Target.
func (c *Cluster) HasCleaner(ctx context.Context) bool {
	const name = "log.cleaner.enable"
	r, _ := c.brokerConfigs(ctx, name) // with an error, it has no value
	return readConfigs(r).Values[name] != "false"
}

// brokerConfigs describes some configs of one broker.
func (c *Cluster) brokerConfigs(ctx context.Context, names ...string) (none kmsg.DescribeConfigsResponseResource, _ error) {
	brokers := c.BrokerIDs()
	if len(brokers) == 0 {
		return none, kafka.Errorf(kafka.BrokerNotAvailable, "no broker of the other cluster is known yet")
	}
	resp, err := c.askBroker(ctx, brokers[0], &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(brokers[0])), ConfigNames: names}}})
	if err != nil {
		return none, err
	}
	for _, r := range resp.(*kmsg.DescribeConfigsResponse).Resources {
		return r, answered(r.ErrorCode, "the configs of broker %d", brokers[0])
	}
	return none, nil
}

func (c *Cluster) timeoutMillis() int32 { return int32(c.cfg.RequestTimeout.Milliseconds()) }

// CreateTopic implements Target.
func (c *Cluster) CreateTopic(ctx context.Context, name string, partitions int32, replicas int16, configs map[string]string) error {
	failed, err := c.CreateTopics(ctx, map[string]configplan.NewTopic{name: {Partitions: partitions, Replicas: replicas, Configs: configs}})
	return cmp.Or(err, failed[name])
}

// CreateTopics implements Target.
func (c *Cluster) CreateTopics(ctx context.Context, topics map[string]configplan.NewTopic) (map[string]error, error) {
	return c.createTopics(ctx, topics, false)
}

func (c *Cluster) createTopics(ctx context.Context, topics map[string]configplan.NewTopic, validateOnly bool) (map[string]error, error) {
	answers, err := c.askToCreate(ctx, topics, validateOnly)
	return refusedTopics(answers), err
}

func refusedTopics(answers []kmsg.CreateTopicsResponseTopic) map[string]error {
	failed := map[string]error{}
	for _, t := range answers {
		if kafka.ErrorCode(t.ErrorCode) == kafka.ThrottlingQuotaExceeded {
			t.ErrorMessage = kmsg.StringPtr("the quota controller_mutation_rate is used up for now. Wait, or raise it for hawser's user")
		}
		if err := refusal(t.ErrorCode, t.ErrorMessage, "create topic '"+t.Topic+"'", kafka.TopicAlreadyExists); err != nil {
			failed[t.Topic] = err
		}
	}
	return failed
}

func (c *Cluster) askToCreate(ctx context.Context, topics map[string]configplan.NewTopic, validateOnly bool) (answers []kmsg.CreateTopicsResponseTopic, _ error) {
	for _, some := range creationRequests(topics) {
		rq := &kmsg.CreateTopicsRequest{TimeoutMillis: c.timeoutMillis(), ValidateOnly: validateOnly}
		for _, name := range some {
			topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: topics[name].Partitions, ReplicationFactor: topics[name].Replicas}
			for key, value := range topics[name].Configs {
				topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
			}
			rq.Topics = append(rq.Topics, topic)
		}
		resp, err := change[*kmsg.CreateTopicsResponse](ctx, c, rq)
		if err != nil {
			return nil, err
		}
		answers = append(answers, resp.Topics...)
	}
	return answers, nil
}

// creationRequests returns the names for each request. Kafka refuses one that needs more than 10,000 records of metadata.
func creationRequests(topics map[string]configplan.NewTopic) (requests [][]string) {
	const recordsMost = 2000
	records := 0
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		needs := 1 + int(topics[name].Partitions) + len(topics[name].Configs)
		if len(requests) == 0 || records+needs > recordsMost {
			requests, records = append(requests, nil), 0
		}
		requests[len(requests)-1] = append(requests[len(requests)-1], name)
		records += needs
	}
	return requests
}

// DeleteTopic implements Target. It names the topic by its ID, so a late request cannot delete its successor.
func (c *Cluster) DeleteTopic(ctx context.Context, name string, id kafka.TopicID) error {
	if err := topicplan.MayChange(name); err != nil {
		return err
	}
	if id.IsZero() {
		return kafka.Errorf(kafka.UnsupportedVersion, "topic '%s' has no ID, so it cannot be deleted safely. That needs Kafka 2.8 or later", name)
	}
	resp, err := change[*kmsg.DeleteTopicsResponse](ctx, c, &kmsg.DeleteTopicsRequest{Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: id}},
		TimeoutMillis: c.timeoutMillis()})
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		err = cmp.Or(err, refusal(t.ErrorCode, t.ErrorMessage, "delete topic '"+name+"'", kafka.UnknownTopicID, kafka.UnknownTopicOrPartition))
	}
	return err
}

// Widen implements Target.
func (c *Cluster) Widen(ctx context.Context, name string, partitions int32) error {
	if err := topicplan.MayChange(name); err != nil {
		return err
	}
	resp, err := change[*kmsg.CreatePartitionsResponse](ctx, c, &kmsg.CreatePartitionsRequest{TimeoutMillis: c.timeoutMillis(),
		Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: name, Count: partitions}}})
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		err = cmp.Or(err, refusal(t.ErrorCode, t.ErrorMessage, "add partitions to topic '"+name+"'", kafka.InvalidPartitions))
	}
	return err
}

// Configure implements Target. The configs of one topic change together.
func (c *Cluster) Configure(ctx context.Context, configs map[string]map[string]*string) (map[string]error, error) {
	return c.configure(ctx, configs, false)
}

func (c *Cluster) configure(ctx context.Context, configs map[string]map[string]*string, validateOnly bool) (map[string]error, error) {
	return c.configureAll(ctx, kmsg.ConfigResourceTypeTopic, configs, validateOnly)
}

func (c *Cluster) configureAll(ctx context.Context, kind kmsg.ConfigResourceType, configs map[string]map[string]*string, validateOnly bool) (
	map[string]error, error) {
	failed := map[string]error{}
	for some := range slices.Chunk(slices.Sorted(maps.Keys(configs)), configsAsked) {
		rq := &kmsg.IncrementalAlterConfigsRequest{ValidateOnly: validateOnly}
		for _, topic := range some {
			resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: topic}
			for name, value := range configs[topic] {
				op := kmsg.IncrementalAlterConfigOpSet
				if value == nil {
					op = kmsg.IncrementalAlterConfigOpDelete
				}
				resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Op: op, Value: value})
			}
			rq.Resources = append(rq.Resources, resource)
			failed[topic] = c.errLacking("the changed configs of %s '%s'", resourceNoun(kind), topic)
		}
		resp, err := change[*kmsg.IncrementalAlterConfigsResponse](ctx, c, rq)
		if err != nil {
			return nil, err
		}
		for _, r := range resp.Resources {
			delete(failed, r.ResourceName)
			if err := refusal(r.ErrorCode, r.ErrorMessage, "change the configs of "+resourceNoun(kind)+" '"+r.ResourceName+"'"); err != nil {
				failed[r.ResourceName] = err
			}
		}
	}
	return failed, nil
}

// Settled implements Target. A change is acknowledged before every broker has applied it.
func (c *Cluster) Settled(ctx context.Context, configs map[string]map[string]*string, acls map[aclplan.ACL]bool) (bool, error) {
	if len(configs) == 0 && len(acls) == 0 {
		return true, nil
	}
	if _, err := c.metadata(ctx, []string{}); err != nil {
		return false, err
	}
	var differs atomic.Bool
	err := inParts(c.BrokerIDs(), 1, func(broker []int32) error {
		hasConfigs, configErr := c.hasConfigs(ctx, broker[0], configs)
		hasACLs, aclErr := c.hasACLs(ctx, broker[0], acls)
		if !hasConfigs || !hasACLs {
			differs.Store(true)
		}
		return errors.Join(configErr, aclErr)
	})
	return !differs.Load(), err
}

func (c *Cluster) hasConfigs(ctx context.Context, broker int32, configs map[string]map[string]*string) (bool, error) {
	for some := range slices.Chunk(slices.Collect(maps.Keys(configs)), configsAsked) {
		resp, err := c.askBroker(ctx, broker, describeTopicConfigs(some))
		if err != nil {
			return false, err
		}
		resources := resp.(*kmsg.DescribeConfigsResponse).Resources
		if len(resources) < len(some) {
			return false, c.errLacking("the configs of all topics")
		}
		for _, r := range resources {
			read := readConfigs(r)
			if read.Err != nil {
				return false, read.Err
			}
			for name, want := range configs[r.ResourceName] {
				if value, set := read.Set[name]; set != (want != nil) || set && value != *want {
					return false, nil
				}
			}
		}
	}
	return true, nil
}
