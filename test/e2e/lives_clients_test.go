//go:build e2e

package e2e

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
)

// sessions is a process that runs the consumers of all lives. testdata/clients/Sessions.java describes its lines.
type sessions struct {
	name    string
	in      io.Writer
	last    atomic.Int64
	answers sync.Map // of channels, by the ID of a session
}

func startSessions(t *testing.T, name string, cmd *exec.Cmd) *sessions {
	in, err := cmd.StdinPipe()
	fatal(t, err)
	out, err := cmd.StdoutPipe()
	fatal(t, err)
	_, err = startProcess(cmd, filepath.Join(t.TempDir(), "log"))
	fatal(t, err)
	s := &sessions{name: name, in: in}
	go func() {
		lines := bufio.NewScanner(out)
		lines.Buffer(nil, 16<<20)
		for lines.Scan() {
			id, text, _ := strings.Cut(lines.Text(), " ")
			if answer, waits := s.answers.LoadAndDelete(id); waits {
				answer.(chan string) <- text
			}
		}
	}()
	return s
}

// session is one consumer.
type session struct {
	*sessions
	id, group string
	answer    chan string
}

// untilTold is the number of records for a consumer that reads until it is told to leave.
const untilTold = -1

func (s *sessions) start(bootstrap, group string, topics []string, most int) *session {
	one := &session{s, fmt.Sprint(s.last.Add(1)), group, make(chan string, 2)}
	s.answers.Store(one.id, one.answer)
	one.tell(bootstrap, group, strings.Join(topics, ","), most, int(lifePatience.Seconds()))
	return one
}

func (s *session) tell(words ...any) {
	if _, err := fmt.Fprintln(s.in, append([]any{s.id}, words...)...); err != nil {
		s.answer <- err.Error()
	}
}

// values waits until the consumer has left, and returns what it has read.
func (s *session) values() ([]string, error) {
	select {
	case text := <-s.answer:
		if values, ok := strings.CutPrefix(text, "ok"); ok {
			return strings.Fields(values), nil
		}
		return nil, fmt.Errorf("group %s has %s", s.group, text)
	case <-time.After(2 * lifePatience):
		return nil, fmt.Errorf("group %s hangs", s.group)
	}
}

// group returns the name that the applications with a kind of consumer use at a place.
func (l *life) group(at *place, c *sessions) string { return at.groupPrefix + l.name + c.name }

// startGroups makes the groups begin at the start of a new partition.
func (l *life) startGroups(topic string, p int32) {
	var start kadm.Offsets
	start.AddOffset(l.live.topicPrefix+topic, p, 0, -1)
	for _, c := range l.committing() {
		if _, has := l.positions(l.live, l.group(l.live, c))[fmt.Sprint(topic, "-", p)]; has {
			continue
		}
		eventually.Within(l.t, lifePatience, "the group has an offset", func() (bool, error) {
			err := kadm.NewClient(l.live.client).CommitAllOffsets(l.t.Context(), l.group(l.live, c), start)
			return err == nil, err
		})
	}
}

// read lets each group read about so many records on the live side.
func (l *life) read(most int) {
	var running []*session
	for _, c := range l.consumers {
		running = append(running, c.start(l.live.address, l.group(l.live, c), l.live.names(l.topics()...), most))
	}
	if l.newGroups {
		l.work(most)
		l.stream(most)
	}
	for _, s := range running {
		values, err := s.values()
		fatal(l.t, err)
		l.note("group %s reads %d records on %s, and is at %v", s.name, len(values), l.live.name, l.positions(l.live, s.group))
		for _, id := range values {
			l.ledger.read[s.name+" "+id] = true
		}
	}
}

// positions returns the committed offsets of a group, by partition.
func (l *life) positions(at *place, group string) map[string]int64 {
	all := map[string]int64{}
	eventually.Within(l.t, lifePatience, "the offsets of a group are known", func() (bool, error) {
		offsets, err := kadm.NewClient(at.client).FetchOffsets(l.t.Context(), group)
		offsets.Each(func(o kadm.OffsetResponse) {
			all[fmt.Sprint(strings.TrimPrefix(o.Topic, at.topicPrefix), "-", o.Partition)] = o.At
		})
		return err == nil || errors.Is(err, kerr.GroupIDNotFound), err
	})
	return all
}

// lifeProducers are the producers of a life on one cluster.
type lifeProducers struct {
	*life
	idempotent, transactional *kgo.Client
}

func (l *life) producers() lifeProducers {
	patient := kgo.RetryTimeout(lifePatience)
	return lifeProducers{l, producerFor(l.t, l.live.address, patient), producerFor(l.t, l.live.address, patient, kgo.TransactionalID(l.name+"bank"))}
}

func (p lifeProducers) close() {
	p.idempotent.Close()
	p.transactional.Close()
}

// round writes to each topic. Most rounds leave some partitions quiet.
func (p lifeProducers) round(ctx context.Context, n int) error {
	entries := []*entry{{topic: p.plain, partition: int32(n) % p.partitions}, {topic: p.plain}, {topic: p.keyed, key: fmt.Sprint("rare-", n%97)},
		{topic: p.keyed, key: fmt.Sprint("hot-", n%3), tombstone: n%5 == 0}}
	if err := p.idempotent.ProduceSync(ctx, p.ledger.add(p.live.topicPrefix, p.live == p.home, entries...)...).FirstErr(); err != nil {
		return err
	}
	for _, e := range entries {
		e.acknowledged = true
	}
	return p.transfer(ctx, n%4 != 0, func() {})
}

