// Package stored reads and changes what links keep in metadata: mirror topics, their role changes, and what they were copied from. Its
// functions decide about values. They start nothing, and they send no request to another cluster.
package stored

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/roleplan"
	"github.com/hawserio/hawser/meta"
)

// Mirror is the record of a mirror topic, with its topic.
type Mirror struct {
	Rec   *meta.Mirror // nil for a topic that was never a mirror topic
	Topic *meta.Topic
	State mirror.State
}

// NewMirror reads the record's state. A state that this version does not know counts as FAILED: the topic is neither fetched nor opened.
func NewMirror(rec *meta.Mirror, topic *meta.Topic) Mirror {
	state, err := mirror.ParseState(rec.State)
	if err != nil {
		state = mirror.Failed
	}
	return Mirror{rec, topic, state}
}

// Mirrors lists a link's mirror topics by name, without the hidden ones.
func Mirrors(img *meta.Image, link kafka.TopicID) []Mirror {
	var list []Mirror
	for _, rec := range img.Mirrors {
		if topic := img.Topics[rec.Topic]; rec.Link == link && topic != nil && !kafka.IsInternal(topic.Name) {
			list = append(list, NewMirror(rec, topic))
		}
	}
	slices.SortFunc(list, func(a, b Mirror) int { return strings.Compare(a.Topic.Name, b.Topic.Name) })
	return list
}

// RestAfterLook returns how long a loop waits after it has looked at all mirror topics. Each new topic changes the metadata several times, so
// without a rest that grows with their number, creating them would cost its square.
func RestAfterLook(img *meta.Image) time.Duration {
	const unrested, restEach = 100, 100 * time.Microsecond
	return min(time.Duration(max(len(img.Mirrors)-unrested, 0))*restEach, time.Second)
}

// BatchMax is how many records one metadata transaction may change.
const BatchMax = 60

// batchesAtOnce is how many transactions of one Update are sent together. etcd then syncs them together, and brokers see them in fewer images.
const batchesAtOnce = 8

// Updater stores changes of metadata in one transaction.
type Updater interface {
	Update(ctx context.Context, decide func(*meta.Image) ([]meta.Change, error)) error
}

// Update changes mirror records in transactions of at most BatchMax. change gets a copy and reports whether to store it. It runs in one goroutine
// at a time, and again if another change was quicker. Records that do not exist any more are skipped. Each new state is emitted as an event once.
// After an error, any of the transactions may have been stored.
func Update(ctx context.Context, metadata Updater, events event.Sink, ids []kafka.TopicID,
	change func(img *meta.Image, rec *meta.Mirror) bool) error {
	return UpdateWithConfigs(ctx, metadata, events, ids, change, nil)
}

// UpdateWithConfigs is Update that gives the topic of each changed record other configs in the same transaction, unless configs is nil.
func UpdateWithConfigs(ctx context.Context, metadata Updater, events event.Sink, ids []kafka.TopicID,
	change func(img *meta.Image, rec *meta.Mirror) bool, configs func(*meta.Topic) map[string]string) error {
	most := BatchMax
	if configs != nil {
		most /= 2
	}
	var deciding sync.Mutex
	store := func(batch []kafka.TopicID) error {
		var changed []event.Event
		err := metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
			deciding.Lock()
			defer deciding.Unlock()
			changes, changed = decide(img, batch, change, configs)
			return changes, nil
		})
		if err != nil {
			return err
		}
		for _, e := range changed {
			events.Emit(e)
		}
		return nil
	}
	if len(ids) > 0 && len(ids) <= most {
		return store(ids) // in this goroutine, which the simulator controls
	}
	for some := range slices.Chunk(ids, batchesAtOnce*most) {
		var g errgroup.Group
		for batch := range slices.Chunk(some, most) {
			g.Go(func() error { return store(batch) })
		}
		if err := g.Wait(); err != nil {
			return err
		}
	}
	return nil
}

