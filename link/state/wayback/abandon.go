package wayback

import (
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/state/stored"
)

// The source can die after it may have opened, and before the move has a push to the target again. Then no Kafka accepts writes. If hawser
// knows where the source has opened, the topic fails over from there. Otherwise, the operator can abandon the return, and the target opens as it is.

// CanFailOver reports whether the move has a mirror topic that a failover can continue at the seam, even if it has fetched nothing.
func (t Topic) CanFailOver() bool {
	return t.Again != nil && t.Again.Move == nil && stored.RejoinsAtSeam(t.TopicReturn, t.Again)
}

// MayAbandon reports whether a return is between those two moments.
func (t Topic) MayAbandon() bool {
	hasPushAgain := stored.Running(t.ToTarget) || stored.Pushed(t.ToTarget)
	return stored.ReturnRuns(t.TopicReturn) && t.MayHaveOpened() && !hasPushAgain
}

// SeemsLost reports whether hawser has reason to believe an operator who gives the source up. A source without a controller still answers, but can
// never remove its lock. Nor can a topic open that was failed over before the move could continue its copy.
func (t Topic) SeemsLost(sourceAnswers bool) bool {
	cannotOpen := t.Stage == stored.ReturnOpening && t.Overdue
	hasFailedOver := t.Again != nil && t.Again.Move != nil
	return !sourceAnswers || cannotOpen || hasFailedOver
}

// AbandonFlags are those of 'hawser mirror failback' that abandon a return.
const AbandonFlags = "--cancel --accept-difference"

// IfSourceIsLost tells the operator how to abandon a return.
func IfSourceIsLost(link, topic string) string {
	command := shellword.Command("hawser mirror failback", topic, "--link", link) + " " + AbandonFlags
	return "If the source is lost, '" + command + "' makes the target writable, without a gap, and without the records that the source has got since."
}

// abandoning differs from canceling in that the push to the source cannot be undone. It completes if the source comes back.
func (t Topic) abandoning() Step {
	switch {
	case stands(t.TargetFence):
		return LiftTargetFence
	case t.Fence != nil && !stands(t.SourceFence):
		return FenceSource
	case stored.Running(t.ToSource), t.TargetFence != nil:
		return Wait
	case t.Back != nil:
		return DeleteBack
	}
	return EndCancel
}
