package carry

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/position"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// When a topic goes to another cluster, its consumers must continue there where they have stopped here. That cluster may have offsets of the same
// groups already: in a failback, they are from before the outage, or from consumers that never left. This file decides which offset each group gets.
//
// viewGroups reads the groups of both clusters once, for many topics. groupView.plan then decides for one topic, without I/O, so a dry run shows
// the same plan that a push commits. In doubt, a group reads records again, and skips none. Suppose that a group was at offset 100 at the failover,
// and is at 150 here. It gets 150 there. If it is still at 100 here, but at 120 there, it has not run here, and keeps 120.
//
// "Here" and "own" mean this cluster. "There" and "theirs" mean the target of the push, which in a failback is the link's source.

// groupView is what was read about the groups of both clusters, for the topics of some pushes.
type groupView struct {
	now       time.Time
	img       *meta.Image
	set       settings.Settings
	own       map[*Topic][]meta.PushCommit                            // under their names here
	sources   map[*Topic]map[groupPartition]*offsetplan.GroupPosition // of pushes, with ownShares
	shown     map[*Topic][]kafka.Offset                               // see pastGaps
	described map[string]offsetplan.TargetGroup
	present   map[string]source.GroupOffsets
	there     map[string][]meta.PushCommit // present, by topic
	losses    stored.Losses
	epochs    leaders.Parts[[]position.Epoch]
	foreign   map[string]bool // see strangers
	droppedMs int64           // see lastDrop
	changed   bool            // see changesSource

	cluster     string                                   // the ID of the target
	listed      []string                                 // its groups that commit offsets, if they were listed
	ownShares   map[*Topic]map[string][]offsetplan.Share // under their names here
	logs        leaders.Parts[leaders.State]             // see needsLog
	theirShares map[string]source.Shares
	topologies  map[string]*leaders.Topology // of the streams groups here
	configured  map[*Topic][]string          // groups of this cluster whose configs are compared
	configs     map[string]source.TopicConfigs
	support     offsetplan.GroupSupport // zero if no group needs it
}

// viewGroups reads the groups. With members, it describes all groups of the target. Otherwise, only share groups and streams groups.
func (r Groups) viewGroups(ctx context.Context, img *meta.Image, target source.Target, topics []*Topic, members bool) (v groupView, err error) {
	v = groupView{now: r.Broker.Now(), img: img, set: r.Settings(), own: map[*Topic][]meta.PushCommit{}, described: map[string]offsetplan.TargetGroup{}}
	v.droppedMs = lastDrop(img, r.ID)
	v.losses = stored.LossesOf(img, r.ID)
	v.changed = v.changesSource(r.ID)
	if link := img.Links[r.ID]; link != nil {
		v.cluster = link.RemoteClusterID
	}
	if err := r.readSources(ctx, &v, topics); err != nil {
		return v, err
	}
	// While a push copies, only positions are synced.
	final := members || slices.ContainsFunc(topics, func(t *Topic) bool { return t.stage() != pushplan.Copying && t.given == nil })
	var names []string
	for _, t := range topics {
		for name := range v.ownShares[t] {
			names = append(names, v.nameThere(name))
		}
		names = slices.AppendSeq(names, maps.Keys(v.merged(t).Copied))
		for _, c := range v.own[t] {
			names = append(names, v.nameThere(c.Group))
		}
		for name := range v.beforeDiscarded(t) {
			names = append(names, v.nameThere(name))
		}
		for _, c := range t.Target.Groups {
			names = append(names, c.Group)
		}
	}
	watchesAll := v.set.Push.Offsets.Wanted() && slices.ContainsFunc(topics, (*Topic).moves) // also groups that the source lacks (rule G9)
	writesBack := func(t *Topic) bool { return t.Failback && t.method().Writes() }
	needsTheirGroups := final && slices.ContainsFunc(topics, writesBack)
	if watchesAll && !members {
		if v.listed, err = target.Groups(ctx); err != nil {
			return v, err
		}
		names = append(names, slices.DeleteFunc(slices.Clone(v.listed), topicplan.ServiceGroup)...)
	} else if members {
		if v.listed, err = target.Groups(ctx); err != nil {
			return v, err
		}
		all := slices.DeleteFunc(distinct(slices.Concat(v.listed, names)), topicplan.ServiceGroup)
		described, err := target.DescribeGroups(ctx, all)
		if err != nil {
			return v, err
		}
		maps.Copy(v.described, described)
		if slices.ContainsFunc(topics, (*Topic).willDelete) {
			names = all
		}
	} else if len(names) == 0 && !needsTheirGroups {
		return v, nil
	}
	others, err := target.OtherGroups(ctx)
	if err != nil {
		return v, err
	}
	maps.Copy(v.described, others)
	if v.theirShares, err = readShares(ctx, target, others, targetNames(topics)); err != nil {
		return v, err
	}
	if err := r.viewKinds(ctx, target, topics, &v, final); err != nil {
		return v, err
	}
	names = distinct(names)
	if final {
		if v.foreign, err = v.strangers(ctx, target, topics, names); err != nil {
			return v, err
		}
	}
	v.epochs = r.recreatedEpochs(ctx, topics)
	names = slices.DeleteFunc(distinct(slices.AppendSeq(names, maps.Keys(v.foreign))), func(name string) bool { return others[name].Share })
	v.present, err = target.GroupOffsets(ctx, names, targetNames(topics))
	v.there = byTopic(v.present, func(g source.GroupOffsets) []offsetplan.Commit { return g.List })
	v.dropForgotten()
	v.shown = r.pastGaps(ctx, v.own)
	return v, err
}

