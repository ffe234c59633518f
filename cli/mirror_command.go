package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// verb is a command for mirror topics.
type verb struct {
	use, name, short string
}

// verbs are the commands, with their names on the command line and in the REST API.
var verbs = []verb{
	{"promote", "promote", "Stop mirroring after the mirror topics have caught up, and make them writable"},
	{"failover", "failover", "Stop mirroring now, and make the mirror topics writable"},
	{"pause", "pause", "Pause mirroring"},
	{"resume", "resume", "Resume paused or failed mirror topics, or cancel their promotion"},
	{"reverse-and-start", "reverse-and-start-mirror", "Swap the source and mirror roles, and start mirroring in the other direction"},
	{"reverse-and-pause", "reverse-and-pause-mirror", "Swap the source and mirror roles, and leave the new mirror topic paused"},
	{"truncate-and-restore", "truncate-and-restore", "Truncate topics to the offsets shared with the other cluster, and mirror them from that cluster"},
}

type resultRow struct {
	Topic     string `human:"Mirror Topic Name" json:"mirror_topic_name"`
	Partition int32  `human:"Partition" json:"partition"`
	Lag       int64  `human:"Partition Mirror Lag" json:"partition_mirror_lag"`
	LastFetch int64  `human:"Last Source Fetch Offset" json:"last_source_fetch_offset"`
	Message   string `human:"Error Message" json:"error_message"`
	Code      string `human:"Error Code" json:"error_code"`
	Already   bool   `json:"already_stopped,omitempty"`
	AtLeast   int64  `json:"partition_mirror_lag_at_least,omitempty"`
	RPOMs     *int64 `json:"rpo_ms,omitempty"`
}

// resultTopicRow is the row of a topic in a terminal, instead of a row for each partition.
type resultTopicRow struct {
	Topic      string `human:"Mirror Topic"`
	Partitions int    `human:"Partitions"`
	Lag        lagSum `human:"Lag"`
	RPO        string `human:"RPO"`
	Message    string `human:"Error"`
}

type restoreRow struct {
	Topic     string `human:"Mirror Topic Name" screen:"Mirror Topic" json:"mirror_topic_name"`
	Message   string `human:"Error Message" json:"error_message"`
	Code      string `human:"Error Code" json:"error_code"`
	Truncated string `human:"Messages Truncated" json:"messages_truncated"`
}

type restorePartitionRow struct {
	Topic     string `human:"Mirror Topic Name" json:"mirror_topic_name"`
	Partition int32  `human:"Partition" json:"partition"`
	Message   string `human:"Error Message" json:"error_message"`
	Code      string `human:"Error Code" json:"error_code"`
	Truncated string `human:"Messages Truncated" json:"messages_truncated"`
	Offset    string `human:"Offset Truncated To" json:"offset_truncated_to"`
}

