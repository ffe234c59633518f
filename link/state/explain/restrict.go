package explain

import (
	"slices"

	"github.com/hawserio/hawser/link/state/obstacle"
	sw "github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/rest/api"
)

// Reader says which names a user may see.
type Reader struct {
	Topic, Group func(name string) bool
	// Lacks is the permission that the user would need for everything, such as "DESCRIBE on all topics".
	Lacks string
}

// Restrict removes the other names from a status. Sentences can quote other parts of the link, and so any name. So it keeps only the summary, which
// has counts, and words the details of a migration again from their lists.
func Restrict(s *api.LinkStatus, r Reader) {
	hidden := ". The details need " + r.Lacks + "."
	for i := range s.Causes {
		s.Causes[i].Message = s.Causes[i].Code + hidden
		s.Causes[i].Commands = nil
	}
	if s.NextAction == api.ActionOther {
		s.NextAction, s.NextCommand = "", ""
	}
	if t := s.LiveTopics; t != nil {
		t.Here, t.There, t.Both, t.Unknown = keep(t.Here, r.Topic), keep(t.There, r.Topic), keep(t.Both, r.Topic), keep(t.Unknown, r.Topic)
	}
	if s.Standby != nil {
		r.restrictStandby(s.Standby)
	}
	if s.Applications != nil {
		// A client is no resource, and its detail names what it has used.
		s.Applications.Data = slices.DeleteFunc(s.Applications.Data, func(a api.Application) bool {
			seesGroup := a.Kind == api.AppGroup && r.Group(a.Name)
			seesTopic := a.Kind == api.AppWriters && r.Topic(a.Name)
			return !seesGroup && !seesTopic
		})
	}
	if visible := r.migration(s); len(s.Details) > 0 {
		s.Details = append(visible, "Further details need "+r.Lacks+".")
	}
	if s.View != nil {
		r.restrictView(s, hidden)
	}
}

func keep(names []string, visible func(string) bool) []string {
	return slices.DeleteFunc(names, func(name string) bool { return !visible(name) })
}

// migration restricts the lists of a migration, and returns their sentences.
func (r Reader) migration(s *api.LinkStatus) []string {
	m := s.Migration
	if m == nil {
		return nil
	}
	m.CanMove, m.GroupsOnSource = keep(m.CanMove, r.Topic), keep(m.GroupsOnSource, r.Group)
	m.WrittenOnSource, m.NotMirrored = keep(m.WrittenOnSource, r.Topic), keep(m.NotMirrored, r.Topic)
	m.Incomplete, m.GroupsOnTarget = keep(m.Incomplete, r.Topic), keep(m.GroupsOnTarget, r.Group)
	m.OffsetsArriving, m.OffsetsArrived = keep(m.OffsetsArriving, r.Group), keep(m.OffsetsArrived, r.Group)
	r.restrictRows(m)
	wave, ofRegistry := sw.Wave(m)
	ready := sw.ReadyGroups(m)
	notes := sw.Notes{{Kind: sw.OffsetsArrived, Names: ready}, {Kind: sw.NotMirroredYet, Names: m.NotMirrored},
		sw.NoteOfReturned(m), {Kind: sw.StopsRegistry, Names: ofRegistry}, {Kind: sw.CanMove, Names: wave}}
	return messages(s.LinkName, naming(s.Clusters, slices.DeleteFunc(notes, func(n sw.Note) bool { return len(n.Names) == 0 }))...)
}

func (r Reader) restrictView(s *api.LinkStatus, hidden string) {
	view, lines := s.View, []api.ViewLine{}
	for _, line := range view.Lines {
		if line.Severity != api.SeverityInfo {
			lines = append(lines, api.ViewLine{Severity: line.Severity, Code: line.Code, Text: line.Code + hidden})
		}
	}
	for _, text := range s.Details {
		lines = append(lines, api.ViewLine{Severity: api.SeverityInfo, Text: text})
	}
	view.Lines = lines
	switch next := view.Next; {
	case next == nil:
	case next.Name == api.ActionPromote || next.Name == api.ActionResume: // for some of its topics, it is still the next step
		remedy := map[string]obstacle.Remedy{api.ActionPromote: obstacle.Promote, api.ActionResume: obstacle.ResumeTopics}[next.Name]
		view.Next = Action(s.Clusters, sw.Advice{Remedy: remedy, Names: keep(next.Names, r.Topic)})
	case len(next.Names)+len(next.Configs) > 0:
		view.Next = nil
	}
}
