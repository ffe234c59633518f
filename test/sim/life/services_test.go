package life

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/test/stubtest"
)

// eachService plays an outage for each kind of topic. The line "beat" writes to it as a service of Kafka does, which no ACL stops.
func eachService(t *testing.T, story func(*world)) {
	for kind, configs := range map[string]string{"plain": "", "compacted": "cleanup.policy=compact delete.retention.ms=604800000", "transactional": ""} {
		t.Run(kind, func(t *testing.T) {
			simulate(t, 0, func(w *world) {
				n := 0
				w.act("beat", func([]string) {
					if kind != "transactional" {
						w.do("kafka write t k=# --user=admin")
						return
					}
					n++
					w.do("kafka write t k=# --user=admin --in=p%d", n) // one is always open
					w.try("commit p%d", n-1)
				})
				w.script("kafka create u 1", "link outage k=old "+configs, "here write u live=1")
				story(w)
				w.script("each service beat", "until t:COMPLETE", "obey", "judge restored")
				w.checkMirror(w.partition("t"))
				w.shows("hawser push list -o json", "MIRROR_AGAIN")
			})
		})
	}
}

func TestTheTopicOfARunningServiceIsLeftAlone(t *testing.T) {
	for _, pause := range []time.Duration{time.Second, time.Hour} {
		eachService(t, func(w *world) {
			w.do("stop")
			for range 30 { // more than the gap
				w.do("beat")
				time.Sleep(pause / 10 * 9)
			}
			w.script("start", "kafka join service t", "each service beat")
			w.shows("hawser link failback prod --yes --no-wait --verbose", "mirrored as it is")
			w.do("until COMPLETE")
			if l, _ := w.there().log(w.partition("t")); slices.ContainsFunc(l.batches, pushplan.Pushed) {
				w.fail("hawser has written to the topic")
			}
		})
	}
}

func TestAServiceThatStartsLateDoesNotEndTheFailback(t *testing.T) {
	for _, from := range []string{"CHECKING", "PREPARING", "COPYING", "DRAINING"} {
		eachService(t, func(w *world) {
			w.script("hawser link failback prod --yes --no-wait", "until t:"+from)
			for range 50 {
				w.script("beat", "pass 2ms")
			}
			w.script("each service beat", "until t:COMPLETE")
			w.shows("hawser push list -o json", "the lock does not stop")
		})
	}
}

// Confluent Cloud refuses to go from delete to compact,delete in one step.
func TestAPolicyReturnsByWayOfCompaction(t *testing.T) {
	simulate(t, 0, func(w *world) {
		w.script("outage a=1 cleanup.policy=compact,delete", "hawser mirror failback t --recreate --yes --prepare --wait")
		compacted := false
		w.kafka.Policy(func(_ string, configs map[string]string) error {
			compacted = compacted || configs["cleanup.policy"] == "compact"
			if !compacted && configs["cleanup.policy"] == "compact,delete" {
				return errors.New("set compact first")
			}
			return nil
		})
		w.script("hawser mirror failback t --wait", "judge")
	})
}

// Kafka searches by time in the first segment with a high enough timestamp, even if only deleted fillers have it. And Kafka Streams takes its
// time from the records that it reads.
func TestWhatAFailbackAddsIsNoLaterThanTheRecords(t *testing.T) {
	for flag, lines := range map[string][]string{"--recreate": {"outage a=1 a=2 a=3", "here trim t 2"},
		"--live-wins": {"outage a=1 cleanup.policy=compact", "kafka write t a=2"}} {
		simulate(t, 0, func(w *world) {
			w.script(append(lines, "skip 1h")...)
			want, batches := read(w.here(), w.partition("t"))[0].Timestamp, 0
			w.afterProduce(func(topic string, b batch.Batch) {
				batches++
				if topic == "t" && b.MaxTimestamp() != want {
					w.fail("%s writes a batch with the time %d, and not %d", flag, b.MaxTimestamp(), want)
				}
			})
			w.do("hawser mirror failback t --yes --wait %s", flag)
			if batches == 0 {
				w.fail("%s has written nothing", flag)
			}
		})
	}
}

// A canceled failback leaves markers and records on Kafka.
func TestOnlyTheRecordsOfKafkaCountAsUnmirrored(t *testing.T) {
	for name, c := range map[string]struct{ before, flag, network, after, want string }{
		"none":             {},
		"markers":          {before: "x=8 x=9", network: strings.Repeat(" refused", 30), want: "2"},
		"records":          {before: "x=8 x=9", want: "2"},
		"written since":    {before: "x=8 x=9", after: "y=1", flag: "--translate-offsets", want: "3"},
		"only since":       {after: "y=1", flag: "--translate-offsets", want: "1"},
		"translated":       {before: "x=8 x=9", flag: "--translate-offsets", want: "2"},
		"too many to read": {before: "x=# --batches=8 --bytes=900000", want: "8"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 0, func(w *world) {
				w.script("link outage a=1", "kafka write t "+c.before, "here write t a=2 a=3", "hawser mirror failback t --prepare "+c.flag, "until COPYING",
					"network next Produce"+c.network, "pass 3s", "hawser mirror failback t --cancel", "until CANCELED", "kafka write t "+c.after)
				shown := w.do("hawser link failback prod --dry-run %s", strings.Replace(c.flag, "offsets", "offsets=t", 1))
				if strings.Contains(shown, c.want+" unmirrored") != (c.want != "") {
					w.fail("the plan does not count %q unmirrored records", c.want)
				}
			})
		})
	}
}

func TestRecordsStayThatAnEarlierVersionHasNotStaged(t *testing.T) {
	simulate(t, 0, func(w *world) {
		w.script("outage a=1 b=1 c=1", "hawser mirror failback t", "until FETCHING", "kafka trim t 100%")
		end := w.kafka.Partition(w.partition("t")).Bounds().End
		w.changePush(func(rec *meta.Push) {
			rec.Stage = string(pushplan.Replacing)
			rec.Parts[0].Cut = kafka.NoOffset
			rec.Ranges = []meta.OffsetRange{{From: end, To: end}}
		})
		w.do("until COMPLETE")
		w.shows("here aside", "[a=1 b=1 c=1]")
		w.shows("hawser push list -o json", meta.QuarantinePrefix)
	})
}

// While hawser is down, Kafka cleans a tombstone away. So the mirror is copied again, and a push of it cannot pass the deletion on.
func TestAPushFailsIfANewCopyLacksKeysThatTheTargetHas(t *testing.T) {
	for missed, want := range map[string]string{"c": "COMPLETE", "b": "first of 1 is at offset 1"} {
		for _, flag := range []string{"", "--translate-offsets"} {
			simulate(t, 0, func(w *world) {
				third := stubtest.NewKafka(w.t, w.network.Listen, 1)
				third.Rebuild("third")
				w.script("kafka create t 1 cleanup.policy=compact segment.ms=60000 delete.retention.ms=600000 min.cleanable.dirty.ratio=0", "kafka write t a=1 b=1 a=2",
					"mirror", "hawser link create out --target-bootstrap-server "+third.Bootstrap()[0], "hawser push create t --link out --no-lock "+flag,
					"pass 5s", "stop", "kafka write t "+missed)
				for range 3 {
					time.Sleep(time.Hour)
					w.do("kafka write t a=#")
					w.kafka.Maintain()
				}
				w.script("start", "pass 1m", "hawser mirror promote t --wait", "try hawser push complete t --link out", "until COMPLETE,FAILED")
				w.shows("hawser push list -o json", want)
			})
		}
	}
}
