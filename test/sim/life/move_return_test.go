package life

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/test/market"
	"github.com/hawserio/hawser/test/stubtest"
)

func returnVerbs(w *world) {
	w.act("never-both", func(topics []string) { w.t.Cleanup(w.neverOpenOnBoth(strings.Join(topics, " "))) })
	w.act("kafka asked-for", func(args []string) { // TOPIC PARTITIONS PERIOD
		period, err := time.ParseDuration(args[2])
		w.must(err)
		w.t.Cleanup(w.askFor(args[0], int32(w.number(args, 1)), period))
	})
	w.act("never-allowed", func(args []string) { // USER OPERATION TYPE NAME
		w.t.Cleanup(w.repeat(20*time.Millisecond, func() {
			if w.target.Load().Allows(args[0], args[1], args[2], args[3]) && !w.t.Failed() {
				w.t.Errorf("the target allows %v at %v", args, time.Now())
			}
		}))
	})
	w.verbs["kafka partitions"] = func(args []string) (string, error) { return fmt.Sprint(w.kafka.Topic(args[0]).Partitions), nil }
	w.verbs["until-return"] = func(args []string) (string, error) { // TOPIC STAGE [LINK]
		link := linkName
		if len(args) > 2 {
			link = args[2]
		}
		return "", w.awaitReturn(link, args[0], func(ret *meta.TopicReturn) bool { return ret.Stage == args[1] })
	}
	w.verbs["until-replaced"] = func(args []string) (string, error) { // TOPIC
		return "", w.awaitReturn(linkName, args[0], func(ret *meta.TopicReturn) bool { return !ret.Replacement.IsZero() })
	}
}

func (w *world) awaitReturn(link, topic string, isThere func(*meta.TopicReturn) bool) error {
	for end := time.Now().Add(2 * time.Minute); time.Now().Before(end); time.Sleep(time.Millisecond) {
		img := w.image()
		if ret := stored.ReturnOf(img, img.LinkIDs[link], topic); ret != nil && isThere(ret) {
			return nil
		}
	}
	return errors.New("the return has not got that far")
}

// repeat calls a function in the background, until the returned function is called.
func (w *world) repeat(period time.Duration, do func()) (stop func()) {
	ctx, cancel := context.WithCancel(w.t.Context())
	var loop sync.WaitGroup
	loop.Go(func() {
		for backoff.Sleep(ctx, period) {
			do()
		}
	})
	return func() {
		cancel()
		loop.Wait()
	}
}

// neverOpenOnBoth fails the test if the applications can write to one of some topics on both Kafkas, until the returned function is called.
func (w *world) neverOpenOnBoth(topics string) (stop func()) {
	return w.repeat(20*time.Millisecond, func() {
		for topic := range strings.FieldsSeq(topics) {
			if w.kafka.Allows(app, "WRITE", "TOPIC", topic) && w.target.Load().Allows(app, "WRITE", "TOPIC", topic) && !w.t.Failed() {
				w.t.Errorf("both Kafkas accept writes to %s at %v", topic, time.Now())
			}
		}
	})
}

// askFor is a client that keeps asking the source for a topic, until the returned function is called. With auto.create.topics.enable, Kafka then
// creates the topic with its defaults whenever it is missing.
func (w *world) askFor(topic string, partitions int32, period time.Duration) (stop func()) {
	return w.repeat(period, func() {
		if !w.kafka.Topic(topic).Exists && w.kafka.CreateTopic(topic, partitions, nil) == nil {
			w.note("a client has created %s", topic)
		}
	})
}

// returnToSource is the part "return".
func (d *detour) returnToSource() {
	if d.chance(2) {
		if len(d.kafka.Committed("service")) == 0 { // it lags by up to one record in each partition, and the first step may write no more than that
			d.work(d.kafka)
		}
		// A coordinator holds a mutex while it creates __consumer_offsets, and the simulated clock stands still while another goroutine waits for that.
		d.awaitStatus(linkName, "offsets are copied: service")
		d.do("metadata late %d %v", pick(d.world, 10, 40), lateMax)
	}
	if d.seed%3 == 0 {
		d.surviveDisaster()
	} else {
		d.failBack()
	}
	if d.chance(3) {
		d.replaceUnderClients()
	}
}

// failBack is bringBack with one command, which is sometimes prepared or canceled first.
func (d *detour) failBack() {
	expectSlow := d.leaveBehind(kafka.TopicPartition{Topic: "in"})
	changes := d.grantBeforeMove()
	if d.chance(2) {
		d.promote(linkName, "--no-fence")
	} else {
		d.promote(linkName, "")
		d.do("pass %v", lateMax) // a late request of the promotion would remove an equal lock
		defer d.neverOpenOnBoth(waveTopics)()
	}
	d.work(d.to.Cluster)
	changes.change()
	changes.answerPlan()
	command := "hawser mirror failback " + waveTopics + " --link prod --wait" + changes.flags
	if d.chance(2) {
		d.persist(command + " --prepare")
		d.expectClosed(d.kafka)
		d.work(d.to.Cluster)
		if d.chance(2) {
			d.persist(command + " --cancel")
			d.work(d.to.Cluster)
			d.persist("hawser link repair prod --yes")
		}
	}
	d.do("crash in %d", 1+d.random.IntN(150))
	d.persist(pick(d.world, command, "hawser link failback prod --yes"+changes.flags))
	d.expectClosed(d.to.Cluster)
	d.work(d.kafka)
	changes.afterReturn()
	d.work(d.kafka) // the status advises no promotion until it has seen the applications write on the source
	d.awaitStatus(linkName, waveTopics+" --link")
	expectSlow()
	changes.undo()
}

