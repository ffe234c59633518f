package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

func (a *app) topic() *cobra.Command {
	return a.group("topic", "Manage topics",
		a.topicList(), a.topicCreate(), a.topicDescribe(), a.topicDelete(), a.topicUndelete(), a.topicUpdate("update"), a.produce("produce"),
		a.consume("consume"), a.group("configuration", "Manage the configs of a topic", a.topicConfigList(), a.topicUpdate("update")))
}

type topicRow struct {
	Name        string `human:"Name" json:"name"`
	Internal    bool   `human:"Internal" json:"is_internal"`
	Replication int32  `human:"Replication Factor" json:"replication_factor"`
	Partitions  int32  `human:"Partition Count" json:"partition_count"`
}

func topicRowOf(t api.Topic) topicRow {
	return topicRow{t.TopicName, t.IsInternal, t.ReplicationFactor, t.PartitionsCount}
}

func (a *app) topicList() *cobra.Command {
	cmd := &cobra.Command{Use: "list", Short: "List topics", Args: noArgs}
	deleted := cmd.Flags().Bool("deleted", false, "list the deleted topics that can be undeleted")
	cmd.RunE = a.withClient(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		if *deleted {
			return a.listDeleted(cmd.Context(), c)
		}
		topics, err := c.Topics(cmd.Context())
		if err != nil {
			return err
		}
		var rows []topicRow
		for _, t := range topics {
			rows = append(rows, topicRowOf(t))
		}
		if len(rows) == 0 {
			a.noteHidden(cmd.Context(), c, "topics")
		}
		return printRows(a, rows)
	})
	return cmd
}

// noteHidden explains an empty list to users without permissions. A list contains only what the user may describe.
func (a *app) noteHidden(ctx context.Context, c *client.Client, what string) {
	_, err := c.Brokers(ctx) // needs DESCRIBE on the cluster
	if refused := new(client.Error); errors.As(err, &refused) && (refused.Status == http.StatusForbidden || refused.Status == http.StatusUnauthorized) {
		fmt.Fprintf(a.err, "Note: the list shows only %s for which you have the DESCRIBE permission. %s\n", what, a.explain(err))
	}
}

func (a *app) topicCreate() *cobra.Command {
	var partitions, replication int32
	var files, configs []string
	var dryRun, ifNotExists bool
	cmd := &cobra.Command{Use: "create <topic>", Short: "Create a topic", Args: exactArgs("<topic>"),
		Example: "  hawser topic create orders --partitions 12 --config cleanup.policy=compact"}
	flags := cmd.Flags()
	flags.Int32Var(&partitions, "partitions", 0, "number of partitions (default: set by the broker)")
	flags.Int32Var(&replication, "replication-factor", 0, "replication factor (default: set by the broker)")
	configFlags(cmd, &configs, &files)
	flags.BoolVar(&dryRun, "dry-run", false, "validate the change without applying it")
	flags.BoolVar(&ifNotExists, "if-not-exists", false, "succeed if the topic already exists, even with other settings")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		set, err := readConfigs(files, configs)
		if err != nil {
			return err
		}
		c, err := a.client(cmd.Context())
		if err != nil {
			return err
		}
		if ifNotExists {
			if _, err := c.Topic(cmd.Context(), args[0]); err == nil {
				return a.say(`Topic "%s" already exists.`, args[0])
			} else if !client.NotFound(err) {
				return err
			}
		}
		body := api.CreateTopicRequest{TopicName: args[0], Configs: configData(set), ValidateOnly: dryRun}
		if cmd.Flags().Changed("partitions") {
			body.PartitionsCount = &partitions
		}
		if cmd.Flags().Changed("replication-factor") {
			body.ReplicationFactor = &replication
		}
		if _, err := c.CreateTopic(cmd.Context(), body); err != nil {
			return err
		}
		if replication > 1 {
			if brokers, err := c.Brokers(cmd.Context()); err == nil && int(replication) > len(brokers) {
				fmt.Fprintf(a.err, "Warning: replication factor %d is shown for this topic, but the number of brokers is %d. Each partition has one copy on disk.\n",
					replication, len(brokers))
			}
		}
		return a.say("%sCreated topic \"%s\".", dryRunMark(dryRun), args[0])
	}
	return cmd
}

