package rolechange

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// What the two clusters tell each other of their logs, to find out what they have in common.

// localLogs returns the histories of this cluster's topic in the same form, one for each offset in below.
func (r *Runner) localLogs(ctx context.Context, m stored.Mirror, below []kafka.Offset) ([]fetchplan.LogFacts, error) {
	histories, err := leaders.Histories(ctx, r.broker.Broker, leaders.Range{Topic: m.Topic.ID, End: int32(len(below))}, below)
	own, remote := r.other.clusters()
	list := make([]fetchplan.LogFacts, len(histories))
	for p, h := range histories {
		list[p] = facts(describeLog(h), own, remote)
	}
	return list, err
}

// facts converts a history from the form of package protocol to that of package fetchplan.
func facts(l protocol.Log, teller, asker string) fetchplan.LogFacts {
	f := fetchplan.LogFacts{Start: l.Start, End: l.End, CleanedTo: l.CleanedTo, Stop: l.Stop}
	entries := make([]fetchplan.Minted, len(l.Entries))
	for i, e := range l.Entries {
		entries[i] = fetchplan.Minted(e)
	}
	first := teller
	if l.Born {
		first = ""
	}
	f.Epochs = fetchplan.Lineage(l.Epochs, entries, first, asker)
	f.Fingerprints = append(f.Fingerprints, l.Fingerprints...)
	return f
}

// historyBytes bounds the histories in one answer.
const historyBytes = 2 << 20

// answerLineage describes the logs of a topic's partitions, as many as fit.
func (r *Runner) answerLineage(ctx context.Context, q Question) ([]byte, error) {
	rq, err := protocol.DecodeLineageRequest(q.Body)
	if err != nil {
		return nil, errcode.Malformed(err)
	}
	topic, err := NamedTopic(q.Image, q.Request)
	if err != nil {
		return nil, err
	}
	answer := protocol.LineageAnswer{Partitions: topic.Partitions}
	size := 0
	for first := rq.First; first < topic.Partitions && size < historyBytes; first += leaders.HistoriesAtOnce {
		some := leaders.Range{Topic: topic.ID, First: first, End: min(first+leaders.HistoriesAtOnce, topic.Partitions)}
		histories, err := leaders.Histories(ctx, r.broker.Broker, some, rq.Below[min(len(answer.Logs), len(rq.Below)):])
		if err != nil {
			return nil, err
		}
		for i := 0; i < len(histories) && size < historyBytes; i++ {
			log := describeLog(histories[i])
			answer.Logs = append(answer.Logs, log)
			size += log.Size()
		}
	}
	return answer.Encode(), nil
}

// describeLog converts the history of a partition to the form of package protocol.
func describeLog(h partition.History) protocol.Log {
	log := protocol.Log{
		Start: h.Start, End: h.End, CleanedTo: h.CleanedTo, Stop: kafka.NoOffset, Epochs: h.Epochs,
		Born: len(h.Entry.Lineage) > 0 || h.Entry.Stop != nil || h.Entry.Role == meta.RoleMirror,
	}
	if h.Entry.Stop != nil {
		log.Stop = h.Entry.Stop.Offset
	}
	for _, e := range h.Entry.Lineage {
		log.Entries = append(log.Entries, protocol.Minted{Start: e.Start, Epoch: e.Epoch, Cluster: e.Cluster})
	}
	log.Fingerprints = append(log.Fingerprints, h.Fingerprints...)
	return log
}