// leaveBehind gives the source a group that stays at the beginning of a partition. The returned function expects it there on both Kafkas.
func (d *detour) leaveBehind(tp kafka.TopicPartition) (expect func()) {
	d.must(d.kafka.Commit(app, "slow", tp, 0))
	return func() {
		for name, k := range map[string]*stubtest.Cluster{"source": d.kafka, "target": d.to.Cluster} {
			if offset, has := k.Committed("slow")[tp]; !has || offset != 0 {
				d.fail("the slow group has the offsets %v on the %s, want 0 for %v", k.Committed("slow"), name, tp)
			}
		}
	}
}

// surviveDisaster loses the source while a topic lags. A reader that stores its own offsets must get each record, on whichever Kafka is live.
// The source must keep each of its records where it is, unless the topic is a table.
func (d *detour) surviveDisaster() {
	deals := kafka.TopicPartition{Topic: "deals"}
	var sent []string
	var next kafka.Offset
	got := map[string]bool{}
	work := func(k *stubtest.Cluster) {
		for range 1 + d.random.IntN(5) {
			r := stamped(market.Record{Key: fmt.Sprint("s", len(sent)), Value: "1"})
			_, err := k.Write(app, deals, r)
			d.must(err)
			sent = append(sent, textOf(r))
		}
		for _, r := range read(there{k}, deals) {
			if r.Offset >= next {
				got[textOf(r)] = true
				next = r.Offset + 1
			}
		}
	}
	isTable := d.chance(3)
	d.do("kafka create deals 1 cleanup.policy=%s", map[bool]string{false: "delete", true: "compact"}[isTable])
	work(d.kafka)
	expectSlow := d.leaveBehind(deals)
	d.awaitStatus(linkName, "promote deals")
	d.persist("hawser mirror pause deals")
	d.do("pass 3s")
	work(d.kafka)
	acknowledged := read(there{d.kafka}, deals)
	d.script("kafka down", "pass 20s")
	if !isTable && d.chance(2) { // it sizes the gap by itself
		d.failOverLink()
	} else {
		d.persist("hawser mirror failover deals --link prod --offset-gap 50 --wait")
	}
	work(d.to.Cluster)
	d.persist("hawser link status prod", "RECORDS_MAY_BE_MISSING")
	d.script("kafka up", "pass "+lateMax.String())
	stopWatching := d.neverOpenOnBoth("deals")
	defer stopWatching()
	d.awaitStatus(linkName, "hawser link repair")
	d.persist("hawser link repair prod --yes")
	d.persist("hawser link repair prod --deliver-unread .* --yes")
	d.do("crash in %d", 1+d.random.IntN(150))
	d.persist("hawser mirror failback deals --link prod --recreate --yes --wait")
	work(d.kafka)
	now := read(there{d.kafka}, deals)
	has := slices.Sorted(slices.Values(texts(now)))
	if !isTable { // the repair has delivered the kept records once more
		has = slices.Compact(has)
	}
	if !slices.Equal(has, slices.Sorted(slices.Values(sent))) || len(got) != len(sent) {
		d.fail("the source has the deals %v, and the reader has got %v, want %v", has, got, sent)
	}
	for i, r := range acknowledged {
		if !isTable && (i >= len(now) || now[i].Offset != r.Offset || textOf(now[i]) != textOf(r)) {
			d.fail("the source has not kept %s at offset %d: it has %v", textOf(r), r.Offset, texts(now))
		}
	}
	d.awaitStatus(linkName, map[bool]string{false: "have not passed the records", true: "promote deals"}[isTable])
	expectSlow()
	if d.chance(2) { // the next disaster finds only what hawser has stored
		// Until its first fetch from the reopened source, hawser has no copy with which to fail over (ADR 88). A known lag shows that it has one.
		d.awaitStatusMatch(linkName, regexp.MustCompile(`(?m)^ *deals +[a-z ]+ \d`))
		stopWatching() // a failover cannot fence a source that is down
		d.script("kafka down", "crash", "pass 20s")
		d.persist("hawser mirror failover deals --link prod --offset-gap 50 --wait")
		d.script("kafka up", "pass "+lateMax.String())
		expectSlow()
		return
	}
	d.must(d.kafka.Commit(app, "slow", deals, next))
	d.awaitStatus(linkName, "promote deals")
}

// failOverLink takes deals to the target with the command for a whole link. The wave stays on the source, where its story goes on.
func (d *detour) failOverLink() {
	d.persist("hawser link failover prod --leave in,out,rows,events --yes", "--leave names all of them")
	d.persist("hawser mirror failover deals --link prod --wait") // a crash may have ended the wait of the first command
}
