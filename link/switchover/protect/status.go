package protect

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/standing"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/clients"
	"github.com/hawserio/hawser/link/switchover/outage"
	"github.com/hawserio/hawser/link/switchover/push"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

const (
	// checkWait is how long a status waits for the check that it has asked for.
	checkWait = 400 * time.Millisecond
	// checkAgain is the age from which a result with errors is checked again when someone looks. They may be corrected.
	checkAgain = 10 * time.Second
)

// Look says how much a status may cost.
type Look int

// The looks.
const (
	Passive Look = iota // it begins no check
	Usual               // it begins one in the background if the last one may be outdated
	Fresh               // it begins one, and waits for it a moment
)

// Status says where the link stands.
func (r *Runner) Status(ctx context.Context, look Look) api.LinkStatus {
	img := r.image()
	link := img.Links[r.ID]
	if link == nil {
		link = &meta.Link{}
	}
	s, step := r.record()
	f := standing.Facts{Link: r.Name, Step: step, Protects: settings.Protects(link), HasAdmin: settings.Admin(link) != nil, HasReport: s.Report != nil,
		TwoWay: settings.Bidirectional(link)}
	var checked <-chan struct{}
	last, known := r.Checker.Last()
	if look != Passive && !step.Open() && (look == Fresh || last.Open(readiness.Error) > 0) { // it may have been corrected on this cluster
		last, known = r.Checker.Current()
	}
	if outdated := !known || last.Read.UnixMilli() < s.StepMs || last.Open(readiness.Error) > 0 && r.Broker.Now().Sub(last.Read) > checkAgain; !step.Open() &&
		r.Remote.Health().Problem.Code == "" && (look == Fresh || look == Usual && outdated) {
		checked = r.check()
	}
	patience := time.NewTimer(checkWait)
	defer patience.Stop()
	f.Topics = r.topics(img)
	if checked != nil && look == Fresh {
		select {
		case <-checked:
		case <-patience.C:
		case <-ctx.Done():
		}
	}
	health := r.Remote.Health()
	f.Now, f.Health, f.Problem, f.LastContact = r.Broker.Now(), health.State, health.Problem, r.Remote.LastContact()
	last, known = r.Checker.Last()
	f.Checked = known && (step.Open() || last.Read.UnixMilli() >= s.StepMs || f.Problem.Code != "")
	if f.Checked {
		f.Findings = r.findings()
	}
	f.Missing = r.lastMissing()
	r.mu.Lock()
	f.Checking = r.checked != nil
	if r.waits.step == step {
		f.Waits, f.Stuck = r.waits.text, r.waits.stuck
	}
	r.mu.Unlock()
	if step.Open() {
		r.addSwitchover(img, s, &f)
	}
	if o := img.Outages[r.ID]; o != nil && f.FailoverMs == 0 {
		f.FailoverMs = o.SinceMs
	}
	f.Missing = r.missed(f.Missing)
	r.addFences(img, &f)
	addHold(img, link, &f)
	f.Registries, f.RegistryProblem = r.Schemas.Unfinished(), sentence(r.Schemas.Problem())
	if f.Problem.Code != "" && look == Fresh { // it may be back, and the checks of a lost source are rare
		r.Remote.Check()
	}
	if step.Open() && !f.TwoWay {
		a := r.away(img, s, nil)
		f.Created, f.ChangedUsers = len(a.created)+len(a.staying), union(outage.ChangedUsers(img, r.ID), nil)
	}
	if f.TwoWay {
		own, mirrored := r.writable(img), r.mirroredThere(ctx, look == Fresh)
		f.Own, f.OtherKnown, f.Unmirrored = len(own), mirrored != nil, slices.DeleteFunc(own, func(name string) bool { return mirrored[name] })
	}
	return standing.Judge(f)
}

func (r *Runner) addSwitchover(img *meta.Image, s meta.Switchover, f *standing.Facts) {
	f.Undone, f.Unfenced, f.FailoverMs = s.Undone, s.Unfenced, s.FailoverMs
	f.Missing = slices.DeleteFunc(slices.Clone(s.Missing), func(name string) bool { return img.TopicByName(name) != nil })
	if s.Fence && plan.Step(s.Step) == plan.StepHere {
		f.Fencing = 1
	}
	if s.Planned {
		f.Mode = api.Planned
	} else if s.FailoverMs != 0 {
		f.Mode = api.Emergency
	}
	if s.Return != nil {
		f.Finish, f.NoLock = s.Return.Finish, s.Return.NoLock
		f.Topics = slices.DeleteFunc(f.Topics, func(t standing.Topic) bool { return slices.Contains(s.Return.Leave, t.Name) })
	}
}

