package link

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/mirroring/task"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/link/switchover/failover"
	"github.com/hawserio/hawser/link/switchover/protect"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

func (r *runner) newSwitchover() *protect.Runner {
	return (&protect.Runner{Broker: r.ls.broker, ID: r.id, Name: r.name, Remote: r.remote, Mirrors: linkMirrors{r}, Partitions: r.partitions,
		Promotions: &failover.Promotions{Broker: r.ls.broker, Link: r.procedures(), Name: r.name}, Pushes: r.pushes, Tasks: r.tasks,
		Schemas: r.schemas, Checker: r.checker, Census: r.clients.Census, Rewinder: r.rewinder, Guard: r.guard, Reversal: r.reversal,
		Sign: r.ls.env.Sign}).Init()
}

// whole returns the part of a link that treats it as a whole.
func (ls *Links) whole(name string) (*protect.Runner, *meta.Link, error) {
	img, rec, err := ls.named(name)
	if err != nil {
		return nil, nil, err
	}
	if move := stored.MoveOver(img, rec.ID); move != nil {
		return nil, nil, failure.OfRequest("Cluster link '%s' is the target of link '%s'. Give the command to that one.", name, move.Name)
	}
	if !canMirror(rec) {
		return nil, nil, failure.OfRequest("Cluster link '%s' has the mode %s, so this cluster is not a standby. Use the link on the cluster with the "+
			"mirror topics.", name, settings.ModeOf(rec.Configs))
	}
	r := ls.runner(rec.ID)
	if r == nil {
		return nil, nil, failure.NotRunning(name)
	}
	return r.whole, rec, nil
}

// Status says which cluster of a link is live, and whether it has a standby.
func (ls *Links) Status(ctx context.Context, name string, refresh bool) (api.LinkStatus, error) {
	look := protect.Usual
	if refresh {
		look = protect.Fresh
	}
	return onPresentLink(ctx, ls, name, func() (api.LinkStatus, error) {
		whole, _, err := ls.whole(name)
		if err != nil {
			return api.LinkStatus{}, err
		}
		return whole.Status(ctx, look)
	})
}

// OwnStatuses returns the statuses of the links that this broker coordinates, and that are meant to have a standby, have failed over, or
// have a target.
func (ls *Links) OwnStatuses(ctx context.Context) (list []api.LinkStatus) {
	img := ls.env.Metadata.Image()
	for id, rec := range img.Links {
		isWatched := settings.PurposeOf(rec).Name == api.PurposeStandby || stored.StepOf(img, id).Open() || stored.TargetName(rec) != ""
		if _, here := ls.coordinator(id); here && isWatched && !stored.IsHidden(rec) {
			whole, _, err := ls.whole(rec.Name)
			if err != nil {
				continue
			}
			if status, err := whole.Status(ctx, protect.Passive); err == nil {
				list = append(list, status)
			}
		}
	}
	return list
}

// Protect makes a link the standby of its whole source.
func (ls *Links) Protect(ctx context.Context, name string, rq protect.Request) (api.Protection, error) {
	whole, rec, err := ls.whole(name)
	if err == nil && rec.Swapped && (len(rq.Admin) > 0 || rq.RemoveAdmin) {
		return ls.protectSwapped(ctx, rec, rq)
	}
	if err == nil {
		err = ls.checkCredentials(rec, rq.Admin)
	}
	if err == nil && !rq.OnlyAdmin && stored.TargetName(rec) != "" && !stored.IsPair(rec) {
		err = failure.OfRequest("Cluster link '%s' cannot protect its source: %s.", name, settings.NoStandby)
	}
	if err != nil {
		return api.Protection{}, err
	}
	done, err := whole.Protect(ctx, rq)
	return done, switchError(err)
}

// Switch fails a whole link over or back, or cancels that. It returns once the command is stored.
func (ls *Links) Switch(ctx context.Context, name string, cmd protect.Command) (api.SwitchPlan, error) {
	return onPresentLink(ctx, ls, name, func() (api.SwitchPlan, error) { return ls.switchOnce(ctx, name, cmd) })
}

func (ls *Links) switchOnce(ctx context.Context, name string, cmd protect.Command) (api.SwitchPlan, error) {
	whole, rec, err := ls.whole(name)
	if err == nil {
		err = checkFailbackOptions(rec, cmd.Failback)
	}
	if err == nil && stored.TargetName(rec) != "" && !stored.IsPair(rec) && cmd.Failover == nil {
		return ls.returnAll(ctx, rec, cmd)
	}
	if err == nil && rec.Swapped && len(cmd.Admin) > 0 {
		err = ls.storeAdminOfStandby(ctx, rec, cmd)
		cmd.Admin = nil
	}
	if err == nil {
		err = ls.checkCredentials(rec, cmd.Admin)
	}
	if err != nil {
		return api.SwitchPlan{}, err
	}
	return whole.Command(ctx, cmd)
}

func switchError(err error) error {
	var given *Error
	switch {
	case err == nil, errors.As(err, &given):
		return err
	case obstacle.Of(err).Blocks():
		return failure.OfRequest("%v", err)
	}
	return failure.OfBroker("carry out the command", err)
}

