package create

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// ReadSource asks the source for all that a new mirror needs.
func (c *Mirrors) ReadSource(ctx context.Context, set settings.Settings, spec MirrorSpec, name string) (*Draft, error) {
	if err := configplan.CheckOverrides(spec.Configs, set.Configs.Include); err != nil {
		return nil, failure.OfRequest("%v.", err)
	}
	if err := config.Topic.Check(spec.Configs); err != nil {
		return nil, failure.OfRequest("%v", err)
	}
	src, err := c.Remote.Source()
	if err != nil {
		return nil, failure.OfSource("reach the source cluster", err)
	}
	if health := c.Remote.Health(); health.State == mirror.LinkFailed {
		return nil, &failure.Error{Kind: failure.Unreachable, Code: health.Problem.Code, Text: "The link cannot use its source: " + health.Problem.Text,
			Hint: mirror.Explain(mirror.Reason(health.Problem.Code)).Remedy}
	}
	topic, configs, err := askTopic(ctx, src, spec.SourceTopic)
	if err != nil {
		return nil, err
	}
	if spec.Auto { // a user can create the mirror topic first and grant READ afterwards
		if err := checkRead(ctx, src, spec.SourceTopic); err != nil {
			return nil, err
		}
	}
	if err := c.RefuseLoop(ctx, name, spec.SourceTopic, configs); err != nil {
		return nil, err
	}
	synced, skipped := configplan.Reconfigure(configplan.ConfigFacts{Source: configs, Mirror: nil, Include: set.Configs.Include, Check: checkConfig})
	for _, s := range skipped {
		if s.Vital {
			return nil, &failure.Error{Kind: failure.BadRequest, Code: string(mirror.PolicyViolation),
				Text: fmt.Sprintf("The source topic has %s=%s, which this cluster does not accept: %v.", s.Name, s.Value, s.Err)}
		}
		c.Broker.Logger.Warn("this cluster does not accept a config of the source topic", "link", c.Name, "topic", name, "config", s.Name, "error", s.Err)
	}
	if link := c.Broker.Metadata.Image().Links[c.ID]; spec.Auto && link != nil && link.Earlier != nil && topicplan.IsNew(link.Earlier.Digests, topic.Name, topic.ID) {
		set.StartSpec = "earliest"
	}
	beginning := stored.BeginningOf(c.Broker.Metadata.Image(), c.ID, topic.Name, topic.ID)
	if err := c.checkSeam(ctx, src, topic, configs, &beginning); err != nil {
		return nil, err
	}
	if beginning.Continues && beginning.Seam == nil {
		set.StartSpec = "earliest"
	}
	from := set.StartSpec
	if beginning.Seam != nil { // the spec still says which history the target was meant to have
		from = "earliest"
	}
	starts, err := askStarts(ctx, src, topic, from)
	if err != nil {
		return nil, err
	}
	replicas := spec.ReplicationFactor
	if replicas <= 0 {
		replicas = c.ReplicationFactor
	}
	id, now := kafka.NewTopicID(), c.Broker.Now().UnixMilli()
	made := &Draft{Starts: starts}
	made.Topic = &meta.Topic{ID: id, Name: name, Partitions: topic.Partitions, ReplicationFactor: replicas,
		Configs: merged(spec.Configs, synced), CreatedMs: now, ShownID: topic.Shown}
	made.Mirror = &meta.Mirror{
		Topic: id, Link: c.ID, SourceTopic: topic.Name, SourceTopicID: topic.ID, State: mirror.Active.String(), StateMs: now,
		StartSpec: set.StartSpec, Overrides: maps.Clone(spec.Configs), Ancestors: c.ancestors(ctx, topic.Name, topic.ID), AppearedMs: spec.AppearedMs,
	}
	isRecreated := !spec.Succeeds.IsZero() && spec.Succeeds != topic.ID
	made.Mirror.SawFirstEpoch = topic.IsYoung || spec.HasAppeared || isRecreated
	if configplan.Compacts(made.Topic.Configs["cleanup.policy"]) {
		made.Mirror.CaughtUpMs = now // the mirror topic misses later deletions if it does not fetch for too long (rule T3)
	}
	made.beginAt(beginning)
	return made, nil
}

// askTopic reads a source topic and its configs. If the topic does not exist, it retries for one second.
func askTopic(ctx context.Context, src source.Client, name string) (source.Topic, map[string]string, error) {
	for try := 1; ; try++ {
		topic, configs, err := readTopic(ctx, src, name)
		var told *failure.Error
		if err == nil || try == topicTries || !errors.As(err, &told) || told.Kind != failure.NotFound {
			return topic, configs, err
		}
		select {
		case <-ctx.Done():
			return topic, configs, err
		case <-time.After(startPause):
		}
	}
}

