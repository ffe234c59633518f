package back

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/local/quarantine"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/wayback"
	"github.com/hawserio/hawser/meta"
)

// partitionsAtOnce is how many partitions a plan reads at the same time. Each has a connection to both Kafkas.
const partitionsAtOnce = 16

// survey makes the plan of a command. It only reads, so a dry run has all of its checks.
type survey struct {
	*Runner
	cmd       Command
	img       *meta.Image
	plan      *Plan
	login     logins.Login // for the source
	principal string

	source, target     source.Target
	onSource, onTarget authorizer
	begun              []*candidate
	continued          []string // the topics whose returns run already
}

// candidate is a topic whose return may begin.
type candidate struct {
	name string
	out  *push.Outcome
	img  *meta.Image
	// moved and forward are the records of its move. They are nil if the move has let go of the topic.
	moved   *meta.Mirror
	forward *meta.Push

	reader         source.Target // of the source
	source, target pushplan.Target
	parts          []wayback.Partition
	ret            *meta.TopicReturn
}

func (c *candidate) isTable() bool {
	return configplan.Compacts(c.source.Configs["cleanup.policy"]) || configplan.Compacts(c.target.Configs["cleanup.policy"])
}

func (c *candidate) isTranslated() bool {
	return c.forward != nil && !stored.MethodOf(c.forward).KeepsOffsets()
}

// stopOf returns wayback.Partition.Stop.
func (c *candidate) stopOf(p int32) kafka.Offset {
	if c.forward == nil || c.isTranslated() || c.forward.Merged().Left {
		return kafka.NoOffset
	}
	hasSameIDs := !c.source.ID.IsZero() && c.source.ID == c.moved.SourceTopicID && c.target.ID == c.forward.Target.ID
	if !hasSameIDs {
		return kafka.NoOffset
	}
	stop := max(stored.StopOf(c.img, c.moved.Topic, p), 0) // a partition that was added since has none
	return min(stop, stored.PartOf(c.forward, p).Local)
}

// accepted leaves out the topics that are refused, or that will be because the principal may not read them on the source.
func (s *survey) accepted() []*candidate {
	return slices.DeleteFunc(slices.Clone(s.begun), func(c *candidate) bool { return c.out.Code != 0 || isHidden(c.source) })
}

func namesOf(list []*candidate) (names []string) {
	for _, c := range list {
		names = append(names, c.name)
	}
	return names
}

func (s *survey) run(ctx context.Context) (err error) {
	if len(s.begun)+len(s.continued) == 0 {
		s.nameLeftBehind(ctx)
		return nil
	}
	if s.source, err = s.leader.Connect(logins.Login{Configs: s.login.Configs}); err != nil {
		return err
	}
	if s.target, err = s.Runner.target(s.img); err != nil {
		return err
	}
	if s.principal == "" {
		s.principal = s.leader.Connect.Principal(ctx, s.img.Links[s.id], s.login.Configs)
	}
	if err := s.readAuthorizers(ctx); err != nil {
		return err
	}
	for _, check := range []func(context.Context) error{s.describe, s.compare, s.checkRepairs, s.checkLocks} {
		if len(s.accepted()) == 0 {
			break
		}
		if err := check(ctx); err != nil {
			return err
		}
	}
	s.findMissingRights()
	for _, check := range []func(context.Context) error{s.tryReplacements, s.checkDeletions} {
		if err := check(ctx); err != nil {
			return err
		}
	}
	for _, c := range s.accepted() {
		s.checkConfigs(c)
		c.describeChanges()
		if c.ret.Recreate != nil {
			s.plan.OnNeither[c.name] = c.neither()
		}
		c.warnOfExpired()
	}
	s.nameSpared()
	err = cmp.Or(s.checkGroups(ctx), s.compareTopics(ctx), s.compareQuotas(ctx))
	s.refuseMissing()
	if s.plan.IsRefused() { // a refusal changes nothing, and says more than the error
		return nil
	}
	return err
}

