package verify

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/recovery/stranded"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

const (
	verifyBytes   = 16 << 20               // that a partition's reader of the source holds
	verifyTries   = 10                     // in a row without an answer
	verifyBackoff = 500 * time.Millisecond // between them
	verifyExtends = 5                      // how often the end is moved for records that wait for a later one of their key
)

// verifying is one partition's comparison.
type verifying struct {
	broker    *local.Broker
	tell      func(progress)
	from      Source
	m         stored.Mirror
	partition int32

	part       local.MirrorPartition
	source     kafka.TopicPartition
	comparison *compare.Comparison
	reader     *fetcher.Reader // of the source; nil for none
	to         kafka.Offset    // exclusive
	sourceEnd  kafka.Offset
	ranges     [2]meta.OffsetRange // of each side
}

func (j *verifying) run(ctx context.Context) error {
	defer j.hangUp()
	j.source = kafka.TopicPartition{Topic: j.m.Rec.SourceTopic, Partition: j.partition}
	j.part = j.broker.Partitions.Mirror(kafka.PartitionID{Topic: j.m.Topic.ID, Partition: j.partition})
	if j.part == nil {
		return errors.New("the partition is not open on this broker")
	}
	if err := j.part.Err(); err != nil {
		return err
	}
	had := j.mirrored() // before the source is asked, because both grow
	from, to, err := j.bounds(ctx)
	if err != nil {
		return err
	}
	j.comparison = compare.New(compare.Spec{From: from, To: to, MirrorCleaned: j.part.CleanedTo(),
		Compacted: strings.Contains(j.m.Topic.Configs["cleanup.policy"], "compact")})
	j.report()
	if err := j.compare(ctx); err != nil {
		return err
	}
	if err := errors.Join(j.readLater(ctx, compare.Source, j.sourceEnd), j.readLater(ctx, compare.Mirror, j.part.Offsets().HighWatermark)); err != nil {
		return err
	}
	if j.sourceEnd < had && j.comparison.Result().Differences == 0 {
		return fmt.Errorf("the source ends at offset %d, but was mirrored up to offset %d. It has lost records", j.sourceEnd, had)
	}
	return j.checkStranded(ctx)
}

// checkStranded returns an error if mirroring has stopped, and the source has later records. The two topics are not the same then.
func (j *verifying) checkStranded(ctx context.Context) error {
	img := j.broker.Metadata.Image()
	search, stopped := stranded.NewSearch(img, kafka.PartitionID{Topic: j.m.Topic.ID, Partition: j.partition})
	waits := func(a stored.Aside) bool { return a.Name == j.m.Topic.Name && a.Held(img) > 0 }
	if !slices.ContainsFunc(stored.SetAside(img, j.m.Rec.Link), waits) { // repaired records have other offsets here. The result lists them as not compared
		search.SkipReplayed(img, j.m.Rec, j.partition)
	}
	if !stopped || j.sourceEnd <= search.Next || j.comparison.Result().Differences > 0 {
		return nil
	}
	err := j.patiently(ctx, func(src source.Client) error {
		if follows, err := stranded.Follows(ctx, src, j.source.Topic); follows || err != nil {
			return err
		}
		return search.Continue(ctx, src, j.m.Rec, j.partition)
	})
	if err == nil && search.Found {
		return fmt.Errorf("the source has up to %d records from offset %d on, which were not mirrored. Repair the link, and "+
			"choose for the records that the repair holds back", search.Count(j.sourceEnd), search.Next)
	}
	return err
}

// report tells how far the comparison is. Its verdict is not known before run returns.
func (j *verifying) report() {
	if _, _, done := j.comparison.Next(); !done {
		j.tell(progress{Part: j.result(nil)})
	}
}

// compare reads the offsets that both sides have.
func (j *verifying) compare(ctx context.Context) error {
	for extended := 0; ; {
		side, at, done := j.comparison.Next()
		switch {
		case done && j.comparison.Waiting() > 0 && extended < verifyExtends:
			// A record that compaction removed may have a newer value above the end.
			extended++
			if err := j.extend(ctx); err != nil {
				return err
			}
			continue
		case done:
			return nil
		}
		if err := j.feed(ctx, side, at); err != nil {
			return err
		}
		j.report()
	}
}

