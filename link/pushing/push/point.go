package push

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/quarantine"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/recovery/rewind"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/reversal"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The groups of a standby must not be past input whose output it lacks (rule F16). So their offsets are read first, then the ends of all
// partitions, and the offsets are committed when the copy has reached those ends.

const (
	// pointEvery is the longest time between two points, while the copy keeps up.
	pointEvery = 5 * time.Second
	// newTopicWait is how long a new topic delays a point. The link begins its failback meanwhile, unless it stays here.
	newTopicWait = 15 * time.Second
)

type point struct {
	at     time.Time
	groups *carry.Positions
	logs   leaders.Parts[leaders.State]
	// deletable has the log starts that the target may get once it has these groups.
	deletable leaders.Parts[leaders.State]
}

// syncPoint commits the offsets of a point that the copy has reached, and takes the next one.
func (r *standby) syncPoint(ctx context.Context, target source.Target) {
	img, s := r.broker.Metadata.Image(), &r.standbyState
	jobs := where(r.locking(img), func(j *job) bool { return j.topic != nil && j.policy().Standby })
	isPair := len(jobs) > 0 && jobs[0].policy().Final
	if isPair { // the status names the topics that have stopped, or have no copy. A failover leaves them closed
		jobs = where(jobs, func(j *job) bool {
			return j.stage() == pushplan.Copying && !j.isHalted() && rewind.InCuts(img, stored.NewMirror(img.Mirrors[j.Topic], j.topic))
		})
	}
	lacksTopics := r.lacksTopics(img) || isPair && r.awaitsCopies(img)
	if len(jobs) == 0 || lacksTopics || slices.ContainsFunc(jobs, func(j *job) bool { return j.stage() != pushplan.Copying || j.Finish }) {
		s.next = nil
		return
	}
	var err error
	between := r.timeBetweenPoints(jobs)
	defer func() { r.cuts.NeedGroupsAt(s.takenAt.Add(between)) }()
	awaitsCut := isPair && r.cuts.HasLeftOutGroups() // the point is due sooner than the cuts were told
	if s.next == nil && r.broker.Now().Sub(s.takenAt) >= between && !awaitsCut {
		s.takenAt = r.broker.Now()
		if isPair {
			s.next = r.pointOfCut(jobs)
		} else {
			s.next, err = r.takePoint(ctx, img, jobs)
		}
	}
	switch p := s.next; {
	case p == nil:
	case slices.ContainsFunc(jobs, p.misses):
		s.next = nil
	case slices.ContainsFunc(jobs, p.awaits) && !plant.On("standby-groups-ahead"):
	case slices.ContainsFunc(jobs, (*job).waits):
		s.next = nil
		s.takenAt = time.Time{}
		s.passWaiting(jobs, p)
	default:
		s.next = nil
		err = r.commitPoint(ctx, target, jobs, p)
	}
	for i := 0; i < len(jobs) && err != nil; i++ {
		jobs[i].live.syncProblem = groupsProblem(err)
	}
}

func (r *standby) timeBetweenPoints(jobs []*job) time.Duration {
	every := min(r.pointedGroups().Period, pointEvery)
	r.mu.Lock()
	defer r.mu.Unlock()
	if slices.ContainsFunc(jobs, func(j *job) bool { return r.awaitsFirstPoint(j.Push, j.live) }) {
		return min(every, time.Second)
	}
	return every
}

// awaitsFirstPoint reports whether a new copy on a running standby has not got the offsets of its groups yet. It needs tracker.mu.
func (r *tracker) awaitsFirstPoint(rec *meta.Push, l *live) bool {
	beganAfterFirstPoint := r.pair.firstPointMs != 0 && rec.SinceMs > r.pair.firstPointMs
	isNewCopy := stored.PolicyOf(rec).Final && !rec.Merged().Continued && beganAfterFirstPoint
	return isNewCopy && !l.hasPoint
}

// awaitsCopies reports whether the standby of a pair is about to get records of further topics, as after a reversal. Those can be the output of any
// group (rule B2). A copy that has not begun after a minute has a problem, which the status names.
func (r *standby) awaitsCopies(img *meta.Image) bool {
	pair := stored.PairOver(img, r.id)
	if pair == nil {
		return false
	}
	isYoung := func(createdMs int64) bool { return r.broker.Now().Sub(time.UnixMilli(createdMs)) < rewind.LeftOutAfter }
	if isYoung(pair.CreatedMs) && len(reversal.Unmirrored(img, pair)) > 0 {
		return true
	}
	return slices.ContainsFunc(stored.Mirrors(img, pair.ID), func(m stored.Mirror) bool {
		p := stored.PushToStandby(img, m.Rec)
		isStarting := p == nil || stored.Running(p) && p.Error == "" && !stored.StageOf(p).Writes()
		return isYoung(m.Topic.CreatedMs) && m.State.Follows() && isStarting
	})
}