func (s *survey) describe(ctx context.Context) error {
	own, err := s.leader.Connect(logins.Login{})
	if err != nil {
		return err
	}
	byReader := map[source.Target][]*candidate{}
	for _, c := range s.begun {
		c.reader = s.source
		if footprint.Excludes(s.img.Fences[meta.FenceID(s.id, c.name)], s.principal) { // until admitWriter has run
			c.reader = own
		}
		byReader[c.reader] = append(byReader[c.reader], c)
	}
	onTarget, err := s.target.Describe(ctx, namesOf(s.begun))
	if err != nil {
		return fmt.Errorf("describe the topics of the target: %w", err)
	}
	for reader, list := range byReader {
		onSource, err := reader.Describe(ctx, namesOf(list))
		if err != nil {
			return fmt.Errorf("describe the topics of the source: %w", err)
		}
		for _, c := range list {
			c.source = onSource[c.name]
			c.target = onTarget[c.name]
			c.checkVisible()
		}
	}
	s.checkSize()
	return nil
}

func isHidden(t pushplan.Target) bool {
	return slices.Contains(t.Denied, string(source.Read)) || slices.Contains(t.Denied, string(source.DescribeConfigs))
}

func (c *candidate) checkVisible() {
	switch {
	case isHidden(c.target):
		refuse(c.out, obstacle.New(obstacle.LacksPermissions, "The user of the link needs READ and DESCRIBE_CONFIGS on topic '%s' of the target.", c.name))
	case !c.target.Exists:
		refuse(c.out, obstacle.New(obstacle.TopicRefused, "The target has no topic '%s'.", c.name))
	}
}

func (s *survey) checkSize() {
	topics, partitions := len(s.begun), 0
	for _, c := range s.begun {
		partitions += int(max(c.source.Partitions, c.target.Partitions))
	}
	for _, ret := range s.img.Links[s.id].Returns {
		if stored.ReturnRuns(ret) {
			topics++
			partitions += len(ret.Stops)
		}
	}
	if topics > topicsMax || partitions > partitionsMax {
		for _, c := range s.begun {
			refuse(c.out, obstacle.New(obstacle.TopicRefused, "At most %d topics with %d partitions can return at the same time. Return them in "+
				"several waves, with 'hawser mirror failback'.", topicsMax, partitionsMax))
		}
	}
}

// compare looks at the ends of all partitions, and drafts the returns.
func (s *survey) compare(ctx context.Context) error {
	var owners []*candidate
	var partitions []int32
	for _, c := range s.accepted() {
		c.parts = make([]wayback.Partition, max(c.source.Partitions, c.target.Partitions))
		for p := range c.parts {
			owners = append(owners, c)
			partitions = append(partitions, int32(p))
		}
	}
	errs := make([]error, len(owners))
	leaders.AtOnce(s.broker, len(owners), partitionsAtOnce, func(i int) {
		owners[i].parts[partitions[i]], errs[i] = s.lookAt(ctx, owners[i], partitions[i])
	})
	if err := cmp.Or(errs...); err != nil {
		return fmt.Errorf("compare the source with the target: %w", err)
	}
	s.noteEnds(s.accepted())
	for _, c := range s.accepted() {
		s.draft(c)
	}
	s.keepOwn()
	return nil
}

// conflict says why the source's topic cannot be continued, or is empty.
func (c *candidate) conflict() string {
	hasRecords := slices.ContainsFunc(c.parts, func(p wayback.Partition) bool { return p.Source.End > 0 })
	switch {
	case c.isTranslated() && hasRecords && c.source.ID == c.moved.SourceTopicID:
		return "it has moved with translated offsets"
	case c.source.Partitions > c.target.Partitions:
		return fmt.Sprintf("it has %d partitions on the source, and only %d on the target", c.source.Partitions, c.target.Partitions)
	}
	for p, part := range c.parts {
		if why := part.Conflict(); why != "" {
			return fmt.Sprintf("in partition %d, %s", p, why)
		}
	}
	return ""
}

