package rest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/hawserio/hawser/link/repair/replay"
	"github.com/hawserio/hawser/rest/api"
)

// Replays writes records that only the old side of a failover has to the live topics.
type Replays interface {
	Replay(ctx context.Context, cmd replay.Command) ([]replay.Outcome, error)
	Repair(ctx context.Context, link string, cmd replay.Repair) (replay.Repaired, error)
}

// repairLink shows no records, and needs no permission for single topics: ALTER on the cluster can grant each of them.
func repairLink(c *call) (err error) {
	var rq api.RepairRequest
	if err := c.body(&rq, bodyRequired); err != nil {
		return err
	}
	c.audited.forced = len(rq.DeliverUnread)+len(rq.DeliverAll)+len(rq.Discard) > 0
	if rq.Topics != nil && len(rq.Topics) == 0 {
		return badRequest("The field 'topics' is empty. Name topics, or leave it out to repair all that the status names.")
	}
	cmd := replay.Repair{Topics: rq.Topics, PlanID: rq.PlanID, Advised: true,
		DeliverUnread: rq.DeliverUnread, DeliverAll: rq.DeliverAll, Discard: rq.Discard}
	namesNothing := !rq.Advised && !cmd.Decides() && rq.Topics == nil
	if namesNothing && c.sent("deliver_unread", "deliver_all", "discard") {
		cmd.Discard = []string{} // many libraries write an empty list as null
	}
	if name := c.unknownField(rq); name != "" && !cmd.Decides() {
		return badRequest("The field '%.100s' is unknown, so nothing was repaired. Remove it. For a dry run, use the parameter validate_only.", name)
	}
	if cmd.Decides() && len(rq.Topics) > 0 {
		return badRequest("A request that chooses for held-back records repairs nothing else. Leave out 'topics'.")
	}
	if err := c.meansAll("topics", rq.Topics == nil && !cmd.Decides(), rq); err != nil {
		return err
	}
	if cmd.ValidateOnly, err = c.validateOnly(); err != nil {
		return err
	}
	if cmd.Configs, err = c.credentialsOf(c.linkName(), rq.AdminConfigs); err != nil {
		return err
	}
	done, err := c.Links.Repair(c.r.Context(), c.linkName(), cmd)
	if err != nil {
		return err
	}
	c.audited.topics = done.Topics[:min(len(done.Topics), auditedMax)]
	c.audited.failed = cmp.Or(done.Errors...)
	return c.json(http.StatusOK, repairJSON(done))
}

// repairJSON has empty lists instead of null.
func repairJSON(done replay.Repaired) api.Repair {
	out := api.Repair{PlanID: done.PlanID, Written: done.Written, Held: done.Held, Derived: done.Derived, More: done.More, Lines: []api.PlanLine{},
		Warnings: append([]string{}, done.Warnings...), Errors: append([]string{}, done.Errors...), Topics: append([]string{}, done.Topics...)}
	out.Kept, out.Quarantines = done.Kept, done.Quarantines
	out.Choices = []api.RepairChoice{}
	for _, c := range done.Choices {
		one := api.RepairChoice{TopicName: c.Topic, QuarantineTopicNames: c.Quarantines, Records: c.Records, Unread: c.Unread, Lack: c.Lack, Twice: c.Twice,
			MaybeTwice: c.Unsure, UnknownReaders: c.Unseen, TwiceIfUnread: map[string]int64{}, AtOldOffsets: c.InPlace, SourceReplaced: c.SourceReplaced}
		maps.Copy(one.TwiceIfUnread, c.TwiceUnread)
		if !c.Uncounted {
			one.OlderKeys = new(c.OlderKeys)
		}
		out.Choices = append(out.Choices, one)
	}
	for _, line := range done.Lines {
		out.Lines = append(out.Lines, api.PlanLine{Verb: line.Verb, Text: line.Text})
	}
	return out
}

func replayRecords(c *call) (err error) {
	var rq api.ReplayRequest
	if err := c.body(&rq, bodyRequired); err != nil {
		return err
	}
	if err := c.meansAll("topic_names", len(rq.TopicNames) == 0 && rq.LinkName != "", rq); err != nil {
		return err
	}
	c.audited.link, c.audited.forced = rq.LinkName, rq.OverwriteKeys
	c.audited.topics = slices.Clone(rq.TopicNames[:min(len(rq.TopicNames), auditedMax)])
	cmd := replay.Command{Link: rq.LinkName, Topics: rq.TopicNames, OverwriteKeys: rq.OverwriteKeys, Limit: rq.Limit,
		Permit: func(read, write string) error {
			return cmp.Or(c.allow(Read, topicResource(read)), c.allow(Write, topicResource(write)))
		}}
	if cmd.ValidateOnly, err = c.validateOnly(); err != nil {
		return err
	}
	switch {
	case rq.LinkName == "" && len(rq.TopicNames) == 0:
		return badRequest("Set link_name, topic_names or both.")
	case rq.Limit < 0 || rq.Limit > api.ReplayListMax:
		return badRequest("The field 'limit' is %d. Use 0 to %d.", rq.Limit, api.ReplayListMax)
	}
	if c.closed.Link(rq.LinkName) || slices.ContainsFunc(rq.TopicNames, c.closed.LinkOf) {
		return errClosed(Resource{Type: "CLUSTER"})
	}
	if err := c.Links.RefuseHidden(rq.LinkName, rq.TopicNames...); err != nil {
		return err
	}
	if cmd.Configs, err = c.credentialsOf(rq.LinkName, rq.Configs); err != nil {
		return err
	}
	outcomes, err := c.Links.Replay(c.r.Context(), cmd)
	if err != nil {
		return err
	}
	out := make([]api.Replay, len(outcomes))
	for i, one := range outcomes {
		out[i] = replayJSON(one)
		if one.Err != nil && c.audited.failed == "" {
			c.audited.failed = fmt.Sprintf("%s: %v", one.Topic, one.Err)
		}
		if len(rq.TopicNames) == 0 && one.Records() > 0 && len(c.audited.topics) < auditedMax {
			c.audited.topics = append(c.audited.topics, one.Topic)
		}
	}
	return list(c, api.KindReplayList, c.self("replays"), out)
}

func replayJSON(o replay.Outcome) api.Replay {
	out := api.Replay{TopicName: o.Topic, QuarantineTopicName: o.Origin, LiveOnSource: o.OnSource, LiveOnTarget: o.OnTarget, Records: o.Records(),
		HeldRecords: o.Held, More: o.More, Warnings: o.Warnings, Partitions: []api.ReplayPartition{}}
	if o.Err != nil {
		out.ErrorMessage = o.Err.Error()
	}
	for _, p := range o.Parts {
		part := api.ReplayPartition{PartitionID: p.Partition, FromOffset: int64(p.From), ToOffset: int64(p.To), Records: p.Records}
		for _, record := range p.Listed {
			part.Listed = append(part.Listed, RecordJSON(record))
		}
		out.Partitions = append(out.Partitions, part)
	}
	return out
}
