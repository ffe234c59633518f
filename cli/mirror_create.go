package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

func (a *app) mirrorCreate() *cobra.Command {
	var link, source string
	var replication int32
	var files, configs []string
	var wait, dryRun bool
	cmd := &cobra.Command{
		Use: "create <topic> [topic-2 …]", Short: "Create mirror topics", Args: atLeastOne("<topic>"),
		Long: "Create a mirror topic with the same name as its source topic. If the link has a prefix, the names differ:\n" +
			"pass the prefixed name as <topic> and the source topic's name with --source-topic. Several topics need only their prefixed names.",
		Example: "  hawser mirror create orders payments --link my-link --wait\n  hawser mirror create eu.orders --source-topic orders --link eu",
	}
	flags := cmd.Flags()
	flags.StringVar(&link, "link", "", "`link` to use (required)")
	flags.StringVar(&source, "source-topic", "", "`name` of the source topic, if it differs from the name of the mirror topic")
	flags.Int32Var(&replication, "replication-factor", 0, "replication factor (default: set by the broker)")
	configFlags(cmd, &configs, &files)
	flags.BoolVar(&dryRun, "dry-run", false, "validate the request with the source cluster without creating the mirror topic")
	flags.BoolVar(&wait, "wait", false, "wait until the mirror topic has caught up, and show the progress")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if link == "" {
			return errors.New("--link is missing. To list the links, run 'hawser link list'")
		}
		if len(args) > 1 && source != "" {
			return errors.New("--source-topic is for one topic. With several, leave it out")
		}
		set, err := readConfigs(files, configs)
		if err != nil {
			return err
		}
		c, err := a.client(cmd.Context())
		if err != nil {
			return err
		}
		body := api.CreateMirrorRequest{SourceTopicName: args[0], Configs: configData(set)}
		if source != "" && source != args[0] {
			body.SourceTopicName, body.MirrorTopicName = source, args[0]
		}
		if cmd.Flags().Changed("replication-factor") {
			body.ReplicationFactor = &replication
		}
		if len(args) > 1 {
			return a.createMirrors(cmd.Context(), c, link, distinct(args), body, dryRun, wait)
		}
		if dryRun {
			if err := c.ValidateMirror(cmd.Context(), link, body); err != nil {
				return prefixed(cmd.Context(), c, link, body, err)
			}
			return a.say("%sCreated mirror topic \"%s\".", dryRunMark(dryRun), args[0])
		}
		m, err := c.CreateMirror(cmd.Context(), link, body)
		if err != nil {
			return prefixed(cmd.Context(), c, link, body, err)
		}
		if err := a.say("Created mirror topic \"%s\".", m.MirrorTopicName); err != nil || !wait {
			return err
		}
		return a.waitCaughtUp(cmd.Context(), c, link, m.MirrorTopicName)
	}
	return cmd
}

// prefixed adds the right command to an error if the link has a prefix.
func prefixed(ctx context.Context, c *client.Client, link string, body api.CreateMirrorRequest, refused error) error {
	var answer *client.Error
	if body.MirrorTopicName != "" || !errors.As(refused, &answer) || answer.Status != http.StatusBadRequest {
		return refused
	}
	prefix, err := linkPrefix(ctx, c, link)
	if err != nil || prefix == "" {
		return refused
	}
	topic := body.SourceTopicName
	if source, is := strings.CutPrefix(topic, prefix); is && source != "" {
		return fmt.Errorf("link %q adds the prefix %q to the names of its mirror topics, so the source topic name is required. Use: hawser "+
			"mirror create %s --source-topic %s --link %s", link, prefix, topic, source, link)
	}
	return fmt.Errorf("%w\nUse: hawser mirror create %s%s --source-topic %s --link %s", refused, prefix, topic, topic, link)
}

func linkPrefix(ctx context.Context, c *client.Client, link string) (string, error) {
	configs, err := c.LinkConfigs(ctx, link)
	for _, cfg := range configs {
		if cfg.Name == "cluster.link.prefix" {
			return kafka.OrEmpty(cfg.Value), nil
		}
	}
	return "", err
}
