package rest

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"

	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/rest/api"
)

// mirrorCommand handles one command. The status is 200 even if some topics failed. Their errors are in the response.
func mirrorCommand(verb link.Verb) func(*call) error {
	return func(c *call) error { return alterMirrorTopics(c, verb) }
}

func alterMirrorTopics(c *call, verb link.Verb) error {
	withPartitions, err := c.queryBool("include_partition_level_truncation_data", false)
	if err != nil {
		return err
	}
	cmd := link.Command{Verb: verb}
	if err := c.readOptions(&cmd); err != nil {
		return err
	}
	c.audited.forced = cmd.TwoWriters || cmd.Release || cmd.ConfirmTruncated != nil
	c.audited.gap = *cmp.Or(cmd.Gap, new(int64))
	rq, err := c.readSelection(&cmd)
	if err != nil {
		return err
	}
	if cmd.ValidateOnly, err = c.validateOnly(); err != nil {
		return err
	}
	if err := checkSelection(rq); err != nil {
		return err
	}
	cmd.Pattern, cmd.NoFence = rq.MirrorTopicNamePattern, rq.NoFence
	if rq.NoFence {
		c.audited.configs = append(c.audited.configs, "no-fence")
	}
	var denied []link.Outcome
	if cmd.Topics, denied, err = c.permittedTopics(cmd, rq); err != nil {
		return err
	}
	if cmd.Recovery != nil && len(denied) > 0 { // the topics belong together
		return &link.Error{Kind: link.Forbidden, Text: denied[0].Text, Hint: "Nothing was changed."}
	}
	outcomes := denied
	if len(cmd.Topics) > 0 || c.mayDoAll() {
		if err := c.checkTruncationLimit(cmd); err != nil {
			return err
		}
		done, err := c.Links.Command(c.r.Context(), c.linkName(), cmd)
		if err != nil {
			return err
		}
		outcomes = append(outcomes, done...)
	}
	slices.SortStableFunc(outcomes, func(a, b link.Outcome) int { return cmp.Compare(a.Topic, b.Topic) })
	var out []api.AlteredMirror
	for _, outcome := range outcomes {
		if !withPartitions {
			outcome.Parts = nil
		}
		out = append(out, c.outcomeJSON(outcome))
		c.audited.gap = max(c.audited.gap, outcome.Gap)
	}
	c.audited.noteFailures(out)
	return list(c, api.KindAlterMirrorsList, c.self("links", escape(c.linkName()), "mirrors"), out)
}

// checkTruncationLimit refuses a restore that would remove more records than its plan has shown. A person can choose some topics of a plan, so
// the version of a dry run could not say that.
func (c *call) checkTruncationLimit(cmd link.Command) error {
	limit, err := c.queryNumber("max_truncated", -1)
	if err != nil || limit < 0 || cmd.Verb != link.TruncateAndRestore || cmd.ValidateOnly {
		return err
	}
	cmd.ValidateOnly = true
	planned, err := c.Links.Command(c.r.Context(), c.linkName(), cmd)
	if err != nil {
		return err
	}
	var total int64
	for _, one := range planned {
		total += *cmp.Or(one.Truncated, new(int64))
	}
	if total > limit {
		return unconfirmed(fmt.Sprintf("Nothing was changed, because the restore would now remove %d records, and max_truncated allows %d. "+
			"Stop the producers, and plan it again.", total, limit))
	}
	return nil
}

// readOptions reads the queries that only some commands have. Other commands ignore them.
func (c *call) readOptions(cmd *link.Command) error {
	for _, option := range []struct {
		name string
		of   link.Verb
		to   *bool
	}{
		{"allow_two_writers", link.Failover, &cmd.TwoWriters},
		{"release_from_restore", link.Failover, &cmd.Release},
		{"keep_torn", link.Failover, &cmd.KeepTorn},
		{"paused", link.TruncateAndRestore, &cmd.Paused},
	} {
		set, err := c.queryBool(option.name, false)
		if err != nil {
			return err
		}
		*option.to = set && cmd.Verb == option.of
	}
	confirmed, err := c.queryNumber("confirm_truncated", -1)
	if err != nil {
		return err
	}
	if confirmed >= 0 && cmd.Verb == link.TruncateAndRestore {
		cmd.ConfirmTruncated = &confirmed
	}
	gap, err := c.queryNumber("offset_gap", -1)
	if gap >= 0 && cmd.Verb == link.Failover {
		cmd.Gap = &gap
	}
	return err
}

