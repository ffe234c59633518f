package writer

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// After a switch, hawser's copy of a topic has only the newer records. So the verification of a pair leaves that copy out, and reads both Kafkas.

// A standby gets catchUpLooks times catchUpPause to reach the end that the live Kafka had when the verification began.
const (
	catchUpLooks = 60
	catchUpPause = 250 * time.Millisecond
)

// openPair connects to a partition on both Kafkas. The caller closes the comparison.
func (l *Leader) openPair(ctx context.Context, live source.Target, id kafka.PartitionID) (*pairComparison, error) {
	img := l.Broker.Metadata.Image()
	m, topic, rec := img.Mirrors[id.Topic], img.Topics[id.Topic], img.Pushes[meta.PushID(l.Link, id.Topic)]
	if m == nil || topic == nil || rec == nil || rec.Target.ID.IsZero() {
		return nil, errors.New("the standby has no copy of the topic yet")
	}
	onStandby, err := l.remote(ctx, logins.Login{}, rec.Target, id.Partition)
	if err != nil {
		return nil, err
	}
	onLive, err := live.Partition(ctx, kafka.TopicPartition{Topic: m.SourceTopic, Partition: id.Partition}, m.SourceTopicID, true)
	if err != nil {
		onStandby.Close()
		return nil, err
	}
	return &pairComparison{live: pairSide{remote: onLive}, standby: pairSide{remote: onStandby}, mirror: stored.NewMirror(m, topic),
		show: func(compare.Verified) {}, kept: keptIn(m.OnlyOnSource, m.OnlyOnTarget, id.Partition),
		isTable: configplan.Compacts(topic.Configs[configplan.CleanupPolicy])}, nil
}

func (c *pairComparison) close() {
	c.live.remote.Close()
	c.standby.remote.Close()
}

// VerifyPair compares the committed records of a partition on both Kafkas of a pair. In the result, Here is the standby, and There the live Kafka.
// show gets the progress. All verifications of the link together read at most rate bytes a second from the live Kafka, if that is positive.
func (l *Leader) VerifyPair(ctx context.Context, live source.Client, id kafka.PartitionID, rate func() int64,
	show func(compare.Verified)) (compare.Verified, error) {
	c, err := l.openPair(ctx, live, id)
	if err != nil {
		return compare.Verified{}, err
	}
	defer c.close()
	c.show = show
	c.live.afterRead = func(bytes int) error { return l.verified.await(ctx, l.Broker.Now(), bytes, rate()) }
	if err := c.findEnd(ctx); err != nil {
		return compare.Verified{}, err
	}
	c.from = max(c.live.Start, c.standby.Start)
	if c.standby.Start > c.live.Start {
		needed, err := firstNeeded(ctx, live, kafka.TopicPartition{Topic: c.mirror.Rec.SourceTopic, Partition: id.Partition}, c.mirror, l.Broker.Now())
		if err != nil {
			return compare.Verified{}, err
		}
		if needed != kafka.NoOffset {
			c.from = min(c.from, max(needed, c.live.Start))
		}
	}
	return c.run()
}

// firstNeeded returns the first offset of the live Kafka that the standby may not have deleted yet, or NoOffset if it may begin anywhere. Each Kafka
// applies the retention at its own times, and a limit in bytes says nothing about a single record.
func firstNeeded(ctx context.Context, live source.Client, tp kafka.TopicPartition, m stored.Mirror, now time.Time) (kafka.Offset, error) {
	keeps := moveplan.RetentionOf(m.Topic.Configs)
	start, err := settings.ParseStart(m.Rec.StartSpec)
	switch beginsLater := err == nil && start != settings.StartEarliest; {
	case beginsLater, keeps.Bytes >= 0, loss.Purges(tp.Topic):
		return kafka.NoOffset, nil
	case keeps.Ms < 0 || keeps.Ms >= now.UnixMilli():
		return 0, nil
	}
	return live.ListOffset(ctx, tp, now.UnixMilli()-keeps.Ms)
}

// pairSide is a partition of one Kafka, with its last known bounds.
type pairSide struct {
	pushplan.Bounds
	remote source.Partition
	// afterRead gets the size of each page. It can be nil.
	afterRead func(bytes int) error
}

// readPace spreads the reads of several goroutines over time. Old records come from the disks of a Kafka, which its applications need too.
type readPace struct {
	mu   sync.Mutex // guards next
	next time.Time  // when all reads so far are paid for
}