// readLater reads what only one side has, while that side lacks records. A mirror can lag, be paused or take its own writes after a failover.
func (j *verifying) readLater(ctx context.Context, side compare.Side, end kafka.Offset) error {
	j.to = max(j.to, end)
	for {
		at, waits := j.comparison.WaitsFor(side)
		if !waits || at >= end {
			return nil
		}
		read, err := j.batches(ctx, side, at)
		if err != nil || len(read) == 0 {
			return err
		}
		if err := j.comparison.AddLater(side, read); err != nil {
			return err
		}
	}
}

// bounds returns the offsets that both sides have. For a stopped mirror, they end where it stopped.
func (j *verifying) bounds(ctx context.Context) (from, to kafka.Offset, err error) {
	var start kafka.Offset
	at := j.part.Offsets() // before the source is asked, because both grow
	err = j.patiently(ctx, func(src source.Client) error {
		if _, err := j.leaders(ctx, src); err != nil {
			return err
		}
		if start, err = src.ListOffset(ctx, j.source, -2); err == nil {
			j.sourceEnd, err = src.ListOffset(ctx, j.source, -1)
		}
		return err
	})
	if err != nil {
		return 0, 0, fmt.Errorf("ask the source for its offsets: %w", err)
	}
	j.ranges[compare.Source] = meta.OffsetRange{From: start, To: j.sourceEnd}
	j.ranges[compare.Mirror] = meta.OffsetRange{From: at.BufferStart(), To: at.HighWatermark}
	from = max(start, j.part.Offsets().BufferStart())
	j.to = max(from, min(j.sourceEnd, j.mirrored()))
	return from, j.to, nil
}

// mirrored returns the end of the records that came from the source.
func (j *verifying) mirrored() kafka.Offset {
	to := j.part.Offsets().HighWatermark
	states := j.broker.Metadata.Image().Partitions[j.m.Topic.ID]
	if states != nil && int(j.partition) < len(states.List) {
		if e := states.List[j.partition]; e.Role == meta.RoleOpen && e.Stop != nil {
			to = min(to, e.Stop.Offset)
		}
	}
	return to
}

// extend moves the end to where both sides are now.
func (j *verifying) extend(ctx context.Context) error {
	_, to, err := j.bounds(ctx)
	if err == nil {
		j.comparison.Extend(to)
	}
	return err
}

// feed reads the side that the comparison needs next, and adds its batches.
func (j *verifying) feed(ctx context.Context, side compare.Side, at kafka.Offset) error {
	read, err := j.batches(ctx, side, at)
	gone := kafka.CodeOf(err) == kafka.OffsetOutOfRange || errors.Is(err, partition.ErrFreed)
	switch start := j.part.Offsets().BufferStart(); {
	case gone && side == compare.Source:
		return j.jump(ctx, at)
	case gone && start > at:
		j.comparison.Jump(start)
		return nil
	case err != nil:
		return err
	}
	if side == compare.Mirror {
		j.comparison.MirrorCleaned(j.part.CleanedTo())
	}
	return j.comparison.Add(side, read)
}

// batches returns the next batches of a side.
func (j *verifying) batches(ctx context.Context, side compare.Side, at kafka.Offset) (read batch.Batches, err error) {
	if side == compare.Mirror {
		read, err = j.part.Batches(at)
	} else {
		err = j.patiently(ctx, func(src source.Client) (err error) {
			read, err = j.read(ctx, src, at)
			return err
		})
	}
	if err != nil {
		return nil, fmt.Errorf("read the %s at offset %d: %w", side, at, err)
	}
	return read, nil
}

// jump goes past what the source has removed meanwhile.
func (j *verifying) jump(ctx context.Context, at kafka.Offset) error {
	var start kafka.Offset
	err := j.patiently(ctx, func(src source.Client) (err error) {
		start, err = src.ListOffset(ctx, j.source, -2)
		return err
	})
	switch {
	case err != nil:
		return fmt.Errorf("ask the source for its log start: %w", err)
	case start <= at:
		return fmt.Errorf("the source has no offset %d, though it says that it holds %d and later", at, start)
	}
	j.comparison.Jump(start)
	return nil
}

