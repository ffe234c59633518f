package aside

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/quarantine"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// ErrChanged says that a topic has changed since it was described, and was not moved.
var ErrChanged = errors.New("the topic has changed meanwhile")

// Methods lists the calls of this package.
func Methods() []leaders.Method[*local.Broker] {
	return []leaders.Method[*local.Broker]{sizeQuery, reopenCall, showQuery}
}

type size struct {
	Records, Bytes int64
	End            kafka.Offset
}

var sizeQuery = leaders.Query[*local.Broker, leaders.None, size]{Name: "aside.size",
	Here: func(_ context.Context, _ *local.Broker, led []leaders.Led, _ leaders.None) ([]size, error) {
		return leaders.Each(led, func(l leaders.Led) size {
			if l.Err() != nil {
				return size{Records: loss.Unknown}
			}
			at := l.Offsets()
			return size{int64(at.LogEnd - at.LogStart), at.Size, at.LogEnd}
		}), nil
	}}

// reopenCall gives the partitions of a topic its new name.
var reopenCall = leaders.Call[*local.Broker, kafka.TopicID, leaders.None]{Name: "aside.reopen",
	Here: func(ctx context.Context, b *local.Broker, id kafka.TopicID) (leaders.None, error) {
		return leaders.None{}, b.OpenTopic(ctx, id)
	}}

// Describe returns the records that mirror topics get if they are set aside now, without their causes.
func Describe(ctx context.Context, b *local.Broker, mirrors []stored.Mirror) (list []stored.Aside, _ error) {
	if len(mirrors) == 0 {
		return nil, nil
	}
	positions, err := leaders.Positions(ctx, b, mirrors)
	if err != nil {
		return nil, fmt.Errorf("read the offsets of groups: %w", err)
	}
	offsets := map[string][]meta.GroupOffset{}
	for _, p := range positions {
		tp := p.TopicPartition
		offsets[tp.Topic] = append(offsets[tp.Topic], meta.GroupOffset{Group: p.Group, Partition: tp.Partition, Offset: p.Offset, Metadata: p.Metadata})
	}
	sizes, _ := sizeQuery.Await(ctx, b, leaders.Of(mirrors...), leaders.None{}) // the count is unknown then
	nowMs := b.Now().UnixMilli()
	for _, m := range mirrors {
		a := meta.Aside{Link: m.Rec.Link, Name: m.Topic.Name, Original: m.Topic.ID, AtMs: nowMs, SinceMs: nowMs,
			Whole: &meta.WholeTopic{Mirror: *m.Rec, ShownID: m.Topic.ShownID, Offsets: offsets[m.Topic.Name]}}
		a.Whole.Mirror.Recopy = nil
		a.Whole.Mirror.Replaced = nil
		for _, s := range sizes[m.Topic.ID] {
			a.Whole.Records += s.Records
			a.Bytes += s.Bytes
		}
		if !sizes.Every(m.Topic, func(s size) bool { return s.Records != loss.Unknown }) {
			a.Whole.Records = loss.Unknown
		}
		list = append(list, stored.Aside{Aside: a, Topic: withHeldConfigs(m)})
	}
	return list, nil
}

// withHeldConfigs returns a topic with the configs that must return with its records (rule K6).
func withHeldConfigs(m stored.Mirror) *meta.Topic {
	topic := *m.Topic
	if len(m.Rec.Replaced) > 0 {
		topic.Configs = stored.ConfigsOf(m).Recovered().Set
	}
	return &topic
}

// Move sets a described mirror topic aside, if a test of the metadata passes. Its name is free afterwards.
func Move(ctx context.Context, b *local.Broker, a stored.Aside, still func(*meta.Image) bool) error {
	a, err := withPages(ctx, b, a)
	if err != nil {
		return err
	}
	err = b.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if !still(img) {
			return nil, ErrChanged
		}
		return moving(img, a)
	})
	if err == nil {
		_, _ = reopenCall.All(ctx, b, a.Topic.ID) // a broker that misses the call follows the metadata
	}
	return err
}

func moving(img *meta.Image, a stored.Aside) ([]meta.Change, error) {
	id := a.Topic.ID
	rec := img.Mirrors[id]
	if rec == nil || img.Topics[id] == nil || !stored.NewMirror(rec, nil).State.Steady() || rec.SourceTopicID != a.Whole.Mirror.SourceTopicID {
		return nil, ErrChanged
	}
	topic := *withHeldConfigs(stored.NewMirror(rec, img.Topics[id]))
	if err := stored.Activities(img, &topic).Allow(mirror.Delete); err != nil {
		return nil, err
	}
	a.ACLs = stored.ACLsOn(img, a.Name, a.AtMs)
	topic.Name = quarantine.Name(img, &topic, a.AtMs)
	topic.ShownID = kafka.TopicID{}
	topic.Origin = nil
	topic.Aside = &a.Aside
	changes := []meta.Change{meta.RenameTopic(&topic, a.Name), meta.DeleteMirror(id)}
	for _, page := range a.Whole.Pages {
		if img.OffsetPages[page] == nil { // the cleaner has come first
			return nil, ErrChanged
		}
		changes = append(changes, meta.KeepOffsetPage(page))
	}
	if p := img.FailbackOf(id); p != nil {
		changes = append(changes, meta.DeletePush(p))
	}
	return changes, nil
}

