package rest

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
)

// GroupOffsets changes what consumer groups have committed.
type GroupOffsets interface {
	// ResetOffsets moves a group's offsets. The group must have no members.
	ResetOffsets(ctx context.Context, reset OffsetReset) ([]OffsetChange, error)
	// DeleteOffsets deletes a group's offsets on partitions that no member subscribes to.
	DeleteOffsets(ctx context.Context, group string, from []TopicPartitions, validateOnly bool) ([]OffsetChange, error)
	// DeleteGroup deletes a group without members.
	DeleteGroup(ctx context.Context, group string) error
}

// TopicPartitions names partitions of a topic; none means all.
type TopicPartitions struct {
	Topic      string
	Partitions []int32
}

// OffsetReset is where a group's offsets move: either to a place in each partition, or to an offset for each.
type OffsetReset struct {
	Group        string
	To           string // of api.OffsetTargets
	Value        int64
	Topics       []TopicPartitions
	Offsets      []PartitionOffset
	ValidateOnly bool
}

// PartitionOffset is an offset to commit.
type PartitionOffset struct {
	Topic     string
	Partition int32
	Offset    int64
}

// OffsetChange is what became of an offset. Old and New are -1 where none is committed.
type OffsetChange struct {
	Topic     string
	Partition int32
	Old, New  int64
	Note      string // why New is not what was asked for
	SyncedBy  string // the link that will replace it
	Err       error
}

// resetOffsets moves a group's offsets.
func resetOffsets(c *call) error {
	var rq api.ResetOffsetsRequest
	if err := c.body(&rq, bodyRequired); err != nil {
		return err
	}
	validateOnly, err := c.validateOnly()
	if err != nil {
		return err
	}
	if err := checkOffsetsGiven(c.rawBody); err != nil {
		return err
	}
	reset, err := c.offsetReset(rq)
	if err != nil {
		return err
	}
	reset.ValidateOnly = validateOnly
	changes, err := c.Groups.ResetOffsets(c.r.Context(), reset)
	if err != nil {
		return err
	}
	return c.offsetChanges(changes)
}

// checkOffsetsGiven rejects an entry without a partition or offset. It would be read as 0, and the group would consume all records again.
func checkOffsetsGiven(raw []byte) error {
	var body struct {
		Offsets []struct {
			Partition *int32 `json:"partition_id"`
			Offset    *int64 `json:"offset"`
		} `json:"offsets"`
	}
	if err := json.Unmarshal(raw, &body); err != nil {
		return badJSON(err)
	}
	for i, o := range body.Offsets {
		if o.Partition == nil || o.Offset == nil {
			return badRequest("The entry 'offsets[%d]' is incomplete. Set 'topic_name', 'partition_id' and 'offset'.", i)
		}
	}
	return nil
}

func (c *call) offsetReset(rq api.ResetOffsetsRequest) (OffsetReset, error) {
	reset := OffsetReset{Group: c.groupID(), To: strings.ToUpper(rq.To)}
	needs := reset.To == api.ToOffset || reset.To == api.ToShift || reset.To == api.ToTimestamp
	switch {
	case rq.To == "" && len(rq.Offsets) == 0:
		return reset, badRequest("The field 'to' is missing. Set it to one of %s, or set 'offsets'.", strings.Join(api.OffsetTargets, ", "))
	case rq.To != "" && len(rq.Offsets) > 0, len(rq.Topics) > 0 && len(rq.Offsets) > 0:
		return reset, badRequest("The fields 'to' and 'topics' cannot be used together with 'offsets'. Set 'to' for the same place in all partitions, " +
			"or 'offsets' for an offset of each.")
	case rq.To != "" && !slices.Contains(api.OffsetTargets, reset.To):
		return reset, badRequest("The field 'to' is '%s'. It must be one of %s.", rq.To, strings.Join(api.OffsetTargets, ", "))
	case needs && rq.Value == nil:
		return reset, badRequest("The field 'value' is missing. For '%s' it must be %s.", reset.To, valueOf[reset.To])
	case reset.To != api.ToShift && rq.Value != nil && *rq.Value < 0:
		return reset, badRequest("The field 'value' is %d. It must be 0 or more.", *rq.Value)
	}
	if rq.Value != nil {
		reset.Value = *rq.Value
	}
	for _, o := range rq.Offsets {
		if o.Offset < 0 {
			return reset, badRequest("The offset for partition %d of topic '%s' is %d. It must be 0 or more.", o.PartitionID, o.TopicName, o.Offset)
		}
		if err := c.namesTopic(o.TopicName); err != nil {
			return reset, err
		}
		reset.Offsets = append(reset.Offsets, PartitionOffset{o.TopicName, o.PartitionID, o.Offset})
	}
	var err error
	if len(rq.Offsets) == 0 {
		reset.Topics, err = c.offsetScope(rq.Topics)
	}
	return reset, err
}