func distinct(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

func byTopic[G any](groups map[string]G, commits func(G) []offsetplan.Commit) map[string][]meta.PushCommit {
	all := map[string][]meta.PushCommit{}
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		for _, c := range commits(groups[name]) {
			tp := c.TopicPartition
			all[tp.Topic] = append(all[tp.Topic], meta.PushCommit{Group: name, Partition: tp.Partition, Offset: c.Offset, Metadata: c.Metadata})
		}
	}
	return all
}

// willDelete reports whether the source still has the topic that a failback creates again.
func (t *Topic) willDelete() bool { return t.method() == pushplan.Recreate && !t.Target.Deleted }

func (v groupView) nameThere(group string) string {
	return strings.TrimPrefix(group, v.set.Offsets.GroupPrefix)
}

// committed returns the offsets on this cluster that a push may carry to the target.
func (r Groups) committed(ctx context.Context, t *Topic) (list []meta.PushCommit, _ error) {
	set := r.Settings().Push.Offsets
	if t.method() == pushplan.DiscardWrites || !t.Failback && !set.Wanted() {
		return nil, nil
	}
	all, err := r.commitsOn(ctx, t)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if !t.Failback && !set.Filters.Match(name) || topicplan.ServiceGroup(name) {
			continue
		}
		slices.SortFunc(all[name], func(a, b group.Synced) int {
			return cmp.Compare(a.TopicPartition.Partition, b.TopicPartition.Partition)
		})
		for _, o := range all[name] {
			list = append(list, meta.PushCommit{Group: name, Partition: o.TopicPartition.Partition, Offset: o.Offset, Metadata: o.Metadata})
		}
	}
	return list, err
}

