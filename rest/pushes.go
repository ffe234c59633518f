package rest

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/rest/api"
)

// Pushes is the pushes and failbacks of all links.
type Pushes interface {
	Push(ctx context.Context, link string, cmd push.Command) ([]push.Outcome, error)
	// Pushable lists the topics that the pattern of a command selects.
	Pushable(link string, cmd push.Command) ([]string, error)
	// Pushes lists those of a link, or of all links for "".
	Pushes(link string) ([]push.Info, error)
}

func pushCommand(verb push.Verb) func(*call) error {
	return func(c *call) error {
		cmd, err := c.readPush(verb)
		if err != nil {
			return err
		}
		outcomes, err := c.permitPush(&cmd)
		if err != nil {
			return err
		}
		if len(cmd.Topics) > 0 {
			done, err := c.Links.Push(c.r.Context(), c.linkName(), cmd)
			if err != nil {
				return err
			}
			outcomes = append(outcomes, done...)
		}
		slices.SortStableFunc(outcomes, func(a, b push.Outcome) int { return cmp.Compare(a.Topic, b.Topic) })
		out := make([]api.PushOutcome, len(outcomes))
		for i, one := range outcomes {
			out[i] = one.JSON()
		}
		if failed := slices.DeleteFunc(outcomes, func(o push.Outcome) bool { return o.Code == 0 }); len(failed) > 0 {
			c.audited.failed = fmt.Sprintf("%d of %d topics failed: %s", len(failed), len(out), failed[0].Text)
		}
		return list(c, api.KindPushOutcomeList, c.self("links", escape(c.linkName()), "pushes"), out)
	}
}

func (c *call) readPush(verb push.Verb) (cmd push.Command, err error) {
	var rq api.PushRequest
	if err := c.body(&rq, bodyRequired); err != nil {
		return cmd, err
	}
	cmd = push.Command{Verb: verb, Topics: rq.TopicNames, Pattern: rq.TopicNamePattern, Method: pushplan.Method(rq.Method), Prepare: rq.Prepare,
		NoLock: rq.NoLock, AcceptDifference: rq.AcceptDifference, LiveWins: rq.LiveWins, Principal: rq.Principal, Replicas: rq.ReplicationFactor}
	c.audited.topics = slices.Clone(rq.TopicNames[:min(len(rq.TopicNames), auditedMax)])
	if rq.TopicNamePattern != "" {
		c.audited.topics = append(c.audited.topics, rq.TopicNamePattern)
	}
	c.audited.forced = rq.NoLock || rq.AcceptDifference || rq.Method == api.Recreate || rq.Method == api.DiscardWrites
	if cmd.ValidateOnly, err = c.validateOnly(); err != nil {
		return cmd, err
	}
	switch {
	case (len(rq.TopicNames) == 0) == (rq.TopicNamePattern == ""):
		return cmd, badRequest("Set either topic_names or topic_name_pattern.")
	case slices.Contains(rq.TopicNames, ""):
		return cmd, badRequest("The field 'topic_names' has an empty name. Remove it.")
	case !slices.Contains([]string{"", api.TranslateOffsets, api.Recreate, api.DiscardWrites}, rq.Method):
		return cmd, badRequest("The field 'method' is '%s'. Use %s, %s or %s, or leave it out.", rq.Method, api.TranslateOffsets, api.Recreate,
			api.DiscardWrites)
	case rq.ReplicationFactor < 0:
		return cmd, badRequest("The field 'replication_factor' is %d. Leave it out to use the default of the other cluster.", rq.ReplicationFactor)
	}
	cmd.Configs, err = c.credentialsOf(c.linkName(), rq.Configs)
	return cmd, err
}

// credentialsOf returns the credentials of a command, or nil.
// credentialsOf reads the login that a request gives to a command of a link.
func (c *call) credentialsOf(link string, list []api.ConfigData) (configs map[string]string, _ error) {
	for _, one := range list {
		if one.Value == nil {
			return nil, badRequest("The config '%s' has no value.", one.Name)
		}
		if configs == nil {
			configs = map[string]string{}
		}
		configs[one.Name] = *one.Value
	}
	if len(configs) == 0 {
		return nil, nil
	}
	return configs, c.mayGive(configs, c.storedConfigs(link))
}

