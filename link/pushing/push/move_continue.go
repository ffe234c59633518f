package push

import (
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/internal/phrase"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/wayback"
	"github.com/hawserio/hawser/meta"
)

// If the target's topic has the source's records at the same offsets, and no others, a move can continue it. Only an operator's command does that,
// because the topic may be live (rule F31).

// foundTopic is a topic of a move that the target has, although no push of this link has created it.
type foundTopic struct {
	candidate
	there   pushplan.Target
	lock    aclplan.FoundLock
	matches []writer.Match // by partition
	skipped bool

	fencedOnSource, fencedOnTarget bool
}

func (t *foundTopic) refuse(format string, args ...any) {
	t.out.refuse(obstacle.New(obstacle.TopicRefused, "The target's topic cannot be continued. "+format, args...))
}

func (t *foundTopic) isOut() bool { return t.skipped || t.out.Code != 0 }

func (e *execution) skip(t *foundTopic, why string) {
	t.skipped = true
	t.out.warn("Skipped, because " + why + ". It may be live on the target. If it is not, give " + phrase.NameTheTopic)
}

// continueOffer is what the status says about such a topic.
func (m MoveTerms) continueOffer(topic string) string {
	return "If it is a copy of the source that nobody writes to, " + m.create(topic, "--wait") + " compares it, and continues it."
}

// takeFound prepares the pushes of such topics, and returns the pushes that are left to assess. If progress is set, the command has to be repeated.
func (e *execution) takeFound(ctx context.Context, list []*assessment, outcomes []*Outcome) (_ []*assessment, _ []*Outcome, progress string, _ error) {
	list, outcomes, err := e.checkSeams(ctx, list, outcomes)
	if err != nil {
		return list, outcomes, "", err
	}
	var found []*foundTopic
	for i, a := range list {
		mayMeanToContinue := !e.cmd.ofMove && e.cmd.Method == ""
		if stored.OfMove(a.rec) && (a.asked == "" || mayMeanToContinue) && !stored.HasOpened(a.old) && recreationOf(a.img, a.rec) == nil {
			found = append(found, &foundTopic{candidate: candidate{a, outcomes[i]}, matches: make([]writer.Match, a.topic.Partitions)})
		}
	}
	if len(found) == 0 {
		return list, outcomes, "", nil
	}
	target, err := e.leader.Connect(logins.Login{Configs: e.login.Configs})
	if err == nil {
		found, err = describeFound(ctx, target, found)
	}
	if err == nil && len(found) > 0 {
		progress, err = e.examine(ctx, target, slices.Clone(found))
	}
	for _, t := range found {
		if t.isOut() {
			i := slices.Index(list, t.assessment)
			list, outcomes = slices.Delete(list, i, i+1), slices.Delete(outcomes, i, i+1)
		}
	}
	return list, outcomes, progress, err
}

func namesOfFound(list []*foundTopic) (names []string) {
	for _, t := range list {
		names = append(names, t.rec.Target.Name)
	}
	return names
}

func describeFound(ctx context.Context, target source.Target, list []*foundTopic) ([]*foundTopic, error) {
	all, err := target.Describe(ctx, namesOfFound(list))
	return slices.DeleteFunc(list, func(t *foundTopic) bool {
		t.there = all[t.rec.Target.Name]
		return t.there.Configs == nil || t.there.ID.IsZero() || t.isKnown() && !t.old.Merged().Continued
	}), err
}

func (t *foundTopic) isKnown() bool { return t.old != nil && t.old.Target.ID == t.there.ID }

func (e *execution) examine(ctx context.Context, target source.Target, list []*foundTopic) (progress string, _ error) {
	isNamedAndTranslated := func(t *foundTopic) bool { return t.asked == pushplan.TranslateOffsets && !e.cmd.Matched }
	translated := slices.DeleteFunc(slices.Clone(list), func(t *foundTopic) bool { return !isNamedAndTranslated(t) })
	list = slices.DeleteFunc(list, isNamedAndTranslated)
	if err := e.refuseUsed(ctx, target, translated, "The link translates its offsets. To append to it, add --translate-offsets."); err != nil || len(list) == 0 {
		return "", err
	}
	if err := e.readLocks(ctx, target, list); err != nil {
		return "", err
	}
	for _, t := range list {
		e.screen(t)
	}
	list = slices.DeleteFunc(list, (*foundTopic).isOut)
	if len(list) == 0 || e.cmd.ofMove {
		return "", nil
	}
	progress = e.match(ctx, list)
	if progress != "" {
		return progress, nil
	}
	list = slices.DeleteFunc(list, (*foundTopic).isOut)
	if err := e.chooseOffsets(ctx, target, list); err != nil {
		return "", fmt.Errorf("compare the groups of the source and the target: %w", err)
	}
	defaults, _ := target.TopicDefaults(ctx) // without them, the printed commands set each value
	for _, t := range slices.DeleteFunc(list, (*foundTopic).isOut) {
		t.take()
		e.nameLeft(t, defaults)
	}
	return "", nil
}