func (p *readPace) await(ctx context.Context, now time.Time, bytes int, perSecond int64) error {
	if perSecond <= 0 {
		return nil
	}
	p.mu.Lock()
	if earliest := now.Add(-time.Second); p.next.Before(earliest) { // the time of the read itself counts
		p.next = earliest
	}
	p.next = p.next.Add(time.Duration(float64(bytes) / float64(perSecond) * float64(time.Second)))
	wait := p.next.Sub(now)
	p.mu.Unlock()
	if wait > 0 && !backoff.Sleep(ctx, wait) {
		return ctx.Err()
	}
	return nil
}

func (s *pairSide) look() (err error) {
	s.Bounds, err = s.remote.Bounds()
	return err
}

// pairComparison is the verification of one partition.
type pairComparison struct {
	live, standby pairSide
	mirror        stored.Mirror
	kept          keptRecords
	isTable       bool
	show          func(compare.Verified)

	from, to kafka.Offset
	// expired is the highest log start that a Kafka has reached during the comparison. A difference below it does not count.
	expired kafka.Offset
}

// findEnd asks the standby first. Otherwise, it could have records that the live Kafka did not have yet when it was asked.
func (c *pairComparison) findEnd(ctx context.Context) error {
	if err := cmp.Or(c.standby.look(), c.live.look()); err != nil {
		return err
	}
	c.to = max(c.standby.Stable, c.live.Stable)
	for looks := 0; c.standby.Stable < c.to && looks < catchUpLooks; looks++ {
		if !backoff.Sleep(ctx, catchUpPause) {
			return ctx.Err()
		}
		if err := c.standby.look(); err != nil {
			return err
		}
	}
	return nil
}

// records returns a range of one side. Offsets outside of its log count as having no record.
func (c *pairComparison) records(s *pairSide, from, to kafka.Offset) compare.Range {
	isFiller := func(_ batch.Batch, record batch.Record) bool { return c.isTable && record.Key == nil }
	return compare.Range{From: from, To: to, Restamped: restamped, Filler: isFiller, Read: func(at kafka.Offset) (compare.Page, error) {
		if at >= s.Stable {
			return compare.Page{Next: to}, nil
		}
		page, err := theirs(s.remote, s.Start, from, to).Read(at)
		if kafka.CodeOf(err) == kafka.OffsetOutOfRange && s.look() == nil && at < s.Start {
			c.expired = max(c.expired, s.Start)
			return compare.Page{Next: s.Start}, nil
		}
		if s == &c.standby && at < c.to {
			c.show(c.result(compare.Agreement{Ours: at}))
		}
		if err == nil && s.afterRead != nil {
			err = s.afterRead(bytesOf(page))
		}
		return page, err
	}}
}

func (c *pairComparison) run() (compare.Verified, error) {
	c.to = max(c.from, c.to)
	v := compare.Visible{Ours: c.records(&c.live, c.from, c.to), Theirs: c.records(&c.standby, c.from, c.to),
		Accept: func(kind compare.Mismatch, at kafka.Offset) bool { return at < c.expired || c.kept.explains(kind, at) }}
	if c.isTable {
		v.Keys = &compare.Keys{}
	}
	found, err := v.Run()
	if err != nil || found.Mismatch != 0 || !c.isTable {
		return c.result(found), err
	}
	if err := cmp.Or(c.live.look(), c.standby.look()); err != nil { // both cleaners can have used later records
		return c.result(found), err
	}
	err = errors.Join(v.Keys.ReadLater(compare.OnlyTheirs, c.records(&c.live, c.to, c.live.Stable)),
		v.Keys.ReadLater(compare.OnlyOurs, c.records(&c.standby, c.to, c.standby.Stable)))
	if kind, first, n := v.Keys.Unexplained(c.expired); n > 0 {
		found.Mismatch, found.Theirs, found.Accepted = kind, first, found.Accepted-n
	}
	return c.result(found), err
}

func (c *pairComparison) result(found compare.Agreement) compare.Verified {
	read := compare.Range{From: c.from, To: c.to}
	return compare.Verified{Agreement: found, HereRead: read, ThereRead: read, Here: compare.Range{From: c.standby.Start, To: c.to},
		There: compare.Range{From: c.live.Start, To: c.to}}
}
