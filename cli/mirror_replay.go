package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

type replayRow struct {
	Topic      string `human:"Topic"`
	Records    int64  `human:"Records"`
	Partitions int    `human:"Partitions"`
	From       string `human:"From"`
	To         string `human:"To"`
}

type replayedRow struct {
	Topic     string `human:"Topic"`
	Partition int32  `human:"Partition"`
	Offset    int64  `human:"Offset"`
	Time      string `human:"Time"`
	Key       string `human:"Key"`
	Value     string `human:"Value"`
}

func (a *app) mirrorReplay() *cobra.Command {
	var rq api.ReplayRequest
	var dryRun bool
	var admin adminFlag
	cmd := &cobra.Command{Use: "replay [topic-1 topic-2 …]", Short: "Repair the records of single topics, or list them",
		Long: "Write the unmirrored and the lost records of topics to the live side, once, as 'hawser link repair' does.\n" +
			"The command holds back each record that could harm a reader. It restores no deleted topic, and asks no question.\n" +
			"--link alone means all topics of the link.\n" +
			"If you name a quarantine topic whose records were removed on purpose or held back, it writes them all, whoever has read them.",
		Example: "  hawser mirror replay --link prod --dry-run\n  hawser mirror replay orders payments\n" +
			"  hawser mirror replay hawser.cut.orders.20261226T140500.000Z"}
	flags := cmd.Flags()
	flags.StringVar(&rq.LinkName, "link", "", "`link` whose topics are replayed")
	flags.BoolVar(&dryRun, "dry-run", false, "list the records, and write nothing")
	flags.IntVar(&rq.Limit, "limit", statesMost, "with --dry-run, list at most this `number` of records. -o json has their headers and long values.")
	flags.BoolVar(&rq.OverwriteKeys, "overwrite-keys", false, "in compacted topics, also write the records that replace newer values of their keys")
	admin.bind(cmd, withoutAdminConfig)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 && rq.LinkName == "" {
			return errors.New("name topics, or a link with --link")
		}
		login, err := admin.read(a)
		if err != nil {
			return err
		}
		rq.TopicNames, rq.Configs = args, login
		c, err := a.client(cmd.Context())
		if err != nil {
			return err
		}
		done, err := a.replayAll(cmd.Context(), c, rq, dryRun)
		if err != nil {
			return err
		}
		return a.printReplays(done, dryRun)
	}
	return cmd
}

// idleRequestsMax ends a replay that only reads, because it may not get on.
const idleRequestsMax = 20

// replayAll repeats the request for the topics that need more time, and adds up the results.
func (a *app) replayAll(ctx context.Context, c *client.Client, rq api.ReplayRequest, dryRun bool) (all []api.Replay, _ error) {
	for idle := 0; ; idle++ {
		if idle == idleRequestsMax {
			return nil, fmt.Errorf("stopped, because %d requests in a row have found no record in their time. Run the command again, or for fewer topics", idle)
		}
		done, err := c.Replay(ctx, rq, mode(dryRun))
		if err != nil && !dryRun && !errors.As(err, new(*client.Error)) {
			fmt.Fprintln(a.err, "The replay may be incomplete. Run the command again. It writes no record twice.")
		}
		if err != nil {
			return nil, err
		}
		for i := range all {
			all[i].More = false
		}
		for _, one := range done {
			all = addReplay(all, one)
		}
		if dryRun || !slices.ContainsFunc(done, func(r api.Replay) bool { return r.More && r.ErrorMessage == "" }) {
			return all, nil
		}
		if replayedRecords(done) > 0 {
			idle = -1
		}
		fmt.Fprintf(a.err, "Records replayed so far: %d\n", replayedRecords(all))
	}
}