// screen does the checks that need no records.
func (e *execution) screen(t *foundTopic) {
	switch {
	case t.asked == pushplan.TranslateOffsets:
		t.skipped = true
		t.out.warn("Skipped, because a topic with translated offsets cannot be continued.")
	case t.fencedOnSource && e.cmd.Matched && !e.cmd.ofMove:
		t.skipped = true
		t.out.warn("Skipped, because it is fenced on the source. It has probably moved, so leave it out of the link.")
	case t.fencedOnSource:
		t.refuse("The topic is fenced on the source. So it has probably moved: leave it out of the link. To use it on the source again, "+
			"lift the fence of only this topic with 'hawser link unfence', or remove the ACL %s there.", aclplan.DenyAll(t.topic.Name))
	case e.cmd.ofMove && (len(t.lock.Complete) > 0 || t.isKnown()):
		t.out.refuse(obstacle.New(obstacle.TopicRefused, "The target has a topic with this name from an earlier move. %s",
			MoveTerms{TargetLink: e.name}.continueOffer(t.topic.Name)))
	case e.cmd.ofMove:
	case e.cmd.Matched && !t.lock.Closed:
		e.skip(t, "it has no lock of an earlier move")
	case t.fencedOnTarget:
		t.refuse("It is fenced. Lift that fence with 'hawser link unfence' on the link that has set it, or remove the ACL %s.", aclplan.DenyAll(t.topic.Name))
	case t.there.Partitions > t.topic.Partitions:
		t.refuse("It has %d partitions, and the source has %d. Add the others on the source.", t.there.Partitions, t.topic.Partitions)
	case e.originalOf(t.topic).AwaitsCleaner(t.there):
		t.refuse("It has segment.ms=1, so its replicas may still have fillers of an earlier copy.%s", e.waysOut(t))
	}
}

// waysOut does not advise a deletion, because only the status knows what that would lose.
func (e *execution) waysOut(t *foundTopic) string {
	if t.goesBack() { // the return adds its own
		return ""
	}
	if stored.ServedReturn(t.img, t.rec) != nil && t.rec.Finish { // after a failover, the target may have the last copy
		return " " + wayback.IfSourceIsLost(t.img.Links[t.rec.Merge.Move].Name, t.rec.Target.Name)
	}
	if stored.ServedReturn(t.img, t.rec) != nil { // only the status shows this refusal
		return " Save the records that you need. " + copiesAgain
	}
	text := " Nothing was changed. If applications use the topic there, leave it out of the link. '" +
		shellword.Command("hawser link status", t.img.Links[t.rec.Merge.Move].Name) + "' has the other ways"
	if len(t.lock.Complete) == 0 {
		return text + "."
	}
	return text + ", once you have removed the old lock: " + e.removals(t.img, t.lock.Complete)
}

// refuseUsed is for topics that cannot be compared. Those without records need no proof.
func (e *execution) refuseUsed(ctx context.Context, target source.Target, list []*foundTopic, why string) error {
	for _, t := range list {
		all, err := e.allBounds(ctx, target, t.rec.Target.Name, t.there.ID, 0, int(t.there.Partitions))
		if err != nil {
			return err
		}
		if slices.ContainsFunc(all, func(b pushplan.Bounds) bool { return b.End > 0 }) {
			t.refuse("%s", why)
		}
	}
	return nil
}

// chooseOffsets decides about the groups that both clusters have. A topic that has failed over needs no source, so its higher offsets win.
func (e *execution) chooseOffsets(ctx context.Context, target source.Target, list []*foundTopic) error {
	list = slices.DeleteFunc(slices.Clone(list), func(t *foundTopic) bool { return t.rec.Finish })
	if len(list) == 0 {
		return nil
	}
	from, err := e.link.SourceOf(list[0].rec.Merge.Move)
	if err != nil {
		return err
	}
	onSource, onTarget, err := e.groups.ReadSides(ctx, from, target, namesOfFound(list))
	if err != nil {
		return err
	}
	for _, t := range list {
		starts := map[int32]kafka.Offset{}
		for p, m := range t.matches {
			starts[int32(p)] = stored.StartForGroups(t.img, kafka.PartitionID{Topic: t.topic.ID, Partition: int32(p)}, m.Start)
		}
		if t.goesBack() { // its log starts late only on this cluster
			clear(starts)
		}
		chosen := carry.ChooseSides(t.rec.Target.Name, starts, onSource, onTarget)
		chosen.KeepResets(t.rec.Target.Name, t.forwardPush(), t.sourceLeads(), onSource, onTarget)
		if chosen.Refusal != "" {
			t.refuse("%s", chosen.Refusal)
		}
		t.out.Changes = append(t.out.Changes, chosen.Lines...)
		if t.isUsed() || t.old == nil {
			t.rec.Merge.Copied, t.rec.Merge.CopiedTo = chosen.Copied, meta.CopiedTo{}
		}
	}
	return nil
}

func (t *foundTopic) isUsed() bool {
	return slices.ContainsFunc(t.matches, func(m writer.Match) bool { return m.Target.End > 0 })
}

// take makes the push begin where the comparison has ended. A topic that never had a record is copied like one that its owner has declared.
func (t *foundTopic) take() {
	rec := t.rec
	rec.Target.Lock = footprint.With(nil, t.lock.Complete...)
	if !t.isUsed() {
		return
	}
	rec.Target.ID, rec.Target.Created, t.earlier = t.there.ID, false, nil
	rec.Merge.Continued, rec.Merge.Readable, rec.Merge.Settled, rec.Merge.Appended = true, true, false, nil
	for _, m := range t.matches {
		t.earlier = append(t.earlier, meta.PushPart{Local: m.Target.End, Target: m.Target.End, Truncations: m.Truncations})
	}
	t.out.Changes = slices.Insert(t.out.Changes, 0, "Continue the topic, which has passed the comparison. It keeps its records and configs.")
}
