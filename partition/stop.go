package partition

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
)

// fingerprintsBytes limits the size of the fingerprints in the stop points of one topic, and fingerprintBytes is the size of one. All entries of a
// topic are in one record of at most 1.5 MiB (rule M2).
const (
	fingerprintsBytes = 512 << 10
	fingerprintBytes  = 64
)

// StopMirrors stops mirroring on all partitions of the topics and makes them writable (rule D1). It stops appends, syncs, and stores
// stop points, raised epochs (rule E1) and roles in as few transactions as possible. Then it aborts open transactions, syncs again,
// and accepts writes. Partitions that are read-only for a reversal become writable without a stop point. The call can be repeated,
// and keeps what is already stored. link is the id in the stop points. If a partition cannot be stopped because its disk failed, the
// others are still stopped, and the error names each failed one.
func (o *Owner) StopMirrors(ctx context.Context, topics []kafka.TopicID, link string) error {
	wanted := map[kafka.TopicID]bool{}
	for _, t := range topics {
		wanted[t] = true
	}
	list := o.all(wanted)
	// Each partition draws a random number for its epoch. A fixed order makes simulated schedules repeatable.
	slices.SortFunc(list, func(a, b *Partition) int {
		return cmp.Or(bytes.Compare(a.id.Topic[:], b.id.Topic[:]), cmp.Compare(a.id.Partition, b.id.Partition))
	})
	partitions := map[kafka.TopicID]int{}
	for _, p := range list {
		partitions[p.id.Topic]++
	}
	rules := o.gapRules()
	transitions := make([]*transition, 0, len(list))
	for _, p := range list {
		fingerprints := min(recentMax, max(4, fingerprintsBytes/fingerprintBytes/max(o.size(p.id.Topic), 1)))
		transitions = append(transitions, p.stopTransition(link, fingerprints, rules[p.id.Topic]))
	}
	var missing []error
	for _, t := range topics {
		switch all := o.size(t); {
		case o.cfg.Life != 0: // other brokers stop the rest, and the caller checks that none is left
		case partitions[t] == 0:
			missing = append(missing, kafka.Errorf(kafka.UnknownTopicID, "The topic with id %s has no mirror partitions on this broker.", t))
		case partitions[t] < all:
			missing = append(missing, kafka.Errorf(kafka.NotLeaderForPartition, "Only %d of the %d partitions of the topic with id %s are open on "+
				"this broker. The others are still mirroring.", partitions[t], all, t))
		}
	}
	return errors.Join(append(missing, o.carryOut(ctx, transitions))...)
}

// neededLineage leaves out the round trips from a source and back of which the log has no records, because each drill makes one. Other stops
// stay: their source may still ask about them (rule R1).
func neededLineage(all []meta.Lineage, start kafka.Offset) (needed []meta.Lineage) {
	for _, l := range all {
		n := len(needed)
		returnsTo := func(i int) bool {
			return i >= 0 && l.Epoch == kafka.NoEpoch && needed[i].Epoch == l.Epoch && needed[i].Cluster == l.Cluster
		}
		switch {
		case returnsTo(n - 1):
		case returnsTo(n-2) && (l.Start <= start || l.Start == needed[n-1].Start):
			needed = needed[:n-1]
		default:
			needed = append(needed, l)
		}
	}
	return needed
}

// stopTransition returns the transition that stops one mirror partition, with at most this many of its last batches in the stop point.
func (p *Partition) stopTransition(link string, fingerprints int, rule GapRule) *transition {
	var stop meta.StopPoint
	var start, shown kafka.Offset
	random := p.owner.cfg.Random()
	w := &transition{p: p, stops: true, prepare: func() (err error) {
		entry := p.Entry()
		if entry.Role == meta.RoleOpen && !plant.On("stop-recomputed") {
			return errNothingToDo // the stored stop point stays; its markers were written before the partition accepted writes
		}
		start = p.Offsets().LogStart
		if entry.Frozen == nil {
			stop, err = p.stopPoint(link, fingerprints, rule)
			shown = p.shownAtStop(stop.Offset)
		}
		return err
	}}
	w.mutate = func(now meta.Partition) (meta.Partition, error) {
		if now.Role == meta.RoleOpen && !plant.On("stop-recomputed") {
			return now, errNothingToDo
		}
		if now.Frozen != nil {
			// A restore that was canceled before it truncated: the log is not a prefix of the other cluster's log, so it gets no
			// stop point (rule T4).
			return thawed(now), nil
		}
		now.Role = meta.RoleOpen
		now.Generation++
		now.Epoch = jumpEpoch(max(now.Epoch, stop.Epoch), random)
		now.Stop, now.Replacing, now.ShownStart = &stop, nil, shown
		now.PurgedTo = 0
		now.Lineage = append(neededLineage(now.Lineage, start), meta.Lineage{Start: stop.Offset, Epoch: now.Epoch, Cluster: p.owner.cfg.ClusterID})
		return now, nil
	}
	return w
}

// stopPoint describes where mirroring stops. Appends must have stopped, and everything must be synced.
func (p *Partition) stopPoint(link string, fingerprints int, rule GapRule) (meta.StopPoint, error) {
	away := p.away()
	gap := p.gapSize(away, rule)
	p.mu.Lock()
	defer p.mu.Unlock()
	stop := meta.StopPoint{Offset: p.end(), Epoch: p.log.LastEpoch(), Link: link, AwayMs: away.Milliseconds(), Marked: rule.Marked}
	if gap > 0 {
		stop.GapEnd = stop.Offset + kafka.Offset(gap)
	}
	if commits := p.owner.cfg.Commits; commits != nil {
		stop.Commits = commits(p.id)
	}
	var err error
	var known bool
	stop.LastBatches, known = p.derived.fingerprints(fingerprints, p.log.StartOffset())
	if !known {
		stop.LastBatches, err = p.lastBatches(fingerprints)
	}
	// Batches that compaction may have rewritten prove nothing (rule T5).
	cleaned := p.log.CleanedTo()
	stop.LastBatches = slices.DeleteFunc(stop.LastBatches, func(m meta.Fingerprint) bool { return m.Base < cleaned })
	return stop, err
}

// away returns for how long the mirror has not had all records of its source, 0 if unknown.
func (p *Partition) away() time.Duration {
	caughtUp := p.owner.cfg.CaughtUp
	if caughtUp == nil {
		return 0
	}
	if at := caughtUp(p.id); !at.IsZero() {
		return max(p.now().Sub(at), 0)
	}
	return 0
}

// lastBatches reads the headers of the last n batches. It searches backwards in growing steps, so that it does not read a long log
// completely.
func (p *Partition) lastBatches(n int) ([]meta.Fingerprint, error) {
	start, end := p.log.StartOffset(), p.log.EndOffset()
	for back := kafka.Offset(n); ; back *= 16 {
		from := max(start, end-back)
		var found []meta.Fingerprint
		if from < end {
			err := p.log.Scan(from, true, func(b batch.Batch) error {
				found = append(found, meta.Fingerprint{Base: b.BaseOffset(), Epoch: b.LeaderEpoch(), CRC: b.CRC()})
				return nil
			})
			if err != nil {
				return nil, p.storageError("read the last batches", err)
			}
		}
		if len(found) >= n || from == start || back > 1<<20 {
			return slices.Clone(found[max(0, len(found)-n):]), nil
		}
	}
}
