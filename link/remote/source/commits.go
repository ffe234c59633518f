package source

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
)

// Limits for reading the offsets topic.
const (
	commitsFetchMax     = 4 << 20
	commitsPartitionMax = 1 << 20
	commitsWait         = 500 * time.Millisecond
	commitsOpenMax      = 10_000 // producers with open transactions whose groups are remembered
	commitsGroupsMax    = 100    // remembered groups of one transaction
)

// Each response starts a sync, and both cost the source more than the commit did. So a steady stream of commits is read with pauses. The
// client library fetches one response ahead, so a commit waits for at most two of them.
const (
	commitsPause  = 250 * time.Millisecond
	commitsSteady = 20   // responses in a row that were closer together
	commitsMany   = 2000 // records in a response that may have been full
)

// WatchCommits reads the offsets topic of the source from its end on, and reports which groups have committed since the
// last call. It ends with ctx, or if the topic cannot be read. Only this function needs READ on that topic. The
// committed offsets themselves come from the coordinator, because a record does not show whether its transaction will
// be committed.
func (c *Cluster) WatchCommits(ctx context.Context, changed func(groups []string)) error {
	if err := c.gate(); err != nil {
		return err
	}
	topics, err := c.Topics(ctx, []string{kafka.ConsumerOffsetsTopic})
	if err != nil {
		return err
	}
	if len(topics) == 0 {
		return kafka.UnknownTopicError(kafka.ConsumerOffsetsTopic)
	}
	if topics[0].Err != nil {
		return topics[0].Err
	}
	ends := make(map[int32]kgo.Offset, topics[0].Partitions)
	for p := range topics[0].Partitions {
		ends[p] = kgo.NewOffset().AtEnd()
	}
	client, err := c.newClient(c.candidates(),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{kafka.ConsumerOffsetsTopic: ends}),
		kgo.FetchMaxBytes(commitsFetchMax), kgo.FetchMaxPartitionBytes(commitsPartitionMax), kgo.FetchMaxWait(commitsWait),
		kgo.Dialer(c.dialFor(c.cfg.MaxReadBytes)), kgo.KeepControlRecords(), kgo.MetadataMaxAge(max(c.cfg.MetadataAge, time.Second)))
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.ctx, cancel)()
	w := commitWatch{open: map[openCommit][]string{}}
	for {
		begun := time.Now()
		fetches := client.PollFetches(ctx)
		switch {
		case c.ctx.Err() != nil, fetches.IsClientClosed():
			return errClosed
		case ctx.Err() != nil:
			return ctx.Err()
		}
		for _, failed := range fetches.Errors() {
			if err := fatalCommits(failed.Err); err != nil {
				return c.classify(err, "")
			}
		}
		if groups := w.groups(fetches); len(groups) > 0 {
			changed(groups)
		}
		pauses := w.pauses(time.Since(begun), fetches.NumRecords())
		if pauses {
			backoff.Sleep(ctx, commitsPause)
		}
	}
}

// fatalCommits returns the errors that a retry does not solve soon.
func fatalCommits(err error) error {
	var known *Error
	switch {
	case errors.Is(err, kerr.TopicAuthorizationFailed), errors.Is(err, kerr.UnknownTopicOrPartition), errors.Is(err, kerr.UnknownTopicID):
		return fmt.Errorf("read %s: %w", kafka.ConsumerOffsetsTopic, err)
	case errors.As(err, &known):
		return err
	}
	return nil
}

// openCommit is a producer's open transaction in one partition of the offsets topic.
type openCommit struct {
	partition int32
	producer  int64
}

// commitWatch has the groups with offsets in open transactions.
type commitWatch struct {
	open  map[openCommit][]string
	quick int // responses in a row that came within commitsPause
}

// pauses counts a response, and reports whether the next one can wait.
func (w *commitWatch) pauses(waited time.Duration, records int) bool {
	w.quick++
	if waited > commitsPause {
		w.quick = 0
	}
	return w.quick > commitsSteady && records < commitsMany
}

// groups returns the groups whose offsets these records may have changed.
func (w *commitWatch) groups(fetches kgo.Fetches) []string {
	seen := map[string]bool{}
	fetches.EachRecord(func(r *kgo.Record) {
		txn := openCommit{r.Partition, r.ProducerID}
		switch group, is := committing(r); {
		case r.Attrs.IsControl():
			for _, group := range w.open[txn] {
				seen[group] = true
			}
			delete(w.open, txn)
		case !is:
		case !r.Attrs.IsTransactional():
			seen[group] = true
		case len(w.open) >= commitsOpenMax || len(w.open[txn]) >= commitsGroupsMax:
			seen[group] = true // there are too many to remember, so report it now; the periodic sync of all groups finds the commit
		case !slices.Contains(w.open[txn], group):
			w.open[txn] = append(w.open[txn], group)
		}
	})
	return slices.Sorted(maps.Keys(seen))
}

// committing returns the group if the record commits or deletes an offset.
func committing(r *kgo.Record) (string, bool) {
	if r.Attrs.IsControl() || len(r.Key) < 2 || r.Key[0] != 0 || r.Key[1] > 1 { // keys of version 0 and 1 are offset commits
		return "", false
	}
	var key kmsg.OffsetCommitKey
	if err := key.ReadFrom(r.Key); err != nil {
		return "", false
	}
	return key.Group, true
}
