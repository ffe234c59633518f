package life

import (
	"fmt"
	"slices"
	"strings"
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
	w.do("hawser mirror failover t --wait")
	w.do("hawser link delete prod --force")
	w.kafka.Delete("t")
	w.do("hawser link create new --target-bootstrap-server KAFKA --config-file testdata/admin.properties")
}
