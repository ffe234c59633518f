package stored

import (
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// QuarantinePrefix begins the names of quarantine topics.
const QuarantinePrefix = meta.QuarantinePrefix

// Activities returns all that a topic takes part in. That decides which commands it allows.
func Activities(img *meta.Image, topic *meta.Topic) mirror.Activities {
	a := mirror.Activities{Topic: topic.Name}
	if kafka.IsInternal(topic.Name) {
		a.Add(mirror.Internal, "")
	}
	pushes := pushesOf(img, topic.ID, Running)
	moved := img.Mirrors[topic.ID] != nil && img.Mirrors[topic.ID].Move != nil
	if moved {
		a.Add(mirror.Moved, "")
	}
	// A move pushes a topic for as long as it is a mirror topic, so that push cannot be deleted first.
	if i := slices.IndexFunc(pushes, func(p *meta.Push) bool { return !p.Failback && (moved || !OfMove(p)) }); i >= 0 {
		a.Add(mirror.Pushed, "'"+img.Links[pushes[i].Link].Name+"'")
	}
	if rec := img.Mirrors[topic.ID]; rec != nil {
		addState(&a, img, NewMirror(rec, topic))
		addUses(&a, img, NewMirror(rec, topic))
	} else if strings.HasPrefix(topic.Name, QuarantinePrefix) {
		a.Add(mirror.Quarantine, "")
		for _, p := range img.Pushes {
			if Running(p) && (p.Staging == topic.Name && needsStaging(p) || p.Quarantine == topic.Name) {
				a.Add(mirror.Staging, "")
			}
		}
	}
	return a
}

// needsStaging reports whether a failback counts on its staging topic. Before, that only saves time, and the failback deletes it if it is unfit.
func needsStaging(p *meta.Push) bool {
	return StageOf(p) == pushplan.Replacing || StageOf(p) == pushplan.Fetching && p.Ranges != nil
}

// addState adds what the topic itself is doing.
func addState(a *mirror.Activities, img *meta.Image, m Mirror) {
	switch {
	case Rewinding(m.Rec):
		a.Add(mirror.Rewinding, "")
	case m.State.Steady():
		a.Add(mirror.Mirroring, "")
	case m.State.Live():
		a.Add(mirror.Changing, "")
	case FailingBack(img, m.Topic.ID):
		a.Add(mirror.Returning, "")
	case Running(img.FailbackOf(m.Topic.ID)):
		a.Add(mirror.FailingBack, "")
	case m.Rec.Error == string(mirror.StorageError):
		a.Add(mirror.Unopened, "")
	}
	if m.Rec.RoleChange == nil || m.State != mirror.Active && m.State != mirror.Stopped {
		return
	}
	// Another role change would replace the record of this one, with its remaining steps.
	if Frozen(img, m.Rec) {
		a.Add(mirror.Unfinished, "")
	}
	if m.Rec.RoleChange.Release {
		a.Add(mirror.Unreleased, "")
	}
}

// addUses adds what depends on the topic.
func addUses(a *mirror.Activities, img *meta.Image, m Mirror) {
	if hold := m.Rec.Hold; hold != nil {
		a.Add(mirror.Held, hold.ID+" of cluster "+hold.Cluster)
	}
	if len(img.Fences) > 0 && img.Fences[meta.FenceID(m.Rec.Link, m.Rec.SourceTopic)] != nil {
		a.Add(mirror.SourceFenced, "")
	}
	if link := img.Links[m.Rec.Link]; link != nil && len(link.Rehearsals) > 0 && m.State.Live() {
		a.Add(mirror.Rehearsed, "")
	}
}
