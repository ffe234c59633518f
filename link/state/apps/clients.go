package apps

import (
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// Side is the cluster of a link that clients are sent to. Its name is stored and shown, so it never changes.
type Side string

// The sides.
const (
	NoSide     Side = ""
	SideSource Side = "SOURCE"
	SideHere   Side = "HERE"
)

// SideOfTopic returns where a topic accepts writes, or NoSide while it moves. failback is the stage of its last failback, or "".
func SideOfTopic(state mirror.State, failback pushplan.Stage) Side {
	switch state {
	case mirror.Stopped:
		if failback == pushplan.Fetching || failback == pushplan.Replacing {
			return SideSource // the source is open, and what remains only concerns the mirror topic
		}
		if failback.ReadOnly() {
			return NoSide
		}
		return SideHere
	case mirror.Stopping, mirror.PendingSynchronize, mirror.PendingHandOver, mirror.PendingMirror, mirror.HandedOver, mirror.Reopening:
		return NoSide
	default:
		return SideSource
	}
}

// ClientFacts counts the topics of a link that have a mirror record, by where they accept writes.
type ClientFacts struct {
	Before               Side
	Here, Source, Moving int
	// TwoWay says that the other cluster may mirror topics of this one. Those have no record here.
	TwoWay bool
}

// MustAsk reports whether the side depends on the mirror topics of the other cluster. A failover never does.
func (f ClientFacts) MustAsk() bool {
	return f.TwoWay && f.Here+f.Moving == 0 && (f.Before == NoSide || f.Before == SideHere && f.Source > 0)
}

// Side decides where clients go. They change only when all topics have moved, so that a client finds all of its topics on one cluster.
// mirrored says that the other cluster mirrors topics of this one. It counts only if MustAsk is true.
func (f ClientFacts) Side(mirrored bool) Side {
	if f.MustAsk() && mirrored {
		f.Here++
	}
	switch {
	case f.Here > 0 && f.Source+f.Moving == 0:
		return SideHere
	case f.Source > 0 && f.Here+f.Moving == 0:
		return SideSource
	case f.Before == NoSide && !f.TwoWay:
		return SideSource
	}
	return f.Before
}
