package life

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/test/market"
	"github.com/hawserio/hawser/test/stubtest"
)

// twinsOfAWayBack runs the parts "back" and "return". They have twins of their own, because the operator of the others only goes forward.
func twinsOfAWayBack(t *testing.T, seed uint64, story func(*detour)) {
	var steps int
	var moved, stayed map[string]string
	simulate(t, seed, func(w *world) {
		d := newDetour(w)
		story(d)
		d.finish()
		steps, moved = d.wave.steps, d.wave.results(d.to.Cluster)
	})
	simulate(t, seed, func(w *world) {
		w.do("stop")
		v := newWave(w)
		for range steps {
			v.work(w.kafka)
		}
		stayed = v.results(w.kafka)
	})
	if !t.Failed() && !maps.Equal(moved, stayed) {
		t.Errorf("the wave has the results\n%v\nand on one Kafka\n%v", moved, stayed)
	}
}

// followGuide is the part "back".
func (d *detour) followGuide() {
	procedures := []func(){d.undo, d.bringBack, d.loseHawser, d.rollProducers}
	procedures[d.seed%4]()
	if d.seed%4 < 3 && d.chance(4) {
		pick(d.world, procedures...)()
	}
}

const waveTopics = "in out rows"

// wave is a producer, an exactly-once service that lags, a table, and a reader that stores its own offsets.
type wave struct {
	w       *world
	dice    *rand.Rand
	steps   int
	archive []string
	stored  kafka.Offset
}

func newWave(w *world) *wave {
	v := &wave{w: w, dice: rand.New(rand.NewPCG(w.seed, 104))}
	w.script("kafka create in 2", "kafka create out 1", "kafka create rows 1 cleanup.policy=compact segment.ms=5000 min.cleanable.dirty.ratio=0",
		"kafka create events 1")
	w.do("kafka trim in/1 %d", v.dice.IntN(3)*500)
	return v
}

func (v *wave) work(k *stubtest.Cluster) {
	v.steps++
	tools, out := toolsOf(k), kafka.TopicPartition{Topic: "out"}
	for i := range 2 + v.dice.IntN(4) {
		value := fmt.Sprint(v.steps, ".", i)
		v.w.must(tools.Write(kafka.TopicPartition{Topic: "in", Partition: int32(i % 2)}, market.Record{Key: value, Value: value}, 0))
		row := stamped(market.Record{Key: fmt.Sprint(v.dice.IntN(4)), Value: value})
		if v.dice.IntN(4) == 0 {
			row.Value = nil
		}
		_, err := k.Write(app, kafka.TopicPartition{Topic: "rows"}, row)
		v.w.must(err)
	}
	for _, tp := range partitionsOf(k, "in") {
		next := k.Committed("service")[tp]
		unread := slices.DeleteFunc(read(there{k}, tp), func(r batch.Record) bool { return r.Offset < next })
		for _, r := range unread[:max(len(unread)-v.dice.IntN(2), 0)] {
			v.w.must(tools.Transact("service", tp, r.Offset+1, out, []market.Record{{Key: string(r.Key), Value: "done"}}))
		}
	}
	for _, r := range read(there{k}, out) {
		if r.Offset >= v.stored {
			v.archive, v.stored = append(v.archive, textOf(r)), r.Offset+1
		}
	}
}

func (v *wave) results(k *stubtest.Cluster) map[string]string {
	all := map[string]string{"archive": fmt.Sprint(v.archive), "group": fmt.Sprint(k.Committed("service"))}
	for _, tp := range partitionsOf(k, "in", "out") {
		for _, r := range read(there{k}, tp) {
			all[tp.String()] += fmt.Sprint(" ", textOf(r), "@", r.Offset)
		}
	}
	for _, r := range read(there{k}, kafka.TopicPartition{Topic: "rows"}) {
		all["row "+string(r.Key)] = string(r.Value)
	}
	maps.DeleteFunc(all, func(_, value string) bool { return value == "" })
	return all
}

// detour is an operator who follows docs/move-back.md in a storm. Before and after each procedure, the wave is live on the source, and is being copied.
type detour struct {
	*moveTwin
	wave       *wave
	sourceACLs []aclplan.ACL
	unfenced   string // the topic whose producers have moved one by one
	configs    string
	leftovers  string // the screen with the commands that remove them
}

func newDetour(w *world) *detour {
	d := &detour{moveTwin: &moveTwin{migrationTwin: &migrationTwin{world: w}}, wave: newWave(w), sourceACLs: w.kafka.ACLs()}
	d.to, d.configs = w.startTarget(), d.sourceConfigs()
	d.work(d.kafka)
	d.beginStorm()
	d.createLink()
	return d
}

func (d *detour) sourceConfigs() string {
	return fmt.Sprint(d.kafka.Topic("in").Set, d.kafka.Topic("out").Set, d.kafka.Topic("rows").Set)
}

