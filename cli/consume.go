package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
)

var errFreed = errors.New("read: POLICY_VIOLATION. On a mirror topic, that means that hawser has freed these records, because its disk is only " +
	"a buffer. Read them from the source or the target of its link")

// consumeFlags are the flags of `consume`.
type consumeFlags struct {
	fromBeginning, atEnd, uncommitted        bool
	withKey, withOffset, withTime, withHeads bool
	group, delimiter                         string
	partition                                int32
	offset, most                             int64
	timeout                                  time.Duration
	since, registry                          string
	sinceMs                                  int64 // since, in Unix ms, or -1
}

func (a *app) consume(use string) *cobra.Command {
	f := &consumeFlags{sinceMs: -1}
	cmd := &cobra.Command{Use: use + " <topic>", Short: "Read records from a topic or mirror topic and print them",
		Args: exactArgs("<topic>"),
		Example: "  hawser consume orders --from-beginning --exit-at-end\n" +
			"  hawser consume orders --partition 3 --offset 1200 --max-messages 10 --print-key\n" +
			"  hawser consume orders --since 15m\n" +
			"  hawser consume orders --since 2026-12-24T08:00:00+01:00 --exit-at-end\n" +
			"  hawser consume orders --group billing -o json"}
	flags := cmd.Flags()
	flags.BoolVarP(&f.fromBeginning, "from-beginning", "b", false, "start at the first record. A group with committed offsets continues from them.")
	flags.BoolVar(&f.fromBeginning, "b", false, "same as --from-beginning")
	_ = flags.MarkHidden("b")
	flags.BoolVarP(&f.atEnd, "exit-at-end", "e", false, "read from the first record (or --offset) to the current end of the partitions, then exit")
	flags.StringVar(&f.group, "group", "", "read as a member of this consumer `group`, and commit offsets")
	flags.Int32Var(&f.partition, "partition", -1, "read only this `partition`")
	flags.Int64Var(&f.offset, "offset", -1, "start at this `offset`. Needs --partition.")
	flags.StringVar(&f.since, "since", "", "start at the first record since this `time`: a date and time (UTC if it has no zone), ms since 1970, or a "+
		"duration before now")
	flags.Int64Var(&f.most, "max-messages", 0, "exit after this many records")
	flags.DurationVar(&f.timeout, "timeout", 0, "exit if no record arrives within this time")
	flags.BoolVar(&f.uncommitted, "read-uncommitted", false, "also show records of open and aborted transactions")
	flags.BoolVar(&f.withKey, "print-key", false, "print the key")
	flags.BoolVar(&f.withOffset, "print-offset", false, "print partition and offset")
	flags.BoolVar(&f.withTime, "timestamp", false, "print the record timestamp in ms since 1970")
	flags.BoolVar(&f.withHeads, "print-headers", false, "print the headers")
	flags.StringVar(&f.delimiter, "delimiter", "\t", "separator between the printed fields of a record")
	flags.StringVar(&f.registry, "schema-registry-url", "", "print Avro, Protobuf and JSON Schema records as JSON, with the schemas at this `URL`. "+
		"For a login, set "+registryLogin+" to USER:PASSWORD.")
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return a.runConsume(cmd.Context(), args[0], f) }
	return cmd
}

func (f *consumeFlags) check() error {
	switch {
	case f.offset >= 0 && f.partition < 0:
		return errors.New("--offset needs --partition")
	case f.group != "" && f.partition >= 0:
		return errors.New("--group and --partition cannot be used together. A group assigns partitions to its members automatically")
	case f.group != "" && f.atEnd:
		return errors.New("--group and --exit-at-end cannot be used together. With a group, use --max-messages or --timeout")
	case f.offset >= 0 && f.fromBeginning:
		return errors.New("--offset and --from-beginning cannot be used together")
	case f.since != "" && (f.offset >= 0 || f.fromBeginning):
		return errors.New("--since cannot be used together with --offset or --from-beginning")
	case f.since != "" && f.group != "":
		return errors.New("--since and --group cannot be used together. To move a group, use 'hawser group reset-offsets --to-datetime'")
	case f.since != "":
		at, err := pointInTime(f.since, time.Now())
		if err != nil {
			return fmt.Errorf("--since: %w", err)
		}
		f.sinceMs = max(at.UnixMilli(), 0)
	}
	return nil
}

