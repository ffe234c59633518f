package explain

import (
	"cmp"
	"slices"
	"strings"

	"github.com/hawserio/hawser/link/state/obstacle"
	sw "github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/rest/api"
)

var titles = map[string]string{api.SourceDown: "The source does not answer", api.SourceDamaged: "The source is damaged",
	api.FailedOver: "Failed over, with no standby", api.Prepared: "Ready to fail back", api.Returning: "Failing back", api.Split: "Split between both clusters"}

var roleWords = map[sw.Role]api.ViewSide{
	sw.RoleLive:      {TakesWrites: true, Role: "Takes writes"},
	sw.RoleStandby:   {Role: "Standby", Detail: "read-only"},
	sw.RoleCopy:      {Role: "Read-only copy"},
	sw.RoleSilent:    {Down: true, Role: "Does not answer"},
	sw.RoleFenced:    {Role: "Fenced", Detail: "refuses producers"},
	sw.RoleLeft:      {Unguarded: true, Role: "May still accept writes", Detail: "no longer live: keep producers away"},
	sw.RoleHandsOver: {Role: "Handing over", Detail: "writes end here"},
	sw.RoleTakesOver: {Role: "Taking over", Detail: "writes go here next"},
	sw.RoleCarries:   {Role: "Carries the records", Detail: "read-only"},
}

// stillAccepts replaces the role of a cluster that was left, where the other hawser knows that it does.
const stillAccepts = "Still accepts writes"

const keepProducersAway = "keep producers away"

// shortWords has the text of a note that has buttons beside it, where replacing its commands would not read well. does is the first button.
var shortWords = map[sw.Kind]struct {
	text string
	does obstacle.Remedy
}{
	sw.IsDown: {text: "{{.Silence}}. If your applications cannot reach it either, fail over. If they can, only the line between the clusters " +
		"is cut."},
	sw.DownInOutage:    {text: "{{.Silence}}. You can repair and fail back when it answers again."},
	sw.Stranded:        {"Only the source has up to {{.Number `record`}} of {{.List}}.", obstacle.Repair},
	sw.LacksProtection: {"The standby lacks {{.All}}.", obstacle.Protect},
	sw.HasNoPurpose:    {"The link has no purpose, and is no standby. It lacks {{.All}}. For another purpose, change its settings.", obstacle.Protect},
	sw.HeldBack: {"{{.Number `record`}} of {{.List}} {{if eq .N 1}}waits{{else}}wait{{end}} for your choice. Delivering them could help one " +
		"reader and harm another.", obstacle.Choose},
	sw.LooksLikeFalseAlarm: {"This looks like a false alarm. No client has written or committed on this cluster, and the source is in use. If your " +
		"applications are about to move to this cluster, move them instead.", obstacle.UndoFailover},
	sw.OtherMayBeLive:  {text: "If the other cluster has failed over, stop the applications on this cluster, and fail back."},
	sw.OtherNotChecked: {text: "Only the other cluster knows its lag and its logins. Open its console too."},
	sw.ChooseTopics:    {text: "{{if .Yes}}No topic is mirrored yet{{else}}The link mirrors each topic that matches its filters, when it finds one{{end}}."},
	sw.NotMirroredYet:  {"Only on the source: {{.List}}.", obstacle.MirrorAll},
	sw.Overtaken: {"The other cluster{{.SourceLabel}} took over {{.List}} last, but producers can still write to this cluster. Stop the applications that use it " +
		"first. A failback then copies the records of the other cluster, and makes this one live again.", obstacle.FailBack},
	sw.StillMirrored: {"The failover has left {{.Count `topic`}} on the source: {{.List}}. You can fail over single topics.", obstacle.ListMirrors},
	sw.NoTopics:      {does: obstacle.MirrorAll},
	sw.LinkPaused:    {does: obstacle.ResumeLink},
	sw.LinkFails:     {does: obstacle.Describe},
	sw.TopicProblem:  {does: obstacle.ListMirrors},
	sw.Behind:        {does: obstacle.ListMirrors},
	sw.Found:         {does: obstacle.Check},
	sw.NotMirrored:   {does: obstacle.Check},
	sw.FoundMore:     {does: obstacle.Check},
	sw.FenceLeft:     {does: obstacle.Unfence},

	sw.StrandedAfterMove: {does: obstacle.Repair},
	sw.LeftOnTarget: {"The target keeps a locked copy of these failed topics: {{.List}}. {{.Text}} To make one writable there as it is, select it, and fail it over. " +
		"To delete it there, run '{{.OnTarget `delete`}}', and then delete the mirror topic.", obstacle.ListMirrors},
	sw.OpensNowhere: {"These topics have stopped for a target that the link no longer has: {{.List}}. To make one writable on this cluster, select it, and " +
		"fail it over. Otherwise, set target.link again.", obstacle.ListMirrors},
}