func (d *detour) work(k *stubtest.Cluster) {
	for range 1 + d.random.IntN(2) {
		before := k.Committed("service")
		d.wave.work(k)
		d.note("step %d has taken the service from %v to %v", d.wave.steps, before, k.Committed("service"))
		d.do("pass 2s")
	}
}

// persist types a command, with crashes, until it succeeds or shows a text.
func (d *detour) persist(command string, enough ...string) string {
	for tries := 1; ; tries++ {
		if tries < 3 && d.chance(4) {
			d.do("crash in %d", 1+d.random.IntN(1<<(1+d.random.IntN(5))))
		}
		shown, ok := d.try("%s", command)
		if ok || slices.ContainsFunc(enough, func(text string) bool { return strings.Contains(shown, text) }) {
			return shown
		}
		switch tries {
		case 8:
			d.calm()
		case 20:
			d.t.Fatalf("%s keeps failing:\n%s", command, shown)
		}
		d.do("pass 4s")
	}
}

func (d *detour) awaitStatus(link, text string) {
	d.awaitStatusMatch(link, regexp.MustCompile(regexp.QuoteMeta(text)))
}

func (d *detour) awaitStatusMatch(link string, pattern *regexp.Regexp) {
	for tries := 1; !pattern.MatchString(d.persist("hawser link status "+link, "MIGRAT")); tries++ {
		switch tries {
		case 12:
			d.calm()
		case 60:
			d.t.Fatalf("the status of %s does not say %q", link, pattern)
		}
		d.do("pass 5s")
	}
}

const shortQuiet = " --config promote.quiet.ms=2000"

func (d *detour) createLink() { d.persist("move --auto-mirror * --yes"+shortQuiet, "already exists") }

func (d *detour) deleteLink(link, flags string) {
	d.persist("hawser link delete "+link+flags, "does not exist")
	d.persist("hawser link delete "+link+"-target", "does not exist") // a crash can come between the two
}

func (d *detour) deleteCopies(topics string) {
	for topic := range strings.FieldsSeq(topics) {
		d.persist("hawser topic delete --force "+topic, "does not exist", "does not host")
	}
}

func (d *detour) promote(link, flags string) {
	d.awaitStatus(link, waveTopics+" --link")
	d.persist("hawser mirror promote " + waveTopics + " --link " + link + " --wait " + flags)
	for _, words := range leftoverCommand.FindAllStringSubmatch(d.leftovers, -1) {
		for topic := range strings.FieldsSeq(strings.Replace(words[1], "TOPIC", waveTopics, 1)) { // many topics share one line
			d.must(d.to.SetConfig(topic, words[2], d.kafka.Topic(topic).Configs[words[2]]))
		}
	}
	d.leftovers = ""
}

var leftoverCommand = regexp.MustCompile(`--entity-name (in|out|rows|TOPIC) --\w+-config '?([a-z.]+)`)

// moveAndLetGo returns what lifts the fence, if it has set one.
func (d *detour) moveAndLetGo() (unfence func()) {
	unfence = func() {}
	if d.chance(2) {
		d.promote(linkName, "--no-fence")
	} else {
		d.promote(linkName, "")
		unfence = func() {
			d.expectClosed(d.kafka)
			d.persist("hawser link unfence prod "+waveTopics+" --wait", "that has a fence")
			d.do("pass 15s") // for a late request of the fence
		}
	}
	d.persist("hawser link update prod --auto-mirror *,!in,!out,!rows")
	d.deleteCopies(waveTopics)
	return unfence
}

func (d *detour) expectClosed(k *stubtest.Cluster) {
	for topic := range strings.FieldsSeq(waveTopics) {
		if k.Allows(app, "WRITE", "TOPIC", topic) {
			d.fail("both Kafkas accept writes to %s", topic)
		}
	}
}

func (d *detour) continueWave(link string, on *stubtest.Cluster) {
	d.persist("hawser push create " + waveTopics + " --link " + link + "-target --wait")
	d.expectClosed(on)
}

func (d *detour) moveAgain() {
	d.work(d.kafka)
	d.persist("hawser link update prod --auto-mirror *")
	d.continueWave(linkName, d.to.Cluster)
	d.work(d.kafka)
}

func (d *detour) undo() {
	d.moveAndLetGo()()
	d.refuseForgery()
	d.moveAgain()
}

func (d *detour) bringBack() {
	unfence := d.moveAndLetGo()
	d.work(d.to.Cluster)
	d.persist(wayBackCommand+"in,out,rows"+shortQuiet, "already exists")
	unfence()
	d.continueWave("back", d.kafka)
	d.work(d.to.Cluster)
	d.promote("back", "--no-fence") // the wave moves again later
	d.work(d.kafka)
	d.awaitStatus("back", "Next: hawser link delete")
	d.deleteLink("back", "")
	d.deleteCopies(waveTopics)
	d.moveAgain()
}

