package rewind

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/quarantine"
	"github.com/hawserio/hawser/link/recovery/window"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Check says why a plan cannot be carried out now. A rehearsal does not need that.
func (r *Rewinder) Check(ctx context.Context, p *Plan) error {
	if groups := p.Now.Members; len(groups) > 0 {
		return advise(refuse("These groups have members on this cluster, which would overwrite the offsets that the failover sets: %s.",
			some(groups)), "Stop their consumers, and repeat the command.")
	}
	var bytes int64
	for id, t := range p.Topics {
		if topic := r.Broker.Metadata.Image().Topics[id]; topic != nil && !p.Discard && r.Broker.Cluster == nil { // a bucket has space
			n, err := leaders.TailBytes(ctx, r.Broker, topic, tails(t.Parts, t.Stable))
			bytes += n
			if err != nil {
				return err
			}
		}
	}
	if bytes > 0 {
		if err := r.Broker.Partitions.Room(bytes); err != nil {
			return advise(refuse("The removed records cannot be saved: %s.", *kafka.MessageOf(err)), "Free some space, or use --discard-tail.")
		}
	}
	return nil
}

// namesShown bounds how many names one message lists.
const namesShown = 20

func some(names []string) string { return brief.List(names, namesShown) }

// tails returns what the quarantine topic gets. A transaction whose marker is removed has records below the cut, which the failover aborts. So a
// tail begins at the last stable offset, where that is known.
func tails(parts []meta.RewindPart, stable []kafka.Offset) []meta.RestoreCut {
	cuts := make([]meta.RestoreCut, len(parts))
	for p, part := range parts {
		cuts[p] = meta.RestoreCut{Tail: min(part.To, part.End), End: part.End, Kept: part.To >= part.End}
		if !cuts[p].Kept && p < len(stable) {
			cuts[p].Tail = min(cuts[p].Tail, stable[p])
		}
	}
	return cuts
}

// stable returns the last stable offsets of a topic, as far as its logs still have them.
func (p *Plan) stable(topic kafka.TopicID, states map[int32]leaders.State) (list []kafka.Offset) {
	if t := p.Topics[topic]; t != nil {
		for n, at := range t.Stable {
			list = append(list, max(at, states[int32(n)].Start))
		}
	}
	return list
}

// Store makes the topics of a plan STOPPING. Once one of them is, Finish does it for the others, also after a crash (rule K2).
func (r *Rewinder) Store(ctx context.Context, p *Plan) (err error) {
	at := kafka.NoOffset
	if p.setsGroups() {
		if at, err = r.StorePlan(ctx, p); err != nil {
			return fmt.Errorf("store the plan: %w", err)
		}
	}
	img := r.Broker.Metadata.Image()
	for id := range p.Topics {
		if rec := img.Mirrors[id]; rec == nil || !p.awaits(rec) {
			return advise(refuse("A topic has changed its state while the failover was planned."), "Nothing was changed. Repeat the command.")
		}
	}
	return r.stop(ctx, p, at)
}

// awaits reports whether a topic of the plan is still to be stopped for it, and its logs still have what stays.
func (p *Plan) awaits(rec *meta.Mirror) bool {
	if !stored.NewMirror(rec, nil).State.Steady() || rec.Rewind != nil && rec.Rewind.SinceMs >= p.SinceMs ||
		rec.LastStop != nil && rec.LastStop.AtMs >= p.SinceMs {
		return false
	}
	for n, part := range p.Topics[rec.Topic].Parts {
		if w := rec.Window; w != nil && n < min(len(w.Floors), len(w.Starts)) && part.To < min(part.End, w.Floors[n]) {
			return p.AsOfMs == 0 // Plan has checked how far compaction is
		}
	}
	return true
}

