package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/recovery/rewind"
	"github.com/hawserio/hawser/link/recovery/window"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Recovered is what a failover that chooses its state does, or has done, to one topic.
type Recovered struct {
	AsOfMs     int64 // of the checkpoint; 0 for none
	Consistent bool
	Parts      []meta.RewindPart
	Discarded  bool
	Quarantine string          // once it is known
	Groups     []LoweredOffset // in the outcome of a command: the offsets that change. NoOffset stands for none
}

// WindowInfo describes the recovery window of a mirror topic.
type WindowInfo struct {
	SinceMs int64  // the earliest time for a failover
	Bytes   *int64 // that it costs, approximately; nil if unknown
}

func (r *runner) newRewinder() *rewind.Rewinder {
	keeper := &window.Keeper{Broker: r.ls.broker, Link: r.id, Reachable: r.remote.Reachable,
		CaughtUp: func(topic *meta.Topic, p int32) time.Time {
			rec := r.ls.env.Metadata.Image().Mirrors[topic.ID]
			if rec == nil {
				return time.Time{}
			}
			return r.partitions.Status(stored.NewMirror(rec, topic), p).CaughtUp
		}}
	return &rewind.Rewinder{Keeper: keeper, Note: r.notes.Note, Wake: r.Wake, Offsets: func() settings.Offsets { return r.remote.Settings().Offsets },
		Selects: func(topic string) bool {
			auto := r.remote.Settings().AutoCreate
			return auto.Enabled && auto.Filters.Match(topic)
		}}
}

func (r *runner) keepWindow(ctx context.Context) {
	window.Sweep(ctx, r.ls.broker) // a crash may have interrupted the deletion of another link
	r.rewinder.Run(ctx)
}

// showWindow adds how far back a topic can go, or what its failover has removed.
func (r *runner) showWindow(m stored.Mirror, info *MirrorInfo) {
	if w := m.Rec.Rewind; w != nil && (m.State == mirror.Stopped || stored.Rewinding(m.Rec)) {
		info.Recovered = &Recovered{AsOfMs: w.AsOfMs, Consistent: w.Consistent, Parts: w.Parts, Discarded: w.Discard, Quarantine: w.Quarantine}
	}
	link := r.ls.env.Metadata.Image().Links[r.id]
	if m.Rec.Window == nil || !m.State.Steady() || link == nil || settings.Window(link) == 0 {
		return
	}
	info.Window = &WindowInfo{SinceMs: m.Rec.Window.SinceMs}
	if bytes, known := r.rewinder.Bytes(m.Topic.ID); known {
		info.Window.Bytes = &bytes
	}
}

// recover carries out a failover that chooses its state. Its topics belong together, so it changes all of them or none.
func (e *execution) recover(ctx context.Context, img *meta.Image, names []string) error {
	r := e.ls.runner(e.link.ID)
	if r == nil {
		return failure.NotRunning(e.link.Name)
	}
	live, begun, err := e.recoverable(ctx, r, img, names)
	if err != nil {
		return err
	}
	if len(begun) > 0 && e.cmd.Recovery.DiscardTail && !e.cmd.ValidateOnly {
		if err := r.rewinder.Discard(ctx, begun); err != nil {
			return recoveryError("store the command", err)
		}
	}
	if len(live) == 0 {
		return nil
	}
	rq := *e.cmd.Recovery
	rq.Consistent = rq.Consistent || e.keepsWhole() && e.haveTransactions(live)
	p, err := planRewind(ctx, r, live, rq)
	if err != nil {
		return recoveryError("plan the failover", err)
	}
	return e.carryOut(ctx, r, p, live)
}

func planRewind(ctx context.Context, r *runner, mirrors []stored.Mirror, rq rewind.Request) (*rewind.Plan, error) {
	p, err := r.rewinder.Plan(ctx, mirrors, rq)
	if err != nil {
		return nil, err
	}
	return p, r.rewinder.Check(ctx, p)
}

// carryOut stores a plan unless the command is a dry run, and adds it to the outcomes.
func (e *execution) carryOut(ctx context.Context, r *runner, p *rewind.Plan, mirrors []stored.Mirror) error {
	if !e.plansGaps() {
		p.Gap = e.gap
	} else if err := e.addGaps(ctx, p, mirrors); err != nil {
		return err
	}
	if !e.cmd.ValidateOnly {
		defer r.procedures().Storing()()
		if err := r.rewinder.Store(ctx, p); err != nil {
			return recoveryError("store the command", err)
		}
		e.logStored()
	}
	e.showPlan(p, mirrors)
	return nil
}

// keepsWhole reports whether the command is a failover that removes incomplete transactions by default. The failover of a whole link has
// decided that in its own plan.
func (e *execution) keepsWhole() bool {
	namesOffsets := e.cmd.Recovery != nil && len(e.cmd.Recovery.Offsets) > 0
	if e.event != mirror.FailoverAsked || e.cmd.KeepTorn || e.cmd.OfWholeLink || namesOffsets {
		return false
	}
	return e.tracksTransactions && !stored.IsPair(e.link)
}