func readTopic(ctx context.Context, src source.Client, name string) (source.Topic, map[string]string, error) {
	list, err := src.Topics(ctx, []string{name})
	if err != nil {
		return source.Topic{}, nil, failure.OfSource("read the source topic", err)
	}
	topic := source.Topic{Name: name, Err: kafka.UnknownTopicError(name)}
	for _, one := range list {
		if one.Name == name {
			topic = one
		}
	}
	if topic.Err != nil {
		return topic, nil, topicError(name, "READ and DESCRIBE it", topic.Err)
	}
	configs, err := src.TopicConfigs(ctx, []string{name})
	if err != nil {
		return topic, nil, failure.OfSource("read the configs of the source topic", err)
	}
	answer := configs[name]
	if answer.Err != nil {
		return topic, nil, topicError(name, "DESCRIBE_CONFIGS of it", answer.Err)
	}
	return topic, answer.Values, nil
}

// checkRead returns an error if the link has no permission to read a source topic. No other request of a creation needs READ. The configs were
// just read, so a source that does not report DESCRIBE_CONFIGS either does not report permissions correctly.
func checkRead(ctx context.Context, src source.Client, name string) error {
	all, err := src.Permissions(ctx, []string{name})
	if err != nil {
		return failure.OfSource("read the permissions for the source topic", err)
	}
	if slices.Equal(all[name].Missing(source.Read, source.DescribeConfigs), []source.Permission{source.Read}) {
		return topicError(name, "READ it", kafka.TopicAuthorizationFailed)
	}
	return nil
}

// topicError turns the source's error for a topic into one for users.
func topicError(name, right string, err error) error {
	switch kafka.CodeOf(err) {
	case kafka.UnknownTopicOrPartition, kafka.UnknownTopicID:
		return &failure.Error{Kind: failure.NotFound, Code: string(mirror.UnknownTopicOrPartition), Text: "Topic '" + name +
			"' does not exist on the source cluster.",
			Hint: "Check the name, and that the link's principal has DESCRIBE on the topic.", Err: err}
	case kafka.TopicAuthorizationFailed, kafka.ClusterAuthorizationFailed:
		return &failure.Error{Kind: failure.Forbidden, Code: string(mirror.Authorization),
			Text: "Topic authorization failed on the source cluster for topic '" + name + "'.",
			Hint: "The link's principal needs permission to " + right + ".", Err: err}
	}
	return failure.OfSource("read the source topic '"+name+"'", err)
}

// askStarts finds the offset at which each partition's mirror begins.
func askStarts(ctx context.Context, src source.Client, topic source.Topic, text string) ([]kafka.Offset, error) {
	spec, err := settings.ParseStart(text)
	if err != nil {
		return nil, failure.OfRequest("%v.", err)
	}
	starts, err := startsOf(ctx, src, topic.Name, int(topic.Partitions), func(int) bool { return true }, spec)
	if err != nil {
		return nil, topicError(topic.Name, "READ and DESCRIBE it", err)
	}
	return starts, nil
}

// startsOf returns the start offset of each wanted partition, and NoOffset for the others. If all records are older than the requested time, it
// is the log end, as for a consumer.
func startsOf(ctx context.Context, src source.Client, topic string, partitions int, wanted func(int) bool, spec int64) ([]kafka.Offset, error) {
	var list []kafka.TopicPartition
	for p := range partitions {
		if wanted(p) {
			list = append(list, kafka.TopicPartition{Topic: topic, Partition: int32(p)})
		}
	}
	starts := slices.Repeat([]kafka.Offset{kafka.NoOffset}, partitions)
	if spec >= 0 { // the ends come first, or a record that arrives between both requests would be skipped
		if err := listStarts(ctx, src, list, settings.StartLatest, starts); err != nil {
			return nil, err
		}
	}
	return starts, listStarts(ctx, src, list, spec, starts)
}

// listStarts sets the starts that the source finds. It sends one request to each leader, because one for each partition would take longer than
// CommandMax on a far or busy source. It retries while a partition has no leader: metadata names that of a new topic before the broker is ready.
func listStarts(ctx context.Context, src source.Client, list []kafka.TopicPartition, spec int64, starts []kafka.Offset) error {
	for try := 1; len(list) > 0; try++ {
		var again []kafka.TopicPartition
		var failure error
		for _, answer := range src.ListOffsets(ctx, list, spec) {
			switch {
			case answer.Err == nil && answer.Offset == kafka.NoOffset: // all records are older
			case answer.Err == nil:
				starts[answer.TopicPartition.Partition] = answer.Offset
			case try == startTries || !kafka.CodeOf(answer.Err).Retriable():
				return answer.Err
			default:
				again, failure = append(again, answer.TopicPartition), answer.Err
			}
		}
		list = again
		if len(list) > 0 && !backoff.Sleep(ctx, startPause) {
			return failure
		}
	}
	return nil
}

// ancestors are the topics that a source topic was copied from. Apache Kafka is not asked.
func (c *Mirrors) ancestors(ctx context.Context, topic string, id kafka.TopicID) []meta.Ancestor {
	if c.Remote.IsForeign() {
		return nil
	}
	return c.Link.FetchAncestors(ctx, topic, id)
}

func checkConfig(name, value string) error { return config.Topic.Check(map[string]string{name: value}) }

// merged returns both sets of configs. Those in set win.
func merged(base, set map[string]string) map[string]string {
	out := make(map[string]string, len(base)+len(set))
	maps.Copy(out, base)
	maps.Copy(out, set)
	return out
}
