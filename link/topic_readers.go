package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/mirroring/task"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// readersShown is how many groups or ACLs a warning names.
const readersShown = 20

const keepOldEpochs = "These groups keep commits with an old leader epoch. Some clients always commit one. Otherwise, " +
	"the source has lost records, and they skip newer ones: %s."

// readerWarnings has what a command means for the applications of each topic.
type readerWarnings map[string][]Coded

func (w readerWarnings) about(topic string, code mirror.Reason, names []string, format string) {
	if len(names) > 0 {
		w[topic] = append(w[topic], Coded{string(code), fmt.Sprintf(format, brief.List(names, readersShown))})
	}
}

func (w readerWarnings) aboutGaps(code mirror.Reason, gaps []offsetplan.GroupGap, format string) {
	byTopic := map[string][]string{}
	for _, gap := range gaps {
		byTopic[gap.Topic] = append(byTopic[gap.Topic], fmt.Sprintf("%s (%d offsets)", gap.Group, gap.Offsets))
	}
	for topic, groups := range byTopic {
		w.about(topic, code, groups, format)
	}
}

// aboutDifferences says what applications would not find as it is on the source.
func (w readerWarnings) aboutDifferences(d promoteplan.Differences) {
	w.aboutGaps(mirror.UnreadNotMirrored, d.Unread, "These groups have not read records from before the start of the mirror topic, and would skip "+
		"them on this cluster: %s. Let them catch up on the source first.")
	gone, configs := map[string][]string{}, map[string][]string{}
	for _, group := range slices.Sorted(maps.Keys(d.Gone)) {
		for _, c := range d.Gone[group] {
			gone[c.TopicPartition.Topic] = slices.Compact(append(gone[c.TopicPartition.Topic], group))
		}
	}
	for _, c := range d.Configs {
		configs[c.Topic] = append(configs[c.Topic], c.String())
	}
	for topic, groups := range groupsByTopic(d.Unsynced) {
		w.about(topic, mirror.GroupNotSynced, groups, "The link does not sync the offsets of these groups, so they do not continue where they are on "+
			"the source: %s. Sync them with 'hawser link update --sync-groups' before the promotion, or set their offsets where they continue.")
	}
	for topic, groups := range groupsByTopic(d.Beyond) {
		w.about(topic, mirror.DiffersFromSource, groups, "These groups have committed beyond the end of the source, so it may have lost records. "+
			"They continue at the end, and skip any newer ones: %s.")
	}
	for topic, groups := range groupsByTopic(d.Doubtful) {
		w.about(topic, mirror.DiffersFromSource, groups, keepOldEpochs)
	}
	for topic, groups := range gone {
		w.about(topic, mirror.DiffersFromSource, groups, "The source no longer has the offsets of these groups, so the promotion deletes them on this cluster too: %s.")
	}
	for topic, stay := range stayByTopic(d.Stay) {
		w.about(topic, mirror.DiffersFromSource, promoteplan.Differences{Stay: stay}.Removals(), "The source lacks the offsets of some groups, and may have "+
			"lost them, so this cluster keeps them. If a group was deleted in order to start again, run its command: %s.")
	}
	for topic, texts := range configs {
		w.about(topic, mirror.DiffersFromSource, texts, "The topic keeps configs that the link does not sync: %s.")
	}
	for _, topic := range d.Incomplete {
		w.about(topic, mirror.DiffersFromSource, []string{topic}, "The compacted topic %s begins later than its source, so it lacks older keys.")
	}
}

// aboutDoubts names the groups whose positions are not exact.
func (w readerWarnings) aboutDoubts(ctx context.Context, tasks *task.Tasks) {
	doubts, _ := tasks.Doubts(ctx) // Ahead asks the same coordinators, and has their error
	about := func(gaps []offsetplan.GroupGap, format string) {
		for topic, groups := range groupsByTopic(gaps) {
			w.about(topic, mirror.DiffersFromSource, groups, format)
		}
	}
	about(doubts.Back, "These groups continue where the source may have lost records, so they can get some twice: %s.")
	about(doubts.Doubtful, keepOldEpochs)
}

