package broker

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/broker/topics"
	"github.com/hawserio/hawser/handler"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/meta"
)

// mirrors lets Kafka clients create, change and describe mirror topics. It implements handler.Mirrors with link.Links.
type mirrors struct{ b *Broker }

// Create implements handler.Mirrors.
func (m *mirrors) Create(ctx context.Context, spec handler.NewMirror) (*meta.Topic, error) {
	_, err := m.b.allLinks.CreateMirror(ctx, spec.Link, mirrorSpec(spec))
	if err != nil {
		return nil, kafkaError(err)
	}
	topic := m.b.topics.ByName(spec.Topic)
	if topic == nil {
		return nil, kafka.Errorf(kafka.UnknownTopicOrPartition, "Mirror topic '%s' was deleted immediately after it was created.", spec.Topic)
	}
	return topic, nil
}

// Validate implements handler.Mirrors.
func (m *mirrors) Validate(ctx context.Context, spec handler.NewMirror) (*meta.Topic, error) {
	topic, err := m.b.allLinks.ValidateMirror(ctx, spec.Link, mirrorSpec(spec))
	if err != nil {
		return nil, kafkaError(err)
	}
	return topic, nil
}

func mirrorSpec(spec handler.NewMirror) link.MirrorSpec {
	return link.MirrorSpec{
		SourceTopic:       spec.SourceTopic,
		MirrorTopic:       spec.Topic,
		ReplicationFactor: max(0, spec.ReplicationFactor),
		Configs:           spec.Configs,
	}
}

// verbs are the commands for admin clients, with their short names.
var verbs = map[string]link.Command{
	"promote":              {Verb: link.Promote},
	"failover":             {Verb: link.Failover},
	"pause":                {Verb: link.Pause},
	"resume":               {Verb: link.Resume},
	"reverse-and-start":    {Verb: link.ReverseAndStart},
	"reverse-and-pause":    {Verb: link.ReverseAndPause},
	"truncate-and-restore": {Verb: link.TruncateAndRestore},
}

// Command implements handler.Mirrors.
func (m *mirrors) Command(ctx context.Context, topic kafka.TopicID, command string) error {
	return m.give(ctx, topic, command, false)
}

// ValidateCommand implements handler.Mirrors.
func (m *mirrors) ValidateCommand(ctx context.Context, topic kafka.TopicID, command string) error {
	return m.give(ctx, topic, command, true)
}

func (m *mirrors) give(ctx context.Context, topic kafka.TopicID, command string, validateOnly bool) error {
	cmd, ok := verbs[command]
	if !ok {
		return kafka.Errorf(kafka.InvalidConfig, "%s=%s is not valid. Use one of %s", handler.MirrorCommandConfig, command,
			strings.Join(slices.Sorted(maps.Keys(verbs)), ", "))
	}
	info, live, ok := m.of(topic)
	if cmd.Verb == link.TruncateAndRestore && !live {
		return m.giveRestore(ctx, topic, info.Link, validateOnly)
	}
	if !ok {
		return kafka.Errorf(kafka.InvalidRequest, "The command %s needs a mirror topic, and this topic is not one.", command)
	}
	return m.giveOver(ctx, info.Link, cmd, info.Topic, validateOnly)
}

// giveRestore restores an ordinary topic over the link to the cluster that mirrored it. This is the link in its record, or the only
// bidirectional link that can restore it.
func (m *mirrors) giveRestore(ctx context.Context, topic kafka.TopicID, over string, validateOnly bool) error {
	known := m.b.topics.ByID(topic)
	if known == nil {
		return topics.ErrNoTopic
	}
	last := kafka.Errorf(kafka.InvalidRequest, "Topic '%s' cannot be restored, because this cluster has no bidirectional link. Create one on both clusters.", known.Name)
	// An admin client cannot confirm a number, so it may restore the live topic only if that removes nothing (rule T11).
	restore := link.Command{Verb: link.TruncateAndRestore, ConfirmTruncated: new(int64)}
	for _, info := range m.b.allLinks.List() {
		if info.Mode != "BIDIRECTIONAL" || over != "" && info.Name != over {
			continue
		}
		last = m.giveOver(ctx, info.Name, restore, known.Name, true)
		if last != nil {
			continue
		}
		if validateOnly {
			return nil
		}
		return m.giveOver(ctx, info.Name, restore, known.Name, false)
	}
	return last
}

