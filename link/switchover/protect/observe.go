package protect

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/clients"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/mirroring/task"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/schemas/merge"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/purpose"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/roleplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// observe collects what the parts of the link know. It does not ask the source.
func (r *Runner) observe(ctx context.Context, job Job) error {
	s := job.State
	health := r.Remote.Health()
	registries := settings.SchemasOf(s.Link)
	o := &job.Facts.Observed
	*o = switching.Observed{At: r.Broker.Now(), Seen: r.seen(s), Health: health.State, Problem: health.Problem, LastContact: r.Remote.LastContact(),
		FenceProblems: map[string]string{}, Damage: r.Guard.Findings()}
	o.Throttled = health.Throttled
	o.Registry = switching.Registry{URL: registries.Target.URL, Synced: registries.Enabled, Unfinished: r.Schemas.Unfinished(), Problem: r.Schemas.Problem(),
		Closed: s.Link.Schemas != nil && merge.Phase(s.Link.Schemas.Phase) != merge.Open}
	if s.Link.Swapped { // the registries keep their roles, so the next switch leads to that of the typed source
		o.Registry.URL = registries.Source.URL
	}
	for _, f := range r.Pushes.Fences() {
		o.FenceProblems[f.SourceTopic] = f.Problem.Text
	}
	o.Outlook = r.outlookOf(s)
	o.Standby = r.Pushes.Standby()
	if s.Step.Returns() {
		o.ChangedUsers = slices.Compact(slices.Sorted(slices.Values(outage.ChangedUsers(s.Image, r.ID))))
	}
	if clients.NeedsTransactionLog(s.Image, s.Link) {
		o.TransactionLog = clients.TransactionLogText
	}
	o.Unpushed = r.unpushed(ctx, s)
	o.Target = r.Mirrors.TargetState(ctx)
	o.ReversalProblem = r.Reversal.Problem()
	r.addCheck(o, s.Settings.Purpose.Moves)
	source := PeerOf(s.Image, s.Link)
	o.Problem = source.Problem(o.Problem)
	for i, f := range o.Findings {
		o.Findings[i].Text = source.Text(f.Text)
	}
	r.addApplications(o)
	if s.Settings.Purpose.Moves {
		r.addWrites(ctx, s, o.Seen)
	}
	return nil
}

// unpushed leaves out partitions without a leader. Other alerts name those.
func (r *Runner) unpushed(ctx context.Context, s switching.State) map[kafka.TopicID]int64 {
	ctx, cancel := context.WithTimeout(ctx, aheadMax)
	defer cancel()
	found, _ := push.Unpushed(ctx, r.Broker, s.Pushed())
	return found
}

// addWrites marks the mirror topics whose producers have an open transaction on the source, or already run here.
func (r *Runner) addWrites(ctx context.Context, s switching.State, all map[string]switching.Seen) {
	ctx, cancel := context.WithTimeout(ctx, aheadMax)
	defer cancel()
	following := slices.DeleteFunc(stored.Mirrors(s.Image, r.ID), func(m stored.Mirror) bool { return !m.State.Follows() })
	refusing := r.Partitions.Refusing(ctx, following)
	var whole []leaders.Range
	for _, m := range following {
		whole = append(whole, leaders.Whole(m.Topic)...)
	}
	states, _ := leaders.StatesWithTransactions(ctx, r.Broker, whole) // a partition without a leader has another problem
	for _, m := range following {
		t := all[m.Topic.Name]
		for _, part := range states[m.Topic.ID] {
			t.InTransaction = t.InTransaction || len(part.Transactions) > 0
		}
		t.Refuses = refusing[m.Topic.ID]
		all[m.Topic.Name] = t
	}
}

// seen returns the facts of the link's topics, with those of their failbacks.
func (r *Runner) seen(s switching.State) map[string]switching.Seen {
	all := r.Mirrors.Seen()
	img := s.Image
	source := explain.Peer{Role: "source", Cluster: s.Clusters.Source} // a failback can have a login of its own
	for _, info := range r.Pushes.Infos(img, s.Link) {
		id := img.TopicIDs[info.Topic]
		running := stored.Running(img.FailbackOf(id))
		failed := s.Record.Return != nil && info.StageMs > s.Record.Return.AtMs && info.Stage != pushplan.Complete
		if img.Mirrors[id] == nil || stored.NewMirror(img.Mirrors[id], nil).State.Live() || !running && !failed {
			continue
		}
		t := all[info.Topic]
		t.Stage = info.Stage
		t.KeepsUp = info.KeepsUp
		t.Lost = info.Problem.Code == string(mirror.TargetDiffers)
		t.Lag = info.Lag()
		t.Problem = explain.ForLink(r.Name, obstacle.Obstacle{Reason: info.Problem.Text, Topics: []string{info.Topic}, Remedies: info.Remedies})
		if info.TimeLeft != pushplan.TimeUnknown {
			t.Left = &info.TimeLeft
		}
		if t.Problem == "" && !info.KeepsUp {
			t.Problem = info.Throttle
		}
		if !running {
			t.Problem = cmp.Or(info.Error.Text, t.Problem)
		}
		t.Problem = source.Text(t.Problem)
		all[info.Topic] = t
	}
	return all
}