func addHold(img *meta.Image, link *meta.Link, f *standing.Facts) {
	ms, bytes := settings.CompactionHold(link)
	for _, t := range f.Topics {
		m := img.Mirrors[img.TopicIDs[t.Name]]
		if ms == 0 || m == nil || t.State.Live() || !plan.Compacts(img.Topics[m.Topic].Configs["cleanup.policy"]) {
			continue
		}
		if until := time.UnixMilli(m.StateMs).Add(standing.HoldTime(ms)); f.HeldUntil.IsZero() || until.Before(f.HeldUntil) {
			f.HeldUntil, f.HeldBytes = until, bytes
		}
	}
}

func (r *Runner) addFences(img *meta.Image, f *standing.Facts) {
	for _, one := range r.Pushes.Fences() {
		m := img.Mirrors[img.TopicIDs[cmp.Or(one.Topic, r.Remote.Settings().Prefix+one.SourceTopic)]]
		switch here := m != nil && !stored.NewMirror(m, nil).State.Follows(); {
		case !here && !f.Step.Open():
			f.Leftover = append(f.Leftover, one.SourceTopic)
		case !here:
		case one.State == plan.Fenced:
			f.Fenced++
		case one.State == plan.FencePending:
			f.Fencing++
		}
		f.FenceProblem = cmp.Or(f.FenceProblem, sentence(one.Problem.Text))
	}
}

// topics returns the facts of the link's topics, with those of their failbacks.
func (r *Runner) topics(img *meta.Image) []standing.Topic {
	moved, failbacks := r.moved(), map[string]push.Info{}
	if link := img.Links[r.ID]; link != nil && len(img.Pushes) > 0 {
		for _, info := range r.Pushes.Infos(img, link) {
			failbacks[info.Topic] = info
		}
	}
	var sinceMs int64
	if s := img.Switchovers[r.ID]; s != nil && s.Return != nil {
		sinceMs = s.Return.AtMs
	}
	topics := slices.DeleteFunc(r.Mirrors.Describe(), func(t standing.Topic) bool {
		return img.Mirrors[img.TopicIDs[t.Name]] == nil || !t.State.Live() && moved(t.Name)
	})
	for i := range topics {
		t := &topics[i]
		m := img.Mirrors[img.TopicIDs[t.Name]]
		t.State, t.Side = stored.NewMirror(m, nil).State, clients.SideOfTopic(img, m)
		info, is := failbacks[t.Name]
		if failed := sinceMs != 0 && info.StageMs > sinceMs && info.Stage != plan.Complete; !is || t.State.Live() ||
			!stored.Running(img.FailbackOf(m.Topic)) && !failed {
			continue
		}
		t.Stage, t.KeepsUp, t.Lag, t.Handed = info.Stage, info.KeepsUp, info.Lag(), stored.Handed(img.FailbackOf(m.Topic))
		t.Problem = sentence(info.Problem.Text)
		if info.TimeLeft != plan.TimeUnknown {
			t.Left = &info.TimeLeft
		}
		if !stored.Running(img.FailbackOf(m.Topic)) {
			t.Problem = cmp.Or(withoutOptions(info.Error.Text), t.Problem)
		}
	}
	return topics
}

// findings returns the errors of the last check that the operator has not accepted.
func (r *Runner) findings() (list []standing.Finding) {
	last, _ := r.Checker.Last()
	set := r.Remote.Settings()
	for _, f := range last.Findings {
		if f.Code == "TOPIC_NOT_MIRRORED" && set.AutoCreate.Enabled && set.AutoCreate.Filters.Match(f.Subject) && r.image().TopicByName(set.Prefix+f.Subject) == nil {
			f.Text, f.Fix = "The topic is not mirrored yet. The link looks for new topics every "+seconds(set.AutoCreate.Period)+".", ""
		}
		if f.Severity == readiness.Error && !f.AcknowledgedBy(set.Acknowledged) {
			list = append(list, standing.Finding{Code: f.Code, Subject: f.Subject, Text: f.Text, Fix: f.Fix})
		}
	}
	return list
}

// check has RunChecks begin a check, and returns a channel that is closed at its end.
func (r *Runner) check() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.checked == nil {
		r.checked = make(chan struct{})
		wakeup.Send(r.checks)
	}
	return r.checked
}

// RunChecks makes the checks that a status has asked for, until ctx ends.
func (r *Runner) RunChecks(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.checks:
		}
		r.Checker.Check(ctx)
		r.mu.Lock()
		close(r.checked)
		r.checked = nil
		r.mu.Unlock()
	}
}
