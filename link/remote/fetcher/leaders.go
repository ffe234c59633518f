package fetcher

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/fetchplan"
)

const (
	// patience is how many times in a row a temporary state (no leader, old metadata) is seen before it is shown as a fault.
	patience = 5
	// missingWait is the longest wait between lookups of a topic that is missing or has another id.
	missingWait = 2 * time.Second
	// manyTopics is the number of topics above which the periodic lookup uses RecentLeaders.
	manyTopics = 100
)

// findLeaders looks up leaders: for partitions without a loop as soon as they are due, and for all partitions every
// metadata.max.age.ms.
func (p *Pool) findLeaders() {
	every := p.cfg.Load().MetadataAge
	age := time.NewTicker(every)
	defer age.Stop()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		refresh := false
		select {
		case <-p.ctx.Done():
			return
		case <-age.C:
			refresh = true
			p.checks.tidy(time.Now().Add(-checkIdle))
			p.tidyLanes(lingerTime)
			p.watch(time.Now())
		case <-p.wake:
		case <-timer.C:
		}
		if now := p.cfg.Load().MetadataAge; now != every {
			every = now
			age.Reset(every)
		}
		due, next := p.due(time.Now())
		if len(due) > 0 || refresh {
			p.lookUp(due, refresh)
		}
		if next > 0 {
			timer.Reset(next)
		}
	}
}

// due returns the waiting partitions that can be tried now, by topic, and how long the next one must wait (0 for none).
func (p *Pool) due(now time.Time) (map[string][]*part, time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	due := make(map[string][]*part)
	var next time.Duration
	p.lost = slices.DeleteFunc(p.lost, func(q *part) bool {
		if q.ctx.Err() != nil {
			return true
		}
		if wait := q.notBefore.Sub(now); wait > 0 {
			if next == 0 || wait < next {
				next = wait
			}
			return false
		}
		due[q.Source.Topic] = append(due[q.Source.Topic], q)
		return true
	})
	return due, next
}

// lookUp requests the leaders of the topics of due partitions, or of all topics.
func (p *Pool) lookUp(due map[string][]*part, all bool) {
	topics := make(map[string][]*part, len(due))
	for topic := range due {
		topics[topic] = nil
	}
	if all {
		p.mu.Lock()
		for _, q := range p.parts {
			topics[q.Source.Topic] = append(topics[q.Source.Topic], q)
		}
		p.mu.Unlock()
	}
	slots := make(chan struct{}, leadersAtOnce)
	var wg sync.WaitGroup
	for topic, held := range topics {
		if len(topics) > manyTopics && len(due[topic]) == 0 {
			leaders, listed := p.src.RecentLeaders(topic, p.cfg.Load().MetadataAge*2/3)
			if listed && sameLeaders(held, leaders) {
				continue
			}
		}
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			leaders, err := p.src.Leaders(p.ctx, topic, true)
			for _, q := range due[topic] {
				p.resolve(q, leaders, err)
			}
			if err == nil {
				hintAll(held, leaders)
			}
		})
	}
	wg.Wait()
}

func sameLeaders(held []*part, leaders Leaders) bool {
	return !slices.ContainsFunc(held, func(q *part) bool {
		known := q.leader.Load()
		return known == nil || int(q.Source.Partition) >= len(leaders.List) || *known != leaders.List[q.Source.Partition]
	})
}

// hintAll tells the owners of partitions that their leader has changed.
func hintAll(held []*part, leaders Leaders) {
	for _, q := range held {
		if int(q.Source.Partition) >= len(leaders.List) {
			continue // its next fetch finds that out too
		}
		newest := leaders.List[q.Source.Partition]
		if known := q.leader.Load(); known != nil && newest.Broker >= 0 && newest.Epoch >= known.Epoch && newest != *known {
			q.hint.Store(&newest)
			q.pool.changes.Add(1)
			if l := q.line.Load(); l != nil && newest.Broker != known.Broker {
				l.release()
			}
		}
	}
}

// resolve passes a partition to the loop of its leader. If that is impossible, it keeps the partition and shows the
// reason.
func (p *Pool) resolve(q *part, leaders Leaders, err error) {
	if q.ctx.Err() != nil {
		return
	}
	leader, fault, err := q.choose(leaders, err)
	switch {
	case err == nil:
		q.take(leader, leaders.TopicID)
		p.place(q)
		return
	case fault == fetchplan.NoFault:
		q.wait(p.cfg.Load().Backoff)
	default:
		most := p.cfg.Load().Backoff
		if fault == fetchplan.TopicMissing || fault == fetchplan.TopicIDChanged || fault == fetchplan.SourceAuth || fault == fetchplan.PartitionsFewer {
			most = max(most, missingWait)
		}
		q.fail(fault, err, most)
	}
	p.lose(q)
}

// choose checks the metadata of the partition. An error without a fault is temporary.
func (q *part) choose(leaders Leaders, err error) (Leader, fetchplan.Fault, error) {
	if err != nil {
		return Leader{}, faultOf(err), err
	}
	if !q.SourceID.IsZero() && !leaders.TopicID.IsZero() && q.SourceID != leaders.TopicID {
		return Leader{}, fetchplan.TopicIDChanged, fmt.Errorf("source topic '%s' was deleted and created again: its id was %s and is now %s. Fail over "+
			"the mirror topic, or delete it and create it again, unless the link protects: that mirrors the new topic by itself",
			q.Source.Topic, q.SourceID, leaders.TopicID)
	}
	if int(q.Source.Partition) >= len(leaders.List) {
		return Leader{}, fetchplan.PartitionsFewer, fmt.Errorf("source topic '%s' has %d partitions, and partition %d no longer exists", q.Source.Topic,
			len(leaders.List), q.Source.Partition)
	}
	leader := leaders.List[q.Source.Partition]
	if leader.Broker < 0 {
		return leader, q.patient(fetchplan.SourceUnreachable), kafka.Errorf(kafka.LeaderNotAvailable,
			"partition %s currently has no leader on the source cluster", q.Source)
	}
	if known := q.leader.Load(); known != nil && leader.Epoch < known.Epoch {
		q.backwards++
		err := fmt.Errorf("source partition %s was in leader epoch %d and now is in %d", q.Source, known.Epoch, leader.Epoch)
		if q.backwards > patience && leader.Epoch >= q.proven {
			return leader, fetchplan.NoFault, nil // the source never answered with the higher epoch, so that metadata was wrong
		}
		if q.backwards > patience {
			return leader, fetchplan.EpochWentBack, err
		}
		return leader, fetchplan.NoFault, err
	}
	return leader, fetchplan.NoFault, nil
}

func (q *part) patient(fault fetchplan.Fault) fetchplan.Fault {
	if q.tries < patience {
		return fetchplan.NoFault
	}
	return fault
}

// take sets the leader. After a change of the broker or epoch, the last batch must be compared.
func (q *part) take(leader Leader, id kafka.TopicID) {
	if known := q.leader.Load(); known == nil || *known != leader {
		q.unproven.Store(true) // first, so that uncompared never sees the new leader with the old proof
		q.leader.Store(&leader)
		q.aligned, q.quiet = false, 0
	}
	if !id.IsZero() {
		q.topicID = id
	}
	q.hint.Store(nil)
}