// OutageReport returns the signed report of a link's present or last outage.
func (ls *Links) OutageReport(name string) (string, error) {
	whole, _, err := ls.whole(name)
	if err != nil {
		return "", err
	}
	signed, err := whole.Report(context.Background()) // its one question has a short limit
	if errors.Is(err, protect.ErrNoReport) {
		return "", &Error{Kind: NotFound, Text: "Cluster link '" + name + "' has no report of an outage.",
			Hint: "'hawser link failover' and 'hawser link failback' write one."}
	}
	return signed, switchError(err)
}

// linkMirrors implements protect.Mirrors.
type linkMirrors struct{ *runner }

// lagMost keeps a sum of lags in range, because the end of a source comes from outside.
const lagMost = 1 << 44

func (w linkMirrors) Seen() map[string]switching.Seen {
	img := w.ls.env.Metadata.Image()
	link, mirrors := img.Links[w.id], stored.Mirrors(img, w.id)
	seen := map[string]switching.Seen{}
	if link == nil {
		return seen
	}
	source := protect.PeerOf(img, link)
	h := hearOf(w.ls, img, []string{w.name})
	for _, m := range mirrors {
		info := w.ls.mirrorInfo(img, link, m, h)
		facts := mirrorFacts(info, m.Rec, w.ls.env.Now())
		t := switching.Seen{Mirror: facts, Stranded: *cmp.Or(info.Stranded, new(int64))}
		t.StrandedKnown, t.Comparing = info.Stranded != nil, w.stranded.Comparing(m.Rec)
		t.Reused, t.Outside = w.stranded.Reused(m.Rec), w.stranded.Outside(m.Rec)
		t.PassesFence = w.stranded.PassesFence(m.Rec)
		for _, lag := range info.Lags {
			t.Backlog.Add(lag.AtLeast, lag.Backlog.RecordBytes, lag.Backlog.BytesPerSecond, lag.Traffic.BytesPerSecond)
			t.BytesPerSecond += lag.Traffic.BytesPerSecond
		}
		if backlog := t.Backlog.Estimate(); backlog != nil && backlog.LeftMs != nil {
			t.Mirror.Left = new(time.Duration(*backlog.LeftMs) * time.Millisecond)
		}
		switch {
		case m.State.Live() && isLeaving(link, info, facts.RPO):
		case len(info.TransitionErrors) > 0 && (m.State.Live() || m.Rec.Hold != nil):
			t.Problem = info.TransitionErrors[0].Text
		case m.State == mirror.Paused:
			t.Problem, t.Paused = switching.PausedProblem, true
		case info.Err != string(mirror.NoError) && (m.State.Live() || info.Err == string(mirror.StorageError)):
			t.Problem = info.Err + ": " + source.Problem(mirror.Problem{Code: info.Err, Text: info.ErrText}).Text
		}
		seen[info.Topic] = t
	}
	return seen
}

var switchVerbs = map[switching.Verb]Verb{switching.StopDrained: Failover, switching.StopTopics: Failover, switching.StopAtCut: Failover,
	switching.PromoteTopics: Promote, switching.ReverseTopics: ReverseAndStart, switching.PlanRestore: TruncateAndRestore,
	switching.RestoreTopics: TruncateAndRestore}

func (w linkMirrors) ChangeStates(ctx context.Context, job protect.Job) error {
	cmd := Command{Verb: switchVerbs[job.Verb], Topics: job.Topics, OfWholeLink: true}
	switch job.Verb {
	case switching.StopDrained:
		cmd.Gap = new(int64)
	case switching.StopAtCut:
		cmd.Recovery = new(job.Recovery())
	case switching.PlanRestore:
		cmd.Pattern = ".*"
		cmd.ValidateOnly = true
		job.Facts.Restores = map[string]int64{}
	}
	outcomes, err := w.ls.Command(ctx, w.name, cmd)
	for _, out := range outcomes {
		for _, warning := range out.Warnings {
			if warning.Code == string(mirror.TransactionsMayTear) {
				job.Facts.Cut.Unproven = append(job.Facts.Cut.Unproven, warning.Text)
			}
		}
		if out.Code != 0 && !out.Already {
			job.Refuse(out.Topic, out.Text)
		} else if out.NeedsConfirmation {
			job.Refuse(out.Topic, out.Warnings[len(out.Warnings)-1].Text)
		} else if job.Verb == switching.PlanRestore {
			job.Facts.Restores[out.Topic] = *cmp.Or(out.Truncated, new(int64))
		}
	}
	return err
}

// CheckLast asks its questions at the same time, because producers wait. Only a deletion of groups needs the results of the others.
func (w linkMirrors) CheckLast(ctx context.Context, list []*local.Promotion) {
	l, gone := w.procedures(), false
	w.tasks.CheckTogether(ctx, list, func(read task.Answers) {
		var groups sync.WaitGroup
		groups.Go(func() { gone = w.tasks.MayHaveGone(ctx, local.MirrorsOf(list), read) })
		l.CheckRecords(ctx, list)
		groups.Wait()
	})
	if gone {
		l.dropGone(ctx, slices.DeleteFunc(slices.Clone(list), func(p *local.Promotion) bool { return !p.Facts.CaughtUp || len(p.Facts.ConfigProblems) > 0 }))
	}
}

func (w linkMirrors) CreateMirror(ctx context.Context, source string) error {
	return creatingLink(w).CreateMirror(ctx, source)
}

func (w linkMirrors) AlterConfigs(ctx context.Context, changes []settings.Change, validateOnly bool) error {
	return w.ls.AlterConfigs(ctx, w.name, changes, validateOnly)
}
