package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// After an emergency, the old Kafka of a pair becomes the standby only when a repair has finished with it (rule B4). That repair has three more
// jobs. It brings over the topics that the old Kafka created just before it died. Its plan names the topics that cannot be continued there. And it
// stores the operator's consent, for which the reversal waits.

// PairTopics is what a repair needs to give the live Kafka of a pair a topic that only the old one has.
type PairTopics interface {
	// Unmirrored returns the topics of the source that the link selects, and has no copy of.
	Unmirrored(ctx context.Context, link kafka.TopicID) ([]string, error)
	// Mirror begins the copy of such a topic.
	Mirror(ctx context.Context, link kafka.TopicID, topic string) error
	// Open fails that copy over without a gap, if it has all records. Otherwise, it does nothing.
	Open(ctx context.Context, link kafka.TopicID, m stored.Mirror) error
	// Fence gives the topic its own fence on the source, as the failover has done for the others.
	Fence(ctx context.Context, link kafka.TopicID, topic string) error
}

// succession is what the old Kafka needs to become the standby.
type succession struct {
	old source.Client
	// replaced has the topics that need a new copy there, and late those that the live Kafka has yet to get.
	replaced map[string]*meta.Overlap
	late     []string
	waits    string // why it cannot become the standby after this repair, or ""
}

// planSuccession sets r.next if the link is a pair that has failed over, and its old Kafka answers.
func (r *repairRun) planSuccession(ctx context.Context) error {
	if !stored.IsPair(r.link) || stored.StepOf(r.img, r.link.ID) != pushplan.StepHere || r.reachSource(ctx) != nil {
		return nil //nolint:nilerr // askStopped says that the source is down
	}
	old, err := r.Source(r.link.ID)
	if err != nil {
		return err
	}
	r.next = &succession{old: old, replaced: map[string]*meta.Overlap{}}
	look := func() error { return cmp.Or(r.checkFenced(), r.findOutgrown(ctx)) }
	mayGrow := func(err error) bool { return errors.Is(err, errUnfenced) || errors.Is(err, errUndecided) }
	if err = look(); mayGrow(err) && !r.ValidateOnly { // soon after its start, a Kafka gets its fence, and aborts the transactions of dead producers
		err = await(ctx, look)
	}
	if mayGrow(err) {
		r.next.waits, err = err.Error(), nil
	}
	if err := cmp.Or(err, r.findLate(ctx)); err != nil {
		return fmt.Errorf("compare the topics of both Kafkas: %w", err)
	}
	for _, name := range slices.Sorted(maps.Keys(r.next.replaced)) {
		if err := r.cover("replace", name, r.next.replaced[name].TargetID); err != nil {
			return err
		}
	}
	for _, name := range r.next.late {
		if err := r.cover("bring", name); err != nil {
			return err
		}
	}
	return nil
}

var (
	errUnfenced  = errors.New("it is not fenced yet, and can get more records")
	errUndecided = errors.New("a transaction is open there, and may still add records")
)

func (r *repairRun) checkFenced() error {
	img := r.Broker.Metadata.Image()
	for _, f := range img.Fences {
		if f.Link == r.link.ID && aclplan.FenceState(f.State) == aclplan.FencePending {
			return errUnfenced
		}
	}
	if s := img.Switchovers[r.link.ID]; s != nil && s.Fence {
		return errUnfenced
	}
	return nil
}

