package preview

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/remote/undo"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Hawser can be lost with its disk. A 'link create' for the same Kafkas and topics then finds the undos of its predecessor on both
// Kafkas. The one with the highest count says which Kafka is live, and that of the standby lists its copies, with their locks and temporary configs
// (rule B6). This file reads them.

// Predecessor is what an earlier hawser has left of a link.
type Predecessor struct {
	// If one of the first three fields is set, the link cannot be created, and the others mean nothing.
	//
	// Orphan is the link to a Kafka that stands by for a third one, such as a live Kafka that was rebuilt since.
	Orphan *meta.Link
	// Rivals has the newest undo of each earlier link, if several of them claim the topics.
	Rivals []footprint.FoundUndo
	// Untrusted is an undo of the earlier link that no administrator vouches for.
	Untrusted *Untrusted

	// Name is the link whose release applies the undos on the live Kafka.
	Name string
	// TargetIsLive says that the two links must swap their connections.
	TargetIsLive bool
	// Fence is the undo of a fence on the live Kafka, or "". Locked has the topics that a switch has not opened there.
	Fence  string
	Locked []string
	// Left has those of them that the link selects, and that applications may still use on the standby.
	Left   []string
	Owners *meta.Owners

	newest            undo.Undo
	onLive, onStandby []undo.Undo
}

// Untrusted is such an undo, with the link to the Kafka that has it.
type Untrusted struct {
	undo.Undo
	On *meta.Link
}

// Predecessor returns nil if no undo is about these two Kafkas and the topics of the link. The typed source is live then.
func (m Move) Predecessor(ctx context.Context) (*Predecessor, error) {
	p := &Predecessor{}
	var err error
	if p.onStandby, err = m.To.undos(ctx); err != nil {
		return nil, fmt.Errorf("the target: %w", err)
	}
	if p.onLive, err = m.From.undos(ctx); err != nil {
		return nil, fmt.Errorf("the source: %w", err)
	}
	links, err := m.earlierLinks(ctx, slices.Concat(p.onStandby, p.onLive))
	if err != nil {
		return nil, err
	}
	if obstacle := cmp.Or(m.obstacleOn(m.From, p.onLive, links), m.obstacleOn(m.To, p.onStandby, links)); obstacle != nil || len(links) == 0 {
		return obstacle, nil
	}
	if len(links) > 1 {
		for _, l := range links {
			p.Rivals = append(p.Rivals, l.Newest())
		}
		return p, nil
	}
	isForeign := func(u undo.Undo) bool { return !links[0].Has(u.Topic) }
	p.onLive, p.onStandby = slices.DeleteFunc(p.onLive, isForeign), slices.DeleteFunc(p.onStandby, isForeign)
	newest := links[0].Newest()
	for _, u := range slices.Concat(p.onStandby, p.onLive) {
		if u.Pair == newest.Pair {
			p.newest = u
			p.Owners = cmp.Or(u.Owners, p.Owners)
		} else {
			p.Owners = cmp.Or(p.Owners, u.Owners)
		}
	}
	p.TargetIsLive = newest.Pair.Live == m.To.Link.RemoteClusterID
	if p.TargetIsLive {
		p.onLive, p.onStandby = p.onStandby, p.onLive
	}
	for _, u := range p.onLive {
		if len(u.Topics) > 0 {
			p.Name = u.Name
		}
		if u.Pair == nil {
			p.Fence = u.Topic
		} else {
			p.Locked = append(p.Locked, slices.Sorted(maps.Keys(u.Topics))...)
		}
	}
	live, standby := m.From, m.To
	if p.TargetIsLive {
		live, standby = standby, live
	}
	if p.Left, err = m.leftOn(ctx, standby, p); err != nil {
		return nil, err
	}
	return p, p.forgetOpened(ctx, live)
}