var valueOf = map[string]string{api.ToOffset: "an offset", api.ToShift: "a number of records", api.ToTimestamp: "a time in ms since 1970"}

// namesTopic checks a topic that a request about offsets names. As in Kafka, the caller needs READ on it.
func (c *call) namesTopic(name string) error {
	if name == "" {
		return badRequest("The field 'topic_name' is missing in an entry.")
	}
	if err := kafka.CheckTopicName(name); err != nil {
		return err
	}
	if err := c.allow(Read, topicResource(name)); err != nil {
		return err
	}
	if !slices.Contains(c.audited.topics, name) && len(c.audited.topics) < auditedMax {
		c.audited.topics = append(c.audited.topics, name)
	}
	return nil
}

// offsetScope reads which partitions are meant: those named, or else all on which the group has committed offsets.
func (c *call) offsetScope(named []api.TopicPartitions) ([]TopicPartitions, error) {
	var scope []TopicPartitions
	for _, t := range named {
		if err := c.namesTopic(t.TopicName); err != nil {
			return nil, err
		}
		scope = append(scope, TopicPartitions{t.TopicName, t.Partitions})
	}
	if len(named) > 0 {
		return scope, nil
	}
	lags, err := c.Groups.Lags(c.r.Context(), c.groupID())
	if err != nil {
		return nil, err
	}
	for _, lag := range lags {
		if lag.Committed < 0 {
			continue
		}
		if err := c.namesTopic(lag.Topic); err != nil {
			return nil, err
		}
		scope = append(scope, TopicPartitions{lag.Topic, []int32{lag.Partition}})
	}
	if len(scope) == 0 {
		return nil, badRequest("Consumer group '%s' has no committed offsets. Set 'topics' to name the topics.", c.groupID())
	}
	return scope, nil
}

// deleteOffsets deletes a group's offsets on topics.
func deleteOffsets(c *call) error {
	var rq api.DeleteOffsetsRequest
	if err := c.body(&rq, bodyRequired); err != nil {
		return err
	}
	validateOnly, err := c.validateOnly()
	if err != nil {
		return err
	}
	if len(rq.Topics) == 0 {
		return badRequest("The field 'topics' is missing. To delete all offsets of a group, delete the group.")
	}
	scope, err := c.offsetScope(rq.Topics)
	if err != nil {
		return err
	}
	changes, err := c.Groups.DeleteOffsets(c.r.Context(), c.groupID(), scope, validateOnly)
	if err != nil {
		return err
	}
	return c.offsetChanges(changes)
}

func (c *call) offsetChanges(changes []OffsetChange) error {
	slices.SortFunc(changes, func(a, b OffsetChange) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	known := func(offset int64) *int64 {
		if offset < 0 {
			return nil
		}
		return &offset
	}
	var out []api.ChangedOffset
	for _, change := range changes {
		one := api.ChangedOffset{
			Kind: api.KindChangedOffset, Metadata: c.metadata(c.groupSelf(c.groupID(), "lags", escape(change.Topic), "partitions", itoa(change.Partition)), ""),
			ClusterID: c.Cluster.ID(), ConsumerGroupID: c.groupID(), TopicName: change.Topic, PartitionID: change.Partition,
			CurrentOffset: known(change.Old), NewOffset: known(change.New), Note: kafka.OrNull(change.Note), SyncedByLink: kafka.OrNull(change.SyncedBy),
		}
		if change.Err != nil {
			code := int32(kafka.CodeOf(change.Err))
			one.ErrorCode, one.ErrorMessage = &code, kafka.MessageOf(change.Err)
			c.audited.failed = *one.ErrorMessage
		} else {
			c.audited.noteOffset(event.AuditedOffset{Topic: change.Topic, Partition: change.Partition, Old: one.CurrentOffset, New: one.NewOffset})
		}
		out = append(out, one)
	}
	return list(c, api.KindChangedOffsetList, c.groupSelf(c.groupID(), "lags"), out)
}

// deleteGroup deletes a group with its offsets.
func deleteGroup(c *call) error {
	if err := c.Groups.DeleteGroup(c.r.Context(), c.groupID()); err != nil {
		return err
	}
	return c.noContent()
}
