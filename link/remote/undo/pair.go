package undo

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/meta"
)

// Both Kafkas of a pair have an undo with the same name. That of the standby lists its copies and locks, and that of the live Kafka only says since
// which switch it is live. A hawser reads them to learn whether it is still in charge, and a new one to take over (rule B6).

// All returns the undos of a Kafka, also those with nothing to undo, and those that nobody vouches for. It fails if it cannot read one, because
// that undo may be the only sign that the Kafka is live.
func All(ctx context.Context, target source.Target) ([]Undo, error) {
	topics, err := target.Topics(ctx, nil)
	if err != nil {
		return nil, err
	}
	found, err := Find(ctx, target, topics, len(topics))
	return append(found.Undos, found.Live...), cmp.Or(err, found.Unread, found.Doubt)
}

// Summaries returns what a new pair needs in order to recognize its predecessor among some undos.
func Summaries(list []Undo) (found []footprint.FoundUndo) {
	for _, u := range list {
		found = append(found, footprint.FoundUndo{Topic: u.Topic, Link: u.Name, Pair: u.Pair, Topics: slices.Sorted(maps.Keys(u.Topics))})
	}
	return found
}

// WasReleased reports whether an undo has the marks of a release. They stay, so no later standby can use its name.
func WasReleased(ctx context.Context, target source.Target, topic string) (bool, error) {
	_, hasMarker, err := lookUp(ctx, target, Marker(topic))
	if err != nil {
		return false, err
	}
	authority, err := ReadAuthority(ctx, target)
	return authority.Releases(topic, hasMarker), err
}

// IsBeingReleased is WasReleased for frequent looks. It reads the ACLs only if the marker topic exists.
func IsBeingReleased(ctx context.Context, target source.Target, topic string) (bool, error) {
	if _, hasMarker, err := lookUp(ctx, target, Marker(topic)); !hasMarker {
		return false, err
	}
	return WasReleased(ctx, target, topic)
}

// lookUp needs one request, which any broker answers at once. A topic that the credentials may not see counts as missing.
func lookUp(ctx context.Context, target source.Target, topic string) (id kafka.TopicID, exists bool, _ error) {
	list, err := target.Topics(ctx, []string{topic})
	if err != nil || len(list) == 0 {
		return id, false, err
	}
	if err := list[0].Err; err != nil && kafka.CodeOf(err) != kafka.UnknownTopicOrPartition && !Refused(err) {
		return id, false, err
	}
	return list[0].ID, list[0].Err == nil, nil
}

// LeaveLive removes all that a release would apply from the undo of a Kafka that has become live. A successor needs the rest.
// owners replaces what the undo says about them. A release does not know them, and passes nil.
func LeaveLive(ctx context.Context, target source.Target, topic string, link Link, owners *meta.Owners, now time.Time) error {
	authority, err := ReadAuthority(ctx, target)
	if err == nil {
		err = target.DeleteACLs(ctx, denials(slices.Clone(authority.ACLs), topic))
	}
	if err != nil {
		return err
	}
	j := &Journal{Topic: topic}
	if exists, err := j.load(ctx, target); !exists {
		return err
	}
	link.Version = Version
	records := map[string]any{KeyLink: link}
	if owners != nil {
		records = WithOwners(records, *owners)
	} else if authority.vouches(topic, j.values) {
		for key, value := range j.values {
			if strings.HasPrefix(key, KeyOwners) {
				records[key] = json.RawMessage(value)
			}
		}
	}
	if err := j.Set(ctx, target, now, "", records); err != nil {
		return err
	}
	return target.DeleteACLs(ctx, authority.switches(topic))
}

// Watch follows what an undo says about its pair. After its first look, it reads only the new records. It is safe for concurrent use.
type Watch struct {
	mu   sync.Mutex // guards last
	last watched
}

// watched is what the records of a topic below some offset have said.
type watched struct {
	id   kafka.TopicID
	next kafka.Offset
	pair *footprint.UndoPair
}

// Pair returns what an administrator has written, or nil. Only a record that passes a test is checked for its voucher, and others count as nil.
func (w *Watch) Pair(ctx context.Context, target source.Target, topic string, matters func(*footprint.UndoPair) bool) (*footprint.UndoPair, error) {
	w.mu.Lock()
	last := w.last
	w.mu.Unlock()
	err := last.readOn(ctx, target, topic)
	w.mu.Lock()
	w.last = last
	w.mu.Unlock()
	if Refused(err) { // a Kafka that gives hawser no undo has none of another hawser either
		return nil, nil
	}
	if err != nil || last.pair == nil || !matters(last.pair) {
		return nil, err
	}
	u, err := Read(ctx, target, topic)
	if err != nil || !u.Vouched || u.Pair == nil || !matters(u.Pair) {
		return nil, err
	}
	return u.Pair, nil
}

func (w *watched) readOn(ctx context.Context, target source.Target, topic string) error {
	id, exists, err := lookUp(ctx, target, topic)
	if err != nil {
		return err
	}
	if id != w.id {
		*w = watched{id: id}
	}
	if !exists {
		return nil
	}
	remote, err := target.Partition(ctx, kafka.TopicPartition{Topic: topic}, w.id, false)
	if err != nil {
		return err
	}
	defer remote.Close()
	bounds, err := remote.Bounds()
	if err != nil {
		return err
	}
	rest := source.CommittedRange(remote, max(min(w.next, bounds.Stable), bounds.Start), bounds.Stable)
	return rest.Batches(func(b batch.Batch) (bool, error) {
		err := rest.Records(b, func(r batch.Record) {
			var link Link
			if string(r.Key) == KeyLink && json.Unmarshal(r.Value, &link) == nil {
				w.pair = link.Pair
			}
		})
		if err == nil {
			w.next = b.NextOffset()
		}
		return err == nil, err
	})
}

// Rivals returns those of some undos of a pair's source that keep its topics closed for another standby. kafkas has the cluster IDs of the pair.
func Rivals(list []Undo, isOfPair func(topic string) bool, kafkas []string) (rivals []footprint.Rival) {
	for _, u := range list {
		closed := slices.DeleteFunc(slices.Sorted(maps.Keys(u.Topics)), func(name string) bool { return !isOfPair(name) || u.opened[name] })
		r := footprint.Rival{Topic: u.Topic, Link: u.Name, Pair: u.Pair, Topics: closed}
		if len(closed) > 0 && u.Credible() && r.IsOfOtherKafkas(kafkas...) {
			rivals = append(rivals, r)
		}
	}
	return rivals
}