// GroupPlan is what a push does with the groups of its topic. They have the names of the target.
type GroupPlan struct {
	carried []meta.PushCommit // offsets of this cluster
	// kept are offsets of the source that must be set again, because its topic is deleted or has lost records.
	kept      []meta.PushCommit
	places    []*place    // nil in a failback
	written   []string    // groups that have got their positions
	wanted    shareStates // also those that the target has already
	ownShares []ownShare
	shares    map[string][]offsetplan.Share // the states that the target gets
	reopened  map[string][]offsetplan.Share // those that this cluster gets, under its names
	streams   map[string]*leaders.Topology  // groups that are created
	configs   map[string]map[string]*string
	Needed    []Permission // that the principal lacks
	// Translated and Behind are those of meta.PushDetails, and Input is that of pushplan.Returning.
	Translated, Behind []meta.PushCommit
	Input              bool
	// OnlyThere has the offsets of synced groups that the target has, and this cluster lacks. SharesOnlyThere is for share groups.
	OnlyThere, SharesOnlyThere []meta.PushCommit
	// These say why a group of this topic has not got its position. Refusal is about the groups in refused, and lasts until somebody corrects its
	// cause. Failure can end by itself.
	Refusal, Failure error
	refused          []string

	// Where the target has an offset already, but with a leader epoch, it can be renewed: it is committed again, without the epoch. A failback
	// lists the other such commits as spared. See outdatesEpoch and isPastOldEnd.
	renewed map[groupPartition]bool
	spared  []groupPartition

	moves []string // one example for each group whose offset changes

	// The groups of each warning. Warnings has the sentence that explains it.
	back, lowered, left, passed, doubled, expired, inUse         []string // consumer groups
	shareNames, noShares, otherKind, repeating, unplaced, unseen []string // share groups
	classic                                                      []string // streams groups

	repeated int64    // finished records that the groups in repeating get again
	notes    []string // more warnings
}

// Err says why a group of the topic has not got its position. p can be nil.
func (p *GroupPlan) Err() error {
	if p == nil {
		return nil
	}
	return cmp.Or(p.Refusal, p.Failure)
}

// InUse lists the groups that have not got their offsets, because they have members on the target.
func (p *GroupPlan) InUse() []string { return distinct(p.inUse) }

func (p *GroupPlan) fail(group string, err error) {
	if source.IsRefusal(err) {
		p.Refusal, p.refused = cmp.Or(p.Refusal, err), append(p.refused, group)
	} else {
		p.Failure = cmp.Or(p.Failure, err)
	}
}

type groupPartition struct {
	group     string
	partition int32
}

// plan decides what the groups of a topic get on the target.
func (v groupView) plan(t *Topic) *GroupPlan {
	p := &GroupPlan{renewed: map[groupPartition]bool{}}
	theirs := v.there[t.Target.Name]
	if t.method() == pushplan.Recreate && !t.willDelete() {
		theirs = t.Target.Groups // Kafka has deleted them with the topic, but the push has saved them
	}
	there := map[groupPartition]kafka.Offset{}
	for _, c := range theirs {
		there[groupPartition{c.Group, c.Partition}] = c.Offset
	}
	own := map[string]bool{}
	for _, c := range v.own[t] {
		own[c.Group] = true
	}
	v.planOwnOffsets(t, p, own, there)
	v.planTheirOffsets(t, p, own, theirs, there)
	v.planDiscarded(t, p, theirs)
	v.chooseShares(t, p)
	p.SharesOnlyThere = v.sharesOnlyThere(t)
	v.planKinds(t, p)
	return p
}