func (e *execution) haveTransactions(mirrors []stored.Mirror) bool {
	return slices.ContainsFunc(mirrors, func(m stored.Mirror) bool { return hasTransactions(e.states[m.Topic.ID]) })
}

// removeTorn stops the topics of a failover at a cut that keeps their transactions whole, and takes them out of e.ids. A failover must succeed
// in any case. So if that cut is not possible, the topics stay in e.ids, and a warning says why.
func (e *execution) removeTorn(ctx context.Context, img *meta.Image) {
	r := e.ls.runner(e.link.ID)
	if r == nil || !e.keepsWhole() {
		return
	}
	var cutting []stored.Mirror
	for _, id := range e.ids {
		m := stored.NewMirror(img.Mirrors[id], img.Topics[id])
		if rewind.InCuts(img, m) && stored.Activities(img, m.Topic).Allow(mirror.Rewind) == nil {
			cutting = append(cutting, m)
		} else if m.State != mirror.Stopping && hasTransactions(e.states[id]) {
			e.warnOfTear(m, "It has failed, or another command is changing it, so the failover removes none of its records.")
		}
	}
	if !e.haveTransactions(cutting) {
		return
	}
	bounded, cancel := context.WithTimeout(ctx, rewind.PlanMax)
	defer cancel()
	p, err := e.planWhole(bounded, r, cutting)
	if err == nil && !p.Consistent {
		err = errors.New(strings.Join(p.Unproven, " "))
	}
	if err == nil {
		err = e.carryOut(ctx, r, p, cutting)
	}
	if err == nil {
		e.ids = slices.DeleteFunc(e.ids, func(id kafka.TopicID) bool { return p.Topics[id] != nil })
		return
	}
	for _, m := range cutting {
		if hasTransactions(e.states[m.Topic.ID]) {
			e.warnOfTear(m, rewind.Reason(err))
		}
	}
}

// planWhole plans that cut. A target cannot take a record back, so the cut must know its ends. They stay true if no record arrives, or if the
// fences of this command have stopped the writers.
func (e *execution) planWhole(ctx context.Context, r *runner, mirrors []stored.Mirror) (*rewind.Plan, error) {
	rq := rewind.Request{Consistent: true, SpareHealthy: !e.failsOverToTarget()}
	if e.failsOverToTarget() {
		img := e.ls.env.Metadata.Image()
		lacksFence := func(m stored.Mirror) bool { return !stored.IsFencedToStop(img, m.Rec) }
		mustRest := r.remote.Reachable() && !(e.cmd.ValidateOnly && e.willFence)
		if mustRest && slices.ContainsFunc(mirrors, lacksFence) {
			return nil, errors.New("The source still answers, and gets no fence. To keep them whole, promote the topics, or use 'hawser link failover'.")
		}
		asking, cancel := context.WithTimeout(ctx, hearMax)
		defer cancel()
		pushed, err := linkMirrors{runner: r}.standbyEnds(asking, mirrors, mustRest)
		if err != nil {
			return nil, fmt.Errorf("The target does not say which records it has: %w.", err)
		}
		rq.Standby = &rewind.Standby{Pushed: pushed}
	}
	return planRewind(ctx, r, mirrors, rq)
}

func (e *execution) warnOfTear(m stored.Mirror, why string) {
	out := e.outcomes[m.Topic.Name]
	out.Warnings = append(out.Warnings, tearWarning(why))
}

func tearWarning(why string) Coded {
	return Coded{string(mirror.TransactionsMayTear), "The topic has transactions. The failover can leave the last ones committed in some " +
		"partitions and not in others, and their group offsets may not match. " + why}
}

// recoverable returns the topics whose state the command chooses, and those whose failover is removing records already.
func (e *execution) recoverable(ctx context.Context, r *runner, img *meta.Image, names []string) (live, begun []stored.Mirror, _ error) {
	var decided []stored.Mirror
	for _, name := range names {
		out := e.outcomes[name]
		if out.Code != 0 && !out.Already {
			return nil, nil, failure.OfRequest("%s Nothing was changed.", out.Text)
		}
		m, _ := mirrorNamed(img, e.link, name) // the check has found it
		if err := stored.Activities(img, m.Topic).Allow(mirror.Rewind); err != nil {
			return nil, nil, failure.OfRequest("%s Nothing was changed.", *kafka.MessageOf(err))
		}
		switch {
		case out.Already:
			decided = append(decided, m)
		case stored.Rewinding(m.Rec):
			begun = append(begun, m)
		default:
			live = append(live, m)
		}
	}
	if !e.cmd.Recovery.DiscardTail { // a command is repeated to add that, and "15m" is another time by then
		decided = append(decided, begun...)
	}
	err := r.rewinder.CheckRepeated(ctx, decided, *e.cmd.Recovery)
	// A pattern also matches the topics that were promoted long ago. They must not prevent the recovery of the others.
	if others := slices.Concat(live, begun); err != nil && e.cmd.Pattern != "" && len(decided) < len(names) {
		first := e.outcomes[others[0].Topic.Name]
		first.Warnings, err = append(first.Warnings, Coded{string(mirror.InvalidRequest), err.Error()}), nil
	}
	return live, begun, recoveryError("plan the failover", err)
}

