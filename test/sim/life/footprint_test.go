package life

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/pushing/fence"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/test/stubtest"
)

// judgeFootprint adds the line "rest". It waits for late requests, and wants Kafka to have exactly what the records of the link wish.
func judgeFootprint(w *world) {
	w.act("rest", func([]string) {
		w.do("pass 9s")
		for left := 20; left > 0 && w.footprintDiffers() != ""; left-- {
			w.do("pass 1s")
		}
		if how := w.footprintDiffers(); how != "" {
			w.fail("at rest, Kafka %s", how)
		}
	})
}

// mayRest is for random lives. Only some rest, because that hides the faults of hurried commands.
func (w *world) mayRest() {
	if w.restful {
		w.do("rest")
	}
}

func isMark(a aclplan.ACL) bool { return a.OfUndo() && strings.HasSuffix(a.Resource, ".is-released") }

func (w *world) footprintDiffers() string {
	l := fence.Stored(w.image(), w.image().LinkIDs[linkName])
	undo, has, needs := l.UndoName(), aclplan.ACLSet(w.kafka.ACLs(), true), map[aclplan.ACL]footprint.Need{}
	for _, e := range l.Want(footprint.Patterns(l.Image, l.ID)) {
		needs[e.ACL] = max(needs[e.ACL], e.Need)
	}
	for a, need := range needs {
		if need > footprint.Keep && !has[a] && !w.resetACLs { // then hawser may wait for a command
			return "lacks " + a.String()
		}
	}
	for _, a := range w.addedACLs() {
		if needs[a] < footprint.Keep && !isMark(a) && (undo == "" || !strings.HasPrefix(a.Resource, undo)) {
			return "has " + a.String()
		}
	}
	if lost := aclplan.WithoutACLs(w.acls, w.kafka.ACLs()); len(lost) > 0 {
		return fmt.Sprint("has lost ", lost)
	}
	for _, name := range w.kafka.Topics() {
		if strings.HasPrefix(name, topicplan.UndoPrefix) && name != undo && !strings.HasSuffix(name, ".released") {
			return "has the topic " + name
		}
	}
	if undo != "" && !slices.Contains(w.kafka.Topics(), undo) && !w.resetACLs {
		return "lacks its undo"
	}
	return w.configsDiffer()
}

// configsDiffer names a config that neither an administrator nor a push wants. An earlier failback may have carried one that was set here.
func (w *world) configsDiffer() string {
	for name, t := range w.topics {
		for config, value := range w.kafka.Topic(name).Set {
			p := w.push(name)
			temporary := p != nil && len(p.Target.Changed) > 0 && slices.Contains(p.Merged().Temporary[config], value)
			created := p != nil && p.Target.Created
			if !temporary && !created && value != t.configs[config] && t.configsHere[config] == "" && value != t.pushed[config] && !t.damaged {
				return fmt.Sprintf("has %s=%s on %s", config, value, name)
			}
		}
	}
	return ""
}

// isChange reports whether a request changes the ACLs, configs or topics of Kafka.
func isChange(r kmsg.Request) bool {
	switch r := r.(type) {
	case *kmsg.CreateTopicsRequest:
		return !r.ValidateOnly
	case *kmsg.IncrementalAlterConfigsRequest:
		return !r.ValidateOnly
	case *kmsg.DeleteACLsRequest:
		return !strings.HasSuffix(*r.Filters[0].ResourceName, ".probe") // a question of the check
	case *kmsg.CreateACLsRequest, *kmsg.DeleteTopicsRequest:
		return true
	}
	return false
}

// mishap is what happens to one change.
type mishap struct {
	fate  stubtest.Fate
	crash bool
}

// disturb lets the change with a number, from 1, have a mishap. The result counts the changes from now on.
func (w *world) disturb(number int, m mishap) (count func() int) {
	seen := 0
	w.kafka.Intercept(func(r stubtest.Request) stubtest.Fate {
		fate, due := w.fateOf(r), false
		if isChange(r.Request) {
			w.watch(func() {
				seen++
				due = seen == number
			})
		}
		if !due {
			return fate
		}
		w.note("change %d, %s: %+v", number, kmsg.NameForKey(r.Key()), m)
		m.fate.Delay += fate.Delay
		if p := w.hawser.process; m.crash && p != nil {
			time.AfterFunc(10*time.Millisecond, p.crash)
		}
		return m.fate
	})
	return func() (n int) {
		w.watch(func() { n = seen })
		return n
	}
}

