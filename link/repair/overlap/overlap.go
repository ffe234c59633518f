// Package overlap gives the standby of a pair a new copy of a topic that cannot be continued (rule B4). It also saves the older records of a
// deleted topic, before a Kafka frees its name, and the records that a switch purges there (rule B3).
//
// Invariants:
//   - The standby's topic is deleted only by its ID, and only after a plan has shown that, unless it has no records of its own.
//   - By then, a quarantine topic has each record that only the standby had, and a repair has decided about it.
//   - By then, hawser has mirrored the whole topic, so the live Kafka may die at any step. That does not hold for a topic that is larger than
//     the buffer.
//   - The topic is locked when it is deleted, and ends where hawser has last looked for its records.
//   - Each step follows from what is stored (stored.OverlapStepOf), and can be repeated.
//
// For example, both Kafkas have orders up to offset 100. A super user then writes two records to the standby, and the push halts. This package
// saves the offsets 100 and 101, and the status advises a repair. That writes both records to the live Kafka, and stores the operator's consent.
// This package then deletes orders on the standby, and ends its push. An ordinary push copies the topic again.
package overlap

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

const (
	// lookEvery is the time between two looks at what is stored. A look asks neither Kafka unless a step is due.
	lookEvery = time.Second
	// retryAfter is how long a topic rests after an error, and stepMax limits each step that does not read a log.
	retryAfter = 5 * time.Second
	stepMax    = 30 * time.Second
)

// Link is what the procedure needs of the two links of a pair.
type Link interface {
	// KnownSource returns the live Kafka.
	KnownSource() (source.Client, error)
	// Standby returns what reads and writes the other Kafka, or nil while its link starts.
	Standby() *writer.Leader
	// Live returns what reads the live Kafka.
	Live() *writer.Leader
	// HasCaughtUp reports whether a mirror topic has had all records of the live Kafka once.
	HasCaughtUp(ctx context.Context, m stored.Mirror) bool
	// CheckInCharge returns an error unless the standby's undo still names this cluster (rule B6).
	CheckInCharge(ctx context.Context) error
}

// Runner ends the overlaps of one link, on the broker that coordinates it. One goroutine uses it.
type Runner struct {
	Broker *local.Broker
	Link   Link
	ID     kafka.TopicID
	Name   string

	resting map[kafka.TopicID]time.Time // until when
}

// work is one look, with the standby.
type work struct {
	*Runner
	leader  *writer.Leader
	standby source.Target
}

// Run works until ctx ends.
func (r *Runner) Run(ctx context.Context) {
	r.resting = map[kafka.TopicID]time.Time{}
	for backoff.Sleep(ctx, lookEvery) {
		if img := r.Broker.Metadata.Image(); r.mayWork(img) {
			stored.ForgetGone(img, r.resting)
			r.look(ctx, img)
		}
	}
}

// mayWork is false while the topics of a switch open.
func (r *Runner) mayWork(img *meta.Image) bool {
	link := img.Links[r.ID]
	step := stored.StepOf(img, r.ID)
	return stored.IsPair(link) && stored.PairEnd(link) == "" && !img.Restore.Waits(r.ID) && (!step.Fences() || step == pushplan.StepFencing)
}

func (r *Runner) look(ctx context.Context, img *meta.Image) {
	asides := stored.SetAside(img, r.ID)
	// The plan of a switch has counted on the topics that the standby has. But it waits for a recreated topic, whose old records must be saved,
	// and for the topics that it replaces itself.
	isSwitching := stored.StepOf(img, r.ID).Fences()
	for _, m := range stored.Mirrors(img, r.ID) {
		isCountedOn := isSwitching && !stored.ReplacesTail(img, m)
		if isCountedOn || stored.OverlapOf(img, m.Rec) == nil && !stored.AwaitsCommand(stored.PushToStandby(img, m.Rec)) {
			continue
		}
		r.try(ctx, m.Topic.ID, func(w work) error {
			err := w.advance(ctx, img, m, asides)
			return errors.Join(err, w.noteProblem(ctx, m.Topic.ID, err))
		})
	}
	for _, a := range asides {
		if needsHistory(img, a) {
			r.try(ctx, a.Topic.ID, func(w work) error { return w.saveHistory(ctx, img, a) })
		} else if isUnusedHistory(img, a) {
			r.try(ctx, a.Topic.ID, func(w work) error { return w.dropHistory(ctx, img, a) })
		}
	}
}

// try does the work for one topic, unless that has just failed.
func (r *Runner) try(ctx context.Context, topic kafka.TopicID, do func(work) error) {
	w := work{Runner: r, leader: r.Link.Standby()}
	if w.leader == nil || r.Broker.Now().Before(r.resting[topic]) {
		return
	}
	var err error
	if w.standby, err = w.leader.Connect(logins.Login{}); err == nil {
		err = do(w)
	}
	if err != nil && ctx.Err() == nil {
		r.rest(topic)
		r.Broker.Logger.Warn("a topic of the standby cannot be saved or replaced yet", "link", r.Name, "topic", topic.String(), "error", err)
	}
}

func (r *Runner) rest(topic kafka.TopicID) { r.resting[topic] = r.Broker.Now().Add(retryAfter) }

