package push

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// No advice deletes what only the target has without saying so (rule F27).

const (
	// stakesEvery is how often a topic is counted again. stakesTime limits the beginning of counts in one pass, which promoted topics wait for.
	stakesEvery, stakesTime = 10 * time.Second, time.Second
	// stakesRest is the least time between two passes. Each looks at all topics, and each new topic asks for several.
	stakesRest = 500 * time.Millisecond
	stakesMax  = 20 * time.Second

	copiesAgain = "If you delete the topic on the target, hawser copies it again."
	notCounted  = "Hawser has not counted yet what only the target has, so deleting the topic there can lose data."
)

// stakes is what the deletion of a target's topic would cost.
type stakes struct {
	at            time.Time
	known, exists bool
	isCopy        bool // the push has written this topic, and has watched its groups
	id            kafka.TopicID
	// foreign counts the records that no push has written, and dropped the pushed ones that the source no longer has.
	foreign, dropped writer.Count
	pushedEnds       []kafka.Offset // by partition
	groups           []string
	// blurred has the partitions in which retention has removed what would show which records were pushed last.
	blurred []int32
}

// isCounted is false for a mere bound.
func (s stakes) isCounted() bool { return s.known && !s.foreign.UpTo && !s.dropped.UpTo }

func (s stakes) String() string {
	if !s.known {
		return notCounted
	}
	all, groups := s.foreign.Plus(s.dropped), "No group has moved there."
	if len(s.groups) > 0 {
		groups = "These groups have moved there: " + brief.Quoted(s.groups) + "."
	}
	if len(s.groups) > 0 && !s.isCopy {
		groups = "These groups have offsets there, and may have moved: " + brief.Quoted(s.groups) + "."
	}
	if all.UpTo { // the bound is usually all of its records, which would read as a count
		return "Hawser does not know how many records only the target has, so deleting the topic there can lose data. " + groups
	}
	return fmt.Sprintf("Records that only the target has: %d. %s", all.N, groups)
}

// ownedFrom returns where the pushed records of a partition begin, and up to where they were compared.
func ownedFrom(rec *meta.Push, t pushplan.Target, p int32, b pushplan.Bounds) (first, compared kafka.Offset) {
	var part pushplan.PushPart
	if t.ID == rec.Target.ID {
		part = stored.PartOf(rec, p)
	}
	first = min(max(part.Base, b.Start), b.High)
	return first, min(max(part.Target, first), b.High)
}

// weigh reads the stakes of a topic. rec can be a push that has ended, or have only the name of the target's topic.
func (r *tracker) weigh(ctx context.Context, topic *meta.Topic, rec *meta.Push) (s stakes, _ error) {
	target, err := r.leader.Connect(logins.Login{})
	if err != nil {
		return s, err
	}
	found, err := target.Describe(ctx, []string{rec.Target.Name})
	t := found[rec.Target.Name]
	if err != nil || !t.Exists {
		return stakes{known: err == nil && len(t.Denied) == 0}, err
	}
	here, err := leaders.States(ctx, r.broker, leaders.Whole(topic))
	if err != nil {
		return s, err
	}
	isOnSource := r.link.Originals(ctx, []*meta.Topic{topic})[topic.ID].Exists
	if !isOnSource {
		here = nil // it is deleted there, or the source may be lost
	}
	parts, errs := make([]stakes, t.Partitions), make([]error, t.Partitions)
	source.Waves{}.Run(ctx, len(parts), func(i int, open source.Open) {
		p := int32(i)
		remote, err := open(target, kafka.TopicPartition{Topic: rec.Target.Name, Partition: p}, t.ID, true)
		if err == nil {
			parts[i], err = weighPartition(remote, rec, t, p, r.stillOnSource(rec, p, here[topic.ID][p]))
		}
		errs[i] = err
	})
	for p, one := range parts {
		isUncounted := rec.Method == string(pushplan.TranslateOffsets) && here[topic.ID][int32(p)].Start > stored.PartOf(rec, int32(p)).Local
		if len(one.blurred) > 0 || isUncounted {
			s.blurred = append(s.blurred, int32(p))
		}
		s.foreign, s.dropped, s.pushedEnds = s.foreign.Plus(one.foreign), s.dropped.Plus(one.dropped), append(s.pushedEnds, one.pushedEnds...)
	}
	isExact := isOnSource && rec.Method != string(pushplan.TranslateOffsets)
	s.dropped.UpTo = s.dropped.UpTo || s.dropped.N > 0 && !isExact
	s.isCopy = t.ID == rec.Target.ID
	s.foreign.UpTo = s.foreign.UpTo || s.foreign.N > 0 && !s.isCopy // they were never compared
	if err = cmp.Or(errs...); err == nil {
		s.groups, err = carry.OwnPositions(ctx, target, rec)
	}
	s.known, s.exists, s.id = err == nil, true, t.ID
	return s, err
}

