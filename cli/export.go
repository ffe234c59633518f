package cli

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/manifest"
	"github.com/hawserio/hawser/manifest/live"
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
		_, err = a.out.Write(text)
		return err
	}
	return cmd
}
