package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// resetFlags are the flags of `group reset-offsets`. They are the same as in kafka-consumer-groups.sh.
type resetFlags struct {
	earliest, latest, current, allTopics bool
	offset, shift                        int64
	datetime, ago, file                  string
	topics                               []string
	dryRun, export                       bool
}

func (a *app) groupResetOffsets() *cobra.Command {
	f := &resetFlags{}
	cmd := &cobra.Command{Use: "reset-offsets <group-1> [group-2 …]", Aliases: []string{"reset"}, Short: "Change where consumer groups continue to read",
		Args: atLeastOne("<group>"),
		Long: "Change the committed offsets of consumer groups. Stop their consumers first. Set where to move the offsets, and the topics. An offset " +
			"outside of a partition becomes its first offset or its end. A share group gets all records from its new start offset on, also those that it had " +
			"finished.",
		Example: "  hawser group reset-offsets billing --topic orders --to-datetime 2026-12-24T08:00:00 --dry-run\n" +
			"  hawser group reset-offsets billing --topic orders:0,1 --to-offset 1200\n" +
			"  hawser group reset-offsets billing --all-topics --to-current --export > billing.csv\n" +
			"  hawser group reset-offsets billing --from-file billing.csv"}
	flags := cmd.Flags()
	flags.BoolVar(&f.earliest, "to-earliest", false, "move to the first record")
	flags.BoolVar(&f.latest, "to-latest", false, "move to the end")
	flags.BoolVar(&f.current, "to-current", false, "keep the committed offsets. Partitions without one move to the end.")
	flags.Int64Var(&f.offset, "to-offset", 0, "move to this `offset`")
	flags.Int64Var(&f.shift, "shift-by", 0, "move forward by this `number` of records, or back if it is negative")
	flags.StringVar(&f.datetime, "to-datetime", "", "move to the first record since this `time`, for example 2026-12-24T08:00:00 (UTC if it has no zone)")
	flags.StringVar(&f.ago, "by-duration", "", "move to the first record of this last `duration`, for example 2h, 7d or PT1H30M")
	flags.StringVar(&f.file, "from-file", "", "move to the offsets in this CSV `file`, with lines of topic,partition,offset. Semicolons and tabs work too.")
	flags.StringArrayVar(&f.topics, "topic", nil, "`TOPIC` or TOPIC:PARTITION,PARTITION to change. Can be repeated.")
	flags.BoolVar(&f.allTopics, "all-topics", false, "change all partitions on which the group has committed offsets")
	flags.BoolVar(&f.dryRun, "dry-run", false, "show the new offsets without changing anything")
	flags.BoolVar(&f.export, "export", false, "print the new offsets as CSV for --from-file, without changing anything")
	flags.Bool("execute", false, "no effect, accepted for compatibility with scripts")
	_ = flags.MarkHidden("execute") // the flag is defined above
	places := []string{"to-earliest", "to-latest", "to-current", "to-offset", "shift-by", "to-datetime", "by-duration", "from-file"}
	cmd.MarkFlagsMutuallyExclusive(places...)
	cmd.MarkFlagsMutuallyExclusive("topic", "all-topics", "from-file")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if f.export && cmd.Flags().Changed("execute") { // kafka-consumer-groups.sh would change the offsets
			return errors.New("--export and --execute cannot be used together. To change the offsets, run the command without --export")
		}
		body, err := f.request(cmd.Flags().Changed)
		if err != nil {
			return err
		}
		c, err := a.client(cmd.Context())
		if err != nil {
			return err
		}
		var rows []offsetRow
		failed := a.each(args, func(group string) error {
			more, err := a.resetGroup(cmd.Context(), c, group, f, body)
			rows = append(rows, more...)
			return err
		})
		if err := a.printOffsets(rows, f, len(args) > 1); err != nil {
			return err
		}
		return failed
	}
	return cmd
}

