package share

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/share/ranges"
)

// Own is group.Own for a share group. Both numbers are a ranges.Snapshot.Progress.
type Own struct {
	kafka.TopicPartition
	Offset kafka.Offset
	Base   kafka.Offset
}

// Use is what a share group does on this cluster.
type Use struct {
	Topics []string // on which it has a state
	Own    []Own
}

// marked returns a state that clients have changed, as it is stored.
func (s *Store) marked(g *groupState, topic string, next ranges.Record) ranges.Record {
	had, is := g.records[partitionOf(next.Key)]
	next.Own = s.env.Marks != nil && s.env.Marks(topic)
	switch {
	case !next.Own:
	case !is:
		next.Base = kafka.NoOffset
	case had.Own:
		next.Base = had.Base
	default:
		next.Base = had.Snapshot.Progress()
	}
	return next
}

// Uses describes the share groups of this broker.
func (s *Store) Uses() map[string]Use {
	img := s.env.Image()
	all := map[string]Use{}
	for _, g := range s.table.All() {
		var use Use
		g.Lock()
		for id, r := range g.records {
			entry := entryOf(img, id)
			if entry == nil {
				continue
			}
			tp := kafka.TopicPartition{Topic: img.Topics[id.Topic].Name, Partition: id.Partition}
			if id.Partition == 0 {
				use.Topics = append(use.Topics, tp.Topic)
			}
			if r.Own {
				use.Own = append(use.Own, Own{tp, current(r, entry).Progress(), r.Base})
			}
		}
		g.Unlock()
		all[g.ID] = use
	}
	return all
}

// copied is States.Copied. A state without a start offset says only that members have subscribed to its topic.
func (s *Store) copied(group string) (map[string]bool, error) {
	isCopied, beganHere := map[string]bool{}, map[string]bool{}
	err := s.change(group, func(g *groupState) error {
		img := s.env.Image()
		for id, r := range g.records {
			if entryOf(img, id) == nil {
				continue
			}
			name := img.Topics[id.Topic].Name
			beganHere[name] = beganHere[name] || r.Own && r.Base == kafka.NoOffset
			isCopied[name] = !beganHere[name] && (isCopied[name] || r.Snapshot.Start != kafka.NoOffset)
		}
		return nil
	}).err
	return isCopied, err
}

// Rebase gives own states of a group other bases. Their leaders go on undisturbed.
func (s *Store) Rebase(ctx context.Context, group string, list []Own) error {
	return s.change(group, func(g *groupState) error {
		var records []ranges.Record
		for _, one := range list {
			if r := g.records[kafka.PartitionID{Topic: s.env.Image().TopicIDs[one.Topic], Partition: one.Partition}]; r.Own {
				r.Base = one.Base
				records = append(records, r)
			}
		}
		return g.write(ctx, records)
	}).wait(ctx)
}
