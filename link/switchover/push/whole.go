package push

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The failbacks of a whole link begin together, become read-only together, and open the source together. Package protect decides when.

// Whole makes a command a part of the failback of a whole link. It changes all of its topics or none.
type Whole struct {
	Methods map[string]plan.Method // by topic. The others keep their offsets
	// New has topics that were created on this cluster. They get a mirror record, and so become mirror topics in place.
	New []string
	// NoClients says that the operator has asked for Command.NoLock. It is also set without that, for a source that has no authorizer.
	NoClients bool
}

// Found is what a command has found out about a topic, for the plan of a whole link.
type Found struct {
	Assessed      bool // otherwise its failback was running already, or the rest is unknown
	Exists, Known bool // as in plan.PushFacts
	// NeedsMethod says that it was refused, but could return with another method. Passing says that the reason usually ends by itself.
	NeedsMethod, Passing bool
	// Unmirrored is how many offsets only the source has used for records, at most. Offsets is how many get copied.
	Unmirrored, Offsets int64
	Keys, Configs       int // that get the values of this cluster
	Widens, Fillers     bool
	Written             bool     // this cluster has had records of its own since the failover
	Groups              []string // whose offsets are committed
	Configured          []string // groups whose configs change
	Streams             []string // streams groups that are created
}

// chooseLogin picks the credentials of a command: its own, else those that the link has stored for this, else the link's.
func (e *execution) chooseLogin() {
	if len(e.cmd.Configs) > 0 {
		e.login = settings.LoginName(e.broker.NewID().String())
	} else if admin := settings.Admin(e.broker.Metadata.Image().Links[e.id]); admin != nil {
		e.cmd.Configs, e.login = admin, settings.AdminLogin
	}
}

// replaces reports whether the credentials of the command replace those that a push or fence has. Only naming none does not.
func (e *execution) replaces(login string) bool {
	return e.login != "" && (e.login != settings.AdminLogin || login == "" || login == e.login || e.cmd.Whole != nil)
}

// methodFor returns the method that the command asks for. old is the last push of the topic, or nil.
func (e *execution) methodFor(topic string, old *meta.Push) plan.Method {
	switch w := e.cmd.Whole; {
	case w == nil:
		return e.cmd.Method
	case old != nil && old.Target.Deleted && stored.StageOf(old) != plan.Complete: // the source has only an incomplete copy
		return plan.Recreate
	default:
		return w.Methods[topic]
	}
}

// newMirrors returns the changes that give new topics the record of a STOPPED mirror topic.
func (e *execution) newMirrors(img *meta.Image) (changes []meta.Change) {
	if e.cmd.Whole == nil || img == nil {
		return nil
	}
	for _, name := range e.cmd.Whole.New {
		if topic := img.TopicByName(name); topic != nil && img.Mirrors[topic.ID] == nil {
			changes = append(changes, meta.PutMirror(&meta.Mirror{Topic: topic.ID, Link: e.id, State: mirror.Stopped.String(), StateMs: topic.CreatedMs,
				SourceTopic: strings.TrimPrefix(name, e.link.Settings().Prefix), StartSpec: "earliest"}))
		}
	}
	return changes
}

func (e *execution) storeNewMirrors(ctx context.Context) error {
	for more := e.cmd.Whole != nil; more; {
		err := e.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
			changes := e.newMirrors(img)
			more = len(changes) >= stored.BatchMax
			return e.withLink(img, changes[:min(len(changes), stored.BatchMax-1)])
		})
		if err != nil {
			return &localError{fmt.Errorf("store the new topics of the failback: %w", err)}
		}
	}
	return nil
}

// createsLost lets the failback of a whole link create a topic that the source lacks. That deletes nothing, so it needs no option.
func (a *assessment) createsLost() {
	if a.rec.Whole != nil && a.rec.Stage == "" && a.asked != plan.Recreate && !a.target.Exists {
		a.asked, a.rec.Whole = plan.Recreate, &meta.PushWhole{Creates: true}
	}
}

// refuseFound refuses to delete a topic that has appeared on the source since the command.
func (a *assessment) refuseFound() string {
	if a.rec.Whole == nil || !a.rec.Whole.Creates || !a.target.Exists {
		return ""
	}
	return fmt.Sprintf("Someone has created topic '%s' on the source meanwhile. Repeat the command.", a.rec.Target.Name)
}

