package life

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
)

// flinkVerbs send what Flink's sink sends beside its transactions.
func flinkVerbs(w *world) {
	h := here{w}
	saved := &kmsg.EndTxnRequest{Version: 3, Commit: true}
	// A checkpoint has the transactional ID, and the producer of the last batch of a partition on Kafka.
	w.act("flink checkpoint", func(args []string) {
		l, err := w.there().log(w.partition(args[1]))
		w.must(err)
		last := l.batches[len(l.batches)-1]
		saved.TransactionalID = args[0]
		saved.ProducerID = int64(last.ProducerID())
		saved.ProducerEpoch = last.ProducerEpoch()
	})
	w.verbs["flink recover"] = func([]string) (string, error) {
		ask[*kmsg.FindCoordinatorResponse](h, app, &kmsg.FindCoordinatorRequest{Version: 2, CoordinatorKey: saved.TransactionalID, CoordinatorType: 1})
		ask[*kmsg.ApiVersionsResponse](h, app, &kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: "apache-kafka-java", ClientSoftwareVersion: "3.4.0"})
		return kafka.ErrorCode(ask[*kmsg.EndTxnResponse](h, app, saved).ErrorCode).String(), nil
	}
	w.act("kafka init", func(args []string) { w.must(w.kafka.Producer(app, args[0]).Init()) })
	w.act("flink init", func(args []string) { h.producer(app, args[0]) })
}
