package task

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// checkMax ends a sync that a promotion or a reversal waits for, if it hangs. Each request has a shorter limit. A large link on a busy machine
// must stay far below this one, or its topics would never open.
const checkMax = 3 * time.Minute

// yieldMax is how long periodic syncs make room for the last one. A drain that takes longer may end in an emergency, which needs their results.
const yieldMax = 15 * time.Second

// lastSyncComes reports whether a planned failover has just closed the source.
func (t *Tasks) lastSyncComes() bool {
	s := t.broker.Metadata.Image().Switchovers[t.id]
	if s == nil || pushplan.Step(s.Step) != pushplan.StepFencing || s.Terms == nil || s.Terms.Damaged {
		return false
	}
	return t.broker.Now().Sub(time.UnixMilli(s.Terms.DrainMs)).Abs() < yieldMax
}

// LastSync syncs the configs and the groups of mirror topics once, as their promotion will. It returns what would block that, by topic. Its
// round trips do not grow with the topics or groups.
func (t *Tasks) LastSync(ctx context.Context, mirrors []stored.Mirror) map[kafka.TopicID][]mirror.Problem {
	list := make([]*local.Promotion, len(mirrors))
	for i, m := range mirrors {
		list[i] = &local.Promotion{Mirror: m}
	}
	t.CheckTogether(ctx, list, func(Answers) {})
	found := map[kafka.TopicID][]mirror.Problem{}
	for _, p := range list {
		if problems := slices.Concat(p.Facts.ConfigProblems, p.Facts.OffsetProblems); len(problems) > 0 {
			found[p.Mirror.Topic.ID] = problems
		}
	}
	return found
}

// CheckTogether is CheckConfigs and CheckOffsets in fewer round trips, because producers may be waiting. It calls next when both are
// synced, because the records must be compared last (rule G2).
func (t *Tasks) CheckTogether(ctx context.Context, list []*local.Promotion, next func(Answers)) {
	var beside sync.WaitGroup
	beside.Go(func() { t.CheckConfigs(ctx, list) })
	read := Answers{}
	if t.checkOffsets(ctx, list, read) {
		t.checkGroupConfigs(ctx, list)
	}
	beside.Wait()
	next(read)
}

// CheckConfigs syncs the configs of topics once more before they are promoted. It fills in what prevents that.
func (t *Tasks) CheckConfigs(ctx context.Context, list []*local.Promotion) {
	if len(list) == 0 {
		return
	}
	mirrors := taskMirrors(list)
	bounded, cancel := context.WithTimeout(ctx, checkMax)
	defer cancel()
	var found map[string]TopicResult
	var err error
	var beside sync.WaitGroup
	var ofACLs map[string][]mirror.Problem
	var ofPair []mirror.Problem
	beside.Go(func() { ofACLs = t.checkACLs(bounded, list) })
	beside.Go(func() { ofPair = t.checkAccessOfPair(bounded) })
	runErr := t.runners.configs.Exclusive(bounded, func(ctx context.Context) { found, err = t.configs.SyncLast(ctx, mirrors) })
	beside.Wait()
	if runErr != nil {
		err = runErr
	}
	for _, p := range list {
		if err != nil {
			p.Facts.ConfigProblems = configProblem(err)
			continue
		}
		got := found[p.Mirror.Topic.Name]
		p.Facts.ConfigProblems, p.Facts.ConfigsChanged, p.Facts.SourcePartitions = got.Problems, got.Changed, got.Partitions
		p.Facts.ConfigProblems = slices.Concat(p.Facts.ConfigProblems, ofACLs[p.Mirror.Topic.Name], ofPair)
		if got.there != nil && t.migrates() && !plant.On("inherited-stays-override") {
			p.Inherited = promoteplan.Inherited(t.include(), got.there.Set, p.Mirror.Topic.Configs)
		}
	}
}

func (t *Tasks) migrates() bool {
	link := t.broker.Metadata.Image().Links[t.id]
	return link != nil && settings.PurposeOf(link).Moves
}

// inEmergency reports whether a failover from a damaged source runs, which waits for no broker.
func (t *Tasks) inEmergency() bool { return stored.LeavesDamage(t.broker.Metadata.Image(), t.id) }

