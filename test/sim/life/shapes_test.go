package life

import (
	"fmt"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/test/stubtest"
)

// shapeVerbs are about what the records do not show of a Kafka: its version, its segments and batches, and the protocols of its groups.
func shapeVerbs(w *world) {
	for side, k := range map[string]func() *stubtest.Cluster{
		"kafka":  func() *stubtest.Cluster { return w.kafka },
		"target": func() *stubtest.Cluster { return w.target.Load().Cluster },
	} {
		w.act(side+" before-4.4", func([]string) { k().Before44() })
		w.act(side+" join-modern", func(args []string) { k().JoinModern(args[0], args[1:]...) })
		w.verbs[side+" segments"] = func(args []string) (string, error) { return fmt.Sprint(len(k().Segments(w.partition(args[0])))), nil }
		w.verbs[side+" batches"] = func(args []string) (string, error) { return fmt.Sprint(batchStarts(k(), w.partition(args[0]))), nil }
	}
	// SIDE P N TIME writes N records that are a TIME apart, and end now. Each is too large to be joined with another.
	w.act("documents", func(args []string) {
		for n := w.number(args, 2); n > 0; n-- {
			w.do("%s write %s doc%d=# --bytes=17000 --age=%s", args[0], args[1], n, time.Duration(n-1)*w.duration(args[3]))
		}
	})
}

// batchStarts returns the first offset of each batch.
func batchStarts(k *stubtest.Cluster, tp kafka.TopicPartition) (starts []kafka.Offset) {
	for b := range batch.Batches(k.Partition(tp).Bytes()).All() {
		starts = append(starts, b.BaseOffset())
	}
	return starts
}
