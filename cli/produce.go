package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
)

// lineMax limits a line of input in bytes. The broker decides how large a record can be.
const lineMax = 64 << 20

// produceFlags are the flags of `produce`.
type produceFlags struct {
	delimiter, compression, acks string
	withKey, tombstones          bool
	partition                    int32
	headers                      []string
	timeout                      time.Duration
}

func (a *app) produce(use string) *cobra.Command {
	f := &produceFlags{}
	cmd := &cobra.Command{Use: use + " <topic>", Short: "Produce one record for each line of standard input", Args: exactArgs("<topic>"),
		Example: "  echo hello | hawser produce orders\n  hawser produce orders --parse-key --delimiter : --header origin=shell < lines.txt"}
	flags := cmd.Flags()
	flags.BoolVar(&f.withKey, "parse-key", false, "read each line as key, delimiter and value")
	flags.StringVar(&f.delimiter, "delimiter", ":", "separator between key and value")
	flags.BoolVar(&f.tombstones, "empty-is-null", false, "send empty values as null. A record with a key and a null value is a tombstone.")
	flags.Int32Var(&f.partition, "partition", -1, "target `partition` (default: chosen by key, or by the client if there is no key)")
	flags.StringArrayVar(&f.headers, "header", nil, "header `name=value` to add to every record. Can be repeated.")
	flags.StringVar(&f.compression, "compression", "none", "compression codec: none, gzip, snappy, lz4 or zstd")
	flags.StringVar(&f.acks, "acks", "all", "acknowledgments to wait for: all, 1 or 0")
	flags.DurationVar(&f.timeout, "timeout", 30*time.Second, "time to wait for the acknowledgement of a record")
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return a.runProduce(cmd.Context(), args[0], f) }
	return cmd
}

func (f *produceFlags) options() ([]kgo.Opt, error) {
	codecs := map[string]kgo.CompressionCodec{"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(),
		"snappy": kgo.SnappyCompression(), "lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression()}
	codec, ok := codecs[f.compression]
	if !ok {
		return nil, fmt.Errorf("--compression %q is not valid. Use none, gzip, snappy, lz4 or zstd", f.compression)
	}
	// Without the cancellation, a record that was sent once and got no response would be retried forever.
	opts := []kgo.Opt{kgo.ProducerBatchCompression(codec), kgo.ProducerLinger(5 * time.Millisecond),
		kgo.RecordDeliveryTimeout(f.timeout), kgo.AllowIdempotentProduceCancellation()}
	switch f.acks {
	case "all", "-1":
	case "1":
		opts = append(opts, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	case "0":
		opts = append(opts, kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite())
	default:
		return nil, fmt.Errorf("--acks %q is not valid. Use all, 1 or 0", f.acks)
	}
	if f.partition >= 0 {
		opts = append(opts, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	}
	return opts, nil
}

func (a *app) runProduce(ctx context.Context, topic string, f *produceFlags) error {
	opts, err := f.options()
	if err != nil {
		return err
	}
	headers, err := f.recordHeaders()
	if err != nil {
		return err
	}
	sender, err := a.newSender(ctx, topic, opts)
	if err != nil {
		return err
	}
	defer sender.close()
	in := bufio.NewScanner(interruptible{ctx, a.in()})
	in.Buffer(make([]byte, 0, 64<<10), lineMax)
	n := 0
	for in.Scan() && in.Err() == nil && sender.failed() == nil { // after a read error, Scan returns the incomplete line too
		record, err := f.record(topic, in.Text(), headers)
		if err != nil {
			return errors.Join(fmt.Errorf("line %d: %w. The %s before this line were produced", n+1, err, numbered(n, "record")), sender.finish(ctx))
		}
		n++
		sender.send(ctx, record)
	}
	if errors.Is(in.Err(), bufio.ErrTooLong) {
		err = fmt.Errorf("line %d is longer than %d MiB, the maximum size of a record", n+1, lineMax>>20)
	} else if in.Err() != nil {
		err = fmt.Errorf("read standard input after line %d: %w", n, in.Err())
	}
	if err := errors.Join(err, sender.finish(ctx)); err != nil {
		if errors.Is(err, context.Canceled) {
			return fmt.Errorf("interrupted after %s. The last records may not have been produced", numbered(n, "line"))
		}
		return err
	}
	fmt.Fprintf(a.err, "Produced %s to topic \"%s\".\n", numbered(n, "record"), clean(topic))
	return nil
}

func (f *produceFlags) recordHeaders() ([]kgo.RecordHeader, error) {
	var headers []kgo.RecordHeader
	for _, text := range f.headers {
		name, value, ok := strings.Cut(text, "=")
		if !ok || name == "" {
			return nil, fmt.Errorf("--header %q is not name=value", text)
		}
		headers = append(headers, kgo.RecordHeader{Key: name, Value: []byte(value)})
	}
	return headers, nil
}

func (f *produceFlags) record(topic, line string, headers []kgo.RecordHeader) (*kgo.Record, error) {
	r := &kgo.Record{Topic: topic, Value: []byte(line), Headers: headers}
	if f.partition >= 0 {
		r.Partition = f.partition
	}
	if f.withKey {
		key, value, ok := strings.Cut(line, f.delimiter)
		if !ok {
			return nil, fmt.Errorf("there is no %q between key and value. Change --delimiter, or do not use --parse-key", f.delimiter)
		}
		r.Key, r.Value = []byte(key), []byte(value)
	}
	if f.tombstones && len(r.Value) == 0 {
		r.Value = nil
	}
	return r, nil
}

func (a *app) in() io.Reader {
	if a.hooks.In != nil {
		return a.hooks.In
	}
	return os.Stdin
}
