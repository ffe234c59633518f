// Package failover makes mirror topics writable. A failover stops mirroring at once. A promotion first waits until the mirror topic has all
// that its source has. Package link runs this code for real links, and package sim runs it between simulated clusters.
package failover

import (
	"context"
	"log/slog"
	"math"
	"slices"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// StopLink is what stops need of the link that they belong to.
type StopLink interface {
	// Note replaces the problems that are shown for a topic.
	Note(topic kafka.TopicID, problems []mirror.Problem)
	// WarnOfDeletions stores a warning for topics that may lack deletions. Once they accept writes, nobody can find that out.
	WarnOfDeletions(ctx context.Context, stopping []stored.Mirror) error
	// Halt returns when no broker fetches the topics, with what each of them lacks. The error says why topics are missing in the result.
	// Report emits their lag after they have stopped.
	Halt(ctx context.Context, stopping []stored.Mirror) (map[kafka.TopicID]*meta.LastStop, error)
	Report(stopped []stored.Mirror, lacked map[kafka.TopicID]*meta.LastStop)
}

// Stops makes the STOPPING mirror topics of one link writable.
type Stops struct {
	Broker *local.Broker
	Link   StopLink
	Name   string        // the link's
	ID     kafka.TopicID // the link's
	// Rewind removes the records that a failover has decided to, and returns the topics that may accept writes. nil for none.
	Rewind func(ctx context.Context, stopping []stored.Mirror) []stored.Mirror
}

// Finish makes STOPPING topics writable, all of them together. Fetching ends, group offsets are lowered, the partitions store their stop
// points and open, and STOPPED is stored. After a restart the same call finishes what was begun: each part may run twice.
//
// The order is that of rule G1. STOPPING was stored before. So a sync of group offsets that began earlier finds under the coordinator's lock
// that the topic is no mirror any more, and writes nothing after the offsets were lowered. They are lowered before the partitions open, so no
// record is written below a group's offset that did not exist when the offset was lowered.
func (s *Stops) Finish(ctx context.Context, stopping []stored.Mirror) {
	begun := s.Broker.Now()
	stops, err := s.Link.Halt(ctx, stopping)
	stopping = s.only(stopping, "stop fetching", err, func(m stored.Mirror) bool { return stops[m.Topic.ID] != nil })
	if s.Rewind != nil {
		stopping = s.Rewind(ctx, stopping)
	}
	stopping = s.reachSeams(ctx, stopping)
	ready, lasts, skipped := s.clamp(ctx, stopping)
	clamped := s.Broker.Now()
	unchecked := ready
	if plant.On("stop-hides-deletions") {
		unchecked = nil
	}
	if err := s.Link.WarnOfDeletions(ctx, unchecked); err != nil {
		return // tried again
	}
	done, offline := s.open(ctx, ready, skipped)
	opened := s.Broker.Now()
	if len(done) == 0 {
		return
	}
	now, read := s.Broker.Now().UnixMilli(), byID(ready)
	err = s.Broker.UpdateMirrors(ctx, done, func(_ *meta.Image, rec *meta.Mirror) bool {
		if !stored.Rewinding(rec) {
			rec.Rewind = nil // it is that of an earlier failover
		}
		if rec.State != mirror.Stopping.String() || !leaders.Unchanged(rec, read[rec.Topic]) ||
			!stored.Step(rec, mirror.Stopping, mirror.Opened, now) {
			return false
		}
		rec.RoleChangesStopped = rec.RoleChanges
		rec.LastSourceFetchOffset, rec.LastStop = lasts[rec.Topic], stops[rec.Topic]
		switch {
		case rec.Recopy != nil && !rec.Recopy.Damaged && (!stored.NeedsHistory(rec) || stored.MayLackDeletions(rec)): // it is not finished, so deletions may still be missing
			rec.Error, rec.ErrorText = string(mirror.DeletionsMissed),
				"the mirror was stopped while it was being copied again, so it may have missed deletions"
		default:
			stored.ClearError(rec)
		}
		rec.Recopy = nil
		if text := offline[rec.Topic]; text != "" {
			stored.SetError(rec, string(mirror.StorageError), text)
		}
		return true
	})
	if err != nil {
		s.failed(done, "store that the mirrors are stopped", err)
		return
	}
	stopped := make(map[kafka.TopicID]bool, len(done))
	for _, id := range done {
		s.Link.Note(id, nil)
		stopped[id] = true
	}
	s.Link.Report(slices.DeleteFunc(ready, func(m stored.Mirror) bool { return !stopped[m.Topic.ID] }), stops)
	s.Broker.Logger.Info("mirrors stopped", "link", s.Name, "topics", len(done),
		"clamp", clamped.Sub(begun), "open", opened.Sub(clamped), "store", s.Broker.Now().Sub(opened))
}

// reachSeams lets topics that have just returned end where their target does. It returns the topics that may go on.
func (s *Stops) reachSeams(ctx context.Context, stopping []stored.Mirror) (ready []stored.Mirror) {
	img := s.Broker.Metadata.Image()
	for _, m := range stopping {
		if stored.RejoinsAtSeam(stored.ReturnOf(img, s.ID, m.Rec.SourceTopic), m.Rec) {
			if err := leaders.SkipTo(ctx, s.Broker, m, m.Rec.Seam.Ends); err != nil {
				s.failed([]kafka.TopicID{m.Topic.ID}, "continue where the target ends", err)
				continue
			}
		}
		ready = append(ready, m)
	}
	return ready
}

func byID(mirrors []stored.Mirror) map[kafka.TopicID]*meta.Mirror {
	recs := make(map[kafka.TopicID]*meta.Mirror, len(mirrors))
	for _, m := range mirrors {
		recs[m.Topic.ID] = m.Rec
	}
	return recs
}

// clamp lowers group offsets above the ends of mirrors that are not open yet. Nothing is appended any more, so the end is what the stop point
// will be. It returns the topics that may be opened, the last offset that each partition has of its source, and the partitions that it has
// skipped because they are offline.
func (s *Stops) clamp(ctx context.Context, stopping []stored.Mirror) (
	ready []stored.Mirror, lasts map[kafka.TopicID][]kafka.Offset, skipped []kafka.PartitionID) {
	states, err := leaders.States(ctx, s.Broker, leaders.Of(stopping...))
	stopping = s.only(stopping, "read the end offsets", err, func(m stored.Mirror) bool { return states.Complete(m.Topic) })
	lasts = make(map[kafka.TopicID][]kafka.Offset, len(stopping))
	img := s.Broker.Metadata.Image()
	var todo []*leaders.Clamping
	for _, m := range stopping {
		ends, last := Ends(img, m, states[m.Topic.ID])
		lasts[m.Topic.ID] = last
		for _, one := range OfflineOf(m, states) {
			skipped = append(skipped, kafka.PartitionID{Topic: m.Topic.ID, Partition: one.Partition})
		}
		if ends != nil && !plant.On("clamp-skipped") {
			todo = append(todo, &leaders.Clamping{Mirror: m, Ends: ends})
		}
	}
	leaders.ClampAll(ctx, s.Broker, todo)
	failed := map[kafka.TopicID]bool{}
	for _, c := range todo {
		switch topic := c.Mirror.Topic; {
		case c.Err != nil && !plant.On("failed-clamp-ignored"):
			failed[topic.ID] = true
			s.failed([]kafka.TopicID{topic.ID}, "clamp group offsets of topic "+topic.Name, c.Err)
		case c.Lowered > 0:
			s.Broker.Logger.Info("group offsets clamped to the end of a stopped mirror", "link", s.Name, "topic", topic.Name, "offsets", c.Lowered)
		}
	}
	return slices.DeleteFunc(stopping, func(m stored.Mirror) bool { return failed[m.Topic.ID] }), lasts, skipped
}

// Ends are the offsets that each partition's group offsets are lowered to. They are nil if all partitions are open already: then a crash came
// after the offsets were lowered, and producers and consumers may have continued.
func Ends(img *meta.Image, m stored.Mirror, parts map[int32]leaders.State) (ends, lasts []kafka.Offset) {
	open := 0
	ends = make([]kafka.Offset, m.Topic.Partitions)
	lasts = make([]kafka.Offset, m.Topic.Partitions)
	states := img.Partitions[m.Topic.ID]
	for p := range m.Topic.Partitions {
		ends[p], lasts[p] = math.MaxInt64, kafka.NoOffset
		if states != nil && int(p) < len(states.List) && states.List[p].Role == meta.RoleOpen {
			if stop := states.List[p].Stop; stop != nil && stop.Offset > 0 {
				lasts[p] = stop.Offset - 1
			}
			open++
			continue
		}
		at, known := parts[p]
		if !known || at.Offline != "" { // one that is offline says that it is empty; the stop continues once it is back
			continue
		}
		ends[p] = at.End
		if at.End > at.Start {
			lasts[p] = at.End - 1
		}
	}
	if open == int(m.Topic.Partitions) {
		return nil, lasts
	}
	return ends, lasts
}

// open stores the stop points of all topics at once and lets them accept writes. If that fails, each topic is tried alone. It returns the topics
// that are open, and a text for those with offline partitions. An offline partition blocks neither its topic nor the others: OpenLate stops it
// once it is back.
func (s *Stops) open(ctx context.Context, ready []stored.Mirror, skipped []kafka.PartitionID) (
	done []kafka.TopicID, offline map[kafka.TopicID]string) {
	err := leaders.Stop(ctx, s.Broker, s.ID, skipped, ready...)
	if err != nil && ctx.Err() != nil {
		return nil, nil // the link ends. What was not stored is not open, and the next start finishes the stop
	}
	var states leaders.Parts[leaders.State]
	if err != nil {
		states, _ = leaders.States(ctx, s.Broker, leaders.Of(ready...)) // topics without a state count as not open
	}
	offline = map[kafka.TopicID]string{}
	for _, m := range ready {
		states, err := states, err
		if err != nil && !leaders.Moving(err) && !states.Every(m.Topic, openOrOffline) {
			err = leaders.Stop(ctx, s.Broker, s.ID, skipped, m)
			states, _ = leaders.States(ctx, s.Broker, leaders.Of(m))
		}
		if err != nil && !states.Every(m.Topic, openOrOffline) && !plant.On("stopped-before-open") {
			s.failed([]kafka.TopicID{m.Topic.ID}, "open the partitions", err)
			continue
		}
		done, offline[m.Topic.ID] = append(done, m.Topic.ID), offlineText(m, states)
	}
	return done, offline
}

func openOrOffline(s leaders.State) bool { return s.Role == meta.RoleOpen || s.Offline != "" }

// only returns the topics for which a step has succeeded, and notes its error for the others.
func (s *Stops) only(mirrors []stored.Mirror, step string, err error, succeeded func(stored.Mirror) bool) (ready []stored.Mirror) {
	var waiting []kafka.TopicID
	for _, m := range mirrors {
		if err == nil || succeeded(m) {
			ready = append(ready, m)
		} else {
			waiting = append(waiting, m.Topic.ID)
		}
	}
	if len(waiting) > 0 {
		s.failed(waiting, step, err)
	}
	return ready
}

// failed notes why topics are not stopped yet. The link tries again.
func (s *Stops) failed(ids []kafka.TopicID, what string, err error) {
	for _, id := range ids {
		s.Link.Note(id, []mirror.Problem{{Code: string(mirror.InternalError), Text: what + ": " + err.Error()}})
	}
	level := slog.LevelError
	if leaders.Moving(err) {
		level = slog.LevelDebug // it continues when the partitions have leaders
	}
	s.Broker.Logger.Log(context.Background(), level, "mirror is not stopped yet", "link", s.Name, "topics", len(ids), "step", what, "error", err)
}