// request returns the request for the flags. Offsets from a file are added later for each group.
func (f *resetFlags) request(given func(string) bool) (api.ResetOffsetsRequest, error) {
	body := api.ResetOffsetsRequest{ValidateOnly: f.dryRun || f.export}
	switch {
	case f.earliest:
		body.To = api.ToEarliest
	case f.latest:
		body.To = api.ToLatest
	case f.current:
		body.To = api.ToCurrent
	case given("to-offset"):
		body.To, body.Value = api.ToOffset, &f.offset
		if f.offset < 0 {
			return body, fmt.Errorf("--to-offset is %d. It must be 0 or more. To move back by a number of records, use --shift-by", f.offset)
		}
	case given("shift-by"):
		body.To, body.Value = api.ToShift, &f.shift
	case given("to-datetime"), given("by-duration"):
		at, err := f.time()
		if err != nil {
			return body, err
		}
		ms := at.UnixMilli()
		body.To, body.Value = api.ToTimestamp, &ms
	case f.file == "":
		return body, errors.New("where to move the offsets is missing. Set one of --to-earliest, --to-latest, --to-current, --to-offset, --shift-by, " +
			"--to-datetime, --by-duration and --from-file")
	}
	if len(f.topics) == 0 && !f.allTopics && f.file == "" {
		return body, errors.New("the topics are missing. Set --topic TOPIC, or --all-topics for all topics on which the group has committed offsets")
	}
	var err error
	body.Topics, err = topicPartitions(f.topics)
	return body, err
}

func (f *resetFlags) time() (time.Time, error) {
	if f.datetime != "" {
		at, err := pointInTime(f.datetime, time.Now())
		if err != nil {
			return at, fmt.Errorf("--to-datetime: %w", err)
		}
		return at, nil
	}
	ago, err := duration(f.ago)
	if err != nil {
		return time.Time{}, fmt.Errorf("--by-duration: %w", err)
	}
	return time.Now().Add(-ago), nil
}

// topicPartitions reads each --topic, for example orders or orders:0,1.
func topicPartitions(texts []string) ([]api.TopicPartitions, error) {
	var list []api.TopicPartitions
	for _, text := range texts {
		name, numbers, some := strings.Cut(text, ":")
		one := api.TopicPartitions{TopicName: name}
		for _, number := range strings.Split(numbers, ",") {
			if !some {
				break
			}
			n, err := strconv.ParseInt(strings.TrimSpace(number), 10, 32)
			if err != nil || n < 0 {
				return nil, fmt.Errorf("--topic %q: %q is not a partition. Use TOPIC, or TOPIC:PARTITION,PARTITION such as orders:0,1", text, number)
			}
			one.Partitions = append(one.Partitions, int32(n))
		}
		if name == "" {
			return nil, fmt.Errorf("--topic %q has no topic name. Use TOPIC, or TOPIC:PARTITION,PARTITION such as orders:0,1", text)
		}
		list = append(list, one)
	}
	return list, nil
}

// offsetsAtOnce is how many offsets of a file are sent in one request, to stay below the limit of 1 MiB.
const offsetsAtOnce = 2000

func (a *app) resetGroup(ctx context.Context, c *client.Client, group string, f *resetFlags, body api.ResetOffsetsRequest) ([]offsetRow, error) {
	if f.file == "" {
		_, known := c.Group(ctx, group)
		changes, err := c.ResetOffsets(ctx, group, body)
		if err == nil && client.NotFound(known) {
			fmt.Fprintf(a.err, "Note: consumer group \"%s\" does not exist yet. It starts at these offsets.\n", clean(group))
		}
		return offsetRows(changes), err
	}
	offsets, err := readOffsets(f.file, group)
	if err != nil {
		return nil, err
	}
	// All lines are read first, because a wrong line must not leave only some of the offsets changed.
	var rows []offsetRow
	for _, only := range []bool{true, false} {
		if !only && body.ValidateOnly {
			break
		}
		rows = nil
		for part := range slices.Chunk(offsets, offsetsAtOnce) {
			changes, err := c.ResetOffsets(ctx, group, api.ResetOffsetsRequest{Offsets: part, ValidateOnly: only})
			if err != nil {
				return rows, err
			}
			rows = append(rows, offsetRows(changes)...)
		}
	}
	return rows, nil
}
