package readiness

import (
	"context"

	"github.com/hawserio/hawser/kafka"
)

// CodeLogHidden is the finding for an internal topic that the source does not show.
const CodeLogHidden = "TRANSACTION_LOG_HIDDEN"

// HiddenLogs returns the internal topics that a source does not show although it uses them. Kafka creates each at its first use, so a missing
// one means nothing until the source has groups or transactions.
func HiddenLogs(ctx context.Context, src Source, hasGroups, hasTransactions bool) (hidden []string, _ error) {
	var used []string
	if hasGroups {
		used = append(used, kafka.ConsumerOffsetsTopic)
	}
	if hasTransactions {
		used = append(used, kafka.TransactionStateTopic)
	}
	if len(used) == 0 {
		return nil, nil
	}
	found, err := src.Topics(ctx, used)
	for _, t := range found {
		if kafka.CodeOf(t.Err) == kafka.UnknownTopicOrPartition {
			hidden = append(hidden, t.Name)
		}
	}
	return hidden, err
}

func (f *findings) hiddenLogs(there There) {
	for _, name := range there.HiddenLogs {
		f.add(Warning, CodeLogHidden, name, "acknowledge this if the source cannot show the topic", "The source does not show this topic. An "+
			"emergency failover can leave the last transactions committed in only some of their partitions.")
	}
}
