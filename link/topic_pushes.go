package link

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/clients"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/local/quarantine"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/gapplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/meta"
)

// pushCommandMax limits the time in which a command compares topics with the other cluster.
const pushCommandMax = 55 * time.Second

// Push carries out a command to the pushes or failbacks of a link. It returns one outcome for each topic, by name, once the command is stored.
func (ls *Links) Push(ctx context.Context, link string, cmd push.Command) ([]push.Outcome, error) {
	img, rec, err := ls.named(link)
	if err != nil {
		return nil, err
	}
	if err := ls.checkPush(rec, cmd); err != nil {
		return nil, err
	}
	if stored.IsPair(rec) && cmd.Verb == push.Failback {
		return nil, refuseReturn(rec)
	}
	if err := ls.checkConfirmed(rec); err != nil && cmd.Verb != push.CancelFailback && cmd.Verb != push.Delete {
		return nil, err
	}
	cmd.Matched = cmd.Matched || cmd.Pattern != ""
	if cmd.Topics, err = selected(cmd.Topics, cmd.Pattern, candidates(img, rec, cmd)); err != nil {
		return nil, err
	}
	r := ls.runner(rec.ID)
	if r == nil {
		return nil, failure.NotRunning(link)
	}
	ctx, cancel := context.WithTimeout(ctx, pushCommandMax)
	defer cancel()
	if returnsMoved(img, rec, cmd) {
		if err := ls.checkSourceIsSame(ctx, rec); err != nil && cmd.Verb == push.Failback {
			return nil, err
		}
		return r.returnTopics(ctx, cmd)
	}
	outcomes, err := r.pushes.Command(ctx, cmd)
	switch {
	case errcode.Of(err) == string(mirror.BrokerUnavailable) && err != nil:
		return nil, failure.OfBroker("carry out the command", err)
	case err != nil:
		return nil, failure.OfSource("use the other cluster", err)
	}
	for i, out := range outcomes {
		outcomes[i] = out.Worded(func(o obstacle.Obstacle) string { return explain.ForTopic(link, o) })
	}
	warnOfRedirection(ls.env.Metadata.Image(), rec, cmd, outcomes)
	return outcomes, ls.stopLeft(ctx, rec, cmd)
}

func (ls *Links) checkPush(link *meta.Link, cmd push.Command) error {
	pushes := settings.ModeOf(link.Configs) == config.ModePush
	switch {
	case cmd.Verb.OfFailbacks() && pushes:
		return failure.OfRequest("Cluster link '%s' has the mode PUSH, so it has no mirror topics that could fail back.", link.Name)
	case !cmd.Verb.OfFailbacks() && !pushes:
		return failure.OfRequest("Cluster link '%s' does not have the mode PUSH. Create one with 'hawser link create NAME --target-bootstrap-server "+
			"HOST:PORT'. To return a topic to its source, use 'hawser mirror failback'.", link.Name)
	case settings.ConnectionOf(link.Configs) == protocol.Inbound && settings.Bidirectional(link) || settings.ModeOf(link.Configs) == protocol.Source:
		return failure.OfRequest("Cluster link '%s' opens no connections to a source, so it cannot fail back. Use truncate-and-restore on a "+
			"BIDIRECTIONAL link.", link.Name)
	case cmd.Prepare && (cmd.Verb != push.Failback || cmd.Method == pushplan.DiscardWrites):
		return failure.OfRequest("Only a failback that writes records can be prepared.")
	case cmd.LiveWins && (cmd.Verb != push.Failback || cmd.Method == pushplan.DiscardWrites):
		return failure.OfRequest("Only a failback that writes records can let the values of this cluster win.")
	case cmd.Verb == push.Create && cmd.Method != "" && cmd.Method != pushplan.TranslateOffsets:
		return failure.OfRequest("A push cannot use the method %s.", cmd.Method)
	}
	return ls.checkCredentials(link, cmd.Configs)
}

// checkCredentials checks the credentials of a command, if it has any.
func (ls *Links) checkCredentials(link *meta.Link, configs map[string]string) error {
	if len(configs) == 0 {
		return nil
	}
	if settings.ConnectionOf(link.Configs) == protocol.Inbound {
		return failure.OfRequest("Cluster link '%s' opens no connections, so it cannot use other credentials. Give the permissions to the user of its agent.",
			link.Name)
	}
	if err := ls.checkFiles(configs); err != nil {
		return err
	}
	if err := settings.CheckLogin(link, configs); err != nil {
		return failure.OfRequest("The credentials cannot be used: %v.", err)
	}
	return nil
}

// pushable returns how a pattern selects the topics of a command.
func pushable(img *meta.Image, link *meta.Link, verb push.Verb) func(*regexp.Regexp) []string {
	return func(whole *regexp.Regexp) (names []string) {
		orphans := outage.Awaited(img, link)
		for id, topic := range img.Topics {
			is := img.Pushes[meta.PushID(link.ID, id)] != nil
			switch m := img.Mirrors[id]; verb {
			case push.Failback:
				is = m != nil && m.Link == link.ID && !stored.NewMirror(m, topic).State.Live() || orphans[id]
			case push.CancelFailback:
				is = is && !stored.StageOf(img.Pushes[meta.PushID(link.ID, id)]).Ended()
			case push.Complete: // a promotion completes the other pushes of a move
				p := img.Pushes[meta.PushID(link.ID, id)]
				isMirrored := stored.OfMove(p) && m != nil && m.Move == nil
				is = is && (!isMirrored || stored.AwaitsCommand(p) || p.Merged().Left)
			case push.Create:
				is = !kafka.IsInternal(topic.Name) && !quarantine.Is(topic.Name)
			}
			if is && whole.MatchString(topic.Name) {
				names = append(names, topic.Name)
			}
		}
		if verb.OfFailbacks() {
			names = append(names, slices.DeleteFunc(returnable(img, link, verb), func(name string) bool { return !whole.MatchString(name) })...)
		}
		slices.Sort(names)
		return slices.Compact(names)
	}
}

// candidates is pushable. A pattern that discards the writes of a link's failover spares the topics that had moved before.
func candidates(img *meta.Image, link *meta.Link, cmd push.Command) func(*regexp.Regexp) []string {
	all := pushable(img, link, cmd.Verb)
	if cmd.Method != pushplan.DiscardWrites || !stored.StepOf(img, link.ID).Open() {
		return all
	}
	acknowledged := settings.Acknowledged(link)
	var failoverMs int64
	if s := img.Switchovers[link.ID]; s.ReleasedMs == 0 { // a release has also returned the topics that had failed over singly
		failoverMs = s.FailoverMs
	}
	return func(pattern *regexp.Regexp) []string {
		return slices.DeleteFunc(all(pattern), func(name string) bool {
			rec := img.Mirrors[img.TopicIDs[name]]
			return local.SplitOff(acknowledged, name) || rec != nil && switching.LiveBefore(rec, failoverMs)
		})
	}
}

// Pushable lists the topics that the pattern of a command selects, so that a caller can check the user's permissions for each of them.
func (ls *Links) Pushable(link string, cmd push.Command) ([]string, error) {
	img, rec, err := ls.named(link)
	if err != nil {
		return nil, err
	}
	return selected(nil, cmd.Pattern, candidates(img, rec, cmd))
}

// Pushes lists the pushes and failbacks of a link, or of all links for "".
func (ls *Links) Pushes(link string) ([]push.Info, error) {
	if link == "" {
		return ls.PushesOf(nil), nil
	}
	if _, _, err := ls.named(link); err != nil {
		return nil, err
	}
	return ls.PushesOf([]string{link}), nil
}

// PushesOf lists the pushes of the links with these names, or of all, by link and topic. Only the coordinator of a link knows their lag.
func (ls *Links) PushesOf(links []string) []push.Info {
	img, list := ls.env.Metadata.Image(), []push.Info{}
	if !stored.HasPushesOrReturns(img) {
		return list
	}
	for _, rec := range sortedLinks(img, links) {
		_, here := ls.coordinator(rec.ID)
		if r := ls.runner(rec.ID); r != nil && here {
			list = append(list, r.pushes.Infos(img, rec)...)
		} else {
			list = append(list, push.Stored(img, rec)...)
		}
		if r := ls.runner(rec.ID); r != nil {
			list = append(list, r.returns.Infos(img)...)
		}
	}
	for i, info := range list {
		list[i].Problem.Text = explain.ForTopic(info.Link, obstacle.Obstacle{Reason: info.Problem.Text, Remedies: info.Remedies})
	}
	return list
}