// checkACLs syncs ACLs before a promotion, after which those of its topic are no longer synced (rule G7). It returns the disagreements of the
// brokers, by mirror topic. A sync that fails delays no promotion: the task reports it.
func (t *Tasks) checkACLs(ctx context.Context, list []*local.Promotion) map[string][]mirror.Problem {
	promoted := slices.DeleteFunc(slices.Clone(list), func(p *local.Promotion) bool { return p.Mirror.State != mirror.PendingStopped })
	if len(promoted) == 0 || !t.aclConditions().Runs() {
		return nil
	}
	var read aclReading
	hasTarget := stored.TargetOf(t.broker.Metadata.Image(), t.id) != nil
	if t.runners.acls.Exclusive(ctx, func(ctx context.Context) { _, read = t.acls.runLast(ctx, hasTarget) }) != nil {
		return nil
	}
	disputed, texts := read.facts.DisputedACLs(read.all), map[int]string{}
	found := map[string][]mirror.Problem{}
	for _, p := range promoted {
		i := slices.IndexFunc(disputed, func(a aclplan.ACL) bool { return a.ResourceType != "TOPIC" || a.AppliesTo(p.Mirror.Rec.SourceTopic) })
		if i < 0 {
			continue
		}
		if texts[i] == "" {
			texts[i] = read.facts.ACLDissent(read.all, disputed[i])
		}
		found[p.Mirror.Topic.Name] = []mirror.Problem{{Code: string(mirror.LagNotZero), Text: texts[i]}}
	}
	return found
}

func configProblem(err error) []mirror.Problem {
	return []mirror.Problem{{Code: errcode.Of(err), Text: "cannot read the configs of the source topic: " + err.Error()}}
}

func offsetProblem(err error) []mirror.Problem {
	return []mirror.Problem{{Code: errcode.Of(err), Text: "cannot sync committed offsets: " + err.Error()}}
}

// CheckOffsets syncs the committed offsets of topics once more, after their records were complete. A later commit on the source does not start
// another sync.
func (t *Tasks) CheckOffsets(ctx context.Context, list []*local.Promotion) {
	ready := slices.DeleteFunc(slices.Clone(list), func(p *local.Promotion) bool { return len(p.Facts.ConfigProblems) > 0 })
	if t.checkOffsets(ctx, ready, nil) {
		t.checkGroupConfigs(ctx, ready)
	}
}

// checkGroupConfigs needs the list of groups that checkOffsets has read.
func (t *Tasks) checkGroupConfigs(ctx context.Context, list []*local.Promotion) {
	if t.roles().Busy() { // in a reversal, producers wait
		return
	}
	bounded, cancel := context.WithTimeout(ctx, checkMax)
	defer cancel()
	var err error
	runErr := t.runners.offsets.Exclusive(bounded, func(ctx context.Context) { err = t.syncGroupConfigs(ctx) })
	if err = cmp.Or(runErr, err); err != nil {
		for _, p := range list {
			p.Facts.OffsetsDone, p.Facts.OffsetProblems = false, offsetProblem(err)
		}
	}
}

// checkOffsets reports whether it has read the groups of the source.
func (t *Tasks) checkOffsets(ctx context.Context, ready []*local.Promotion, kept Answers) bool {
	wanted := t.link.Settings().Offsets.Wanted()
	for _, p := range ready {
		p.Facts.OffsetsWanted = wanted
	}
	if !wanted || len(ready) == 0 {
		return false
	}
	bounded, cancel := context.WithTimeout(ctx, checkMax)
	defer cancel()
	var found []GroupProblem
	var err error
	runErr := t.runners.offsets.Exclusive(bounded, func(ctx context.Context) { found, _, err = t.offsets.sync(ctx, taskMirrors(ready), kept) })
	if runErr != nil {
		err = runErr
	}
	var general []mirror.Problem
	byTopic := map[string][]mirror.Problem{}
	for _, g := range found {
		if g.Topics == nil {
			general = append(general, g.Problem)
		}
		for _, topic := range g.Topics {
			byTopic[topic] = append(byTopic[topic], g.Problem)
		}
	}
	general = bound(general) // a dead coordinator has an error for each of its groups
	for _, p := range ready {
		if err != nil {
			p.Facts.OffsetProblems = offsetProblem(err)
			continue
		}
		p.Facts.OffsetsDone = true
		p.Facts.OffsetProblems = slices.Concat(general, byTopic[p.Mirror.Topic.Name])
	}
	return err == nil
}