// recoveryError turns a refusal into a bad request. nil stays nil.
func recoveryError(action string, err error) error {
	if err == nil {
		return nil
	}
	if refusal := rewind.Refusal(""); errors.As(err, &refusal) {
		return failure.OfRequest("%s", refusal)
	}
	return failure.OfBroker(action, err)
}

// groupsShown is how many changed group offsets a command lists for one topic at most.
const groupsShown = 100

func (e *execution) showPlan(p *rewind.Plan, mirrors []stored.Mirror) {
	for _, m := range mirrors {
		t, out := p.Topics[m.Topic.ID], e.outcomes[m.Topic.Name]
		if e.cmd.Recovery != nil {
			out.Open = nil // those at the log end, which is not where the topic stops
		}
		out.Recovered = &Recovered{AsOfMs: p.AsOfMs, Consistent: p.Consistent, Parts: t.Parts, Discarded: p.Discard}
		type key struct {
			group     string
			partition int32
		}
		changes := map[key]LoweredOffset{}
		for _, c := range p.Now.Topics[m.Topic.ID].Groups {
			changes[key{c.Group, c.Partition}] = LoweredOffset{Group: c.Group, Partition: c.Partition, From: c.Offset, To: kafka.NoOffset}
		}
		for _, c := range t.Groups {
			change, had := changes[key{c.Group, c.Partition}]
			if !had {
				change = LoweredOffset{Group: c.Group, Partition: c.Partition, From: kafka.NoOffset}
			}
			change.To = c.Offset
			changes[key{c.Group, c.Partition}] = change
		}
		list := slices.DeleteFunc(slices.Collect(maps.Values(changes)), func(c LoweredOffset) bool { return c.From == c.To })
		slices.SortFunc(list, func(a, b LoweredOffset) int {
			return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Partition, b.Partition))
		})
		out.Recovered.Groups = list[:min(len(list), groupsShown)]
	}
	first := e.outcomes[mirrors[0].Topic.Name]
	for _, why := range p.Unproven {
		if !e.cmd.OfWholeLink { // the report of a link has its own words for that
			why = "Hawser cannot prove that no transaction is cut in two. " + why
		}
		first.Warnings = append(first.Warnings, Coded{string(mirror.TransactionsMayTear), why})
	}
}

// mayTear returns a warning for a failover that does not try to keep transactions whole, if producers have written some to the topic lately.
func (e *execution) mayTear(m stored.Mirror) []Coded {
	isAsked := e.cmd.Recovery != nil && e.cmd.Recovery.Consistent
	if isAsked || e.keepsWhole() || e.cmd.OfWholeLink || !m.State.Live() || !hasTransactions(e.states[m.Topic.ID]) {
		return nil
	}
	why := "The command keeps all records up to the offsets at which it stops."
	if stored.TargetName(e.link) != "" {
		why = "If the source returns, a repair completes them."
	} else if !e.tracksTransactions {
		why = "The link does not track transactions. 'hawser link check' says why."
	}
	return []Coded{tearWarning(why)}
}

func hasTransactions(states map[int32]leaders.State) bool {
	for _, s := range states {
		if s.Transactional {
			return true
		}
	}
	return false
}

// recoveryHere returns what a check of readiness needs to know about the window and about transactions.
func (r *runner) recoveryHere(img *meta.Image, link *meta.Link) readiness.Recovery {
	set := settings.RecoveryOf(link)
	here := readiness.Recovery{Window: set.Window, TransactionSync: set.Transactions, LastRehearsalMs: link.RehearsedMs}
	if err := r.rewinder.Problem(); err != nil && !leaders.Moving(err) {
		here.WindowError = err.Error()
	}
	live := slices.DeleteFunc(stored.Mirrors(img, r.id), func(m stored.Mirror) bool { return !m.State.Live() })
	here.Transactional = r.transactional(context.Background(), live)
	if set.Transactions {
		here.Unsynced = r.hidden.problems(img, link)
	} else if settings.MayTrackTransactions(link) && len(here.Transactional) > 0 {
		here.TracksByItself, here.Refusal = true, r.hidden.refusal(img, link)
	}
	return here
}

// transactional names the topics to which producers have written transactions lately.
func (r *runner) transactional(ctx context.Context, mirrors []stored.Mirror) (names []string) {
	ctx, cancel := context.WithTimeout(ctx, hearMax)
	defer cancel()
	states, _ := leaders.StatesWithTransactions(ctx, r.ls.broker, leaders.Of(mirrors...)) // the check names partitions without a leader
	for _, m := range mirrors {
		if hasTransactions(states[m.Topic.ID]) {
			names = append(names, m.Topic.Name)
		}
	}
	return names
}
