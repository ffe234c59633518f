package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/link/state/wayback"
	"github.com/hawserio/hawser/link/switchover/back"
	"github.com/hawserio/hawser/link/switchover/protect"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// The failback of a link with a target returns its moved topics from that target. This file passes those commands to package back, and keeps other
// commands from taking away what a running return needs.

// returningLink implements back.Links.
type returningLink struct{ pushingLink }

func (l returningLink) Pushes(link kafka.TopicID) *push.Runner {
	if r := l.runner.ls.runner(link); r != nil {
		return r.pushes
	}
	return nil
}

func (l returningLink) Mirror(ctx context.Context, link kafka.TopicID, name, sourceTopic string, starts []kafka.Offset) error {
	ls := l.runner.ls
	if link == l.runner.id {
		defer l.runner.tasks.Poke() // see below
		_, err := ls.CreateMirror(ctx, l.runner.name, MirrorSpec{SourceTopic: sourceTopic, MirrorTopic: name})
		return err
	}
	ls.follow(ls.env.Metadata.Image()) // the link may be new
	r := ls.runner(link)
	if r == nil {
		return errLinkStarts
	}
	made, err := r.creation.ReadSource(ctx, r.remote.Settings(), MirrorSpec{SourceTopic: sourceTopic}, name)
	if err != nil {
		return err
	}
	made.Topic.ShownID = kafka.TopicID{}
	for p := range min(len(starts), len(made.Starts)) {
		made.Starts[p] = max(made.Starts[p], starts[p])
	}
	// The push begins when config sync has described the topic, which must not wait for its next period.
	defer r.tasks.Poke()
	return r.creation.Open(ctx, made)
}

func (l returningLink) MirrorWithoutSource(ctx context.Context, back kafka.TopicID, name string, seam *meta.Seam) error {
	r := l.runner.ls.runner(back)
	if r == nil {
		return errLinkStarts
	}
	defer l.runner.tasks.Poke()
	return l.runner.creation.CreateWithoutSource(ctx, r.creation, name, seam)
}

func (l returningLink) Examine(ctx context.Context, link kafka.TopicID, mirrors []stored.Mirror,
	oldEnds map[kafka.TopicID][]kafka.Offset) ([]*local.Promotion, error) {
	r := l.runner.ls.runner(link)
	if r == nil {
		return nil, errLinkStarts
	}
	checks := r.promotions
	checks.Link = quietLink{r.procedures(), oldEnds}
	return checks.Examine(ctx, mirrors), nil
}

// quietLink knows where some partitions of its source ended promote.quiet.ms ago, although it has fetched their records later.
type quietLink struct {
	procedureLink
	oldEnds map[kafka.TopicID][]kafka.Offset
}

// CheckRecords implements failover.PromoteLink.
func (l quietLink) CheckRecords(ctx context.Context, list []*local.Promotion) {
	l.procedureLink.CheckRecords(ctx, list)
	if len(l.oldEnds) == 0 {
		return
	}
	states, _ := leaders.States(ctx, l.runner.ls.broker, leaders.Of(local.MirrorsOf(list)...)) // a partition without an answer stays written
	for _, one := range list {
		ends := l.oldEnds[one.Mirror.Topic.ID]
		one.Facts.Written = slices.DeleteFunc(one.Facts.Written, func(p int32) bool {
			here, isKnown := states[one.Mirror.Topic.ID][p]
			hasAnswered := isKnown && here.Offline == ""
			isAtOldEnd := int(p) < len(ends) && here.End == ends[p]
			return one.Facts.CaughtUp && hasAnswered && isAtOldEnd
		})
	}
}

func (l returningLink) Stop(ctx context.Context, link string, mirrors []stored.Mirror) error {
	cmd := Command{Verb: Failover, Gap: new(int64)}
	for _, m := range mirrors {
		cmd.Topics = append(cmd.Topics, m.Topic.Name)
	}
	outcomes, err := l.runner.ls.Command(ctx, link, cmd)
	for _, out := range outcomes {
		if out.Code != 0 && !out.Already {
			return errors.New(out.Text)
		}
	}
	return err
}

