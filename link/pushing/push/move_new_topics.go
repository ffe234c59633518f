package push

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/access"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// During a long move, a pipeline can create each new topic on both clusters, and a team that has moved uses its topic on the target at once. A lock
// would stop that team, although there is nothing to copy. So such a topic gets no push while all its end offsets on the source are 0, unless the
// plan has announced its lock. Its promotion only hands over the groups and ACLs (rule F34).

// newTopic is such a topic as it was last seen.
type newTopic struct {
	at time.Time
	// isConfirmed says that the source has no record either that this cluster has yet to fetch.
	isConfirmed bool
	// wasEmpty says that it was seen without records on the target. Otherwise, it may be another topic with the same name, whose readers must
	// not change without a command (rule G11).
	wasEmpty bool
}

// shown returns what the status says of it.
func (t newTopic) shown() moveplan.TargetCopy {
	c := moveplan.TargetCopy{IsOpen: true, KeepsUp: t.isConfirmed, Lag: new(int64(0)), Behind: new(time.Duration(0)), Left: new(time.Duration(0))}
	if !t.wasEmpty {
		c.MayBeUnrelated = true
		c.Warnings = []string{"Only the target has records of this topic, so it stays writable there, and gets new ACLs of the source only with its " +
			"promotion. If it is another topic with the same name, leave it out of the link. Otherwise, promote it by its name."}
	}
	return c
}

// addNewTopics lets the new topics have their ACLs as if they had opened.
func (r *tracker) addNewTopics(facts *access.Facts) {
	img, m := r.broker.Metadata.Image(), facts.Move
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, t := range r.newTopics {
		topic := img.Topics[id]
		if m == nil || topic == nil || !t.isConfirmed || !t.wasEmpty || !hasNoCopy(img.Pushes[meta.PushID(r.id, id)]) {
			continue
		}
		m.Brought[access.Topic] = append(m.Brought[access.Topic], topic.Name)
		facts.Open = append(facts.Open, topic.Name)
		facts.Locked = slices.DeleteFunc(facts.Locked, func(l aclplan.Locked) bool { return l.Topic == topic.Name })
	}
}

// hasNoCopy is also true after a push has failed because the owner was quicker to create the topic.
func hasNoCopy(rec *meta.Push) bool {
	return rec == nil || stored.StageOf(rec).Ended() && rec.Target.ID.IsZero()
}

// spareNewTopics returns those of some mirror topics that need a push. One of which that is unknown waits for the next call.
func (r *Runner) spareNewTopics(ctx context.Context, img *meta.Image, move *meta.Link, list []stored.Mirror) []stored.Mirror {
	if stored.IsPair(move) { // nobody may use a topic on a standby
		return list
	}
	ctx, cancel := context.WithTimeout(ctx, beginMax)
	defer cancel()
	empty, others := r.findEmpty(ctx, img, move, list)
	next := map[kafka.TopicID]newTopic{}
	var due []stored.Mirror
	for _, m := range empty {
		last, isKnown := r.newTopics[m.Topic.ID]
		if isKnown {
			next[m.Topic.ID] = last
		}
		if !last.isConfirmed || m.State == mirror.Stopped || r.broker.Now().Sub(last.at) >= beginAgain {
			due = append(due, m)
		}
	}
	unowned, errs := r.lookAtNewTopics(ctx, due, next)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.newTopics = next
	for id := range next {
		delete(r.refusals, id)
	}
	for id, err := range errs {
		r.refusals[id] = refusal{Problem: errcode.OnTarget(errcode.Problem(err))}
	}
	return append(others, unowned...)
}

// findEmpty splits off the topics that have never had a record, and whose lock no plan has announced.
func (r *Runner) findEmpty(ctx context.Context, img *meta.Image, move *meta.Link, list []stored.Mirror) (empty, others []stored.Mirror) {
	var ranges []leaders.Range
	var unplanned []stored.Mirror
	for _, m := range list {
		if _, isPlanned := slices.BinarySearch(move.Declared, m.Topic.Name); isPlanned || !hasNoCopy(img.Pushes[meta.PushID(r.id, m.Topic.ID)]) {
			others = append(others, m)
			continue
		}
		unplanned = append(unplanned, m)
		ranges = append(ranges, leaders.Whole(m.Topic)...)
	}
	states, _ := leaders.States(ctx, r.broker, ranges) // a topic that lacks a partition is in neither list
	for _, m := range unplanned {
		switch {
		case !states.Complete(m.Topic):
		case hasStoppedEmpty(img, m), states.Every(m.Topic, func(s leaders.State) bool { return s.End == 0 && s.Offline == "" }):
			empty = append(empty, m)
		default:
			others = append(others, m)
		}
	}
	return empty, others
}

// hasStoppedEmpty reports whether a topic had no record when it stopped. Its end offsets cannot tell, because the gap of a failover raises them.
func hasStoppedEmpty(img *meta.Image, m stored.Mirror) bool {
	for p := range m.Topic.Partitions {
		if stored.StopOf(img, m.Topic.ID, p) != 0 {
			return false
		}
	}
	return m.State == mirror.Stopped
}

