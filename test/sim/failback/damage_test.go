package failback

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/push"
	"github.com/hawserio/hawser/meta"
)

// damageStages begins with a topic that has only failed over. COPYING includes a prepared failback. Package damage has the states of a mirror topic.
var damageStages = []plan.Stage{"", plan.Locking, plan.Checking, plan.Saving, plan.Deleting, plan.Preparing, plan.Copying, plan.Draining,
	plan.HandingOver, plan.Opening, plan.Fetching}

type damage struct {
	name    string
	deletes bool // a failback does not bring these records back
	do      func(*damagedRun)
}

// Their number and that of damageStages have no common factor, so consecutive seeds reach each pair.
var damages = []damage{
	{"empty disk", false, func(d *damagedRun) {
		d.restartKafka(func(*stockLog) int { return 0 })
		clear(d.kafka.commits)
	}},
	{"power cut", false, func(d *damagedRun) {
		d.restartKafka(func(l *stockLog) int { return d.random.IntN(len(l.batches) + 1) })
	}},
	{"older snapshot", false, func(d *damagedRun) {
		d.kafka.topics = map[string]*stockTopic{d.name: d.snapshot}
		d.kafka.acls = []plan.ACL{applicationWrites(d.name)}
		d.restartKafka(func(l *stockLog) int { return len(l.batches) / 2 })
	}},
	{"formatted", false, func(d *damagedRun) {
		clear(d.kafka.topics)
		clear(d.kafka.commits)
		d.kafka.acls = []plan.ACL{applicationWrites(d.name)}
		d.kafka.restarts++
	}},
	{"topic deleted", false, func(d *damagedRun) { d.kafka.deleteTopic(d.name) }},
	{"topic created again", false, func(d *damagedRun) {
		d.kafka.deleteTopic(d.name)
		d.addTopic(d.name, int32(d.partitions), nil)
		d.kafka.restarts++
	}},
	{"retention.ms=1 for a moment", true, func(d *damagedRun) {
		for _, l := range d.logs() {
			l.start = l.end
		}
	}},
	{"records deleted", true, func(d *damagedRun) {
		for _, l := range d.logs() {
			l.start += kafka.Offset(d.random.Int64N(int64(l.end-l.start) + 1))
		}
	}},
	{"ACLs deleted", false, func(d *damagedRun) { d.kafka.acls = nil }},
}

// damagedRun is an outage of a protecting link whose Kafka is damaged once. Its operator does what hawser says.
type damagedRun struct {
	*world
	damage   damage
	due      plan.Stage
	snapshot *stockTopic
	struck   bool
	late     bool // hawser may have compared the last records before the damage
	whole    bool
	method   plan.Method
}

func (d *damagedRun) logs() []*stockLog {
	if topic := d.kafka.topics[d.name]; topic != nil {
		return topic.logs
	}
	return nil
}

// restartKafka keeps the first batches of each log. Kafka finds its producers in those, and aborts their open transactions.
func (d *damagedRun) restartKafka(kept func(*stockLog) int) {
	d.kafka.restarts++
	for _, l := range d.logs() {
		old, start := l.batches[:kept(l)], l.start
		*l = stockLog{topic: l.topic, producers: map[kafka.ProducerID]*producer{}}
		for _, b := range old {
			if kind, epoch, is := b.Marker(); is {
				l.mark(plan.Marker{Producer: b.ProducerID(), Epoch: b.ProducerEpoch(), CoordinatorEpoch: epoch}, kind)
			} else {
				l.accept(slices.Clone(b))
			}
		}
		l.batches = slices.Clone(old)
		l.start = min(start, l.end)
		l.epoch++
		for _, id := range slices.Sorted(maps.Keys(l.producers)) {
			if l.producers[id].open != kafka.NoOffset {
				d.endOnKafka(l, id, batch.Abort)
			}
		}
	}
}

// strike damages Kafka at some request of the stage that is due, or else soon after it.
func (d *damagedRun) strike() {
	stage := stored.StageOf(d.push())
	passed := slices.Index(damageStages, stage) - slices.Index(damageStages, d.due)
	requests := map[plan.Stage]int{plan.Copying: 40, plan.Fetching: 4}[stage] + 3
	if d.struck || passed < 0 || passed == 0 && !d.chance(requests) {
		return
	}
	d.struck = true
	d.late = stage.ReadOnly()
	d.log("DAMAGE in the stage %q: %s", stage, d.damage.name)
	d.damage.do(d)
	for d.chance(2) {
		d.writeToKafka(d.random.IntN(d.partitions), kafka.NoProducerID, nil)
	}
}

