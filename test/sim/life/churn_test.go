package life

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/stored"
)

// neighborVerbs are the programs around Kafka that are no applications of the ledger.
func neighborVerbs(w *world) {
	w.verbs["connector"] = func(args []string) (string, error) {
		_, err := w.kafka.Write(app, w.partition(args[1]), batch.Record{Timestamp: time.Now().UnixMilli(), Key: fmt.Appendf(nil, "[%q,{}]", args[0]), Value: []byte("{}")})
		return "", err
	}
}

// testJob creates a topic on Kafka every 3 s, writes to it, and deletes the one before, whatever the operator is doing.
type testJob struct {
	*world
	deleted map[string]time.Time // see world.watch
}

func (j *testJob) run(done <-chan struct{}) {
	for n := 0; ; n++ {
		name, last := fmt.Sprint("scratch-", n), fmt.Sprint("scratch-", n-1)
		_ = j.kafka.CreateTopic(name, 1, nil)
		_, _ = j.kafka.Write(app, kafka.TopicPartition{Topic: name}, batch.Record{Timestamp: time.Now().UnixMilli(), Value: []byte(name)}) // a fence refuses it
		if n > 0 {
			j.kafka.Delete(last)
			j.watch(func() { j.deleted[last] = time.Now() })
		}
		select {
		case <-done:
			return
		case <-time.After(3 * time.Second):
		}
	}
}

func TestADrillWhileTopicsComeAndGo(t *testing.T) {
	t.Parallel()
	for _, offset := range []string{"0s", "1s", "2s"} {
		simulate(t, 0, func(w *world) {
			w.script("kafka create orders 1", "kafka create users 1", "kafka write orders a=1", "protect --config failover.offset.gap=20", "pass 10s")
			job, done := &testJob{w, map[string]time.Time{}}, make(chan struct{})
			defer close(done)
			go job.run(done)
			w.afterLine = append(w.afterLine, func() {
				for id := range w.image().Links {
					if stored.MassDeletion(w.image(), id) != nil {
						w.fail("scratch topics count as a mass deletion")
					}
				}
			})
			for range 35 {
				w.do("pass 2s")
				if shown := w.do("hawser link status prod"); !strings.HasPrefix(shown, "PROTECTED") {
					w.fail("the status is %s", shown)
				}
			}
			w.do("pass %s", offset)
			began := time.Now()
			w.do("hawser link failover prod --yes")
			if took := time.Since(began); took > 20*time.Second {
				w.fail("the failover has taken %v", took)
			}
			moved := slices.Collect(maps.Keys(w.image().TopicIDs))
			w.watch(func() {
				for name, at := range job.deleted {
					if at.Before(began) && w.image().TopicByName(name) != nil {
						w.fail("%s was deleted before the failover, and has returned", name)
					}
				}
			})
			w.script("here write orders b=2", "pass 10s", "hawser link failback prod --yes", "pass 70s")
			w.shows("hawser link status prod", "PROTECTED. The source (")
			w.shows("kafka read orders", "[a=1 b=2]")
			scratch := slices.DeleteFunc(w.kafka.Topics(), func(name string) bool { // the failback returns those that were live here
				return !strings.HasPrefix(name, "scratch") || slices.Contains(moved, name)
			})
			if len(scratch) > 1 || !w.kafka.Allows(app, "WRITE", "TOPIC", "orders") || len(w.addedACLs()) > 0 {
				w.fail("after the drill, Kafka has %v, and the ACLs %v", scratch, w.addedACLs())
			}
		})
	}
}
