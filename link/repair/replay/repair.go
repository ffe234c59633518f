package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/recovery/aside"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

const (
	// repairsAtOnce partitions are repaired at the same time. Each has a sieve.
	repairsAtOnce = 4
	// repairMax limits a request, with what it does before and after its workTime.
	repairMax = 4 * time.Minute
	// reachMax is how long a repair of this cluster waits for the source.
	reachMax = 15 * time.Second
)

// Repair is a command that gives the live side of a link what it lacks. See api.RepairRequest.
type Repair struct {
	Topics       []string
	Configs      map[string]string
	PlanID       string
	ValidateOnly bool

	// Advised is always set, because the broker that gets the command may have the previous release, which otherwise ignores the readers.
	Advised                            bool
	DeliverUnread, DeliverAll, Discard []string
}

// Refusal says why a repair has not begun.
type Refusal string

func (r Refusal) Error() string { return string(r) }

// repairRun is one request. The mutex of its run guards out, and the results of its debts.
type repairRun struct {
	*run
	ledger
	cmd Repair
	out Repaired

	replay   *replayRun // nil unless the command is a replay
	reported []*debt

	later []stored.Aside // the refills that wait for the other debts of their topics

	history history
	down    error // why the source cannot be read, if that is known
	// sinksWait says that the source cannot give all records of the lost commits in sinks yet.
	sinks     sinks
	sinksWait bool
	// groups has the groups of a live source. groupPrefix begins their names on this cluster.
	groups      sourceGroups
	groupPrefix string
	// rereads says that an application of which nothing is known reads a deleted topic again.
	rereads bool
	holding chan struct{} // is full while a topic for held-back records is created
	// results has the COMMIT markers up to some Unix times in ms. surveying is full while they are used.
	results   map[int64][]results
	surveying chan struct{}

	around      surroundings
	lostSchemas schemaIDs
	choices     map[string]*Choice                 // guarded by the mutex
	readTo      map[kafka.PartitionID]kafka.Offset // on the source of a move; exclusive
	decided     map[string]decision
	hasListed   bool // out has the choices
	// deliversTransactions says that a choice has records that were written in transactions.
	deliversTransactions atomic.Bool

	// next is set if the link is a pair whose old Kafka is to become the standby. standbyGroups is read only for overlaps.
	next          *succession
	standbyGroups sourceGroups
}

const errRepairing = Refusal("Another repair is running. Run the command again when that has ended.")

func (r *Replayer) newRepair(link *meta.Link, cmd Repair) *repairRun {
	if len(cmd.Configs) == 0 {
		cmd.Configs = settings.Admin(link)
	}
	return &repairRun{cmd: cmd, ledger: newLedger(r.Broker.Metadata.Image(), link), groupPrefix: settings.GroupPrefixOf(link),
		run: &run{Replayer: r, Configs: cmd.Configs, ValidateOnly: cmd.ValidateOnly}, holding: make(chan struct{}, 1),
		surveying: make(chan struct{}, 1), choices: map[string]*Choice{}, readTo: map[kafka.PartitionID]kafka.Offset{},
		out: Repaired{PlanID: planPrefix}}
}

// Repair works for about 30 s. A broker runs one at a time, which bounds its memory.
func (r *Replayer) Repair(ctx context.Context, link *meta.Link, cmd Repair) (Repaired, error) {
	if !r.repairing.TryLock() {
		return Repaired{}, errRepairing
	}
	defer r.repairing.Unlock()
	ctx, cancel := context.WithTimeout(ctx, repairMax)
	defer cancel()
	one := r.newRepair(link, cmd)
	if err := one.check(ctx); err != nil {
		return Repaired{}, err
	}
	work := one.repairAll
	if cmd.Decides() {
		work = one.decide
	}
	err := work(ctx)
	if !one.out.More {
		err = cmp.Or(err, one.undoChanges(ctx))
	}
	if errors.Is(err, errOutgrown) || errors.Is(err, ErrReversed) {
		return Repaired{}, err
	} else if err != nil {
		one.out.Errors = append(one.out.Errors, advised(err))
	}
	one.listChoices(ctx)
	one.tellKept()
	one.shorten()
	return one.out, nil
}

func (r *repairRun) check(ctx context.Context) error {
	known := r.names()
	for _, name := range r.namedTopics() {
		if !slices.Contains(known, name) {
			return Refusal(fmt.Sprintf("Link '%s' has no topic '%s', and keeps no deleted one with that name. Nothing was changed.", r.link.Name, name))
		}
	}
	if err := cmp.Or(r.readDecisions(), checkSettled(r.img, r.link.ID)); err != nil || r.ValidateOnly {
		return err
	}
	return r.prepare(ctx)
}

// checkSettled refuses a link that has no single live side.
func checkSettled(img *meta.Image, link kafka.TopicID) error {
	switch step := stored.StepOf(img, link); {
	case step.Fences(), step == pushplan.StepSwitching, step == pushplan.StepOpening:
		return Refusal("The link is switching. Repair it when that has ended.")
	case step.Open() && img.Switchovers[link].ReleasedMs != 0:
		return Refusal("The source was released. First mirror it again, with the command that 'hawser link status' prints.")
	}
	return nil
}

