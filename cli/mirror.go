package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

func (a *app) mirror() *cobra.Command {
	cmd := a.group("mirror", "Manage mirror topics")
	byVerb := map[string]*cobra.Command{}
	for _, v := range verbs {
		byVerb[v.use] = a.mirrorCommand(v)
	}
	section := sectionsOf(cmd)
	section("Create and watch", a.mirrorCreate(), a.mirrorList(), a.mirrorDescribe(), a.mirrorTop(),
		a.group("state-transition-error", "Show why a mirror topic has not reached the requested state", a.transitionErrors()))
	section("Move topics", byVerb["promote"], byVerb["failover"], a.mirrorFailback())
	section("Check and repair", a.mirrorVerify(), a.checkReport(), a.mirrorReplay())
	section("Manage", byVerb["pause"], byVerb["resume"], a.mirrorUpdate())
	section("Between two hawser clusters", byVerb["reverse-and-start"], byVerb["reverse-and-pause"], byVerb["truncate-and-restore"])
	return cmd
}

// linkFlag defines --link for commands on mirror topics. It is optional if the topics determine the link.
func linkFlag(cmd *cobra.Command, link *string) {
	cmd.Flags().StringVar(link, "link", "", "`link` of the mirror topics. Required only if the topics exist on more than one link.")
}

// linkOf returns the link that has mirrors of all these topics.
func linkOf(cmd *cobra.Command, c *client.Client, topics []string) (string, error) {
	mirrors, err := c.Mirrors(cmd.Context(), client.AnyLink, "")
	if err != nil {
		return "", err
	}
	found := ""
	for _, topic := range topics {
		var links []string
		for _, m := range mirrors {
			if m.MirrorTopicName == topic {
				links = append(links, m.LinkName)
			}
		}
		switch {
		case len(links) == 0 && cmd.Name() == "truncate-and-restore": // an old source topic belongs to no link
			return "", fmt.Errorf("--link is missing. Set the link to the cluster that mirrored %q. To list the links, run 'hawser link list'", topic)
		case len(links) == 0 && cmd.Name() == "failback":
			return "", fmt.Errorf("mirror topic %q does not exist. If its link was deleted, create another link to its source, and name that "+
				"with --link", topic)
		case len(links) == 0:
			return "", fmt.Errorf("mirror topic %q does not exist. To list the mirror topics, run 'hawser mirror list'", topic)
		case len(links) > 1 || found != "" && links[0] != found:
			return "", fmt.Errorf("the mirror topics belong to more than one link. Select one with --link")
		}
		found = links[0]
	}
	return found, nil
}

type mirrorRow struct {
	Link       string          `human:"Link Name" screen:"Link" json:"link_name"`
	Topic      string          `human:"Mirror Topic Name" screen:"Mirror Topic" json:"mirror_topic_name"`
	Source     string          `human:"Source Topic Name" screen:"Source Topic" json:"source_topic_name"`
	Status     string          `human:"Mirror Status" screen:"Status" json:"mirror_status"`
	StatusTime int64           `human:"Status Time (ms)" screen:"Since" unit:"ms" json:"status_time_ms"`
	Partitions int32           `human:"Num Partition" screen:"Partitions" json:"num_partition"`
	MaxLag     int64           `human:"Max Per Partition Mirror Lag" screen:"Max Lag" unit:"lag" json:"max_per_partition_mirror_lag"`
	RPO        string          `human:"RPO" json:"-"`
	RPOMs      *int64          `json:"rpo_ms,omitempty"`
	CaughtUp   *int64          `json:"caught_up_ms,omitempty"`
	Error      string          `json:"mirror_topic_error,omitempty"`
	Message    string          `json:"mirror_topic_error_message,omitempty"`
	Target     *api.TargetCopy `json:"target,omitempty"`
}

func (a *app) mirrorList() *cobra.Command {
	var link, status string
	cmd := &cobra.Command{Use: "list", Short: "List the mirror topics", Args: noArgs,
		Long: "List the mirror topics. If the link has a target, the last column describes that, and the others hawser's own copy."}
	cmd.Flags().StringVar(&link, "link", "", "show only mirror topics of this `link`")
	cmd.Flags().StringVar(&status, "mirror-status", "", "show only mirror topics with this `status`: "+strings.ToLower(strings.Join(api.MirrorStatuses, ", ")))
	cmd.RunE = a.withClient(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		link = cmp.Or(link, client.AnyLink)
		mirrors, err := c.Mirrors(cmd.Context(), link, strings.ToUpper(status))
		if err != nil {
			return err
		}
		var rows []mirrorRow
		for _, m := range mirrors {
			row := mirrorRow{Link: m.LinkName, Topic: m.MirrorTopicName, Source: m.SourceTopicName, Status: m.MirrorStatus,
				StatusTime: m.StateTimeMs, Partitions: m.NumPartitions, MaxLag: maxLag(m.MirrorLags), CaughtUp: caughtUp(m), Target: m.Target}
			if row.Source == row.Topic && a.format == "human" && a.width() > 0 {
				row.Source = ""
			}
			rpo := rpoOf(m.MirrorLags)
			row.RPO, row.RPOMs = rpoText(m.MirrorStatus, rpo), rpoMs(rpo)
			row.Error = shownError(m.MirrorTopicError)
			if row.Error != "" {
				row.Message = m.MirrorTopicErrorMessage
			}
			rows = append(rows, row)
		}
		if err := a.printMirrors(rows, mirrors); err != nil || a.format != "human" {
			return err
		}
		a.listErrors(rows)
		return nil
	})
	return cmd
}