// planOwnOffsets chooses the offsets of this cluster that the target gets. It removes the offsets that they replace from there.
func (v groupView) planOwnOffsets(t *Topic, p *GroupPlan, own map[string]bool, there map[groupPartition]kafka.Offset) {
	stop := stored.AtStop(v.img, v.img.Mirrors[t.Topic])
	rereads := v.rereads(t)
	lastNamed := "" // in p.moves
	for i, c := range v.own[t] {
		key := groupPartition{v.nameThere(c.Group), c.Partition}
		s := offsetplan.OffsetStates{Then: kafka.NoOffset, Here: c.Offset, There: offsetIn(there, key), Separate: v.separate(t, c.Group),
			Live: t.method().Writes(), Own: rereads}
		if stop != nil {
			s.Then = offsetIn(stop.Groups[c.Group], c.Partition)
		}
		if t.method() == pushplan.MirrorAgain && int(c.Partition) < len(t.Parts) {
			s.Here = min(s.Here, t.Parts[c.Partition].Kept) // it may be in the gap, where the source has other records
		}
		verdict := offsetplan.Carry
		if t.Failback {
			s.Lost = v.mayBeLost(t, key, s)
			verdict = offsetplan.MergeOffset(s)
			p.noteInput(meta.PushCommit{Group: key.group, Partition: c.Partition, Offset: s.Here}, s)
		}
		if !s.Separate && max(s.Here, s.There, v.shownStart(t, c.Partition)) < t.startThere(c.Partition) {
			p.expired = append(p.expired, key.group)
		}
		syncedName := v.set.Offsets.GroupPrefix + key.group
		nameIsTaken := c.Group != syncedName && own[syncedName] // by the group that was synced from there
		switch {
		case v.described[key.group].Share:
			p.shareNames = append(p.shareNames, c.Group)
		case verdict == offsetplan.Leave, nameIsTaken:
			p.left = append(p.left, c.Group)
		case verdict != offsetplan.Keep:
			c.Group = key.group
			outdatedByFailback := t.Failback && stop != nil && v.outdatesEpoch(t, key, s)
			outdatedOnStandby := !t.Failback && stored.PolicyOf(t.Push).Final && v.isPastOldEnd(t, key, s.There)
			if outdatedByFailback || outdatedOnStandby {
				p.renewed[key] = true
			}
			if shown := v.shown[t]; i < len(shown) && shown[i] > c.Offset && !s.Separate {
				c.Offset, s.Here = shown[i], shown[i]
			}
			if rereads && !s.Separate {
				c.Offset = p.pass(t.passed(c.Partition), c)
			}
			if !s.Separate {
				c.Offset = p.pass(t.repaired(v.img, c.Partition), c)
			}
			p.carried = append(p.carried, c)
			delete(there, key)
			// Below the log start of the source, there is nothing to read again.
			resumesAt := min(c.Offset, max(s.Here, t.passed(c.Partition).To))
			if verdict == offsetplan.CarryBack && max(resumesAt, t.startThere(c.Partition)) < s.There {
				p.back = append(p.back, c.Group)
			}
			changes := s.Here != s.There && c.Offset != s.There
			if changes && lastNamed != c.Group {
				lastNamed = c.Group
				p.moves = append(p.moves, moveText(c, s.There, t.method()))
			}
		}
	}
}

// isPastOldEnd reports whether a commit of the target has a leader epoch, and is beyond the end at which a push has continued the target's log.
// Suppose that a group has committed offset 4 there, and that the target has then lost the offsets 2 and 3. The push writes those records again, and
// they get a newer epoch than the commit has. Kafka's Java consumer takes that for a truncation, and goes back to offset 2. So even the same offset
// must be committed again (rule H3). An earlier commit keeps its epoch, which can show the consumer a loss that this cluster has not seen.
func (v groupView) isPastOldEnd(t *Topic, key groupPartition, there kafka.Offset) bool {
	return v.epochThere(t, key) != kafka.NoEpoch && there > stored.PartOf(t.Push, key.partition).Base
}