func (a *app) topicDelete() *cobra.Command {
	var quiet bool
	cmd := &cobra.Command{Use: "delete <topic-1> [topic-2 …]", Short: "Delete topics, including mirror topics",
		Args: atLeastOne("<topic>"),
		Long: "Delete topics with their records. Regular topics are deleted without a question.\n" +
			"For a mirror topic that is not STOPPED, the command asks first in a terminal, and needs --force in a script.\n" +
			"For a topic that was promoted or failed over, it asks only in a terminal."}
	cmd.Flags().BoolVar(&quiet, "force", false, "delete present and former mirror topics without asking")
	cmd.RunE = a.withClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
		live, stopped, err := mirrorsAmong(cmd.Context(), c, args)
		if err != nil {
			return err
		}
		if len(live) > 0 && !quiet {
			if err := a.confirmMirrors(cmd.Context(), live); err != nil {
				return err
			}
		}
		for _, m := range stopped {
			question := fmt.Sprintf(`Topic "%s" was promoted or failed over from link "%s". It may have the only copy of its records since then. To `+
				"delete it, type the topic name: ", clean(m.MirrorTopicName), clean(m.LinkName))
			if !quiet && isTerminal(a.in()) && !a.ask(cmd.Context(), question, m.MirrorTopicName) {
				return errors.New("nothing was deleted")
			}
		}
		return a.each(args, func(name string) error {
			if err := c.DeleteTopic(cmd.Context(), name); err != nil {
				return err
			}
			if err := a.say("Deleted topic \"%s\".", name); err != nil {
				return err
			}
			if m, is := live[name]; is {
				a.warnMirror(cmd.Context(), c, m)
			}
			return nil
		})
	})
	return cmd
}

// each calls do for every name and prints the errors. It fails if any call failed.
func (a *app) each(names []string, do func(name string) error) error {
	bad := 0
	for _, name := range names {
		err := do(name)
		if err == nil {
			continue
		}
		if len(names) == 1 {
			return err
		}
		bad++
		fmt.Fprintf(a.err, "%s: %s\n", clean(name), a.explain(err))
	}
	if bad > 0 {
		return fmt.Errorf("%d of %d failed. See the lines above", bad, len(names))
	}
	return nil
}

// mirrorsAmong returns those of the topics that are mirror topics, and those that have stopped mirroring.
func mirrorsAmong(ctx context.Context, c *client.Client, topics []string) (live map[string]api.Mirror, stopped []api.Mirror, _ error) {
	mirrors, err := c.Mirrors(ctx, client.AnyLink, "")
	if refused := new(client.Error); errors.As(err, &refused) && refused.Status == http.StatusForbidden {
		return nil, nil, nil // users who may delete or describe a topic are not always allowed to see the links
	}
	live = map[string]api.Mirror{}
	for _, m := range mirrors {
		switch {
		case !slices.Contains(topics, m.MirrorTopicName):
		case m.MirrorStatus == "STOPPED":
			stopped = append(stopped, m)
		default:
			live[m.MirrorTopicName] = m
		}
	}
	return live, stopped, err
}

// confirmMirrors asks the user for confirmation. Scripts must use --force.
func (a *app) confirmMirrors(ctx context.Context, live map[string]api.Mirror) error {
	if !isTerminal(a.in()) {
		return fmt.Errorf("nothing was deleted. Deleting %s would stop mirroring and delete the copy. To keep the topic and stop mirroring, use "+
			"'hawser mirror promote' or 'failover'. To delete it, use --force", someOf(slices.Sorted(maps.Keys(live))))
	}
	for _, name := range slices.Sorted(maps.Keys(live)) {
		question := fmt.Sprintf(`Topic "%s" is a mirror topic of link "%s" (%s). Deleting it stops mirroring and deletes the copy. To confirm, type the `+
			"topic name: ", clean(name), clean(live[name].LinkName), live[name].MirrorStatus)
		if a.prompt(ctx, question) != name {
			return errors.New("nothing was deleted. To keep the topic and stop mirroring, use 'hawser mirror promote' or 'failover'. To delete it " +
				"without a question, use --force")
		}
	}
	return nil
}

