package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

func (a *app) link() *cobra.Command {
	link := a.group("link", "Manage cluster links")
	section := sectionsOf(link)
	fence, repair, failback, remove := a.linkFence(), a.linkRepair(), a.linkFailback(), a.linkDelete()
	section("Set up and watch a link", a.linkCreate(), a.linkImport(), a.linkCheck(), a.linkStatus())
	section("Move to another Kafka, after 'hawser mirror promote'", fence, repair, failback, remove)
	section("Switch to a standby, and back", a.linkFailover(), repair, failback, a.linkRelease(), a.linkReport())
	section("Repair or give up what the source has lost", repair, a.linkFollow())
	section("Single steps of a switch", a.linkSwitch(), fence, a.linkUnfence(), a.linkFences(), a.linkResumeSync())
	section("Manage", a.linkList(), a.linkDescribe(), a.linkPause(true), a.linkPause(false), remove,
		a.linkUpdate("update", "Change configs of a link"),
		a.group("configuration", "Manage the configs of a link", a.linkConfigList(), a.linkUpdate("update", "Change configs of a link")),
		a.group("task", "Show the tasks of a link", a.linkTaskList()))
	return link
}

type linkRow struct {
	Name         string `human:"Name" json:"link_name"`
	ID           string `human:"ID" json:"link_id"`
	Source       string `human:"Source Cluster" json:"source_cluster,omitempty"`
	Destination  string `human:"Destination Cluster" json:"destination_cluster,omitempty"`
	Remote       string `human:"Remote Cluster" json:"remote_cluster,omitempty"`
	State        string `human:"State" json:"state"`
	Error        string `human:"Error" json:"error,omitempty"`
	ErrorMessage string `human:"Error Message" json:"error_message,omitempty"`
}

type linkTopicRow struct {
	Name         string `human:"Name" json:"link_name"`
	ID           string `human:"ID" json:"link_id"`
	Topic        string `human:"Topic Name" json:"topic_name"`
	Source       string `human:"Source Cluster" json:"source_cluster,omitempty"`
	Destination  string `human:"Destination Cluster" json:"destination_cluster,omitempty"`
	Remote       string `human:"Remote Cluster" json:"remote_cluster,omitempty"`
	State        string `human:"State" json:"state"`
	Error        string `human:"Error" json:"error,omitempty"`
	ErrorMessage string `human:"Error Message" json:"error_message,omitempty"`
}

type linkDetail struct {
	Name         string `human:"Name" json:"link_name"`
	ID           string `human:"ID" json:"link_id"`
	Source       string `human:"Source Cluster" json:"source_cluster,omitempty"`
	Destination  string `human:"Destination Cluster" json:"destination_cluster,omitempty"`
	Remote       string `human:"Remote Cluster" json:"remote_cluster,omitempty"`
	Bootstrap    string `human:"Bootstrap Servers" json:"bootstrap_servers,omitempty"`
	State        string `human:"State" json:"state"`
	Error        string `human:"Error" json:"error,omitempty"`
	ErrorMessage string `human:"Error Message" json:"error_message,omitempty"`
	Counts       string `human:"Mirror Partition States Count" json:"mirror_partition_states_count,omitempty"`
	RemoteState  string `human:"Remote Link State" json:"remote_link_state,omitempty"`
	RemoteError  string `human:"Remote Link Error Message" json:"remote_link_error_message,omitempty"`
	Clients      string `human:"Client Target" json:"client_target,omitempty"`
	Outage       string `human:"Outage" json:"outage,omitempty"`
}

// shownError returns an empty text for the name that means "no error".
func shownError(name string) string {
	if name == "NO_ERROR" {
		return ""
	}
	return name
}

func linkRowOf(l api.Link) linkRow {
	return linkRow{
		Name: l.LinkName, ID: l.ClusterLinkID, Source: kafka.OrEmpty(l.SourceClusterID), Destination: kafka.OrEmpty(l.DestinationClusterID),
		Remote: kafka.OrEmpty(l.RemoteClusterID), State: l.LinkState, Error: shownError(l.LinkError), ErrorMessage: kafka.OrEmpty(l.LinkErrorMessage),
	}
}

func (a *app) linkList() *cobra.Command {
	var withTopics bool
	cmd := &cobra.Command{Use: "list", Short: "List links", Args: noArgs}
	cmd.Flags().BoolVar(&withTopics, "include-topics", false, "show one row for each mirror topic")
	cmd.RunE = a.withClient(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		links, err := c.Links(cmd.Context())
		if err != nil {
			return err
		}
		if withTopics {
			return printRows(a, linkTopicRows(links))
		}
		var rows []linkRow
		for _, l := range links {
			rows = append(rows, linkRowOf(l))
		}
		return printRows(a, rows)
	})
	return cmd
}