// stillOnSource returns offsets of the target whose pushed records the source is known to have. With translated offsets, there can be more.
func (r *tracker) stillOnSource(rec *meta.Push, p int32, here leaders.State) (kept meta.OffsetRange) {
	img, part := r.broker.Metadata.Image(), stored.PartOf(rec, p)
	m, states := img.Mirrors[rec.Topic], img.Partitions[rec.Topic]
	hasNone := m == nil || m.State == mirror.Failed.String() || here.Synced == 0
	if hasNone || states == nil || int(p) >= len(states.List) {
		return kept
	}
	kept = meta.OffsetRange{From: here.Start + part.Base - part.From, To: here.Synced}
	if to, is := states.List[p].TruncatedTo(part.Truncations); is {
		kept.To = min(kept.To, to)
	}
	kept.To += part.Target - part.Local
	return kept
}

func weighPartition(remote source.Partition, rec *meta.Push, t pushplan.Target, p int32, kept meta.OffsetRange) (s stakes, _ error) {
	b, err := remote.Bounds()
	if err != nil {
		return s, err
	}
	first, compared := ownedFrom(rec, t, p, b)
	end, err := writer.PushedEnd(remote, first, b.High)
	count := func(from, to kafka.Offset, pushed bool) (c writer.Count) {
		if err == nil {
			c, err = writer.CountRecords(remote, max(from, b.Start), min(to, b.High), func(b batch.Batch) bool { return pushplan.Pushed(b) == pushed })
		}
		return c
	}
	if end < compared && count(end, compared, false).N == 0 { // the cleaner has removed the last pushed batches
		end = compared
	}
	s.pushedEnds, s.foreign = []kafka.Offset{end}, count(end, b.High, false)
	if end == b.Start && end > stored.PartOf(rec, p).Target {
		s.blurred = []int32{p}
	}
	if rec.Error == string(mirror.TargetDiffers) { // a batch of the push can have landed after the first foreign one
		s.foreign = s.foreign.Plus(count(compared, end, false))
	}
	if !rec.Target.Created && rec.Method == string(pushplan.TranslateOffsets) {
		s.foreign = s.foreign.Plus(count(b.Start, first, false))
	}
	s.dropped = count(b.Start, min(kept.From, end), true).Plus(count(max(kept.From, kept.To), end, true))
	return s, err
}

// needsNewCopy reports whether a new copy would end the problem of a running push.
func needsNewCopy(rec *meta.Push, problem mirror.Problem) bool {
	return stored.Running(rec) && (rec.Error != "" || problem.Code == string(mirror.TargetDiffers) || problem.Code == string(mirror.DiffersFromSource))
}

// mayBeDeleted reports whether the status speaks of deleting a topic on the target. A caller other than RunMove must hold r.mu.
func (r *Runner) mayBeDeleted(img *meta.Image, topic kafka.TopicID, problem mirror.Problem) bool {
	rec, m := img.Pushes[meta.PushID(r.id, topic)], img.Mirrors[topic]
	if !stored.Moves(img, m, r.id) || stored.OverlapOf(img, m) != nil { // a repair counts the records of an overlap
		return false
	}
	if stored.Running(rec) {
		return needsNewCopy(rec, problem) || m.State == mirror.Failed.String()
	}
	if why, isRefused := r.refusals[topic]; isRefused {
		return why.invitesDeletion
	}
	return problem.Code != "" // a push has ended with an error, and left its copy there
}