// transfer is one transaction. It calls open before its end.
func (p lifeProducers) transfer(ctx context.Context, commits bool, open func()) error {
	credit := &entry{topic: p.credits, aborted: !commits}
	debit := &entry{topic: p.debits, aborted: !commits, partner: credit}
	if err := p.transactional.BeginTransaction(); err != nil {
		return err
	}
	if err := p.transactional.ProduceSync(ctx, p.ledger.add(p.live.topicPrefix, p.live == p.home, debit, credit)...).FirstErr(); err != nil {
		return err
	}
	open()
	if err := p.transactional.EndTransaction(ctx, kgo.TransactionEndTry(commits)); err != nil {
		return err
	}
	debit.acknowledged, credit.acknowledged = commits, commits
	return nil
}

// write expects the live side to accept records.
func (l *life) write() {
	p, from, first := l.producers(), len(l.ledger.entries), l.random.IntN(1000)
	defer p.close()
	defer time.AfterFunc(lifePatience, p.close).Stop() // a context does not end the retries of an idempotent producer
	for n := range 1 + l.random.IntN(4) {
		if err := p.round(l.t.Context(), first+n); err != nil {
			l.t.Fatalf("%s does not accept writes: %v", l.live.name, err)
		}
	}
	l.note("%s gets r%d to r%d", l.live.name, from, len(l.ledger.entries)-1)
}

// inTransaction does something while a transaction is open, which then commits.
func (l *life) inTransaction(do func()) {
	p := l.producers()
	defer p.close()
	fatal(l.t, p.transfer(l.t.Context(), true, func() {
		l.moment()
		do()
	}))
	l.note("%s commits up to r%d", l.live.name, len(l.ledger.entries)-1)
}

// maybeBusy does something, in every second case while the producers run. They have the ledger to themselves, and crash in the end.
func (l *life) maybeBusy(do func()) {
	if l.chance(2) {
		do()
		return
	}
	l.write()
	p, first, done := l.producers(), l.random.IntN(1000), make(chan struct{})
	ctx, stop := context.WithCancel(l.t.Context())
	defer stop()
	l.note("producers run on %s", l.live.name)
	go func() {
		defer close(done)
		// They stop by themselves, because a copy on a busy machine may never catch up with them.
		for n := 0; n < 40 && p.round(ctx, first+n) == nil && ctx.Err() == nil; n++ {
			backoff.Sleep(ctx, time.Duration(n)*20*time.Millisecond)
		}
	}()
	l.moment()
	do()
	stop()
	p.close()
	<-done
	l.note("the producers crash after r%d", len(l.ledger.entries)-1)
	l.until("the next producer aborts the open transaction", func() bool {
		next := l.producers()
		defer next.close()
		_, _, err := next.transactional.ProducerID(l.t.Context())
		return err == nil
	})
}

// snapshot returns the committed records of topics.
func (l *life) snapshot(at *place, topics ...string) (all lifeRecords) {
	l.t.Helper()
	topics = at.names(topics...)
	eventually.Within(l.t, lifePatience, at.name+" can be read", func() (bool, error) {
		starts, err := kadm.NewClient(at.client).ListStartOffsets(l.t.Context(), topics...)
		all, err = nil, cmp.Or(err, starts.Error())
		for _, topic := range topics {
			for p := int32(0); int(p) < len(starts[topic]) && err == nil; p++ {
				var records []*kgo.Record
				records, err = fetchAll(l.t.Context(), at.client, topic, p, starts[topic][p].Offset)
				all = append(all, records...)
			}
		}
		return err == nil, err
	})
	for _, r := range all {
		r.Topic = strings.TrimPrefix(r.Topic, at.topicPrefix)
	}
	return all
}

func isQuarantine(topic string) bool { return strings.HasPrefix(topic, "hawser.cut.") }

// fetchAll reads a partition to its end. A consumer cannot tell when it has passed a last batch without records.
func fetchAll(ctx context.Context, client *kgo.Client, topic string, p int32, at int64) (records []*kgo.Record, _ error) {
	broker, id, _, err := leader(ctx, client, topic, p)
	if err != nil {
		return nil, err
	}
	for {
		rq, part, isolation := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition(), kgo.ReadUncommitted()
		if !isQuarantine(topic) { // that can lack the marker of a transaction
			rq.IsolationLevel, isolation = 1, kgo.ReadCommitted()
		}
		part.Partition, part.FetchOffset, part.PartitionMaxBytes = p, at, 1<<20
		rq.Topics = []kmsg.FetchRequestTopic{{Topic: topic, TopicID: id, Partitions: []kmsg.FetchRequestTopicPartition{part}}}
		rs, err := rq.RequestWith(ctx, client.Broker(int(broker)))
		if err != nil || len(rs.Topics) == 0 {
			return nil, cmp.Or(err, io.ErrUnexpectedEOF)
		}
		got, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: at, IsolationLevel: isolation, Topic: topic, Partition: p},
			&rs.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
		records = append(records, got.Records...)
		if got.Err != nil || next >= got.HighWatermark {
			return records, got.Err
		}
		if next == at {
			return nil, fmt.Errorf("%s-%d has nothing at offset %d. It is stable up to %d of %d", topic, p, at, got.LastStableOffset, got.HighWatermark)
		}
		at = next
	}
}