// checkUnchanged keeps a repair from writing by an outdated plan.
func (r *repairRun) checkUnchanged(d *debt, o *owed) error {
	if r.link.ID.IsZero() { // a topic without a link cannot switch
		return nil
	}
	img := r.Broker.Metadata.Image()
	if liveOnSource(img, r.link.ID, d.Topic) != d.OnSource || generationOf(img, d.topic.ID, o.partition) != o.generation {
		return errors.New("the topic has switched or lost records meanwhile. Run the command again")
	}
	return checkSettled(img, r.link.ID)
}

func (r *repairRun) admin() (source.Target, error) { return r.Admin(r.link.ID, r.Configs) }

// repairAll creates DENYs first and ALLOWs last, so that no application gets a topic that it must not read, or that is incomplete.
func (r *repairRun) repairAll(ctx context.Context) error {
	commits, err := r.planLateCommits(ctx)
	if err != nil {
		return err
	}
	if err := cmp.Or(r.planSuccession(ctx), r.coverOverlaps()); err != nil {
		return err
	}
	debts, err := r.chooseDebts(ctx)
	if err == nil {
		debts, err = r.unlockWaiting(ctx, debts)
	}
	if err != nil {
		return err
	}
	if err := cmp.Or(r.showPurged(ctx), r.planLater(ctx)); err != nil {
		return err
	}
	denies, allows, err := r.lackingACLs(ctx, debts)
	if err != nil {
		return fmt.Errorf("read the ACLs of the source: %w", err)
	}
	if err := cmp.Or(r.coverACLs(denies), r.coverACLs(allows)); err != nil {
		return err
	}
	early, err := r.closeTopics(ctx, debts, allows)
	if err != nil {
		return err
	}
	early = slices.DeleteFunc(slices.Clone(allows), func(a aclplan.ACL) bool { return !slices.Contains(early, a) })
	allows = slices.DeleteFunc(allows, func(a aclplan.ACL) bool { return slices.Contains(early, a) })
	if err := r.createACLs(ctx, slices.Concat(denies, early)); err != nil {
		return err
	}
	if err := r.learn(ctx, debts); err != nil {
		return err
	}
	r.restoreTopics(ctx, debts)
	r.restorePurgedRetention(ctx, debts)
	if err := cmp.Or(r.findLostSchemas(ctx, debts), r.readLimits(ctx, debts), r.readStandbyGroups(ctx, debts)); err != nil {
		return err
	}
	r.pay(ctx, debts)
	if r.out.More && !r.ValidateOnly {
		return nil
	}
	if err := r.createACLs(ctx, allows); err != nil {
		return err
	}
	if err := r.settle(ctx, debts); err != nil {
		return err
	}
	if err := r.settleSinks(ctx, debts); err != nil {
		return err
	}
	if err := cmp.Or(r.endMassDeletion(ctx), r.continueLater(ctx), r.copyLateCommits(ctx, commits)); err != nil {
		return err
	}
	r.bringLate(ctx)
	return cmp.Or(r.confirmOverlaps(ctx, debts), r.confirmSuccession(ctx, debts), r.createStranded(ctx), r.setStrandedConfigs(ctx))
}

func stopped(d *debt) bool { return d.kind == unmirrored && d.returnedMs == 0 }

// askStopped keeps the STOPPED topics whose source has more records. A source that is down must not keep this cluster from being repaired.
func (r *repairRun) askStopped(ctx context.Context, debts []*debt) []*debt {
	var jobs []*job
	earlier := replaysByPartition(r.img)
	for _, d := range debts {
		if stopped(d) {
			d.earlier = earlier[d.topic.ID]
			jobs = append(jobs, d.job)
		}
	}
	if len(jobs) == 0 {
		return debts
	}
	if err := r.reachSource(ctx); err != nil {
		r.down = err
		r.warn("Unmirrored records wait for a later repair, because %s.", strings.TrimSuffix(err.Error(), "."))
		r.sinksWait = true
		return slices.DeleteFunc(debts, func(d *debt) bool { return stopped(d) && !d.inTopic })
	}
	r.askSources(ctx, jobs)
	for _, d := range debts {
		if stopped(d) {
			r.oweSpans(d)
		}
	}
	return r.withoutDeleted(ctx, debts)
}

// reachSource also fails for a source that has died so recently that the link does not know it yet.
func (r *repairRun) reachSource(ctx context.Context) error {
	src, err := r.Source(r.link.ID)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, reachMax)
	defer cancel()
	if _, err := src.Topics(ctx, nil); err != nil {
		return fmt.Errorf("the source cannot be read: %w", err)
	}
	return nil
}