// linkTopicRows returns a row for each topic, and one row for a link without topics.
func linkTopicRows(links []api.Link) []linkTopicRow {
	var rows []linkTopicRow
	for _, l := range links {
		r := linkRowOf(l)
		topics := l.TopicNames
		if len(topics) == 0 {
			topics = []string{""}
		}
		for _, topic := range topics {
			rows = append(rows, linkTopicRow{r.Name, r.ID, topic, r.Source, r.Destination, r.Remote, r.State, r.Error, r.ErrorMessage})
		}
	}
	return rows
}

func (a *app) linkDescribe() *cobra.Command {
	cmd := &cobra.Command{Use: "describe <link>", Short: "Describe a link", Args: exactArgs("<link>")}
	cmd.RunE = a.withClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
		l, err := c.Link(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		r := linkRowOf(l)
		var counts []string
		for _, n := range l.CategoryCounts {
			counts = append(counts, fmt.Sprintf("%s: %d", n.StateCategory, n.Count))
		}
		return printOne(a, linkDetail{r.Name, r.ID, r.Source, r.Destination, r.Remote, storedConfig(cmd.Context(), c, args[0], "bootstrap.servers"),
			r.State, r.Error, r.ErrorMessage,
			strings.Join(counts, ", "), l.RemoteLinkState, l.RemoteLinkMessage, l.ClientTarget, outageText(l.Outage, hasStandbyTarget(cmd.Context(), c, l))})
	})
	return cmd
}

func (a *app) linkDelete() *cobra.Command {
	var dryRun, withMirrors, quiet bool
	cmd := &cobra.Command{
		Use: "delete <link-1> [link-2 …]", Short: "Delete links", Args: atLeastOne("<link>"),
		Long: "Delete links. The command fails if a link still has mirror topics that are not STOPPED, and lists them.\n" +
			"The topics are kept. The mirror status of stopped topics is deleted, and the bootstrap address of the link closes.\n" +
			"Records that wait for a repair or a choice can no longer be delivered. A dry run names them.\n" +
			"A move also removes its temporary configs from the target, and the link that was created for that.\n" +
			"If a second Kafka is the standby, and the live Kafka has all records, hawser also deletes its own copies.",
	}
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "validate the change without applying it")
	cmd.Flags().BoolVar(&withMirrors, "with-live-mirrors", false, "delete the link even if it has mirror topics that are not STOPPED. These topics are failed over. "+
		"In a move, it gives up, and they stay incomplete and locked on the target.")
	cmd.Flags().BoolVar(&quiet, "force", false, "no effect, accepted for compatibility with scripts. To delete a link with active mirror topics, use "+
		"--with-live-mirrors.")
	cmd.RunE = a.withClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
		return a.each(args, func(name string) error {
			if err := a.deleteLink(cmd.Context(), c, name, client.DeleteOptions{Force: withMirrors, ValidateOnly: dryRun}); err != nil {
				return err
			}
			return a.say("%sDeleted cluster link \"%s\".", dryRunMark(dryRun), name)
		})
	})
	return cmd
}

func (a *app) deleteLink(ctx context.Context, c *client.Client, name string, opts client.DeleteOptions) error {
	opts.Warn = func(text string) { fmt.Fprintln(a.err, "Warning:", clean(text)) }
	return c.DeleteLink(ctx, name, opts)
}

func dryRunMark(dryRun bool) string {
	if dryRun {
		return "[DRY RUN] "
	}
	return ""
}

func mode(dryRun bool) client.Mode {
	if dryRun {
		return client.ValidateOnly
	}
	return client.Do
}