// unsaid are the notes that a view leaves out: a check comes and goes, which would move the page, the status has its flow as figures, and the
// way home of a pair has a button.
var unsaid = []sw.Kind{sw.CheckingAgain, sw.GetsBytes, sw.LagsBy, sw.PairWayHome}

// viewing words one status.
type viewing struct {
	sw.Status
	screen screen // without actions
}

// View returns a status for a screen with buttons.
func View(s sw.Status) *api.LinkView {
	v, roles := viewing{Status: s}, s.Roles()
	v.screen = screen{clusters: s.Clusters, failsBackHere: v.has(sw.Overtaken, sw.OtherMayBeLive) || s.LiveTopics != nil}
	state := cmp.Or(s.Headline, s.State)
	out := &api.LinkView{Mood: s.Mood(), Title: cmp.Or(titles[state], strings.TrimSuffix(Sentence(strings.ToLower(strings.ReplaceAll(state, "_", " "))), ".")),
		Here: side(roles.Here, roles.TopicsHere), Source: side(roles.Source, roles.TopicsThere), Direction: roles.Direction,
		Interrupted: roles.Interrupted, Next: cmp.Or(v.screen.button(s.Button), v.screen.button(s.Next)), Offers: []api.Action{}}
	switch {
	case roles.WasLive:
		out.Source.Detail = "took writes until now"
	case roles.CopiesBack && (roles.Source == sw.RoleCopy || roles.Source == sw.RoleStandby):
		out.Source = kafkaSide(roles.Source, 0)
	case roles.Here == sw.RoleLeft:
		out.Here.Role = stillAccepts
	case roles.Source == sw.RoleLeft && v.has(sw.Overtakes):
		out.Source.Role = stillAccepts
	}
	if roles.Target != nil {
		out.Target = new(kafkaSide(*roles.Target, roles.TopicsOnTarget))
	}
	var summary []string
	for _, line := range v.lines("", s.Says) {
		summary = append(summary, line.Text)
	}
	afterEmergency := s.FailoverMode == api.Emergency && s.State == api.FailedOver
	canRepair := s.Next.Remedy == obstacle.Repair && !out.Source.Down && len(s.Errors) == 0
	if afterEmergency && canRepair && s.Standby == nil { // the notes of a pair say so
		summary = append(summary, "The source answers again.")
	}
	out.Summary = strings.Join(summary, " ")
	worst := api.SeverityError
	if out.Mood == api.MoodWarn {
		worst = api.SeverityWarning
	}
	out.Lines = slices.Concat(v.lines(worst, s.Errors), v.lines(api.SeverityWarning, s.Warnings), v.lines(api.SeverityInfo, s.Details))
	switch next := Command(s.LinkName, s.Next); {
	case out.Next == nil && next != "":
		out.Lines = append(out.Lines, api.ViewLine{Severity: api.SeverityInfo, Code: api.CodeNext, Text: "Next, run '" + next + "'."})
	case out.Mood == api.MoodBusy && state == api.NotProtected:
		out.Title, out.Next = "Checking both clusters", nil
	case roles.Here == sw.RoleLeft:
		out.Title = "The other cluster has taken over"
	}
	if s.NotAStandby && state == api.FailedOver { // a move is not meant to have a standby
		out.Title = "Failed over"
	}
	if s.NotAStandby && titles[state] == "" {
		out.Title += v.caveat()
	}
	if state == api.Protected && s.HasTwoWriters() {
		out.Title = "Some topics accept writes on both clusters"
	}
	if s.Standby != nil {
		v.wordPair(out)
	}
	if out.Lines == nil {
		out.Lines = []api.ViewLine{}
	}
	if out.Next == nil {
		out.Advice = v.advice(roles)
	}
	offers := s.Offers()
	if s.Button.Remedy == obstacle.Choose { // the next command stays possible
		offers = slices.Insert(offers, 0, s.Next.Remedy)
	}
	for _, r := range offers {
		if a := v.screen.button(sw.Advice{Remedy: r}); a != nil && (out.Next == nil || out.Next.Name != a.Name) {
			out.Offers = append(out.Offers, *a)
		}
	}
	return out
}