// addCheck adds the errors of the last check that the operator has not accepted, and the topics that only the source had then or since.
func (r *Runner) addCheck(o *switching.Observed, moves bool) {
	r.mu.Lock()
	o.Checking = r.checked != nil
	r.mu.Unlock()
	last, known := r.Checker.Last()
	if known {
		o.CheckedMs = last.Read.UnixMilli()
	}
	o.LastAuthorizer = r.Checker.SourceHasAuthorizer()
	o.LastDeniesFence = r.Checker.SourceDeniesFence()
	o.Readers = last.Readers
	o.ReadersAt = last.ReadersAt
	set := r.Remote.Settings()
	l := r.lastLacks(last.Findings)
	o.LastMissing = l.missing
	o.LastTaken = l.taken
	o.Unselected = l.unselected
	refused := map[string]bool{}
	for _, c := range l.refused { // the last check can be older than the refusal
		refused[c.Name] = true
		if !topicplan.Acknowledges(set.Acknowledged, purpose.TopicNotMirrored, c.Name) {
			o.Findings = append(o.Findings, switching.Finding{Code: purpose.TopicNotMirrored, Subject: c.Name, Text: c.Why})
		}
	}
	onlyLostTopics := moves && r.onlyLacksTopics()
	for _, f := range last.Findings {
		if onlyLostTopics && f.Code == "TASK_IN_ERROR" && f.Subject == task.TopicConfigsSync {
			continue
		}
		if f.Code == purpose.TopicNotMirrored && refused[f.Subject] {
			continue
		}
		_, coming := slices.BinarySearch(l.coming, f.Subject)
		coming = coming && f.Code == purpose.TopicNotMirrored
		if coming {
			f.Text = "The topic is not mirrored yet. The link looks for new topics every " + seconds(set.AutoCreate.Period) + "."
			f.Advice = switching.Advice{}
		}
		if f.Code == readiness.CodeLogHidden && !f.AcknowledgedBy(set.Acknowledged) {
			o.HiddenLogs = append(o.HiddenLogs, f.Subject)
		}
		if f.Code == string(mirror.TransactionsMayTear) && !f.AcknowledgedBy(set.Acknowledged) {
			o.MayTear = append(o.MayTear, f.Subject)
		}
		if f.Severity == readiness.Error && !f.AcknowledgedBy(set.Acknowledged) {
			o.Findings = append(o.Findings, switching.Finding{Code: f.Code, Subject: f.Subject, Text: f.Text, Advice: f.Advice, Coming: coming})
		}
	}
}

// onlyLacksTopics reports whether config sync fails only for topics that the source has deleted. Each of those has an error of its own. An error of the
// task would be about the whole link, and keep the other topics from moving.
func (r *Runner) onlyLacksTopics() bool {
	isOther := func(p mirror.Problem) bool {
		return p.Code != string(mirror.UnknownTopicOrPartition) && p.Code != string(mirror.SourceTopicIDChanged)
	}
	for _, one := range r.Tasks.Infos() {
		if one.Name == task.TopicConfigsSync {
			return len(one.Problems) > 0 && !slices.ContainsFunc(one.Problems, isOther)
		}
	}
	return false
}

// otherEvery is how long a status uses the answer of another hawser cluster about its mirror topics.
const otherEvery = 2 * time.Second

// otherCluster is what that cluster has last said.
type otherCluster struct {
	at       time.Time
	mirrored map[string]bool          // topics of this cluster; nil if it has not answered
	pairs    map[string]roleplan.Pair // the same
}

func (r *Runner) askOther(ctx context.Context, job Job) (err error) {
	r.mu.Lock()
	other := r.other
	r.mu.Unlock()
	if !job.Cached || r.Broker.Now().Sub(other.at) >= otherEvery {
		other = otherCluster{at: r.Broker.Now()}
		if r.Remote.Health().Problem.Code == "" {
			ctx, cancel := context.WithTimeout(ctx, otherEvery)
			defer cancel()
			other.mirrored, err = r.Tasks.MirroredThere(ctx)
			if pairs, unknown := r.Mirrors.Takeovers(ctx); unknown == nil {
				other.pairs = pairs
			}
		}
		r.keepOther(other)
	}
	job.Facts.MirroredThere = other.mirrored
	job.Facts.Pairs = other.pairs
	return err
}

func (r *Runner) keepOther(other otherCluster) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.other = other
}

// PeerOf returns the other cluster of a link, as errors name it. After a reversal, the other link of the pair has its login.
func PeerOf(img *meta.Image, link *meta.Link) explain.Peer {
	p := explain.Peer{Role: "source", Cluster: settings.SourceOf(link), Link: settings.Connecting(img, link).Name}
	switch settings.ModeOf(link.Configs) {
	case config.ModePush:
		p.Role = "target"
	case protocol.Bidirectional:
		p.Role = "other cluster"
	}
	p.User, _ = settings.Principal(link, nil)
	return p
}
