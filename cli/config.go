package cli

import (
	"errors"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

func (a *app) config() *cobra.Command {
	return a.group("config", "Manage the configs of topics, groups and brokers", a.configDescribe(), a.configAlter())
}

// configTarget is the topic, group or broker of a command.
type configTarget struct{ topic, group, broker string }

func (t *configTarget) bind(cmd *cobra.Command) {
	nameVar(cmd, &t.topic, "topic", "", "show the configs of this `topic`")
	t.bindOthers(cmd)
}

func (t *configTarget) bindOthers(cmd *cobra.Command) {
	nameVar(cmd, &t.broker, "broker", "", "configs of the broker with this `ID`, or 'all' for the cluster-wide defaults")
	nameVar(cmd, &t.group, "group", "", "configs of this `group`. It need not exist yet.")
	cmd.MarkFlagsMutuallyExclusive("topic", "broker", "group")
	cmd.MarkFlagsOneRequired("topic", "broker", "group")
}

// brokerID reads --broker.
func (t *configTarget) brokerID() (int32, error) {
	if t.broker == "all" {
		return client.EveryBroker, nil
	}
	id, err := strconv.ParseInt(t.broker, 10, 32)
	if err != nil || id < 0 {
		return 0, errors.New("--broker must be a broker id or 'all'")
	}
	return int32(id), nil
}

func (a *app) configDescribe() *cobra.Command {
	var t configTarget
	var all bool
	cmd := &cobra.Command{Use: "describe", Short: "Show the configs that are set. Use --all to include the defaults.", Args: noArgs,
		Example: "  hawser config describe --topic orders\n  hawser config describe --broker 1 --all"}
	t.bind(cmd)
	cmd.Flags().BoolVar(&all, "all", false, "include configs that have their default value")
	cmd.RunE = a.withClient(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		var rows []configRow
		add := func(row configRow, isDefault bool) {
			if all || !isDefault {
				rows = append(rows, row)
			}
		}
		if t.topic != "" {
			configs, err := c.TopicConfigs(cmd.Context(), t.topic)
			if err != nil {
				return err
			}
			for _, cfg := range configs {
				add(a.configRowOf(cfg.Name, cfg.Value, cfg.IsReadOnly, cfg.IsSensitive, cfg.Source, synonymTexts(cfg.Synonyms)),
					cfg.IsDefault)
			}
			return printRows(a, rows)
		}
		if t.group != "" {
			configs, err := c.GroupConfigs(cmd.Context(), t.group)
			if err != nil {
				return err
			}
			for _, cfg := range configs {
				add(a.configRowOf(cfg.Name, cfg.Value, false, false, cfg.Source, []string{}), cfg.IsDefault)
			}
			return printRows(a, rows)
		}
		broker, err := t.brokerID()
		if err != nil {
			return err
		}
		configs, err := c.BrokerConfigs(cmd.Context(), broker)
		if err != nil {
			return err
		}
		for _, cfg := range configs {
			add(a.configRowOf(cfg.Name, cfg.Value, cfg.IsReadOnly, cfg.IsSensitive, cfg.Source, synonymTexts(cfg.Synonyms)),
				cfg.IsDefault)
		}
		return printRows(a, rows)
	})
	return cmd
}

func (a *app) configAlter() *cobra.Command {
	var t configTarget
	var topics, files, configs, remove []string
	var dryRun bool
	cmd := &cobra.Command{Use: "alter", Short: "Set configs, or reset them to their defaults", Args: noArgs,
		Example: "  hawser config alter --topic orders --config retention.ms=3600000\n" +
			"  hawser config alter --topic orders --topic payments --remove retention.ms\n" +
			"  hawser config alter --group workers --config share.auto.offset.reset=earliest\n" +
			"  hawser config alter --broker all --remove log.retention.ms"}
	cmd.Flags().StringSliceVar(&topics, "topic", nil, "change the configs of this `topic`. Can be repeated.")
	t.bindOthers(cmd)
	configFlags(cmd, &configs, &files)
	removeFlag(cmd, &remove)
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "validate the change without applying it")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		set, err := readConfigs(files, configs)
		if err != nil {
			return err
		}
		changes := alterations(set, remove)
		if len(changes) == 0 {
			return errors.New("nothing to change. Set --config key=value or --remove key")
		}
		c, err := a.client(cmd.Context())
		if err != nil {
			return err
		}
		if len(topics) == 0 {
			if err := t.alter(cmd, c, changes, mode(dryRun)); err != nil {
				return err
			}
			return a.say("%sChanged %s.", dryRunMark(dryRun), numbered(len(changes), "config"))
		}
		return a.each(topics, func(topic string) error {
			if err := c.AlterTopicConfigs(cmd.Context(), topic, changes, mode(dryRun)); err != nil {
				return err
			}
			return a.say("%sChanged %s of topic \"%s\".", dryRunMark(dryRun), numbered(len(changes), "config"), topic)
		})
	}
	return cmd
}

// synonymTexts lists where a value can come from, the one that applies first.
func synonymTexts(synonyms []api.ConfigSynonym) []string {
	texts := []string{}
	for _, one := range synonyms {
		texts = append(texts, one.Name+"="+kafka.OrEmpty(one.Value)+" ("+one.Source+")")
	}
	return texts
}

// alter changes the configs of the group or the broker.
func (t *configTarget) alter(cmd *cobra.Command, c *client.Client, changes []api.AlterConfig, mode client.Mode) error {
	if t.group != "" {
		return c.AlterGroupConfigs(cmd.Context(), t.group, changes, mode)
	}
	broker, err := t.brokerID()
	if err != nil {
		return err
	}
	return c.AlterBrokerConfigs(cmd.Context(), broker, changes, mode)
}
