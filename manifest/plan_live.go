package manifest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/rest/api"
)

// Side is the cluster of a link that applications use. Only a manifest with the link's present mark changes it (plan_marked.go).
type Side string

// The sides.
const (
	Source Side = "source"
	Here   Side = "here"
	Target Side = "target" // takes the place of Here if the standby is another Kafka
)

// Sides lists them.
func Sides() []Side { return []Side{Source, Here, Target} }

// AppliedConfig is the link config that is set from the apply of Here to the apply of Source. It says that all topics of the link belong
// together, also if commands for single topics have moved them. Its value is the time of the failover.
const AppliedConfig = "live.applied.ms"

// Switching says that a link fails over or back, and cannot be compared until that has ended.
type Switching string

// Error implements error.
func (s Switching) Error() string { return string(s) }

// Held says why the live side of a link stays as it is. The other steps of the plan can be taken.
type Held struct{ Reason error }

// Error implements error.
func (h Held) Error() string { return h.Reason.Error() }

// Unwrap returns the reason.
func (h Held) Unwrap() error { return h.Reason }

// Holding returns the manifest without the move of a link.
func (m Manifest) Holding(link string) Manifest {
	m.Links = slices.Clone(m.Links)
	for i, l := range m.Links {
		m.Links[i].held = l.held || l.Name == link
	}
	return m
}

func (s LinkState) appliedHere() bool { return s.Configs[AppliedConfig].Value != "" }

// Applied returns the live side of a link. The other cluster of a bidirectional link switches it too, so there it is the side that was last applied.
func (s LinkState) Applied() Side {
	switch {
	case s.Status != nil && !s.bidirectional():
		return s.liveSide()
	case s.appliedHere():
		return Here
	}
	return Source
}

// Moves reports whether a link fails over or back now. A failback that is only prepared does not count.
func Moves(s api.LinkStatus) bool { return s.State == api.FailingOver || s.State == api.Returning }

// copies reports whether a failback copies while this cluster stays live. That can last for days.
func copies(s api.LinkStatus) bool {
	return s.State == api.Returning && s.Live == api.LiveHere && s.Progress != nil && s.Progress.Step == "COPYING"
}

// leaves reports whether the live side of a link changes now.
func leaves(s api.LinkStatus) bool { return Moves(s) && !copies(s) }

// startsLive reports whether this cluster has all topics of a bidirectional link.
func (s LinkState) startsLive() bool {
	return s.bidirectional() && s.Status.TopicsOnSource == 0 && s.Status.Live != api.LiveBoth
}

// onSource reports whether the source is live. The status of a bidirectional link says so only when that has its first mirror topic.
func (s LinkState) onSource() bool {
	return !Moves(*s.Status) && (s.Status.Live == api.LiveSource || s.bidirectional() && s.Status.TopicsHere == 0 && s.Status.FailoverMs == 0)
}

// isStandby reports whether a link protects its source, or has failed over as a whole before.
func (s LinkState) isStandby() bool {
	return s.Status != nil && (s.Status.Protects || s.Status.HasReport)
}

// HasOnlyCopies reports whether topics of this cluster may have records of an outage that the source of a link lacks.
func (s LinkState) HasOnlyCopies() bool {
	return s.FailedOver() && (!s.bidirectional() || !s.Status.HasStandby)
}

// FailedOver reports whether a link has left its source as a whole. Its mirror topics then follow the link, and not their own entries.
func (s LinkState) FailedOver() bool {
	if s.IsPair() {
		return s.Status != nil && awaitsReversal(*s.Status)
	}
	return s.Status != nil && (Moves(*s.Status) || s.Status.Live != api.LiveSource && (s.Status.FailoverMode != "" || s.appliedHere()))
}

func bidirectional(mode string) bool {
	return strings.EqualFold(strings.TrimSpace(mode), "BIDIRECTIONAL")
}

func (s LinkState) bidirectional() bool { return bidirectional(s.Configs["link.mode"].Value) }

func liveStep(action Action, want Link, from Side, note string) []Step {
	return []Step{{Action: action, Kind: KindLink, Name: want.Name, Link: want, Note: note,
		Changes: []Change{{Name: "live", From: string(from), To: string(want.Live)}}}}
}

func failoverStep(want Link) []Step {
	return liveStep(FailoverIt, want, Source, "planned: this cluster copies the last records, and then accepts writes")
}

func failbackStep(want Link) []Step {
	return liveStep(FailbackIt, want, Here, "all changes are written to the source, and the topics become read-only on this cluster")
}

const nothingMoves = "no topic is changed"

// planLive plans the step to the live side of a link. have is nil for a new link.
func planLive(want Link, have *LinkState) ([]Step, error) {
	switch {
	case want.Live == "", want.held, have == nil && want.Live == Source:
		return nil, nil
	case have == nil && want.IsPair(): // its target is live only if an earlier link has made it so
		return nil, nil
	case have == nil && bidirectional(want.Configs["link.mode"]):
		return liveStep(RecordIt, want, "", nothingMoves), nil
	case have == nil:
		return nil, refuse("link %q does not exist, so it cannot fail over. Create it with live set to source first", want.Name)
	case have.Status == nil:
		return nil, refuse("link %q only hands out topics, so it has no live side on this cluster. Remove live", want.Name)
	case have.IsPair():
		return planPair(want, *have)
	case want.Live == Target:
		return nil, refuse("link %q has no target yet. Apply the file with live set to source first", want.Name)
	}
	return planMarked(want, *have)
}

// StatusText is the text of `hawser link status`.
func StatusText(s api.LinkStatus) string {
	lines := append([]string{strings.ReplaceAll(cmp.Or(s.Headline, s.State), "_", " ") + ". " + s.Summary}, s.Details...)
	for _, cause := range s.Causes {
		lines = append(lines, cause.Message)
	}
	if s.NextCommand != "" {
		lines = append(lines, "Next: "+s.NextCommand)
	}
	return strings.Join(lines, "\n")
}

func switching(s api.LinkStatus) error {
	if !s.Switching {
		return refuse("link %q cannot finish its switch. %s", s.LinkName, StatusText(s))
	}
	doing := map[string]string{api.FailingOver: "failing over", api.Returning: "failing back"}[s.State]
	if s.Standby != nil {
		doing = "switching between its Kafkas"
	}
	return Switching(fmt.Sprintf("link %q is %s, and continues by itself. To see the progress, run 'hawser link status %s'", s.LinkName, doing,
		shellword.Quote(s.LinkName)))
}

// failedOverLinks returns the links that have left their source as a whole, or that the manifest takes away from it.
func failedOverLinks(want Manifest, have Cluster) map[string]bool {
	links := map[string]bool{}
	for name, l := range have.Links {
		if l.FailedOver() {
			links[name] = true
		}
	}
	for _, l := range want.Links {
		now := have.Links[l.Name]
		switchesPair := now.IsPair() && now.Status != nil && l.Live != "" && l.Live != now.liveSide()
		if (l.Live == Here || switchesPair) && !l.held {
			links[l.Name] = true
		}
	}
	return links
}

// followsLink reports whether a topic that a manifest lists as regular is a mirror topic only because the other cluster is live, as after
// a failback.
func followsLink(want Manifest, have Cluster, topic string) bool {
	m, is := have.Mirrors[topic]
	if is && have.Links[m.Link].isStandby() {
		return true
	}
	for _, l := range want.Links {
		if is && l.Name == m.Link {
			return l.Live != "" && have.Links[l.Name].bidirectional()
		}
	}
	return false
}
