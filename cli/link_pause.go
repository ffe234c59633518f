package cli

import (
	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/rest/client"
)

// linkPause returns `link pause` or `link resume`.
func (a *app) linkPause(paused bool) *cobra.Command {
	cmd := &cobra.Command{Use: "resume <link>", Short: "Resume a paused link", Args: exactArgs("<link>"),
		Long: "Resume a paused link. Mirror topics that were paused one by one stay paused."}
	value, done := "false", "Resumed"
	if paused {
		cmd.Use, cmd.Short = "pause <link>", "Pause all mirroring and syncs of a link"
		cmd.Long = cmd.Short + ". The command sets the link config cluster.link.paused.\nThe source can meanwhile delete records that were not mirrored."
		value, done = "true", "Paused"
	}
	cmd.RunE = a.withClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
		if err := c.AlterLinkConfigs(cmd.Context(), args[0], alterations(map[string]string{"cluster.link.paused": value}, nil), client.Do); err != nil {
			return err
		}
		return a.say("%s cluster link \"%s\".", done, args[0])
	})
	return cmd
}