// keepsSourceState reports whether the failback of a whole link may return to what the source has without a question. Its failover has only
// removed parts of transactions, and its window only delays deletions. A state that the operator has chosen is different (rule K5).
func keepsSourceState(rec *meta.Push, m *meta.Mirror) bool {
	return rec.Whole != nil && (m.Rewind == nil || m.Rewind.Consistent && m.Rewind.AsOfMs == 0)
}

// decideWhole describes the new failbacks, and refuses those that would keep a part of a transaction whose other parts the source loses (rule F7).
// It reports whether all topics can return.
func (e *execution) decideWhole(begun []*assessment, theirs []*Outcome, outcomes []Outcome) bool {
	var list []plan.Returning
	drops := false
	for i, a := range begun {
		if a.err == nil {
			a.summarize(&theirs[i].Found, e.link.Settings().Configs.Include)
		}
		r := returning(a.topic, a.rec)
		r.Refused = r.Drops || theirs[i].Found.NeedsMethod
		list, drops = append(list, r), drops || r.Drops && len(r.Producers) > 0
	}
	tied := plan.RefuseTogether(list, false)
	for i, a := range begun {
		if other := tied[a.topic.Name]; other != "" && !e.cmd.AcceptDifference {
			theirs[i].Found.NeedsMethod = true
			theirs[i].refuse(obstacle.New(obstacle.TearsTransactions, "Topic '%s' shares unmirrored transactions with topic '%s'.", a.topic.Name, other).
				With(obstacle.AcceptDifference, obstacle.Recreate))
		}
		// Otherwise, a group would continue behind transactions that the source has lost.
		a.rec.Merge.OwnOffsets = a.rec.Merge.OwnOffsets || drops
	}
	return !slices.ContainsFunc(outcomes, func(out Outcome) bool { return out.Code != 0 })
}

func (a *assessment) summarize(f *Found, include []string) {
	f.Assessed, f.Exists, f.Known, f.Widens = true, a.target.Exists, a.facts.Known, a.facts.Widens
	f.Fillers, f.Unmirrored = fillStep(a.rec).Open(), a.facts.Unmirrored().Records
	if plan.PlanPush(a.facts).Obstacle.Blocks() {
		f.Passing = slices.ContainsFunc(a.facts.Parts, func(s plan.Survey) bool { return s.Target.Stable < s.Target.High })
		f.NeedsMethod = !f.Passing
	}
	for p, s := range a.facts.Parts {
		f.Written = f.Written || s.Written
		if !a.facts.Known {
			f.Unmirrored += int64(max(s.Target.End-s.Target.Start, 0))
		}
		if p < len(a.plan.Parts) {
			gap := max(min(s.Own, s.End)-max(s.Stop, a.plan.Parts[p].Local, s.Start), 0)
			f.Offsets += int64(max(s.End-max(a.plan.Parts[p].Local, s.Start)-gap, 0))
		}
	}
	if a.contested() {
		f.Keys = a.facts.Unmirrored().Keys
	}
	if a.facts.Known {
		carried, _ := carriedConfigs(a.img, &job{Push: a.rec, topic: a.topic}, a.target.Configs, include)
		f.Configs = len(carried)
	}
}

// awaitOthers returns the jobs that may open their source after the hand-over. The others store that they have come so far.
func (r *Runner) awaitOthers(ctx context.Context, jobs []*job, handed func(*job, *meta.Push)) ([]*job, error) {
	img := r.broker.Metadata.Image()
	var opening, waiting []*job
	for _, j := range jobs {
		if stored.MayOpen(img, j.Push) {
			opening = append(opening, j)
		} else {
			waiting = append(waiting, j)
		}
	}
	return opening, r.advance(ctx, waiting, "", func(j *job, rec *meta.Push) {
		handed(j, rec)
		if rec.Whole != nil {
			rec.Whole = &meta.PushWhole{Creates: rec.Whole.Creates, HandedMs: rec.StageMs}
		}
	})
}

// openHanded lets those jobs go on that have waited for the decision, and returns the jobs that have not handed over yet.
func (r *Runner) openHanded(ctx context.Context, jobs []*job) (rest []*job, _ error) {
	img := r.broker.Metadata.Image()
	var opening []*job
	for _, j := range jobs {
		if !stored.Handed(j.Push) {
			rest = append(rest, j)
		} else if stored.MayOpen(img, j.Push) {
			opening = append(opening, j)
		}
	}
	return rest, r.advance(ctx, opening, plan.Opening, nil)
}