// listErrors prints the errors of mirror topics below the table, because the table has no column for them. ACTIVE mirror topics can
// have errors too. An error that many topics of a link share, such as an unavailable source, is printed once.
func (a *app) listErrors(rows []mirrorRow) {
	type ill struct{ link, err, message string }
	topics := map[ill][]string{}
	var order []ill
	add := func(topic string, of ill) {
		if topics[of] == nil {
			order = append(order, of)
		}
		topics[of] = append(topics[of], topic)
	}
	for _, row := range rows {
		if row.Error != "" {
			add(row.Topic, ill{row.Link, row.Error, row.Message})
		}
		if row.Target != nil && row.Target.Problem != nil {
			add(row.Topic, ill{row.Link, "on the target", row.Target.Problem.ErrorMessage})
		}
	}
	for _, of := range order {
		fmt.Fprintf(a.err, "%s: %s: %s\n", clean(someOf(topics[of])), of.err, clean(of.message))
	}
}

// namedMost is how many names are listed before the rest is only counted.
const namedMost = 3

// someOf returns the first names, and how many more there are.
func someOf(names []string) string {
	if len(names) <= namedMost+1 {
		return strings.Join(names, ", ")
	}
	return brief.List(names, namedMost)
}

type mirrorPartitionRow struct {
	Link       string `human:"Link Name" screen:"Link" json:"link_name"`
	Topic      string `human:"Mirror Topic Name" screen:"Mirror Topic" json:"mirror_topic_name"`
	Source     string `human:"Source Topic Name" screen:"Source Topic" json:"source_topic_name"`
	Status     string `human:"Mirror Status" screen:"Status" json:"mirror_status"`
	Error      string `human:"Mirror Topic Error" screen:"Error" json:"mirror_topic_error"`
	StatusTime int64  `human:"Status Time (ms)" screen:"Since" unit:"ms" json:"status_time_ms"`
	Partition  int32  `human:"Partition" json:"partition"`
	Lag        int64  `human:"Partition Mirror Lag" screen:"Lag" unit:"lag" json:"partition_mirror_lag"`
	LastFetch  int64  `human:"Last Source Fetch Offset" json:"last_source_fetch_offset"`
	RPO        string `human:"RPO" json:"-"`
	AtLeast    int64  `json:"partition_mirror_lag_at_least,omitempty"`
	SourceEnd  *int64 `json:"source_end_offset,omitempty"`
	RPOMs      *int64 `json:"rpo_ms,omitempty"`
	CaughtUp   *int64 `json:"caught_up_ms,omitempty"`
	Lost       int64  `json:"records_lost,omitempty"`
	Message    string `json:"error_message,omitempty"`
	Recopy     string `json:"recopy_state,omitempty"`
	Recopied   *int64 `json:"recopied_offset,omitempty"`
}

func (a *app) mirrorDescribe() *cobra.Command {
	var link string
	cmd := &cobra.Command{Use: "describe <mirror-topic>", Short: "Describe a mirror topic and its partitions",
		Args: exactArgs("<mirror-topic>")}
	linkFlag(cmd, &link)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		m, err := a.findMirror(cmd, link, args[0])
		if err != nil {
			return err
		}
		var rows []mirrorPartitionRow
		for _, lag := range m.MirrorLags {
			rpo := rpoOf([]api.MirrorLag{lag})
			row := mirrorPartitionRow{
				Link: m.LinkName, Topic: m.MirrorTopicName, Source: m.SourceTopicName, Status: m.MirrorStatus, Error: m.MirrorTopicError,
				StatusTime: m.StateTimeMs, Partition: lag.Partition, Lag: lag.Lag, LastFetch: lag.LastSourceFetchOffset,
				Lost: lag.RecordsLost, Message: lag.ErrorMessage,
				RPO: rpoText(m.MirrorStatus, rpo), RPOMs: rpoMs(rpo), CaughtUp: lag.CaughtUpMs,
				AtLeast: lag.LagAtLeast, SourceEnd: lag.SourceEndOffset,
			}
			if again := lag.Recopy; again != nil {
				row.Recopy, row.Recopied = again.State, &again.CopiedOffset
			}
			rows = append(rows, row)
		}
		if err := printRows(a, rows); err != nil || a.format != "human" {
			return err
		}
		return a.remarks(m)
	}
	return cmd
}

