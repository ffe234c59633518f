// Package reverse makes the old Kafka of a pair its standby. Package link/state/reversal has the invariants and an example, and decides each step.
//
// Replace repeats the revocations that an emergency has missed. It then stores the decision: it hides both links, and creates two new ones with
// their names. Run takes the other steps, on the broker that coordinates the new link, and sends no request to a Kafka. The new links lock and
// continue the topics as those of any pair do, and the old link lifts its own fence when a step has stored that. If the links were replaced
// while the old Kafka was silent, AwaitOldKafka repeats its revocations later.
package reverse

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/recovery/window"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/reversal"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

const (
	// The runner looks each restShort during the first minute of a reversal, in which applications may wait for it, and later each restLong.
	restShort = 100 * time.Millisecond
	restLong  = time.Second
	// stepMax limits one step. The next look continues it.
	stepMax = 30 * time.Second
	// topicsAtOnce is how many topics are deleted at the same time.
	topicsAtOnce = 16
)

// Links is what a reversal needs of the links of this broker.
type Links interface {
	// Follow starts and ends links as the metadata says.
	Follow()
	// WakeFences makes a link look at its fences.
	WakeFences(link kafka.TopicID)
	// NewUndo returns a name for an undo.
	NewUndo() string
	// Check begins a new check of the link.
	Check()
	// LostOnStandby returns the records that the source should still have, and that the standby had deleted before it became live.
	LostOnStandby(ctx context.Context) reversal.Lost
	// Kafkas reaches both Kafkas of the pair. isSwitched says that the live one is the target of the link, and not its source.
	Kafkas(isSwitched bool) (old source.Client, live source.Target, _ error)
}

// Runner reverses one link.
type Runner struct {
	broker *local.Broker
	leader *writer.Leader
	links  Links
	id     kafka.TopicID
	name   string

	// awaitsCheck says that the last look has seen topics that were not continued yet. Only Run uses it.
	awaitsCheck bool

	mu      sync.Mutex // guards problem
	problem string
}

// NewRunner makes the runner of a link. Run runs it.
func NewRunner(leader *writer.Leader, links Links, name string) *Runner {
	return &Runner{broker: leader.Broker, leader: leader, links: links, id: leader.Link, name: name}
}

// Problem says why the last step has failed, or is empty.
func (r *Runner) Problem() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.problem
}

// Run takes the steps until the reversal or ctx ends. A link has a reversal only from its creation on.
func (r *Runner) Run(ctx context.Context) {
	for {
		link := r.broker.Metadata.Image().Links[r.id]
		if link == nil || link.Reversal == nil {
			return
		}
		worked, err := r.look(ctx)
		if ctx.Err() != nil {
			return
		}
		r.note(err)
		rest := restLong
		if err == nil && worked {
			continue
		}
		isUrgent := r.broker.Now().Sub(time.UnixMilli(link.Reversal.SinceMs)) < reversal.SettleFor || stored.StepOf(r.broker.Metadata.Image(), r.id).Open()
		if err == nil && isUrgent {
			rest = restShort
		}
		if !backoff.Sleep(ctx, rest) {
			return
		}
	}
}

func (r *Runner) note(err error) {
	text := ""
	if err != nil {
		text = err.Error()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if text != "" && r.problem == "" {
		r.broker.Logger.Warn("the reversal of a link waits", "link", r.name, "error", err)
	}
	r.problem = text
}

// look takes one step, and reports whether there was one.
func (r *Runner) look(ctx context.Context) (worked bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, stepMax)
	defer cancel()
	img := r.broker.Metadata.Image()
	work := reversal.Next(img, r.id, r.broker.Now().UnixMilli())
	if work.Step != reversal.Rest {
		return true, r.take(ctx, work)
	}
	r.checkInTime(img)
	return false, r.broker.Metadata.Update(ctx, r.newLogins)
}

func (r *Runner) take(ctx context.Context, work reversal.Work) error {
	switch work.Step {
	case reversal.LiftFences:
		defer r.wakeFences(work.Fences)
		return r.store(ctx, work.Step, "lift the old fence", lift)
	case reversal.PassOn:
		return r.store(ctx, work.Step, "keep the quarantine topics", r.passOn)
	case reversal.DropRecords:
		return r.store(ctx, work.Step, "forget the old copies", dropRecords)
	case reversal.DeleteCopies:
		return r.deleteCopies(ctx, work.Topics)
	case reversal.DeleteLinks:
		defer window.Sweep(ctx, r.broker)
		return r.store(ctx, work.Step, "forget the old direction", deleteLinks)
	case reversal.Continue:
		return r.storeStage(ctx, work.Step, stored.ReversalContinuing)
	case reversal.End:
		return r.storeStage(ctx, work.Step, "")
	}
	return nil
}

// store stores one transaction of a step, if that is still the next one.
func (r *Runner) store(ctx context.Context, step reversal.Step, doing string, changes func(*meta.Image, reversal.Work) []meta.Change) error {
	err := r.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		work := reversal.Next(img, r.id, r.broker.Now().UnixMilli())
		if work.Step != step {
			return nil, nil
		}
		return changes(img, work), nil
	})
	if err != nil {
		return fmt.Errorf("%s: %w", doing, err)
	}
	return nil
}

