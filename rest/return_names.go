package rest

import (
	"strings"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/mirror"
)

// The list of pushes and the events also show the failback of moved topics. Its texts name groups, users and other topics, so a user gets them only
// if the status would show them too.

// moveReader is the caller of such a list.
type moveReader struct {
	explain.Reader
	// restricts reports whether a link is a move of which the caller may not see all names.
	restricts func(link string) bool
}

func (c *call) readerOfMoves() moveReader {
	reader, isRestricted := c.restrictedReader()
	isMove := map[string]bool{}
	return moveReader{reader, func(link string) bool {
		if _, isKnown := isMove[link]; isRestricted && !isKnown {
			isMove[link] = c.hasTarget(link)
		}
		return isMove[link]
	}}
}

func (r moveReader) note() string { return "The details need " + r.Lacks + "." }

func (r moveReader) withoutDetails(info push.Info) push.Info {
	for _, p := range []*mirror.Problem{&info.Problem, &info.Error} {
		if p.Code != "" {
			p.Text = r.note()
		}
	}
	if len(info.Warnings) > 0 {
		info.Warnings = []string{r.note()}
	}
	return info
}

// event returns an event as the caller may see it.
func (r moveReader) event(e event.Entry) (_ event.Entry, isShown bool) {
	if e.Name != (event.PushStageChanged{}).Line().Name || !r.restricts(e.Link) {
		return e, true
	}
	if stage, _, hasReason := strings.Cut(e.Text, ": "); hasReason {
		e.Text = stage + ". " + r.note()
	}
	return e, r.Topic(e.Topic)
}