// leftOn returns Predecessor.Left. A switch with --leave fences the other topics of the standby, and none of these.
func (m Move) leftOn(ctx context.Context, standby Side, p *Predecessor) ([]string, error) {
	left := slices.DeleteFunc(slices.Clone(p.Locked), func(name string) bool {
		isFenced := slices.ContainsFunc(p.onStandby, func(u undo.Undo) bool {
			_, has := u.Topics[name]
			return has
		})
		return isFenced || !m.mirrorsAutomatically(source.Topic{Name: name})
	})
	if len(left) == 0 || standby.IsSilent {
		return nil, nil
	}
	found, err := standby.Client.Describe(ctx, left)
	return slices.DeleteFunc(left, func(name string) bool { return !found[name].Exists }), err
}

func (s Side) undos(ctx context.Context) ([]undo.Undo, error) {
	if s.IsSilent {
		return nil, nil
	}
	return undo.All(ctx, s.Client)
}

// earlierLinks returns the links that have left some undos, and that the new link would replace.
func (m Move) earlierLinks(ctx context.Context, list []undo.Undo) ([]footprint.EarlierLink, error) {
	link := footprint.NewPair{Name: m.From.Link.Name, Source: m.From.Link.RemoteClusterID, Target: m.To.Link.RemoteClusterID,
		Selects: func(topic string) bool { return m.mirrorsAutomatically(source.Topic{Name: topic}) }, InUse: stored.PairUndos(m.Image)}
	bothAnswer := !m.From.IsSilent && !m.To.IsSilent
	if bothAnswer && slices.ContainsFunc(list, func(u undo.Undo) bool { return u.Name != link.Name }) {
		_, ofBoth, err := m.OnlyOnStandby(ctx)
		if err != nil {
			return nil, err
		}
		written, _, err := everWritten(ctx, m.To.Client, ofBoth)
		if err != nil {
			return nil, err
		}
		link.SharesTopics = len(written) > 0
	}
	return link.Predecessors(undo.Summaries(list)), nil
}

// obstacleOn returns nil unless one of the undos of a Kafka keeps the link from being created.
func (m Move) obstacleOn(side Side, list []undo.Undo, links []footprint.EarlierLink) *Predecessor {
	kafkas := []string{m.From.Link.RemoteClusterID, m.To.Link.RemoteClusterID}
	for _, u := range list {
		if u.Name == m.From.Link.Name && u.Pair != nil && !slices.Contains(kafkas, u.Pair.Live) {
			return &Predecessor{Orphan: side.Link}
		}
		if !u.Vouched && slices.ContainsFunc(links, func(l footprint.EarlierLink) bool { return l.Has(u.Topic) }) {
			return &Predecessor{Untrusted: &Untrusted{Undo: u, On: side.Link}}
		}
	}
	return nil
}

// forgetOpened ends the waiting deletions of the topics that a release has opened on the live Kafka, because applications may use those again.
func (p *Predecessor) forgetOpened(ctx context.Context, live Side) error {
	isOnLive := func(w meta.WaitingTopic) bool { return w.Kafka == live.Link.RemoteClusterID }
	if live.IsSilent || p.Owners == nil || !slices.ContainsFunc(p.Owners.Waiting, isOnLive) {
		return nil
	}
	seen, err := live.Client.ACLs(ctx)
	if kafka.CodeOf(err) == kafka.SecurityDisabled {
		return nil
	} else if err != nil {
		return fmt.Errorf("list the ACLs of the live Kafka: %w", err)
	}
	p.Owners.Waiting = slices.DeleteFunc(p.Owners.Waiting, func(w meta.WaitingTopic) bool {
		// The undo can have the record from before its lock was stored.
		mayLock := func(a aclplan.ACL) bool {
			return slices.Contains(stored.PlanACLs(w.Lock), a) || len(w.Lock) == 0 && a.Denies() && a.Resource == w.Name
		}
		return isOnLive(w) && !slices.ContainsFunc(seen, mayLock)
	})
	return nil
}

// StandbyWasLive reports whether the standby was live until the last switch or release, and has not been continued since.
func (p *Predecessor) StandbyWasLive() bool { return p.newest.Pair.Live == p.newest.Pair.Own }