// Return makes a whole topic a FAILED mirror topic under its old name. successor describes the mirror topic that must give up this name, and
// can be nil. Finish must follow.
func Return(ctx context.Context, b *local.Broker, a stored.Aside, successor *stored.Aside) error {
	if successor != nil {
		paged, err := withPages(ctx, b, *successor)
		if err != nil {
			return err
		}
		successor = &paged
	}
	err := b.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, err error) {
		now, is := stored.AsideOf(img, a.Link, a.Topic.ID)
		if !is || now.Whole == nil {
			return nil, ErrChanged
		}
		if successor != nil {
			changes, err = moving(img, *successor)
		} else if other := stored.Taken(img, a.Name); other != "" {
			err = kafka.Errorf(kafka.TopicAlreadyExists, "Topic '%s' already exists.", other)
		}
		topic, rec := *now.Topic, now.Whole.Mirror
		topic.Name = a.Name
		if s := rec.Spared; s != nil { // its records return, so the configs that would delete them must not follow at its stop
			present := func(name string) string { return now.Topic.Configs[name] }
			topic.Configs = stored.Configs{Set: topic.Configs}.WithSpared(s, present).Recovered().Set
			rec.Spared = new(*s)
			rec.Spared.Configs = nil
			rec.Spared.Severe = s.Severe || now.Whole.Emptied != nil // a repair has taken them for a loss
		}
		if img.TopicByAnyID(now.Whole.ShownID) == nil || successor != nil && successor.Topic.ShownID == now.Whole.ShownID {
			topic.ShownID = now.Whole.ShownID
		}
		rec.State = mirror.Failed.String()
		rec.StateMs = b.Now().UnixMilli()
		stored.SetError(&rec, string(mirror.SourceTopicMayBeDeleted), "the topic has returned from quarantine")
		return append(changes, meta.RenameTopic(&topic, now.Topic.Name), meta.PutMirror(&rec), meta.KeepLink(a.Link)), err
	})
	if err == nil && successor != nil {
		_, _ = reopenCall.All(ctx, b, successor.Topic.ID) // as in Move
	}
	return err
}

// Finish gives the topics that have returned their group offsets, also after a crash. then changes their mirror records, and can be nil.
func Finish(ctx context.Context, b *local.Broker, link kafka.TopicID, then func(*meta.Mirror)) error {
	img := b.Metadata.Image()
	mirrors := slices.DeleteFunc(stored.Mirrors(img, link), func(m stored.Mirror) bool { return m.Topic.Aside == nil })
	errs := make([]error, len(mirrors))
	leaders.AtOnce(b, len(mirrors), AtOnce, func(i int) { errs[i] = finish(ctx, b, img, mirrors[i], then) })
	return cmp.Or(errs...)
}

// AtOnce is how many topics move at the same time.
const AtOnce = 16

func finish(ctx context.Context, b *local.Broker, img *meta.Image, m stored.Mirror, then func(*meta.Mirror)) error {
	id := m.Topic.ID
	if _, err := reopenCall.All(ctx, b, id); err != nil {
		return fmt.Errorf("open topic '%s': %w", m.Topic.Name, err)
	}
	var positions []group.Position
	for _, o := range img.GroupOffsets(m.Topic.Aside.Whole) {
		tp := kafka.TopicPartition{Topic: m.Topic.Name, Partition: o.Partition}
		positions = append(positions, group.Position{Group: o.Group, Synced: group.Synced{TopicPartition: tp, Offset: o.Offset, Metadata: o.Metadata}})
	}
	if m.State.Steady() && len(positions) > 0 { // later, groups may have committed newer ones
		if err := leaders.TranslatePositions(ctx, b, m, positions); err != nil {
			return fmt.Errorf("restore the offsets of groups on topic '%s': %w", m.Topic.Name, err)
		}
	}
	return b.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if img.Mirrors[id] == nil || img.Topics[id] == nil {
			return nil, nil
		}
		topic, rec := *img.Topics[id], *img.Mirrors[id]
		topic.Aside = nil
		if then != nil && rec.State == mirror.Failed.String() {
			then(&rec)
		}
		return []meta.Change{meta.PutTopic(&topic), meta.PutMirror(&rec)}, nil
	})
}

// BringBack gives a whole topic its free name, its ACLs and its group offsets, while this cluster is live. It accepts writes a moment later.
func BringBack(ctx context.Context, b *local.Broker, a stored.Aside) error {
	if err := PutACLs(ctx, b, a.Link, a.OwnACLs(b.Metadata.Image())); err != nil {
		return err
	}
	if err := Return(ctx, b, a, nil); err != nil {
		return err
	}
	return Finish(ctx, b, a.Link, Opening(b))
}

// Opening returns the change that fails a returned topic over.
func Opening(b *local.Broker) func(*meta.Mirror) {
	return func(rec *meta.Mirror) {
		stored.Step(rec, mirror.Failed, mirror.FailoverAsked, b.Now().UnixMilli())
		stored.ClearError(rec)
		stored.StopForStandby(b.Metadata.Image(), rec)
		rec.Rewind = nil // that of an earlier failover
	}
}

// PutACLs puts ACLs into effect again that a link had copied, in their order.
func PutACLs(ctx context.Context, b *local.Broker, link kafka.TopicID, list []aclplan.ACL) error {
	for some := range slices.Chunk(list, stored.BatchMax) {
		var restored []aclplan.ACL
		err := b.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
			restored = nil
			for _, one := range some {
				if a := stored.MetaACL(one, link); img.ACLs[a.Key()] == nil {
					changes = append(changes, meta.PutACL(a))
					restored = append(restored, one)
				}
			}
			return changes, nil
		})
		if err != nil {
			return fmt.Errorf("restore the ACLs that the source has lost: %w", err)
		}
		if l := b.Metadata.Image().Links[link]; l != nil {
			b.AuditACLs("restore-acls", l.Name, restored)
		}
	}
	return nil
}