func (v viewing) has(kinds ...sw.Kind) bool {
	return slices.ContainsFunc(slices.Concat(v.Errors, v.Warnings), func(n sw.Note) bool { return slices.Contains(kinds, n.Kind) })
}

func (v viewing) says(kind sw.Kind) bool {
	return slices.ContainsFunc(v.Says, func(n sw.Note) bool { return n.Kind == kind })
}

// caveat follows a title that only says what the link is for.
func (v viewing) caveat() string {
	switch mood := v.Mood(); {
	case mood == api.MoodBad:
		return ", with a problem"
	case mood != api.MoodWarn:
		return ""
	case len(v.OnlyPaused()) > 0:
		return ", with " + Count(len(v.OnlyPaused()), "paused topic")
	}
	return ", with warnings"
}

// advice is for a status whose next step is no command.
func (v viewing) advice(roles sw.Roles) string {
	switch {
	case v.says(sw.PairReverses):
		return "Run the applications on " + origin(v.Clusters) + ". The rest goes on by itself."
	case v.Mood() == api.MoodBusy:
		return "Wait. This goes on by itself."
	case v.Standby != nil:
		return v.adviceOfPair(roles)
	case v.has(sw.DownInMove):
		return "Wait for " + called(v.Clusters.Source, "the source") + ", or fail over."
	case slices.ContainsFunc(v.Details, func(n sw.Note) bool { return n.Kind == sw.HaveReturned }):
		return "Start the applications of the returned topics on " + called(v.Clusters.Source, "the source") + "."
	case v.State == api.FailedOver && roles.Source == sw.RoleSilent:
		return "Move the applications to " + destination(v.Clusters) + ", and bring " + called(v.Clusters.Source, "the source") + " back."
	case roles.Source == sw.RoleLeft && v.has(sw.Overtakes):
		return "Keep producers away from " + called(v.Clusters.Source, "the other cluster") + ". To fail back, open its console."
	case v.Migration != nil && len(v.Migration.GroupsOnSource)+len(v.Migration.WrittenOnSource) > 0:
		stop := "Stop the applications of a topic on " + called(v.Clusters.Source, "the source")
		if slices.ContainsFunc(v.Details, func(n sw.Note) bool { return n.Kind == sw.CopiesToTarget }) {
			return stop + " only when the target has caught up with it."
		}
		return stop + "."
	case v.Healthy && v.Migration == nil && len(v.Warnings) == 0:
		return "Nothing to do."
	}
	return ""
}

func side(role sw.Role, topics int) api.ViewSide {
	words := roleWords[role]
	if role == sw.RoleLive && topics > 0 {
		words.Detail = "for " + Count(topics, "topic")
	}
	return words
}

// kafkaSide is side for a Kafka that hawser writes to. It cannot be made read-only, because only ACLs keep producers from it.
func kafkaSide(role sw.Role, topics int) api.ViewSide {
	words := side(role, topics)
	if role == sw.RoleCopy {
		words.Role = "Gets a copy"
	}
	if role == sw.RoleCopy || role == sw.RoleStandby {
		words.Detail = keepProducersAway
	}
	return words
}

func (v viewing) lines(severity string, notes sw.Notes) (list []api.ViewLine) {
	for _, n := range naming(v.Clusters, notes) {
		if slices.Contains(unsaid, n.Kind) || v.IsStillLooking(n) {
			continue
		}
		for _, one := range byCause(n) {
			line := v.line(one)
			line.Severity = severity
			list = append(list, line)
		}
	}
	return list
}

func (v viewing) line(n sw.Note) api.ViewLine {
	short, on := shortWords[n.Kind], v.screen
	if n.Kind == sw.DownInOutage && v.Standby != nil { // its short words offer a failback
		short.text = ""
	}
	line := api.ViewLine{Code: label(n)}
	if words := (view{n, v.LinkName, &on}); short.text == "" {
		line.Text = words.String()
	} else {
		line.Text = words.fill(short.text)
	}
	line.Actions = on.actions
	does := sw.Advice{Remedy: short.does}
	if len(n.Paused) > 0 {
		does = sw.Advice{Remedy: obstacle.ResumeTopics, Names: n.Paused}
	}
	if a := on.button(does); a != nil && len(line.Actions) == 0 {
		line.Actions = []api.Action{*a}
	}
	return line
}
