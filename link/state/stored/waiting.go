package stored

import (
	"slices"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// The standby of a pair gets a deletion only when the guard lets go (rule B3). Until then, the guard keeps the records in hawser's own copy, and
// this file says what follows from that for the pushes.

// AwaitsDeletion reports whether the guard has set the topic of a push aside. The push then copies nothing, and keeps its lock. It goes on if the
// topic gets its name back. p can be nil.
func AwaitsDeletion(img *meta.Image, p *meta.Push) bool {
	return Running(p) && IsOfQuarantine(img, p) && !StageOf(p).Opened()
}

// IsOfQuarantine reports whether a push to a standby belongs to a topic that is in quarantine now.
func IsOfQuarantine(img *meta.Image, p *meta.Push) bool {
	topic := img.Topics[p.Topic]
	if !PolicyOf(p).Final || topic == nil || topic.Aside == nil || img.Mirrors[p.Topic] != nil {
		return false
	}
	target := TargetOf(img, topic.Aside.Link)
	return target != nil && target.ID == p.Link
}

// WaitingPush returns the push of a quarantine topic that the standby still has under its old name, or nil.
func (a Aside) WaitingPush(img *meta.Image) *meta.Push {
	target := TargetOf(img, a.Link)
	if target == nil {
		return nil
	}
	if p := img.Pushes[meta.PushID(target.ID, a.Topic.ID)]; AwaitsDeletion(img, p) {
		return p
	}
	return nil
}

// OnStandby returns the topic that the standby still has of a quarantine topic. A push keeps it until the next reversal, and then a record does.
func (a Aside) OnStandby(img *meta.Image) (_ meta.PushTarget, exists bool) {
	if p := a.WaitingPush(img); p != nil {
		return p.Target, true
	}
	if w, is := a.WaitingTopic(img); is && w.Kafka == TargetOf(img, a.Link).RemoteClusterID {
		return meta.PushTarget{Name: w.Name, ID: w.ID}, true
	}
	return meta.PushTarget{}, false
}

// WaitsOnLive reports whether the Kafka that applications use still has the topic, locked by a record.
func (a Aside) WaitsOnLive(img *meta.Image) bool {
	w, is := a.WaitingTopic(img)
	return is && (w.Kafka == img.Links[a.Link].RemoteClusterID) != (StepOf(img, a.Link) == pushplan.StepHere)
}

// WaitingOnStandby lists the quarantine topics of a link that the standby still has.
func WaitingOnStandby(img *meta.Image, link kafka.TopicID) []Aside {
	if !IsPair(img.Links[link]) {
		return nil
	}
	return slices.DeleteFunc(SetAside(img, link), func(a Aside) bool {
		_, exists := a.OnStandby(img)
		return !exists
	})
}

// MayDeleteOnKafka reports whether a Kafka still has the topic, and only hawser has written to it since that Kafka began to stand by. Otherwise,
// it is left to the owner of that Kafka.
func (a Aside) MayDeleteOnKafka(img *meta.Image) bool {
	w, is := a.WaitingTopic(img)
	return is && !w.Foreign || mayDelete(a.WaitingPush(img))
}

func mayDelete(p *meta.Push) bool {
	return p != nil && !AwaitsCommand(p) && !HasOpened(p) && !p.Merged().Left
}

// isUnclaimedDeletion reports whether the source has deleted the topic, and no loss, repair or successor has claimed its name.
func (a Aside) isUnclaimedDeletion(img *meta.Image) bool {
	return a.Cause == meta.CauseDeleted && !a.Loss && !a.Settled && len(a.Awaited) == 0 && img.TopicByName(a.Name) == nil
}

// isHeldDeletion reports whether a Kafka of a pair still has such a topic.
func (a Aside) isHeldDeletion(img *meta.Image) bool {
	_, hasRecord := a.WaitingTopic(img)
	return a.isUnclaimedDeletion(img) && (hasRecord || a.WaitingPush(img) != nil)
}

// HasLostTopics reports whether the source of a link has deleted or emptied topics in a mass deletion that is still open.
func HasLostTopics(img *meta.Image, link kafka.TopicID) bool {
	if MassDeletion(img, link) == nil {
		return false
	}
	isLost := func(a Aside) bool { return a.Loss && (a.Cause == meta.CauseDeleted || a.Cause == meta.CauseReplaced) }
	return slices.ContainsFunc(SetAside(img, link), isLost) || slices.ContainsFunc(Mirrors(img, link), func(m Mirror) bool { return m.Rec.Spared.Lost() })
}

// JoinsLoss reports whether a failover opens a topic that was deleted before a mass deletion. Nobody knows when that accident has begun.
func (a Aside) JoinsLoss(img *meta.Image) bool {
	_, isOnStandby := a.OnStandby(img)
	isOnlyHere := TargetOf(img, a.Link) == nil // this cluster is the standby
	return (isOnStandby || isOnlyHere) && a.isUnclaimedDeletion(img) && HasLostTopics(img, a.Link)
}

// StaysDeleted reports whether a switch deletes the topic on the Kafka that still has it, so that applications can use its name again.
func (a Aside) StaysDeleted(img *meta.Image) bool {
	return a.isHeldDeletion(img) && a.MayDeleteOnKafka(img) && !a.OnlyOnKafka && !HasLostTopics(img, a.Link)
}

// BlocksName reports whether that deletion is due, because the Kafka is live, or a switch is making it live. The older records must be saved first.
func (a Aside) BlocksName(img *meta.Image) bool {
	_, isOnStandby := a.OnStandby(img)
	step := StepOf(img, a.Link)
	becomesLive := isOnStandby && (step.Fences() || step == pushplan.StepHere)
	return (becomesLive || a.WaitsOnLive(img)) && a.StaysDeleted(img)
}

// BeingDeleted names the topics whose wait has ended, and that the standby of a pair may still have.
func BeingDeleted(img *meta.Image, link kafka.TopicID) (names []string) {
	target := TargetOf(img, link)
	if target == nil {
		return nil
	}
	for _, p := range PushesOver(img, target.ID) {
		if IsOfQuarantine(img, p) && p.Merged().Discards && !StageOf(p).Ended() {
			names = append(names, p.Target.Name)
		}
	}
	for _, w := range WaitingOn(img, target.ID) {
		if w.End == meta.WaitDeletes {
			names = append(names, w.Name)
		}
	}
	return names
}

// EndOfWait returns the change that has a Kafka delete what it still has of a quarantine topic, or none.
func (a Aside) EndOfWait(img *meta.Image, nowMs int64) ([]meta.Change, error) {
	p := a.WaitingPush(img)
	if p == nil && a.MayDeleteOnKafka(img) {
		return a.EndWaiting(img, meta.WaitDeletes), nil
	} else if p == nil {
		return a.EndWaiting(img, meta.WaitOpens), nil
	}
	next := *p
	next.Error, next.ErrorText, next.Forget = "", "", true
	next.ChangeMerge(func(m *meta.PushDetails) { m.Discards = mayDelete(p) })
	if err := Apply(&next, pushplan.OnCanceled, nowMs); err != nil {
		return nil, err
	}
	return []meta.Change{meta.PutPush(&next)}, nil
}

// PushedTopic returns the topic of a push with the configs that its target may have, or nil if nothing is copied of it any more. A mirror topic
// gets each config of its source at once, because hawser can keep records in spite of it. Kafka cannot, so a standby gets the older values.
func PushedTopic(img *meta.Image, p *meta.Push) *meta.Topic {
	topic, rec := img.Topics[p.Topic], img.Mirrors[p.Topic]
	switch {
	case IsOfQuarantine(img, p):
		return nil
	case !PolicyOf(p).Final, topic == nil, rec == nil, len(rec.Replaced) == 0, plant.On("standby-gets-new-configs"):
		return topic
	}
	held := *topic
	held.Configs = ConfigsOf(NewMirror(rec, topic)).OnStandby(StageOf(p).Writes())
	return &held
}

// OnStandby returns the configs with which a Kafka removes nothing that the old or the new ones keep. isWritten says that it still gets the
// records of the source.
func (c Configs) OnStandby(isWritten bool) map[string]string {
	configs := overlaid(c.Set, c.Held())
	before, after := configs[configplan.CleanupPolicy], c.Set[configplan.CleanupPolicy]
	expiresKeys := configplan.DeletesMore(configplan.CleanupPolicy, after, before) && !configplan.Compacts(before) // the source is a table now
	refusesRecords := isWritten && configplan.Compacts(before) && !configplan.Compacts(after)                      // those without a key
	if expiresKeys || refusesRecords {
		configs[configplan.CleanupPolicy] = "delete"
		configs[configplan.RetentionMs], configs[configplan.RetentionBytes] = "-1", "-1"
	}
	return configs
}

// BeganAt reports whether a partition of the standby had a log start already when its push continued it. The live Kafka has older records then if
// a switch has brought them back. They are on only one Kafka until they expire, and block nothing. p can be nil.
func BeganAt(p *meta.Push, partition int32, start kafka.Offset) bool {
	if p == nil || !PolicyOf(p).Final || !p.Merged().Continued {
		return false
	}
	starts := p.Merged().StartsThere
	return starts == nil || int(partition) < len(starts) && start <= starts[partition]
}
