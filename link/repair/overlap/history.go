package overlap

import (
	"cmp"
	"context"
	"fmt"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/local/quarantine"
	"github.com/hawserio/hawser/link/recovery/aside"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Hawser's copy of a topic can lack the older records, because it begins at a seam, or has freed them. If the live Kafka deletes that topic and
// creates it again, or a switch follows, the standby must give up the name, although only it has those records. So they first get a quarantine topic
// of their own, which lasts as long as hawser's copy. If they do not fit on hawser, the standby keeps its topic instead (rule U7).

// needsHistory reports whether a successor, a planned switch or the applications wait for that, or whether the standby's retention could delete
// the last copy. After an emergency, they wait until the reversal, because a repair before it would create the topic from hawser's copy alone.
func needsHistory(img *meta.Image, a stored.Aside) bool {
	_, isOnStandby := a.OnStandby(img)
	hasSuccessor := isOnStandby && img.Mirrors[img.TopicIDs[a.Name]] != nil
	step := stored.StepOf(img, a.Link)
	isInTheWay := a.BlocksName(img) && (step == pushplan.StepFencing || !step.Open())
	keeps := moveplan.RetentionOf(a.Topic.Configs)
	hasRetention := keeps.Ms >= 0 || keeps.Bytes >= 0
	mayExpire := isOnStandby && (hasRetention || stored.HasFreed(img, a.Topic.ID))
	return (hasSuccessor || isInTheWay || mayExpire) && a.LacksHistory(img) && !a.OnlyOnKafka
}

func (w work) saveHistory(ctx context.Context, img *meta.Image, deleted stored.Aside) error {
	there, isOnStandby := deleted.OnStandby(img)
	if !isOnStandby { // the Kafka that has it is live
		waiting, _ := deleted.WaitingTopic(img)
		there, w.leader = meta.PushTarget{Name: waiting.Name, ID: waiting.ID}, w.Link.Live()
		var err error
		if w.standby, err = w.leader.Connect(logins.Login{}); err != nil {
			return err
		}
	}
	t, err := w.describe(ctx, there.Name, there.ID)
	if err != nil {
		return err
	}
	history, exists := deleted.HistoryOf(img)
	if !exists {
		return w.outlineHistory(ctx, deleted, t)
	}
	if t.Exists { // otherwise, someone has deleted it there, and no more can be saved
		if err := w.fetch(ctx, history, t); err != nil {
			return err
		}
	}
	return aside.Update(ctx, w.Broker, w.ID, history.Topic.ID, func(_ *meta.Image, a *stored.Aside) { a.Tails = asSaved(a.Tails) })
}

// leaveHistory turns the retention of the Kafka's topic off, because that would delete the last copy. If the topic returns, its push sets it again.
func (w work) leaveHistory(ctx context.Context, deleted stored.Aside, t standbyTopic) error {
	endless := "-1"
	err := leaders.Change(ctx, w.Broker, func() error {
		refusals, err := w.standby.Configure(ctx, map[string]map[string]*string{
			t.name: {configplan.RetentionMs: &endless, configplan.RetentionBytes: &endless}})
		return cmp.Or(err, refusals[t.name])
	})
	if err != nil {
		return fmt.Errorf("turn off the retention of topic '%s': %w", t.name, err)
	}
	if w.Broker.Audit != nil {
		w.Broker.Audit(event.AuditEntry{Verb: "sync-keep-topic", Link: w.Name, Topics: []string{t.name}})
	}
	return aside.Update(ctx, w.Broker, w.ID, deleted.Topic.ID, func(_ *meta.Image, a *stored.Aside) { a.OnlyOnKafka = true })
}

func (w work) outlineHistory(ctx context.Context, deleted stored.Aside, t standbyTopic) error {
	nowMs := w.Broker.Now().UnixMilli()
	a := stored.Aside{Aside: meta.Aside{Link: w.ID, Name: deleted.Name, Original: deleted.Topic.ID, Cause: meta.CauseHistory, AtMs: nowMs,
		ACLs: deleted.ACLs}}
	for p := range min(t.Partitions, deleted.Topic.Partitions) {
		if at, end := t.bounds[p], deleted.BufferStart(w.Broker.Metadata.Image(), p); at.Start < min(end, at.High) {
			end = min(end, at.High)
			a.Tails = append(a.Tails, meta.Tail{Partition: p, AtMs: nowMs, From: at.Start, Cut: end, End: end})
		}
	}
	bytes, err := w.sizeOf(ctx, t, a.Tails)
	if err != nil {
		return err
	}
	if !w.Broker.Partitions.FitsBesideBuffers(bytes) {
		return w.leaveHistory(ctx, deleted, t)
	}
	return w.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if _, exists := deleted.HistoryOf(img); exists {
			return nil, nil
		}
		of := *deleted.Topic
		of.Name = deleted.Name
		topic, states := quarantine.New(w.Broker, quarantine.Name(img, &of, nowMs), &of, of.Partitions)
		topic.Aside = &a.Aside
		return []meta.Change{meta.PutTopic(topic), meta.PutPartitions(states), meta.KeepLink(w.ID)}, nil
	})
}

// isUnusedHistory reports whether the deleted topic of a history has expired, or has its name again.
func isUnusedHistory(img *meta.Image, a stored.Aside) bool {
	return a.Cause == meta.CauseHistory && a.SinceMs == 0 && (img.Topics[a.Original] == nil || img.Mirrors[a.Original] != nil)
}

// dropHistory deletes the records together with those of their topic. If that has returned without them, they get the usual time of a quarantine.
func (w work) dropHistory(ctx context.Context, img *meta.Image, history stored.Aside) error {
	if img.Topics[history.Original] == nil {
		return aside.Erase(ctx, w.Broker, history)
	}
	nowMs := w.Broker.Now().UnixMilli()
	return aside.Update(ctx, w.Broker, w.ID, history.Topic.ID, func(_ *meta.Image, a *stored.Aside) { a.SinceMs = nowMs })
}
