package switching

import (
	"slices"
	"time"

	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The status of a pair whose standby has a topic that cannot be continued, or records of its own inside a gap (rule B4).
var (
	OverlapNeedsRepair = kind("STANDBY_OVERLAP", "The standby needs a new copy of {{.List}}, because {{.Text}}. It gets no records of such a topic until "+
		"then. The next repair delivers the records that only the standby has, and shows the new copy in its plan.")
	OverlapNeedsPartitions = kind("STANDBY_OVERLAP", "The standby has records of {{.Name}} in partitions that the live Kafka lacks, so no repair can "+
		"deliver them, and the topic has no standby. Add those partitions on the live Kafka, as with 'kafka-topics.sh --alter --topic {{.Name}} "+
		"--partitions {{.N}}', and then {{.Use `REPAIR`}}.")
	TopicsAreStranded = kind("STANDBY_OVERLAP", "These topics were created on the standby while it was live, and the live Kafka lacks them: {{.List}}. "+
		"A repair creates them there, and a second one delivers their records.")
	ConfigsAreStranded = kind("STANDBY_OVERLAP", "The configs of these topics were changed on the standby while it was live, and the live Kafka has "+
		"the old values: {{.List}}. A repair sets the new ones there.")
	OverlapNeedsChoice = kind("STANDBY_OVERLAP", "The standby gets its new copy of {{.List}} when you have chosen about the held-back records.")
	OverlapIsSaved     = kind("STANDBY_OVERLAP", "The standby needs a new copy of {{.List}}. Hawser first saves the records that only the standby has."+
		"{{if .Text}} That fails for now: {{.Sentence}}{{end}}")
	OverlapIsCopied = kind("STANDBY_OVERLAP", "Hawser mirrors {{.List}} from the beginning, and then replaces the standby's copy."+
		"{{if .Text}} That waits: {{.Sentence}}{{end}}")
	ForeignCopyStays = kind("STANDBY_OVERLAP", "The standby still has the old copies of {{.List}}, which get no new records. Hawser replaces each "+
		"when it has mirrored the whole topic. An emergency before that opens the old copy, and its groups may read it from the beginning.")
	OpensForeignCopy = kind("STANDBY_OVERLAP", "These topics open with the old copies of another replicator, which lack all records since the link was "+
		"created, and get no gap: {{.List}}. Their groups may read them from the beginning, and the repair offers all records of the source again.")
	KeptOnOneKafka = kind("RECORDS_KEPT", "Since a switch, only {{if .Yes}}the live Kafka{{else}}the standby{{end}} has up to {{.Number `record`}} of "+
		"{{.List}} at their offsets. The other Kafka has only those that a repair has delivered. This warning ends when retention has deleted the records.")
)

func (j *judging) hasOverlap(t Topic) bool {
	return t.mirrors() && stored.OverlapOf(j.link.Image, t.Rec) != nil
}

func (t Topic) hasForeignCopy() bool {
	return t.Rec.Overlap != nil && t.Rec.Overlap.Why == stored.IsForeignCopy
}

// overlaps says what each of those topics waits for.
func (j *judging) overlaps() {
	img := j.link.Image
	if !j.link.Step.Open() {
		j.Errors.about(TopicsAreStranded, stored.Stranded(j.link.Link))
		j.Errors.about(ConfigsAreStranded, stored.WithStrandedConfigs(j.link.Link))
	}
	overlapping := those(j.topics, j.hasOverlap)
	if len(overlapping) == 0 {
		return
	}
	asides := stored.SetAside(img, j.link.Link.ID)
	var notes Notes
	for _, t := range overlapping {
		o := stored.OverlapOf(img, t.Rec)
		if n := partitionsForRepair(img, t, asides); n > t.Topic.Partitions {
			notes.add(Note{Kind: OverlapNeedsPartitions, Names: []string{t.Name}, N: int64(n)})
			continue
		}
		k, text := OverlapIsCopied, o.Problem
		switch step := stored.OverlapStepOf(img, t.Rec, asides); {
		case step == stored.OverlapSaving:
			k = OverlapIsSaved
		case step == stored.OverlapRepairing:
			k, text = OverlapNeedsRepair, o.Why
		case step == stored.OverlapChoosing:
			k, text = OverlapNeedsChoice, ""
		case t.hasForeignCopy() && text == "":
			k = ForeignCopyStays
		case t.Rec.Seam != nil && t.Rec.Spared != nil:
			text = "hawser keeps records of the topic that the live Kafka has purged. 'hawser link follow --topics' gives them up"
		}
		if i := slices.IndexFunc(notes, func(n Note) bool { return n.Kind == k && (n.Text == text || len(notes) >= failedShown) }); i >= 0 {
			notes[i].Names = append(notes[i].Names, t.Name)
		} else {
			notes.add(Note{Kind: k, Names: []string{t.Name}, Text: text})
		}
	}
	j.Errors = append(j.Errors, notes...)
}

// partitionsForRepair returns how many partitions a topic needs for the records that were saved from the standby. That can be more than it has, if
// partitions were added on the old Kafka just before it died.
func partitionsForRepair(img *meta.Image, t Topic, asides []stored.Aside) (n int32) {
	for _, a := range asides {
		if a.Original == t.Topic.ID && a.Cause == meta.CauseOverlap && a.Owed(img) {
			n = max(n, a.Topic.Partitions)
		}
	}
	return n
}

// overlapEndsAlone reports whether a note is about a new copy that needs no command, and that nothing holds up.
func overlapEndsAlone(n Note) bool {
	return (n.Kind == OverlapIsSaved || n.Kind == OverlapIsCopied || n.Kind == ForeignCopyStays) && n.Text == ""
}

// getsNewCopy reports whether the errors have such a note about a topic.
func (j *judging) getsNewCopy(topic string) bool {
	return slices.ContainsFunc(j.Errors, func(n Note) bool { return overlapEndsAlone(n) && slices.Contains(n.Names, topic) })
}

// keptOnOneKafka warns of the last records that a Kafka had in an emergency, and has kept where the other one has markers.
func (j *judging) keptOnOneKafka() {
	for _, isLive := range []bool{true, false} {
		note := Note{Kind: KeptOnOneKafka, Yes: isLive}
		for _, t := range j.topics {
			kept := t.Rec.OnlyOnTarget
			if isLive != (j.phase == failedOver) {
				kept = t.Rec.OnlyOnSource
			}
			if n := stored.KeptRecords(kept); n > 0 {
				note.N += n
				note.Names = append(note.Names, t.Name)
			}
		}
		if note.N > 0 {
			j.Warnings.add(note)
		}
	}
}

// findsMoreSoon reports whether hawser is still finding or saving the standby's own records. A repair would stop when it finds more than its plan has
// shown.
func (j *judging) findsMoreSoon() bool {
	isSaving := slices.ContainsFunc(j.Errors, func(n Note) bool { return n.Kind == OverlapIsSaved && n.Text == "" })
	return isSaving || j.Errors.has(OverlapNeedsRepair) && slices.ContainsFunc(j.topics, j.isAboutToBeCompared)
}

// comparesFor is how long most comparisons take. That of a large table must not delay the repair of the other topics.
const comparesFor = time.Minute

func (j *judging) isAboutToBeCompared(t Topic) bool {
	if !t.mirrors() || j.hasOverlap(t) {
		return false
	}
	sinceMs := t.Topic.CreatedMs
	if p := stored.PushToStandby(j.link.Image, t.Rec); p != nil {
		sinceMs = p.SinceMs
	}
	isEarlierCopy := stored.CopyOn(j.link.Link, t.Name) != nil || slices.Contains(stored.Stranded(j.link.Link), t.Name)
	return isEarlierCopy && j.link.Now.Sub(time.UnixMilli(sinceMs)) < comparesFor
}

// pairAwaitsRepair reports whether a repair must confirm a new copy, or the reversal.
func (j *judging) pairAwaitsRepair() bool {
	if j.Errors.has(OverlapNeedsRepair) || j.Errors.has(TopicsAreStranded) || j.Errors.has(ConfigsAreStranded) {
		return true
	}
	return stored.AwaitsRepair(j.link.Image, j.link.Link.ID) && j.sourceAnswers() && !j.Switching
}
