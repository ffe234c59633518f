package aclplan

import (
	"fmt"
	"regexp"
	"strconv"

	"github.com/hawserio/hawser/link/state/topicplan"
)

// Release is the mark that one 'hawser link release' leaves on the source, for a link or for a topic. It needs no fence and no undo (rule F22).
type Release struct {
	ID          string
	Link, Topic string // one of them is empty
}

// ReleaseID returns an ID that no other release has.
func ReleaseID(atMs int64, random [4]byte) string { return fmt.Sprintf("%012x%x", atMs, random) }

// AtMs returns the time of the release by the clock of its operator, in Unix ms.
func (r Release) AtMs() int64 {
	ms, _ := strconv.ParseInt(r.ID[:12], 16, 64) // the pattern has checked it
	return ms
}

func (r Release) name() string {
	if r.Link != "" {
		return topicplan.UndoPrefix + "mark." + r.ID + ".link." + r.Link
	}
	return topicplan.UndoPrefix + "mark." + r.ID + ".topic." + r.Topic
}

// ACLs returns the mark for a source with an authorizer.
func (r Release) ACLs() []ACL { return Statements(r.name(), "is-released") }

// Marker returns the empty topic that is the mark on a source without one.
func (r Release) Marker() string { return r.name() + ".released" }

var releasePattern = regexp.MustCompile(`^` + regexp.QuoteMeta(topicplan.UndoPrefix) + `mark\.([0-9a-f]{20})\.(?:link\.(.+)|topic\.(.+))\.(?:is-)?released$`)

// ReleaseOf reads the topic of such an ACL, or the name of such a topic.
func ReleaseOf(name string) (r Release, is bool) {
	parts := releasePattern.FindStringSubmatch(name)
	if parts == nil {
		return r, false
	}
	return Release{ID: parts[1], Link: parts[2], Topic: parts[3]}, true
}
