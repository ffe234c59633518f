package task

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Scope says what a comparison reads beside log starts and the positions on the source. The check repeats it all day, so it leaves some out.
type Scope struct{ Configs, Gone bool }

// OfSwitch is the scope of a plan.
var OfSwitch = Scope{Configs: true, Gone: true}

// comparison reads the facts of promoteplan.Differ.
type comparison struct {
	*Tasks
	promoteplan.SwitchFacts
	src     source.Client
	mirrors []stored.Mirror                    // in the order of Topics
	sides   map[string]*promoteplan.TopicSides // by source topic
	answers Answers                            // of readSynced, which asks only for the groups that it lacks
	spares  func(group, topic string) bool     // says which offsets dropGone leaves alone. It can be nil
}

func (t *Tasks) newComparison(mirrors []stored.Mirror) (*comparison, error) {
	src, err := t.link.KnownSource()
	set := t.link.Settings().Offsets
	c := &comparison{Tasks: t, src: src, sides: map[string]*promoteplan.TopicSides{},
		mirrors: slices.DeleteFunc(slices.Clone(mirrors), func(m stored.Mirror) bool { return !m.State.Live() })}
	c.SwitchFacts = promoteplan.SwitchFacts{Topics: make([]promoteplan.TopicSides, len(c.mirrors)), Include: t.include(), GroupPrefix: set.GroupPrefix,
		Syncs: func(group string) bool { return set.Enabled && set.Filters.MatchLocal(group) }, Answered: map[string]bool{}}
	for i, m := range c.mirrors {
		c.Topics[i] = promoteplan.TopicSides{Name: m.Topic.Name, Here: promoteplan.TopicValues{Configs: m.Topic.Configs, Set: m.Topic.Configs}}
		c.sides[m.Rec.SourceTopic] = &c.Topics[i]
	}
	return c, err
}

// Compare returns what applications would find in these mirror topics, but not in their sources. With an error, it has what could be read.
func (t *Tasks) Compare(ctx context.Context, mirrors []stored.Mirror, scope Scope) (promoteplan.Differences, error) {
	c, err := t.newComparison(mirrors)
	if err != nil || len(c.mirrors) == 0 {
		return promoteplan.Differences{}, err
	}
	var errs [5]error
	c.Uses, errs[0] = leaders.UsesWithShares(ctx, t.broker, nil)
	if scope.Gone && errs[0] == nil {
		errs[1] = c.readSynced(ctx)
	}
	answers := Answers{}
	maps.Copy(answers, c.answers)
	positions, err := sourcePositions(ctx, c.src, c.mirrors, answers, nil)
	var beyond, doubtful []offsetplan.GroupGap
	if scope.Gone && err == nil && c.offsetConditions().Runs() {
		beyond, doubtful = c.judgeNow(ctx, answers)
	}
	errs[2] = err
	for name, list := range positions {
		c.addPositions(name, list)
	}
	errs[3] = c.readStarts(ctx)
	if scope.Configs {
		errs[4] = c.readConfigs(ctx)
	}
	d := promoteplan.Differ(c.SwitchFacts)
	d.Beyond, d.Doubtful = beyond, doubtful
	if len(d.Gone) > 0 && !c.wereDeleted(ctx, len(d.Gone)) {
		d.Gone, d.Stay = nil, d.Gone
	}
	return d, cmp.Or(errs[:]...)
}

// mayProveDeletions is false if the metadata alone rules out wereDeleted. After a loss, the source's answer says nothing about what anybody
// has meant.
func (t *Tasks) mayProveDeletions() bool {
	img := t.broker.Metadata.Image()
	log := stored.OffsetsLogOf(img, t.id)
	canTellDeletions := log.Whole() || log.IsUnseen() && t.protecting()
	return t.guard != nil && !stored.HasLoss(img, t.id) && canTellDeletions
}

// proof reports whether the positions that the source lacks of so many groups may be deleted here.
type proof func(ctx context.Context, groups int) bool

// wereDeleted reports whether the positions that the source has just lacked were deleted there, and not lost (rule G8).
func (t *Tasks) wereDeleted(ctx context.Context, groups int) bool {
	return t.mayProveDeletions() && t.guard.WereDeleted(ctx, groups)
}

func setPosition(values *promoteplan.TopicValues, group string, partition int32, offset kafka.Offset) {
	if values.Groups == nil {
		values.Groups = map[string]map[int32]kafka.Offset{}
	}
	if values.Groups[group] == nil {
		values.Groups[group] = map[int32]kafka.Offset{}
	}
	values.Groups[group][partition] = offset
}

func (c *comparison) addPositions(group string, there []offsetplan.Commit) {
	for _, commit := range there {
		if t := c.sides[commit.TopicPartition.Topic]; t != nil {
			setPosition(&t.There, group, commit.TopicPartition.Partition, commit.Offset)
		}
	}
}

// syncedMirrors returns the topics on which the positions that no client has committed are copies of the source's.
func (c *comparison) syncedMirrors() []stored.Mirror {
	img := c.broker.Metadata.Image()
	if stored.LeavesDamage(img, c.id) || !c.link.Settings().Offsets.Wanted() {
		return nil
	}
	// A topic that was a source can have positions of that time. Nothing tells them from those that the sync has written.
	return slices.DeleteFunc(slices.Clone(c.mirrors), func(m stored.Mirror) bool {
		return !m.State.Follows() || m.Rec.RoleChange != nil
	})
}

func (c *comparison) taskMirrors() (list []Mirror) {
	for _, m := range c.mirrors {
		list = append(list, taskMirror(m))
	}
	return list
}

// readSynced reads the positions here, and then asks the source for the same groups by name. Its list would also lack those that the link may
// not see.
func (c *comparison) readSynced(ctx context.Context) error {
	img, following := c.broker.Metadata.Image(), c.syncedMirrors()
	if len(following) == 0 {
		return nil
	}
	positions, err := leaders.Positions(ctx, c.broker, following)
	asked := map[string]bool{}
	for _, p := range positions {
		name, prefixed := strings.CutPrefix(p.Group, c.GroupPrefix)
		rec := img.Mirrors[img.TopicIDs[p.TopicPartition.Topic]]
		if rec != nil && c.sides[rec.SourceTopic] != nil && prefixed && c.Syncs(name) {
			setPosition(&c.sides[rec.SourceTopic].Here, name, p.TopicPartition.Partition, p.Offset)
			asked[name] = true
		}
	}
	if err != nil || len(asked) == 0 {
		return err
	}
	answers, err := groupOffsets(ctx, c.src, slices.Sorted(maps.Keys(asked)), slices.Sorted(maps.Keys(c.sides)), c.answers)
	for name, answer := range answers {
		c.Answered[name] = err == nil && (answer.Err == nil || kafka.CodeOf(answer.Err) == kafka.GroupIDNotFound)
		c.addPositions(name, answer.List)
	}
	if err == nil {
		c.answers = answers
	}
	return err
}

// mayBeginLater reports whether a mirror topic is set to have less than its source. The others may delete a segment a little earlier, but only
// records that are due there too.
func mayBeginLater(m stored.Mirror, include []string) bool {
	start, err := settings.ParseStart(m.Rec.StartSpec)
	return err == nil && start != settings.StartEarliest || m.Rec.Seam != nil || !configplan.FollowsLogStart(include)
}

// readStarts asks the source only about partitions in which a later start can matter.
func (c *comparison) readStarts(ctx context.Context) error {
	var later []Mirror
	for _, m := range c.mirrors {
		if m.State.Follows() && mayBeginLater(m, c.Include) {
			later = append(later, taskMirror(m))
		}
	}
	r := c.offsets.newRound(ctx, later)
	here := map[kafka.TopicPartition]kafka.Offset{} // by source partition
	for tp, b := range r.bounds {
		from := kafka.TopicPartition{Topic: r.topics[tp.Topic].Source, Partition: tp.Partition}
		t := c.sides[from.Topic]
		matters := b.Start > 0 && configplan.Compacts(t.Here.Set["cleanup.policy"])
		for _, positions := range t.There.Groups {
			at, has := positions[tp.Partition]
			matters = matters || has && at >= 0 && at < b.Start
		}
		if matters {
			here[from] = b.Start
		}
	}
	var failure error
	for _, start := range c.src.ListOffsets(ctx, slices.Collect(maps.Keys(here)), settings.StartEarliest) {
		if start.Err != nil {
			failure = cmp.Or(failure, start.Err)
			continue
		}
		from := start.TopicPartition
		t := c.sides[from.Topic]
		if t.Here.Starts == nil {
			t.Here.Starts, t.There.Starts = map[int32]kafka.Offset{}, map[int32]kafka.Offset{}
		}
		t.Here.Starts[from.Partition], t.There.Starts[from.Partition] = here[from], start.Offset
	}
	return cmp.Or(failure, r.unknown)
}

// readConfigs leaves out the topics that get all configs of their source. Config sync reports those that cannot be read.
func (c *comparison) readConfigs(ctx context.Context) error {
	all := len(configplan.Synced(c.Include))+len(configplan.Added(c.Include)) >= len(configplan.Portable())
	var names []string
	for _, m := range c.mirrors {
		if !all || len(m.Rec.Overrides) > 0 {
			names = append(names, m.Rec.SourceTopic)
		}
	}
	if len(names) == 0 {
		return nil
	}
	found, err := c.src.SomeTopicConfigs(ctx, names, configplan.Portable())
	for name, there := range found {
		t := c.sides[name]
		if t == nil || there.Err != nil {
			continue
		}
		t.There.Configs, t.There.Set, t.Here.Configs = there.Values, there.Set, map[string]string{}
		value := c.valuesOf(t.Here.Set)
		for _, key := range configplan.Portable() {
			t.Here.Configs[key] = value(key)
		}
	}
	return err
}

// DropGone deletes the positions that only the sync has written, if they were deleted on the source (rule G8). A planned switch calls it for the
// deletions that no periodic sync has seen.
func (t *Tasks) DropGone(ctx context.Context, mirrors []stored.Mirror) error {
	if !t.dropsGone() {
		return nil
	}
	return t.drop(ctx, mirrors, t.wereDeleted)
}

func (t *Tasks) dropsGone() bool { return t.mayProveDeletions() && !plant.On("deleted-group-stays") }

// syncAndDrop is the periodic sync of all groups. An emergency cannot ask the source which groups it has deleted, so this cluster must follow
// while the source answers. A link with a target does that in dropUnheard.
func (t *Tasks) syncAndDrop(ctx context.Context) Result {
	if t.broker.Streams == nil || !t.dropsGone() {
		return t.offsets.Run(ctx)
	}
	if t.hasTarget() {
		res := t.offsets.Run(ctx)
		if res.Err == nil {
			t.noteUndropped(ctx, t.dropSharesOfPair(ctx))
		}
		return res
	}
	mirrors, read := t.offsets.Here.Mirrors(), Answers{}
	res := t.offsets.over(ctx, mirrors, read)
	if res.Err != nil || len(mirrors) == 0 {
		return res
	}
	wasRead := map[kafka.TopicID]bool{}
	for _, m := range mirrors {
		wasRead[m.ID] = true
	}
	all := stored.Mirrors(t.broker.Metadata.Image(), t.id)
	c, err := t.newComparison(slices.DeleteFunc(all, func(m stored.Mirror) bool { return !wasRead[m.Topic.ID] }))
	if err == nil {
		c.answers, c.spares = read, t.mayHaveBegunHere
		err = c.dropGone(ctx, t.wereDeleted)
		t.noteSourceGroups(read, c.answers)
	}
	t.noteUndropped(ctx, err)
	return res
}

func (t *Tasks) noteUndropped(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil { // the next run tries again
		t.broker.Logger.Debug("cannot look for groups that the source has deleted", "link", t.name, "error", err)
	}
}

// mayHaveBegunHere is for a topic that was live on this cluster. The commits of that time look like copied ones, and a failback after a false alarm
// does not give them to the source. So the source's lack of such a group is a deletion only if a sync has seen the group there.
func (t *Tasks) mayHaveBegunHere(group, topic string) bool {
	img := t.broker.Metadata.Image()
	rec := img.Mirrors[img.TopicIDs[topic]]
	return rec == nil || rec.LastStop != nil && !t.sourceGroups[group]
}

// noteSourceGroups remembers the groups that a sync has read. One that the source lacks stays known while it is asked for, because it has offsets here.
func (t *Tasks) noteSourceGroups(read, asked Answers) {
	prefix, next := t.offsets.Prefix(), map[string]bool{}
	for _, answers := range []Answers{read, asked} {
		for group, answer := range answers {
			if name := offsetplan.GroupName(prefix, group); len(answer.List) > 0 || t.sourceGroups[name] {
				next[name] = true
			}
		}
	}
	t.sourceGroups = next
}

