package cli

import (
	"context"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/rest/api"
)

// choicesShown keeps the choices of a large link on a screen. -o json has all.
const choicesShown = 20

var nameList = regexp.MustCompile(`^[\w.-]+(,[\w.-]+)+$`)

// topicsOrPatterns splits lists of names. A regular expression can have commas of its own.
func topicsOrPatterns(values []string) (list []string) {
	for _, value := range values {
		if nameList.MatchString(value) {
			list = append(list, strings.Split(value, ",")...)
		} else {
			list = append(list, value)
		}
	}
	return list
}

func writeChoice(out io.Writer, c api.RepairChoice) {
	fmt.Fprintf(out, "\nChoose for %s: %s held back, %d unread.\n", clean(c.TopicName), numbered(c.Records, "record"), c.Unread)
	writeOutcomes(out, c)
	if c.SourceReplaced {
		fmt.Fprintf(out, "  %-24s %s with --deliver-unread, none with --deliver-all, %d with --discard, once a failback has replaced the source's topic\n",
			"On neither Kafka:", between(c.Records-c.Unread, c.Records-c.Unread), c.Records)
	}
	if len(c.AtOldOffsets) > 0 {
		fmt.Fprintf(out, "  %-24s %s. They get the records at their old offsets after the failback, unless they run on this cluster first, and again if they are written\n", "Idle groups:",
			clean(brief.List(slices.Sorted(maps.Keys(c.AtOldOffsets)), choicesShown)))
	}
	if c.UnknownReaders {
		fmt.Fprintf(out, "  %-24s %s\n", "Other readers:", "unknown")
	}
	if c.OlderKeys == nil {
		fmt.Fprintf(out, "  %-24s %s\n", "Keys with newer values:", "unknown")
	} else if *c.OlderKeys > 0 {
		fmt.Fprintf(out, "  %-24s %d, which would get an older value\n", "Keys with newer values:", *c.OlderKeys)
	}
}

// writeOutcomes shows what each answer does to each group. One that has not committed a record may have processed it nevertheless.
func writeOutcomes(out io.Writer, c api.RepairChoice) {
	groups := slices.Concat(slices.Collect(maps.Keys(c.Lack)), slices.Collect(maps.Keys(c.Twice)), slices.Collect(maps.Keys(c.MaybeTwice)))
	groups = slices.Compact(slices.Sorted(slices.Values(groups)))
	if len(groups) == 0 {
		return
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "  Group\tHas not committed\t--deliver-unread\t--deliver-all\t--discard")
	for _, g := range groups[:min(len(groups), choicesShown)] {
		lack, twice, unsure := c.Lack[g], c.Twice[g], c.MaybeTwice[g]
		unread := between(c.TwiceIfUnread[g], c.TwiceIfUnread[g]+unsure)
		fmt.Fprintf(w, "  %s\t%s\tgets %s twice\tgets %s twice\tmisses %s\n", clean(g), between(lack, lack+unsure), unread, between(twice, twice+unsure),
			between(0, lack+unsure))
	}
	_ = w.Flush() // as for the other lines of the screen
	if more := len(groups) - choicesShown; more > 0 {
		fmt.Fprintf(out, "  More groups: %d. -o json lists them.\n", more)
	}
}

func between(least, most int64) string {
	switch {
	case most == 0:
		return "none"
	case least == most:
		return strconv.FormatInt(most, 10)
	case least == 0:
		return fmt.Sprint("up to ", most)
	}
	return fmt.Sprint(least, " to ", most)
}