// linkUpdate returns `link update` and `link configuration update`, which do the same.
func (a *app) linkUpdate(use, short string) *cobra.Command {
	var files, configs, remove []string
	var names nameFlags
	var protect protectFlags
	var anonymous anonymousFlag
	var dryRun, noValidate bool
	var apiKey, apiSecret string
	cmd := &cobra.Command{Use: use + " <link>", Short: short, Args: exactArgs("<link>"),
		Example: "  hawser link update my-link --config cluster.link.paused=true\n" +
			"  hawser link update my-link --sync-groups 'billing,fraud-*'\n  hawser link update my-link --remove acl.filters",
		Long: short + ". If a change affects the connection to the other cluster, the new connection is tested first.\n" +
			"Changed filters are compared with the topics and groups of the clusters. If a test fails, nothing is changed."}
	configFlags(cmd, &configs, &files)
	names.bind(cmd)
	protect.bind(cmd)
	anonymous.bind(cmd)
	cmd.Flags().BoolVar(&protect.brokerConfigs, "take-broker-configs", false, "give this cluster the limits and defaults of the source's brokers, as "+
		"a new standby or migration does")
	cmd.Flags().BoolVar(&protect.removeAdmin, "remove-admin-config", false, "delete the stored credentials of --admin-config")
	cmd.Flags().StringVar(&apiKey, "source-api-key", "", "new `user` on the other cluster. The link keeps its SASL protocol and SCRAM mechanism, or else "+
		"uses SASL_SSL and PLAIN.")
	cmd.Flags().StringVar(&apiSecret, "source-api-secret", "", "`password` of --source-api-key")
	removeFlag(cmd, &remove)
	var movePlan planFlags
	movePlan.bind(cmd)
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "validate the change without applying it")
	cmd.Flags().BoolVar(&noValidate, "no-validate", false, "skip the tests of the connection and the filters")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		set, err := readLinkConfigs(a.err, files, configs)
		if err != nil {
			return err
		}
		if err := names.into(set); err != nil {
			return err
		}
		warn := a.warnOnce()
		if set["security.protocol"] != "" { // otherwise the stored configs decide, and the broker logs the warnings
			warn(config.LoginWarnings(set))
		}
		if len(set)+len(remove)+len(anonymous.topics) == 0 && apiKey+apiSecret == "" && !protect.used() {
			return fmt.Errorf("nothing to change. Set --config key=value or --remove key")
		}
		protection, err := protect.request(a, set)
		if err != nil {
			return err
		}
		c, err := a.client(cmd.Context())
		if err != nil {
			return err
		}
		if err := newLogin(cmd.Context(), c, args[0], set, apiKey, apiSecret); err != nil {
			return err
		}
		a.keepSchemas(cmd.Context(), c, args[0], names.topics, set)
		if err := a.agreeToTarget(cmd.Context(), c, args[0], set, alterations(set, remove), dryRun, movePlan); err != nil {
			return err
		}
		givenUp := lossGivenUp(cmd.Context(), c, args[0], set, remove)
		warnings, err := alterLink(cmd.Context(), c, args[0], alterations(set, remove), mode(dryRun), noValidate)
		if err != nil {
			return err
		}
		warn(warnings)
		if err := anonymous.apply(cmd.Context(), c, args[0], mode(dryRun)); err != nil {
			return err
		}
		if givenUp != "" {
			fmt.Fprintln(a.err, "Warning:", givenUp)
		}
		if set["bootstrap.servers"]+set["bootstrap.address.map"] != "" && len(protection.AdminConfigs) == 0 && !protection.RemoveAdmin {
			a.noteAdminAddress(cmd.Context(), c, args[0])
		}
		if filters, err := config.ParseTopicFilters(set["auto.create.mirror.topics.filters"]); err == nil {
			warn(filters.Useless())
		}
		if protect.used() {
			if _, err := c.Protect(cmd.Context(), args[0], protection, client.ValidateOnly); err != nil {
				return err
			}
		}
		if err := a.say("%sUpdated cluster link \"%s\".", dryRunMark(dryRun), args[0]); err != nil || !protect.used() {
			return err
		}
		return a.protect(cmd.Context(), c, args[0], protection, dryRun)
	}
	return cmd
}

// warnOnce returns a function that prints warnings, but none twice, because the broker can find the same ones as this command.
func (a *app) warnOnce() func(texts []string) {
	printed := map[string]bool{}
	return func(texts []string) {
		for _, text := range texts {
			if !printed[text] {
				fmt.Fprintln(a.err, "Warning:", clean(text))
			}
			printed[text] = true
		}
	}
}

// lossGivenUp says what the target lacks, if an update removes it from its link. No screen can show that afterwards.
func lossGivenUp(ctx context.Context, c *client.Client, link string, set map[string]string, remove []string) string {
	target, isSet := set[config.TargetLink]
	removesTarget := isSet && target == "" || slices.Contains(remove, config.TargetLink)
	if !removesTarget {
		return ""
	}
	const givesUp = " Removing the target gives that up: the status no longer shows it, and no repair can deliver it to the target."
	status, _ := c.LinkStatus(ctx, link, false) // the update reports a link that is missing
	if missing := missingOnTarget(status); missing != nil {
		return "The target lacks " + missing.Text() + "." + givesUp
	}
	if hasCause(status, recordsMayBeMissing) {
		return "The target can lack the last records of the source." + givesUp
	}
	return ""
}