// decide returns the changes of one transaction, and the events to emit once it is stored.
func decide(img *meta.Image, ids []kafka.TopicID, change func(*meta.Image, *meta.Mirror) bool,
	configs func(*meta.Topic) map[string]string) (changes []meta.Change, events []event.Event) {
	for _, id := range ids {
		old := img.Mirrors[id]
		if old == nil {
			continue
		}
		rec := *old
		if !change(img, &rec) {
			continue
		}
		if rec.State != old.State && rec.State == mirror.Stopping.String() { // in this transaction, so that the topic never opens here
			rec.Move = moveOf(img, &rec)
		}
		changes = append(changes, meta.PutMirror(&rec))
		if configs != nil && img.Topics[id] != nil {
			topic := *img.Topics[id]
			topic.Configs = configs(&topic)
			changes = append(changes, meta.PutTopic(&topic))
		}
		if rec.State != old.State {
			events = append(events, StateChanged(img, old, &rec))
		}
	}
	return changes, events
}

// MayLackDeletions reports whether a mirror topic has the warning DELETIONS_MAY_BE_MISSING, also while it shows another error.
func MayLackDeletions(rec *meta.Mirror) bool {
	return rec.Error == string(mirror.DeletionsMissed) || rec.Missed != ""
}

// SetError shows an error of a mirror topic. The warning that deletions may be missing comes back after that error.
func SetError(rec *meta.Mirror, code, text string) {
	if rec.Error == string(mirror.DeletionsMissed) {
		rec.Missed = rec.ErrorText
	}
	rec.Error, rec.ErrorText = code, text
}

// ClearError ends an error of a mirror topic. The warning that deletions may be missing ends only when the topic was copied again.
func ClearError(rec *meta.Mirror) {
	switch {
	case rec.Error == string(mirror.DeletionsMissed):
	case rec.Missed != "":
		rec.Error, rec.ErrorText, rec.Missed = string(mirror.DeletionsMissed), rec.Missed, ""
	default:
		rec.Error, rec.ErrorText = "", ""
	}
}

// StateChanged is the event of a mirror topic that has another state than before.
func StateChanged(img *meta.Image, from, to *meta.Mirror) event.MirrorStateChanged {
	e := event.MirrorStateChanged{From: from.State, To: to.State, Code: to.Error, Text: to.ErrorText}
	if link := img.Links[to.Link]; link != nil {
		e.Link, e.OfPair = link.Name, IsPair(link)
	}
	if topic := img.Topics[to.Topic]; topic != nil {
		e.Topic = topic.Name
	}
	return e
}

// Step changes a record as the state table says, and reports whether the event was accepted. It returns false for an event that the state
// refuses or ignores.
func Step(rec *meta.Mirror, state mirror.State, e mirror.Event, nowMs int64) bool {
	next, change, err := mirror.Step(state, e)
	if err != nil {
		return false
	}
	if next != state {
		rec.State, rec.StateMs = next.String(), nowMs
		rec.Paused, rec.HeldMs = false, 0
		rec.Promoted = rec.Promoted && state == mirror.Stopping
	}
	if change == mirror.ReversalOver && rec.RoleChange != nil {
		roleChange := *rec.RoleChange
		roleChange.Over = true
		rec.RoleChange = &roleChange
		if e == mirror.FailoverAsked || e == mirror.FailoverForced {
			// The other cluster may not hear of it before it asks to freeze the topic again.
			rec.Ended = roleplan.WithEnded(rec.Ended, roleChange.ID)
		}
	}
	return change != mirror.Nothing
}

// Follows reports whether a topic is a mirror topic of a link, and still follows its source.
func Follows(img *meta.Image, link, topic kafka.TopicID) bool {
	rec := img.Mirrors[topic]
	return rec != nil && rec.Link == link && img.Topics[topic] != nil && NewMirror(rec, img.Topics[topic]).State.Follows()
}

// ForgetGone removes the entries of topics that have no mirror record any more.
func ForgetGone[V any](img *meta.Image, byTopic map[kafka.TopicID]V) {
	maps.DeleteFunc(byTopic, func(id kafka.TopicID, _ V) bool { return img.Mirrors[id] == nil })
}
