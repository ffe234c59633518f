package writer

import (
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// The sequence number of hawser's producer shows whether the target still has the last pushed batch. But Kafka tells it only in a list of all
// producers of the last day, which has thousands of entries in a partition with many transactions. So the writer asks only if something may have
// happened. A log loses records only when it gets a new leader epoch, and a foreign record moves its end. While both are as the writer has left them,
// so is the sequence number.

// listEvery limits that trust. If the only broker of a Kafka with ZooKeeper restarts quickly, its partitions can keep their epochs.
const listEvery = 4 * time.Minute

// listing says when the target last listed its producers, and in which leader epoch.
type listing struct {
	at    time.Time
	epoch kafka.LeaderEpoch
}

// askProducer returns the state of the round's producer. ask is Tip or Producer.
func (r *round) askProducer(ask func(kafka.ProducerID) (source.Producing, error)) (source.Producing, error) {
	if r.knowsSequence() {
		found, err := ask(kafka.NoProducerID)
		isUntouched := found.Epoch == r.listed.epoch && found.End == r.Pushed.Target
		if err != nil || isUntouched {
			found.Known, found.Sequence = true, r.expected
			return found, err
		}
	}
	found, err := ask(r.producer())
	r.listed = listing{}
	if !found.Known || found.Sequence != r.expected {
		r.producerKeptUntil = time.Time{}
	}
	// Tip leaves a surprise to Producer, which must then ask too.
	if err == nil && found.Epoch != kafka.NoEpoch && found.End == r.Pushed.Target {
		r.listed = listing{r.leader.Broker.Now(), found.Epoch}
	}
	return found, err
}

// knowsSequence reports whether the target must still expect the sequence number that the writer has left, unless its log has changed.
func (r *round) knowsSequence() bool {
	now := r.leader.Broker.Now()
	isSteady := r.Known && r.Problem.Code == "" && stored.StageOf(r.rec) == pushplan.Copying
	return isSteady && now.Before(r.producerKeptUntil) && now.Sub(r.listed.at) < listEvery
}