// Succeed returns the record with which a new link takes over. From is the live Kafka by now. id is new, and so is the name of an undo, which
// counts only if the old one cannot be used again.
func (m Move) Succeed(ctx context.Context, p *Predecessor, id kafka.TopicID, newUndo string) (*meta.Pair, error) {
	pair := &meta.Pair{ID: id, Undo: p.newest.Topic, Count: p.newest.Pair.Count + 1}
	for _, side := range slices.DeleteFunc([]Side{m.From, m.To}, func(s Side) bool { return s.IsSilent }) {
		wasReleased, err := undo.WasReleased(ctx, side.Client, pair.Undo)
		if err != nil {
			return nil, err
		}
		if wasReleased || len(p.Locked) > 0 { // a release may yet open those
			pair.Undo = newUndo
		}
	}
	var err error
	if p.StandbyWasLive() {
		pair.Copies, err = m.formerOriginals(ctx)
	} else {
		pair.Copies, err = m.listedCopies(ctx, p.newest)
	}
	for _, u := range p.onStandby {
		if u.Topic != pair.Undo {
			inherit(pair, u)
		}
	}
	return pair, err
}

// inherit gives the pair another undo of its standby. That is mostly the one of the fence from the last switch.
func inherit(pair *meta.Pair, u undo.Undo) {
	rest := u.Locks
	for name, t := range u.Topics {
		if c := pair.Copies[name]; c != nil {
			own := slices.DeleteFunc(stored.PlanACLs(t.ACLs), func(a aclplan.ACL) bool { return !slices.Contains(u.Locks, a) })
			c.Lock, rest = footprint.With(c.Lock, own...), aclplan.WithoutACLs(rest, own)
		}
	}
	pair.OldUndos, pair.OldACLs = append(pair.OldUndos, u.Topic), footprint.With(pair.OldACLs, rest...)
}

// formerOriginals is for a standby that was live until the last switch or release, and has not been continued since. Nothing says where that
// switch has stopped, so its topics are compared whole.
func (m Move) formerOriginals(ctx context.Context) (map[string]*meta.StandbyCopy, error) {
	_, ofBoth, err := m.OnlyOnStandby(ctx)
	if err != nil {
		return nil, err
	}
	found, err := m.To.Client.Describe(ctx, ofBoth)
	copies := map[string]*meta.StandbyCopy{}
	for name, t := range found {
		copies[name] = &meta.StandbyCopy{Seam: meta.Seam{TargetID: t.ID}, Unrepaired: true}
	}
	return copies, err
}

// listedCopies returns the topics of the standby's undo.
func (m Move) listedCopies(ctx context.Context, u undo.Undo) (map[string]*meta.StandbyCopy, error) {
	found, err := m.To.Client.Describe(ctx, slices.Sorted(maps.Keys(u.Topics)))
	if err != nil {
		return nil, err
	}
	copies := map[string]*meta.StandbyCopy{}
	var unread []kafka.TopicPartition
	for name, t := range u.Topics {
		c, there := t.Copy(u.AtMs), found[name]
		copies[name] = c
		if t.ID.IsZero() { // the predecessor was about to create it
			c.Seam.TargetID = there.ID
		}
		isReadable := there.Exists && there.ID == t.ID && !slices.Contains(there.Denied, string(source.Read))
		if !isReadable || c.Seam.Ends != nil || t.Differs || t.Fillers {
			continue
		}
		c.Seam.Ends = make([]kafka.Offset, there.Partitions)
		for p := range there.Partitions {
			unread = append(unread, kafka.TopicPartition{Topic: name, Partition: p})
		}
	}
	errs := make([]error, len(unread))
	source.Waves{}.Run(ctx, len(unread), func(i int, open source.Open) {
		tp, seam := unread[i], &copies[unread[i].Topic].Seam
		remote, err := open(m.To.Client, tp, seam.TargetID, true)
		if err == nil {
			seam.Ends[tp.Partition], err = seamOf(remote)
		}
		errs[i] = err
	})
	return copies, cmp.Or(errs...)
}

// seamOf returns the seam at which a mirror topic begins with the last batch of records that the standby has.
func seamOf(remote source.Partition) (kafka.Offset, error) {
	bounds, err := remote.Bounds()
	if err != nil {
		return 0, err
	}
	last, err := source.CommittedRange(remote, bounds.Start, bounds.Stable).LastBatch(nil)
	if last.From == kafka.NoOffset {
		return bounds.Start, err
	}
	return last.From + 1, err
}