// storeStage ends the reversal if the stage is empty.
func (r *Runner) storeStage(ctx context.Context, step reversal.Step, stage string) error {
	return r.store(ctx, step, "store the stage of the reversal", func(img *meta.Image, _ reversal.Work) []meta.Change {
		next := *img.Links[r.id]
		next.Reversal = nil
		if stage != "" {
			next.Reversal = &meta.Reversal{Stage: stage, SinceMs: r.broker.Now().UnixMilli()}
		}
		return []meta.Change{meta.PutLink(&next)}
	})
}

// first returns as many records as fit into one transaction.
func first[T any](list []T) []T {
	return list[:outage.Fitting(list, stored.BatchMax, func(one T) any { return one })]
}

func lift(_ *meta.Image, work reversal.Work) (changes []meta.Change) {
	for _, f := range first(work.Fences) {
		next := *f
		next.State = string(aclplan.FenceLifting)
		changes = append(changes, meta.PutFence(&next))
	}
	return changes
}

func (r *Runner) wakeFences(fences []*meta.Fence) {
	owners := map[kafka.TopicID]bool{}
	for _, f := range fences {
		owners[f.Link] = true
	}
	for id := range owners {
		r.links.WakeFences(id)
	}
}

func (r *Runner) passOn(img *meta.Image, work reversal.Work) (changes []meta.Change) {
	var topics []*meta.Topic
	for _, id := range work.Topics {
		topic, aside := *img.Topics[id], *img.Topics[id].Aside
		aside.Link = r.id
		if aside.Whole != nil {
			aside.Whole = new(*aside.Whole)
			aside.Whole.Mirror.Link = r.id
		}
		topic.Aside = &aside
		topics = append(topics, &topic)
	}
	for _, topic := range first(topics) {
		changes = append(changes, meta.PutTopic(topic))
	}
	return changes
}

func dropRecords(img *meta.Image, work reversal.Work) (changes []meta.Change) {
	for _, old := range work.Links {
		if img.Outages[old.ID] != nil {
			changes = append(changes, meta.DeleteOutage(old.ID))
		}
		for _, f := range reversal.LostFences(img, old) {
			changes = append(changes, meta.DeleteFence(f))
		}
		for _, p := range stored.PushesOver(img, old.ID) {
			changes = append(changes, meta.DeletePush(p))
		}
	}
	return changes[:min(len(changes), stored.BatchMax)]
}

func (r *Runner) deleteCopies(ctx context.Context, topics []kafka.TopicID) error {
	return parallel.All(max(topicsAtOnce, r.broker.CreatesAtOnce), topics, func(_ int, id kafka.TopicID) error {
		if err := r.broker.DeleteTopic(ctx, id); err != nil && r.broker.Metadata.Image().Topics[id] != nil {
			return fmt.Errorf("delete hawser's old copies: %w", err)
		}
		return nil
	})
}

func deleteLinks(img *meta.Image, work reversal.Work) (changes []meta.Change) {
	old := work.Links[0]
	if img.Switchovers[old.ID] != nil {
		changes = append(changes, meta.DeleteSwitchover(old.ID))
	}
	return append(changes, local.ForgetCheck(old.ID), meta.DeleteLink(old.ID, old.Name))
}

// checkInTime has the new link checked once it has all its topics, because its first check has missed them.
func (r *Runner) checkInTime(img *meta.Image) {
	link := img.Links[r.id]
	if link == nil || link.Pair == nil || stored.StepOf(img, r.id).Open() {
		return
	}
	waits := len(reversal.Unmirrored(img, link)) > 0 || len(reversal.FencesOf(img, stored.Predecessors(img, r.id)...)) > 0
	if r.awaitsCheck && !waits {
		r.links.Check()
	}
	r.awaitsCheck = waits
}

// GiveUp deletes the old links before their successor is deleted. It first gives them some time to lift their fences, but a Kafka may be gone.
func (r *Runner) GiveUp(ctx context.Context, patience time.Duration) error {
	end := r.broker.Now().Add(patience)
	for {
		img := r.broker.Metadata.Image()
		old := stored.Predecessors(img, r.id)
		if len(old) == 0 {
			return nil
		}
		var err error
		fencesAreLifted := len(reversal.FencesOf(img, old...)) == 0
		switch work := reversal.Next(img, r.id, r.broker.Now().UnixMilli()); {
		case work.Step != reversal.Rest:
			err = r.take(ctx, work)
		case fencesAreLifted || r.broker.Now().After(end):
			err = r.broker.Metadata.Update(ctx, r.abandon)
		case !backoff.Sleep(ctx, restShort):
			err = ctx.Err()
		}
		if err != nil {
			return err
		}
	}
}

// abandon removes some of the fences of the old links, and at last those links. Their ACLs stay on the Kafka, whose undo lets a release remove them.
func (r *Runner) abandon(img *meta.Image) (changes []meta.Change, _ error) {
	old := stored.Predecessors(img, r.id)
	for _, f := range reversal.FencesOf(img, old...) {
		changes = append(changes, meta.DeleteFence(f))
	}
	if len(changes) == 0 && len(old) > 0 {
		changes = deleteLinks(img, reversal.Work{Links: old})
	}
	return changes[:min(len(changes), stored.BatchMax)], nil
}
