package stored

import (
	"cmp"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// A link with a target is either a move or a pair. A pair is two Kafkas of which one stands by for the other, with hawser between them. Its
// pushes are those of a move, with the policy of a standby.

// IsPair reports whether the target of a link is the standby of its source. That cannot change while the link has its target. link can be nil.
func IsPair(link *meta.Link) bool {
	return TargetName(link) != "" && strings.TrimSpace(link.Configs[config.LinkPurpose]) == api.PurposeStandby
}

// Owner returns the link to which the operator gives the commands for a push.
func Owner(p *meta.Push) kafka.TopicID { return cmp.Or(p.Merged().Move, p.Link) }

// CutsForTarget reports whether the target of a link gets only whole transactions (rule B1). A move needs the transaction log of its source for
// that. link can be nil.
func CutsForTarget(img *meta.Image, link *meta.Link) bool {
	if TargetName(link) == "" {
		return false
	}
	_, hasLog := Hidden(img, Transactions, link.ID)
	return hasLog || IsPair(link)
}

// AwaitsCuts reports whether a failover could still remove records that a push has not written yet (rule B1). A move holds back neither its first
// copy, whose backlog no cut can read, nor a topic that is being promoted.
func AwaitsCuts(img *meta.Image, p *meta.Push) bool {
	rec := img.Mirrors[p.Topic]
	if PolicyOf(p).Final {
		return rec == nil || rec.State != mirror.Stopped.String()
	}
	if !OfMove(p) || rec == nil {
		return false
	}
	mirrors := rec.State == mirror.Active.String() || rec.State == mirror.Paused.String()
	return AwaitsLastCut(img, p) || mirrors && !InFirstCopy(p) && CutsForTarget(img, img.Links[Owner(p)])
}

// AwaitsLastCut reports whether a failover is choosing which records of a push stay. The push must write nothing meanwhile, because the records
// that arrive after that choice are removed (rule B1).
func AwaitsLastCut(img *meta.Image, p *meta.Push) bool {
	rec, isStopping := img.Mirrors[p.Topic], StepOf(img, Owner(p)) == pushplan.StepStopping
	if PolicyOf(p).Final {
		return isStopping && AwaitsCuts(img, p)
	}
	if !OfMove(p) || rec == nil {
		return false
	}
	ofWholeLink := isStopping && img.Switchovers[Owner(p)].Consistent && NewMirror(rec, nil).State.Steady()
	return Rewinding(rec) || ofWholeLink || IsFencedToStop(img, rec)
}

// IsFencedToStop reports whether the failover of single topics has stored the fence of one that still mirrors. If that command does not go on to
// stop the topic, the fence is lifted.
func IsFencedToStop(img *meta.Image, rec *meta.Mirror) bool {
	f := img.Fences[meta.FenceID(rec.Link, rec.SourceTopic)]
	if f == nil || f.Topic != rec.Topic || f.State == string(aclplan.FenceLifting) {
		return false
	}
	return NewMirror(rec, nil).State.Steady() && !StepOf(img, rec.Link).Fences()
}

// PairOver returns the pair whose pushes go over a link, or nil. A pair that is being deleted has lost its target, and only its pushes name it.
func PairOver(img *meta.Image, target kafka.TopicID) *meta.Link {
	if link := MoveOver(img, target); IsPair(link) {
		return link
	} else if link != nil {
		return nil
	}
	for _, p := range img.Pushes {
		if p.Link == target && PolicyOf(p).Final {
			return img.Links[Owner(p)]
		}
	}
	return nil
}

// PairEnd says why this cluster changes nothing on the standby of a pair any more (rule B6). It is empty if it still does. link can be nil.
func PairEnd(link *meta.Link) string {
	if link == nil || link.Pair == nil || link.Pair.EndedMs == 0 {
		return ""
	}
	cause := "The undo on the standby shows that another hawser is in charge of it, or that it has become live since the backup of this hawser."
	if link.Pair.Released {
		cause = "The standby was made live with 'hawser link release'."
	}
	return cause + " This hawser changes nothing there, and has not fenced the source for that, so keep applications on only one Kafka. " +
		"Save the records that you need from the mirror topics, and then run '" + shellword.Command("hawser link delete", link.Name, "--with-live-mirrors") +
		"'. If no other hawser is in charge, create the link again on a hawser without these topics. It finds out which Kafka is live."
}

// PairUndos returns the names of the undos that the pairs of this cluster use.
func PairUndos(img *meta.Image) (topics []string) {
	for _, link := range img.Links {
		if link.Pair != nil {
			topics = append(topics, link.Pair.Undo)
		}
	}
	return topics
}
