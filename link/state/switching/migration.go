package switching

import (
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/purpose"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/rest/api"
)

const (
	// migrationListMax limits each list of api.Migration, and promotedMax the topics of one command.
	migrationListMax = 200
	promotedMax      = 50
)

// migrating judges a link whose topics move here for good, and returns its step.
func (j *judging) migrating() (step string) {
	set := j.link.Settings
	moved := names(j.topics, not(Topic.mirrors))
	missing := those(union(j.LastMissing, j.LastTaken), func(name string) bool {
		return set.Selects(strings.TrimPrefix(name, set.Prefix)) && !set.Unneeded(name)
	})
	all := union(names(j.topics, every), missing)
	var groups []string
	for _, t := range j.topics {
		groups = append(groups, j.Readers[t.Name].Running...)
	}
	groups = union(groups, nil)
	written := names(j.topics, j.isWritten)
	ready := names(j.topics, j.canMove)
	if j.strandedAfterMove() || len(j.Errors) > 0 {
		ready = nil
	}
	some := func(list []string) []string { return append([]string{}, list[:min(len(list), migrationListMax)]...) }
	j.Migration = &api.Migration{Topics: len(all), TopicsMoved: len(moved), CanMove: some(ready), GroupsOnSource: some(groups),
		WrittenOnSource: some(written), NotMirrored: some(missing)}

	j.State = api.Migrating
	j.Says.add(Note{Kind: IsMigrating, N: int64(len(moved)), Names: all})
	if j.Unselected > 0 {
		j.Says.add(Note{Kind: LeavesUnselected, N: int64(j.Unselected)})
	}
	j.Details.about(CanMove, ready)
	if len(groups) > 0 {
		j.Details.add(Note{Kind: GroupsOnSource, Names: groups})
	}
	j.Details.about(WrittenOnSource, written)
	if len(missing) > 0 {
		j.Details.add(Note{Kind: NotMirroredYet, Names: missing, Yes: set.Manual || j.autoMirroringWaits(), Text: set.Prefix})
	}
	switch following := len(j.topics) - len(moved); {
	case len(all) > 0 && len(moved) == len(all):
		j.State = api.Migrated
		return j.afterMoving(len(groups) > 0)
	case len(j.Errors) > 0 && following > 0:
		return purpose.StepPrepare
	case len(ready) > 0:
		j.suggestPromotion(ready[:min(len(ready), promotedMax)])
	case following == 0 && j.sourceAnswers() && len(j.Errors) == 0:
		j.suggestMirroring(missing)
		return purpose.StepMirror
	case following == 0 || j.Details.has(FirstCopy):
		return purpose.StepMirror
	}
	return purpose.StepMove
}

// isWritten is false with forwarding, where the promotion itself takes the source from the producers.
func (j *judging) isWritten(t Topic) bool {
	seen := j.Seen[t.Name]
	return t.mirrors() && seen.Written && seen.RPO != nil && !j.link.Settings.Forwards
}

func (j *judging) canMove(t Topic) bool {
	seen := j.Seen[t.Name]
	readers, known := j.Readers[t.Name]
	return t.State == mirror.Active && j.sourceAnswers() && seen.Problem == "" && !seen.behind(RPOMax) && !j.isWritten(t) && known &&
		len(readers.Running) == 0
}

// autoMirroringWaits is true after a failover of the whole link.
func (j *judging) autoMirroringWaits() bool {
	o := j.link.Image.Outages[j.link.Link.ID]
	return j.link.Step.Open() || o != nil && o.Whole && o.DownMs != 0
}

func (j *judging) suggestMirroring(missing []string) {
	set := j.link.Settings
	switch free := without(missing, j.LastTaken); {
	case len(free) == 0, j.Next != "", j.Fix != "":
	case j.autoMirroringWaits(), set.Manual && slices.ContainsFunc(j.LastMissing, set.Unneeded): // a filter would take those that stay
		j.Fix = shellword.Command("hawser mirror create", free[0], "--link="+j.LinkName, "--source-topic="+strings.TrimPrefix(free[0], set.Prefix))
	case set.Manual:
		j.Next = obstacle.MirrorAll
	}
}

func (j *judging) suggestPromotion(topics []string) {
	if j.Next != "" || j.Fix != "" {
		return
	}
	flags, list := "--link="+shellword.Quote(j.LinkName)+" --wait", strings.Join(topics, " ")
	j.Fix = "hawser mirror promote " + list + " " + flags
	if slices.ContainsFunc(topics, func(name string) bool { return strings.HasPrefix(name, "-") }) {
		j.Fix = "hawser mirror promote " + flags + " -- " + list
	}
}

// strandedAfterMove turns records that only the source has into an error, unless the user has accepted that.
func (j *judging) strandedAfterMove() bool {
	at := slices.IndexFunc(j.Warnings, func(n Note) bool { return n.Kind == Stranded })
	if at < 0 || !slices.ContainsFunc(j.Warnings[at].Names, not(j.link.Settings.MayStrand)) {
		return false
	}
	stranded := j.Warnings[at]
	stranded.Kind = StrandedAfterMove
	j.Warnings = slices.Delete(j.Warnings, at, at+1)
	j.Errors.add(stranded)
	if j.sourceAnswers() {
		j.suggest(obstacle.Repair)
	}
	return true
}

// afterMoving advises deleting the link only if nobody needs it any more. Otherwise, it says who does.
func (j *judging) afterMoving(groupsLeft bool) (step string) {
	s := j.link
	switch {
	case len(j.Errors) > 0, groupsLeft, j.Next != "", j.Fix != "":
		return purpose.StepMove
	case j.awaitsDecision():
		j.Details.say(KeepsForRepair)
	case s.Settings.HasAddress:
		j.Details.say(AddressInUse)
	case !j.sourceAnswers():
		j.Warnings.add(j.silent(DownAfterMove))
	case !j.checked() || j.count(j.isCompared) < len(j.topics):
		j.Details.say(ComparesAfterMove)
	case s.Settings.TwoWay && (j.MirroredThere == nil || len(j.MirroredThere) > 0), j.count(func(t Topic) bool { return t.Rec.Hold != nil }) > 0:
		j.Details.say(OtherNeedsLink)
	case len(s.Fences) > 0:
		j.Details.say(FenceBeforeDeletion)
		j.Next = obstacle.Unfence
	case stored.LinkFence(s.Image, s.Link.ID) == nil && stored.CheckNoPushes(s.Image, s.Link) == nil && j.Registry.Unfinished == "":
		var idle []string
		for _, t := range j.topics {
			idle = append(idle, j.Readers[t.Name].Idle...)
		}
		j.Details.add(Note{Kind: LinkIsDone, Names: union(idle, nil)})
		j.Next = obstacle.DeleteLink
	}
	return purpose.StepDelete
}

// isCompared reports whether the link has looked at the source of a topic since it has moved.
func (j *judging) isCompared(t Topic) bool {
	_, known := j.Readers[t.Name]
	return known && j.Seen[t.Name].StrandedKnown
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