// remarks prints what the table has no column for: the error of the mirror topic and what was lost.
func (a *app) remarks(m api.Mirror) error {
	var lines []string
	if m.MirrorStatus == "STOPPED" {
		lines = append(lines, lacked(m))
	}
	lines = slices.Concat(lines, targetLines(m), windowLines(m))
	if n := m.StrandedRecords; n != nil && *n > 0 {
		lines = append(lines, fmt.Sprintf("Warning: the source has up to %d records that were not mirrored. If that number grows, a producer still "+
			"writes there.", *n))
	}
	if len(m.GroupsGoneBack) > 0 {
		lines = append(lines, repeatsLine(m))
	}
	if m.MirrorTopicErrorMessage != "" {
		lines = append(lines, clean(m.MirrorTopicErrorMessage))
	}
	for _, lag := range m.MirrorLags {
		// The error of a partition is often the error of the topic too, and is then printed once.
		if lag.ErrorMessage != "" && !strings.Contains(m.MirrorTopicErrorMessage, strings.TrimRight(lag.ErrorMessage, ".")) {
			why := strings.TrimPrefix(lag.ErrorMessage, fmt.Sprintf("partition %d: ", lag.Partition))
			lines = append(lines, fmt.Sprintf("Partition %d: %s", lag.Partition, clean(why)))
		}
		if lag.LagAtLeast > 0 && m.MirrorStatus != "STOPPED" {
			lines = append(lines, fmt.Sprintf("Partition %d: the source had at least %d more %s when it last responded.", lag.Partition,
				lag.LagAtLeast, lagUnit(m)))
		}
		if lag.ForwardedNotMirrored > 0 {
			lines = append(lines, fmt.Sprintf("Partition %d: up to %d forwarded records are acknowledged, but not mirrored. A failover would lose them.",
				lag.Partition, lag.ForwardedNotMirrored))
		}
		if again := lag.Recopy; again != nil && again.State == "COPYING" {
			lines = append(lines, fmt.Sprintf("Partition %d: copied again up to offset %d of %d.", lag.Partition, again.CopiedOffset,
				again.EndOffset))
		}
		if lag.RecordsLost > 0 {
			lines = append(lines, fmt.Sprintf("Partition %d: %d records were lost. The source deleted them before they were mirrored.", lag.Partition,
				lag.RecordsLost))
		}
	}
	if len(lines) == 0 {
		return nil
	}
	return a.say("\n%s", strings.Join(lines, "\n"))
}

// lacked describes what a stopped mirror topic was missing when it was stopped.
func lacked(m api.Mirror) string {
	line := "When it was stopped, it lacked " + sumLag(m.MirrorLags).String() + " " + lagUnit(m) + " of the source"
	if sum := sumLag(m.MirrorLags); sum.unknown && sum.records == 0 {
		line = "It is unknown how many source records were missing when the mirror topic was stopped"
	} else if sum.records == 0 { // a source can get records after its last response
		line = "When it was stopped, it had all records that the source had reported"
	}
	if rpo := rpoOf(m.MirrorLags); rpo != nil {
		line += fmt.Sprintf(" (RPO %s)", rpoText(m.MirrorStatus, rpo))
	}
	return line + "."
}

func (a *app) findMirror(cmd *cobra.Command, link, topic string) (api.Mirror, error) {
	c, err := a.client(cmd.Context())
	if err != nil {
		return api.Mirror{}, err
	}
	if link == "" {
		if link, err = linkOf(cmd, c, []string{topic}); err != nil {
			return api.Mirror{}, err
		}
	}
	return c.Mirror(cmd.Context(), link, topic)
}

type transitionErrorRow struct {
	Code    string `human:"Mirror State Transition Error Code" json:"error_code"`
	Message string `human:"Mirror State Transition Error Message" json:"error_message"`
}

func (a *app) transitionErrors() *cobra.Command {
	var link string
	cmd := &cobra.Command{Use: "list <mirror-topic>", Short: "List the errors that block a state change of a mirror topic",
		Args: exactArgs("<mirror-topic>")}
	linkFlag(cmd, &link)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		m, err := a.findMirror(cmd, link, args[0])
		if err != nil {
			return err
		}
		var rows []transitionErrorRow
		if m.MirrorStateTransitionErrors != nil {
			for _, e := range *m.MirrorStateTransitionErrors {
				rows = append(rows, transitionErrorRow{e.ErrorCode, e.ErrorMessage})
			}
		}
		slices.SortStableFunc(rows, func(x, y transitionErrorRow) int { return strings.Compare(x.Code, y.Code) })
		return printRows(a, rows)
	}
	return cmd
}