// DropLacked is DropGone for an operator who has accepted that the source has lost them.
func (t *Tasks) DropLacked(ctx context.Context) error {
	return t.drop(ctx, stored.Mirrors(t.broker.Metadata.Image(), t.id), func(context.Context, int) bool { return true })
}

func (t *Tasks) drop(ctx context.Context, mirrors []stored.Mirror, may proof) error {
	if len(mirrors) == 0 || t.broker.Streams == nil {
		return nil
	}
	c, err := t.newComparison(mirrors)
	if err != nil {
		return err
	}
	bounded, cancel := context.WithTimeout(ctx, checkMax)
	defer cancel()
	runErr := t.runners.offsets.Exclusive(bounded, func(ctx context.Context) { err = c.dropGone(ctx, may) })
	return cmp.Or(runErr, err)
}

// LackedGroups names the groups with positions that only the sync has written, and that the source lacks.
func (t *Tasks) LackedGroups(ctx context.Context) ([]string, error) {
	c, err := t.newComparison(stored.Mirrors(t.broker.Metadata.Image(), t.id))
	if err != nil || len(c.mirrors) == 0 {
		return nil, err
	}
	if c.Uses, err = leaders.Uses(ctx, t.broker, nil); err != nil {
		return nil, err
	}
	err = c.readSynced(ctx)
	for name, answer := range c.answers {
		if !c.Answered[name] && kafka.CodeOf(answer.Err) != kafka.GroupAuthorizationFailed { // as while its coordinator is loading
			err = cmp.Or(err, answer.Err)
		}
	}
	return slices.Sorted(maps.Keys(promoteplan.Differ(c.SwitchFacts).Gone)), err
}

// MayHaveGone is false if DropGone would find nothing. It changes nothing. read is what a sync of these topics has just read.
func (t *Tasks) MayHaveGone(ctx context.Context, mirrors []stored.Mirror, read Answers) bool {
	if !t.mayProveDeletions() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, checkMax)
	defer cancel()
	c, err := t.newComparison(mirrors)
	c.answers = read
	if err != nil || c.readSynced(ctx) != nil || len(promoteplan.Differ(c.SwitchFacts).Gone) > 0 {
		return true
	}
	shares, err := c.goneShares(ctx)
	return err != nil || len(shares) > 0
}

func (c *comparison) dropGone(ctx context.Context, may proof) error {
	return cmp.Or(c.dropGoneOffsets(ctx, may), c.dropGoneShares(ctx, may))
}

func (c *comparison) dropGoneOffsets(ctx context.Context, may proof) (err error) {
	if err := c.readSynced(ctx); err != nil {
		return err
	}
	if n := len(promoteplan.Differ(c.SwitchFacts).Gone); n == 0 || !may(ctx, n) {
		return nil
	}
	if c.Uses, err = leaders.Uses(ctx, c.broker, nil); err != nil {
		return err
	}
	r := c.offsets.newRound(ctx, c.taskMirrors())
	gone := promoteplan.Differ(c.SwitchFacts).Gone
	for name, list := range gone {
		isSpared := func(one offsetplan.Commit) bool { return c.spares != nil && c.spares(name, one.TopicPartition.Topic) }
		gone[name] = slices.DeleteFunc(list, isSpared)
		if len(gone[name]) == 0 {
			delete(gone, name)
		}
	}
	if err := c.spareDeleted(ctx, r, gone); err != nil {
		return err
	}
	return cmp.Or(c.deleteOffsets(ctx, r, gone), r.unknown)
}

func (t *Tasks) deleteOffsets(ctx context.Context, r *round, byGroup map[string][]offsetplan.Commit) error {
	var all errgroup.Group
	all.SetLimit(groupsAtOnce)
	for name, gone := range byGroup {
		s := leaders.Sync{Link: t.id, Group: name, Role: meta.RoleMirror}
		for _, commit := range gone {
			s.Dropped = append(s.Dropped, group.Synced{TopicPartition: commit.TopicPartition, Offset: commit.Offset})
			s.Bounds = append(s.Bounds, r.bounds[commit.TopicPartition])
		}
		all.Go(func() error {
			_, err := leaders.Commit(ctx, t.broker, s)
			if err == nil {
				t.broker.Logger.Info("deleted the offsets of a group, because the source no longer has them", "link", t.name, "group", name)
			}
			return err
		})
	}
	return all.Wait()
}
