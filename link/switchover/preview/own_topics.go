package preview

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// A standby can have topics of its own, such as those of its Kafka Connect, or MirrorMaker's copies. A switch would take them for topics of the
// link, so they must be outside its filters. An empty topic that the live Kafka has too is not one of them: it belongs to the link.

// OwnTopics is what a standby has of its own within the filters of its link. Both lists are sorted.
type OwnTopics struct {
	Topics []string
	Groups []string // that have offsets for them
	// OfBoth has those of Topics that the live Kafka has too, and that no link keeps. They may be the copies of another replicator.
	OfBoth []string
	// AreEmpty says that hawser has seen that none of the topics has ever had a record.
	AreEmpty bool
}

// Uncopied returns the selected topics of the standby, sorted. It leaves out hawser's copies, also those of topics that the live Kafka has deleted.
// It does not ask the live Kafka.
func (m Move) Uncopied(ctx context.Context) (names []string, _ error) {
	there, err := m.To.Client.Topics(ctx, nil)
	isCopy := map[string]bool{}
	for _, p := range stored.PushesOver(m.Image, m.To.Link.ID) {
		isCopy[p.Target.Name] = true
	}
	for _, a := range stored.SetAside(m.Image, m.From.Link.ID) {
		isCopy[a.Name] = true
	}
	for _, t := range there {
		isOfApplications := !kafka.IsInternal(t.Name) && !topicplan.Temporary(t.Name)
		if isOfApplications && m.mirrorsAutomatically(t) && !isCopy[t.Name] && !isListed(m.From.Link, t) {
			names = append(names, t.Name)
		}
	}
	slices.Sort(names)
	return names, err
}

// OnlyOnStandby divides those into the topics that the live Kafka lacks, and those that both have.
func (m Move) OnlyOnStandby(ctx context.Context) (only, ofBoth []string, _ error) {
	there, err := m.Uncopied(ctx) // first, so that a new topic of both Kafkas is in the second list too
	if err != nil {
		return nil, nil, err
	}
	live, err := m.From.Client.Topics(ctx, nil)
	if err != nil {
		return nil, nil, fmt.Errorf("the source: %w", err)
	}
	isLive := map[string]bool{}
	for _, t := range live {
		isLive[t.Name] = true
	}
	for _, name := range there {
		if isLive[name] {
			ofBoth = append(ofBoth, name)
		} else {
			only = append(only, name)
		}
	}
	return only, ofBoth, nil
}

func (m Move) mirrorsAutomatically(t source.Topic) bool {
	return m.From.Settings.AutoCreate.Enabled && Selects(m.From.Settings, t)
}

// OwnTopics reads both Kafkas. before has the settings of a link that is being changed, and is nil for a new one. The topics that those select
// already are left out.
func (m Move) OwnTopics(ctx context.Context, before *settings.Settings) (own OwnTopics, _ error) {
	only, ofBoth, err := m.OnlyOnStandby(ctx)
	if err != nil {
		return own, err
	}
	wasSelected := func(name string) bool {
		return before != nil && before.AutoCreate.Enabled && Selects(*before, source.Topic{Name: name})
	}
	only, ofBoth = slices.DeleteFunc(only, wasSelected), slices.DeleteFunc(ofBoth, wasSelected)
	written, unread, err := everWritten(ctx, m.To.Client, slices.Concat(only, ofBoth))
	if err != nil {
		return own, err
	}
	own.Topics = slices.Compact(slices.Sorted(slices.Values(slices.Concat(only, written))))
	if len(own.Topics) == 0 {
		return own, nil
	}
	ofBoth = slices.DeleteFunc(ofBoth, func(name string) bool { return !slices.Contains(written, name) })
	if own.OfBoth, err = m.notOfAnyLink(ctx, ofBoth); err != nil {
		return own, err
	}
	own.AreEmpty = len(written)+len(unread) == 0
	groups, _ := m.To.Client.Groups(ctx)   // they only complete the advice
	onLive, _ := m.From.Client.Groups(ctx) // MirrorMaker gives those offsets for its copies, and the link must still sync them
	groups = slices.DeleteFunc(groups, func(name string) bool {
		return slices.Contains(onLive, name) || topicplan.ServiceGroup(name) || !m.From.Settings.Offsets.Filters.MatchLocal(name)
	})
	if len(groups) > 0 {
		offsets, _ := m.To.Client.GroupOffsets(ctx, groups, own.Topics)
		own.Groups = slices.DeleteFunc(groups, func(name string) bool { return len(offsets[name].List) == 0 })
		slices.Sort(own.Groups)
	}
	return own, nil
}

// notOfAnyLink leaves out the topics of the standby that a link of this or another hawser has copied there.
func (m Move) notOfAnyLink(ctx context.Context, names []string) ([]string, error) {
	if len(names) == 0 {
		return nil, nil
	}
	undos, err := m.To.undos(ctx)
	for _, u := range undos {
		names = slices.DeleteFunc(names, func(name string) bool {
			_, isListed := u.Topics[name]
			return isListed
		})
	}
	return slices.DeleteFunc(names, func(name string) bool { return stored.Taken(m.Image, name) != "" }), err
}

// everWritten returns the topics that have got records, and apart from them those that hawser may not read. The plan refuses those with their own
// reason.
func everWritten(ctx context.Context, c source.Client, topics []string) (written, unread []string, _ error) {
	found, err := c.Describe(ctx, topics)
	if err != nil {
		return nil, nil, err
	}
	var all []kafka.TopicPartition
	for _, name := range topics {
		if slices.Contains(found[name].Denied, string(source.Read)) {
			unread = append(unread, name)
			continue
		}
		for p := range found[name].Partitions {
			all = append(all, kafka.TopicPartition{Topic: name, Partition: p})
		}
	}
	hasRecords, errs := make([]bool, len(all)), make([]error, len(all))
	source.Waves{}.Run(ctx, len(all), func(i int, open source.Open) {
		remote, err := open(c, all[i], found[all[i].Topic].ID, true)
		if err != nil {
			errs[i] = err
			return
		}
		bounds, err := remote.Bounds()
		hasRecords[i], errs[i] = bounds.End > 0, err
	})
	for i, tp := range all {
		if hasRecords[i] {
			written = append(written, tp.Topic)
		}
	}
	return slices.Compact(written), unread, cmp.Or(errs...)
}

// isListed reports whether a topic of the standby is a copy that the link has taken over, and has no push for yet.
func isListed(link *meta.Link, t source.Topic) bool {
	c := stored.CopyOn(link, t.Name)
	return c != nil && c.Seam.TargetID == t.ID
}
