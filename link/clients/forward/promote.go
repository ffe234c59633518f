package forward

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

const (
	// suspendedTogether is how many topics are suspended at once. They fit into one transaction of metadata.
	suspendedTogether = stored.BatchMax
	// checkPause is the wait between two checks of suspended topics.
	checkPause = 5 * time.Millisecond
	// restTimes is how many times as long as the longest suspension a topic forwards after a suspension that has failed.
	restTimes = 6
	// surveyMax limits the wait for other brokers.
	surveyMax = 5 * time.Second
)

// survey is the state of one partition.
type survey struct {
	Behind  bool `json:",omitempty"` // it would not catch up within a suspension
	Foreign bool `json:",omitempty"` // others have written to its source within promote.quiet.ms
}

// Site implements leaders.Site.
func (f *Forwarder) Site() (*local.Broker, kafka.TopicID) { return f.broker, f.id }

// SurveyQuery looks at the partitions that a broker leads.
var SurveyQuery = leaders.Query[*Forwarder, leaders.None, survey]{Name: "forwarding.survey",
	Here: func(_ context.Context, f *Forwarder, led []leaders.Led, _ leaders.None) ([]survey, error) {
		img, now := f.broker.Metadata.Image(), f.broker.Now()
		quietSince, behindSince := now.Add(-f.link.Quiet()), now.Add(-f.suspensionMax(img)/2)
		return leaders.Each(led, func(l leaders.Led) survey {
			rec, topic := img.Mirrors[l.ID.Topic], img.Topics[l.ID.Topic]
			if rec == nil || topic == nil {
				return survey{Behind: true}
			}
			status := f.link.Status(stored.NewMirror(rec, topic), l.ID.Partition)
			f.mu.Lock()
			defer f.mu.Unlock()
			own := cmp.Or(f.parts[l.ID], &part{})
			return survey{Foreign: status.Written.After(quietSince) && own.Foreign(status.SourceEnd, quietSince),
				Behind: status.Fault != fetchplan.NoFault || status.Silent || !status.Behind.IsZero() && status.Behind.Before(behindSince)}
		}), nil
	}}

// BusyCall counts the partitions of some topics for which a broker has batches on their way, also if it no longer leads them. A call brings
// the metadata of a broker up to date, so that broker knows of a suspension that was stored before.
var BusyCall = leaders.Call[*Forwarder, []kafka.TopicID, int]{Name: "forwarding.busy",
	Here: func(_ context.Context, f *Forwarder, topics []kafka.TopicID) (n int, _ error) {
		f.mu.Lock()
		defer f.mu.Unlock()
		for id, p := range f.parts {
			if !p.Idle() && slices.Contains(topics, id.Topic) {
				n++
			}
		}
		return n, nil
	}}

func (f *Forwarder) suspensionMax(img *meta.Image) time.Duration {
	var configs map[string]string
	if link := img.Links[f.id]; link != nil {
		configs = link.Configs
	}
	return settings.ClientsOf(configs).SuspensionMax()
}

func (f *Forwarder) survey(ctx context.Context, mirrors []stored.Mirror) leaders.Parts[survey] {
	ctx, cancel := context.WithTimeout(ctx, surveyMax)
	defer cancel()
	parts, _ := SurveyQuery.Ask(ctx, f, leaders.Of(mirrors...), leaders.None{}) // partitions without an answer are not ready
	return parts
}

// Written lists the partitions whose sources have got records within promote.quiet.ms that were not forwarded, or of which that is unknown.
func (f *Forwarder) Written(ctx context.Context, mirrors ...stored.Mirror) map[kafka.TopicID][]int32 {
	parts, written := f.survey(ctx, mirrors), map[kafka.TopicID][]int32{}
	for _, m := range mirrors {
		for p := range m.Topic.Partitions {
			if one, known := parts[m.Topic.ID][p]; !known || one.Foreign {
				written[m.Topic.ID] = append(written[m.Topic.ID], p)
			}
		}
	}
	return written
}