// advance takes the next step of one topic.
func (w work) advance(ctx context.Context, img *meta.Image, m stored.Mirror, asides []stored.Aside) error {
	o, push := m.Rec.Overlap, stored.PushToStandby(img, m.Rec)
	step := stored.OverlapStepOf(img, m.Rec, asides)
	switch {
	case o == nil:
		return w.mark(ctx, img, m, push)
	case stored.OnTarget(img, m.Rec):
		return w.forgetOpened(ctx, m)
	case push != nil && !push.Target.ID.IsZero() && push.Target.ID != o.TargetID && stored.Running(push): // its owner has deleted the topic
		return w.finish(ctx, m)
	case !m.State.Steady(): // a failover opens the topic as it is
		return nil
	case step == stored.OverlapSaving:
		return w.save(ctx, img, m, asides)
	case step == stored.OverlapMirroring:
		return w.mirrorWhole(ctx, m)
	case step == stored.OverlapReplacing:
		return w.replace(ctx, m, push)
	}
	return nil
}

// mark stores the overlap of a push that has halted. A topic that has lost its lock has one only if another producer has written to it.
func (w work) mark(ctx context.Context, img *meta.Image, m stored.Mirror, push *meta.Push) error {
	o := stored.OverlapOf(img, m.Rec)
	if o == nil {
		w.rest(m.Topic.ID)
		if written, err := w.endsInForeignBatch(ctx, push); !written || !m.State.Steady() {
			return err
		}
		o = &meta.Overlap{TargetID: push.Target.ID, Why: "its lock was removed, and it has records that hawser has not written"}
		delete(w.resting, m.Topic.ID)
	}
	o.FoundMs = w.Broker.Now().UnixMilli()
	return w.Broker.UpdateMirrors(ctx, []kafka.TopicID{m.Topic.ID}, func(_ *meta.Image, rec *meta.Mirror) bool {
		if rec.Overlap != nil {
			return false
		}
		rec.Overlap = o
		return true
	})
}

// change stores a change of the overlap that m has shown. It does nothing if that overlap has ended meanwhile.
func (w work) change(ctx context.Context, m stored.Mirror, how func(*meta.Image, *meta.Mirror) ([]meta.Change, error)) error {
	return w.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		old := img.Mirrors[m.Topic.ID]
		if old == nil || old.Overlap == nil || old.Overlap.TargetID != m.Rec.Overlap.TargetID {
			return nil, nil
		}
		rec := *old
		rec.Overlap = new(*old.Overlap)
		changes, err := how(img, &rec)
		return append(changes, meta.PutMirror(&rec)), err
	})
}

// noteProblem keeps the result of a step for the status.
func (w work) noteProblem(ctx context.Context, topic kafka.TopicID, failure error) error {
	var text string
	if failure != nil {
		text = fmt.Sprintf("%.500s", *kafka.MessageOf(failure))
	}
	rec := w.Broker.Metadata.Image().Mirrors[topic]
	if rec == nil || rec.Overlap == nil || rec.Overlap.Problem == text || ctx.Err() != nil {
		return nil //nolint:nilerr // a failure that the end of the context has caused is no problem of the topic
	}
	return w.Broker.UpdateMirrors(ctx, []kafka.TopicID{topic}, func(_ *meta.Image, rec *meta.Mirror) bool {
		if rec.Overlap == nil {
			return false
		}
		rec.Overlap = new(*rec.Overlap)
		rec.Overlap.Problem = text
		return true
	})
}

// standbyTopic is a topic of the standby, as one look has found it.
type standbyTopic struct {
	pushplan.Target
	name   string
	bounds []pushplan.Bounds // by partition
}

func (t standbyTopic) ends() (list []kafka.Offset) {
	for _, b := range t.bounds {
		list = append(list, b.End)
	}
	return list
}

// partitionsMax limits the memory for a number that comes from outside.
const partitionsMax = 100_000

// describe returns the standby's topic with this ID. It does not exist if the name is free, or belongs to another topic.
func (w work) describe(ctx context.Context, name string, id kafka.TopicID) (t standbyTopic, _ error) {
	ctx, cancel := context.WithTimeout(ctx, stepMax)
	defer cancel()
	found, err := w.standby.Describe(ctx, []string{name})
	switch there := found[name]; {
	case err != nil:
		return t, fmt.Errorf("describe the standby's topic: %w", err)
	case there.Configs == nil && len(there.Denied) > 0: // a hidden topic looks like a deleted one
		return t, errors.New("hawser's user may not describe the standby's topic")
	case !there.Exists || there.ID != id:
		return t, nil
	case there.Partitions > partitionsMax:
		return t, fmt.Errorf("the standby's topic has %d partitions", there.Partitions)
	}
	t = standbyTopic{found[name], name, make([]pushplan.Bounds, found[name].Partitions)}
	errs := make([]error, len(t.bounds))
	source.Waves{}.Run(ctx, len(t.bounds), func(p int, open source.Open) {
		remote, err := open(w.standby, kafka.TopicPartition{Topic: name, Partition: int32(p)}, id, true)
		if err == nil {
			t.bounds[p], err = remote.Bounds()
		}
		errs[p] = err
	})
	for p, err := range errs {
		if err != nil {
			return t, fmt.Errorf("read the end of partition %d on the standby: %w", p, err)
		}
	}
	return t, nil
}