// checkSelection requires names or a pattern, but not both. A failover must not guess which of them applies.
func checkSelection(rq api.AlterMirrorsRequest) error {
	switch {
	case len(rq.MirrorTopicNames) == 0 && rq.MirrorTopicNamePattern == "":
		return badRequest("No mirror topics are selected. Set mirror_topic_names, or set mirror_topic_name_pattern to a regular expression such as " +
			`".*" for all.`)
	case len(rq.MirrorTopicNames) > 0 && rq.MirrorTopicNamePattern != "":
		return badRequest("mirror_topic_names and mirror_topic_name_pattern are both set. Set only one of them.")
	case slices.Contains(rq.MirrorTopicNames, ""):
		return badRequest("The field 'mirror_topic_names' has an empty name. Remove it.")
	}
	if _, err := regexp.Compile(rq.MirrorTopicNamePattern); err != nil {
		return badPattern(err)
	}
	return nil
}

func badPattern(err error) error {
	return badRequest(`The field 'mirror_topic_name_pattern' is not a valid regular expression: %v. Escape special characters with \, or use topic `+
		"names.", err)
}

// permittedTopics separates the topics that the caller may change from the denied ones. Without ACLs, the selection is unchanged. With ACLs, a
// pattern is first resolved to names, in the same way as by the command. If no topic is left, the command does not run.
func (c *call) permittedTopics(cmd link.Command, rq api.AlterMirrorsRequest) (topics []string, denied []link.Outcome, err error) {
	names := slices.Compact(slices.Sorted(slices.Values(rq.MirrorTopicNames)))
	if c.mayDoAll() {
		return names, nil, nil
	}
	told := func(string) bool { return true }
	if rq.MirrorTopicNamePattern != "" {
		if names, err = c.Links.Matching(c.linkName(), cmd); err != nil {
			return nil, nil, err
		}
		if told, err = c.ofLink(); err != nil {
			return nil, nil, err
		}
	}
	needs := c.mirrorRights(cmd.Verb)
	if cmd.Recovery != nil {
		needs = append(needs, Delete) // as for DeleteRecords
	}
	for _, name := range names {
		missing := slices.IndexFunc(needs, func(op Operation) bool { return !c.allowed(op, topicResource(name)) })
		switch {
		case missing < 0:
			topics = append(topics, name)
		case told(name):
			denied = append(denied, link.Outcome{Topic: name, Code: 403, Text: forbidden(c.principal, needs[missing], topicResource(name)).Error()})
		}
	}
	if len(topics) == 0 {
		return nil, denied, c.allow(Alter, Resource{Type: "CLUSTER"})
	}
	return topics, denied, nil
}

// mirrorRights returns the permissions that a command needs on each mirror topic. A user without ALTER on the cluster, who cannot
// grant permissions or change links, can still control the mirror topics that it may alter.
func (c *call) mirrorRights(verb link.Verb) []Operation {
	switch verb {
	case link.ReverseAndStart, link.ReverseAndPause, link.TruncateAndRestore:
		return []Operation{Alter}
	}
	if c.allowed(Alter, Resource{Type: "CLUSTER"}) {
		return []Operation{Describe}
	}
	return []Operation{Describe, Alter}
}