// permitPush resolves the pattern of a command, and removes the topics that the caller may not use. It returns their outcomes. A push sends all
// records elsewhere, so it needs READ. A failback also changes the topic.
func (c *call) permitPush(cmd *push.Command) (denied []push.Outcome, err error) {
	byPattern := cmd.Pattern != ""
	cmd.Matched = byPattern
	if byPattern {
		if cmd.Topics, err = c.Links.Pushable(c.linkName(), *cmd); err != nil {
			return nil, err
		}
	}
	needs := []Operation{Read}
	if cmd.Verb.OfFailbacks() {
		needs = append(needs, Alter)
	}
	asked := slices.Compact(slices.Sorted(slices.Values(cmd.Topics)))
	cmd.Pattern, cmd.Topics = "", slices.DeleteFunc(slices.Clone(asked), func(name string) bool {
		missing := slices.IndexFunc(needs, func(op Operation) bool { return !c.allowed(op, topicResource(name)) })
		if missing >= 0 && (!byPattern || c.allowed(Describe, topicResource(name))) {
			denied = append(denied, push.Outcome{Topic: name, Code: 403, Text: forbidden(c.principal, needs[missing], topicResource(name)).Error()})
		}
		return missing >= 0
	})
	if len(cmd.Topics) < len(asked) && cmd.Verb.OfFailbacks() && c.hasTarget(c.linkName()) {
		return nil, partOfWave(denied)
	}
	return denied, nil
}

// partOfWave refuses a whole failback of moved topics, because their applications need them on one Kafka. denied lacks the topics that a pattern
// has matched, and that the caller may not describe.
func partOfWave(denied []push.Outcome) error {
	text := "The pattern also matches topics that you may not describe. Name the topics, or get READ and ALTER on all of them."
	if len(denied) > 0 {
		text = denied[0].Text
	}
	return &link.Error{Kind: link.Forbidden, Text: text, Hint: "The topics of one command return together, so nothing was changed."}
}

// hasTarget reports whether a link is a move.
func (c *call) hasTarget(name string) bool {
	configs, _ := c.Links.Configs(name) // a link that is missing has none
	return slices.ContainsFunc(configs, func(e link.ConfigEntry) bool { return e.Name == config.TargetLink && e.Value != nil && *e.Value != "" })
}

func listPushes(c *call) error {
	name := c.linkName()
	if name == anyLink {
		name = ""
	}
	infos, err := c.Links.Pushes(name)
	if err != nil {
		return err
	}
	var out []api.Push
	reader := c.readerOfMoves()
	for _, info := range infos {
		switch {
		case info.Failback && reader.restricts(info.Link):
			if reader.Topic(info.Topic) {
				out = append(out, c.pushJSON(reader.withoutDetails(info)))
			}
		case info.Failback && c.seesTopic(info.Topic), c.allowed(Describe, topicResource(info.Topic)):
			out = append(out, c.pushJSON(info))
		}
	}
	return listOfLinks(c, api.KindPushList, c.self("links", escape(c.linkName()), "pushes"), out, func(p api.Push) string { return p.LinkName })
}

func (c *call) pushJSON(info push.Info) api.Push {
	out := api.Push{
		Kind: api.KindPush, Metadata: api.Metadata{Self: c.self("links", escape(info.Link), "pushes")},
		LinkName: info.Link, TopicName: info.Topic, TargetTopicName: info.TargetTopic, Type: api.TypePush, State: string(info.Stage),
		StateTimeMs: info.StageMs, StartTimeMs: info.SinceMs, Method: string(info.Method), Finishing: info.Finish, KeepsUp: info.KeepsUp,
		Locked: info.Locked,
		Lag:    info.Lag(), Partitions: []api.PushPartition{}, WaitingFor: problemJSON(info.Problem), Error: problemJSON(info.Error),
		QuarantineTopicName: info.Quarantine, Warnings: info.Warnings,
	}
	if info.Failback {
		out.Type = api.TypeFailback
	}
	if f := info.Fill; f != nil {
		out.Fill = &api.PushFill{OffsetsFilled: f.Done, OffsetsToFill: f.Total}
		if f.TimeLeft != pushplan.TimeUnknown {
			out.Fill.TimeLeftMs = new(f.TimeLeft.Milliseconds())
		}
	}
	for _, p := range info.Partitions {
		out.Partitions = append(out.Partitions, api.PushPartition{PartitionID: p.Partition, Lag: p.Lag, NotCompared: p.Unchecked,
			ComparedOffset: int64(p.Compared), TargetOffset: int64(p.TargetCompared)})
	}
	return out
}

func problemJSON(p mirror.Problem) *api.CodedError {
	if p.Code == "" {
		return nil
	}
	return &api.CodedError{ErrorCode: p.Code, ErrorMessage: p.Text}
}