// findOutgrown finds the topics whose last records on the old Kafka do not lie inside the gap.
func (r *repairRun) findOutgrown(ctx context.Context) error {
	var asked []kafka.TopicPartition
	var of []stored.Mirror
	for _, m := range stored.Mirrors(r.img, r.link.ID) {
		for p := range m.Topic.Partitions {
			if stored.OnTarget(r.img, m.Rec) && stored.StopOf(r.img, m.Topic.ID, p) != kafka.NoOffset {
				asked, of = append(asked, kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: p}), append(of, m)
			}
		}
	}
	ends := map[kafka.TopicID][]kafka.Offset{}
	var undecided error
	for i, end := range r.next.old.Ends(ctx, asked) {
		m, p := of[i], asked[i].Partition
		if kafka.CodeOf(end.Err) == kafka.UnknownTopicOrPartition {
			continue
		} else if end.Err != nil {
			return fmt.Errorf("read the end of %s: %w", asked[i], end.Err)
		}
		ends[m.Topic.ID] = append(ends[m.Topic.ID], end.Offset)
		switch {
		case !m.Rec.SourceTopicID.IsZero() && end.TopicID != m.Rec.SourceTopicID:
			r.next.replaced[m.Topic.Name] = r.newOverlap(end.TopicID, "it was deleted and created again there just before the failover")
			delete(ends, m.Topic.ID) // this repair does not take its records
			continue
		case stored.OutgrowsGap(r.img, m, p, end.Offset):
			r.next.replaced[m.Topic.Name] = r.newOverlap(end.TopicID, "it has unmirrored records at offsets that the live Kafka may use for others")
		}
		if end.Offset > stored.StopOf(r.img, m.Topic.ID, p) {
			undecided = cmp.Or(undecided, r.checkDecided(ctx, asked[i], end.TopicID))
		}
	}
	err := r.findWidened(ctx, ends)
	for name, o := range r.next.replaced {
		o.Repaired = ends[r.img.TopicIDs[name]]
	}
	return cmp.Or(err, undecided)
}

// findWidened finds those of some topics that have got partitions on the old Kafka just before it died, and have fewer on the live one.
func (r *repairRun) findWidened(ctx context.Context, topics map[kafka.TopicID][]kafka.Offset) error {
	var names []string
	for id := range topics {
		names = append(names, r.img.Topics[id].Name)
	}
	onOld, err := r.next.old.Describe(ctx, names)
	names = slices.DeleteFunc(names, func(name string) bool { return onOld[name].Partitions <= r.img.TopicByName(name).Partitions })
	if err != nil || len(names) == 0 {
		return err
	}
	live, err := r.standby()
	if err != nil {
		return err
	}
	onLive, err := live.Describe(ctx, names)
	for _, name := range names {
		if n := onOld[name].Partitions; onLive[name].Exists && n > onLive[name].Partitions {
			r.next.replaced[name] = r.newOverlap(onOld[name].ID, fmt.Sprintf("it has %d partitions, and the live Kafka has fewer", n))
		}
	}
	return err
}

func (r *repairRun) checkDecided(ctx context.Context, tp kafka.TopicPartition, id kafka.TopicID) error {
	part, err := r.next.old.Partition(ctx, tp, id, false)
	if err != nil {
		return err
	}
	defer part.Close()
	at, err := part.Bounds()
	if err == nil && at.Stable < at.High {
		return errUndecided
	}
	return err
}

func (r *repairRun) newOverlap(id kafka.TopicID, why string) *meta.Overlap {
	return &meta.Overlap{TargetID: id, Why: why, FoundMs: r.Broker.Now().UnixMilli(), Confirmed: true}
}

// withoutDeleted leaves out the unmirrored records of the topics that somebody has deleted on the live Kafka since the failover. No repair can
// write them, so they must not keep the old Kafka from becoming the standby. The next link keeps them, as after any other deletion.
func (r *repairRun) withoutDeleted(ctx context.Context, debts []*debt) []*debt {
	isOwed := func(d *debt) bool { return stopped(d) && d.Err == nil && d.moved != nil && len(d.parts) > 0 }
	opened := map[string]kafka.TopicID{} // the IDs that the topics have had on the live Kafka
	for _, d := range debts {
		if isOwed(d) {
			opened[d.Topic] = d.moved.Target.ID
		}
	}
	if r.next == nil || len(opened) == 0 {
		return debts
	}
	live, err := r.standby()
	if err != nil { // writing the records reports that
		return debts
	}
	listed, _ := live.Topics(ctx, slices.Sorted(maps.Keys(opened)))
	var deleted []string
	for _, t := range listed {
		isRecreated := t.Err == nil && t.ID != opened[t.Name]
		if !isRecreated && kafka.CodeOf(t.Err) != kafka.UnknownTopicOrPartition {
			continue
		}
		deleted = append(deleted, t.Name)
		if o := r.next.replaced[t.Name]; o != nil {
			o.Repaired = nil
		}
	}
	if len(deleted) > 0 {
		r.warn("These topics were deleted on the live Kafka, so their unmirrored records are not delivered: %s. Those records are kept "+
			"for as long as the deletion waits.", explain.List(distinct(deleted)))
	}
	return slices.DeleteFunc(debts, func(d *debt) bool { return isOwed(d) && slices.Contains(deleted, d.Topic) })
}