// loseHawser also stands for giving up, which leaves the same locks.
func (d *detour) loseHawser() {
	d.awaitStatus(linkName, waveTopics+" --link")
	d.wave.work(d.kafka)
	d.do("pass %dms", d.random.IntN(1<<d.random.IntN(11)))
	topics := "--pattern .*"
	if d.chance(3) {
		d.deleteLink(linkName, " --with-live-mirrors")
		topics = strings.Join(slices.DeleteFunc(d.kafka.Topics(), kafka.IsInternal), " ")
	}
	d.replaceHawser()
	d.do("pass %v", lateMax)
	d.work(d.kafka)
	d.createLink()
	d.awaitStatus(linkName, "compares it, and continues it")
	if strings.Contains(d.continueCopies(topics), "rows: Skipped, because none of its records could be compared") { // the source has compacted all
		d.continueCopies("rows")
	}
	d.expectClosed(d.to.Cluster)
	d.refuseForgery()
	d.work(d.kafka)
}

func (d *detour) continueCopies(topics string) string {
	d.leftovers += d.persist("hawser push create " + topics + " --link prod-target --dry-run")
	return d.persist("hawser push create " + topics + " --link prod-target --wait")
}

func (d *detour) rollProducers() {
	events := kafka.TopicPartition{Topic: "events"}
	var sent []string
	send := func(k *stubtest.Cluster) {
		r := stamped(market.Record{Key: fmt.Sprint("e", len(sent)), Value: "1"})
		_, err := k.Write(app, events, r)
		d.must(err)
		sent = append(sent, textOf(r))
	}
	for range 4 {
		send(d.kafka)
	}
	d.must(d.kafka.Commit(app, "mail", events, 1))
	d.awaitStatus(linkName, "offsets are copied: mail")
	d.script("target join mail events", "target commit events mail 2")
	send(d.kafka)
	d.unfenced = events.Topic
	d.persist("hawser mirror failover events --link prod --no-fence --wait")
	for range 1 + d.random.IntN(3) {
		for range 1 + d.random.IntN(5) {
			send(pick(d.world, d.kafka, d.to.Cluster))
		}
		d.do("pass 3s")
		d.persist("hawser link repair prod --yes")
	}
	d.do("pass %v", lateMax)
	if got := texts(read(there{d.to.Cluster}, events)); !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(sent))) {
		d.fail("the target has the events %v, want %v", got, sent)
	}
}

// refuseForgery gives both Kafkas a topic in which one record differs.
func (d *detour) refuseForgery() {
	tp := kafka.TopicPartition{Topic: fmt.Sprint("forged", d.wave.steps)}
	var records []batch.Record
	for i := range 1 + d.random.IntN(400) {
		records = append(records, batch.Record{Timestamp: time.Now().UnixMilli(), Key: fmt.Append(nil, i), Value: []byte("v")})
	}
	forged := slices.Clone(records)
	r := &forged[d.random.IntN(len(forged))]
	pick(d.world, func() { r.Timestamp-- }, func() { r.Key = []byte("k") }, func() { r.Value = []byte("w") }, func() { r.Value = nil },
		func() { r.Headers = []batch.Header{{Key: []byte("h")}} })()
	configs := map[string]string{"cleanup.policy": pick(d.world, "delete", "compact")}
	for i, k := range []*stubtest.Cluster{d.to.Cluster, d.kafka} {
		d.must(k.CreateTopic(tp.Topic, 1, configs))
		for some := range slices.Chunk([][]batch.Record{forged, records}[i], 20+d.random.IntN(2)) {
			_, err := k.Write(stubtest.Admin, tp, some...)
			d.must(err)
		}
	}
	const refusal = "a record of its own"
	if shown := d.persist("hawser push create "+tp.Topic+" --link prod-target", refusal); !strings.Contains(shown, refusal) {
		d.t.Fatalf("a topic with a different record is continued:\n%s", shown)
	}
	d.to.Delete(tp.Topic) // so hawser copies it
}

func (d *detour) finish() {
	d.calm()
	d.awaitStatus(linkName, waveTopics+" --link")
	d.persist("hawser mirror promote --pattern .* --link prod --wait")
	d.work(d.to.Cluster)
	d.deleteLink(linkName, "")
	d.script("stop", "pass "+lateMax.String())
	d.expectOnlyFences(d.sourceACLs, slices.DeleteFunc(d.kafka.Topics(), func(name string) bool { return name == d.unfenced }))
	if d.sourceConfigs() != d.configs {
		d.fail("the source ends with the configs %s", d.sourceConfigs())
	}
	if slices.ContainsFunc(d.to.ACLs(), aclplan.ACL.Denies) {
		d.fail("the target ends with a DENY: %v", d.to.ACLs())
	}
}