func (l returningLink) Unrepaired(ctx context.Context, moved []stored.Mirror) (map[string][]string, error) {
	r, img := l.runner, l.runner.ls.env.Metadata.Image()
	link := img.Links[r.id]
	if len(moved) == 0 || link == nil {
		return nil, nil
	}
	if err := r.stranded.Look(ctx); err != nil {
		return nil, err
	}
	all := map[string][]string{}
	for _, m := range moved {
		name := m.Topic.Name
		n, _ := r.stranded.Count(m.Rec)
		n -= r.stranded.Outside(m.Rec).Records // no repair delivers these, so they only block a deletion
		if n > 0 && !topicplan.Acknowledges(settings.Acknowledged(link), promoteplan.RecordsStranded, name) {
			all[name] = []string{promoteplan.MovingTopic{Link: link.Name, Name: name}.Stranded(n)}
		}
		all[name] = slices.Concat(all[name], r.uncounted(ctx, img, link, m), keptAside(img, link, m))
	}
	return all, nil
}

func (l returningLink) Unreachable(moved *meta.Mirror) []string {
	link := l.runner.ls.env.Metadata.Image().Links[l.runner.id]
	if link == nil || topicplan.Acknowledges(settings.Acknowledged(link), promoteplan.RecordsStranded, moved.SourceTopic) {
		return nil
	}
	return promoteplan.MovingTopic{Link: link.Name, Name: moved.SourceTopic}.Outside(l.runner.stranded.Outside(moved))
}

func (l returningLink) LateGroups(ctx context.Context, topics []string) (map[string][]string, error) {
	_, link, err := l.runner.ls.named(l.runner.name)
	if err != nil {
		return nil, err
	}
	list, err := l.runner.ls.lateCommits(ctx, link, topics)
	groups := map[string][]string{}
	for _, late := range list {
		groups[late.Push.Target.Name] = append(groups[late.Push.Target.Name], late.Group)
	}
	return groups, err
}

func (l returningLink) SourceAnswers() bool { return l.runner.remote.Reachable() }

func (l returningLink) LetGo(ctx context.Context, topic string) error {
	_, link, err := l.runner.ls.named(l.runner.name)
	if err != nil {
		return err
	}
	return l.runner.ls.letGo(ctx, link, topic)
}

func (l returningLink) DeleteLink(ctx context.Context, name string) error {
	return l.runner.ls.Delete(ctx, name, false, false)
}

// returnsMoved reports whether a command is about the moved topics of a link. A topic that has opened on this cluster fails back from here.
func returnsMoved(img *meta.Image, link *meta.Link, cmd push.Command) bool {
	hasOpenedHere := func(name string) bool {
		m := img.Mirrors[img.TopicIDs[name]]
		return m != nil && m.Move == nil && m.State == mirror.Stopped.String()
	}
	isFailback := cmd.Verb == push.Failback || cmd.Verb == push.CancelFailback
	return isFailback && stored.TargetName(link) != "" && !slices.ContainsFunc(cmd.Topics, hasOpenedHere)
}

// returnTopics is Push for such a command.
func (r *runner) returnTopics(ctx context.Context, cmd push.Command) ([]push.Outcome, error) {
	asked := back.Command{Command: cmd}
	if cmd.Method == pushplan.Recreate {
		asked.Recreate = cmd.Topics
	} else if cmd.Method != "" || cmd.LiveWins {
		return nil, errReturnOption
	}
	p, err := r.commandReturns(ctx, asked)
	outcomes := p.Outcomes()
	for i, out := range outcomes {
		outcomes[i] = out.Worded(func(o obstacle.Obstacle) string { return explain.ForReturn(r.name, o) })
	}
	return outcomes, err
}

var errReturnOption = failure.OfRequest("A moved topic returns with the records and offsets of the target. Of the options that choose a method, only " +
	"--recreate applies.")

