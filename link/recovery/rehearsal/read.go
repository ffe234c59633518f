package rehearsal

import (
	"context"
	"fmt"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/partition"
)

// readMax limits the batches of one read, in bytes. A single batch can be larger.
const readMax = 8 << 20

// Read asks for the batches of a mirror partition from one offset to another, exclusive. With SearchMs, it asks for an offset instead; see
// partition.Partition.SearchBelow.
type Read struct {
	Partition   kafka.PartitionID
	History     History
	From, Below kafka.Offset
	MaxBytes    int
	Isolation   kafka.Isolation
	SearchMs    *int64 `json:",omitempty"`
}

// Records is the answer.
type Records struct {
	Batches []byte          `json:",omitempty"`
	Aborted []kafka.Aborted `json:",omitempty"`
	Found   commitlog.TimedOffset
	Changed string `json:",omitempty"` // how the partition has lost what the clone shows
}

var readQuery = leaders.Query[*local.Broker, Read, Records]{Name: "rehearsal.read",
	Here: func(_ context.Context, _ *local.Broker, led []leaders.Led, in Read) ([]Records, error) {
		if len(led) == 0 {
			return nil, nil
		}
		p, err := led[0].Log()
		if err != nil {
			return nil, err
		}
		out, err := read(p, in)
		// This comes last, so that it covers what was read.
		switch entry := p.Entry(); {
		case entry.Truncations != in.History.Truncations || entry.Home != in.History.Home:
			out, err = Records{Changed: fmt.Sprintf("partition %s was truncated or copied again", p.Name())}, nil
		case p.CleanedTo() > in.History.Fork || in.SearchMs == nil && p.Offsets().BufferStart() > in.From:
			out, err = Records{Changed: fmt.Sprintf("partition %s has deleted or compacted records of the clone", p.Name())}, nil
		}
		return []Records{out}, err
	}}

func read(p *partition.Partition, in Read) (out Records, err error) {
	if in.SearchMs != nil {
		out.Found, err = p.SearchBelow(*in.SearchMs, in.Below)
		return out, err
	}
	answer, err := p.Read(partition.Read{From: in.From, MaxBytes: min(max(in.MaxBytes, 0), readMax), AtLeastOne: true, Isolation: in.Isolation,
		CurrentEpoch: kafka.NoEpoch, LastEpoch: kafka.NoEpoch})
	if err != nil {
		return out, err
	}
	defer answer.Slice.Close()
	batches, err := answer.Slice.Bytes()
	if err != nil {
		return out, err
	}
	size := 0
	for b, err := range batches.All() {
		if err != nil {
			return out, err
		}
		if b.BaseOffset() >= in.Below {
			break
		}
		size += len(b)
	}
	return Records{Batches: batches[:size], Aborted: answer.Aborted}, nil
}

// Records reads for the clone of a running rehearsal.
func (ls Leases) Records(ctx context.Context, id string, in Read) (Records, error) {
	img := ls.Broker.Metadata.Image()
	if _, err := ls.find(img.Links[ls.Link], id); err != nil {
		return Records{}, err
	}
	rec, topic := img.Mirrors[in.Partition.Topic], img.Topics[in.Partition.Topic]
	if rec == nil || topic == nil || rec.Link != ls.Link || in.Partition.Partition < 0 || in.Partition.Partition >= topic.Partitions {
		return Records{Changed: "a mirror topic was deleted"}, nil
	}
	answers, err := readQuery.Await(ctx, ls.Broker, []leaders.Range{{Topic: topic.ID, First: in.Partition.Partition, End: in.Partition.Partition + 1}}, in)
	if out, is := answers[topic.ID][in.Partition.Partition]; is { // other brokers need not answer
		return out, nil
	}
	return Records{}, err
}