// isReplaced reports whether the old Kafka will lose its own records of a topic.
func (r *repairRun) isReplaced(topic string) bool {
	return r.next != nil && r.next.replaced[topic] != nil
}

// findLate finds the topics that hawser had not seen when the old Kafka died. If applications have created one again on the live Kafka, both
// have used its offsets. The next link then saves the old Kafka's records, as in any overlap.
func (r *repairRun) findLate(ctx context.Context) error {
	for _, m := range stored.Mirrors(r.img, r.link.ID) { // an earlier request has begun these
		if stored.IsLate(r.img, r.link.ID, m.Topic.Name) && !hasArrived(r.img, m.Rec) && m.State != mirror.Failed {
			r.next.late = append(r.next.late, m.Topic.Name)
		}
	}
	names, err := r.Pairs.Unmirrored(ctx, r.link.ID)
	if err != nil || len(names) == 0 {
		return err
	}
	live, err := r.standby()
	if err != nil {
		return err
	}
	onLive, err := live.Describe(ctx, names)
	if err != nil {
		return err
	}
	onOld, err := r.next.old.Describe(ctx, names)
	for _, name := range names {
		switch {
		case !onOld[name].Exists:
		case onLive[name].Exists:
			r.next.replaced[name] = r.newOverlap(onOld[name].ID, "each Kafka has created a topic with this name around the failover")
			r.warn("Each Kafka has created a topic %s of its own. Hawser saves the records of the old Kafka, and the status then advises "+
				"another repair for them.", name)
		default:
			r.next.late = append(r.next.late, name)
		}
	}
	return err
}

var errNotOpen = errors.New("it is not writable on the live Kafka yet")

// bringLate mirrors those topics, and fails them over. So they keep their offsets, and get their configs, groups and ACLs as any other topic.
func (r *repairRun) bringLate(ctx context.Context) {
	if r.next == nil || len(r.cmd.Topics) > 0 {
		return
	}
	errs := map[string]error{}
	for _, name := range r.next.late {
		r.line("Copy", "topic %s to %s, with its records and group offsets. It was created just before the failover", name,
			cmp.Or(r.Broker.ClustersOf(r.link).Target.Label(), "the target"))
		r.out.Topics = append(r.out.Topics, name)
		if !r.ValidateOnly && r.img.TopicByName(name) == nil {
			errs[name] = r.Pairs.Mirror(ctx, r.link.ID, name)
		}
	}
	if r.ValidateOnly {
		return
	}
	_ = await(ctx, func() (waits error) { // errs has the result of each topic
		for _, name := range r.next.late {
			if errs[name] == nil || errors.Is(errs[name], errNotOpen) {
				errs[name] = r.openLate(ctx, name)
			}
			if errors.Is(errs[name], errNotOpen) {
				waits = errNotOpen
			}
		}
		return waits
	})
	for name, err := range errs {
		if err != nil {
			r.out.Errors = append(r.out.Errors, fmt.Sprintf("%s: %s 'hawser link status' shows how far its copy is.", name, advised(err)))
			r.next.waits = "a topic has not reached the live Kafka yet"
		}
	}
}

// hasArrived reports whether a topic is writable on the live Kafka, and fenced on the old one if that is possible.
func hasArrived(img *meta.Image, rec *meta.Mirror) bool {
	f := img.Fences[meta.FenceID(rec.Link, rec.SourceTopic)]
	isFenced := f != nil && aclplan.FenceState(f.State) == aclplan.Fenced
	return stored.OnTarget(img, rec) && (isFenced || f == nil && img.Switchovers[rec.Link].Unfenced != "")
}