// Promote runs check for the PENDING_STOPPED topics among mirrors, on the broker that coordinates the link. If the link forwards, it suspends the
// writes of those that are nearly ready meanwhile. check must pass no topic of such a link that is not suspended.
func (f *Forwarder) Promote(ctx context.Context, mirrors []stored.Mirror, check func(context.Context, []stored.Mirror)) {
	mirrors = slices.DeleteFunc(slices.Clone(mirrors), func(m stored.Mirror) bool { return m.State != mirror.PendingStopped })
	// An earlier coordinator may have failed during a suspension.
	if left := idsOf(mirrors, func(m stored.Mirror) bool { return m.Rec.HeldMs != 0 }); len(left) > 0 {
		_ = f.setSuspended(ctx, left, 0) // the link looks again, because the records have changed or are still suspended
		return
	}
	if !settings.Forwards(f.broker.Metadata.Image().Links[f.id]) {
		check(ctx, mirrors)
		return
	}
	now := f.broker.Now()
	maps.DeleteFunc(f.resting, func(_ kafka.TopicID, until time.Time) bool { return until.Before(now) })
	mirrors = slices.DeleteFunc(mirrors, func(m stored.Mirror) bool { return !f.resting[m.Topic.ID].IsZero() })
	parts := f.survey(ctx, mirrors)
	ready := func(m stored.Mirror) bool {
		return parts.Every(m.Topic, func(s survey) bool { return !s.Behind && !s.Foreign })
	}
	for some := range slices.Chunk(idsOf(mirrors, ready), suspendedTogether) {
		f.suspend(ctx, some, check)
	}
	check(ctx, slices.DeleteFunc(mirrors, ready)) // this shows what they wait for
}

func idsOf(mirrors []stored.Mirror, pick func(stored.Mirror) bool) (ids []kafka.TopicID) {
	for _, m := range mirrors {
		if pick(m) {
			ids = append(ids, m.Topic.ID)
		}
	}
	return ids
}

func (f *Forwarder) setSuspended(ctx context.Context, ids []kafka.TopicID, ms int64) error {
	err := f.broker.UpdateMirrors(ctx, ids, func(_ *meta.Image, rec *meta.Mirror) bool {
		changed := rec.State == mirror.PendingStopped.String() && rec.HeldMs != ms
		rec.HeldMs = ms
		return changed
	})
	if err != nil && ctx.Err() == nil {
		f.broker.Logger.Warn("cannot store whether a promotion suspends writes", "link", f.name, "error", err)
	}
	return err
}

// suspend stores that topics are suspended, waits for the batches that are on their way, and checks the topics until they stop (rule W1).
func (f *Forwarder) suspend(ctx context.Context, ids []kafka.TopicID, check func(context.Context, []stored.Mirror)) {
	begun, most := f.broker.Now(), f.suspensionMax(f.broker.Metadata.Image())
	defer func() {
		failed := idsOf(f.suspended(ids, begun), func(stored.Mirror) bool { return true })
		for _, id := range failed {
			f.resting[id] = f.broker.Now().Add(restTimes * most)
		}
		if len(failed) > 0 && f.setSuspended(ctx, failed, 0) == nil {
			f.broker.Logger.Warn("a promotion did not finish while it suspended writes. They are forwarded again", "link", f.name,
				"topics", len(failed), "next_try_in", restTimes*most)
		}
	}()
	bounded, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	if f.setSuspended(bounded, ids, begun.UnixMilli()) != nil {
		return
	}
	f.broker.Events.Emit(event.WritesHeld{Link: f.name, Topics: len(ids)})
	for drained := false; bounded.Err() == nil; {
		if !drained {
			busy, err := BusyCall.All(bounded, f, ids)
			drained = err == nil && !slices.ContainsFunc(busy, func(n int) bool { return n > 0 })
		}
		if drained {
			check(bounded, f.suspended(ids, begun))
			if !f.worthWaiting(bounded, f.suspended(ids, begun)) {
				return
			}
		}
		backoff.Sleep(bounded, checkPause)
	}
}

// suspended returns the topics that are still in the suspension that began at a time.
func (f *Forwarder) suspended(ids []kafka.TopicID, begun time.Time) (list []stored.Mirror) {
	img := f.broker.Metadata.Image()
	for _, id := range ids {
		if rec, topic := img.Mirrors[id], img.Topics[id]; rec != nil && topic != nil && rec.HeldMs == begun.UnixMilli() {
			list = append(list, stored.NewMirror(rec, topic))
		}
	}
	return list
}

// worthWaiting reports whether any of the topics only has to catch up.
func (f *Forwarder) worthWaiting(ctx context.Context, mirrors []stored.Mirror) bool {
	written := f.Written(ctx, mirrors...)
	return slices.ContainsFunc(mirrors, func(m stored.Mirror) bool {
		return len(written[m.Topic.ID]) == 0 &&
			!slices.ContainsFunc(f.link.Noted(m.Topic.ID), func(p mirror.Problem) bool { return p.Code != string(mirror.LagNotZero) })
	})
}
