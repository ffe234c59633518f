package switching

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/rest/api"
)

// linkRemedies has those remedies of a topic that the failback of a link can apply.
var linkRemedies = []obstacle.Remedy{obstacle.Wait, obstacle.Recreate, obstacle.TranslateOffsets, obstacle.AcceptDifference, obstacle.NoLock,
	obstacle.NoClients, obstacle.NamePrincipal, obstacle.AdminLogin, obstacle.RunAgent}

// ForLink leaves out the remedies that only the commands for single topics have.
func ForLink(remedies []obstacle.Remedy) []obstacle.Remedy {
	return those(remedies, func(r obstacle.Remedy) bool { return slices.Contains(linkRemedies, r) })
}

// assess compares the topics with the source, and reports whether the plan goes on.
func (f *failback) assess() bool {
	if f.needs(Action{Verb: Assess, Topics: f.topics.returning(), Created: f.topics.created, Return: f.options}) || !f.compared(Assess) {
		return false
	}
	recovered := slices.ContainsFunc(f.Topics, func(t Topic) bool { return t.Rec.Rewind != nil && t.Rec.Rewind.AsOfMs != 0 })
	if topics := wentOnAlone(f.Assessed); len(topics) > 0 && !recovered && !f.options.AcceptDifference {
		undo := obstacle.MirrorAgain
		if f.mayAdviseUndo() && !f.needs(f.askUse(false)) && f.usedHere().Kind == None {
			undo = obstacle.UndoFailover
		}
		f.block(Note{Kind: FalseAlarm, Names: topics}, undo, obstacle.AcceptDifference)
		return false // the remedies of other obstacles would destroy what the applications use
	}
	f.Report.Assessed = f.Assessed
	if topics := f.unrepairedTables(); len(topics) > 0 && !f.options.AcceptDifference {
		f.block(Note{Kind: KeysAwaitRepair, Names: topics}, obstacle.Repair, obstacle.AcceptDifference)
	}
	return true
}

// unrepairedTables lists the topics in which a failback could replace a newer value of the source by an older one. A repair brings the newer
// values here first, except for schemas. One repair is enough, as in the status, because a producer may have stayed on the source.
func (f *failback) unrepairedTables() (topics []string) {
	awaitsRepair := names(f.Topics, func(t Topic) bool {
		seen := f.Seen[t.Name]
		mayLackRecords := seen.Stranded > 0 || !seen.StrandedKnown // otherwise, the status advises no repair
		return mayLackRecords && t.Rec.SourceTopic != config.SchemasTopic && !stored.Recovered(t.Rec) && !stored.RepairedSinceStop(f.Image, t.Rec)
	})
	for _, a := range f.Assessed {
		hasPlainRecords := a.Unmirrored > a.Transactional // applications repeat their transactions, so the values here are the right ones
		if a.Keys > 0 && hasPlainRecords && !a.Repaired && has(awaitsRepair, a.Topic) {
			topics = append(topics, a.Topic)
		}
	}
	return topics
}

// wentOnAlone lists the topics that have got records on the source, if none has got any here, and if a failback would disturb the source. It
// lets this cluster win, so it would reset the compacted topics of applications that have stayed there.
func wentOnAlone(list []Assessment) (topics []string) {
	disturbs := false
	for _, a := range list {
		if !a.Assessed || a.Written {
			return nil
		}
		if a.Known && a.Unmirrored > 0 && !topicplan.MayBeService(a.Topic) {
			topics = append(topics, a.Topic)
		}
		disturbs = disturbs || a.NeedsMethod || a.Keys > 0 || a.Passing
	}
	if !disturbs {
		return nil
	}
	return topics
}

