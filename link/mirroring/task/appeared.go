package task

import (
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
)

// newFor is how long a topic that has appeared on the source may lack its mirror topic before that counts as a gap.
const newFor = 30 * time.Second

// appearances knows which topics the source has created while this broker was watching. Kafka does not tell the age of a topic, so all others
// count as old.
type appearances struct {
	mu     sync.Mutex // guards the fields below
	listed time.Time
	topics map[string]appearance // of the last list
}

type appearance struct {
	id     kafka.TopicID
	lacked time.Time // when the source last listed its topics without this one; zero if it never has
}

func (a *appearances) note(topics []topicplan.SourceTopic, now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	next := make(map[string]appearance, len(topics))
	for _, t := range topics {
		known, is := a.topics[t.Name]
		if !is || known.id != t.ID {
			known = appearance{t.ID, a.listed}
		}
		next[t.Name] = known
	}
	a.topics, a.listed = next, now
}

func (a *appearances) lacked(topic string) time.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.topics[topic].lacked
}

// IsNew reports whether the source has created a topic so recently that its mirror topic cannot be expected yet.
func (t *Tasks) IsNew(source string) bool {
	return t.broker.Now().Sub(t.appeared.lacked(source)) < newFor
}

// HasAppeared reports whether the source has created a topic while this broker was watching.
func (t *Tasks) HasAppeared(source string) bool { return !t.appeared.lacked(source).IsZero() }

// AppearedMs returns meta.Mirror.AppearedMs for a new mirror topic. The successor of an old topic is old too, as after a repair.
func (t *Tasks) AppearedMs(source string) int64 {
	img, lacked := t.broker.Metadata.Image(), t.appeared.lacked(source)
	if link := img.Links[t.id]; lacked.IsZero() || link == nil || !link.HoldsRecords {
		return 0
	}
	wasOld := func(a stored.Aside) bool {
		return a.Whole != nil && a.Whole.Mirror.SourceTopic == source && !loss.ShortLived(a.Whole.Mirror.AppearedMs, a.AtMs)
	}
	if slices.ContainsFunc(stored.SetAside(img, t.id), wasOld) {
		return 0
	}
	return lacked.UnixMilli()
}
