package topics

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

const (
	keepConfig = "hawser.topic.undelete.ms"
	// keptInBucket is its default with a bucket. On a disk, users delete topics to get space back at once.
	keptInBucket = 24 * time.Hour
)

// KeepFor returns how long a deleted topic can be undeleted.
func (t *Topics) KeepFor() time.Duration {
	node, cluster, static := t.env.Configs()
	switch v := config.Broker.Values(node, cluster, static); {
	case v.Set(keepConfig):
		return v.Millis(keepConfig)
	case t.env.DataDir == "":
		return keptInBucket
	}
	return 0
}

// mayKeep reports whether a topic can be undeleted after its deletion. One that a link has set aside has had its time.
func (t *Topics) mayKeep(id kafka.TopicID) bool {
	topic := t.ByID(id)
	return topic != nil && !kafka.IsInternal(topic.Name) && topic.Aside == nil && t.KeepFor() != 0
}

// Shelve closes the partitions of a deleted topic whose files stay. In a cluster, only the mover calls it, which also opens them again.
func (t *Topics) Shelve(id kafka.TopicID) error {
	defer t.Opening.Lock(id)()
	if !t.env.Shared && t.env.Metadata.Image().Topics[id] != nil {
		return nil // it is back already
	}
	return t.env.Partitions.Shelve(id)
}

// Revive opens the partitions of an undeleted topic again, if this broker may have missed its deletion.
func (t *Topics) Revive(id kafka.TopicID) error {
	defer t.Opening.Lock(id)()
	return errors.Join(t.env.Partitions.Shelve(id), t.openFrom(t.env.Metadata.Image(), id))
}

// Kept lists the topics that can be undeleted, the last deleted one first.
func (t *Topics) Kept() []*meta.Deletion { return kept(t.env.Metadata.Image()) }

func kept(img *meta.Image) (list []*meta.Deletion) {
	for _, d := range img.Deletions {
		if d.Kept != nil {
			list = append(list, d)
		}
	}
	slices.SortFunc(list, func(a, b *meta.Deletion) int {
		return cmp.Or(cmp.Compare(b.DeletedMs, a.DeletedMs), slices.Compare(a.Topic[:], b.Topic[:]))
	})
	return list
}

// Undeletion selects a deleted topic.
type Undeletion struct {
	Name string
	ID   kafka.TopicID // zero for the last deleted one with this name
	As   string        // its new name, or ""
}

// Undelete brings a topic back with its records and configs, and returns its deletion.
func (t *Topics) Undelete(ctx context.Context, u Undeletion, validateOnly bool) (found *meta.Deletion, err error) {
	decide := func(img *meta.Image) ([]meta.Change, error) {
		list := kept(img)
		i := slices.IndexFunc(list, func(d *meta.Deletion) bool {
			return d.Name == u.Name && (u.ID.IsZero() || u.ID == d.Topic)
		})
		if i < 0 {
			return nil, kafka.Errorf(kafka.UnknownTopicOrPartition, "No such deleted topic '%s' is kept. Topics are kept for %v (%s). To list "+
				"them, use 'hawser topic list --deleted'.", u.Name, t.KeepFor(), keepConfig)
		}
		found = list[i]
		return undeleting(img, found, cmp.Or(u.As, u.Name), time.Now())
	}
	if validateOnly {
		_, err = decide(t.env.Metadata.Image())
		return found, err
	}
	if err := t.env.Update(ctx, decide); err != nil {
		return nil, err
	}
	t.env.Events.Emit(event.TopicUndeleted{Topic: cmp.Or(u.As, u.Name), ID: found.Topic.String()})
	if !t.env.Shared { // otherwise the movers open it
		err = t.Revive(found.Topic)
	}
	t.env.Undeleted()
	return found, err
}

// undeleting returns the changes that bring a topic back under a name.
func undeleting(img *meta.Image, d *meta.Deletion, name string, now time.Time) ([]meta.Change, error) {
	if err := kafka.CheckTopicName(name); err != nil || kafka.IsInternal(name) {
		return nil, cmp.Or(err, kafka.Errorf(kafka.InvalidTopicException, "The name '%s' is reserved. Choose another one.", name))
	}
	if err := checkFree(img, name); err != nil {
		return nil, kafka.Errorf(kafka.CodeOf(err), "%s Delete that topic first, or choose another name with --as.", *kafka.MessageOf(err))
	}
	topic, states := *d.Kept.Topic, *img.Partitions[d.Topic]
	topic.Name, topic.UndeletedMs = name, now.UnixMilli()
	if name != d.Name || img.TopicByAnyID(topic.ShownID) != nil {
		topic.ShownID = kafka.TopicID{}
	}
	states.List = slices.Clone(states.List)
	for n := range states.List {
		if e := &states.List[n]; e.Role == meta.RoleOpen {
			e.Epoch++
			e.Undeleted = e.Epoch
		}
	}
	changes := []meta.Change{meta.PutTopic(&topic), meta.PutPartitions(&states), meta.DeleteDeletion(d.Topic)}
	switch was := d.Kept.Mirror; {
	case was == nil:
	case img.Links[was.Link] != nil && name == d.Name:
		mirror := *was
		mirror.Window = nil // its checkpoints have gone with it
		changes = append(changes, meta.PutMirror(&mirror), meta.KeepLink(was.Link))
	case stored.NewMirror(was, &topic).State.Live():
		return nil, kafka.Errorf(kafka.InvalidRequest, "'%s' was an active mirror topic. It can only return under its own name, and while its link "+
			"exists.", d.Name)
	}
	return changes, nil
}

// purge ends the time of the topics that were deleted too long ago, and removes this broker's directories of all that cannot return.
func (t *Topics) purge(ctx context.Context, now time.Time) error {
	for _, d := range t.Kept() {
		if now.Sub(time.UnixMilli(d.DeletedMs)) < t.KeepFor() || t.env.Metadata.Image().Restore.Keeps(time.Now) {
			continue
		}
		err := t.env.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
			if img.IsKept(d.Topic) && img.Deletions[d.Topic].DeletedMs == d.DeletedMs {
				_, changes = t.deleteForGood(img, d.Kept.Topic)
			}
			return changes, nil
		})
		if err != nil {
			return err
		}
	}
	return errors.Join(t.removeDeleted(ctx, t.env.Metadata.Image()), t.dropOffsetPages(ctx))
}

// dropOffsetPages deletes the group offsets of topics that are no longer set aside.
func (t *Topics) dropOffsetPages(ctx context.Context) error {
	for range len(t.env.Metadata.Image().OffsetPages) {
		if t.env.Metadata.Image().DropUnusedOffsetPage() == nil {
			break
		}
		if err := t.env.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) { return img.DropUnusedOffsetPage(), nil }); err != nil {
			return err
		}
	}
	return nil
}

func (t *Topics) removeDeleted(ctx context.Context, img *meta.Image) error {
	if len(img.Deletions) == 0 {
		return nil
	}
	found, err := t.env.Store.Partitions()
	here := map[kafka.TopicID]bool{}
	for _, id := range found {
		here[id.Topic] = true
	}
	for id, d := range img.Deletions {
		if err != nil || d.Kept != nil || !here[id] {
			continue
		}
		unlock := t.Opening.Lock(id)
		t.Forget(id)
		err = t.env.Partitions.Delete(id, d.Partitions)
		unlock()
		if err == nil {
			err = t.forgetFinished(ctx, []*meta.Deletion{d})
		}
	}
	return err
}