// learn reads what the source knows of the groups. If this cluster is live, the repair can do with what was mirrored of that.
func (r *repairRun) learn(ctx context.Context, debts []*debt) error {
	topics := map[string]bool{}
	var lastMs int64
	var needed bool
	for _, d := range debts {
		for _, o := range d.parts {
			if d.Err == nil && d.mirror != nil {
				topics[d.mirror.SourceTopic] = true
				lastMs = max(lastMs, o.atMs, d.returnedMs)
				needed = needed || d.OnSource
			}
		}
	}
	if len(topics) == 0 {
		return nil
	}
	if err := r.readTargets(ctx, debts); err != nil {
		return err
	}
	maps.Copy(topics, r.sourceNames())
	logs, err := r.sourceOffsets(ctx)
	if err == nil {
		r.history, err = r.readHistory(logs, topics, lastMs)
	}
	switch {
	case err != nil && !needed:
		r.history, err = r.readHistory(r.mirroredOffsets(ctx), topics, lastMs)
	case err == nil && needed:
		r.groups, err = r.readGroups(ctx, topics)
	}
	if err != nil {
		return err
	}
	return r.lookAround(ctx, debts)
}

// pay writes the records of debts, and reports the results.
func (r *repairRun) pay(ctx context.Context, debts []*debt) {
	r.until = r.Broker.Now().Add(workTime)
	byTopic := map[string][]*debt{}
	var names []string
	for _, d := range debts {
		if d.Err == nil {
			byTopic[d.Topic] = append(byTopic[d.Topic], d)
			names = append(names, d.Topic)
		}
	}
	var chains [][]step
	for _, name := range distinct(names) {
		chains = append(chains, r.chains(name, byTopic[name])...)
	}
	earlier := replaysByPartition(r.Broker.Metadata.Image())
	leaders.AtOnce(r.Broker, len(chains), repairsAtOnce, func(i int) {
		var err error // newer records must not overtake older ones
		for _, s := range chains[i] {
			if err == nil {
				err = r.runStep(ctx, s, earlier[s.debt.topic.ID][s.owed.partition])
			}
			r.noteError(s, err)
		}
	})
	r.tellUnseenReaders(debts)
	r.tellHeldOutput(debts)
	for _, d := range debts {
		r.report(d)
	}
}

func (r *repairRun) runStep(ctx context.Context, s step, others []meta.Replay) error {
	j := r.jobOf(s, others)
	p := &pieceRun{partitionRun: &partitionRun{run: r.run, ctx: ctx, job: j, span: s.owed.span}, Piece: s.Piece, repair: r, debt: s.debt, owed: s.owed}
	if s.owed.inPlace && j.quarantine == nil {
		p.to = min(p.to, s.Later) // a later loss has the rest
	}
	if s.debt.kind == deletedTopic && r.progress(s.debt, s.owed).RepairedMs != 0 {
		return nil
	}
	if r.late() {
		return errTime
	}
	err := p.work()
	r.mu.Lock()
	defer r.mu.Unlock()
	for v, n := range p.counts {
		s.debt.counts[v] += n
	}
	r.sinksWait = r.sinksWait || p.unfinished
	s.debt.Warnings = append(s.debt.Warnings, p.warnings...)
	return err
}

func (r *repairRun) progress(d *debt, o *owed) meta.Replay {
	return stored.ReplayOf(r.Broker.Metadata.Image(), d.topic.ID, o.partition, d.origin, o.from)
}

// jobOf returns a job with the progress of the earlier steps, and with the replays that may have taken the same records from a copy.
func (r *repairRun) jobOf(s step, others []meta.Replay) *job {
	r.mu.Lock()
	j := *s.debt.job
	r.mu.Unlock()
	own := r.progress(s.debt, s.owed)
	img := r.Broker.Metadata.Image()
	var list []meta.Replay
	for _, other := range others {
		saved := img.Topics[other.Origin]
		copied := j.offsetsOf != nil && other.Origin == *j.offsetsOf && other.From == s.owed.mirrored ||
			s.debt.kind == unmirrored && saved != nil && j.mirror.Rewind != nil && saved.Name == j.mirror.Rewind.Quarantine
		if now := img.Replays[other.ID()]; copied && !s.owed.keptOnly && now != nil && other.ID() != own.ID() {
			list = append(list, *now)
		}
	}
	if img.Replays[own.ID()] != nil {
		list = append(list, own)
	}
	j.earlier = map[int32][]meta.Replay{s.owed.partition: list}
	return &j
}

func (r *repairRun) noteError(s step, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if errors.Is(err, errTime) {
		s.debt.More = true
	} else if err != nil {
		s.debt.Err = cmp.Or(s.debt.Err, fmt.Errorf("partition %d: %w", s.owed.partition, err))
	}
}

func (r *repairRun) settle(ctx context.Context, debts []*debt) error {
	for _, d := range debts {
		if r.disputes(d) && !r.ValidateOnly {
			if err := aside.Update(ctx, r.Broker, r.link.ID, d.aside.Topic.ID, func(_ *meta.Image, a *stored.Aside) { a.Disputed = true }); err != nil {
				return fmt.Errorf("store that topic '%s' has new readers: %w", d.Topic, err)
			}
		}
		if d.aside == nil || d.Err != nil || d.More || r.ValidateOnly {
			continue
		}
		if err := aside.Settle(ctx, r.Broker, r.link.ID, d.aside.Topic); err != nil {
			return fmt.Errorf("store that topic '%s' is repaired: %w", d.Topic, err)
		}
	}
	return nil
}