func (m *mirrors) giveOver(ctx context.Context, over string, cmd link.Command, topic string, validateOnly bool) error {
	cmd.Topics, cmd.ValidateOnly = []string{topic}, validateOnly
	outcomes, err := m.b.allLinks.Command(ctx, over, cmd)
	if err != nil {
		return kafkaError(err)
	}
	for _, outcome := range outcomes {
		if outcome.Code != 0 {
			return kafka.Errorf(kafka.InvalidRequest, "%s", outcome.Text)
		}
	}
	return nil
}

func (m *mirrors) of(topic kafka.TopicID) (info link.MirrorInfo, live, ok bool) {
	known := m.b.topics.ByID(topic)
	if known == nil {
		return link.MirrorInfo{}, false, false
	}
	return m.b.links.MirrorOf(known.Name)
}

// entryDocs describes the configs of a mirror topic, by the last part of their names.
var entryDocs = map[string]string{
	"error":          "Error of the mirror topic, or NO_ERROR.",
	"lag":            "Lag in records of the partition with the highest lag.",
	"link":           "Cluster link of the mirror topic.",
	"lost.records":   "Records that the source deleted before they were mirrored.",
	"source.cluster": "Id of the source cluster.",
	"source.topic":   "Name of the source topic.",
	"state":          "Status of the mirror topic, as in REST.",
}

// Describe implements handler.Mirrors.
func (m *mirrors) Describe(topic kafka.TopicID) []handler.MirrorEntry {
	info, _, ok := m.of(topic)
	if !ok {
		return nil
	}
	var list []handler.MirrorEntry
	add := func(name, value string) {
		list = append(list, handler.MirrorEntry{Name: name, Value: value, Doc: entryDocs[strings.TrimPrefix(name, handler.MirrorConfigPrefix)]})
	}
	for _, e := range m.b.allLinks.EntriesOf(info.Link, info.Topic) {
		if e.Value != nil {
			add(e.Name, *e.Value)
		}
	}
	var lost int64
	for _, p := range info.Lags {
		lost += p.Lost
	}
	add(handler.MirrorConfigPrefix+"lost.records", strconv.FormatInt(lost, 10))
	slices.SortFunc(list, func(a, b handler.MirrorEntry) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// ReadOnly implements handler.Mirrors.
func (m *mirrors) ReadOnly(topic kafka.TopicID) error {
	info, live, ok := m.of(topic)
	if !ok || !live {
		return m.refuseQuarantine(topic)
	}
	return kafka.Errorf(kafka.InvalidRequest, "Topic '%s' is a read-only mirror topic of '%s' on link '%s'. Promote it or fail it over "+
		"first.", info.Topic, info.SourceTopic, info.Link)
}

// refuseQuarantine keeps users from changing a quarantine topic. It can have the only copy of its records, and a failback may still need them.
func (m *mirrors) refuseQuarantine(id kafka.TopicID) error {
	if topic := m.b.topics.ByID(id); topic != nil && meta.IsQuarantine(topic.Name) {
		return kafka.Errorf(kafka.InvalidRequest, "Topic '%s' is a quarantine topic. You can only read and delete it.", topic.Name)
	}
	return nil
}

// CheckConfigs implements handler.Mirrors.
func (m *mirrors) CheckConfigs(topic kafka.TopicID, names []string) error {
	info, live, ok := m.of(topic)
	if !ok || !live {
		return m.refuseQuarantine(topic)
	}
	return kafkaError(m.b.links.CheckConfigChange(info.Topic, names))
}

// ConfigsChanged implements handler.Mirrors. It has nothing to do: the topic already has the new configs, and the sync task changes
// only the configs that it manages.
func (m *mirrors) ConfigsChanged(context.Context, kafka.TopicID, []string) {}

// kafkaError adds the Kafka error code to the error of a command.
func kafkaError(err error) error {
	var failed *link.Error
	if !errors.As(err, &failed) {
		return err
	}
	code := map[link.Kind]kafka.ErrorCode{
		link.BadRequest:  kafka.InvalidRequest,
		link.NotFound:    kafka.UnknownTopicOrPartition,
		link.Exists:      kafka.TopicAlreadyExists,
		link.InUse:       kafka.InvalidRequest,
		link.WrongState:  kafka.InvalidRequest,
		link.Unreachable: kafka.BrokerNotAvailable,
		link.Forbidden:   kafka.ClusterAuthorizationFailed,
	}[failed.Kind]
	if code == kafka.None {
		code = kafka.UnknownServerError
	}
	return kafka.Errorf(code, "%s", failed.Error())
}
