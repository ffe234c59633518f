package task

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// After a switch, the old Kafka of a pair follows the new one. So an ACL that was revoked just before the switch would come back on both Kafkas,
// unless hawser has read that revocation. A planned switch therefore waits for one more sync of ACLs and quotas (rule B9).

// urgentSyncMax is how long a failover from a damaged source waits for its last ACLs.
const urgentSyncMax = 2 * time.Second

// lastingRefusals do not end by waiting. The task reports them, and they delay no switch.
var lastingRefusals = []kafka.ErrorCode{kafka.ClusterAuthorizationFailed, kafka.SecurityDisabled, kafka.UnsupportedVersion, kafka.PolicyViolation}

var errRemovalWaits = errcode.New(mirror.LagNotZero, "the source has removed some, and hawser must first make sure that it has not lost records too")

// checkAccessOfPair makes those syncs during a planned switch, and returns what the switch must wait for.
func (t *Tasks) checkAccessOfPair(ctx context.Context) []mirror.Problem {
	img := t.broker.Metadata.Image()
	if !stored.IsPair(img.Links[t.id]) || stored.StepOf(img, t.id) != pushplan.StepFencing {
		return nil
	}
	if t.inEmergency() {
		ctx, cancel := context.WithTimeout(ctx, urgentSyncMax)
		defer cancel()
		_ = t.SyncACLs(ctx) // an emergency opens anyway, and its repair makes up for this
		return nil
	}
	// The guard also holds removals back after a loss on the source. The standby is then meant to keep those entries.
	isHoldShort := t.guard != nil && !t.guard.HasCompared(ctx)
	last := func(r *Runner, what string, run func(context.Context) (isHeld bool, _ error)) []mirror.Problem {
		if !r.conditions().Runs() {
			return nil
		}
		var isHeld bool
		var err error
		runErr := r.Exclusive(ctx, func(ctx context.Context) { isHeld, err = run(ctx) })
		if isHeld && isHoldShort {
			err = cmp.Or(err, errRemovalWaits)
		}
		if err = cmp.Or(runErr, err); err == nil || slices.Contains(lastingRefusals, kafka.CodeOf(err)) {
			return nil
		}
		return []mirror.Problem{{Code: errcode.Of(err), Text: "cannot sync the " + what + " yet: " + err.Error()}}
	}
	var ofQuotas []mirror.Problem
	var beside sync.WaitGroup
	beside.Go(func() {
		ofQuotas = last(t.runners.quotas, "quotas", func(ctx context.Context) (bool, error) {
			_, isHeld, err := t.copyQuotas(ctx)
			return isHeld, err
		})
	})
	ofACLs := last(t.runners.acls, "ACLs", t.copyAgreedACLs)
	beside.Wait()
	return append(ofACLs, ofQuotas...)
}

// SyncLateACLs is SyncACLs for a topic that a repair brings over. A source that lists no ACLs does not hold that up.
func (t *Tasks) SyncLateACLs(ctx context.Context) error {
	if err := t.SyncACLs(ctx); !slices.Contains(lastingRefusals, kafka.CodeOf(err)) {
		return err
	}
	return nil
}

// copyAgreedACLs asks each broker, and fails while they disagree. It also reports whether the guard has held a removal back.
func (t *Tasks) copyAgreedACLs(ctx context.Context) (isHeld bool, _ error) {
	res, read := t.acls.runLast(ctx, true)
	if disputed := read.facts.DisputedACLs(read.all); len(disputed) > 0 {
		return false, errcode.New(mirror.LagNotZero, read.facts.ACLDissent(read.all, disputed[0]))
	}
	return read.isHeld, res.Err
}
