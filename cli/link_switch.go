package cli

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// switchResults says what each value of --to does.
var switchResults = map[string]string{
	config.TargetHere:   "sends clients to this cluster, until you switch it to auto",
	config.TargetSource: "sends clients to its source, until you switch it to auto",
	config.TargetAuto:   "switches clients when all of its mirror topics have moved",
}

func (a *app) linkSwitch() *cobra.Command {
	var to string
	var dryRun bool
	cmd := &cobra.Command{Use: "switch <link>", Short: "Choose the cluster that a link sends clients to", Args: exactArgs("<link>"),
		Long: "Choose the cluster that the bootstrap address and the redirections of a link lead to. This sets the config client.target.\n" +
			"It changes no topic. Running clients do not leave a Kafka that is alive."}
	cmd.Flags().StringVar(&to, "to", "", "the `target`: here, source, or auto to follow the mirror topics")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "validate the change without applying it")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if switchResults[to] == "" {
			return fmt.Errorf("--to must be here, source or auto, not %q", to)
		}
		c, err := a.client(cmd.Context())
		if err != nil {
			return err
		}
		warning, err := checkSwitch(cmd.Context(), c, args[0], to)
		if err == nil {
			err = c.AlterLinkConfigs(cmd.Context(), args[0], []api.AlterConfig{{Name: "client.target", Value: &to}}, mode(dryRun))
		}
		if err != nil {
			return err
		}
		return a.say("%sCluster link \"%s\" %s.%s", dryRunMark(dryRun), args[0], switchResults[to], warning)
	}
	return cmd
}

// checkSwitch returns a warning if some topics are written to on the other side.
func checkSwitch(ctx context.Context, c *client.Client, link, to string) (warning string, _ error) {
	configs, err := c.LinkConfigs(ctx, link)
	if err != nil {
		return "", err
	}
	if !slices.ContainsFunc(configs, func(one api.LinkConfig) bool {
		return (one.Name == "client.bootstrap.listener" || one.Name == "client.redirect.listeners") && kafka.OrEmpty(one.Value) != ""
	}) {
		return "", fmt.Errorf("link %q does not move clients. Set client.bootstrap.listener or client.redirect.listeners with 'hawser link update'", link)
	}
	mirrors, err := c.Mirrors(ctx, link, "")
	mirrors = slices.DeleteFunc(mirrors, func(m api.Mirror) bool { return (m.MirrorStatus == "STOPPED") == (to == config.TargetHere) })
	switch {
	case err != nil || len(mirrors) == 0 || to == config.TargetAuto:
		return "", err
	case to == config.TargetHere:
		return fmt.Sprintf("\nWarning: %d topics are read-only on this cluster, such as \"%s\".", len(mirrors), mirrors[0].MirrorTopicName), nil
	}
	return fmt.Sprintf("\nWarning: %d topics accept writes on this cluster, such as \"%s\". Records that clients write to the source are not "+
		"mirrored.", len(mirrors), mirrors[0].MirrorTopicName), nil
}
