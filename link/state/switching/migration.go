package switching

import (
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/link/state/board"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/purpose"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/rest/api"
)

// promotedMax limits the topics of one command.
const promotedMax = 50

// migrating is for a link whose topics move here for good.
func (j *judging) migrating() {
	j.troubles()
	j.target()
	j.outside()
	set := j.link.Settings
	missing := j.toMirror()
	facts := j.boardFacts()
	j.rows = board.Make(facts)
	j.Migration = j.migration(facts, missing)
	if j.allMoved() {
		j.Errors = append(j.Errors, j.leftBehind()...)
	}
	j.Errors.about(RefusesWrites, names(j.topics, j.refusesWrites)) // only now, because a promotion is its remedy

	all := union(names(j.topics, every), slices.Concat(missing, j.returning()))
	j.sumUpMove(facts, Note{Kind: IsMigrating, N: int64(j.Migration.TopicsMoved), Names: all, OmitsDestination: len(j.onFormerTarget()) > 0})
	if j.Unselected > 0 {
		j.Says.add(Note{Kind: LeavesUnselected, N: int64(j.Unselected)})
	}
	j.copyingToTarget()
	j.oldFacts()
	j.disaster()
	j.returns()
	j.keptOnSource()
	if len(j.topicsIn(api.TopicInUse)) > 0 {
		j.Details.say(StopsApplications)
	} else if j.allMoved() {
		j.Details.about(GroupsOnSource, j.groupsWith(api.OffsetsFollow))
	}
	if !plant.On("advice-forgets-writers") {
		j.Details.about(OffsetsArrived, ReadyGroups(j.Migration))
	}
	j.Migration.GroupsOnTarget = limited(without(j.targetGroups(), j.groupsWith(api.OffsetsFollow)))
	if len(missing) > 0 {
		j.Details.add(Note{Kind: NotMirroredYet, Names: missing, Yes: set.Manual || j.autoMirroringWaits(), Text: set.Prefix})
	}
	if note := NoteOfReturned(j.Migration); len(note.Names) > 0 {
		j.Details.add(note)
	}
	wave, ofRegistry := Wave(j.Migration)
	j.Details.about(StopsRegistry, ofRegistry)
	j.Details.about(CanMove, wave)
	if j.onlyLinkIsLeft() {
		j.afterMoving()
	}
}

// isAboutItsTopics reports whether an error keeps only the topics that it names from moving.
func isAboutItsTopics(n Note) bool {
	ofAutoMirroring := n.Code == "TASK_IN_ERROR" && slices.Equal(n.Names, []string{"AutoCreateMirror"}) && n.Cause == nil
	ofGroups := n.Code == promoteplan.OffsetsStranded || n.Code == promoteplan.OffsetsLost
	return ofAutoMirroring || ofGroups || slices.Contains([]Kind{TopicProblem, Behind, NotMirrored, StrandedAfterMove, RecordsNotPushed, LostRecords, HaltedPartitions, ReplacedTopics,
		DeletedTopics, DeletedRecords, LacksLeaders, LacksReplicas, StopsOnTarget, LeftOnTarget, OpensNowhere,
		StrandedOutside, StrandedHere, OpenedBeforeTarget, OverlapNeedsRepair, OverlapNeedsChoice, OverlapIsSaved, OverlapIsCopied}, n.Kind)
}

// toMirror lists the topics that must move, and have no mirror topic.
func (j *judging) toMirror() []string {
	set := j.link.Settings
	return those(union(j.LastMissing, j.LastTaken), func(name string) bool {
		return set.Selects(strings.TrimPrefix(name, set.Prefix)) && !set.Unneeded(name) && j.returnWaitsFor(name) == ""
	})
}

// unmirrored lists those of them whose names are free here.
func (j *judging) unmirrored() []string { return without(j.toMirror(), j.LastTaken) }

func (j *judging) allMoved() bool {
	m := j.Migration
	return m != nil && m.Topics > 0 && m.TopicsMoved == m.Topics
}

func (j *judging) onlyLinkIsLeft() bool {
	return j.allMoved() && len(j.Errors) == 0 && !j.Details.has(GroupsOnSource) && !(j.owesRepair() && j.sourceAnswers())
}

