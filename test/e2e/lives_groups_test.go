//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/eventually"
)

// The share group and the streams group of a life. They send the requests themselves, because a JVM for each read would cost more than the life.
const workers, streamers = "workers", "streamers"

// committing lists the applications whose groups commit offsets.
func (l *life) committing() []*sessions {
	if !l.newGroups {
		return l.consumers
	}
	return append(slices.Clip(l.consumers), &sessions{name: streamers})
}

// startWorkers gives the share group a position on each topic. It gets none on partitions that are added later, and would start at their end.
func (l *life) startWorkers() {
	if !l.newGroups {
		return
	}
	configureGroup(l.t, l.home.client, l.name+workers, "share.isolation.level", "read_committed")
	for _, topic := range l.topics() {
		setShareStarts(l.t, l.home.client, l.name+workers, topic, make([]int64, l.width(topic))...)
	}
}

// lastRecords returns the last record of each partition.
func (l *life) lastRecords() (last []*kgo.Record) {
	for _, r := range l.snapshot(l.live, l.topics()...) {
		if n := len(last) - 1; n >= 0 && last[n].Topic == r.Topic && last[n].Partition == r.Partition {
			last = last[:n]
		}
		last = append(last, r)
	}
	return last
}

// work lets the share group finish all records, or every second one of its next fetch.
func (l *life) work(most int) {
	group, all := l.live.groupPrefix+l.name+workers, most == math.MaxInt32
	for _, last := range l.lastRecords() {
		topic := l.live.topicPrefix + last.Topic
		done := func() bool { // Kafka stores a higher start offset only with the next acknowledgement
			at, has := shareStarts(l.t, l.live.client, group, topic)[last.Partition]
			return has && (at.lag == 0 || at.start > last.Offset)
		}
		eventually.Within(l.t, lifePatience, "the share group works", func() (bool, any) {
			if done() {
				return true, nil
			}
			ctx, cancel := context.WithTimeout(l.t.Context(), time.Minute)
			defer cancel()
			fetches := 0
			_, err := takeJobs(ctx, l.live.address, group, topic, last.Partition, func(r *kgo.Record) bool {
				// After a few attempts, the broker would give a record up.
				finish := all || r.Offset%2 == 1 || l.ledger.read["tried "+recordID(r)]
				l.ledger.read["tried "+recordID(r)] = true
				l.ledger.read[workers+" "+recordID(r)] = finish || l.ledger.read[workers+" "+recordID(r)]
				return finish
			}, func(got []*kgo.Record) bool {
				fetches++
				return fetches > 10 || len(got) > 0 && (!all || got[len(got)-1].Offset >= last.Offset)
			})
			return err == nil && (!all || done()), []any{err, recordPlace(last), shareStarts(l.t, l.live.client, group, topic)}
		})
	}
	l.note("the share group is at %v of the plain topic on %s", shareStarts(l.t, l.live.client, group, l.live.topicPrefix+l.plain), l.live.name)
}

// stream lets a member of the streams group read about so many records, and commit.
func (l *life) stream(most int) {
	group := l.live.groupPrefix + l.name + streamers
	at, next := l.positions(l.live, group), map[string]*kgo.Record{}
	for _, r := range l.snapshot(l.live, l.topics()...) {
		partition := fmt.Sprint(r.Topic, "-", r.Partition)
		if offset, has := at[partition]; has && r.Offset >= offset && most > 0 {
			l.ledger.read[streamers+" "+recordID(r)], next[partition], most = true, r, most-1
		}
	}
	eventually.Within(l.t, lifePatience, "the streams group commits", func() (bool, error) {
		s, err := joinStreamsGroup(l.t.Context(), l.live.client, group, "member", l.live.names(l.topics()...)...)
		for _, r := range next {
			if err == nil {
				err = s.commit(l.t.Context(), l.live.client, l.live.topicPrefix+r.Topic, r.Partition, r.Offset+1)
			}
		}
		if err == nil {
			err = s.beat(l.t.Context(), -1)
		}
		return err == nil, err
	})
	l.trip.streamed = l.live == l.away
}

// lackingShares returns the start offsets and configs of the share group that hawser does not have yet.
func (l *life) lackingShares() (lacks []string) {
	if !l.newGroups {
		return nil
	}
	group := l.away.groupPrefix + l.name + workers
	for _, topic := range l.topics() {
		here := shareStarts(l.t, l.away.client, group, l.here(topic))
		for p, there := range shareStarts(l.t, l.home.client, l.name+workers, topic) {
			if synced, has := here[p]; !has || synced.start < there.start {
				lacks = append(lacks, fmt.Sprint("the share group at ", topic, "-", p, "@", there.start))
			}
		}
	}
	if len(groupConfigsOf(l.t, l.away.client, group)) == 0 {
		lacks = append(lacks, "the configs of the share group")
	}
	return lacks
}

func (l *life) loseGroups() {
	if l.newGroups {
		l.reviveKafka()
		l.until("Kafka deletes the groups", func() bool {
			_, _ = kadm.NewClient(l.home.client).DeleteGroups(l.t.Context(), l.name+workers, l.name+streamers)
			return groupKind(l.t, l.home.client, l.name+workers)+groupKind(l.t, l.home.client, l.name+streamers) == ""
		})
	}
}

// checkKinds expects the groups that running applications need on Kafka.
func (l *life) checkKinds() {
	if !l.newGroups {
		return
	}
	if l.trip.discarded { // nothing of hawser has returned
		for _, topic := range l.topics() {
			if len(shareStarts(l.t, l.home.client, l.name+workers, topic)) < int(l.width(topic)) {
				setShareStarts(l.t, l.home.client, l.name+workers, topic, make([]int64, l.width(topic))...)
			}
			for p := range l.width(topic) {
				l.startGroups(topic, p)
			}
		}
		return
	}
	streams := l.trip.streamed && l.prefixes.topicPrefix == ""
	l.until("Kafka has the groups in their kinds", func() bool {
		return strings.EqualFold(groupKind(l.t, l.home.client, l.name+workers), "share") &&
			(!streams || strings.EqualFold(groupKind(l.t, l.home.client, l.name+streamers), "streams"))
	})
}