func (r *runner) commandReturns(ctx context.Context, cmd back.Command) (none back.Plan, _ error) {
	img := r.ls.env.Metadata.Image()
	for _, link := range []*meta.Link{img.Links[r.id], stored.TargetOf(img, r.id)} {
		if link != nil && settings.ConnectionOf(link.Configs) == protocol.Inbound {
			return none, failure.OfRequest("Cluster link '%s' gets its connections from an agent, which serves only that link. To return its topics to the source, "+
				"let go of them, and create a second move from the target to the source.", link.Name)
		}
	}
	p, err := r.returns.Command(ctx, cmd)
	switch {
	case err == nil:
		return p, nil
	case errcode.Of(err) == string(mirror.BrokerUnavailable):
		return none, failure.OfBroker("carry out the command", err)
	}
	return none, failure.OfSource("plan the failback, which needs both the source and the target", err)
}

// returnAll is Switch for the failback of a link with a target.
func (ls *Links) returnAll(ctx context.Context, link *meta.Link, whole protect.Command) (none api.SwitchPlan, _ error) {
	r, rq := ls.runner(link.ID), cmp.Or(whole.Failback, &api.FailbackRequest{})
	if r == nil {
		return none, failure.NotRunning(link.Name)
	}
	if err := ls.checkSourceIsSame(ctx, link); err != nil && !whole.Cancel {
		return none, err
	}
	if rq.FalseAlarm || rq.NewClusterID != "" || len(rq.TranslateOffsets)+len(rq.Delete) > 0 {
		return none, errReturnOption
	}
	cmd := back.Command{Recreate: rq.Recreate, Command: push.Command{Verb: push.Failback, Prepare: rq.Prepare, NoLock: rq.NoLock,
		AcceptDifference: rq.AcceptDifference, Configs: whole.Admin, Principal: rq.SourcePrincipal, ValidateOnly: whole.ValidateOnly}}
	if whole.Cancel {
		cmd.Verb = push.CancelFailback
	} else if err := cmp.Or(ls.checkCredentials(link, whole.Admin), ls.checkConfirmed(link)); err != nil {
		return none, err
	}
	img := ls.env.Metadata.Image()
	all := returnable(img, link, cmd.Verb)
	for _, name := range slices.Concat(rq.Recreate, rq.Leave) {
		if !slices.Contains(all, name) && link.Returns[name] == nil {
			return none, failure.OfRequest("Cluster link '%s' has no moved topic '%s'. Nothing was changed.", link.Name, name)
		}
	}
	cmd.Topics = slices.DeleteFunc(all, func(name string) bool { return slices.Contains(rq.Leave, name) })
	p, err := r.commandReturns(ctx, cmd)
	return p.OfLink(link.Name, cmd, *rq), err
}