func groupsByTopic(gaps []offsetplan.GroupGap) map[string][]string {
	byTopic := map[string][]string{}
	for _, gap := range gaps {
		byTopic[gap.Topic] = append(byTopic[gap.Topic], gap.Group)
	}
	return byTopic
}

func stayByTopic(stay map[string][]offsetplan.Commit) map[string]map[string][]offsetplan.Commit {
	byTopic := map[string]map[string][]offsetplan.Commit{}
	for group, commits := range stay {
		for _, c := range commits {
			topic := c.TopicPartition.Topic
			if byTopic[topic] == nil {
				byTopic[topic] = map[string][]offsetplan.Commit{}
			}
			byTopic[topic][group] = append(byTopic[topic][group], c)
		}
	}
	return byTopic
}

// askReaders returns the warnings of a promotion, and of the dry run of another stop. A failover itself has no time for questions.
func (e *execution) askReaders(ctx context.Context, img *meta.Image, names []string) readerWarnings {
	r := e.ls.runner(e.link.ID)
	promotes := e.event == mirror.PromoteAsked
	if r == nil || !promotes && !(e.stops() && e.cmd.ValidateOnly) {
		return nil
	}
	var list []stored.Mirror
	for _, name := range names {
		if m, err := mirrorNamed(img, e.link, name); err == nil && m.State.Live() {
			list = append(list, m)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, dryAskMax)
	defer cancel()
	w := readerWarnings{}
	ahead, err := r.tasks.Ahead(ctx)
	w.aboutGaps(mirror.GroupAhead, ahead, "These groups have read further on this cluster than on the source, and keep that position: %s. If that was only a "+
		"test, first delete them on this cluster.")
	w.aboutOldShares(ctx, r, list)
	if !promotes {
		w.aboutDoubts(ctx, r.tasks)
		return w
	}
	if problem, is := r.remote.Blocked(); is {
		err = errors.New(problem.Text)
		w.aboutDoubts(ctx, r.tasks)
	} else {
		err = cmp.Or(e.warnOfPromotion(ctx, r, list, w), err)
	}
	if err != nil {
		for _, m := range list {
			w.about(m.Topic.Name, mirror.ReadersLeft, []string{err.Error()}, "Groups may still read the topic on the source. They cannot be listed: %s")
		}
	}
	return w
}

func (e *execution) warnOfPromotion(ctx context.Context, r *runner, list []stored.Mirror, w readerWarnings) error {
	tasks := r.tasks
	readers, err := tasks.Readers(ctx, list)
	hasTarget := stored.TargetName(e.link) != ""
	destination := map[bool]string{false: "this cluster", true: "the target"}[hasTarget]
	for topic, r := range readers {
		w.about(topic, mirror.ReadersLeft, r.Running, "These groups still run on the source, where they get no new records after the promotion: %s. "+
			"Move them to "+destination+".")
		if e.cmd.ValidateOnly {
			w.about(topic, mirror.ReadersIdle, r.Idle, "These groups have no members on the source, and must continue on "+destination+": %s.")
		}
	}
	differences, unreadErr := tasks.Compare(ctx, list, task.OfSwitch)
	if hasTarget { // it gets the configs and commits of the source
		differences.Configs, differences.Gone, differences.Stay = nil, nil, nil
	}
	w.aboutDifferences(differences)
	w.aboutDoubts(ctx, tasks)
	for _, m := range list {
		if m.Rec.Spared != nil && m.Rec.Spared.Records > 0 {
			w.about(m.Topic.Name, mirror.DiffersFromSource, []string{strconv.FormatInt(m.Rec.Spared.Records, 10)}, "Applications do not get the records "+
				"that the source has deleted early: about %s. 'hawser link repair --topics' can restore them, until the hold ends or the link is deleted.")
		}
	}
	if hasTarget {
		e.warnOfDenies(list, w)
		e.warnOfTargetGroups(ctx, r, list, readers, w)
		return cmp.Or(err, unreadErr) // it keeps the ACLs that it has for these topics
	}
	shared, sharedErr := tasks.SharedACLs(ctx, list)
	for topic, acls := range shared {
		var texts []string
		for _, a := range acls {
			texts = append(texts, a.String())
		}
		slices.Sort(texts)
		w.about(topic, mirror.ACLsShared, texts, "These ACLs are still synced from the source, because they also apply to topics or groups that have not moved: %s. To keep one, "+
			"create it on this cluster with 'hawser acl create'.")
	}
	return cmp.Or(err, unreadErr, sharedErr)
}

// warnOfDenies is for a move. A DENY that has only stopped the producers on the source would stop them on the target too.
func (e *execution) warnOfDenies(list []stored.Mirror, w readerWarnings) {
	var denies []aclplan.ACL
	for _, a := range e.ls.env.Metadata.Image().ACLs {
		if a.Link == e.link.ID && stored.PlanACL(a).Denies() {
			denies = append(denies, stored.PlanACL(a))
		}
	}
	for _, m := range list {
		var texts []string
		for _, a := range aclplan.DeniesFor(denies, m.Topic.Name) {
			texts = append(texts, a.String())
		}
		slices.Sort(texts)
		w.about(m.Topic.Name, mirror.ACLsShared, texts, "The target denies the same as the source: %s. If one of these only keeps applications "+
			"from the source, delete it on the target after the promotion.")
	}
}

// checkedReaders implements readiness.Checker.Readers.
func (r *runner) checkedReaders(ctx context.Context) (found readiness.Readers, _ error) {
	img := r.ls.env.Metadata.Image()
	mirrors := stored.Mirrors(img, r.id)
	var errs [5]error
	found.Ahead, errs[0] = r.tasks.Ahead(ctx)
	found.Differences, errs[1] = r.tasks.Compare(ctx, mirrors, task.Scope{Configs: img.Links[r.id] != nil && settings.Protecting(img.Links[r.id])})
	found.Moved, errs[2] = r.tasks.Moved(ctx)
	if stored.IsPair(img.Links[r.id]) { // only the standby has the older records of a continued topic, so no push can compare them
		continued := slices.DeleteFunc(slices.Clone(mirrors), func(m stored.Mirror) bool {
			return !m.State.Follows() || !stored.LacksOlder(r.ls.env.Metadata.Image(), m.Rec)
		})
		found.NotCopied, errs[4] = r.tasks.NotCopied(ctx, continued, r.laterStarts(ctx, continued))
	}
	if link := img.Links[r.id]; link == nil || !settings.PurposeOf(link).Moves {
		mirrors = slices.DeleteFunc(mirrors, func(m stored.Mirror) bool { return m.State.Live() })
	} else {
		live := slices.DeleteFunc(slices.Clone(mirrors), func(m stored.Mirror) bool { return !m.State.Follows() })
		found.NotCopied, errs[4] = r.tasks.NotCopied(ctx, live, r.laterStarts(ctx, live))
	}
	found.Left, errs[3] = r.tasks.Readers(ctx, mirrors)
	if target := stored.TargetOf(img, r.id); target != nil {
		found.TargetAddress = settings.SourceOf(target).Address
		ctx, cancel := context.WithTimeout(ctx, dryAskMax)
		defer cancel()
		_ = r.compareGroups(ctx, mirrors, found.Left) // the status has the problems of the target
	}
	return found, cmp.Or(errs[:]...)
}

// NoteRefusedWrite is called when a producer has tried to write to a mirror topic. The status of a migration names the topic.
func (ls *Links) NoteRefusedWrite(rec *meta.Mirror) {
	if r := ls.runner(rec.Link); r != nil {
		r.partitions.NoteRefusedWrite(rec.Topic)
	}
}