// pointedGroups returns which groups a point has: those that the link syncs, or those of the pair whose standby it leads to.
func (r *standby) pointedGroups() settings.Offsets {
	set := r.link.Settings()
	if set.Push.Move.IsZero() {
		return set.Offsets
	}
	return set.Push.Offsets
}

// lacksTopics reports whether applications may write to a topic that belongs on the source, and is not being copied.
func (r *standby) lacksTopics(img *meta.Image) bool {
	s := img.Switchovers[r.id]
	if s == nil || s.Return == nil {
		return false
	}
	for id, t := range img.Topics {
		rec := img.Pushes[meta.PushID(r.id, id)]
		failed := rec != nil && stored.PolicyOf(rec).Standby && rec.StageMs > s.Return.AtMs && !stored.Running(rec) && stored.StageOf(rec) != pushplan.Complete
		isNew := rec == nil && t.CreatedMs > s.Return.AtMs && r.broker.Now().Sub(time.UnixMilli(t.CreatedMs)) < newTopicWait
		if failed || isNew && !kafka.IsInternal(t.Name) && !quarantine.Is(t.Name) {
			return true
		}
	}
	return false
}

func (r *standby) takePoint(ctx context.Context, img *meta.Image, jobs []*job) (_ *point, err error) {
	topics := make([]stored.Mirror, len(jobs))
	for i, j := range jobs {
		topics[i] = stored.NewMirror(img.Mirrors[j.Topic], j.topic)
	}
	p := &point{at: r.broker.Now()}
	before, err := leaders.AwaitStates(ctx, r.broker, leaders.Of(topics...))
	if err == nil {
		p.groups, err = r.groups.Positions(ctx, topics)
	}
	if err == nil {
		p.logs, err = leaders.AwaitStates(ctx, r.broker, leaders.Of(topics...))
	}
	if err != nil {
		return nil, err
	}
	for id, parts := range p.logs {
		for n, state := range parts {
			state.Start = before[id][n].Start // a later one can be past the groups
			parts[n] = state
		}
	}
	p.deletable = p.logs
	return p, nil
}

// misses reports whether the source can never have all that a topic had at the point.
func (p *point) misses(j *job) bool {
	for n := range j.topic.Partitions {
		then, known := p.logs[j.Topic][n]
		skipped := j.live.parts[n].Skipped
		if !known || then.Offline != "" || max(skipped.From, then.Start) < min(skipped.To, then.End) {
			return true
		}
	}
	return false
}

func (p *point) awaits(j *job) bool {
	for n, part := range progressOf(j) {
		if j.method().Writes() && !j.live.parts[int32(n)].Waits && part.Local < p.logs[j.Topic][int32(n)].End {
			return true
		}
	}
	return j.fillStep().Open()
}

func (j *job) waits() bool {
	for _, part := range j.live.parts {
		if part.Waits {
			return true
		}
	}
	return false
}

// passWaiting lets the waiting partitions delete what this cluster had deleted at a point. The other partitions have the output of that.
func (s *standbyState) passWaiting(jobs []*job, p *point) {
	for _, j := range where(jobs, (*job).waits) {
		starts := map[int32]kafka.Offset{}
		for n, part := range j.live.parts {
			starts[n] = s.passed[j.Topic][n]
			if part.Waits {
				starts[n] = p.logs[j.Topic][n].Start
			}
		}
		if s.passed == nil {
			s.passed = map[kafka.TopicID]map[int32]kafka.Offset{}
		}
		s.passed[j.Topic] = starts
	}
}

func (r *standby) commitPoint(ctx context.Context, target source.Target, jobs []*job, p *point) error {
	if r.pointedGroups().Wanted() {
		topics := r.carried(jobs)
		for _, t := range topics {
			t.Earlier = p.groups
		}
		plans, err := r.groups.Sync(ctx, target, topics)
		isRefused := false
		for _, j := range jobs {
			if plan := plans[j.Topic]; plan != nil {
				j.noteRefusedGroups(plan)
				err, isRefused = cmp.Or(err, plan.Failure), isRefused || plan.Refusal != nil
			}
		}
		if err != nil || isRefused { // the target has not reached the point. Only the topics of a refused group show its problem
			return err
		}
		r.dropDeletedGroups(ctx, target, jobs, plans, true) // the next point tries again, and a switch names what is left
		if err := r.recreateGroups(ctx, target, jobs, plans); err != nil {
			return err
		}
	}
	r.passed = map[kafka.TopicID]map[int32]kafka.Offset{}
	for _, j := range where(jobs, func(j *job) bool { return j.Standby.Purges || j.Target.Created }) {
		r.passed[j.Topic] = map[int32]kafka.Offset{}
		for n, then := range p.deletable[j.Topic] {
			r.passed[j.Topic][n] = then.Start
		}
	}
	r.storeUndo(ctx, target, p.at) // before the status says that the source is prepared
	r.showStandby(func(s *pushplan.Standby) { s.At = p.at })
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pair.firstPointMs = cmp.Or(r.pair.firstPointMs, r.broker.Now().UnixMilli())
	for _, j := range jobs {
		j.live.hasPoint = true
	}
	return nil
}