func addReplay(all []api.Replay, next api.Replay) []api.Replay {
	i := slices.IndexFunc(all, func(r api.Replay) bool {
		return r.TopicName == next.TopicName && r.QuarantineTopicName == next.QuarantineTopicName
	})
	if i < 0 {
		return append(all, next)
	}
	before := all[i]
	next.Records += before.Records
	next.HeldRecords += before.HeldRecords
	for _, p := range before.Partitions {
		at := slices.IndexFunc(next.Partitions, func(q api.ReplayPartition) bool { return q.PartitionID == p.PartitionID })
		if at < 0 {
			next.Partitions = append(next.Partitions, p)
			continue
		}
		next.Partitions[at].FromOffset = p.FromOffset
		next.Partitions[at].Records += p.Records
		next.Partitions[at].Listed = append(p.Listed, next.Partitions[at].Listed...)
	}
	next.More = next.More || before.More
	next.ErrorMessage = cmp.Or(next.ErrorMessage, before.ErrorMessage)
	next.Warnings = slices.Compact(slices.Sorted(slices.Values(append(next.Warnings, before.Warnings...))))
	all[i] = next
	return all
}

func replayedRecords(all []api.Replay) (n int64) {
	for _, r := range all {
		n += r.Records
	}
	return n
}

func replayedRows(r api.Replay) (rows []replayedRow) {
	for _, p := range r.Partitions {
		for _, one := range p.Listed {
			rows = append(rows, replayedRow{r.TopicName, p.PartitionID, one.Offset, utcText(one.TimestampMs), dataText(one.Key), dataText(one.Value)})
		}
	}
	return rows
}

func (a *app) printReplays(all []api.Replay, dryRun bool) error {
	var failed []string
	var rows []replayRow
	var records []replayedRow
	var notes causes
	for _, r := range all {
		if r.ErrorMessage != "" {
			failed = append(failed, r.TopicName)
			notes.add("", r.TopicName, "failed: "+r.ErrorMessage)
		}
		for _, text := range r.Warnings {
			notes.add("Warning: ", r.TopicName, text)
		}
		if r.Records > 0 {
			rows = append(rows, replayRow{r.TopicName, r.Records, len(r.Partitions), cmp.Or(r.QuarantineTopicName, "the source"),
				liveSide(r)})
		}
		records = append(records, replayedRows(r)...)
	}
	var err error
	if a.format != "human" {
		err = a.printData(append([]api.Replay{}, all...))
	} else {
		err = a.sayReplays(all, rows, records, notes, dryRun, len(failed) > 0)
	}
	if err == nil && len(failed) > 0 {
		err = fmt.Errorf("%d of %d topics failed: %s. See the lines above", len(failed), len(all), someOf(failed))
	}
	return err
}

func (a *app) sayReplays(all []api.Replay, rows []replayRow, records []replayedRow, notes causes, dryRun, failed bool) error {
	n, atLeast := replayedRecords(all), ""
	if dryRun && failed || slices.ContainsFunc(all, func(r api.Replay) bool { return r.More }) {
		atLeast = "at least "
	}
	line := fmt.Sprintf("%s%s %s%s", dryRunMark(dryRun), would(dryRun, "Replayed", "Nothing was changed. Would replay"), atLeast, numbered(n, "record"))
	if len(rows) > 0 {
		line += " of " + numbered(len(rows), "topic")
	}
	err := a.say("%s.", line)
	if len(rows) > 0 {
		err = cmp.Or(err, printRows(a, rows[:min(len(rows), statesMost)]))
	}
	if len(rows) > statesMost {
		err = cmp.Or(err, a.say("-o json has the other %d topics.", len(rows)-statesMost))
	}
	if len(records) > 0 {
		err = cmp.Or(err, a.say(""), printRows(a, records))
	}
	for _, r := range all {
		n += r.HeldRecords
	}
	if len(records) > 0 && int64(len(records)) < n {
		err = cmp.Or(err, a.say("To list more records, raise --limit."))
	}
	return cmp.Or(err, notes.say(a))
}

// dataShown is how many characters of a key or value a row has.
const dataShown = 60

func dataText(d *api.RecordData) string {
	switch {
	case d == nil:
		return "null"
	case d.Type == api.DataBinary:
		return fmt.Sprintf("(%d bytes)", d.Size)
	case len(d.Data) > dataShown:
		return strings.ToValidUTF8(d.Data[:dataShown], "") + "…"
	}
	return d.Data
}

func liveSide(r api.Replay) string {
	switch {
	case r.LiveOnSource:
		return "the source"
	case r.LiveOnTarget:
		return "the target"
	}
	return "this cluster"
}
