package stranded

import (
	"cmp"
	"context"
	"errors"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The source of a move is turned off in the end. So all records under the name of a moved topic count (rule G10).

// widestTopic limits the partitions that are searched, because their number comes from outside.
const widestTopic = 100_000

var (
	errUndecided = errors.New("a transaction is open there")
	errOvertaken = errors.New("it has used offsets after the move, and has deleted them already. Look for a forgotten producer")
	errTorn      = errors.New("it has committed a transaction that the failover has aborted, and that a repair delivers")
)

// outside is the search in the partitions of a source topic that were never mirrored.
type outside struct {
	promoteplan.Outside
	topic    kafka.TopicID
	searches []Search
}

// Outside returns the part of Count that no repair can deliver, and what keeps the last look from being complete.
func (w *Watcher) Outside(rec *meta.Mirror) promoteplan.Outside {
	push := stored.MovePush(w.Broker.Metadata.Image(), rec)
	w.mu.Lock()
	defer w.mu.Unlock()
	o := w.outside[stopOf(rec)].Outside
	o.Uncounted = push != nil && push.Merged().Uncounted
	return o
}

// movedTopics describes the sources of the topics that have stopped for a target. Each has an entry.
func movedTopics(ctx context.Context, src Source, stopped []stored.Mirror) map[string]source.Topic {
	names := []string{}
	for _, m := range stopped {
		if m.Rec.Move != nil {
			names = append(names, m.Rec.SourceTopic)
		}
	}
	if len(names) == 0 {
		return nil
	}
	list, err := src.Topics(ctx, names)
	all := map[string]source.Topic{}
	for _, name := range names {
		all[name] = source.Topic{Err: cmp.Or(err, errors.New("the source has not described the topic"))}
	}
	for _, t := range list {
		all[t.Name] = t
	}
	return all
}

// look counts the records of a topic whose first partitions were mirrored. failed is the error of the search in those.
func (o outside) look(ctx context.Context, src Source, rec meta.Mirror, there source.Topic, mirrored int32, failed error) outside {
	switch {
	case kafka.CodeOf(there.Err) == kafka.UnknownTopicOrPartition:
		return outside{}
	case there.Err != nil:
		o.Unknown = there.Err.Error()
		return o
	case o.topic != there.ID:
		o = outside{topic: there.ID}
	}
	o.Recreated = !rec.SourceTopicID.IsZero() && there.ID != rec.SourceTopicID
	if o.Recreated {
		mirrored, failed, rec.SourceTopicID = 0, nil, there.ID
	}
	var asked []kafka.TopicPartition
	for p := mirrored; p < min(there.Partitions, widestTopic); p++ {
		asked = append(asked, kafka.TopicPartition{Topic: rec.SourceTopic, Partition: p})
	}
	o.searches = append(o.searches, make([]Search, max(len(asked)-len(o.searches), 0))...)
	ends := src.Ends(ctx, asked)
	for i := range ends { // they are asked by name, and their ID comes from older metadata
		ends[i].TopicID = there.ID
	}
	found, err := count(ctx, src, &rec, o.searches, ends)
	if err == nil {
		o.Records = 0
		for _, one := range found {
			o.Records += one.offsets
		}
	}
	o.Unknown = ""
	if err = cmp.Or(failed, err, unread(o.searches, ends)); err != nil {
		o.Unknown = err.Error()
	}
	return o
}

// unread returns an error if the count of a search may be too low.
func unread(searches []Search, ends []source.End) error {
	for i, end := range ends {
		if end.Err != nil {
			return end.Err
		}
		if searches[i].overtaken {
			return errOvertaken
		}
		if searches[i].torn {
			return errTorn
		}
		if !searches[i].Found && searches[i].Next < end.Offset {
			return errUndecided
		}
	}
	return nil
}

// findTorn looks for a commit among the offsets that the search has just passed without a committed record.
func (s *Search) findTorn(read batch.Batches, from kafka.Offset) {
	for b, err := range read.All() {
		if err != nil || b.BaseOffset() >= s.Next { // a response can end within a batch
			return
		}
		if marker, _, is := b.Marker(); is && marker == batch.Commit && b.BaseOffset() >= from && (s.unpushed || !pushplan.Pushed(b)) {
			s.Next, s.Found, s.torn = b.BaseOffset(), true, true
		}
	}
}
