package cli

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

func (a *app) linkResumeSync() *cobra.Command {
	var dryRun bool
	cmd := &cobra.Command{Use: "resume-sync <link>", Short: "Sync the ACLs and topics of the source again after a failover", Args: exactArgs("<link>"),
		Long: "Sync the ACLs and topics of the source again after a failover.\n" +
			"After 'hawser link failover', or a failover of all topics from a silent source, ACL sync and auto-mirroring wait for the failback.\n" +
			"This command ends that wait. Synced ACLs that the source lacks are then deleted on this cluster, so run it with --dry-run first.",
		Example: "  hawser link resume-sync prod --dry-run"}
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show which ACLs of this cluster would change")
	cmd.RunE = a.withClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
		done, err := c.ResumeSync(cmd.Context(), args[0], mode(dryRun))
		if err != nil {
			return err
		}
		if a.format != "human" {
			return a.printData(done)
		}
		err = a.say("%sLink %q %s its source. ACLs of this cluster to create: %d, to delete: %d.", dryRunMark(dryRun), args[0],
			would(dryRun, "follows", "would follow"), len(done.CreatedACLs), len(done.DeletedACLs))
		for _, acl := range done.DeletedACLs {
			err = cmp.Or(err, a.say("  delete %s", acl))
		}
		for _, acl := range done.CreatedACLs {
			err = cmp.Or(err, a.say("  create %s", acl))
		}
		return err
	})
	return cmd
}

// hasStandbyTarget reports whether the topics of a link's outage have failed over to a Kafka that was their standby.
func hasStandbyTarget(ctx context.Context, c *client.Client, l api.Link) bool {
	if l.Outage == nil || storedConfig(ctx, c, l.LinkName, config.TargetLink) == "" {
		return false
	}
	return storedConfig(ctx, c, l.LinkName, config.LinkPurpose) == api.PurposeStandby
}

func outageText(o *api.Outage, onStandby bool) string {
	if o == nil {
		return ""
	}
	if onStandby {
		return fmt.Sprintf("%d of %d topics have failed over to the target, the first at %s", o.TopicsHere, o.TopicsHere+o.TopicsOnSource,
			time.UnixMilli(o.SinceMs).UTC().Format(time.RFC3339))
	}
	text := fmt.Sprintf("%d of %d topics accept writes on this cluster, the first since %s", o.TopicsHere, o.TopicsHere+o.TopicsOnSource,
		time.UnixMilli(o.SinceMs).UTC().Format(time.RFC3339))
	if o.SyncWaits {
		text += ". ACL sync and auto-mirroring wait for the failback, or for 'hawser link resume-sync'"
	}
	return text
}
