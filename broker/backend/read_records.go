package backend

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/hawserio/hawser/broker/routing"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/rest"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/schema"
)

const (
	// searchedMost is how many bytes of a partition one request reads, so that the search for a rare key cannot keep the disk busy.
	searchedMost = 64 << 20
	// searchedFor is how long one request searches. The client then continues with the next request.
	searchedFor = 3 * time.Second
	// foundMost is how many bytes of JSON one response has. The client then continues with the next request.
	foundMost = 4 << 20
	// plainMost limits the decompressed size of a batch, in bytes. Producers have the same limit.
	plainMost = 64 << 20
	// searchesAtOnce is how many requests read logs at once. Only one of them decompresses and decodes a batch, which can take a thousand
	// times its size.
	searchesAtOnce = 4
)

// gate lets as many callers work at once as it has capacity.
type gate chan struct{}

func (g gate) do(ctx context.Context, work func() error) error {
	select {
	case g <- struct{}{}:
		defer func() { <-g }()
		return work()
	case <-ctx.Done():
		return kafka.Errorf(kafka.RequestTimedOut, "The broker is busy with other reads of records. Try again.")
	}
}

// Read implements rest.Records.
func (r *restRecords) Read(ctx context.Context, search rest.RecordSearch) (rest.RecordsRead, error) {
	return routing.OnLeader(ctx, r.b.Router, kafka.TopicPartition{Topic: search.Topic, Partition: search.Partition}, callReadRecords, search, r.readHere)
}

// readHere searches a partition that this broker leads.
func (r *restRecords) readHere(ctx context.Context, search rest.RecordSearch) (rest.RecordsRead, error) {
	p, err := r.b.Topics.Partition(kafka.TopicPartition{Topic: search.Topic, Partition: search.Partition})
	if err == nil {
		err = p.Err()
	}
	if err != nil {
		return rest.RecordsRead{}, err
	}
	shown, _ := p.Shown() // the read reports an error
	start, end := shown.BufferStart(), shown.HighWatermark
	s := recordSearch{RecordSearch: search, schemas: r.b.Schemas, unpacking: r.b.unpacking, at: min(max(kafka.Offset(search.From), start), end)}
	if search.Since != nil {
		err := s.unpacking.do(ctx, func() error {
			first, err := p.OffsetForTime(*search.Since, kafka.ReadUncommitted)
			s.at = first.Offset
			return err
		})
		if err != nil {
			return rest.RecordsRead{}, err
		}
		if s.at == kafka.NoOffset {
			s.at = end
		}
	}
	s.partition, s.end = p, end
	if search.Before != nil {
		s.end = min(end, kafka.Offset(*search.Before))
	}
	err = r.b.searching.do(ctx, func() error { return s.read(ctx) })
	return rest.RecordsRead{Records: s.found, Next: int64(s.at), End: int64(end)}, err
}

// recordSearch is a search in progress. It continues at the offset at, and stops before the offset end.
type recordSearch struct {
	rest.RecordSearch
	partition *partition.Partition
	schemas   *schema.Decoder
	unpacking gate
	until     time.Time // when the request returns what it has
	at, end   kafka.Offset
	found     []api.Record
	size      int // of what was found, in bytes
}

// matches reports whether a record is wanted. If the schema registry is away, that is unknown for a search in values.
func (s *recordSearch) matches(ctx context.Context, r batch.Record) (bool, error) {
	if s.Key != nil && (r.Key == nil || !bytes.Equal(s.Key, r.Key)) {
		return false, nil
	}
	if bytes.Contains(r.Value, []byte(s.Contains)) {
		return true, nil
	}
	decoded, err := s.decode(ctx, schema.Value, r.Value, r.Headers)
	if errors.Is(err, schema.ErrUnavailable) {
		return false, err
	}
	return decoded != nil && bytes.Contains(decoded.JSON, []byte(s.Contains)), nil
}

func (s *recordSearch) decode(ctx context.Context, part schema.Part, raw []byte, headers []batch.Header) (*schema.Decoded, error) {
	var header []byte
	for _, h := range headers {
		if string(h.Key) == string(part) {
			header = h.Value
		}
	}
	return s.schemas.Decode(ctx, part, raw, header)
}

// add adds a record to the result. It counts the size after escaping, which can be six times as large.
func (s *recordSearch) add(ctx context.Context, b batch.Batch, r batch.Record) error {
	one := rest.RecordJSON(r)
	one.Aborted = b.IsTransactional() && s.partition.IsAborted(b.ProducerID(), r.Offset)
	decoded, err := s.decode(ctx, schema.Key, r.Key, r.Headers)
	rest.AddDecoded(one.Key, decoded, err)
	decoded, err = s.decode(ctx, schema.Value, r.Value, r.Headers)
	rest.AddDecoded(one.Value, decoded, err)
	text, err := json.Marshal(one)
	s.found, s.size = append(s.found, one), s.size+len(text)
	return err
}

// done reports whether the request returns what it has.
func (s *recordSearch) done() bool {
	return s.at >= s.end || len(s.found) >= s.Limit || s.size > foundMost || time.Now().After(s.until)
}

func (s *recordSearch) read(ctx context.Context) error {
	s.until = time.Now().Add(searchedFor)
	for size := 0; size < searchedMost && !s.done(); {
		if err := ctx.Err(); err != nil {
			return err
		}
		batches, err := s.partition.Batches(s.at)
		if err != nil {
			return err
		}
		if len(batches) == 0 { // the rest is a gap
			s.at = s.end
		}
		size += len(batches)
		for b, err := range batches.All() {
			if err == nil {
				err = s.unpacking.do(ctx, func() error { return s.readBatch(ctx, b) })
			}
			if ctx.Err() != nil {
				return cmp.Or(err, ctx.Err())
			}
			if errors.Is(err, schema.ErrUnavailable) {
				return kafka.Errorf(kafka.RequestTimedOut, "The values cannot be searched, because %v.", err)
			}
			if err != nil {
				return kafka.Errorf(kafka.CorruptMessage, "The records of partition %s at offset %d cannot be read: %v. To skip them, use a higher offset.",
					s.partition.Name(), s.at, err)
			}
			if s.done() {
				return nil
			}
		}
	}
	return nil
}

func (s *recordSearch) readBatch(ctx context.Context, b batch.Batch) error {
	if b.IsControl() || b.NextOffset() <= s.at {
		s.at = max(s.at, b.NextOffset())
		return nil
	}
	if err := b.CheckCRC(); err != nil {
		return err
	}
	for one, err := range b.Records(plainMost) {
		if err != nil {
			return err
		}
		if one.Offset < s.at {
			continue
		}
		if one.Offset >= s.end {
			s.at = s.end
			return nil
		}
		s.at = one.Offset + 1
		wanted, err := s.matches(ctx, one)
		if wanted {
			err = s.add(ctx, b, one)
		}
		if err != nil || s.done() {
			return err
		}
	}
	s.at = b.NextOffset()
	return nil
}
