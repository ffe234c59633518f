package partition

import (
	"bytes"
	"os"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/store"
)

// The position of a consumer moves only with the batches that it gets. If the last offsets of a partition have no batch, because the
// source deleted their records before they were mirrored, a consumer that reads to the end offset would wait forever. So it gets an
// empty batch, like the one that Kafka's log cleaner leaves at the end of a segment. This batch exists only in the response. The log
// has only batches of the source, whose next batch can begin below the end.

// lastOffset returns a response with an empty batch for the offset before end.
func (p *Partition) lastOffset(end kafka.Offset) (commitlog.Slice, error) {
	b, err := batch.Build(batch.Spec{BaseOffset: end - 1, LeaderEpoch: max(p.log.EpochAt(end-1), 0),
		ProducerID: kafka.NoProducerID, ProducerEpoch: -1, BaseSequence: -1}, nil)
	if err != nil {
		return commitlog.Slice{}, err
	}
	return commitlog.Slice{File: inMemory{bytes.NewReader(b)}, Length: int64(len(b))}, nil
}

// inMemory is a file that can only be read.
type inMemory struct{ *bytes.Reader }

func (inMemory) Append([]byte) error         { return store.ErrFailed }
func (inMemory) Sync() error                 { return nil }
func (inMemory) StartWriteback(int64, int64) {}
func (inMemory) Uncache(int64, int64)        {}
func (inMemory) OSFile() *os.File            { return nil }
func (inMemory) Close() error                { return nil }
