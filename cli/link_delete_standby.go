package cli

import (
	"cmp"
	"context"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// leftByStandby says what the deletion of a link leaves on each cluster, if its target stands by. It must be called before the deletion.
func leftByStandby(ctx context.Context, c *client.Client, link string, configs []api.LinkConfig, status api.LinkStatus) (warnings []string) {
	set := map[string]string{}
	for _, one := range configs {
		set[one.Name] = text(one.Value)
	}
	if set[config.TargetLink] == "" || set[config.LinkPurpose] != api.PurposeStandby {
		return nil
	}
	if fences, _ := c.Fences(ctx, link); len(fences) > 0 { // only a forced deletion passes them, and its hint has said so
		release := shellword.Command("hawser link release", link, "--source-bootstrap-server", cmp.Or(set["bootstrap.servers"], "HOST:PORT"),
			"--admin-config", "FILE")
		warnings = append(warnings, "The Kafka that was live before stays fenced. To let producers write there again, run: "+release)
	} else if status.State != api.FailedOver {
		warnings = append(warnings, "Without the link, the standby gets no more records, and has no locks. Keep applications away from its topics.")
	}
	return append(warnings, "Without the link, hawser's own copies of the topics accept writes. No application should use them, so delete them "+
		"with 'hawser topic delete'.")
}
