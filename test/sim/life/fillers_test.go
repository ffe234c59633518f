package life

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// judgeFillers fails if an application could read a filler from any replica (rule F12).
func judgeFillers(w *world) {
	filled := map[string]bool{}
	check := func() {
		for name := range filled {
			if w.kafka.Topic(name).Exists && w.kafka.Allows(app, "READ", "TOPIC", name) &&
				slices.ContainsFunc(w.kafka.Partition(kafka.TopicPartition{Topic: name}).FollowerRecords(), func(r batch.Record) bool { return r.Key == nil }) {
				w.fail("an application can read a filler in %s", name)
			}
		}
	}
	w.onStored = append(w.onStored, func(_, after *meta.Image) {
		for _, p := range after.Pushes {
			if stored.FillStep(p) != "" && !p.NoLock {
				filled[p.Target.Name] = true
			}
		}
		check()
	})
	w.act("sparse", w.sparse)
	w.verbs["fillers"] = func(args []string) (string, error) {
		part := stored.FillPart(w.push(args[0]), 0)
		return fmt.Sprintf("below %d, and a new segment by %d", part.To, part.Rolled), nil
	}
}

// sparse leaves hawser with the compacted topic t, and the link new to push it. A shape such as 20x5 is a batch with a record at each 5th offset.
func (w *world) sparse(shapes []string) {
	tp := kafka.TopicPartition{Topic: "t"}
	w.do("kafka create t 1 cleanup.policy=compact")
	var at kafka.Offset
	for i, shape := range shapes {
		size := strings.Split(shape, "x")
		var records []batch.Record
		for range w.number(size, 0) {
			at += kafka.Offset(w.number(size, 1))
			r := batch.Record{Offset: at, Key: fmt.Append(nil, at), Value: []byte("v"), Timestamp: time.Now().Add(time.Duration(i-60) * time.Second).UnixMilli()}
			records = append(records, r)
			w.acknowledge(request{side: w.here(), tp: tp}, nil, at, []batch.Record{r})
		}
		b, err := batch.Build(batch.Spec{BaseOffset: records[0].Offset, ProducerID: kafka.NoProducerID}, records)
		w.must(err)
		w.kafka.Partition(tp).Append(b)
	}
	w.do("mirror")
	w.do("hawser mirror failover --pattern .* --link prod --wait")
	w.do("hawser link delete prod --force")
	w.topic("t").pushed = w.kafka.Topic("t").Configs
	w.kafka.Delete("t")
	w.do("hawser link create new --target-bootstrap-server KAFKA --config-file testdata/admin.properties")
}

// sparsePushes pushes a topic with fillers in a storm.
func sparsePushes(w *world) {
	w.do("sparse 300x%d 1x%d 300x3 20x2 20x5 10x%d", 2+w.random.IntN(8), pick(w, 1, 20_000), pick(w, 1, 9, 40))
	w.do("hawser push create t --link new")
	if w.chance(2) {
		w.storm(nil, 1+w.random.IntN(6), func() {})
		w.script("in t:FILLING hawser push delete t --link new", "in t:SEALING hawser push delete t --link new", "in t:ROLLING hawser push delete t --link new",
			"pass 15s", "try hawser push create t --link new") // a late batch would end the next push
	}
	w.storm(nil, 25, func() {})
	w.do("hawser push complete t --link new --wait")
	w.do("judge")
}

func TestMarkersReplaceFillersThatCouldBeSeenOrWouldStay(t *testing.T) {
	for warning, cause := range map[string]string{
		"lets everybody read":   "kafka grant * READ TOPIC t",
		"the topic has no lock": "kafka grant * WRITE TOPIC t",
		"refuses to change":     "kafka refuse segment.ms=1",
		"could not delete":      "kafka broker-config delete.topic.enable false",
		"":                      "kafka create t 1 cleanup.policy=compact",
	} {
		simulate(t, 0, func(w *world) {
			w.script("sparse 510x2 1x2 1x2 1x2", cause, "hawser push create t --link new", "until COPYING")
			w.shows("hawser push list -o json", warning)
			w.shows("fillers t", "below 0,")
			w.script("hawser push complete t --link new --wait", "judge records")
		})
	}
}

// Kafka Streams gives its records the time of their event. While segment.ms is 1, each commit would get a segment of its own.
func TestFewRecordsAreWrittenWhileEachBeginsASegment(t *testing.T) {
	const commits = 600
	for want, stamp := range map[string]func(i int64) int64{
		"below 1194, and a new segment by 1195": func(i int64) int64 { return 10 * i },
		"below 20, and a new segment by 21":     func(i int64) int64 { return i + map[int64]int64{10: 2 * commits}[i] }, // one from the future
		"below 0,":                              func(i int64) int64 { return map[int64]int64{0: 100, commits - 1: 101}[i] },
	} {
		simulate(t, 0, func(w *world) {
			w.do("kafka create u 1 cleanup.policy=compact")
			p := w.kafka.Producer(app, "streams")
			for i := range int64(commits) {
				_, err := p.Write(w.partition("u"), batch.Record{Key: fmt.Append(nil, i), Value: []byte("v"), Timestamp: time.Now().Add(-time.Hour).UnixMilli() + stamp(i)})
				w.must(errors.Join(err, p.End(true)))
			}
			w.script("sparse", "kafka delete u", "hawser push create u --link new", "until COPYING")
			w.shows("fillers u", want)
		})
	}
}

func TestAPushShowsItsWayToAHighLogStart(t *testing.T) {
	simulate(t, 0, func(w *world) {
		w.script("sparse 1x2000000 1x1", "hawser topic update t --config cleanup.policy=delete", "here trim t 2000000", "network slow Produce 1s",
			"hawser push create t --link new", "until COPYING", "pass 25s")
		w.shows("hawser push list", "% of the way to the first record, about ")
		w.shows("hawser push list -o json", `"offsets_to_fill": 2000000`)
		w.script("hawser push create t --link new --wait")
		if text := w.do("hawser push list -o json"); strings.Contains(text, "offsets_to_fill") {
			w.fail("a push that has caught up still shows its way: %s", text)
		}
	})
}