// lookAtNewTopics notes in known which of some empty topics the target has, and hands over those that have stopped. It returns the others.
func (r *Runner) lookAtNewTopics(ctx context.Context, empty []stored.Mirror, known map[kafka.TopicID]newTopic) (unowned []stored.Mirror,
	errs map[kafka.TopicID]error) {
	if len(empty) == 0 {
		return nil, nil
	}
	var names []string
	for _, m := range empty {
		names = append(names, m.Topic.Name)
	}
	var found map[string]pushplan.Target
	target, lost := r.leader.Connect(logins.Login{})
	if lost == nil {
		found, lost = source.DescribeEach(ctx, target, names)
	}
	errs = map[kafka.TopicID]error{}
	for _, m := range empty {
		var err error
		switch there := found[m.Topic.Name]; {
		case lost != nil:
			err = lost
		case there.Partitions != m.Topic.Partitions: // its push creates the topic, or names the difference
			delete(known, m.Topic.ID)
			unowned = append(unowned, m)
		case m.State == mirror.Stopped:
			err = r.handOverNewTopic(ctx, m, there)
		default:
			known[m.Topic.ID], err = r.lookAtNewTopic(ctx, target, m, there, known[m.Topic.ID])
		}
		if err != nil {
			errs[m.Topic.ID] = err
		}
	}
	return unowned, errs
}

func (r *Runner) lookAtNewTopic(ctx context.Context, target source.Target, m stored.Mirror, there pushplan.Target, t newTopic) (newTopic, error) {
	link := r.broker.Metadata.Image().Links[r.id]
	isStored := link != nil && slices.Contains(link.SeenEmpty, m.Topic.ID)
	t.wasEmpty = t.wasEmpty || isStored
	if !t.wasEmpty {
		bounds, err := r.allBounds(ctx, target, m.Topic.Name, there.ID, 0, int(there.Partitions))
		if err != nil {
			return t, err
		}
		t.wasEmpty = !slices.ContainsFunc(bounds, func(b pushplan.Bounds) bool { return b.End > 0 })
	}
	// The mirror topic may have caught up only since findEmpty has looked, so that counts from the second look on.
	hasCaughtUp := len(r.link.CaughtUpOnceOver(ctx, m.Rec.Link, []stored.Mirror{m})) > 0
	t.isConfirmed = hasCaughtUp && !t.at.IsZero()
	if hasCaughtUp {
		t.at = r.broker.Now()
	}
	if t.wasEmpty && !isStored {
		return t, r.storeSeenEmpty(ctx, m.Topic.ID)
	}
	return t, nil
}

// storeSeenEmpty lets the ACLs of a topic that is in use follow the source after a restart too.
func (r *Runner) storeSeenEmpty(ctx context.Context, topic kafka.TopicID) error {
	err := r.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if img.Links[r.id] == nil {
			return nil, nil
		}
		next := *img.Links[r.id]
		next.SeenEmpty = slices.DeleteFunc(append(slices.Clone(next.SeenEmpty), topic), func(id kafka.TopicID) bool {
			return img.Topics[id] == nil || !hasNoCopy(img.Pushes[meta.PushID(r.id, id)])
		})
		return []meta.Change{meta.PutLink(&next)}, nil
	})
	if err != nil {
		return errcode.Local(err)
	}
	return nil
}

// handOverNewTopic stores a push that begins after the copy, and has no lock.
func (r *Runner) handOverNewTopic(ctx context.Context, m stored.Mirror, there pushplan.Target) error {
	now := r.broker.Now().UnixMilli()
	rec := &meta.Push{Link: r.id, Topic: m.Topic.ID, Run: r.broker.NewID(), Stage: string(pushplan.HandingOver), StageMs: now, SinceMs: now,
		Method: string(pushplan.SameOffsets), Finish: true, NoLock: true,
		Target: meta.PushTarget{Name: m.Topic.Name, ID: there.ID, Partitions: there.Partitions},
		Parts:  slices.Repeat([]meta.PushPart{{Cut: kafka.NoOffset, Tail: kafka.NoOffset}}, int(m.Topic.Partitions)),
		Merge:  &meta.PushDetails{Move: m.Rec.Link, Declared: true, Readable: true, Settled: true}}
	err := r.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if !hasNoCopy(img.Pushes[rec.ID()]) || !stored.Moves(img, img.Mirrors[rec.Topic], r.id) {
			return nil, errors.New("a command has changed the topic meanwhile")
		}
		return []meta.Change{meta.PutPush(rec)}, nil
	})
	if err != nil {
		return errcode.Local(err)
	}
	r.announce("", pushplan.OnDone, rec)
	r.Wake()
	return nil
}

// handsOverNewTopic reports whether a push comes from handOverNewTopic, so that records of others are no surprise.
func (j *job) handsOverNewTopic() bool {
	hasCopied := slices.ContainsFunc(j.Parts, func(p meta.PushPart) bool { return p.Local > 0 })
	return j.stage() == pushplan.HandingOver && j.NoLock && j.Merged().Declared && !hasCopied
}
