package task

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/meta"
)

// sharesWriter writes the states of a share group on this cluster, as Here.Commit does with offsets.
type sharesWriter func(ctx context.Context, group string, list []offsetplan.Share, bounds Bounds) (written int, err error)

func (t *Tasks) sharesWriter(role meta.Role) sharesWriter {
	return func(ctx context.Context, group string, list []offsetplan.Share, bounds Bounds) (int, error) {
		s := leaders.Sync{Link: t.id, Group: group, Role: role, Shares: list}
		for _, one := range list {
			s.Bounds = append(s.Bounds, bounds[one.TopicPartition])
		}
		written, err := leaders.SyncShares(ctx, t.broker, s)
		if err == nil {
			t.notePlaced(group, topicsOfShares(list))
		}
		return written, err
	}
}

// placement is a share group that the sync has given a state on a topic.
type placement struct {
	group string
	topic kafka.TopicID
}

// placementsMax bounds them. One that is forgotten only makes a failback repeat jobs.
const placementsMax = 100_000

func (t *Tasks) notePlaced(group string, topics []string) {
	ids := t.broker.Metadata.Image().TopicIDs
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.placed == nil || len(t.placed) >= placementsMax {
		t.placed = map[placement]bool{}
	}
	for _, name := range topics {
		t.placed[placement{group, ids[name]}] = true
	}
}

// HasPlaced reports whether the sync has given a share group a state on a topic, since this broker runs the link. Workers that were here before
// that have begun at share.auto.offset.reset, and may have passed jobs that wait on the source (rule G4).
func (t *Tasks) HasPlaced(group, topic string) bool {
	id := t.broker.Metadata.Image().TopicIDs[topic]
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.placed[placement{group, id}]
}

// syncShares syncs share groups that match the filters.
func (o *Offsets) syncShares(ctx context.Context, src Source, r *round, groups []string, counts *OffsetCounts) (problems []GroupProblem, _ error) {
	for chunk := range slices.Chunk(groups, groupsAtOnce) {
		answers, err := src.Shares(ctx, chunk, r.sources)
		if err != nil {
			return problems, fmt.Errorf("read the state of the source cluster's share groups: %w", err)
		}
		view := o.own.view(ctx, r, chunk, leaders.UsesWithShares)
		if view.unread != nil {
			return problems, view.unread
		}
		matches, crosses := o.Matches(), o.crosses()
		written, failed := make([]int, len(chunk)), make([]*GroupProblem, len(chunk))
		var all sync.WaitGroup
		for i, g := range chunk {
			answer := answers[g]
			copies, ahead := offsetplan.CopyShares(answer.List, func(topic string) []offsetplan.Bound { return r.boundsOf(topic, answer.IDs[topic]) })
			switch {
			case !matches(g):
			case answer.Err != nil:
				problems = append(problems, GroupProblem{Problem: problemOf(g, answer.Err)})
			case crosses(g):
				problems = append(problems, crossing(g, topicsOfShares(copies)))
			case len(copies) == 0:
				o.heard().shares(r, g, nil, nil)
			default:
				o.heard().shares(r, g, answer.List, copies)
				name := offsetplan.GroupName(o.Prefix(), g)
				all.Go(func() {
					rest, err := view.spareShares(ctx, g, answer.List, copies)
					if err == nil && len(rest) > 0 {
						written[i], err = o.Shares(ctx, name, rest, r.bounds)
					}
					if err != nil {
						failed[i] = &GroupProblem{shareProblem(name, err), topicsOfShares(copies), isInUse(err)}
					}
				})
			}
			if ahead || r.unknown != nil {
				r.behind = append(r.behind, g)
			}
		}
		all.Wait()
		for i := range chunk {
			counts.Written += written[i]
			if failed[i] != nil {
				problems = append(problems, *failed[i])
			}
		}
	}
	return problems, nil
}

// boundsOf returns the partitions of the mirror of a source topic. One that was created again has other records, so it gets none.
func (r *round) boundsOf(source string, id kafka.TopicID) (list []offsetplan.Bound) {
	m := r.topics[r.mirror[source]]
	if !m.SourceID.IsZero() && m.SourceID != id {
		return nil
	}
	for p := range m.Partitions {
		if b, is := r.bounds[kafka.TopicPartition{Topic: m.Topic, Partition: p}]; is {
			list = append(list, b)
		}
	}
	return list
}

func topicsOfShares(list []offsetplan.Share) (topics []string) {
	for _, s := range list {
		topics = append(topics, s.Topic)
	}
	return slices.Compact(topics)
}

func shareProblem(group string, err error) mirror.Problem {
	if errors.Is(err, kafka.GroupIDNotFound) {
		return mirror.Problem{Code: string(mirror.ConsumerGroupInUse), Text: fmt.Sprintf("group %s is a share group on the source, but of another "+
			"kind on this cluster, so it is not synced. Delete it on this cluster", group)}
	}
	return problemOf(group, err)
}

// sharesEvery is how often the state topic of a source with share groups is read.
const sharesEvery = 300 * time.Millisecond

// followShares is followCommits for share groups. It sends no request until a periodic run has found one.
func (t *Tasks) followShares(ctx context.Context, found *committed) {
	told := false
	for wait := lookEvery; ctx.Err() == nil; backoff.Sleep(ctx, wait) {
		src, err := t.link.KnownSource()
		if err != nil || !t.offsetConditions().Runs() || len(src.Listed(source.ShareKind)) == 0 {
			wait = lookEvery
			continue
		}
		groups, err := src.ChangedShares(ctx)
		t.rest.followed(err)
		if len(groups) > 0 {
			found.add(groups)
		}
		wait = min(2*wait, retryMax)
		if err == nil {
			wait = sharesEvery
		} else if !told && kafka.CodeOf(err) == kafka.TopicAuthorizationFailed {
			told = true
			t.broker.Logger.Info("cannot read the state topic of the source's share groups. Only their start offsets are synced, and periodically",
				"link", t.name, "every", t.link.Settings().Offsets.Period, "hint", "grant READ on "+kafka.ShareStateTopic+" to the link's user")
		}
	}
}
