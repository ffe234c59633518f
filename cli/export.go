package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/manifest"
	"github.com/hawserio/hawser/manifest/live"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

func (a *app) export() *cobra.Command {
	cmd := &cobra.Command{
		Use: "export", Short: "Write the cluster's topics, links, mirror topics, ACLs and quotas as YAML", Args: noArgs,
		Long: "Write a YAML file for 'hawser apply'. Secrets are not included. A comment lists the secrets of each link.\n" +
			"Internal topics and configs with their default value are not included.",
		Example: "  hawser export > cluster.yaml",
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if a.format == "json" {
			return errors.New("'hawser export' writes only YAML. Leave out -o json")
		}
		c, err := a.client(cmd.Context())
		if err != nil {
			return err
		}
		have, err := live.ReadAll(cmd.Context(), c)
		if err != nil {
			return err
		}
		text, err := manifest.Export(have).Write(have)
		if err != nil {
			return err
		}
		a.warnOfPushes(cmd.Context(), c, have)
		_, err = a.out.Write(text)
		return err
	}
	return cmd
}

// warnOfPushes names the pushes that the file would not begin again. Those of a move follow from target.link.
func (a *app) warnOfPushes(ctx context.Context, c *client.Client, have manifest.Cluster) {
	pushes, _ := c.Pushes(ctx, client.AnyLink) // the file is right without the warning
	var topics []string
	for _, p := range pushes {
		if p.Type == api.TypePush && p.State != api.PushComplete && !have.IsTarget(p.LinkName) {
			topics = append(topics, p.TopicName)
		}
	}
	if len(topics) > 0 {
		fmt.Fprintf(a.err, "Warning: The file does not have the pushes of %s. Only a link with target.link declares its pushes.\n", clean(someOf(topics)))
	}
}