// Finish lets the failbacks of the whole link become read-only.
func (r *Runner) Finish(ctx context.Context) error {
	return r.changeWhole(ctx, func(rec *meta.Push) bool {
		if rec.Finish {
			return false
		}
		rec.Finish, rec.Error, rec.ErrorText = true, "", ""
		return true
	})
}

// Reopen makes the topics of those failbacks writable again, and lets them keep copying.
func (r *Runner) Reopen(ctx context.Context) error {
	return r.changeWhole(ctx, func(rec *meta.Push) bool {
		stage := stored.StageOf(rec)
		if stage == plan.Draining || stage == plan.HandingOver {
			rec.Stage, rec.StageMs = string(plan.Copying), r.broker.Now().UnixMilli()
		} else if !rec.Finish || stage.ReadOnly() {
			return false
		}
		rec.Finish = false
		return true
	})
}

func (r *Runner) changeWhole(ctx context.Context, change func(*meta.Push) bool) error {
	changes := func(img *meta.Image) (list []meta.Change) {
		for _, rec := range r.records(img) {
			if next := *rec; rec.Whole != nil && stored.Running(rec) && len(list) < stored.BatchMax/2 && change(&next) {
				list = append(list, meta.PutPush(&next))
			}
		}
		return list
	}
	if len(changes(r.broker.Metadata.Image())) == 0 {
		return nil
	}
	defer r.hurry()
	for len(changes(r.broker.Metadata.Image())) > 0 {
		if err := r.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) { return changes(img), ctx.Err() }); err != nil {
			return fmt.Errorf("store the failbacks: %w", err)
		}
	}
	return nil
}

// Readers says which groups on the source would keep failbacks of the whole link from finishing, by topic.
func (r *Runner) Readers(ctx context.Context) (map[string]string, error) {
	img := r.broker.Metadata.Image()
	var jobs []*job
	for _, rec := range r.records(img) {
		if rec.Whole != nil && stored.StageOf(rec) == plan.Copying && img.Topics[rec.Topic] != nil {
			jobs = append(jobs, &job{Push: rec, topic: img.Topics[rec.Topic]})
		}
	}
	if len(jobs) == 0 {
		return nil, nil
	}
	target, err := r.leader.Connect(Login{Name: jobs[0].Login})
	if err != nil {
		return nil, err
	}
	found, err := r.findBlockers(ctx, img, target, jobs)
	readers := map[string]string{}
	for i, b := range found {
		if why := b.problem(jobs[i].Target.Name); why != "" {
			readers[jobs[i].topic.Name] = why
		}
	}
	return readers, cmp.Or(err, ctx.Err())
}

// forgetStops makes groups count as moved on this cluster, before their offsets are committed ahead of the switch. A group that returned to its
// offset of the failover would otherwise keep the higher one that the source has got.
func (r *Runner) forgetStops(ctx context.Context, plans map[*job]*groupPlan) error {
	for j, p := range plans {
		without := func(img *meta.Image) []meta.Change {
			link := img.Links[r.id]
			if link == nil || !j.Failback || j.stage() != plan.Copying {
				return nil
			}
			h := img.HistoryOf(j.topic, link.RemoteClusterID)
			if h.Stop == nil {
				return nil
			}
			stop := *h.Stop
			stop.Groups = p.forgotten(h.Stop.Groups, r.link.Settings().Offsets.GroupPrefix)
			if maps.EqualFunc(stop.Groups, h.Stop.Groups, maps.Equal) {
				return nil
			}
			h.Stop = &stop
			return []meta.Change{meta.PutHistory(h)}
		}
		if without(r.broker.Metadata.Image()) == nil {
			continue
		}
		if err := r.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) { return without(img), nil }); err != nil {
			return &localError{err}
		}
	}
	return nil
}

// forgotten returns the offsets of a stop without those of the groups that are carried. Share groups keep their partitions, with NoOffset: they
// get a position on the source now, and must not be taken for groups that had one there which was not synced.
func (p *groupPlan) forgotten(atStop map[string]map[int32]kafka.Offset, prefix string) map[string]map[int32]kafka.Offset {
	kept := map[string]map[int32]kafka.Offset{}
	for group, offsets := range atStop {
		if name, is := strings.CutPrefix(group, prefix); !is || !p.carries(name) || p.needsStop(name) {
			kept[group] = maps.Clone(offsets)
		}
	}
	for _, s := range p.ownShares {
		if s.unseen == 0 {
			if kept[s.name] == nil {
				kept[s.name] = map[int32]kafka.Offset{}
			}
			kept[s.name][s.partition] = kafka.NoOffset
		}
	}
	return kept
}