// returnable lists the topics that a failback of all moved topics takes, or that its cancellation does.
func returnable(img *meta.Image, link *meta.Link, verb push.Verb) (names []string) {
	for name, ret := range link.Returns {
		hasFailed := verb == push.CancelFailback && ret.Error != ""
		// The status still shows such a topic as returning. If its source is lost, the answer must say how to make the target writable.
		isReleasing := verb == push.CancelFailback && ret.Stage == stored.ReturnReleasing
		isUnderway := stored.ReturnRuns(ret) && !stored.HasReturned(ret)
		if hasFailed || isReleasing || isUnderway {
			names = append(names, name)
		}
	}
	for _, m := range stored.Mirrors(img, link.ID) {
		if verb == push.Failback && m.Rec.Move != nil {
			names = append(names, m.Topic.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// checkNoReturn returns an error if one of some topics is returning, or any topic of the link if none is named.
func checkNoReturn(link *meta.Link, topics ...string) error {
	for _, name := range slices.Sorted(maps.Keys(link.Returns)) {
		ret := link.Returns[name]
		isMeant := len(topics) == 0 || slices.Contains(topics, name)
		if isMeant && ret.Stage == stored.ReturnAbandoning {
			return &Error{Kind: InUse, Text: fmt.Sprintf("The canceled failback of topic '%s' has not undone its changes yet, so nothing was changed.", name),
				Hint: "That needs the source. If it is gone for good, move the remaining topics, and then run '" +
					shellword.Command("hawser link delete", link.Name, "--with-live-mirrors") + "'."}
		}
		if isMeant && stored.ReturnRuns(ret) && !stored.HasReturned(ret) {
			return &Error{Kind: InUse, Text: fmt.Sprintf("Topic '%s' is returning to the source, so nothing was changed.", name),
				Hint: "Wait until its failback has ended, or run '" + shellword.Command("hawser mirror failback", name, "--link", link.Name, "--cancel") + "'."}
		}
	}
	return nil
}

// checkReturnDeletion decides about the deletion of a copy that belongs to a running return. Only the return itself deletes those.
func checkReturnDeletion(img *meta.Image, topic *meta.Topic) (isDecided bool, _ error) {
	for id := range img.Links {
		for _, t := range wayback.Topics(img, id) {
			isBack := t.Back != nil && t.Back.Topic == topic.ID
			isSaved := t.Recreate != nil && t.Recreate.Quarantine == topic.Name
			switch {
			case !stored.ReturnRuns(t.TopicReturn), !isBack && !isSaved && t.Copy != topic.ID:
			case stored.HasReturned(t.TopicReturn), isBack && wayback.Next(t) == wayback.DeleteBack:
				return true, nil
			default:
				return true, kafka.Errorf(kafka.InvalidRequest, "%v", checkNoReturn(img.Links[id], t.Name))
			}
		}
	}
	return false, nil
}

// deleteHidden deletes the hidden links of a move. It first gives its returns some time to undo their changes, but a Kafka may be gone.
func (d deletion) deleteHidden(ctx context.Context) error {
	r := d.ls.runner(d.link.ID)
	if r == nil || stored.IsHidden(d.link) {
		return nil
	}
	if err := r.reversal.GiveUp(ctx, unlockMax); err != nil {
		return failure.OfBroker("end the reversal of the link", err)
	}
	if err := r.returns.GiveUp(ctx, unlockMax); err != nil {
		return failure.OfBroker("end the failbacks of the link", err)
	}
	for _, link := range back.HiddenLinks(d.ls.env.Metadata.Image(), d.link.ID) {
		if stored.TargetName(link) != "" { // so that the deletion does not wait for the source
			if err := d.ls.AlterConfigs(ctx, link.Name, []AlterConfig{{Name: config.TargetLink}}, false); err != nil && d.ls.runner(link.ID) != nil {
				return err
			}
		}
	}
	for _, link := range slices.Backward(back.HiddenLinks(d.ls.env.Metadata.Image(), d.link.ID)) {
		if err := d.ls.Delete(ctx, link.Name, true, false); err != nil && d.ls.runner(link.ID) != nil {
			return err
		}
	}
	return nil
}

// heardOnTarget is Heard for the pushes of a return. r is the hidden link that mirrors the target.
func (r *runner) heardOnTarget(ctx context.Context, topics []kafka.TopicID) (map[kafka.TopicID][]offsetplan.GroupPosition, error) {
	cluster, err := r.remote.Source()
	if err != nil {
		return nil, err
	}
	img, ids := r.ls.env.Metadata.Image(), map[string]kafka.TopicID{}
	for _, id := range topics {
		if m := img.Mirrors[id]; m != nil {
			ids[m.SourceTopic] = id
		}
	}
	ctx, cancel := context.WithTimeout(ctx, checkMax)
	defer cancel()
	found, err := carry.ReadPositions(ctx, cluster, slices.Collect(maps.Keys(ids)), r.remote.Settings().Offsets.Filters.Match)
	if err != nil {
		return nil, err
	}
	heard := map[kafka.TopicID][]offsetplan.GroupPosition{}
	for name, id := range ids {
		heard[id] = found[name]
	}
	return heard, nil
}

// leftovers is push.Runner.Leftovers with the late locks of a return, which ACL sync must not copy to the target either.
func (r *runner) leftovers() map[aclplan.ACL]bool {
	left := r.pushes.Leftovers()
	if hidden := r.ls.runner(r.ls.env.Metadata.Image().LinkIDs[back.WriterName(r.id)]); hidden != nil {
		maps.Copy(left, hidden.pushes.Leftovers())
	}
	return left
}
