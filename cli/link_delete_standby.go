package cli

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/purpose"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// leftByStandby says what the deletion of a link leaves on each cluster, if its target stands by. It must be called before the deletion.
func leftByStandby(ctx context.Context, c *client.Client, link string, configs []api.LinkConfig, status api.LinkStatus) []string {
	set := map[string]string{}
	for _, one := range configs {
		set[one.Name] = kafka.OrEmpty(one.Value)
	}
	return purpose.LeftByStandby(link, set, status, func() bool {
		fences, _ := c.Fences(ctx, link)
		return len(fences) > 0
	})
}
