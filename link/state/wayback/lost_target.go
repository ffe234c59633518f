package wayback

import (
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// AwaitsOnlyTarget reports whether a canceled return has undone its changes on the source, and still has to lift its fence on the target. If the
// target is lost, that never ends. So the operator may then make the source writable, as after a return that has ended.
func (t Topic) AwaitsOnlyTarget() bool {
	changesSource := stored.Running(t.ToSource) || stored.StageOf(t.ToSource) == pushplan.Canceling
	isLifting := t.TargetFence != nil && !stands(t.TargetFence)
	return t.Stage == stored.ReturnCanceling && !t.MayHaveOpened() && !changesSource && isLifting
}