func (r *Rewinder) stop(ctx context.Context, p *Plan, at kafka.Offset) error {
	ids := slices.SortedFunc(maps.Keys(p.Topics), func(a, b kafka.TopicID) int { return slices.Compare(a[:], b[:]) })
	return r.Broker.UpdateMirrors(ctx, ids, func(img *meta.Image, rec *meta.Mirror) bool {
		if !p.awaits(rec) || !stored.Step(rec, stored.NewMirror(rec, nil).State, mirror.FailoverAsked, p.SinceMs) {
			return false
		}
		rec.Gap, rec.Gaps = cmp.Or(p.Gap, p.Topics[rec.Topic].Gap), p.Topics[rec.Topic].Gaps
		// A target never returns to an earlier state. So its cut must not look like a recovery, even if it has had no transaction log to go by.
		isCut := p.Consistent || stored.TargetName(img.Links[rec.Link]) != ""
		rec.Rewind = &meta.Rewind{SinceMs: p.SinceMs, AsOfMs: p.AsOfMs, Consistent: isCut, Plan: at, Parts: p.Topics[rec.Topic].Parts,
			Discard: p.Discard}
		return true
	})
}

// Discard lets failovers that are still saving records continue without them.
func (r *Rewinder) Discard(ctx context.Context, mirrors []stored.Mirror) error {
	_, err := r.change(ctx, mirrors, func(_ *meta.Image, _ kafka.TopicID, w *meta.Rewind) { w.Discard = w.Discard || !w.Saved })
	return err
}

// Finish saves and removes records, and sets the offsets of groups. No broker may fetch the topics any more. It returns those that may accept
// writes now, which includes all that have nothing to remove. It can be repeated at any point.
func (r *Rewinder) Finish(ctx context.Context, stopping []stored.Mirror) (ready []stored.Mirror) {
	byCommand := map[int64][]stored.Mirror{}
	for _, m := range stopping {
		if !stored.Rewinding(m.Rec) || m.Rec.Rewind.Done {
			ready = append(ready, m)
		} else {
			byCommand[m.Rec.Rewind.SinceMs] = append(byCommand[m.Rec.Rewind.SinceMs], m)
		}
	}
	for _, since := range slices.Sorted(maps.Keys(byCommand)) {
		done, err := r.finish(ctx, byCommand[since])
		ready = append(ready, done...)
		if err == nil || ctx.Err() != nil {
			continue
		}
		code := mirror.InternalError
		if errors.Is(err, errSaving) {
			code = mirror.SavingRecords
			time.AfterFunc(savePause, r.Wake)
		} else if !leaders.Moving(err) {
			r.Broker.Logger.Error("mirror is not stopped yet", "topics", len(byCommand[since]), "error", err)
		}
		for _, m := range byCommand[since] {
			r.Note(m.Topic.ID, []mirror.Problem{{Code: string(code), Text: err.Error()}})
		}
	}
	return ready
}

func (r *Rewinder) finish(ctx context.Context, mirrors []stored.Mirror) (done []stored.Mirror, err error) {
	var p Plan
	if at := mirrors[0].Rec.Rewind.Plan; at != kafka.NoOffset {
		if err := r.LoadPlan(ctx, at, &p); err != nil {
			return nil, fmt.Errorf("read the plan of the failover: %w", err)
		}
		if !plant.On("rewind-forgets-topics") {
			if err := r.stop(ctx, &p, at); err != nil {
				return nil, fmt.Errorf("stop the other topics of the failover: %w", err)
			}
		}
	}
	if mirrors, err = r.save(ctx, &p, mirrors); err != nil {
		return nil, fmt.Errorf("save the records that the failover removes: %w", err)
	}
	if err := leaders.Rewind(ctx, r.Broker, mirrors); err != nil {
		return nil, fmt.Errorf("truncate the partitions: %w", err)
	}
	if p.setsGroups() && !plant.On("rewind-keeps-offsets") {
		var positions []group.Position
		shares := map[string][]offsetplan.Share{}
		for _, m := range mirrors {
			window.AddShares(shares, m.Topic.Name, p.Topics[m.Topic.ID].Shares)
			positions = append(positions, Positions(m.Topic.Name, p.Topics[m.Topic.ID].Groups)...)
		}
		if err := leaders.SetPositions(ctx, r.Broker, mirrors, positions); err != nil {
			return nil, fmt.Errorf("set the offsets of groups: %w", err)
		}
		if err := leaders.SetShares(ctx, r.Broker, mirrors, shares); err != nil {
			return nil, fmt.Errorf("set the state of share groups: %w", err)
		}
	}
	return r.change(ctx, mirrors, func(_ *meta.Image, _ kafka.TopicID, w *meta.Rewind) { w.Done = true })
}

