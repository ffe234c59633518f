package replay

import (
	"errors"
	"fmt"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// If hawser's copy of a topic begins at a seam, or has freed records, only the standby has the older ones. So the repair of a deleted topic reads
// those from the standby, or from the quarantine topic in which hawser has saved them before it gave the name to a new topic (rule B3).

// joinedLog is one partition whose records below an offset are in another log.
type joinedLog struct {
	log
	older *reader
	from  kafka.Offset // of log
}

func (l joinedLog) Bounds() (pushplan.Bounds, error) {
	at, err := l.log.Bounds()
	at.Start = min(at.Start, l.older.Start)
	return at, err
}

func (l joinedLog) Fetch(from kafka.Offset, isolation kafka.Isolation) (batch.Batches, []kafka.Aborted, error) {
	if from < min(l.from, l.older.Stable) {
		return l.older.Fetch(from, isolation)
	}
	return l.log.Fetch(max(from, l.from), isolation)
}

func (l joinedLog) Close() {
	l.older.Close()
	l.log.Close()
}

// withHistory returns the origin of a deleted topic with its older records. It closes the origin if that fails.
func (p *partitionRun) withHistory(origin *reader) (*reader, error) {
	img := p.Broker.Metadata.Image()
	topic := img.Topics[p.job.quarantine.ID]
	hasFreed := stored.FreedOf(img, p.job.quarantine.ID, p.partition).To > 0
	isWhole := topic != nil && topic.Aside != nil && topic.Aside.Whole != nil
	var older *reader
	var err error
	switch rec := img.Mirrors[p.job.quarantine.ID]; {
	case isWhole && (hasFreed || stored.IsSeamStart(&topic.Aside.Whole.Mirror, p.partition, origin.Start)):
		older, err = p.openHistory(stored.Aside{Aside: *topic.Aside, Topic: topic})
	case hasFreed && rec != nil && stored.PushToStandby(img, rec) != nil: // a dry run has not set the topic aside
		older, err = p.openStandby(rec.Link, stored.PushToStandby(img, rec).Target)
	default:
		return origin, nil
	}
	switch {
	case errors.Is(err, errNoHistory):
		p.warn("the records below offset %d are lost, because neither hawser nor the standby has them.", origin.Start)
		return origin, nil
	case err != nil:
		origin.Close()
		return nil, fmt.Errorf("read the older records on the standby: %w", err)
	case older.Start >= min(older.Stable, origin.Start):
		older.Close()
		return origin, nil
	}
	return open(joinedLog{origin.log, older, origin.Start}, p.late)
}

var errNoHistory = errors.New("no copy has the older records")

func (p *partitionRun) openHistory(deleted stored.Aside) (*reader, error) {
	img := p.Broker.Metadata.Image()
	if history, exists := deleted.HistoryOf(img); exists && history.IsSaved() {
		return p.local(history.Topic.ID)
	}
	there, isOnStandby := deleted.OnStandby(img)
	if !isOnStandby {
		return nil, errNoHistory
	}
	return p.openStandby(deleted.Link, there)
}

func (p *partitionRun) openStandby(link kafka.TopicID, there meta.PushTarget) (*reader, error) {
	standby, err := p.Admin(stored.TargetOf(p.Broker.Metadata.Image(), link).ID, nil)
	if err != nil {
		return nil, err
	}
	part, err := standby.Partition(p.ctx, kafka.TopicPartition{Topic: there.Name, Partition: p.partition}, there.ID, true)
	if err != nil {
		return nil, err
	}
	return open(remoteLog{part}, p.late)
}

// olderOffsets returns how many records a deleted topic can have before those of hawser's copy.
func olderOffsets(deleted *stored.Aside) (n int64) {
	for p := range deleted.Topic.Partitions {
		n += int64(stored.SeamStart(deleted.Whole.Mirror.Seam, p))
	}
	return n
}