func (d *damagedRun) operate() {
	d.useHawser()
	if d.process.dead() {
		return
	}
	rec, runner := d.push(), d.process.runner
	switch stage := stored.StageOf(rec); {
	case stage == plan.Complete && rec.Staging == "":
		d.Ending = rec.Method
	case stage == "", stage == plan.Canceled, stage == plan.PushFailed:
		d.failBack()
	case runner.Standby().Unlocked:
		d.storeStep(plan.StepCopying)
	case (stage == plan.Opening || stage == plan.Fetching) && runner.Problem(rec).Code == string(mirror.TargetDiffers):
		d.order(push.Command{Verb: push.Abandon, Topics: d.command.Topics, Gap: d.gap})
	case stage == plan.Copying && !rec.Finish && d.chance(4):
		if d.whole {
			_ = runner.Finish(d.process.ctx) // it is repeated after a crash
		} else {
			d.finish()
		}
	case stage == plan.HandingOver && stored.Handed(rec):
		d.storeStep(plan.StepOpening)
	}
}

func (d *damagedRun) storeStep(step plan.Step) {
	defer d.process.planCrash(d.process.planCrash(0))
	d.put(meta.PutSwitchover(meta.Switchover{Link: linkID, Step: string(step), Return: &meta.Return{AtMs: time.Now().UnixMilli()}}))
}

func (d *damagedRun) failBack() {
	d.late = false
	cmd := d.command
	cmd.Method = d.method
	if d.whole {
		d.storeStep(plan.StepCopying)
		cmd.Whole = &push.Whole{Methods: map[string]plan.Method{d.name: d.method}}
		cmd.Prepare = true
	}
	switch refusal := d.order(cmd); {
	case refusal.Offers(obstacle.TranslateOffsets) && d.chance(2):
		d.method = plan.TranslateOffsets
	case refusal.Offers(obstacle.Recreate):
		d.method = plan.Recreate
	}
}

// checkRule wants each record that hawser has had to be readable on one of the clusters.
func (d *damagedRun) checkRule() {
	for n := range d.partitions {
		var all []record
		if n < len(d.logs()) {
			all = d.readKafka(n)
		}
		for name := range d.process.Image().TopicIDs {
			all = append(all, d.visible(d.batchesOf(name, n), 0)...)
		}
		d.checkHas("each cluster", values(all), slices.Concat(d.mirrored[n], d.acked[n]))
	}
}

// checkRepaired wants Kafka to be open, and to have each record once. Mirroring finds damage that has come after the comparison.
func (d *damagedRun) checkRepaired() {
	if slices.ContainsFunc(d.kafka.acls, func(a plan.ACL) bool { return a != applicationWrites(d.name) }) {
		d.fail("Kafka has the ACLs %v", d.kafka.acls)
	}
	for n := range d.logs() {
		there := slices.Sorted(slices.Values(values(d.readKafka(n))))
		if !d.late && !d.damage.deletes {
			d.checkHas("Kafka", there, slices.Concat(d.mirrored[n], d.acked[n]))
		}
		if len(slices.Compact(there)) < len(there) {
			d.fail("partition %d of Kafka has duplicates: %v", n, d.readKafka(n))
		}
	}
}

func runDamaged(seed int) Result {
	d := &damagedRun{world: newWorld(uint64(seed)), damage: damages[seed%len(damages)], due: damageStages[seed%len(damageStages)]}
	d.intrudes = false
	d.command.NoLock = false
	d.whole = !d.chance(4)
	if d.due == plan.Saving || d.due == plan.Deleting {
		d.method = plan.Recreate
	}
	d.setUpFailover()
	defer func() { d.process.stop() }()
	d.img.Links[linkID].Protected = true
	d.clientsStopped = d.chance(8)
	d.snapshot = &stockTopic{id: d.kafka.topics[d.name].id, configs: maps.Clone(d.configs)}
	for _, l := range d.logs() {
		d.snapshot.logs = append(d.snapshot.logs, &stockLog{topic: d.snapshot, batches: slices.Clone(l.batches)})
	}
	for range d.random.IntN(20) {
		d.useHawser()
	}
	d.beforeRequest = d.strike
	for step := 0; step < stepsMax && d.Failure == "" && d.Ending == ""; step++ {
		d.faulty = step < faultySteps/4
		d.step(d.operate)
		if stored.StageOf(d.push()) != plan.Replacing { // fetches wait meanwhile
			d.checkRule()
		}
		time.Sleep(500 * time.Millisecond)
	}
	if d.Ending == "" {
		d.fail("no end after %d steps: %+v", stepsMax, d.process.runner.Infos(d.process.Image(), d.process.Image().Links[linkID]))
	}
	d.checkRepaired()
	return d.Result
}

// TestDamagedFailbacks damages Kafka during an outage, and in each stage of its failback.
func TestDamagedFailbacks(t *testing.T) {
	_, _ = batch.Filler(1, 0) // as in run
	for seed := range tier.Size("HAWSER_DAMAGED_RUNS", 2*len(damages)*len(damageStages), 5000) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if result := runDamaged(seed); result.Failure != "" {
					t.Errorf("\n%s\nTo repeat this: HAWSER_DAMAGED_RUNS=%d go test ./test/sim/failback -run 'TestDamagedFailbacks/^%d$'",
						strings.Join(slices.Compact(result.Trace), "\n"), seed+1, seed)
				}
			})
		})
	}
}