// ofLink reports which topics are or were mirror topics of the link. Users who may list those can see them in errors. The pattern of
// a restore also matches regular topics, whose names are not visible to all users.
func (c *call) ofLink() (func(topic string) bool, error) {
	mirrors, err := c.Links.Mirrors(c.linkName(), "")
	if err != nil {
		return nil, fmt.Errorf("list mirrors for a pattern: %w", err)
	}
	listed := make(map[string]bool, len(mirrors))
	for _, m := range mirrors {
		listed[m.Topic] = true
	}
	return func(topic string) bool { return listed[topic] }, nil
}

func (c *call) outcomeJSON(outcome link.Outcome) api.AlteredMirror {
	out := api.AlteredMirror{
		Kind:                         api.KindAlterMirrors,
		Metadata:                     api.Metadata{Self: c.self("links", escape(c.linkName()), "mirrors", escape(outcome.Topic))},
		MirrorTopicName:              outcome.Topic,
		MirrorLags:                   lagsJSON(outcome.Lags),
		MessagesTruncated:            outcome.Truncated,
		PartitionLevelTruncationData: []api.Truncation{},
		AlreadyStopped:               outcome.Already,
		Recovered:                    recoveredJSON(outcome.Recovered),
		OffsetGap:                    outcome.Gap,
		GapMs:                        pushplan.MarkerTime(outcome.Markers).Milliseconds(),
	}
	if outcome.Code != 0 {
		// Clients treat any text here as a failure, so a success has none.
		text := cmp.Or(outcome.Text, "The command was rejected.")
		out.ErrorCode, out.ErrorMessage = &outcome.Code, &text
	}
	for _, part := range outcome.Parts {
		out.PartitionLevelTruncationData = append(out.PartitionLevelTruncationData, api.Truncation{
			PartitionID: part.Partition, OffsetTruncatedTo: int64(part.TruncatedTo), MessagesTruncated: part.Records,
			FullCopy: part.FullCopy, FullCopyReason: part.Why,
		})
	}
	out.NeedsConfirmation = outcome.NeedsConfirmation
	for _, g := range outcome.Groups {
		out.GroupOffsets = append(out.GroupOffsets, api.GroupOffset{GroupID: g.Group, PartitionID: g.Partition, Offset: int64(g.From),
			LoweredTo: int64(g.To)})
	}
	for _, open := range outcome.Open {
		out.OpenTransactions = append(out.OpenTransactions, api.OpenTransaction{
			PartitionID: open.Partition, ProducerID: int64(open.Producer), FirstOffset: int64(open.From), OpenElsewhere: open.Split,
			TransactionalID: open.ID,
		})
	}
	for _, w := range outcome.Waits {
		out.WouldWaitFor = append(out.WouldWaitFor, api.CodedError{ErrorCode: w.Code, ErrorMessage: w.Text})
	}
	for _, w := range outcome.Warnings {
		out.Warnings = append(out.Warnings, api.CodedError{ErrorCode: w.Code, ErrorMessage: w.Text})
	}
	for _, w := range outcome.LinkWarnings {
		out.Warnings = append(out.Warnings, api.CodedError{ErrorCode: w.Code, ErrorMessage: w.Text, AboutLink: true})
	}
	for _, one := range outcome.Offline {
		out.OfflinePartitions = append(out.OfflinePartitions, api.OfflinePartition{PartitionID: one.Partition, ErrorMessage: one.Text})
	}
	for _, m := range outcome.Missing {
		out.MissingACLs = append(out.MissingACLs, api.MissingACL{Operation: m.Operation, SourceTopicName: m.Topic, Need: m.Need})
	}
	if e := outcome.Unheard; e != nil {
		out.SourceError = &api.CodedError{ErrorCode: e.Code, ErrorMessage: e.Text}
	}
	if w := outcome.Released; w != nil {
		out.PledgeWithdrawn = &api.WithdrawnPledge{RestoreID: w.Restore, ClusterID: w.Cluster, TopicName: w.Topic, SinceMs: w.SinceMs,
			ClusterSays: w.Says, Consequence: w.Text}
	}
	slices.SortFunc(out.PartitionLevelTruncationData, func(a, b api.Truncation) int { return cmp.Compare(a.PartitionID, b.PartitionID) })
	return out
}