func (s *survey) draft(c *candidate) {
	now := s.broker.Now().UnixMilli()
	c.ret = &meta.TopicReturn{Stage: stored.ReturnCopying, StageMs: now, SinceMs: now, Copy: s.img.TopicIDs[c.name], SourceID: c.source.ID, TargetID: c.target.ID}
	if f := s.img.Fences[meta.FenceID(s.id, c.name)]; f != nil && footprint.StateOf(f) != aclplan.FenceLifting {
		c.ret.Fence = &meta.Fence{Link: f.Link, Topic: f.Topic, Name: f.Name, State: f.State, Login: f.Login, Reader: f.Reader}
	}
	last := stored.ReturnOf(s.img, s.id, c.name)
	if last != nil && last.Copy == c.ret.Copy {
		c.ret.Copied = last.Copied
		c.ret.Replacement = last.Replacement
	}
	for p, part := range c.parts {
		c.ret.Stops = append(c.ret.Stops, part.Stop)
		if part.Source.Stable < part.Source.High {
			refuse(c.out, obstacle.New(obstacle.OpenTransaction, "Partition %d of '%s' has an open transaction on the source. %s", p, c.name,
				pushplan.IfHanging(c.name, int32(p), part.Source.Stable)).With(obstacle.Wait))
		}
	}
	c.ret.Starts = wayback.Starts(c.parts, c.isTable())
	if c.moved == nil && c.ret.Fence == nil && !stored.LivesOnTarget(c.ret) {
		s.checkUnrecorded(c)
	}
	// Without stops, only the whole comparison would tell. An earlier return may have failed at that.
	isSure := c.conflict() == "" && !slices.Contains(c.ret.Stops, kafka.NoOffset) && (last == nil || last.Error == "")
	mayDelete := slices.Contains(s.cmd.Recreate, c.name)
	if !c.resumeRecreation(last, mayDelete) && c.source.Exists && !isSure && mayDelete {
		c.planRecreation()
	}
	c.out.Method = methodOf(c.ret)
}

// checkUnrecorded is for a topic of which the move has neither a copy nor a fence. The move may have let go of it. But the two Kafkas may also have
// unrelated topics with that name, and either can be live. Only a common record tells.
func (s *survey) checkUnrecorded(c *candidate) {
	const unknown = "Hawser has no record that topic '%s' has moved"
	hasCommon := slices.ContainsFunc(c.parts, func(p wayback.Partition) bool { return p.Last != kafka.NoOffset })
	switch {
	case c.conflict() != "":
		refuse(c.out, obstacle.New(obstacle.TopicRefused, unknown+", and %s. It may be live on the source, so hawser does not replace it.", c.name, c.conflict()))
	case slices.Contains(s.cmd.Recreate, c.name):
		refuse(c.out, obstacle.New(obstacle.TopicRefused, unknown+", so it does not delete it on the source. Leave out --recreate.", c.name))
	case !hasCommon && !s.cmd.AcceptDifference:
		refuse(c.out, obstacle.New(obstacle.TopicRefused, unknown+", and the two Kafkas have no record of it in common. A failback would block its "+
			"producers on the target. If you mean that, add --accept-difference.", c.name))
	}
}

func (c *candidate) planRecreation() {
	made := &meta.Recreation{Replicas: c.source.Replicas, Configs: c.source.Set}
	for _, part := range c.parts[:c.source.Partitions] {
		saved := part.OnlyOnSource()
		made.Saved = append(made.Saved, saved)
		if saved.From < saved.To {
			// The mirror topic of the return gets the name with the time SinceMs.
			made.Quarantine = quarantine.Name(c.img, &meta.Topic{ID: cmp.Or(c.ret.Copy, c.target.ID), Name: c.name}, c.ret.SinceMs-1)
		}
	}
	c.ret.Stage = stored.ReturnSaving
	c.ret.Starts = nil
	c.ret.Recreate = made
}

// checkRepairs refuses the topics that cannot keep their offsets. A return ends the move's watch over a topic, so the repair must come first.
func (s *survey) checkRepairs(ctx context.Context) error {
	var moved []stored.Mirror
	for _, c := range s.accepted() {
		if c.moved != nil && (c.conflict() != "" || !c.moved.Promoted || c.ret.Recreate != nil) {
			moved = append(moved, stored.NewMirror(c.moved, s.img.Topics[c.moved.Topic]))
		}
	}
	unrepaired, err := s.links.Unrepaired(ctx, moved)
	for _, c := range s.accepted() {
		var unreachable []string
		if c.moved != nil && s.mayReplace(c) {
			unreachable = s.links.Unreachable(c.moved)
		}
		if texts := unrepaired[c.name]; len(texts) > 0 {
			refuse(c.out, obstacle.New(obstacle.TopicRefused, "No repair is possible after the failback. %s", strings.Join(texts, " ")))
		} else if len(unreachable) > 0 {
			refuse(c.out, obstacle.New(obstacle.TopicRefused, "The failback must delete the topic on the source. %s", strings.Join(unreachable, " ")))
		} else if why := c.conflict(); why != "" && c.ret.Recreate == nil {
			refuse(c.out, obstacle.New(obstacle.OffsetsDiffer, "Topic '%s' cannot return at the same offsets: %s.", c.name, why).With(obstacle.Recreate))
		}
	}
	return err
}