func (r *repairRun) openLate(ctx context.Context, name string) error {
	img := r.Broker.Metadata.Image()
	rec := img.Mirrors[img.TopicIDs[name]]
	switch {
	case rec == nil || img.Switchovers[rec.Link] == nil:
		return errors.New("its mirror topic is gone")
	case hasArrived(img, rec):
		return nil
	case rec.State == mirror.Stopped.String() && img.Fences[meta.FenceID(rec.Link, rec.SourceTopic)] == nil && img.Switchovers[rec.Link].Unfenced == "":
		return cmp.Or(r.Pairs.Fence(ctx, r.link.ID, name), errNotOpen)
	case rec.State == mirror.Active.String():
		return cmp.Or(r.Pairs.Open(ctx, r.link.ID, stored.NewMirror(rec, img.Topics[rec.Topic])), errNotOpen)
	}
	return errNotOpen
}

// confirmSuccession is the last step of the plan. A repair of single topics leaves it out.
func (r *repairRun) confirmSuccession(ctx context.Context, debts []*debt) error {
	if r.next == nil || len(r.cmd.Topics) > 0 || !stored.AwaitsRepair(r.img, r.link.ID) {
		return nil
	}
	old := cmp.Or(r.Broker.ClustersOf(r.link).Source.Label(), "the source")
	if why := cmp.Or(r.next.waits, r.unrepaired(debts)); why != "" {
		if !r.ValidateOnly {
			r.warn("%s has not become the standby, because %s. Run the command again when that has ended.", old, why)
			return nil
		}
		r.warn("%s cannot become the standby while %s. If that lasts until the end of this repair, it needs another one.", old, why)
	}
	names := slices.Sorted(maps.Keys(r.next.replaced))
	var sizes topicSizes
	if len(names) > 0 {
		sizes = sizesOf(ctx, r.next.old)
		r.tellReplaced(debts, names, sizes)
	}
	if len(stored.OwnersOf(r.img, r.link.ID).ACLs) > 0 {
		r.line("Revoke", "on the live Kafka any access that %s has revoked in its last seconds", old)
	}
	r.line("Then", "make %s the standby. That %s.", old, r.replacements(names, sizes))
	if r.ValidateOnly {
		return nil
	}
	r.listChoices(ctx) // now, because the reversal gives the quarantine topics to another link
	return r.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if !stored.AwaitsRepair(img, r.link.ID) {
			return nil, nil
		}
		link := *img.Links[r.link.ID]
		link.Pair = new(*cmp.Or(link.Pair, &meta.Pair{}))
		link.Pair.RepairedMs, link.Pair.Overlaps = max(r.Broker.Now().UnixMilli(), img.Switchovers[link.ID].FailoverMs), r.next.replaced
		return []meta.Change{meta.PutLink(&link)}, nil
	})
}

// unrepaired says why records are left on the old Kafka, or is empty. The operator can give up those of a topic whose repair keeps failing. If
// that topic is replaced, the next link offers them again.
func (r *repairRun) unrepaired(debts []*debt) string {
	var failed []string
	for _, d := range debts {
		if d.Err == nil || d.kind != unmirrored {
			continue
		}
		if o := r.next.replaced[d.Topic]; o != nil {
			o.Repaired = nil
		}
		if !topicplan.Acknowledges(settings.Acknowledged(r.link), promoteplan.RecordsStranded, d.Topic) {
			failed = append(failed, d.Topic)
		}
	}
	switch {
	case len(failed) > 0:
		r.warn("To go on without the unmirrored records of %s, run 'hawser link check %s --acknowledge %s:%[1]s'.", failed[0], r.link.Name,
			promoteplan.RecordsStranded)
		return "the repair of " + explain.List(distinct(failed)) + " fails"
	case r.sinksWait:
		return "not all of its records can be read"
	}
	return ""
}

func (r *repairRun) replacements(names []string, sizes topicSizes) string {
	if len(names) == 0 {
		return "keeps all its topics"
	}
	noun := "table"
	for _, name := range names {
		if t := r.img.TopicByName(name); t == nil || !configplan.Compacts(t.Configs[cleanupPolicy]) {
			noun = "topic"
		}
	}
	if len(names) > 1 {
		noun += "s"
	}
	return fmt.Sprintf("replaces its %s %s%s, and keeps its other topics", noun, explain.List(names), sizes.note(names...))
}
