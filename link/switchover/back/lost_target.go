package back

import (
	"context"

	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// ForgetFences keeps the canceled returns of some topics from fencing the source again, once the operator has asked to lift those fences.
func (r *Runner) ForgetFences(ctx context.Context, topics []string) error {
	return r.store(ctx, logins.Login{}, func(_ *meta.Image, all map[string]*meta.TopicReturn) error {
		for _, name := range topics {
			if stored.ReturnIn(all[name], stored.ReturnCanceling) && all[name].Fence != nil {
				all[name] = new(*all[name])
				all[name].Fence = nil
			}
		}
		return nil
	})
}