// insist repeats a command until it has led to a state. A crash can lose it.
func (w *world) insist(command, state string) {
	for range 3 {
		w.try("%s", command)
		if _, reached := w.try("until %s 0 70s", state); reached {
			return
		}
	}
	w.fail("%q does not lead to %s", command, state)
}

// procedures have their changes disturbed from the call of begin on.
var procedures = map[string]func(w *world, m mishap, begin func()){
	"drill": func(w *world, _ mishap, begin func()) {
		begin()
		w.insist("hawser link failover prod --yes --no-wait", "link:HERE")
		w.script("here write t b=2", "try hawser link failback prod --yes --no-wait", "obey")
	},
	"canceled failover": func(w *world, _ mishap, begin func()) {
		w.do("kafka write t b=2 --in=open") // the drain waits for it
		begin()
		w.insist("hawser link failover prod --yes --no-wait", "link:FENCING")
		w.do("pass 2s")
		w.insist("hawser link failover prod --cancel", "link:ENDED")
		w.do("abort open")
	},
	"canceled failback": func(w *world, _ mishap, begin func()) {
		w.script("hawser link failover prod --yes --no-fence", "here write t b=2")
		begin()
		w.insist("hawser link failback prod --prepare --yes --no-wait", "t:COPYING")
		w.insist("hawser link failback prod --cancel --no-wait", "t:CANCELED")
	},
	"release": func(w *world, m mishap, begin func()) {
		w.script("hawser link failover prod --yes", "here write t b=2", "hawser link failback prod --prepare --yes")
		if !m.crash {
			w.do("stop")
		}
		begin()
		if _, done := w.try("release"); !done {
			w.do("release") // as its error says
		}
		w.shows("kafka allows app WRITE t", "true")
		w.do("start")
	},
}

func runProcedure(t *testing.T, name string, number int, m mishap) (changes int) {
	simulate(t, 0, func(w *world) {
		w.script("kafka create t 1 message.timestamp.type=LogAppendTime retention.ms=86400000", "kafka grant team WRITE TOPIC t",
			"kafka deny team WRITE TOPIC t", "kafka grant other WRITE TOPIC t", "kafka write t a=1",
			"protect --config failover.offset.gap=20 --config check.acknowledged=NO_CREDENTIALS")
		var count func() int
		procedures[name](w, m, func() { count = w.disturb(number, m) })
		w.do("pass %v", m.fate.Delay+3*time.Second)
		w.do("rest")
		changes = count()
		added := slices.DeleteFunc(w.addedACLs(), func(a aclplan.ACL) bool { return isMark(a) && name == "release" })
		topics := slices.DeleteFunc(w.kafka.Topics(), func(topic string) bool { return strings.HasSuffix(topic, ".released") && name == "release" })
		if got := fmt.Sprint(added, topics, w.kafka.Topic("t").Set); got != "[] [t] map[message.timestamp.type:LogAppendTime retention.ms:86400000]" {
			w.fail("Kafka ends with %s", got)
		}
	})
	return changes
}

// The user has a DENY that equals one of the lock, and must keep it.
func TestKafkaEndsAsItWasWhateverHappensToAChange(t *testing.T) {
	tier.Long(t, "footprint.txt has the late changes that have failed")
	t.Parallel()
	fates := []stubtest.Fate{{Refuse: kafka.UnknownServerError}, {Lose: true}, {LoseResponse: true}, {Late: true, Delay: 3 * time.Second},
		{Late: true, Delay: 30 * time.Second}}
	every := tier.Size("HAWSER_EVERY_MISHAP", 23, 1) // a prime, so that the sample has all kinds
	for name := range procedures {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			changes := runProcedure(t, name, 0, mishap{})
			t.Logf("%d changes", changes)
			if changes < 6 {
				t.Errorf("only %d changes were seen", changes)
			}
			for i := len(name) % every; i < changes*len(fates)*2; i += every {
				number, m := 1+i/(len(fates)*2), mishap{fates[i/2%len(fates)], i%2 == 1}
				t.Run(fmt.Sprintf("change %d fate %d crash %v", number, i/2%len(fates), m.crash), func(t *testing.T) { runProcedure(t, name, number, m) })
			}
		})
	}
}