func (a *app) mirrorCommand(v verb) *cobra.Command {
	var link, pattern string
	var dryRun, withPartitions, wait, yes, noFence bool
	var gap, truncated int64
	var recovery recoveryFlags
	command := client.MirrorCommand{Verb: v.name}
	cmd := &cobra.Command{Use: v.use + " <mirror-topic-1> [mirror-topic-2 …]", Short: v.short,
		Example: fmt.Sprintf("  hawser mirror %s orders --dry-run\n  hawser mirror %s --pattern 'team-a\\..*' --link prod", v.use, v.use)}
	linkFlag(cmd, &link)
	cmd.Flags().StringVar(&pattern, "pattern", "", "all mirror topics of the link whose full name matches this regular `expression`. Use it instead "+
		"of topic names.")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show what the command would do, without changing anything")
	if v.name == "truncate-and-restore" {
		cmd.Example = strings.Replace(cmd.Example, "--dry-run", "--link prod --dry-run", 1)
		cmd.Flags().Lookup("link").Usage = "bidirectional `link` to the cluster that mirrored the topics"
		cmd.Flags().BoolVar(&withPartitions, "include-partitions", false, "show one row for each partition")
		cmd.Flags().BoolVar(&command.Paused, "paused", false, "leave the restored mirror topic paused until it is resumed")
		cmd.Flags().Int64Var(&truncated, "confirm-truncated", 0, "restore also topics that this cluster took over last, if that removes exactly this "+
			"`number` of their records. A dry run shows it.")
	}
	if v.name == "failover" {
		failoverFlags(cmd, &command, &gap)
		recovery.bindFailover(cmd)
		cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask if the gap takes over a minute. Without a terminal, the command never asks.")
	}
	if v.name == "promote" {
		cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask if groups would miss records. Without a terminal, the command never asks.")
	}
	if v.name == "promote" || v.name == "failover" {
		cmd.Flags().BoolVar(&noFence, "no-fence", false, "leave the topics writable on the source. Otherwise, a standby, move or migration denies "+
			"writes there with ACLs, if its login may.")
	}
	if v.changes() {
		cmd.Flags().BoolVar(&wait, "wait", false, v.waitHelp())
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := checkSelection(cmd, args, link, pattern); err != nil {
			return err
		}
		c, err := a.client(cmd.Context())
		if err != nil {
			return err
		}
		if link == "" {
			if link, err = linkOf(cmd, c, args); err != nil {
				return err
			}
		}
		topics := api.AlterMirrorsRequest{MirrorTopicNames: args, MirrorTopicNamePattern: pattern, NoFence: noFence}
		if v.name == "promote" && !dryRun && !yes && isTerminal(a.in()) {
			if err := a.confirmPromotion(cmd.Context(), c, link, &topics); err != nil {
				return err
			}
		}
		if v.name == "failover" && !dryRun && !yes && isTerminal(a.in()) && writesGap(cmd, c, link, gap) {
			planned, err := recovery.send(cmd, c, link, command, gap, topics, mode(true))
			if err = cmp.Or(err, a.confirmGap(cmd.Context(), planned)); err != nil {
				return err
			}
			keepToPlan(&topics, planned)
		}
		if cmd.Flags().Changed("confirm-truncated") {
			command.ConfirmTruncated = &truncated
		} else if v.restores() && !dryRun && isTerminal(a.in()) {
			if command.ConfirmTruncated, err = a.confirmTruncation(cmd.Context(), c, link, &topics); err != nil {
				return err
			}
		}
		done, err := recovery.send(cmd, c, link, command, gap, topics, mode(dryRun))
		if err != nil {
			return err
		}
		if len(done) == 0 { // a script must not mistake this for a successful failover
			return fmt.Errorf("no mirror topic of link %q matches the pattern %q. The pattern must match the full name. Nothing was changed. To list "+
				"the names, run 'hawser mirror list --link %s'", link, pattern, link)
		}
		personPromotes := v.name == "promote" && !dryRun && a.format == "human" && isTerminal(a.out)
		if personPromotes && len(done) <= statesMost && movesToTarget(cmd.Context(), c, link) {
			return a.tellPromotion(cmd.Context(), c, link, v, done, wait)
		}
		if err := a.printResult(v, done, withPartitions, dryRun); err != nil {
			return err
		}
		given := topicsThat(done, taken)
		if wait && !dryRun {
			if err := a.waitDone(cmd.Context(), c, link, v, given); err != nil {
				return err
			}
		}
		if !dryRun {
			if err := a.printStates(cmd.Context(), c, link, v, given); err != nil {
				return err
			}
		}
		return failedTopics(done)
	}
	return cmd
}

// keepToPlan replaces a pattern by the topics of its dry run. Otherwise, the command would also change a topic that has appeared while a person
// read the plan.
func keepToPlan(topics *api.AlterMirrorsRequest, planned []api.AlteredMirror) {
	if topics.MirrorTopicNamePattern == "" || len(planned) == 0 {
		return
	}
	topics.MirrorTopicNamePattern = ""
	for _, topic := range planned {
		topics.MirrorTopicNames = append(topics.MirrorTopicNames, topic.MirrorTopicName)
	}
}