// Positions returns the commits on a topic as coordinators take them.
func Positions(topic string, commits []window.Commit) []group.Position {
	list := make([]group.Position, len(commits))
	for i, c := range commits {
		tp := kafka.TopicPartition{Topic: topic, Partition: c.Partition}
		list[i] = group.Position{Group: c.Group, Synced: group.Synced{TopicPartition: tp, Offset: c.Offset, Metadata: c.Metadata}}
	}
	return list
}

var errSaving = errors.New("they are being copied")

const (
	// savesAtOnce is how many quarantine topics are created and filled at the same time.
	savesAtOnce = 8
	// saveTime is how long records are copied before the link looks at its other topics again. A plain failover must not wait for the copy.
	saveTime = 2 * time.Second
	// savePause keeps the link from spinning while the records wait for their sync.
	savePause = 5 * time.Millisecond
)

// save copies the records above the cuts to quarantine topics. It returns the topics as they are stored afterwards.
func (r *Rewinder) save(ctx context.Context, planned *Plan, mirrors []stored.Mirror) ([]stored.Mirror, error) {
	if !slices.ContainsFunc(mirrors, func(m stored.Mirror) bool { return !m.Rec.Rewind.Saved }) {
		return mirrors, nil
	}
	states, err := leaders.AwaitStates(ctx, r.Broker, leaders.Of(mirrors...))
	if err != nil {
		return nil, err
	}
	for _, m := range mirrors {
		for p, s := range states[m.Topic.ID] {
			if s.Offline != "" {
				return nil, fmt.Errorf("partition %d of topic %s is offline: %s", p, m.Topic.Name, s.Offline)
			}
			if s.Synced < s.End && !m.Rec.Rewind.Discard {
				return nil, errSaving // as soon as they are synced
			}
		}
	}
	mirrors, err = r.change(ctx, mirrors, func(img *meta.Image, id kafka.TopicID, w *meta.Rewind) { noteEnds(img, img.Topics[id], w, states[id]) })
	if err != nil || !slices.ContainsFunc(mirrors, func(m stored.Mirror) bool { return !m.Rec.Rewind.Saved }) {
		return mirrors, err
	}
	if !planned.setsGroups() {
		if planned, err = r.findStable(ctx, mirrors); err != nil {
			return nil, err
		}
	}
	saved, failed := r.copySome(ctx, planned, mirrors, states)
	mirrors, err = r.change(ctx, mirrors, func(_ *meta.Image, id kafka.TopicID, w *meta.Rewind) { w.Saved = w.Saved || w.Discard || saved[id] })
	if err == nil && slices.ContainsFunc(mirrors, func(m stored.Mirror) bool { return !m.Rec.Rewind.Saved }) {
		err = fmt.Errorf("%w. To continue without them, repeat the command with --discard-tail", cmp.Or(failed, errSaving))
	}
	return mirrors, err
}

// openWithin is how many offsets below a cut are searched for transactions that are open there.
const openWithin = 100_000

// findStable returns a plan with the last stable offsets for a failover at given offsets, which has no checkpoint with them.
func (r *Rewinder) findStable(ctx context.Context, mirrors []stored.Mirror) (*Plan, error) {
	asked, p := scanAsked{Spans: map[kafka.TopicID][]span{}}, &Plan{Topics: map[kafka.TopicID]*Topic{}}
	for _, m := range mirrors {
		for _, part := range m.Rec.Rewind.Parts {
			below := span{part.To, part.To}
			if part.To < part.End {
				below.From -= openWithin
			}
			asked.Spans[m.Topic.ID] = append(asked.Spans[m.Topic.ID], below)
		}
	}
	found, err := runsQuery.Await(ctx, r.Broker, leaders.Of(mirrors...), asked)
	for _, m := range mirrors {
		t := &Topic{}
		for n, part := range m.Rec.Rewind.Parts {
			t.Stable = append(t.Stable, part.To)
			for _, run := range found[m.Topic.ID][int32(n)].Runs {
				if run.Marker == kafka.NoOffset {
					t.Stable[n] = min(t.Stable[n], run.First)
				}
			}
		}
		p.Topics[m.Topic.ID] = t
	}
	return p, err
}

