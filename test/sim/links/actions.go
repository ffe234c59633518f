package links

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	sw "github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/link/switchover/protect"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

const (
	silence   = 6 * time.Second  // of a Kafka that is "silent"
	groupPass = 40 * time.Second // with "slow-groups"
)

var (
	errNoAnswer = errors.New("connection refused")
	needsKafka  = []sw.Verb{sw.Probe, sw.ListSource, sw.AskFence, sw.AskGroups, sw.SyncBefore, sw.SyncLast, sw.Identify, sw.DescribeThere, sw.Assess,
		sw.PlanAccess, sw.BeginFailbacks, sw.AskReaders, sw.CarryAccess, sw.CleanUp}
)

func (b *broker) Settings(link *meta.Link) sw.Settings {
	set := protect.SettingsOf(link, settings.Settings{Paused: b.w.is["paused"], PromoteQuiet: quiet})
	set.Protects = !b.w.is["unprotected"]
	set.HasAdmin = set.HasAdmin || b.w.is["admin"]
	set.SyncsTransactions = true
	set.Gap = gap
	set.HasAddress = b.w.is["address"]
	return set
}

// Do implements protect.World.
func (b *broker) Do(_ context.Context, job protect.Job) error {
	w := b.w
	if err := b.ctx.Err(); err != nil {
		return err
	}
	if job.Verb == sw.Probe && w.is["silent"] && w.takes(job, silence) == nil {
		w.is["silent"] = false
	}
	if !w.answers() && slices.Contains(needsKafka, job.Verb) {
		return errNoAnswer
	}
	if err := w.doForLink(job); err != nil {
		return err
	}
	for _, name := range job.Topics {
		w.doForTopic(job, w.topic(name))
	}
	return b.pause()
}

// takes lets the time of an action pass, up to its limit.
func (w *world) takes(job protect.Job, d time.Duration) error {
	within := cmp.Or(job.Within, d)
	for range min(d, within) / time.Second {
		w.tick()
	}
	if d > within {
		return context.DeadlineExceeded
	}
	return nil
}

func usesLinkLogin(job protect.Job) bool { return len(job.Admin) == 0 && !job.State.Settings.HasAdmin }

func (w *world) doForLink(job protect.Job) error {
	f := job.Facts
	switch job.Verb {
	case sw.Observe:
		w.observe(f)
	case sw.AskHere:
		f.Here = map[string]sw.Local{}
		for _, t := range w.linked() {
			here := sw.Local{Known: true, Transactional: t.is["open-transaction"], OpenTransaction: t.is["open-transaction"]}
			if w.is["disk-full"] {
				here.Unwritable = "Its disk is full."
			}
			f.Here[t.name] = here
		}
	case sw.AskEnds:
		f.Ends = map[string]sw.Ends{}
	case sw.AskFence:
		f.Fencing = sw.Fencing{NoAuthorizer: w.is["no-authorizer"], NoController: w.is["no-controller"], Denied: w.is["read-only-login"] && usesLinkLogin(job)}
	case sw.FenceTopics:
		if w.answers() && (w.is["no-authorizer"] || w.is["read-only-login"] && usesLinkLogin(job)) {
			f.Fencing.Refusal = "The credentials cannot create ACLs."
		}
	case sw.ForgetFences:
		for _, t := range w.linked() {
			if fence := w.fenceOf(t); fence != nil && sw.EmptyFence(fence) {
				w.put(meta.DeleteFence(fence))
			}
		}
	case sw.SyncBefore, sw.SyncLast:
		if w.is["slow-groups"] {
			return w.takes(job, groupPass)
		}
	case sw.PlanCut:
		f.Cut = sw.Cut{AsOfMs: job.AsOfMs, Offsets: 7}
	case sw.FollowSource: // its deleted topics stay mirror topics, as during an upgrade
	default:
		return w.doForFailback(job)
	}
	return nil
}

func (w *world) doForFailback(job protect.Job) error {
	f := job.Facts
	switch job.Verb {
	case sw.Identify:
		if w.is["wrong-password"] && usesLinkLogin(job) {
			return kafka.Errorf(kafka.SaslAuthenticationFailed, "wrong password")
		}
		f.NoAuthorizer = w.is["no-authorizer"]
		f.Cluster = "kafka"
		if w.is["rebuilt"] {
			f.Cluster = "new-kafka"
		}
	case sw.ReplaceSource:
		link := *job.State.Link
		link.RemoteClusterID = f.Cluster
		w.put(meta.PutLink(&link))
	case sw.Assess, sw.BeginFailbacks:
		for _, name := range job.Topics {
			f.Assessed = append(f.Assessed, w.assess(job, w.topic(name)))
		}
	case sw.PlanSchemas:
		if w.is["registry-down"] {
			return errors.New("the registry does not answer")
		}
	case sw.PlanAccess:
		if w.is["new-password"] {
			f.Access.Users = []string{"carol"}
		}
	case sw.KeepCopying, sw.HandOver:
		w.setGoal(job.Verb == sw.HandOver)
	case sw.CarryAccess:
		f.Settled = !w.is["no-controller"]
	}
	return nil
}