// warnMirror explains what the deletion of a mirror topic causes, and whether the link creates it again.
func (a *app) warnMirror(ctx context.Context, c *client.Client, m api.Mirror) {
	fmt.Fprintf(a.err, "Warning: \"%s\" was a mirror topic of link \"%s\" (%s). Mirroring has stopped permanently.\n",
		clean(m.MirrorTopicName), clean(m.LinkName), m.MirrorStatus)
	configs, err := c.LinkConfigs(ctx, m.LinkName)
	if err != nil {
		return
	}
	for _, cfg := range configs {
		if cfg.Name == "auto.create.mirror.topics.enable" && kafka.OrEmpty(cfg.Value) == "true" {
			fmt.Fprintf(a.err, `Link "%s" creates mirror topics automatically. If its filters include source topic "%s", the mirror topic will be `+
				"created and copied again. To prevent this, exclude the topic in auto.create.mirror.topics.filters.\n", clean(m.LinkName), clean(m.SourceTopicName))
		}
	}
}

type topicConfigRow struct {
	Name     string `human:"Name" json:"name"`
	Value    string `human:"Value" json:"value"`
	ReadOnly bool   `human:"Read-Only" json:"is_read_only"`
	Source   string `human:"Source" json:"source"`

	ConfigName  string `json:"config_name"` // the name that the commands for links use
	ConfigValue string `json:"config_value"`
}

func (a *app) topicConfigList() *cobra.Command {
	cmd := &cobra.Command{Use: "list <topic>", Short: "List all configs of a topic. Use -o json to see long values in full.",
		Args: exactArgs("<topic>")}
	cmd.RunE = a.withClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
		configs, err := c.TopicConfigs(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		var rows []topicConfigRow
		for _, cfg := range configs {
			value := a.fitting(kafka.OrEmpty(cfg.Value))
			rows = append(rows, topicConfigRow{cfg.Name, value, cfg.IsReadOnly, cfg.Source, cfg.Name, value})
		}
		return printRows(a, rows)
	})
	return cmd
}

// topicUpdate returns `topic update` and `topic configuration update`.
func (a *app) topicUpdate(use string) *cobra.Command {
	var files, configs, remove []string
	var partitions int32
	var dryRun bool
	cmd := &cobra.Command{Use: use + " <topic>", Short: "Change the configs of a topic, or add partitions",
		Args: exactArgs("<topic>")}
	configFlags(cmd, &configs, &files)
	removeFlag(cmd, &remove)
	cmd.Flags().Int32Var(&partitions, "partitions", 0, "new number of partitions. It can only increase.")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "validate the change without applying it")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		set, err := readConfigs(files, configs)
		if err != nil {
			return err
		}
		more := cmd.Flags().Changed("partitions")
		switch changes := alterations(set, remove); {
		case len(changes) == 0 && !more:
			return errors.New("nothing to change. Set --config key=value, --remove key or --partitions N")
		case more && dryRun:
			return fmt.Errorf("--dry-run and --partitions cannot be used together")
		}
		c, err := a.client(cmd.Context())
		if err != nil {
			return err
		}
		if changes := alterations(set, remove); len(changes) > 0 {
			if err := c.AlterTopicConfigs(cmd.Context(), args[0], changes, mode(dryRun)); err != nil {
				return err
			}
		}
		if more {
			if _, err := c.AddPartitions(cmd.Context(), args[0], partitions); err != nil {
				return err
			}
		}
		return a.say("%sUpdated topic \"%s\".", dryRunMark(dryRun), args[0])
	}
	return cmd
}