// planTheirOffsets looks at the target's offsets that this cluster does not replace. Such an offset must be committed again if it is outside the
// target's log, or if the topic is deleted there.
func (v groupView) planTheirOffsets(t *Topic, p *GroupPlan, own map[string]bool, theirs []meta.PushCommit, unreplaced map[groupPartition]kafka.Offset) {
	rereads := v.rereads(t)
	for _, c := range theirs {
		_, stays := unreplaced[groupPartition{c.Group, c.Partition}]
		if stays && v.syncs(c.Group) {
			p.OnlyThere = append(p.OnlyThere, c)
		}
		// Above end, the group would skip appended records. It can be there if the source has lost its last records.
		end := v.endThere(t, c.Partition)
		part := stored.PartOf(t.Push, c.Partition)
		nameHere := v.set.Offsets.GroupPrefix + c.Group
		runsHere := own[nameHere] && !v.separate(t, nameHere)
		if rereads && runsHere && part.Tail != kafka.NoOffset {
			// The group's first commit on the partition was not mirrored, so the state of this cluster lacks what it has read there.
			end = max(part.Tail, t.passed(c.Partition).To)
		} else if stays && t.appends(c.Partition) && c.Offset > end {
			end = v.beforeLoss(t, c)
			p.lowered = append(p.lowered, c.Group)
		}
		beyond := t.appends(c.Partition) && c.Offset > end
		if beyond {
			c.Offset = end
		}
		expired := t.method().Writes() && !v.foreign[c.Group] && c.Offset < t.startThere(c.Partition)
		if expired {
			c.Offset = t.startThere(c.Partition)
		}
		if stays && (beyond || expired || t.method() == pushplan.Recreate) {
			p.kept = append(p.kept, c)
		}
	}
}

// rereads reports whether all synced groups get the offsets of this cluster, also those that have not moved here (rules F7 and F13).
func (v groupView) rereads(t *Topic) bool {
	m := v.img.Mirrors[t.Topic]
	replacesState := stored.PolicyOf(t.Push).Leads && v.changed
	droppedSinceStop := m != nil && v.droppedMs > 0 && v.droppedMs >= m.StateMs
	return t.Merged().OwnOffsets || replacesState || droppedSinceStop
}

// appends reports whether a failback adds records to what the source has in a partition.
func (t *Topic) appends(partition int32) bool {
	return t.Failback && t.method().Writes() && t.method() != pushplan.Recreate && int(partition) < len(t.Parts)
}

// endThere returns the source's log end before the failback appended. If another write has interrupted an earlier run with translated offsets, that
// end is no longer known, and the last shared offset stands for it.
func (v groupView) endThere(t *Topic, partition int32) kafka.Offset {
	part := stored.PartOf(t.Push, partition)
	if t.method() == pushplan.SameOffsets {
		return max(part.Base, part.Kept)
	}
	stop, gapEnd := v.stopOf(t, partition)
	pushedBefore := t.method() == pushplan.TranslateOffsets && part.From > max(stop, gapEnd)
	if pushedBefore && part.Kept != kafka.NoOffset {
		return min(part.Base, part.Kept)
	}
	return part.Base
}

// startThere returns the log start of the source in a failback. Below it, auto.offset.reset would decide, and its default skips the pushed records.
func (t *Topic) startThere(partition int32) kafka.Offset {
	if starts := t.Merged().Starts; int(partition) < len(starts) {
		return starts[partition]
	}
	return 0
}

func offsetIn[K comparable](offsets map[K]kafka.Offset, key K) kafka.Offset {
	if offset, is := offsets[key]; is {
		return offset
	}
	return kafka.NoOffset
}

// separate reports whether a group of this cluster may be another application than its namesake on the source. A topic with a prefix that
// nobody has written to has been a drill.
func (v groupView) separate(t *Topic, group string) bool {
	sync := v.set.Offsets
	lacksPrefix := !strings.HasPrefix(group, sync.GroupPrefix)
	isFilteredOut := sync.Wanted() && !sync.Filters.Match(v.nameThere(group))
	wasDrill := v.set.Prefix != "" && !t.method().Writes()
	return lacksPrefix || isFilteredOut || wasDrill
}

func moveText(c meta.PushCommit, there kafka.Offset, method pushplan.Method) string {
	switch {
	case there == kafka.NoOffset:
		return fmt.Sprintf("'%s' (new)", c.Group)
	case method == pushplan.TranslateOffsets:
		return "'" + c.Group + "'"
	}
	return fmt.Sprintf("'%s' (partition %d from %d to %d)", c.Group, c.Partition, there, c.Offset)
}

// movesShown is how many moved groups a command names for one topic.
const movesShown = 20