// assessReplacement is assess for a cluster that the link cannot use yet. It has no topic that was mirrored.
func (f *failback) assessReplacement() {
	var taken []string
	for _, name := range f.topics.returning() {
		a := Assessment{Topic: name, Method: pushplan.Recreate, Found: pushplan.Found{Assessed: true, Exists: f.There[name].Exists}}
		if has(f.options.Translate, name) {
			a.Method = pushplan.TranslateOffsets
		} else if a.Exists && !has(f.options.Recreate, name) {
			taken = append(taken, name)
			continue
		}
		a.Shown = api.PushOutcome{TopicName: name, Method: string(a.Method)}
		f.Report.Assessed = append(f.Report.Assessed, a)
	}
	if len(taken) > 0 {
		f.block(Note{Kind: NamesTaken, Names: taken}, obstacle.TranslateOffsets, obstacle.Recreate)
	}
}

// planRefusals adds one obstacle for the topics that have the same code and remedies.
func (f *failback) planRefusals() {
	var permissions []string
	at := map[string]int{}
	for _, a := range those(f.Report.Assessed, Assessment.refused) {
		for _, p := range a.Shown.MissingPermissions {
			permissions = append(permissions, p.Operation+" on "+strings.ToLower(p.ResourceType)+"s")
		}
		if len(a.Shown.MissingPermissions) > 0 && !a.NeedsMethod {
			continue
		}
		n := Note{Kind: TopicRefused, Remedies: ForLink(a.Obstacle.Remedies)}
		if a.NeedsMethod {
			n.Kind = NeedsMethod
		}
		if a.NeedsMethod && has(f.topics.created, a.Topic) {
			n.Kind = CreatedOnBoth
		}
		key := fmt.Sprint(n.Kind, a.Obstacle.Code, n.Remedies)
		if _, is := at[key]; !is {
			at[key] = len(f.Obstacles)
			f.Obstacles.add(n)
		}
		group := &f.Obstacles[at[key]]
		group.Names = append(group.Names, a.Topic)
		group.Each = append(group.Each, TopicText{a.Topic, a.Obstacle.Reason})
	}
	if len(permissions) > 0 {
		f.block(Note{Kind: LacksPermissions, Text: strings.Join(union(permissions, nil), ", ")}, obstacle.AdminLogin)
	}
}

// planTopics sums up the assessments of all topics.
func (f *failback) planTopics() {
	f.planRefusals()
	all := f.Report.Assessed
	begun := those(all, func(a Assessment) bool { return a.Assessed && !a.NeedsMethod })
	line := func(k Kind, test func(Assessment) bool, count func(Assessment) int64) []string {
		n := Note{Kind: k}
		for _, a := range those(begun, test) {
			n.Names = append(n.Names, a.Topic)
			if count != nil {
				n.N += count(a)
			}
		}
		if len(n.Names) > 0 {
			f.Lines.add(n)
		}
		return n.Names
	}
	var running []string
	var warnings []TopicText
	summary := Note{Kind: Returns, Names: f.topics.returning()}
	fill := Note{Kind: Fills, Span: new(time.Duration)}
	for _, a := range all {
		if !a.Assessed && !a.refused() {
			running = append(running, a.Topic)
		}
		for _, text := range a.Shown.Warnings {
			warnings = append(warnings, TopicText{a.Topic, text})
		}
		summary.N += a.Offsets
		fill.N += a.Shown.OffsetsToFill
		*fill.Span += time.Duration(a.Shown.FillMs) * time.Millisecond
	}
	f.Summary.add(summary)
	f.Warnings.each(Quoted, warnings)
	recreated := func(a Assessment) bool { return a.Exists && a.Method == pushplan.Recreate }
	appended := func(a Assessment) bool { return a.Exists && a.Method == pushplan.TranslateOffsets }
	f.Lines.about(Continues, running)
	line(KeepsOffsets, func(a Assessment) bool { return a.Exists && !recreated(a) && !appended(a) }, nil)
	line(Creates, func(a Assessment) bool { return !a.Exists }, nil)
	f.risk(api.RiskDeleteTopic, line(Recreates, recreated, nil))
	f.risk(api.RiskOtherOffsets, line(Appends, appended, nil))
	line(ChangesTopics, func(a Assessment) bool { return a.Configs > 0 || a.Widens && a.Method != pushplan.Recreate }, nil)
	line(AppendsLost, func(a Assessment) bool { return a.Lost > 0 }, func(a Assessment) int64 { return a.Lost })
	keeps := func(a Assessment) bool { return a.Unmirrored > 0 && a.Method != pushplan.Recreate }
	unmirrored := func(a Assessment) int64 { return a.Unmirrored }
	line(KeepsUnmirrored, func(a Assessment) bool { return keeps(a) && a.Known && !a.Repaired }, unmirrored)
	line(KeepsRepaired, func(a Assessment) bool { return keeps(a) && a.Known && a.Repaired }, unmirrored)
	line(KeepsUnrelated, func(a Assessment) bool { return keeps(a) && !a.Known && a.Exists }, unmirrored)
	f.risk(api.RiskOverwriteKeys, line(Repairs, func(a Assessment) bool { return a.Keys > 0 }, func(a Assessment) int64 { return int64(a.Keys) }))
	line(KeepsTransactions, func(a Assessment) bool { return a.Transactional > 0 }, func(a Assessment) int64 { return a.Transactional })
	if *fill.Span >= time.Second {
		f.Lines.add(fill)
	}
	f.risk(api.RiskLoss, line(PurgesThere, func(a Assessment) bool { return a.Purges }, nil))
	f.planPurges()
	line(Cleans, func(a Assessment) bool { return a.Fillers }, nil)
	f.planGroups(begun)
	if f.options.NoLock {
		f.riskAll(api.RiskNoFence)
	} else if len(all) > len(running) {
		f.Lines.say(Locks)
	}
	if len(all) > len(running) {
		f.planUndo(StoresUndo)
	}
	f.rec.Rebuilt = f.rec.Rebuilt || f.looksRebuilt()
	f.reportTopics()
}

