package life

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/test/stubtest"
)

// copyVerbs are what happens to the copies of a move, and to hawser, while weeks pass.
func copyVerbs(w *world) {
	var fillers atomic.Int64
	w.act("target watch-fillers", func([]string) {
		w.target.Load().Observe(func(r stubtest.Request, _ kmsg.Response) {
			if produce, is := r.Request.(*kmsg.ProduceRequest); is {
				fillers.Add(fillersIn(produce))
			}
		})
	})
	w.verbs["target fillers"] = func([]string) (string, error) { return fmt.Sprint(fillers.Load()), nil }
	leap := func(k *stubtest.Cluster, args []string) { // P OFFSET: as if it had got and deleted all records up to there
		p, to := k.Partition(w.partition(args[0])), kafka.Offset(w.number(args, 1))
		p.Append(stubtest.Build(to, 0, 1, "last"))
		p.Trim(to)
	}
	w.act("kafka leap", func(args []string) { leap(w.kafka, args) })
	w.act("target leap", func(args []string) { leap(w.target.Load().Cluster, args) })
	w.act("target trim", func(args []string) {
		w.target.Load().Partition(w.partition(args[0])).Trim(kafka.Offset(w.number(args, 1)))
	})
	w.act("target widen", func(args []string) { w.must(w.target.Load().Widen(args[0], int32(w.number(args, 1)))) })
	w.act("target add-replica", func(args []string) { w.target.Load().AddReplica(args[0]) })
	w.act("target set", func(args []string) {
		for name, value := range pairs(args[1:]) {
			w.must(w.target.Load().SetConfig(args[0], name, value))
		}
	})
	w.act("target unlock", func(args []string) {
		k := w.target.Load()
		k.Revoke(slices.DeleteFunc(k.ACLs(), func(a aclplan.ACL) bool { return !a.Denies() || a.Resource != args[0] })...)
	})
	w.act("restored", func([]string) { w.put(meta.PutRestore(&meta.Restore{AtMs: time.Now().UnixMilli()})) })
	var restore func()
	w.act("snapshot", func([]string) {
		w.do("stop")
		restore = w.hawser.copyDisk()
		w.do("start")
	})
	w.act("snapshot returns", func([]string) {
		w.do("stop")
		restore()
	})
}

func fillersIn(produce *kmsg.ProduceRequest) (n int64) {
	for _, t := range produce.Topics {
		for _, p := range t.Partitions {
			for record, err := range batch.Batch(p.Records).Records(1 << 30) {
				if err == nil && record.Key == nil && record.Value == nil && !strings.HasPrefix(t.Topic, "hawser.probe.") {
					n++
				}
			}
		}
	}
	return n
}