// Names lists the groups that get positions, those that get configs, and the streams groups that are created.
func (p *GroupPlan) Names() (placed, configured, streams []string) {
	placed = slices.Collect(maps.Keys(p.shares))
	for _, c := range p.carried {
		placed = append(placed, c.Group)
	}
	return distinct(placed), slices.Sorted(maps.Keys(p.configs)), slices.Sorted(maps.Keys(p.streams))
}

// Changes says what the plan does to the target.
func (p *GroupPlan) Changes() (list []string) {
	if len(p.moves) > 0 {
		list = append(list, "Move the groups "+brief.List(p.moves, movesShown)+".")
	}
	if len(p.shares) > 0 {
		list = append(list, "Set the start offsets of the share groups "+brief.Quoted(slices.Collect(maps.Keys(p.shares)))+", and acknowledge the "+
			"later records that they have finished. The attempts of unfinished records are counted again.")
	}
	if len(p.streams) > 0 {
		list = append(list, "Create the streams groups "+brief.Quoted(slices.Collect(maps.Keys(p.streams)))+".")
	}
	for _, group := range slices.Sorted(maps.Keys(p.configs)) {
		list = append(list, fmt.Sprintf("Give group '%s' %s.", group, configsText(p.configs[group])))
	}
	return list
}

// Warnings says which groups repeat or skip records, or stay behind.
func (p *GroupPlan) Warnings() (list []string) {
	say := func(groups []string, format string) {
		if len(groups) > 0 {
			list = append(list, fmt.Sprintf(format, brief.Quoted(groups)))
		}
	}
	say(p.back, "The groups %s have read further on the source. They go back to their offsets of this cluster, and read those records again.")
	say(p.lowered, "The groups %s have committed beyond the end that the source had before the failback. So that they skip nothing, they go "+
		"back to the last offset that both clusters share.")
	say(p.left, "The offsets of the groups %s do not return. The link has not synced them, or this was a drill, so their names on the source may "+
		"belong to other applications. If they do not, reset their offsets there.")
	say(p.shareNames, "The offsets of the groups %s are not committed, because share groups have these names on the other cluster. Those continue "+
		"where they stopped there.")
	say(p.passed, "The groups %s continue after the unmirrored records. Run a repair to deliver those, unless you have done that already.")
	say(p.doubled, "The groups %s are still before unmirrored records of the source. They read those, and again what applications or a repair "+
		"have repeated. To avoid that, let them catch up on this cluster first.")
	say(p.expired, "The groups %s have not read records that the source has deleted. To have those, let them catch up on this cluster before the failback "+
		"finishes, or have it create the source's topic again.")
	say(p.inUse, "The offsets of the groups %s were not committed on the other cluster, because they have members there, or the principal may not "+
		"commit them.")
	say(p.unplaced, "The share groups %s have no position on some partitions, and get all records there, also old ones. To avoid that, set their "+
		"offsets on the source first.")
	say(p.unseen, "The share groups %s may have passed jobs on this cluster that still wait for them on the source. They get those there, also if they have "+
		"finished them on this cluster.")
	say(p.noShares, "The other cluster has no share groups, so the state of %s stays on this cluster. Enable them there (share.version=1).")
	say(p.otherKind, "The state of the share groups %s stays on this cluster, because groups of another kind have these names on the other cluster. Delete "+
		"those first.")
	say(p.classic, "The streams groups %s get their offsets, but cannot be created as streams groups on the other cluster. Restart their "+
		"applications there. If it has no streams groups, set group.protocol=classic.")
	say(p.repeating, "The share groups %s may get up to "+fmt.Sprint(p.repeated)+" finished records again, because an unfinished record is far before those. "+
		"On Apache Kafka, CLUSTER_ACTION on the cluster prevents that.")
	if p.Refusal != nil {
		list = append(list, fmt.Sprintf("The groups %s lack their last offsets on the target, so they can repeat or skip records there. Set their "+
			"offsets before you start them. The error was: %v", brief.Quoted(p.refused), p.Refusal))
	}
	return append(list, p.notes...)
}
