package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/cause"
	"github.com/hawserio/hawser/internal/phrase"
)

// causes collects lines about topics, and prints each cause once. Its zero value is ready.
type causes struct{ groups cause.Groups[topicLine] }

type topicLine struct {
	label   string // before the topics, such as "Warning: "
	general string // what it says, with TOPIC for the name of its topic
	alone   string // as it is printed alone
}

// linesMost is how many topics get their own lines for one cause.
const linesMost = 3

// add notes the line "LABEL TOPIC: TEXT".
func (c *causes) add(label, topic, text string) { c.addLine(label, topic, text, label+topic+": "+text) }

// addLine notes a line that names its topic in another way. text is what it says about the topic.
func (c *causes) addLine(label, topic, text, line string) {
	c.groups.Add(label+cause.Key(text, topic), topic, topicLine{label, cause.WithoutName(text, topic), line})
}

func (c *causes) lines() (lines []string) {
	for _, g := range c.groups.List {
		first := g.Messages[0]
		topics := fmt.Sprintf("%s%d topics (%s)", first.label, len(g.Topics), brief.List(g.Topics, linesMost))
		switch {
		case len(g.Topics) <= linesMost, phrase.IsTask(first.general): // a task needs all names and commands
			for _, line := range g.Messages {
				lines = append(lines, line.alone)
			}
		case slices.ContainsFunc(g.Messages, func(line topicLine) bool { return line.general != first.general }):
			lines = append(lines, topics+", such as "+strings.TrimPrefix(first.alone, first.label))
		default:
			lines = append(lines, topics+": "+first.general)
		}
	}
	return lines
}

func (c *causes) say(a *app) (err error) {
	for _, line := range c.lines() {
		err = cmp.Or(err, a.say("%s", line))
	}
	return err
}
