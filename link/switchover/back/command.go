package back

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// topicsMax and partitionsMax limit what can return at the same time, because one record has it all.
const (
	topicsMax     = 1000
	partitionsMax = 10_000
)

// Command begins, continues or cancels the returns of some topics.
type Command struct {
	push.Command
	// Recreate has the topics that may be deleted on the source. Those that can be continued are not.
	Recreate []string
}

// Plan is what a command does, or would do. The topics of a wave belong together, so it changes all of them or none.
type Plan struct {
	Topics []push.Outcome
	// Changes, Warnings and Obstacles are about the whole wave. Each obstacle names at least one topic.
	Changes, Warnings []string
	Obstacles         []obstacle.Obstacle
	// OnNeither counts the records, at most, that will be on neither Kafka once a topic is replaced on the source.
	OnNeither map[string]int64
}

// IsRefused reports whether the command changes nothing, because a topic has an obstacle.
func (p Plan) IsRefused() bool {
	return len(p.Obstacles) > 0 || slices.ContainsFunc(p.Topics, func(out push.Outcome) bool { return out.Code != 0 })
}

// Outcomes returns the plan as the answer to a command for single topics.
func (p Plan) Outcomes() []push.Outcome {
	list := slices.Clone(p.Topics)
	for _, why := range p.Obstacles { // each can be long, so only one topic has it
		isFree := func(out push.Outcome) bool { return out.Code == 0 && slices.Contains(why.Topics, out.Topic) }
		if i := slices.IndexFunc(list, isFree); i >= 0 {
			refuse(&list[i], why)
		} else {
			list[0].Warnings = append(slices.Clip(list[0].Warnings), why.Reason)
		}
	}
	if p.IsRefused() {
		for i := range list {
			refuse(&list[i], obstacle.New(obstacle.AwaitsTopic, "The topics of one command return together, and another one is refused."))
			list[i].Changes = nil
		}
	} else if len(list) > 0 {
		last := &list[len(list)-1]
		last.Changes = slices.Concat(last.Changes, p.Changes)
		last.Warnings = slices.Concat(last.Warnings, p.Warnings)
	}
	return list
}

// refuse keeps the first obstacle of a topic.
func refuse(out *push.Outcome, why obstacle.Obstacle) {
	if out.Code == 0 {
		out.Code = http.StatusBadRequest
		out.Text = why.Reason
		out.Obstacle = why
	}
}

// Command returns once the command is stored: Run does the work. An error means that a Kafka cannot be read.
func (r *Runner) Command(ctx context.Context, cmd Command) (Plan, error) {
	p := Plan{Topics: make([]push.Outcome, len(cmd.Topics)), OnNeither: map[string]int64{}}
	for i, name := range cmd.Topics {
		p.Topics[i].Topic = name
	}
	s := &survey{Runner: r, cmd: cmd, img: r.broker.Metadata.Image(), plan: &p}
	if s.img.Links[r.id] == nil {
		return p, errStarting
	}
	s.chooseLogin()
	if cmd.Verb == push.CancelFailback {
		return p, s.cancel(ctx)
	}
	for i := range p.Topics {
		s.admit(&p.Topics[i])
	}
	if cmd.Prepare {
		s.keepWavesWhole()
	}
	if err := s.run(ctx); err != nil || cmd.ValidateOnly || p.IsRefused() {
		return p, err
	}
	return p, r.store(ctx, s.login, s.apply)
}

// chooseLogin takes the command's own login. Without one, it takes that of a running return, the stored admin login, or the link's.
func (s *survey) chooseLogin() {
	move := s.img.Links[s.id]
	s.login = logins.Choose(s.broker, s.id, s.cmd.Configs)
	s.principal = s.cmd.Principal
	if ret := anyRunning(move); ret != nil && !s.login.Replaces(ret.Login) {
		s.login = logins.Login{Name: ret.Login, Configs: settings.Login(move, ret.Login)}
		s.principal = cmp.Or(s.principal, ret.Principal)
	}
}

// admit decides what needs no look at a Kafka.
func (s *survey) admit(out *push.Outcome) {
	ret := stored.ReturnOf(s.img, s.id, out.Topic)
	topic := s.img.TopicByName(out.Topic)
	m := s.img.Mirrors[s.img.TopicIDs[out.Topic]]
	hasMovedAgain := stored.ReturnIn(ret, stored.ReturnComplete) && (m == nil || m.Move != nil)
	switch {
	case stored.ReturnIn(ret, stored.ReturnCanceling, stored.ReturnAbandoning):
		refuse(out, obstacle.New(obstacle.TopicRefused, "The last failback of the topic is still undoing its changes.").With(obstacle.Wait))
	case stored.HasReturned(ret) && !hasMovedAgain:
	case stored.ReturnRuns(ret):
		out.Method = methodOf(ret)
		s.continued = append(s.continued, out.Topic)
	case topic != nil && (m == nil || m.Link != s.id):
		refuse(out, obstacle.New(obstacle.TopicRefused, "Topic '%s' does not belong to link '%s'.", out.Topic, s.name))
	case m != nil && (m.Move == nil || !stored.Moves(s.img, m, m.Move.Target)):
		refuse(out, obstacle.New(obstacle.TopicRefused, "Topic '%s' has not moved to the target, so there is nothing to return.", out.Topic))
	case m != nil && !stored.OnTarget(s.img, m):
		refuse(out, obstacle.New(obstacle.TopicRefused, "Topic '%s' is still becoming writable on the target.", out.Topic).With(obstacle.Wait))
	case topicplan.MayChange(out.Topic) != nil:
		refuse(out, obstacle.New(obstacle.TopicRefused, "%v", topicplan.MayChange(out.Topic)))
	default:
		s.begun = append(s.begun, &candidate{name: out.Topic, out: out, moved: m, forward: stored.MovePush(s.img, m), img: s.img})
	}
}

func methodOf(ret *meta.TopicReturn) pushplan.Method {
	if ret.Recreate != nil {
		return pushplan.Recreate
	}
	return pushplan.SameOffsets
}

// apply puts the topics of the command into a new wave.
func (s *survey) apply(img *meta.Image, all map[string]*meta.TopicReturn) error {
	wave := s.broker.NewID()
	for _, c := range s.begun {
		if stored.ReturnRuns(all[c.name]) || img.TopicIDs[c.name] != c.ret.Copy {
			return fmt.Errorf("another command has changed topic '%s' meanwhile. Try again", c.name)
		}
		all[c.name] = c.ret
	}
	for _, name := range s.cmd.Topics {
		if stored.ReturnIn(all[name], stored.ReturnSaving, stored.ReturnRecreating, stored.ReturnCopying) {
			ret := *all[name]
			ret.Wave = wave
			ret.Finish = !s.cmd.Prepare
			all[name] = &ret
		}
	}
	s.shareLogin(all)
	return nil
}

// shareLogin gives all running returns the login of the command, because one link writes for all of them.
func (s *survey) shareLogin(all map[string]*meta.TopicReturn) {
	for name, old := range all {
		if stored.ReturnRuns(old) {
			ret := *old
			ret.Login = s.login.Name
			ret.Principal = s.principal
			all[name] = &ret
		}
	}
}