// read returns the next batches of the source from at on. The reader reads ahead, over as many connections as help.
func (j *verifying) read(ctx context.Context, src source.Client, at kafka.Offset) (batch.Batches, error) {
	if j.reader != nil && j.reader.At() != at {
		j.hangUp()
	}
	for kept := j.reader != nil; ; kept = false {
		if j.reader == nil {
			if err := j.connect(ctx, src, at); err != nil {
				return nil, err
			}
		}
		got, err := j.reader.Next()
		if err == nil && len(got) > 0 {
			return got, nil
		}
		j.hangUp() // the next try asks for the leader again
		switch {
		case err != nil:
			return nil, err
		case !kept: // otherwise the end was moved since it began
			return nil, kafka.Errorf(kafka.RequestTimedOut, "The source sent no records below its own high watermark.")
		}
	}
}

func (j *verifying) hangUp() {
	if j.reader != nil {
		j.reader.Close()
		j.reader = nil
	}
}

// connect starts to read from the partition's leader, over its own connections. Mirroring continues meanwhile.
func (j *verifying) connect(ctx context.Context, src source.Client, at kafka.Offset) error {
	leaders, err := j.leaders(ctx, src)
	if err != nil {
		return err
	}
	if int(j.partition) >= len(leaders.List) || leaders.List[j.partition].Broker < 0 {
		return kafka.Errorf(kafka.LeaderNotAvailable, "Partition %s currently has no leader on the source cluster.", j.source)
	}
	leader := leaders.List[j.partition]
	want := fetcher.Want{TopicPartition: j.source, TopicID: leaders.TopicID, Offset: at, CurrentEpoch: leader.Epoch}
	j.reader = fetcher.NewReader(ctx, src, leader.Broker, want, max(j.to, at+1), verifyBytes)
	return nil
}

// leaders returns the leaders of the source topic, or an error if it is another topic with the same name.
func (j *verifying) leaders(ctx context.Context, src source.Client) (fetcher.Leaders, error) {
	leaders, err := src.Leaders(ctx, j.source.Topic, true)
	if known := j.m.Rec.SourceTopicID; err == nil && !known.IsZero() && !leaders.TopicID.IsZero() && leaders.TopicID != known {
		err = kafka.Errorf(kafka.InconsistentTopicID, "The source topic '%s' is not the topic that was mirrored. It was deleted and created "+
			"again.", j.source.Topic)
	}
	return leaders, err
}

// patiently retries for a while, because leaders move, brokers restart and credentials change.
func (j *verifying) patiently(ctx context.Context, do func(source.Client) error) error {
	for try := 1; ; try++ {
		src, err := j.from()
		if err == nil {
			err = do(src)
		}
		switch kafka.CodeOf(err) {
		case kafka.OffsetOutOfRange, kafka.InconsistentTopicID, kafka.TopicAuthorizationFailed, kafka.ThrottlingQuotaExceeded:
			return err
		}
		if err == nil || try == verifyTries {
			return err
		}
		if !backoff.Sleep(ctx, verifyBackoff) {
			return ctx.Err()
		}
	}
}

// result says how far the comparison is. After an error, or when everything was compared, it has the verdict.
func (j *verifying) result(err error) Part {
	out := newPart(j.partition)
	if j.comparison != nil {
		_, _, done := j.comparison.Next()
		found := j.comparison.Result()
		out.From, out.To, out.At = found.From, found.To, j.comparison.At()
		out.Start = j.part.Offsets().LogStart
		for side, has := range j.ranges {
			out.Uncompared = append(out.Uncompared, outside(compare.Side(side), has, meta.OffsetRange{From: found.From, To: found.To})...)
		}
		out.Batches, out.Bytes, out.SHA256 = found.Batches, found.Bytes, hex.EncodeToString(found.Sum)
		out.Records, out.Explained = found.Records, found.Explained
		if done || err != nil {
			out.Differences, out.First = found.Differences, append(out.First, found.First...)
			out.Verdict = verdictOf(found, done && err == nil)
		}
	}
	if err != nil {
		out.Error = err.Error()
	}
	return out
}

func verdictOf(found compare.Result, whole bool) Verdict {
	switch {
	case found.Differences > 0 && whole:
		return Different
	case !whole:
		return Incomplete
	case found.Records > 0 || found.Explained > 0:
		return Equivalent
	}
	return Identical
}
