package stored

import (
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// A link can have three clusters, and its topics move between them in waves. This file says where each topic is, so that no screen has to work
// that out from the records of mirrors, pushes and returns.

// Cluster is one of the clusters of a link.
type Cluster int

// The clusters.
const (
	Nowhere Cluster = iota
	Source
	Here
	Target
)

// String returns the name that the REST API has for the cluster.
func (c Cluster) String() string {
	return [...]string{api.OnNoCluster, api.OnSource, api.OnThisCluster, api.OnTarget}[c]
}

// Place says on which cluster the producers of a topic belong, and which cluster gets a copy of its records. A cluster that is not live can
// still accept writes, unless it has a fence or a lock.
//
// During a switch, Live is Nowhere, and Copy is the cluster that becomes live next.
type Place struct{ Live, Copy Cluster }

// Switches reports whether the topic is about to become live on a cluster.
func (p Place) Switches(to Cluster) bool { return p == Place{Nowhere, to} }

// PlaceOf returns the place of a topic of a link. It takes a name, because this cluster may have no copy of a topic that returns. A topic of
// which the link has no record is taken to be one that only the source has.
//
// While two hawsers exchange their roles, both results are Nowhere, because the records of one of them do not tell.
func PlaceOf(img *meta.Image, link kafka.TopicID, topic string) Place {
	rec := img.Mirrors[img.TopicIDs[topic]]
	if rec != nil && rec.Link != link {
		rec = nil
	}
	if place, decides := placeOfReturn(img, link, topic, rec); decides {
		return place
	}
	if rec == nil {
		return Place{Source, Nowhere}
	}
	switch state := NewMirror(rec, nil).State; {
	case state == mirror.Stopping && rec.Move != nil:
		return Place{Nowhere, Target}
	case state == mirror.Stopping:
		return Place{Nowhere, Here}
	case state == mirror.Stopped && rec.Move != nil:
		return placeAfterMove(img, rec)
	case state == mirror.Stopped:
		return placeAfterStop(img, rec)
	case SideOf(img, rec) == apps.NoSide:
		return Place{Nowhere, Nowhere}
	}
	return Place{Source, Destination(img.Links[link])}
}

// IsLate reports whether a pair has begun to mirror a topic only after its failover. A repair does so with those that hawser had not seen when
// the old Kafka died.
func IsLate(img *meta.Image, link kafka.TopicID, topic string) bool {
	t := img.TopicByName(topic)
	return t != nil && IsPair(img.Links[link]) && StepOf(img, link) == pushplan.StepHere && t.CreatedMs > img.Switchovers[link].StepMs
}

// Destination returns the cluster on which a promotion or a failover opens the topics of a link. link can be nil.
func Destination(link *meta.Link) Cluster {
	if TargetName(link) != "" {
		return Target
	}
	return Here
}

// placeAfterMove is for a topic that has stopped for a target.
func placeAfterMove(img *meta.Image, rec *meta.Mirror) Place {
	switch {
	case OnTarget(img, rec):
		return Place{Target, Nowhere}
	case MayOpenHere(img, rec): // the link no longer has that target
		return Place{Nowhere, Nowhere}
	}
	return Place{Nowhere, Target}
}

// placeAfterStop is for a topic that has opened on this cluster. If its link has got a target since, a push can take it there.
func placeAfterStop(img *meta.Image, rec *meta.Mirror) Place {
	var onward *meta.Push
	if target := TargetOf(img, rec.Link); target != nil {
		onward = img.Pushes[meta.PushID(target.ID, rec.Topic)]
	}
	switch side := SideOf(img, rec); {
	case Pushed(onward):
		return Place{Target, Nowhere}
	case side == apps.SideSource:
		return Place{Source, Here}
	case side == apps.NoSide:
		return Place{Nowhere, Source}
	case Running(img.FailbackOf(rec.Topic)):
		return Place{Here, Source}
	case Running(onward):
		return Place{Here, Target}
	}
	return Place{Here, Nowhere}
}

// placeOfReturn is for a topic that goes back from the target to the source. When that has ended, the mirror record decides again. rec can be nil.
func placeOfReturn(img *meta.Image, link kafka.TopicID, topic string, rec *meta.Mirror) (_ Place, decides bool) {
	if img.Links[link] == nil {
		return Place{}, false
	}
	ret := img.Links[link].Returns[topic]
	switch {
	case ReturnIn(ret, ReturnSaving, ReturnRecreating, ReturnCopying):
		return Place{Target, Source}, true
	case ReturnIn(ret, ReturnLocking, ReturnOpening):
		return Place{Nowhere, Source}, true
	case ReturnIn(ret, ReturnReleasing, ReturnRejoining):
		isMirroredAgain := rec != nil && rec.Topic != ret.Copy
		return Place{Source, Destination(img.Links[link])}, !isMirroredAgain
	case ReturnIn(ret, ReturnCanceling, ReturnAbandoning) && isTargetFenced(img, link, topic):
		return Place{Nowhere, Nowhere}, true
	case ReturnIn(ret, ReturnCanceling, ReturnAbandoning):
		return Place{Target, Nowhere}, true
	}
	return Place{Target, Nowhere}, ReturnIn(ret, ReturnCanceled) && rec == nil
}

// isTargetFenced reports whether a return has closed a topic on the target. A fence has a record until its ACLs are gone.
func isTargetFenced(img *meta.Image, move kafka.TopicID, topic string) bool {
	back := ReturnLink(img, move)
	return back != nil && img.Fences[meta.FenceID(back.ID, topic)] != nil
}