func (f *consumeFlags) options(topic string, spans map[int32]span) []kgo.Opt {
	start := kgo.NewOffset().AtEnd()
	if f.fromBeginning || f.atEnd {
		start = kgo.NewOffset().AtStart()
	}
	opts := []kgo.Opt{kgo.ConsumeResetOffset(start), kgo.FetchMaxWait(500 * time.Millisecond)}
	if !f.uncommitted {
		opts = append(opts, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	if f.atEnd { // transaction markers are records too, and without them the end of a partition would not be noticed
		opts = append(opts, kgo.KeepControlRecords())
	}
	if f.group != "" {
		return append(opts, kgo.ConsumeTopics(topic), kgo.ConsumerGroup(f.group), kgo.AutoCommitMarks(), kgo.AutoCommitInterval(time.Second))
	}
	from := map[int32]kgo.Offset{}
	for partition, has := range spans {
		if f.partition < 0 || f.partition == partition {
			from[partition] = start
			if f.offset >= 0 || f.sinceMs >= 0 {
				from[partition] = kgo.NewOffset().At(max(f.offset, has.first))
			}
		}
	}
	return append(opts, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: from}))
}

func (a *app) runConsume(ctx context.Context, topic string, f *consumeFlags) error {
	if err := f.check(); err != nil {
		return err
	}
	schemas, err := schemaDecoder(f.registry)
	if err != nil {
		return err
	}
	asker, err := a.kafkaClient(ctx)
	if err != nil {
		return err
	}
	isolation := int8(1)
	if f.uncommitted {
		isolation = 0
	}
	spans, err := spansOf(ctx, asker, topic, isolation)
	if err == nil && f.sinceMs >= 0 {
		err = findTime(ctx, asker, topic, f.sinceMs, isolation, spans)
	}
	asker.Close()
	if err != nil {
		return err
	}
	if _, is := spans[f.partition]; f.partition >= 0 && !is {
		return fmt.Errorf("topic %q has no partition %d. Its last partition is %d", topic, f.partition, len(spans)-1)
	}
	c, err := a.kafkaClient(ctx, f.options(topic, spans)...)
	if err != nil {
		return err
	}
	defer c.Close()
	reader := &consuming{flags: f, app: a, client: c, out: bufio.NewWriter(a.out), topic: topic, left: map[int32]int64{}, next: map[int32]int64{}, read: map[int32]bool{}}
	decoder, show := &decoding{schemas: schemas, warnings: a.err}, a.recordPrinter(reader.out, f)
	reader.print = func(r *kgo.Record) error {
		shown := *r // r is kept until its offset is marked, and its JSON can be much larger
		if err := decoder.decode(ctx, &shown); err != nil {
			return err
		}
		return show(&shown)
	}
	for partition, has := range spans {
		if from := max(f.offset, has.start, has.first); f.atEnd && (f.partition < 0 || f.partition == partition) && from < has.end {
			reader.left[partition], reader.next[partition] = has.end, from
		}
	}
	err = reader.run(ctx)
	if flush := reader.flush(); err == nil {
		err = flush
	}
	if f.group != "" {
		if commit := c.CommitMarkedOffsets(context.WithoutCancel(ctx)); err == nil {
			err = commit
		}
	}
	if err == nil || errors.Is(err, context.Canceled) {
		return decoder.result() // after an interruption too, everything that was read is printed
	}
	return err
}

// consuming is one run of `consume`.
type consuming struct {
	flags  *consumeFlags
	app    *app
	client *kgo.Client
	out    *bufio.Writer
	print  func(*kgo.Record) error
	topic  string
	left   map[int32]int64 // with --exit-at-end: the end offsets that were not reached yet, exclusive
	next   map[int32]int64 // the next offset to read in these partitions
	read   map[int32]bool  // the partitions that returned a record
	shown  int64

	buffered []*kgo.Record // printed to out since the last flush
}

// flush writes the printed records. Only then can their offsets be committed, or the group would skip records that nobody got.
func (r *consuming) flush() error {
	if err := r.out.Flush(); err != nil {
		return err
	}
	r.client.MarkCommitRecords(r.buffered...)
	r.buffered = nil
	return nil
}

func (r *consuming) run(ctx context.Context) error {
	last := time.Now()
	for !r.flags.atEnd || len(r.left) > 0 {
		fetches, came := r.poll(ctx)
		if err := ctx.Err(); err != nil {
			return err
		}
		if !came {
			if r.flags.timeout > 0 && time.Since(last) >= r.flags.timeout {
				break
			}
			if err := r.dropEmptyTails(ctx); err != nil {
				return err
			}
			continue
		}
		last = time.Now()
		if errors.Is(fetches.Err(), kerr.PolicyViolation) { // the response to a fetch has no text
			return errFreed
		}
		if err := fetches.Err0(); err != nil {
			return fmt.Errorf("read: %w", err)
		}
		for _, failed := range fetches.Errors() {
			return fmt.Errorf("read topic %q, partition %d: %w", failed.Topic, failed.Partition, failed.Err)
		}
		if done, err := r.take(fetches); done || err != nil {
			return err
		}
		if err := r.flush(); err != nil {
			return err
		}
	}
	return nil
}

