// Package explain turns the notes, obstacles and remedies of switches into sentences and flags, and into the types of the REST API. It decides
// nothing, and has no clock and no I/O.
package explain

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"text/template"
	"time"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/cause"
	"github.com/hawserio/hawser/internal/shellword"
	sw "github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/rest/api"
)

// textsMax is how many different texts of topics one note shows.
const textsMax = 5

func label(n sw.Note) string { return cmp.Or(n.Code, n.Kind.Label()) }

// view is a note as templates see it.
type view struct {
	sw.Note
	link   string
	screen *screen // nil without buttons
}

func (v view) List() string                    { return List(v.Names) }
func (v view) First(n int) string              { return brief.List(v.Names, n) }
func (v view) Name() string                    { return strings.Join(v.Names[:min(len(v.Names), 1)], "") }
func (v view) Count(noun string) string        { return Count(len(v.Names), noun) }
func (v view) Counted(one, many string) string { return Counted(len(v.Names), one, many) }
func (v view) Number(noun string) string       { return Count(int(v.N), noun) }
func (v view) Size() string                    { return Size(v.N) }
func (v view) Millis() string                  { return Duration(new(HoldTime(v.N))) }
func (v view) Duration() string                { return Duration(v.Span) }
func (v view) Date() string                    { return v.Time.UTC().Format(timeFormat) }
func (v view) Link() string                    { return shellword.Quote(v.link) }

// Run is for a command that has no button. Do names the others.
func (v view) Run(verb string, flags ...string) string {
	return shellword.Command("hawser link "+verb, v.link, flags...)
}

// OnTopic is Run for a command about the first topic of the note.
func (v view) OnTopic(verb string, flags ...string) string {
	return shellword.Command("hawser mirror "+verb, v.Name(), flags...)
}

// OnPush is OnTopic for a push over the link in the text of the note.
func (v view) OnPush(verb string) string {
	return shellword.Command("hawser push "+verb, v.Name(), "--link", v.Text)
}

// LinkName is not quoted.
func (v view) LinkName() string { return v.link }

func (v view) Sentence() string {
	if len(v.Each) > 0 { // it can begin with the name of a topic
		return v.Text
	}
	return Sentence(v.Text)
}

func (v view) Why() string {
	if v.Cause == nil {
		return ""
	}
	return view{*v.Cause, v.link, v.screen}.whole()
}

func (v view) Silence() string {
	if v.Span == nil {
		return "The source has not answered"
	}
	return "The source has not answered for " + Duration(v.Span)
}

func (v view) Address() string {
	if v.Yes {
		return "the link's bootstrap address, which then leads to this cluster, or " + v.HereAddress()
	}
	return v.HereAddress()
}

// HereAddress is where applications go. For a link with a target, that is not this cluster.
func (v view) HereAddress() string {
	if v.Clusters.TargetIsStandby && v.Clusters.Target.Address != "" {
		return "bootstrap.servers=" + v.Clusters.Target.Address
	}
	if v.HasTarget() {
		return "the address of the target" + servers(v.Clusters.Target)
	}
	return "the address of this cluster" + servers(v.Clusters.Here)
}

func (v view) SourceAddress() string { return "the address of the source" + servers(v.Clusters.Source) }

func servers(c api.LinkCluster) string {
	if c.Address == "" {
		return ""
	}
	return " (bootstrap.servers=" + c.Address + ")"
}

// Note returns the sentences of a note, with those of its remedies.
func Note(link string, n sw.Note) string { return view{Note: n, link: link}.whole() }

func (v view) whole() string {
	if len(v.Each) > 0 {
		v.Text = strings.Join(grouped(v.Each, 2), " ")
	}
	return v.String()
}

func (v view) String() string {
	return strings.TrimSpace(v.fill(v.Kind.Template()) + " " + v.remedies())
}

func (v view) fill(text string) string {
	var out strings.Builder
	t, err := template.New("").Parse(text)
	if err == nil {
		err = t.Execute(&out, v)
	}
	if err != nil {
		return fmt.Sprintf("BUG: note %d cannot be shown: %v", v.Kind, err)
	}
	return strings.TrimSpace(out.String())
}

// messages words notes. One that quotes topics has a message for each of their causes.
func messages(link string, notes ...sw.Note) []string {
	list := []string{}
	for _, n := range notes {
		for _, one := range byCause(n) {
			list = append(list, view{Note: one, link: link}.String())
		}
	}
	return list
}

// byCause returns a note for each cause that a note quotes. Paused stays only with the note about those topics.
func byCause(n sw.Note) (notes sw.Notes) {
	if len(n.Each) == 0 {
		return sw.Notes{n}
	}
	for _, g := range groupsOf(n.Each, textsMax) {
		one := n
		one.Text = g.Text
		if !slices.Contains(n.Paused, g.Topic) {
			one.Paused = nil
		}
		notes = append(notes, one)
	}
	return notes
}

func grouped(list []sw.TopicText, most int) (texts []string) {
	for _, g := range groupsOf(list, most) {
		texts = append(texts, g.Text)
	}
	return texts
}

// groupsOf joins the texts that differ only in the topic's name and in numbers. It returns the largest groups with their first topics, and one
// more text for the rest.
func groupsOf(list []sw.TopicText, most int) (texts []sw.TopicText) {
	var groups cause.Groups[string]
	for _, one := range list {
		key := cause.QuotedKey(one.Text, one.Topic)
		if quotedCommand.MatchString(one.Text) { // its numbers can say what a command loses, so they must be equal too
			key = cause.WithoutName(one.Text, one.Topic)
		}
		groups.Add(key, one.Topic, Sentence(one.Text))
	}
	slices.SortStableFunc(groups.List, func(a, b *cause.Group[string]) int { return cmp.Compare(len(b.Topics), len(a.Topics)) })
	var rest []string
	for i, g := range groups.List {
		text := g.Messages[0]
		switch {
		case i >= most:
			rest = append(rest, g.Topics...)
			continue
		case len(g.Topics) > 1:
			if quotedCommand.MatchString(text) {
				text = withCommandsOf(g.Messages)
			} else if slices.ContainsFunc(g.Messages, func(other string) bool { return numbersOf(other) != numbersOf(text) }) {
				text += " The numbers are those of " + g.Topics[0] + "."
			}
			text = fmt.Sprintf("%d topics (%s): %s", len(g.Topics), List(g.Topics), text)
		case !strings.Contains(text, "'"+g.Topics[0]+"'"):
			text = g.Topics[0] + ": " + text
		}
		texts = append(texts, sw.TopicText{Topic: g.Topics[0], Text: text})
	}
	if len(rest) > 0 {
		texts = append(texts, sw.TopicText{Text: "Other messages are about " + List(slices.Compact(slices.Sorted(slices.Values(rest)))) + "."})
	}
	return texts
}

// quotedOrNoDigit matches what is not a value in a message. A quoted name can have digits.
var quotedOrNoDigit = regexp.MustCompile(`'[^' ]*'|[^\d']+`)

func numbersOf(text string) string { return quotedOrNoDigit.ReplaceAllString(text, " ") }

func timeText(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }
