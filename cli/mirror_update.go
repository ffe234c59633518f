package cli

import (
	"fmt"

	"github.com/spf13/cobra"
)

func (a *app) mirrorUpdate() *cobra.Command {
	var link string
	var files, configs, remove []string
	var dryRun bool
	cmd := &cobra.Command{
		Use: "update <mirror-topic>", Short: "Override configs of a mirror topic", Args: exactArgs("<mirror-topic>"),
		Long: "Override configs of a mirror topic. You cannot override configs that are synced from the source topic.\n" +
			"The link config topic.config.sync.include lists the synced configs. By default, retention.ms and retention.bytes are synced.",
		Example: "  hawser mirror update orders --config segment.ms=3600000\n  hawser mirror update orders --remove segment.ms",
	}
	linkFlag(cmd, &link)
	configFlags(cmd, &configs, &files)
	removeFlag(cmd, &remove)
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "validate the change without applying it")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		set, err := readConfigs(files, configs)
		if err != nil {
			return err
		}
		if len(set)+len(remove) == 0 {
			return fmt.Errorf("nothing to change. Set --config key=value or --remove key")
		}
		m, err := a.findMirror(cmd, link, args[0])
		if err != nil {
			return err
		}
		c, err := a.client(cmd.Context())
		if err != nil {
			return err
		}
		if err := c.AlterTopicConfigs(cmd.Context(), m.MirrorTopicName, alterations(set, remove), mode(dryRun)); err != nil {
			return err
		}
		return a.say("%sUpdated mirror topic \"%s\".", dryRunMark(dryRun), m.MirrorTopicName)
	}
	return cmd
}