func failoverFlags(cmd *cobra.Command, command *client.MirrorCommand, gap *int64) {
	cmd.Flags().Int64Var(gap, "offset-gap", 0, "leave this `number` of offsets unused in each partition. If the source has fewer records that were "+
		"not mirrored, a failback keeps them and all offsets. In a move, the target gets a marker for each. Without it, the link's failover.offset.gap applies, or hawser sizes the gap.")
	cmd.Flags().BoolVar(&command.AllowTwoWriters, "allow-two-writers", false, "fail over a source topic at the end of a reversal, although the "+
		"other cluster may accept writes too. Use it only if that cluster is gone.")
	cmd.Flags().BoolVar(&command.ReleaseFromRestore, "release-from-restore", false, "end the restore that another cluster runs from a STOPPED "+
		"topic. Use it only if that cluster is gone.")
}

func checkSelection(cmd *cobra.Command, topics []string, link, pattern string) error {
	switch {
	case len(topics) == 0 && pattern == "":
		return fmt.Errorf("<mirror-topic> is missing. Usage: %s", cmd.UseLine())
	case len(topics) > 0 && pattern != "":
		return errors.New("topic names and --pattern cannot be used together")
	case pattern != "" && link == "":
		return errors.New("--pattern needs --link")
	}
	return nil
}

// refused reports whether the server did nothing for a topic.
func refused(topic api.AlteredMirror) bool {
	return topic.ErrorCode != nil && *topic.ErrorCode != 0 || kafka.OrEmpty(topic.ErrorMessage) != ""
}

func taken(topic api.AlteredMirror) bool { return !refused(topic) }

// failed reports whether a topic does not have the requested state. A topic that was already promoted or failed over has it, so a
// repeated failover does not look like a failed one.
func failed(topic api.AlteredMirror) bool { return refused(topic) && !topic.AlreadyStopped }

func stoppedBefore(topic api.AlteredMirror) bool { return topic.AlreadyStopped }

func topicsThat(done []api.AlteredMirror, which func(api.AlteredMirror) bool) []string {
	var names []string
	for _, topic := range done {
		if which(topic) {
			names = append(names, topic.MirrorTopicName)
		}
	}
	return names
}

// failedTopics is the error if a command failed for some topics, because their rows may have scrolled away.
func failedTopics(done []api.AlteredMirror) error {
	names := topicsThat(done, failed)
	if len(names) == 0 {
		return nil
	}
	return fmt.Errorf("%d of %d topics failed: %s. See the rows above", len(names), len(done), someOf(names))
}

func (a *app) printResult(v verb, done []api.AlteredMirror, withPartitions, dryRun bool) error {
	if a.format != "human" {
		return a.printResultRows(v, done, withPartitions)
	}
	var notes causes
	var head []string
	rows := done
	_, isFile := a.out.(*os.File)
	switch {
	case v.name != "failover" && v.name != "promote", len(done) <= linesMost:
	case isFile && !isTerminal(a.out): // scripts read the table, so it stays complete and first
		fmt.Fprintln(a.err, resultTotals(v, done, dryRun))
	default:
		head = append(head, resultTotals(v, done, dryRun))
		rows = slices.DeleteFunc(slices.Clone(done), func(topic api.AlteredMirror) bool { return failed(topic) || len(done) > statesMost })
		for _, topic := range done {
			if failed(topic) {
				notes.add("", topic.MirrorTopicName, "refused: "+failure(topic))
			}
		}
	}
	switch {
	case dryRun && len(rows) > 0:
		head = append(head, fmt.Sprintf("Nothing was changed. State before %s:", v.use))
	case dryRun:
		head = append(head, "Nothing was changed.")
	}
	var err error
	if len(head) > 0 {
		err = a.say("%s%s", dryRunMark(dryRun), strings.Join(head, " "))
	}
	if len(rows) > 0 {
		err = cmp.Or(err, a.printResultRows(v, rows, withPartitions))
	}
	if names := topicsThat(done, stoppedBefore); len(names) > 0 {
		err = cmp.Or(err, a.say("Already STOPPED, nothing to do: %s.", someOf(names)))
	}
	for _, topic := range done {
		noteResult(&notes, v, topic, dryRun)
	}
	err = cmp.Or(err, notes.say(a))
	if len(done) > statesMost && len(rows) == 0 {
		err = cmp.Or(err, a.say("To see each partition, add -o json."))
	}
	return err
}