func (j *judging) stepOfMigration() string {
	switch following := j.count(Topic.mirrors) > 0; {
	case j.onlyLinkIsLeft():
		return purpose.StepDelete
	case j.Details.has(CopiesToTarget): // small topics can move long before the others are copied
		return purpose.StepMirror
	case j.allMoved(), j.Details.has(CanMove), j.count(Topic.isUnderway) > 0:
		return purpose.StepMove
	case following && len(j.Errors) > 0:
		return purpose.StepPrepare
	case !following, len(j.topicsIn(api.TopicCopying)) > 0 && j.Target == nil:
		return purpose.StepMirror
	}
	return purpose.StepMove
}

func (j *judging) refusesWrites(t Topic) bool {
	return t.State != mirror.PendingStopped && j.Seen[t.Name].Refuses
}

// autoMirroringWaits is true after a failover of the whole link.
func (j *judging) autoMirroringWaits() bool {
	o := j.link.Image.Outages[j.link.Link.ID]
	return j.link.Step.Open() || o != nil && o.Whole && o.DownMs != 0
}

// needsNames reports whether the next topics must be mirrored one by one.
func (j *judging) needsNames() bool {
	set := j.link.Settings
	return j.autoMirroringWaits() || set.Manual && slices.ContainsFunc(j.LastMissing, set.Unneeded)
}

func (j *judging) firstUnmirrored() Advice {
	name := j.unmirrored()[0]
	return Advice{Names: []string{name, strings.TrimPrefix(name, j.link.Settings.Prefix)}}
}

func (j *judging) nextWave() Advice {
	ready, _ := Wave(j.Migration)
	return Advice{Names: ready[:min(len(ready), promotedMax)]}
}

// afterMoving says who still needs the link, or that nobody does.
func (j *judging) afterMoving() {
	s := j.link
	switch {
	case j.awaitsDecision():
		j.Details.say(KeepsForRepair)
	case s.Settings.HasAddress:
		j.Details.say(AddressInUse)
	case !j.sourceAnswers() && j.Says.has(HasFailedOverToTarget): // another warning says that, and the link is still needed
	case !j.sourceAnswers():
		j.Warnings.add(j.silent(DownAfterMove))
	case !j.checked() || j.count(j.isCompared) < len(j.topics):
		j.Details.say(ComparesAfterMove)
	case s.Settings.TwoWay && (j.MirroredThere == nil || len(j.MirroredThere) > 0), j.count(func(t Topic) bool { return t.Rec.Hold != nil }) > 0:
		j.Details.say(OtherNeedsLink)
	case len(s.Fences) > 0 && stored.LinkFence(s.Image, s.Link.ID) != nil: // its patterns would close new topics of the source for good
		j.Details.add(Note{Kind: FenceBeforeDeletion, Yes: j.Details.has(MayReturn)})
	case stored.LinkFence(s.Image, s.Link.ID) == nil && stored.CheckNoPushes(s.Image, s.Link) == nil && j.Registry.Unfinished == "":
		var idle []string
		for _, t := range j.topics {
			idle = append(idle, j.Readers[t.Name].Idle...)
		}
		j.Details.add(Note{Kind: LinkIsDone, Names: union(idle, nil), Yes: j.Details.has(MayReturn), N: int64(len(s.Fences))})
	}
}

// isCompared reports whether the link has looked at the source of a topic since it has moved.
func (j *judging) isCompared(t Topic) bool {
	_, known := j.Readers[t.Name]
	return known && j.isCountedOrAccepted(t) && !j.lacksLookAtCommits(t)
}

// awaitsDecision reports whether the link has something that only a repair can bring back.
func (j *judging) awaitsDecision() bool {
	img := j.link.Image
	id := j.link.Link.ID
	purged := func(t Topic) bool { return t.Rec.Spared != nil && t.Rec.Spared.Records > 0 }
	waits := func(a stored.Aside) bool { return a.Owed(img) || a.Held(img) > 0 }
	return slices.ContainsFunc(stored.SetAside(img, id), waits) || len(stored.OwedCommits(img, id)) > 0 || j.Warnings.has(Unrepaired) ||
		j.count(purged) > 0 || j.damage(loss.TopicDeleted, loss.MassDeletion).Count > 0
}