// warnOfOlderKeys names the open topics for which the answer that suits a log of events does harm, because one command answers for all of them.
func warnOfOlderKeys(choices []api.RepairChoice, open []string) string {
	var names []string
	for _, c := range choices {
		if c.OlderKeys != nil && *c.OlderKeys > 0 && slices.Contains(open, c.TopicName) {
			names = append(names, c.TopicName)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf(" In %s, delivering gives keys an older value.", clean(brief.List(names, choicesShown)))
}

// offerChoices asks in a terminal, and prints the commands otherwise.
func (r *repairRun) offerChoices(ctx context.Context, choices []api.RepairChoice) error {
	asks := !r.dryRun && !r.yes && isTerminal(r.in())
	var open []string
	for i, c := range choices {
		if i >= choicesShown {
			open = append(open, c.TopicName)
			continue
		}
		writeChoice(r.out, c)
		ended := false
		if asks {
			var err error
			if ended, err = r.askChoice(ctx, c); err != nil {
				return err
			}
		}
		if !ended {
			open = append(open, c.TopicName)
		}
	}
	if more := len(choices) - choicesShown; more > 0 {
		fmt.Fprintf(r.out, "\nMore topics with a choice: %d. -o json lists them.\n", more)
	}
	if len(open) == 0 {
		return nil
	}
	topic, scope := open[0], ""
	if len(open) > 1 {
		topic, scope = ".*", fmt.Sprintf(" These commands answer for all %d topics. To answer for one, give its name instead.", len(open))
		scope += warnOfOlderKeys(choices, open)
	}
	waiting := "The records wait until you choose."
	if r.dryRun {
		waiting = "After the repair, you can list these records and choose."
	}
	fmt.Fprintf(r.out, "\n%s%s\n", waiting, scope)
	for _, option := range [][2]string{{"--view", "list them"}, {"--deliver-unread", "write those that some reader has not committed"}, {"--deliver-all", "write all"},
		{"--discard", "write none"}} {
		fmt.Fprintf(r.out, "  %s  # %s\n", clean(shellword.Command("hawser link repair", r.link, option[0], topic)), option[1])
	}
	return nil
}

// askChoice reports whether the owner has ended a choice.
func (r *repairRun) askChoice(ctx context.Context, c api.RepairChoice) (ended bool, _ error) {
	for ctx.Err() == nil {
		answer := r.prompt(ctx, "Type unread or all to deliver those, discard, view, or nothing to choose later: ")
		one := &repairRun{app: r.app, c: r.c, link: r.link, yes: true, rq: api.RepairRequest{AdminConfigs: r.rq.AdminConfigs}}
		switch topic := []string{c.TopicName}; answer {
		case "":
			return false, nil
		case "view":
			if err := r.viewRecords(ctx, c.QuarantineTopicNames); err != nil {
				fmt.Fprintln(r.err, "Error:", clean(err.Error()))
			}
			continue
		case "unread":
			one.rq.DeliverUnread = topic
		case "all":
			one.rq.DeliverAll = topic
		case "discard":
			one.rq.Discard = topic
		default:
			continue
		}
		_, err := one.run(ctx)
		return err == nil, err
	}
	return false, nil
}

// viewChoices lets the broker match the topics, with a dry run.
func (r *repairRun) viewChoices(ctx context.Context) error {
	r.rq = api.RepairRequest{Discard: r.view, AdminConfigs: r.rq.AdminConfigs}
	planned, err := r.c.Repair(ctx, r.link, r.rq, mode(true))
	if err != nil {
		return err
	}
	if len(planned.Quarantines) == 0 {
		return r.say("No records of these topics are held back. If a plan names some, you can list them after that repair.")
	}
	return r.viewRecords(ctx, planned.Quarantines)
}

func (r *repairRun) viewRecords(ctx context.Context, quarantines []string) error {
	found, err := r.c.Replay(ctx, api.ReplayRequest{TopicNames: quarantines, Limit: statesMost, OverwriteKeys: true, Configs: r.rq.AdminConfigs}, mode(true))
	if err != nil {
		return err
	}
	if r.format != "human" {
		return r.printData(found)
	}
	var rows []replayedRow
	var total int64
	for _, one := range found {
		if one.ErrorMessage != "" {
			return fmt.Errorf("cannot list the records of topic %q: %s", one.TopicName, one.ErrorMessage)
		}
		rows = append(rows, replayedRows(one)...)
		total += one.Records
	}
	if err := printRows(r.app, rows); err != nil || total <= int64(len(rows)) {
		return err
	}
	return r.say("These are %d of %d. To get all, consume %s.", len(rows), total, strings.Join(quarantines, ", "))
}
