package stored

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/meta"
)

// This file says where the topics of a link with a target are (rule F23).

// TargetName returns target.link, or "". link can be nil.
func TargetName(link *meta.Link) string {
	if link == nil {
		return ""
	}
	return strings.TrimSpace(link.Configs[config.TargetLink])
}

// TargetOf returns the link that a migration names as its target, or nil.
func TargetOf(img *meta.Image, link kafka.TopicID) *meta.Link {
	if name := TargetName(img.Links[link]); name != "" {
		return img.Links[img.LinkIDs[name]]
	}
	return nil
}

// MoveOver returns the migration that names a link as its target, or nil.
func MoveOver(img *meta.Image, target kafka.TopicID) *meta.Link {
	if named := img.Links[target]; named != nil {
		for _, link := range img.Links {
			if TargetName(link) == named.Name {
				return link
			}
		}
	}
	return nil
}

// OthersMoveTo reports whether another move has topics left for the cluster of a target link.
func OthersMoveTo(img *meta.Image, target kafka.TopicID) bool {
	for id := range img.Links {
		other := TargetOf(img, id)
		if other == nil || other.ID == target || img.Links[target] == nil || other.RemoteClusterID != img.Links[target].RemoteClusterID {
			continue
		}
		if slices.ContainsFunc(Mirrors(img, id), func(m Mirror) bool { return Moves(img, m.Rec, other.ID) && !OnTarget(img, m.Rec) }) {
			return true
		}
	}
	return false
}

// StopForStandby marks a topic of a pair that stops without a command, so that it opens on the standby, and not on this cluster.
func StopForStandby(img *meta.Image, rec *meta.Mirror) {
	if IsPair(img.Links[rec.Link]) {
		rec.Move = moveOf(img, rec)
	}
}

// moveOf returns what a mirror topic stores when it stops now, or nil.
func moveOf(img *meta.Image, rec *meta.Mirror) *meta.Move {
	target := TargetOf(img, rec.Link)
	if target == nil || img.Topics[rec.Topic] == nil || kafka.IsInternal(img.Topics[rec.Topic].Name) {
		return nil
	}
	p := img.Pushes[meta.PushID(target.ID, rec.Topic)]
	return &meta.Move{Target: target.ID, Opened: HasOpened(p) || StageOf(p).Opened()}
}

// Moves reports whether the topic of a mirror record is to open on the target of a link, or has.
func Moves(img *meta.Image, rec *meta.Mirror, target kafka.TopicID) bool {
	if rec == nil || img.Topics[rec.Topic] == nil {
		return false
	}
	named := TargetOf(img, rec.Link)
	if named == nil || named.ID != target {
		return false
	}
	if rec.Move != nil {
		return rec.Move.Target == target
	}
	state := NewMirror(rec, nil).State
	return state.Live() && state != mirror.Stopping
}

// OfMove reports whether a push belongs to a move. p can be nil.
func OfMove(p *meta.Push) bool { return p != nil && !p.Merged().Move.IsZero() }

// MovePush returns the push of a topic that has stopped for a target, or nil.
func MovePush(img *meta.Image, rec *meta.Mirror) *meta.Push {
	if rec == nil || rec.Move == nil {
		return nil
	}
	return img.Pushes[meta.PushID(rec.Move.Target, rec.Topic)]
}

// OnTarget reports whether applications can use a topic on the target.
func OnTarget(img *meta.Image, rec *meta.Mirror) bool {
	p := MovePush(img, rec)
	return Pushed(p) || p == nil && rec.Move != nil && rec.Move.Opened
}

// Underway reports whether a topic has left its source, and has not opened on its target yet.
func Underway(img *meta.Image, rec *meta.Mirror) bool { return rec.Move != nil && !OnTarget(img, rec) }

// MayOpenHere reports whether a failover can open a topic that has stopped for a target.
func MayOpenHere(img *meta.Image, rec *meta.Mirror) bool {
	return rec != nil && rec.Move != nil && !rec.Move.Opened && rec.State == mirror.Stopped.String() && !Moves(img, rec, rec.Move.Target)
}

// OpenHere returns the changes of that failover. Both they and the stage OPENING change the mirror record, so only one of them happens.
func OpenHere(rec *meta.Mirror) meta.Change {
	next := *rec
	next.Move = nil
	return meta.PutMirror(&next)
}

// OpenThere returns what is stored with the stage OPENING of a move's push. It returns false if the topic does not wait for that any more.
func OpenThere(img *meta.Image, p *meta.Push) (meta.Change, bool) {
	rec := img.Mirrors[p.Topic]
	if rec == nil || rec.Move == nil || rec.Move.Target != p.Link {
		return meta.Change{}, false
	}
	next := *rec
	next.Move = &meta.Move{Target: p.Link, Opened: true}
	return meta.PutMirror(&next), true
}

// WhereMoved says why a topic that has stopped for a target is no regular topic here.
func WhereMoved(img *meta.Image, rec *meta.Mirror) string {
	target := "the target of its link"
	if link := img.Links[rec.Move.Target]; link != nil {
		target = "the target of link '" + link.Name + "'"
	}
	topic := img.Topics[rec.Topic].Name
	switch link := img.Links[rec.Link]; {
	case rec.Move.Opened || link == nil:
		return fmt.Sprintf("Topic '%s' has moved to %s. Its copy on this cluster is read-only.", topic, target)
	case MayOpenHere(img, rec):
		return fmt.Sprintf("Topic '%s' has stopped for %s, which its link no longer names. To make it writable on this cluster, run '%s'.", topic, target,
			shellword.Command("hawser mirror failover", topic, "--link", link.Name))
	}
	return fmt.Sprintf("Topic '%s' is becoming writable on %s. Its copy on this cluster is read-only.", topic, target)
}

// OriginalOf returns the configs of a mirror topic's source. rec can be nil. If they were never read, those of the mirror topic count as set.
func OriginalOf(topic *meta.Topic, rec *meta.Mirror) moveplan.OriginalConfigs {
	if rec == nil || rec.Shape == nil {
		return moveplan.OriginalOf(topic.Configs, nil, topic.Configs)
	}
	return moveplan.OriginalOf(rec.Shape.Set, rec.Shape.Inherited, topic.Configs)
}

// IsSchemaHistory reports whether the source of a mirror topic has the configs of a schema history.
func IsSchemaHistory(topic *meta.Topic, rec *meta.Mirror) bool {
	set := topic.Configs
	if rec.Shape != nil {
		set = rec.Shape.Set
	}
	return configplan.IsSchemaHistory(topic.Partitions, set)
}

// Removes reports whether the target of a push deletes and compacts records while it is written to.
func Removes(p *meta.Push) bool {
	return StandsBy(p) || p.Merged().Settled || p.Merged().Expires || p.Merged().Continued
}