func (a *app) noteAdminAddress(ctx context.Context, c *client.Client, link string) {
	if status, err := c.LinkStatus(ctx, link, false); err == nil && status.HasAdmin {
		fmt.Fprintf(a.err, "Note: Hawser does not send a stored admin password to a new address. To use it there, run: %s --admin-config FILE\n",
			shellword.Command("hawser link update", link))
	}
}

// alterLink changes the configs of a link. If the other cluster does not respond with the new configs, the error says how to change
// them anyway.
func alterLink(ctx context.Context, c *client.Client, link string, changes []api.AlterConfig, mode client.Mode, noValidate bool) (warnings []string, _ error) {
	if len(changes) == 0 {
		return nil, nil
	}
	if noValidate {
		return nil, c.AlterLinkConfigs(ctx, link, changes, mode)
	}
	warnings, err := c.UpdateLink(ctx, link, changes, mode)
	if _, ok := errors.AsType[*client.Error](err); ok && c.AlterLinkConfigs(ctx, link, changes, client.ValidateOnly) == nil {
		return nil, fmt.Errorf("%w\nNothing was changed. To skip this test, use --no-validate.", err)
	}
	return warnings, err
}

func configFlags(cmd *cobra.Command, configs, files *[]string) {
	cmd.Flags().StringArrayVar(configs, "config", nil, "configs as `key=value`, separated by commas, or the name of a properties file. Can be "+
		"repeated. In a value, write \\, for a comma before another key=.")
	cmd.Flags().StringArrayVar(files, "config-file", nil, "properties `file` with configs")
}

// configRow has each name and value twice in JSON and YAML, because the commands for links and for topics used different names.
type configRow struct {
	Name      string   `human:"Config Name" json:"config_name"`
	Value     string   `human:"Config Value" json:"config_value"`
	ReadOnly  bool     `human:"Read-Only" json:"read_only"`
	Sensitive bool     `human:"Sensitive" json:"sensitive"`
	Source    string   `human:"Source" json:"source"`
	Synonyms  []string `human:"Synonyms" json:"synonyms"`
	RESTName  string   `json:"name"`
	RESTValue string   `json:"value"`
}

func (a *app) configRowOf(name string, value *string, readOnly, sensitive bool, source string, synonyms []string) configRow {
	shown := a.fitting(kafka.OrEmpty(value))
	return configRow{name, shown, readOnly, sensitive, source, synonyms, name, shown}
}

func (a *app) linkConfigList() *cobra.Command {
	cmd := &cobra.Command{Use: "list <link>", Short: "List the configs of a link", Args: exactArgs("<link>"),
		Long: "List the configs of a link. A terminal shows those that are set, in full.\nThe table of all configs shortens long values, and -o json does not."}
	all := cmd.Flags().Bool("all", false, "show the table of all configs also in a terminal")
	cmd.RunE = a.withClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
		configs, err := c.LinkConfigs(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		if a.format == "human" && a.width() > 0 && !*all {
			return a.printSetConfigs(configs)
		}
		var rows []configRow
		for _, cfg := range configs {
			rows = append(rows, a.configRowOf(cfg.Name, cfg.Value, cfg.IsReadOnly, cfg.IsSensitive, cfg.Source, cfg.Synonyms))
		}
		return printRows(a, rows)
	})
	return cmd
}

type taskRow struct {
	Name   string     `human:"Task Name" json:"task_name"`
	State  string     `human:"State" json:"state"`
	Errors []codedRow `human:"Errors" json:"errors"`
}

type codedRow struct {
	Code    string `json:"error_code"`
	Message string `json:"error_message"`
}

func (r codedRow) String() string { return fmt.Sprintf("%s: %q", r.Code, r.Message) }

func (a *app) linkTaskList() *cobra.Command {
	cmd := &cobra.Command{Use: "list <link>", Short: "List the tasks of a link and their errors", Args: exactArgs("<link>")}
	cmd.RunE = a.withClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
		l, err := c.Link(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		var rows []taskRow
		if l.Tasks != nil {
			for _, task := range *l.Tasks {
				row := taskRow{task.TaskName, task.State, []codedRow{}}
				for _, e := range task.Errors {
					row.Errors = append(row.Errors, codedRow{e.ErrorCode, e.ErrorMessage})
				}
				rows = append(rows, row)
			}
		}
		return printRows(a, rows)
	})
	return cmd
}
