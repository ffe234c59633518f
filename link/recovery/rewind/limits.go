package rewind

import (
	"context"
	"fmt"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/stored"
)

// trialMax is how long a plan may take while the source is healthy. In a disaster, it has more to read.
const trialMax = PlanMax / 4

// OverLimit tries the plan of a consistent failover, and returns the limit that it meets, or "". Other errors pass, or show elsewhere.
func (r *Rewinder) OverLimit(ctx context.Context, mirrors []stored.Mirror) string {
	bounded, cancel := context.WithTimeout(ctx, trialMax)
	defer cancel()
	_, err := r.Plan(bounded, mirrors, Request{Consistent: true, SpareHealthy: true})
	switch code := kafka.CodeOf(err); {
	case err == nil || ctx.Err() != nil:
	case bounded.Err() != nil:
		return fmt.Sprintf("Reading the recent transactions takes more than %.0f s, and a failover waits %.0f s.", trialMax.Seconds(), PlanMax.Seconds())
	case code == kafka.PolicyViolation || code == kafka.MessageTooLarge:
		return fmt.Sprintf("The recent transactions are too many to read: %s.", strings.TrimSuffix(*kafka.MessageOf(err), "."))
	}
	return ""
}
