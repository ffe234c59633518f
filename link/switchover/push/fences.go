package push

import (
	"context"

	"github.com/hawserio/hawser/link/remote/logins"
	"github.com/hawserio/hawser/link/switchover/fence"
)

// Fences run in the steps of pushes. So a fence never creates an ACL while a failback removes it.

// Fences lists the fences of the link.
func (r *Runner) Fences() []fence.Info { return r.fences.List() }

// Fence carries out a command. It returns once that is stored, and does not need the source: Run does the work.
func (r *Runner) Fence(ctx context.Context, cmd fence.Command) ([]fence.Info, error) {
	e := &execution{Runner: r, cmd: Command{Verb: Failback, Topics: cmd.Topics, ValidateOnly: cmd.ValidateOnly}}
	e.login = logins.Choose(r.broker, r.id, cmd.Configs)
	if len(cmd.Topics) == 0 {
		e.cmd.Topics = r.awaited()
	}
	img, err := e.adopt(ctx) // as for a failback, the link may have replaced a deleted one
	if err != nil {
		return nil, err
	}
	defer r.Wake()
	return r.fences.Command(ctx, img, cmd, e.login)
}

// Principal is logins.Connect.Principal for the link.
func (r *tracker) Principal(ctx context.Context, configs map[string]string) string {
	return r.leader.Connect.Principal(ctx, r.broker.Metadata.Image().Links[r.id], configs)
}