func resultTotals(v verb, done []api.AlteredMirror, dryRun bool) string {
	var lags []api.MirrorLag
	for _, topic := range done {
		if taken(topic) {
			lags = append(lags, topic.MirrorLags...)
		}
	}
	line := fmt.Sprintf("%d of %d topics %s the %s.", len(topicsThat(done, taken)), len(done), would(dryRun, "have accepted", "would accept"),
		map[string]string{"failover": "failover", "promote": "promotion"}[v.name])
	if len(lags) == 0 {
		return line
	}
	line += fmt.Sprintf(" Partitions: %d. Lag: %s.", len(lags), sumLag(lags))
	if rpo := rpoOf(lags); rpo != nil {
		line += fmt.Sprintf(" Highest RPO: %s.", rpoText("", rpo))
	}
	return line
}

// noteResult adds what a command has said about a topic beside its row.
func noteResult(notes *causes, v verb, topic api.AlteredMirror, dryRun bool) {
	name := topic.MirrorTopicName
	note := func(format string, args ...any) { notes.add("", name, fmt.Sprintf(format, args...)) }
	whole := func(line string) {
		notes.addLine("", name, strings.TrimLeft(strings.TrimPrefix(line, name), ":, "), line)
	}
	if w := topic.PledgeWithdrawn; w != nil {
		note("%s", w.Consequence)
	}
	if e := topic.SourceError; e != nil && len(topic.WouldWaitFor) == 0 {
		whole(unheardLine(topic, *e))
	}
	for _, w := range topic.WouldWaitFor {
		note("%s would wait: %s.", v.use, strings.TrimSuffix(w.ErrorMessage, "."))
	}
	for _, w := range topic.Warnings {
		if w.AboutLink {
			notes.addLine("Warning: ", name, w.ErrorMessage, "Warning: "+w.ErrorMessage)
		} else {
			notes.add("Warning: ", name, w.ErrorMessage)
		}
	}
	for _, one := range topic.OfflinePartitions {
		note("partition %d is offline and %s accept records: %s.", one.PartitionID, would(dryRun, "does not", "would not"),
			strings.TrimSuffix(one.ErrorMessage, "."))
	}
	for _, m := range topic.MissingACLs {
		note("the link's principal needs %s on the source topic %s: %s.", m.Operation, m.SourceTopicName, m.Need)
	}
	for _, open := range topic.OpenTransactions {
		whole(openLine(v, name, open, dryRun))
	}
	for _, line := range recoveredLines(name, topic.Recovered, dryRun) {
		whole(line)
	}
	for _, g := range topic.GroupOffsets {
		whole(fmt.Sprintf("%s, partition %d: group %s %s from offset %d to %d.", name, g.PartitionID, g.GroupID,
			would(dryRun, "goes back", "would go back"), g.Offset, g.LoweredTo))
	}
}

// would selects the text for a command or for its dry run.
func would(dryRun bool, does, would string) string {
	if dryRun {
		return would
	}
	return does
}