// copySome copies for saveTime, and returns the topics that are complete.
func (r *Rewinder) copySome(ctx context.Context, p *Plan, mirrors []stored.Mirror, states leaders.Parts[leaders.State]) (map[kafka.TopicID]bool, error) {
	var g errgroup.Group
	g.SetLimit(savesAtOnce)
	if r.Broker.InOrder {
		g.SetLimit(1)
	}
	until, done := time.Now().Add(saveTime), make([]bool, len(mirrors))
	for i, m := range mirrors {
		done[i] = m.Rec.Rewind.Saved || plant.On("rewind-saves-nothing")
		if !done[i] && time.Now().Before(until) {
			g.Go(func() (err error) {
				done[i], err = r.copyTails(ctx, m, tails(m.Rec.Rewind.Parts, p.stable(m.Topic.ID, states[m.Topic.ID])))
				return err
			})
		}
	}
	err, saved := g.Wait(), map[kafka.TopicID]bool{}
	for i, m := range mirrors {
		saved[m.Topic.ID] = done[i]
	}
	return saved, err
}

// noteEnds sets where the logs end now that fetching has stopped, and names the quarantine topic if one is needed.
func noteEnds(img *meta.Image, topic *meta.Topic, w *meta.Rewind, states map[int32]leaders.State) {
	if w.Saved {
		return
	}
	parts, removes := make([]meta.RewindPart, len(states)), false
	for p := range parts {
		s := states[int32(p)]
		parts[p].To = s.Start
		if p < len(w.Parts) { // otherwise it was added after the plan
			parts[p] = w.Parts[p]
		}
		parts[p].To, parts[p].End = min(parts[p].To, s.End), s.End
		removes = removes || parts[p].To < s.End
	}
	w.Parts, w.Saved = parts, w.Discard || !removes
	if !w.Saved && w.Quarantine == "" {
		w.Quarantine = quarantine.Name(img, topic, w.SinceMs)
	}
}

func (r *Rewinder) copyTails(ctx context.Context, m stored.Mirror, cuts []meta.RestoreCut) (complete bool, _ error) {
	starts := make([]kafka.Offset, len(cuts))
	for p, c := range cuts {
		starts[p] = c.Tail
	}
	into, err := quarantine.Open(ctx, r.Broker, m.Rec.Rewind.Quarantine, m.Topic, starts)
	if err != nil {
		return false, err
	}
	ctx, cancel := context.WithTimeout(ctx, saveTime)
	defer cancel()
	if err = leaders.CopyTails(ctx, r.Broker, m.Topic, into.ID, cuts); err != nil && ctx.Err() != nil {
		return false, nil // the next call continues there
	}
	return err == nil, err
}

// change stores a step, and returns the topics as they are stored then.
func (r *Rewinder) change(ctx context.Context, mirrors []stored.Mirror, step func(*meta.Image, kafka.TopicID, *meta.Rewind)) (
	now []stored.Mirror, _ error) {
	read := make(map[kafka.TopicID]*meta.Mirror, len(mirrors))
	ids := make([]kafka.TopicID, len(mirrors))
	for i, m := range mirrors {
		ids[i], read[m.Topic.ID] = m.Topic.ID, m.Rec
	}
	same := func(img *meta.Image, rec *meta.Mirror) bool {
		return stored.Rewinding(rec) && leaders.Unchanged(rec, read[rec.Topic]) && img.Topics[rec.Topic] != nil
	}
	err := r.Broker.UpdateMirrors(ctx, ids, func(img *meta.Image, rec *meta.Mirror) bool {
		if !same(img, rec) {
			return false
		}
		next := *rec.Rewind
		step(img, rec.Topic, &next)
		rec.Rewind = &next
		return true
	})
	if err != nil {
		return nil, fmt.Errorf("store a step of the failover: %w", err)
	}
	img := r.Broker.Metadata.Image()
	for _, id := range ids {
		if rec := img.Mirrors[id]; same(img, rec) {
			now = append(now, stored.NewMirror(rec, img.Topics[id]))
		}
	}
	return now, nil
}