// take prints the records of a poll. done is true when enough records were printed.
func (r *consuming) take(fetches kgo.Fetches) (done bool, err error) {
	for iter := fetches.RecordIter(); !iter.Done(); {
		record := iter.Next()
		end, bounded := r.left[record.Partition]
		r.next[record.Partition], r.read[record.Partition] = record.Offset+1, true
		if bounded && record.Offset+1 >= end {
			delete(r.left, record.Partition)
		}
		if record.Attrs.IsControl() || r.flags.atEnd && (!bounded || record.Offset >= end) {
			continue
		}
		if err := r.print(record); err != nil {
			return true, err
		}
		r.buffered = append(r.buffered, record)
		r.shown++
		if r.shown == r.flags.most {
			return true, nil
		}
	}
	return false, nil
}

// span is the range of offsets in a partition, from start (inclusive) to end (exclusive). With --since, first is the offset to start
// at.
type span struct{ start, end, first int64 }

// findTime returns the first record at or after a time in each partition. Partitions without one are read from their end.
func findTime(ctx context.Context, c *kgo.Client, topic string, ms int64, isolation int8, spans map[int32]span) error {
	first, err := offsetsOf(ctx, c, topic, slices.Collect(maps.Keys(spans)), ms, isolation)
	if err != nil {
		return err
	}
	for partition, has := range spans {
		has.first = first[partition]
		if has.first < 0 {
			has.first = has.end
		}
		spans[partition] = has
	}
	return nil
}

// spansOf returns the offsets of a topic's partitions, for the isolation level of this consumer.
func spansOf(ctx context.Context, c *kgo.Client, topic string, isolation int8) (map[int32]span, error) {
	ask := kmsg.NewPtrMetadataRequest()
	about := kmsg.NewMetadataRequestTopic()
	about.Topic = kmsg.StringPtr(topic)
	ask.Topics = append(ask.Topics, about)
	meta, err := ask.RequestWith(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("read the metadata of topic %q: %w", topic, err)
	}
	var partitions []int32
	for _, t := range meta.Topics {
		if code := kafka.ErrorCode(t.ErrorCode); code != kafka.None {
			return nil, fmt.Errorf("topic %q: %w. To list the topics, run 'hawser topic list'", topic, code)
		}
		for _, p := range t.Partitions {
			partitions = append(partitions, p.Partition)
		}
	}
	ends, err := offsetsOf(ctx, c, topic, partitions, latest, isolation)
	if err != nil {
		return nil, err
	}
	starts, err := offsetsOf(ctx, c, topic, partitions, earliest, isolation)
	if err != nil {
		return nil, err
	}
	spans := map[int32]span{}
	for partition, end := range ends {
		spans[partition] = span{start: starts[partition], end: end}
	}
	return spans, nil
}

// Special times in ListOffsets requests.
const (
	latest   = -1
	earliest = -2
)

func offsetsOf(ctx context.Context, c *kgo.Client, topic string, partitions []int32, at int64, isolation int8) (map[int32]int64, error) {
	list := kmsg.NewPtrListOffsetsRequest()
	list.IsolationLevel = isolation
	one := kmsg.NewListOffsetsRequestTopic()
	one.Topic = topic
	for _, p := range partitions {
		part := kmsg.NewListOffsetsRequestTopicPartition()
		part.Partition, part.Timestamp = p, at
		one.Partitions = append(one.Partitions, part)
	}
	list.Topics = append(list.Topics, one)
	offsets := map[int32]int64{}
	for _, shard := range c.RequestSharded(ctx, list) {
		if shard.Err != nil {
			return nil, fmt.Errorf("read the offsets of topic %q: %w", topic, shard.Err)
		}
		for _, t := range shard.Resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range t.Partitions {
				if code := kafka.ErrorCode(p.ErrorCode); code != kafka.None {
					return nil, fmt.Errorf("read the offsets of topic %q, partition %d: %w", topic, p.Partition, code)
				}
				offsets[p.Partition] = p.Offset
			}
		}
	}
	return offsets, nil
}