// planPurges includes the failbacks that are running already, because a purge can come after --prepare.
func (f *failback) planPurges() {
	var topics []string
	for _, a := range those(f.Report.Assessed, func(a Assessment) bool { return a.RepeatsPurge && !a.refused() }) {
		topics = append(topics, a.Topic)
	}
	f.Lines.about(RepeatsPurgeThere, topics)
	f.risk(api.RiskLoss, topics)
}

func (f *failback) planGroups(begun []Assessment) {
	var committed, streams, configured, expired []string
	for _, a := range begun {
		committed = append(committed, a.Groups...)
		streams = union(streams, a.Streams)
		configured = union(configured, a.Configured)
		expired = append(expired, a.Expired...)
	}
	f.Lines.about(RemovesMembers, union(expired, nil))
	f.Lines.about(Commits, union(committed, nil))
	f.Lines.about(CreatesStreams, streams)
	if f.TransactionLog != "" {
		f.Lines.add(Note{Kind: CreatesLog, Text: f.TransactionLog})
	}
	f.Lines.about(ChangesGroups, union(configured, nil))
}

// looksRebuilt reports whether the source has none of its old topics. One that an unfinished failback has deleted says nothing about that.
func (f *failback) looksRebuilt() bool {
	return len(f.topics.old) > 0 && !slices.ContainsFunc(f.Report.Assessed, func(a Assessment) bool {
		p := f.failbackOf(a.Topic)
		if !a.Assessed {
			return has(f.topics.old, a.Topic)
		}
		return a.Known || p != nil && p.Target.Deleted && stored.StageOf(p) != pushplan.Complete
	})
}

func (f *failback) reportTopics() {
	r := &f.Report
	r.Topics = len(r.Assessed)
	r.Moving = len(f.topics.old)
	r.SinceMs = min(f.topics.sinceMs, f.nowMs())
	r.Unmirrored = map[string]int64{}
	for _, a := range r.Assessed {
		if a.Assessed && !f.rec.Rebuilt && (a.Exists || has(f.topics.created, a.Topic)) { // what a lost topic had is unknown
			r.Unmirrored[a.Topic] = a.Unmirrored
		}
	}
}
