package cli

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// returnMoved carries out the failback of a move, whose plan the operator has seen. Its topics are then followed as in 'hawser mirror failback'.
func (r *switchRun) returnMoved(ctx context.Context, p api.SwitchPlan, send func(client.Mode) (api.SwitchPlan, error)) error {
	if err := r.start(ctx, send); err != nil || r.noWait {
		return err
	}
	if r.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, r.timeout)
		defer cancel()
	}
	var topics []string
	for i, one := range p.Topics {
		topics = append(topics, one.TopicName)
		p.Topics[i].Warnings = slices.Concat(one.Warnings, r.warned)
	}
	each := &pushRun{app: r.app, command: client.Failback, link: r.link, wait: true}
	return each.follow(ctx, r.c, topics, p.Topics)
}