func (a *app) printResultRows(v verb, done []api.AlteredMirror, withPartitions bool) error {
	switch {
	case v.name == "truncate-and-restore" && withPartitions:
		return printRows(a, restorePartitionRows(done))
	case v.name == "truncate-and-restore":
		var rows []restoreRow
		for _, topic := range done {
			rows = append(rows, restoreRow{topic.MirrorTopicName, kafka.OrEmpty(topic.ErrorMessage), number(topic.ErrorCode),
				number(topic.MessagesTruncated)})
		}
		return printRows(a, rows)
	}
	if a.width() > 0 && a.format == "human" {
		return printRows(a, resultTopicRows(done))
	}
	return printRows(a, resultRows(done))
}

func resultTopicRows(done []api.AlteredMirror) []resultTopicRow {
	var rows []resultTopicRow
	for _, topic := range done {
		rows = append(rows, resultTopicRow{topic.MirrorTopicName, len(topic.MirrorLags), sumLag(topic.MirrorLags),
			rpoText("", rpoOf(topic.MirrorLags)), failure(topic)})
	}
	return rows
}

// openLine describes what a command does to an open transaction.
func openLine(v verb, topic string, open api.OpenTransaction, dryRun bool) string {
	fate := would(dryRun, "is aborted", "would be aborted")
	if strings.HasPrefix(v.use, "reverse") {
		fate += " unless it ends within reverse.transaction.grace.ms"
	}
	if open.PartitionID < 0 { // its coordinator has reported it
		return fmt.Sprintf("%s: the open transaction of %q (producer %d) %s.", topic, open.TransactionalID, open.ProducerID, fate)
	}
	line := fmt.Sprintf("%s, partition %d: the transaction of producer %d that is open since offset %d %s.", topic, open.PartitionID,
		open.ProducerID, open.FirstOffset, fate)
	if open.OpenElsewhere {
		line += " The transaction also has records in another mirror topic that this command does not stop. It can still be committed there."
	}
	return line
}

// printStates prints the new states of the mirror topics.
func (a *app) printStates(ctx context.Context, c *client.Client, link string, v verb, topics []string) error {
	if a.format != "human" || len(topics) == 0 {
		return nil
	}
	mirrors, err := c.Mirrors(ctx, link, "")
	if err != nil {
		return fmt.Errorf("the command was accepted, but its result could not be read: %w", err)
	}
	mirrors = slices.DeleteFunc(mirrors, func(m api.Mirror) bool { return !slices.Contains(topics, m.MirrorTopicName) })
	if totals := stoppedTotals(v, mirrors); len(mirrors) > statesMost || len(mirrors) > linesMost && totals != "" {
		var losses causes
		for _, m := range mirrors {
			if v.name == "failover" && sumLag(m.MirrorLags).records > 0 && m.MirrorStatus == "STOPPED" {
				losses.add("", m.MirrorTopicName, lacked(m))
			}
			if m.Recovered != nil && len(m.Recovered.Removed) > 0 {
				losses.add("", m.MirrorTopicName, removedLine(m.Recovered))
			}
		}
		return cmp.Or(a.say("%d mirror topics: %s.%s", len(mirrors), countStates(mirrors), totals), losses.say(a))
	}
	for _, m := range mirrors {
		line := fmt.Sprintf("Mirror topic \"%s\" is %s now.", m.MirrorTopicName, m.MirrorStatus)
		if m.MirrorStatus == "STOPPED" {
			line = stoppedLine(m)
		}
		if v.name == "resume" && strings.HasPrefix(m.MirrorStatus, "LINK_") || v.name == "resume" && m.MirrorStatus == "SOURCE_UNAVAILABLE" {
			line += fmt.Sprintf(" To see why, run 'hawser link describe %s'.", link)
		}
		if v.name == "failover" && m.MirrorStatus == "STOPPED" {
			line = strings.TrimSpace(line + " " + lacked(m) + " " + removedLine(m.Recovered))
		}
		if err := a.say("%s", line); err != nil {
			return err
		}
	}
	return nil
}

