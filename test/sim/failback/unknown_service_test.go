package failback

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/replay"
)

// eachService plays an outage for each kind of topic. beat writes to it as a service of Kafka does, which no ACL stops.
func eachService(t *testing.T, scenario func(w *world, beat func())) {
	for _, kind := range []string{"plain", "compacted", "transactional"} {
		t.Run(kind, func(t *testing.T) {
			play(t, map[string]map[string]string{"compacted": compacted}[kind], "k=old", func(w *world) {
				var n kafka.ProducerID
				scenario(w, func() {
					n++
					if kind != "transactional" {
						w.there(fmt.Sprint("k=", n))
						return
					}
					w.begins(n, "k", fmt.Sprint(n)) // one is always open
					if n > 1 {
						w.endOnKafka(w.first(), n-1, batch.Commit)
					}
				})
				w.same("MIRROR_AGAIN true", w.push().Method, bytes.HasPrefix(slices.Concat(w.first().batches...), slices.Concat(w.batchesOf(w.name, 0)...)))
				w.checkRestored()
			})
		})
	}
}

func TestTheTopicOfARunningServiceIsLeftAlone(t *testing.T) {
	for _, pause := range []time.Duration{time.Second, time.Hour} {
		eachService(t, func(w *world, beat func()) {
			for range 30 { // more than the gap
				beat()
				time.Sleep(pause / 10 * 9)
			}
			w.kafka.members = map[string]bool{"service": true}
			w.beforeRequest = beat
			said := w.returnsWhole(plan.Complete)
			w.contains(said, "mirrored as it is")
			w.same("false false", slices.ContainsFunc(w.first().batches, plan.Pushed), strings.Contains(said, "write this cluster's value"))
		})
	}
}

func TestAServiceThatStartsLateDoesNotEndTheFailback(t *testing.T) {
	for _, from := range []plan.Stage{plan.Checking, plan.Preparing, plan.Copying, plan.Draining} {
		eachService(t, func(w *world, beat func()) {
			w.beforeRequest = func() {
				if stored.StageOf(w.push()) == from {
					w.beforeRequest = beat
					beat()
				}
			}
			w.returnsWhole(plan.Complete)
			w.warns(w.push().Warnings, "the lock does not stop")
		})
	}
}

func TestTheOverwrittenValuesOfAServiceCanBeReplayed(t *testing.T) {
	play(t, compacted, "k=old", func(w *world) {
		w.there("k=new")
		w.standsBy()
		w.there("other=1")
		w.returnsWhole(plan.Complete)
		w.warns(w.push().Warnings, "has their earlier values")
		_, written := w.replays(replay.Command{Topics: []string{w.name}, OverwriteKeys: true})
		w.same("[new]", written)
	})
}

func TestTheStateOfAStoppedApplicationFollowsHawser(t *testing.T) {
	play(t, compacted, "k=old", func(w *world) {
		for range 10 {
			time.Sleep(5 * time.Second)
			w.there("k=stray")
		}
		time.Sleep(time.Minute)
		w.returnsWhole(plan.Complete)
		w.same("map[k:old]", w.table())
	})
}