// OwnPushes lists the pushes of the links that this broker coordinates.
func (ls *Links) OwnPushes() []push.Info {
	ids := ls.env.Metadata.Image().LinkIDs
	return slices.DeleteFunc(ls.PushesOf(nil), func(p push.Info) bool {
		_, here := ls.coordinator(ids[p.Link])
		return !here
	})
}

// MirrorLag implements push.Link.
func (l procedureLink) MirrorLag(ctx context.Context, topic kafka.TopicID) string {
	img := l.runner.ls.env.Metadata.Image()
	rec := img.Mirrors[topic]
	if rec == nil || img.Topics[topic] == nil || !stored.NewMirror(rec, img.Topics[topic]).State.Live() {
		return ""
	}
	r := l.runner.ls.runner(rec.Link)
	if r == nil {
		return "its link is starting"
	}
	found := r.partitions.Compare(ctx, stored.NewMirror(rec, img.Topics[topic]))
	if found.CaughtUp {
		return ""
	}
	return found.Text + ". Stop its producers. If its source is gone, fail it over"
}

// showFailback adds to the description of a STOPPED topic what its failback does.
func (r *runner) showFailback(img *meta.Image, m stored.Mirror, info *MirrorInfo) {
	rec := img.FailbackOf(m.Topic.ID)
	if rec == nil || m.State.Live() {
		return
	}
	if stored.FailingBack(img, m.Topic.ID) {
		info.Status, info.StateMs = mirror.PendingMirror.String(), rec.StageMs
	}
	for _, p := range []mirror.Problem{r.pushes.Problem(rec), {Code: rec.Error, Text: rec.ErrorText}} {
		if p.Code != "" {
			info.TransitionErrors = append(info.TransitionErrors, Coded{p.Code, "failback: " + p.Text})
		}
	}
}

// endsFailback reports whether the command is a failover of a topic that is in a failback.
func (e *execution) endsFailback(img *meta.Image, m stored.Mirror) bool {
	return e.event == mirror.FailoverAsked && m.Rec != nil && m.Rec.Link == e.link.ID &&
		stored.Running(img.FailbackOf(m.Topic.ID))
}

// abandonFailbacks makes topics writable that are in a failback. Like every failover, it does not need the source.
func (e *execution) abandonFailbacks(ctx context.Context) error {
	r := e.ls.runner(e.link.ID)
	if r == nil {
		return failure.NotRunning(e.link.Name)
	}
	cmd := push.Command{Verb: push.Abandon, Topics: e.failbacks, Gap: e.gap}
	if e.sizesGap() {
		cmd.Gap = gapplan.Least
	}
	outcomes, err := r.pushes.Command(ctx, cmd)
	for _, one := range outcomes {
		if one.Code != 0 { // it was completed meanwhile
			err = errors.Join(err, errors.New(one.Text+" Try again"))
		}
	}
	if err != nil {
		return failure.OfBroker("end the failback", err)
	}
	return nil
}

// chooseGap decides how many offsets a failover leaves unused.
func (e *execution) chooseGap() error {
	if e.cmd.Verb != Failover {
		return nil
	}
	e.gap = settings.OffsetGap(e.link)
	if e.cmd.Gap != nil {
		e.gap = *e.cmd.Gap
	}
	if e.gap < 0 || e.gap > config.OffsetGapMax {
		return failure.OfRequest("The offset gap is %d. It must be between 0 and %d.", e.gap, config.OffsetGapMax)
	}
	return nil
}

// warnOfRedirection says what a failback does for running clients, and which of them cannot follow it.
func warnOfRedirection(img *meta.Image, link *meta.Link, cmd push.Command, outcomes []push.Outcome) {
	if cmd.Verb != push.Failback || len(outcomes) == 0 || !settings.ClientsOf(link.Configs).Moves() {
		return
	}
	if first := slices.IndexFunc(outcomes, func(out push.Outcome) bool { return out.Code == 0 }); first >= 0 && clients.NeedsTransactionLog(img, link) {
		outcomes[first].Changes = append(outcomes[first].Changes, "Create "+clients.TransactionLogText+".")
	}
	outcomes[0].Warnings = append(outcomes[0].Warnings, "Running clients are sent to the source when all topics of the link have returned. Groups "+
		"then read the records since their last commit again, which 'hawser link failback' avoids. Restart transactional producers afterwards.")
}