// stoppedTotals says what a failover or promotion of many topics has left, once all are STOPPED.
func stoppedTotals(v verb, mirrors []api.Mirror) string {
	var lags []api.MirrorLag
	for _, m := range mirrors {
		if m.MirrorStatus != "STOPPED" || offlineError(m) != nil {
			return ""
		}
		lags = append(lags, m.MirrorLags...)
	}
	accept, unit := " They accept writes on this cluster.", "Records"
	if slices.ContainsFunc(mirrors, func(m api.Mirror) bool { return m.TargetLink != "" }) {
		accept, unit = " They accept writes on the target.", "Offsets"
	}
	switch v.name {
	case "promote":
		return accept
	case "failover":
	default:
		return ""
	}
	line := fmt.Sprintf("%s %s of the source that they are known to lack: %s.", accept, unit, sumLag(lags))
	if rpo := rpoOf(lags); rpo != nil {
		line += fmt.Sprintf(" Highest RPO: %s.", rpoText("STOPPED", rpo))
	}
	return line
}

// unheardLine describes what a dry run could not find out.
func unheardLine(topic api.AlteredMirror, why api.CodedError) string {
	line := fmt.Sprintf("%s: the lag is %s, because the end offset of the source is unknown: %s.", topic.MirrorTopicName, sumLag(topic.MirrorLags),
		strings.TrimSuffix(why.ErrorMessage, "."))
	if rpo := rpoOf(topic.MirrorLags); rpo != nil {
		line += fmt.Sprintf(" Records of the last %s may be lost.", rpoText("", rpo))
	}
	return line
}

// statesMost is how many mirror topics are listed with their states. If there are more, only the states are counted.
const statesMost = 20

// countStates counts the mirror topics in each state.
func countStates(mirrors []api.Mirror) string {
	by := map[string]int{}
	for _, m := range mirrors {
		by[m.MirrorStatus]++
	}
	var parts []string
	for _, status := range api.MirrorStatuses {
		if n := by[status]; n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, status))
		}
	}
	return strings.Join(parts, ", ")
}

// resultRows returns a row for each partition, or one row with partition -1 for a topic that failed or has no lags.
func resultRows(done []api.AlteredMirror) []resultRow {
	var rows []resultRow
	for _, topic := range done {
		if failed(topic) || len(topic.MirrorLags) == 0 {
			rows = append(rows, resultRow{topic.MirrorTopicName, -1, -1, -1, failure(topic), failureCode(topic), topic.AlreadyStopped, 0, nil})
			continue
		}
		for _, lag := range topic.MirrorLags {
			rows = append(rows, resultRow{topic.MirrorTopicName, lag.Partition, lag.Lag, lag.LastSourceFetchOffset, "", "", topic.AlreadyStopped,
				lag.LagAtLeast, lag.RPOMs})
		}
	}
	return rows
}

// failure returns the error of a topic. A topic that is already STOPPED has none.
func failure(topic api.AlteredMirror) string {
	if !failed(topic) {
		return ""
	}
	return kafka.OrEmpty(topic.ErrorMessage)
}

func failureCode(topic api.AlteredMirror) string {
	if !failed(topic) {
		return ""
	}
	return number(topic.ErrorCode)
}

func restorePartitionRows(done []api.AlteredMirror) []restorePartitionRow {
	var rows []restorePartitionRow
	for _, topic := range done {
		if failed(topic) || len(topic.PartitionLevelTruncationData) == 0 {
			rows = append(rows, restorePartitionRow{topic.MirrorTopicName, -1, kafka.OrEmpty(topic.ErrorMessage), number(topic.ErrorCode),
				number(topic.MessagesTruncated), ""})
			continue
		}
		for _, part := range topic.PartitionLevelTruncationData {
			rows = append(rows, restorePartitionRow{topic.MirrorTopicName, part.PartitionID, "", "", fmt.Sprint(part.MessagesTruncated),
				fmt.Sprint(part.OffsetTruncatedTo)})
		}
	}
	return rows
}

// number formats an optional number.
func number[T int32 | int64](n *T) string {
	if n == nil {
		return ""
	}
	return fmt.Sprint(*n)
}