// isUntroubled spares weighMove the state of all partitions. It runs after each change of the metadata, and most moves have nothing to weigh.
func (r *Runner) isUntroubled(img *meta.Image) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, rec := range img.Pushes {
		m, l := img.Mirrors[rec.Topic], r.lives[rec.Run]
		switch {
		case rec.Link != r.id, m == nil, img.Topics[rec.Topic] == nil:
		case rec.Error != "", m.State == mirror.Failed.String():
			return false
		case stored.StageOf(rec).Ended():
		case stored.StageOf(rec) != pushplan.Copying, !stored.OfMove(rec), l == nil, l.problem.Code != "":
			return false
		case (&job{Push: rec, topic: img.Topics[rec.Topic], live: l}).blocker(img).Code != "":
			return false
		}
	}
	return len(r.refusals)+len(r.stakes) == 0
}

// weighMove keeps the stakes of those topics up to date, the oldest first.
func (r *Runner) weighMove(ctx context.Context) {
	img, began := r.broker.Metadata.Image(), r.broker.Now()
	if began.Sub(r.weighedAt) < stakesRest || stored.MoveOver(img, r.id) == nil || r.isUntroubled(img) {
		return
	}
	r.weighedAt = began
	next := map[kafka.TopicID]stakes{}
	for name, c := range r.targetState(img).Topics {
		if id := img.TopicIDs[name]; r.mayBeDeleted(img, id, c.Problem) {
			next[id] = r.stakes[id]
		}
	}
	ctx, cancel := context.WithTimeout(ctx, stakesMax)
	defer cancel()
	for _, id := range slices.SortedFunc(maps.Keys(next), func(a, b kafka.TopicID) int { return next[a].at.Compare(next[b].at) }) {
		if began.Sub(next[id].at) < stakesEvery || r.broker.Now().Sub(began) >= stakesTime {
			break
		}
		rec := cmp.Or(img.Pushes[meta.PushID(r.id, id)], &meta.Push{Topic: id, Target: meta.PushTarget{Name: img.Topics[id].Name}})
		s, _ := r.weigh(ctx, img.Topics[id], rec) // the status says that they are unknown
		s.at = began
		next[id] = s
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stakes = next
}

// TargetState describes the topics of a move. Only the broker that coordinates the link knows it.
func (r *Runner) TargetState(img *meta.Image) moveplan.TargetState {
	state := r.targetState(img)
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, c := range state.Topics {
		if id := img.TopicIDs[name]; r.mayBeDeleted(img, id, c.Problem) {
			c.Stakes, c.Problem.Text = r.stakes[id].String(), r.advised(img.Pushes[meta.PushID(r.id, id)], c.Problem, r.stakes[id])
			if r.refusals[id].offersDeletion && r.stakes[id].isCounted() {
				c.Problem.Text += " If nobody needs the target's topic, delete it there, and hawser copies the topic."
			}
			state.Topics[name] = c
		}
	}
	return state
}

// advised returns the text of a problem with its remedy.
func (r *Runner) advised(rec *meta.Push, problem mirror.Problem, s stakes) string {
	const discards = "To delete the topic on the target and copy it again, run "
	if problem.Code == "" || s.known && !s.exists {
		return problem.Text
	}
	parts := []string{strings.TrimSuffix(problem.Text, ".") + ".", s.String()}
	switch {
	case !s.known, !needsNewCopy(rec, problem), stored.AwaitsCommand(rec):
	case s.foreign.N > 0 && mayBeLeft(rec):
		parts = append(parts, "If its applications stay there, run "+r.command("complete", rec.Target.Name)+". Otherwise, stop them, and save "+
			"those records.", copiesAgain)
	case rec.Error == string(mirror.PushedRecordsTruncated) && rec.Target.Created && !rec.Merged().Declared:
		parts = append(parts, discards+r.command("delete", rec.Target.Name)+".")
	case len(s.groups) > 0:
		parts = append(parts, "Stop them before a new copy.", copiesAgain)
	default:
		parts = append(parts, copiesAgain)
	}
	return strings.Join(parts, " ")
}
