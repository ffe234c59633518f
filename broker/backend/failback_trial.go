package backend

import (
	"context"

	"github.com/hawserio/hawser/link/pushing/push"
)

func trialCall(b *Backend) linkCall[push.TrialOutcome] {
	return linkCall[push.TrialOutcome]{b, "links.try-failback", true, func(ctx context.Context, a linkAsked) (push.TrialOutcome, error) {
		return b.Links.TryFailback(ctx, a.Link, *a.Trial)
	}}
}

// TryFailback implements rest.Links.
func (l *Links) TryFailback(ctx context.Context, name string, cmd push.TrialCommand) (push.TrialOutcome, error) {
	return trialCall(l.b).ask(ctx, linkAsked{Link: name, Trial: &cmd})
}
