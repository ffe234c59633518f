package stored

import (
	"math"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/position"
	"github.com/hawserio/hawser/meta"
)

// Losses finds the log ends that the source of a link has lost (rule H3).
type Losses struct {
	img   *meta.Image
	whole map[string][]Aside // the topics that were set aside because of one, by their old names
}

// LossesOf works for links of every purpose.
func LossesOf(img *meta.Image, link kafka.TopicID) Losses {
	l := Losses{img, map[string][]Aside{}}
	for _, a := range SetAside(img, link) {
		if a.Cause == meta.CauseLostEnd && a.Whole != nil {
			l.whole[a.Name] = append(l.whole[a.Name], a)
		}
	}
	return l
}

// Of returns those of a mirror partition.
func (l Losses) Of(id kafka.PartitionID) []position.Loss { return l.Until(id, math.MaxInt64) }

// Until returns those that were found up to a Unix time in ms. It leaves out those from before the topic has last returned to its source, which
// has then got the positions of this cluster.
func (l Losses) Until(id kafka.PartitionID, untilMs int64) (list []position.Loss) {
	rec, topic := l.img.Mirrors[id.Topic], l.img.Topics[id.Topic]
	if rec == nil || topic == nil {
		return nil
	}
	var sinceMs int64
	if p := l.img.FailbackOf(id.Topic); p != nil && p.StageMs <= untilMs {
		sinceMs = p.StageMs
	}
	if change := rec.RoleChange; change != nil && !change.Over && change.SinceMs <= untilMs {
		sinceMs = max(sinceMs, change.SinceMs-1)
	}
	for _, a := range l.whole[topic.Name] {
		if a.Whole.Mirror.SourceTopicID != rec.SourceTopicID {
			continue
		}
		list = append(list, l.cuts(a.Topic, &a.Whole.Mirror, id.Partition, sinceMs)...)
		if tail, is := TailOf(a.Tails, id.Partition); is {
			list = append(list, LossOf(tail))
		}
	}
	list = append(list, l.cuts(topic, rec, id.Partition, sinceMs)...)
	return slices.DeleteFunc(list, func(loss position.Loss) bool { return loss.ToMs <= sinceMs || loss.ToMs > untilMs })
}

// cuts leaves out the truncations of this cluster's own failbacks, failovers and restores.
func (l Losses) cuts(topic *meta.Topic, rec *meta.Mirror, partition int32, sinceMs int64) (list []position.Loss) {
	entries := l.img.Partitions[topic.ID]
	if entries == nil || int(partition) >= len(entries.List) {
		return nil
	}
	change := rec.RoleChange
	restores := change != nil && int(partition) < len(change.Cuts) && change.Cuts[partition].To < change.Cuts[partition].End
	for _, cut := range entries.List[partition].Cuts {
		switch rewinds := rec.Rewind != nil && rec.Rewind.SinceMs > sinceMs && cut.AtMs >= rec.Rewind.SinceMs; {
		case restores && cut.AtMs >= change.SinceMs:
			restores = false
		case !cut.Replaced && !rewinds:
			list = append(list, position.Loss{Offset: cut.Offset, LastEpoch: knownEpoch(slices.Max(append([]kafka.LeaderEpoch{cut.Last}, cut.Dead...))),
				ToMs: cut.AtMs, Emptied: cut.Offset == 0 && configplan.Compacts(topic.Configs["cleanup.policy"])}) // rule T2
		}
	}
	return list
}

// LossOf returns the loss whose records a tail has.
func LossOf(t meta.Tail) position.Loss {
	loss := position.Loss{Offset: t.Reused(), LastEpoch: position.UnknownEpoch, ToMs: t.AtMs}
	if t.Before != nil {
		loss.LastEpoch = knownEpoch(t.Before.Epoch)
	}
	return loss
}

func knownEpoch(epoch kafka.LeaderEpoch) kafka.LeaderEpoch {
	if epoch == kafka.NoEpoch {
		return position.UnknownEpoch
	}
	return epoch
}