func (w *world) doForTopic(job protect.Job, t *topic) {
	f := job.Facts
	switch job.Verb {
	case sw.AskEnds:
		f.Ends[t.name] = w.ends(t)
		w.noteEnds(t)
	case sw.AskFence:
		if t.is["no-acl"] {
			f.Fencing.NoWriters = append(f.Fencing.NoWriters, t.name)
		}
	case sw.FenceTopics:
		if f.Fencing.Refusal == "" {
			w.setFence(t, plan.FencePending)
		}
	case sw.LiftFences:
		w.setFence(t, plan.FenceLifting)
	case sw.SyncLast:
		if !w.readable(t) || t.mirrored < t.high || w.ends(t).Written {
			job.Refuse(t.name, "the mirror topic has not caught up")
		}
	case sw.PromoteTopics:
		w.move(t, mirror.PromoteAsked, 0)
	case sw.StopDrained:
		w.checkSealed(t)
		w.failOver(t, 0)
	case sw.StopTopics, sw.StopAtCut, sw.Abandon:
		w.failOver(t, gap)
	case sw.BeginFailbacks:
		if len(f.Refused[job.Verb]) > 0 { // it begins all or none
			return
		}
		if w.img.Mirrors[t.id] == nil {
			w.addMirror(t, mirror.Stopped)
		}
		w.beginFailback(t, &meta.PushWhole{})
	}
}

func (w *world) ends(t *topic) sw.Ends {
	e := sw.Ends{Gone: w.answers() && t.is["deleted"], Written: w.now.Sub(t.written) < quiet}
	switch {
	case !w.readable(t):
		e.Unreadable = []int32{0}
		e.Why = "partition 0 has no leader"
		return e
	case t.high < t.end:
		e.Hidden = []int32{0}
	}
	if t.mirrored < t.high {
		e.Behind = []int32{0}
	}
	return e
}

func (w *world) observe(f *sw.Facts) {
	f.Observed = sw.Observed{At: w.now, Seen: map[string]sw.Seen{}, Health: mirror.LinkActive, LastContact: w.contact, CheckedMs: w.now.UnixMilli()}
	switch {
	case w.is["paused"]:
		f.Health = mirror.LinkPaused
	case w.is["wrong-password"]:
		f.Health = mirror.LinkFailed
		f.Problem = plan.Problem{Code: string(mirror.Authentication), Text: "The password is wrong."}
	case w.is["down"]:
		f.Health = mirror.LinkUnavailable
		f.Problem = plan.Problem{Code: string(mirror.Timeout), Text: errNoAnswer.Error()}
	}
	if w.is["finding"] {
		f.Findings = []sw.Finding{{Code: "NO_CREDENTIALS", Subject: "carol", Text: "The user cannot log in.", Fix: "Import the user."}}
	}
	if w.is["registry-down"] {
		f.Registry = sw.Registry{Unfinished: "The registry does not follow the source yet.", Problem: "no answer"}
	}
	for _, t := range w.linked() {
		seen := sw.Seen{RPO: new(w.now.Sub(t.caughtUp))}
		if w.state(t).Live() && w.answers() && !w.readable(t) {
			seen.Problem = "The source cannot give its records."
		}
		if p := w.img.FailbackOf(t.id); stored.Running(p) {
			seen.Stage = stored.StageOf(p)
			seen.KeepsUp = seen.Stage == plan.Copying && w.answers()
		}
		if t.is["emptied"] && w.state(t).Live() {
			f.Damage = append(f.Damage, loss.Finding{Kind: loss.RecordsDeleted, Severe: true, Topic: t.name, Partitions: 1, Records: 5000, Bytes: 1 << 20})
		}
		if t.is["shortened"] {
			f.Damage = append(f.Damage, loss.Finding{Kind: loss.RecordsLost, Severe: true, Topic: t.name, Partitions: 1, Records: 70, Quarantine: t.name + ".lost"})
		}
		f.Seen[t.name] = seen
	}
}

func (w *world) assess(job protect.Job, t *topic) sw.Assessment {
	o := job.Return
	old := w.img.FailbackOf(t.id)
	exists := w.img.Mirrors[t.id] != nil && !w.is["rebuilt"] && !t.is["deleted"]
	a := sw.Assessment{Topic: t.name, Method: plan.SameOffsets, Found: plan.Found{Assessed: !stored.Running(old), Exists: exists, Known: exists,
		Written: !t.is["idle"], Offsets: 100, Unmirrored: int64(t.end - t.mirrored)}}
	if t.is["contested"] {
		a.Keys = 2
		a.Unmirrored += 2
	}
	switch {
	case stored.StageOf(old) == plan.Canceling:
		a.Obstacle = refusal(obstacle.TopicRefused, t, "is still undoing its last failback")
	case !a.Assessed:
	case slices.Contains(o.Recreate, t.name):
		a.Method = plan.Recreate
	case slices.Contains(o.Translate, t.name):
		a.Method = plan.TranslateOffsets
	case t.is["differs"]:
		a.NeedsMethod = true
		a.Obstacle = refusal(obstacle.OffsetsDiffer, t, "has other records on the source", obstacle.TranslateOffsets, obstacle.Recreate, obstacle.DiscardWrites)
	case t.is["recovered"] && !o.AcceptDifference:
		a.NeedsMethod = true
		a.Obstacle = refusal(obstacle.UndoesRecovery, t, "was recovered", obstacle.AcceptDifference, obstacle.Recreate)
	case w.is["no-principal"] && o.Principal == "" && !o.NoLock:
		a.Obstacle = refusal(obstacle.CannotLock, t, "cannot be locked", obstacle.NamePrincipal, obstacle.NoLock)
	}
	if a.Obstacle.Blocks() {
		a.Shown = api.PushOutcome{ErrorCode: 400}
		job.Refuse(t.name, a.Obstacle.Reason)
	}
	return a
}
