package switching

import (
	"slices"

	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/board"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/rest/api"
)

// A status is made in one pass. The facts give a phase (phase.go), and the phase says which notes to collect. Notes are only added. The table of
// verdict.go then gives the state and the next step, and nothing else does.

// RPOMax is the RPO from which a topic counts as behind, as in the alert rules.
const RPOMax = board.RPOMax

// Advice is something to do. Package explain makes both its command and its button of it.
type Advice struct {
	Remedy obstacle.Remedy `json:",omitempty"`
	// Names are topics, or findings to accept. Configs is what obstacle.Configure changes.
	Names   []string         `json:",omitempty"`
	Configs []api.ConfigData `json:",omitempty"`
	// Typed is the command of a finding, as its check has printed it. Without a remedy, it has no button.
	Typed string `json:",omitempty"`
	// NeedsLogin says that the command changes ACLs on the source, and that the link has stored no admin login for that.
	NeedsLogin bool `json:",omitempty"`
}

// Status is where a link stands.
type Status struct {
	api.LinkStatus         // without its texts
	Says, Errors, Warnings Notes
	Details                Notes
	// Next is what the operator does next. Button replaces it on a screen, where a person can make a choice that no script may make.
	Next, Button Advice
	// Places is nil for a link without a target.
	Places *Places
	// IsMirroredThere says that the other hawser mirrors each topic of the link from this cluster.
	IsMirroredThere bool `json:",omitempty"`
}

type judging struct {
	Status
	*Facts
	link   State
	topics []Topic
	wait   Wait
	phase  phase
	// figures are those of the whole way to the destination. Only a migration and a pair have rows.
	figures board.Measures
	rows    board.Board
}

// StatusNeeds returns the questions whose facts Judge needs.
func StatusNeeds(s State) []Action {
	if s.Settings.TwoWay {
		return []Action{{Verb: Observe}, {Verb: AskOther, Cached: true}}
	}
	if s.isPair() && s.whyPairStays().Kind == None {
		return []Action{{Verb: Observe}, s.askTargetUse(true)}
	}
	if !s.isPair() && s.mayAdviseUndo() {
		return []Action{{Verb: Observe}, s.askUse(true)}
	}
	return []Action{{Verb: Observe}}
}

// Judge returns the status of a link.
func Judge(s State, w Wait, f *Facts) Status {
	j := measure(s, w, f)
	asStandby := j.judge()
	own, applies := j.phaseOfPurpose()
	if !applies {
		return asStandby
	}
	j.phase = own
	j.topics = slices.Concat(s.Topics, s.LeftOut, s.SplitOff)
	j.figures = board.Figures(j.wholeWay())
	status := j.judge()
	// These fields are older than purposes, and scripts read them.
	status.HasStandby = asStandby.HasStandby
	if !s.Settings.Purpose.Explicit {
		status.State = asStandby.State
	}
	return status
}

// measure finds what is true under any purpose: the sides, the counts, and the progress of a switch.
func measure(s State, w Wait, f *Facts) judging {
	j := judging{link: s, Facts: f, topics: s.Topics}
	if w.Step == s.Step {
		j.wait = w
	}
	if options := s.Record.Return; options != nil && s.Step.Open() {
		j.topics = those(s.Topics, func(t Topic) bool { return !slices.Contains(options.Leave, t.Name) })
	}
	j.figures = board.Figures(j.wholeWay())
	j.LinkStatus = api.LinkStatus{Kind: api.KindLinkStatus, LinkName: s.Link.Name, Protects: s.Settings.Protects, HasAdmin: s.Settings.HasAdmin,
		Clusters: s.Clusters, HasReport: s.Record.Report != nil || len(s.Record.Emergencies) > 0, RPOMs: millis(j.figures.RPO),
		TopicsHere: j.count(Topic.isHere), TopicsOnSource: j.count(onSource), LiveTopics: f.LiveTopics(), Purpose: s.Settings.Purpose.Name}
	j.IsMirroredThere = f.isMirroredThere()
	j.phase = j.phaseOfLink()
	j.Progress = j.progress()
	j.Switching = j.goesOn()
	if n := len(s.unfenced()); n > 0 && n == j.TopicsHere && !s.released() { // a switch that mirrors them again keeps its progress
		j.phase = topicsReleased
	}
	j.Live = j.live()
	j.Places = j.places()
	j.LiveOn = j.Places.name()
	if j.Live != api.LiveSource {
		j.describeFailover()
	}
	if f.Census != nil && !j.isPair() { // the census knows only the clients of this cluster
		j.Applications = apps.Locate(*f.Census)
	}
	return j
}

// judge works on a copy, so that each status begins without notes.
func (j judging) judge() Status {
	j.NotAStandby = j.phase.isOfPurpose()
	j.collect()
	j.verdict()
	j.Says = append(j.summary(), j.Says...)
	j.Steps = j.steps()
	j.Flow = j.flow()
	return j.Status
}

func onSource(t Topic) bool { return t.Side == apps.SideSource }

func (j *judging) copied(t Topic) bool { return j.Seen[t.Name].Stage != "" }

func (j *judging) count(test func(Topic) bool) int { return len(names(j.topics, test)) }

// aboutTopics returns a note about n of the link's topics.
func (j *judging) aboutTopics(k Kind, n int) Note {
	return Note{Kind: k, N: int64(n), Names: names(j.topics, every), Span: j.figures.RPO}
}

// says begins the summary with such a note.
func (j *judging) says(k Kind, n int) { j.Says.add(j.aboutTopics(k, n)) }

// summary returns the first sentences of a standby whose source is live. They follow from its state. The other phases have their own.
func (j *judging) summary() (notes Notes) {
	switch {
	case j.phase != standingBy, j.pairHasEnded():
	case j.isPair():
		notes = j.summaryOfPair()
	case j.State == api.SourceDamaged:
		return j.damageSummary()
	case j.State == api.Protected:
		notes.add(j.aboutTopics(IsProtected, j.TopicsOnSource))
	case j.Errors.only(LacksProtection):
		notes.add(j.aboutTopics(IsPartlyProtected, j.TopicsOnSource))
	default:
		notes.add(j.aboutTopics(IsNotProtected, j.TopicsOnSource))
	}
	if j.phase == standingBy && j.State == api.Protected && j.Unselected > 0 {
		notes.add(Note{Kind: LeavesUnselected, N: int64(j.Unselected)})
	}
	return notes
}

func (j *judging) describeFailover() {
	if rec := j.link.Record; j.link.Step.Open() && rec.FailoverMs != 0 {
		j.FailoverMs = rec.FailoverMs
		j.FailoverMode = api.Emergency
		if rec.Planned {
			j.FailoverMode = api.Planned
		}
	} else if o := j.link.Image.Outages[j.link.Link.ID]; o != nil {
		j.FailoverMs = o.SinceMs
	}
}

// silent returns a note about a source that does not answer.
func (j *judging) silent(k Kind) Note {
	if j.LastContact.IsZero() {
		return Note{Kind: k}
	}
	return Note{Kind: k, Span: new(j.link.Now.Sub(j.LastContact))}
}