func taskMirrors(list []*local.Promotion) []Mirror {
	mirrors := make([]Mirror, len(list))
	for i, p := range list {
		mirrors[i] = taskMirror(p.Mirror)
	}
	return mirrors
}

// batches asks the source about many topics at once. A caller that comes while a request is under way waits for the next one, which includes all
// callers that came meanwhile. So the request for a topic always begins after its caller came.
type batches struct {
	slot    chan struct{} // room for one: the caller that sends the request
	mu      sync.Mutex    // guards waiting
	waiting []*waiter
}

type waiter struct {
	promotion *local.Promotion
	done      bool // written and read by the caller that has the slot
}

func newBatches() *batches { return &batches{slot: make(chan struct{}, 1)} }

// do calls ask with p and others. An error means that ctx ended before that.
func (b *batches) do(ctx context.Context, p *local.Promotion, ask func(context.Context, []*local.Promotion)) error {
	own := &waiter{promotion: p}
	b.mu.Lock()
	b.waiting = append(b.waiting, own)
	b.mu.Unlock()
	select {
	case b.slot <- struct{}{}:
	case <-ctx.Done():
		b.mu.Lock()
		b.waiting = slices.DeleteFunc(b.waiting, func(one *waiter) bool { return one == own })
		b.mu.Unlock()
		return ctx.Err()
	}
	defer func() { <-b.slot }()
	if !own.done {
		b.mu.Lock()
		next := b.waiting
		b.waiting = nil
		b.mu.Unlock()
		list := make([]*local.Promotion, len(next))
		for i, one := range next {
			list[i], one.done = one.promotion, true
		}
		ask(ctx, list)
	}
	return nil
}

// lastSyncs copies the configs and committed offsets of topics once more before a reversal is decided.
type lastSyncs struct{ configs, offsets, groups *batches }

func newLastSyncs() lastSyncs { return lastSyncs{newBatches(), newBatches(), newBatches()} }

// SyncConfigs copies the configs of a source topic once more. It returns what prevents that.
func (t *Tasks) SyncConfigs(ctx context.Context, m stored.Mirror) []mirror.Problem {
	p := &local.Promotion{Mirror: m}
	if err := t.last.configs.do(ctx, p, t.CheckConfigs); err != nil {
		return configProblem(err)
	}
	return p.Facts.ConfigProblems
}

// SyncOffsets copies the committed offsets of a source topic once more. It returns what prevents that.
func (t *Tasks) SyncOffsets(ctx context.Context, m stored.Mirror) []mirror.Problem {
	p := &local.Promotion{Mirror: m}
	if err := t.last.offsets.do(ctx, p, t.CheckOffsets); err != nil {
		return offsetProblem(err)
	}
	return p.Facts.OffsetProblems
}

// SyncGroups is SyncOffsets for topics whose groups are known, so that it need not list all groups. If those of one topic are not known, it does.
func (t *Tasks) SyncGroups(ctx context.Context, m stored.Mirror) []mirror.Problem {
	p := &local.Promotion{Mirror: m}
	if err := t.last.groups.do(ctx, p, t.checkGroups); err != nil {
		return offsetProblem(err)
	}
	return p.Facts.OffsetProblems
}

func (t *Tasks) checkGroups(ctx context.Context, list []*local.Promotion) {
	var groups []string
	for _, p := range list {
		some, known := t.roles().Groups(p.Mirror)
		if !known {
			t.CheckOffsets(ctx, list)
			return
		}
		groups = append(groups, some...)
	}
	slices.Sort(groups)
	if len(groups) == 0 || !t.offsetConditions().Runs() {
		return
	}
	bounded, cancel := context.WithTimeout(ctx, checkMax)
	defer cancel()
	var err error
	runErr := t.runners.offsets.Exclusive(bounded, func(ctx context.Context) {
		_, _, err = t.offsets.SyncGroups(ctx, taskMirrors(list), slices.Compact(groups))
	})
	if runErr != nil {
		err = runErr
	}
	if err != nil {
		for _, p := range list {
			p.Facts.OffsetProblems = offsetProblem(err)
		}
	}
}
