package link

import (
	"context"
	"fmt"

	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/wayback"
	"github.com/hawserio/hawser/meta"
)

// From the moment in which a return closes the target until the move has a new mirror topic, hawser has no copy that could continue the target's
// log. A failover could neither copy records nor leave a gap. So it is refused, and names the command that makes the target writable as it is.

// heldByReturns says, by topic, why a return keeps the command from making the target writable.
func (e *execution) heldByReturns(ctx context.Context, img *meta.Image) map[string]string {
	if !e.stops() {
		return nil
	}
	held := map[string]string{}
	for _, t := range wayback.Topics(img, e.link.ID) {
		awaitsPush := t.Stage == stored.ReturnRejoining && t.Again != nil && t.MayAbandon() && !t.CanFailOver()
		switch {
		case t.ClosesTarget() && !t.MayHaveOpened():
			held[t.Name] = fmt.Sprintf("Topic '%s' is returning to the source. To keep it on the target, repeat its failback with --cancel.", t.Name)
		case t.ClosesTarget(), t.Stage == stored.ReturnReleasing, awaitsPush && e.failsOverToTarget() && !e.wasMirrored(ctx, img, t.Again):
			held[t.Name] = fmt.Sprintf("Hawser has not copied topic '%s' from the source since its failback. Wait for that. %s", t.Name,
				wayback.IfSourceIsLost(e.link.Name, t.Name))
		}
	}
	return held
}

// wasMirrored reports whether a mirror topic reaches the end of the target's log, or has passed that check when it stopped.
func (e *execution) wasMirrored(ctx context.Context, img *meta.Image, rec *meta.Mirror) bool {
	if rec.Move != nil {
		return true
	}
	r := e.ls.runner(e.link.ID)
	asked := []stored.Mirror{stored.NewMirror(rec, img.Topics[rec.Topic])}
	return len(push.ReachedSeams(ctx, e.ls.broker, asked)) > 0 || r != nil && len(r.partitions.CaughtUpOnce(ctx, asked)) > 0
}
