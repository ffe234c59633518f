package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

type findingRow struct {
	Severity string `human:"Severity" json:"severity"`
	Code     string `human:"Code" json:"code"`
	Subject  string `human:"Subject" json:"subject"`
	Message  string `human:"Finding" json:"message"`
	Fix      string `human:"Fix" json:"fix"`
}

func (a *app) linkCheck() *cobra.Command {
	var acknowledge []string
	var all, try, dryRun bool
	var admin adminFlag
	var trial api.FailbackTrialRequest
	cmd := &cobra.Command{Use: "check <link>", Short: "Show what applications would miss if the source died now", Args: exactArgs("<link>")}
	cmd.Flags().StringArrayVar(&acknowledge, "acknowledge", nil, "accept a `finding` from now on: CODE, or CODE:SUBJECT. A subject can end with *.")
	cmd.Flags().BoolVar(&all, "all", false, "print each finding, instead of each cause once")
	cmd.Flags().BoolVar(&try, "try-failback", false, "try a failback on a scratch topic of the source, and remove that again. Later checks show the result.")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show what --try-failback would do on the source, and change nothing")
	admin.bind(cmd, "They are for --try-failback. "+withoutAdminConfig)
	cmd.Flags().StringVar(&trial.Principal, "principal", "", "`name` of those credentials on the source, such as User:hawser, if hawser cannot tell it")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		hasTrialFlags := dryRun || trial.Principal != "" || len(admin.values) > 0
		switch {
		case hasTrialFlags && !try:
			return errors.New("--dry-run, --admin-config and --principal are for the trial. Add --try-failback")
		case dryRun && len(acknowledge) > 0:
			return errors.New("--acknowledge changes the link, so it cannot be used with --dry-run")
		}
		login, err := admin.read(a)
		if err != nil {
			return err
		}
		c, err := a.client(cmd.Context())
		if err == nil && len(acknowledge) > 0 {
			err = acknowledgeFindings(cmd.Context(), c, args[0], acknowledge)
		}
		if err == nil && try {
			trial.Configs = login
			err = a.tryFailback(cmd.Context(), c, args[0], trial, dryRun)
		}
		if err != nil || dryRun {
			return err
		}
		report, err := c.Readiness(cmd.Context(), args[0], true)
		if err == nil {
			status, _ := c.LinkStatus(cmd.Context(), args[0], false) // the result of the check stands without it
			if a.format == "human" && report.Loss != nil && missingOnTarget(status) != nil {
				report.Loss.RecordsAtLeast = 0 // that is the lag of hawser's copy, and applications get the target's
			}
			err = a.printReadiness(report, all)
			a.mentionStatus(args[0], report, status)
		}
		var stored string
		if len(acknowledge) > 0 {
			stored = "the acknowledgement is stored. The check is incomplete, because "
		}
		switch {
		case err != nil || report.Ready:
			return err
		case slices.ContainsFunc(report.Findings, func(f api.Finding) bool { return f.Code == api.TargetDown }):
			return fmt.Errorf("link %q is not ready for %s, because hawser cannot use its target", args[0], clean(report.ReadyFor))
		case report.Loss != nil && report.Loss.Topics > 0:
			return fmt.Errorf("%sthe source of link %q cannot be read. No finding prevents a failover", stored, args[0])
		case report.Loss != nil:
			return fmt.Errorf("%sthe source of link %q cannot be read", stored, args[0])
		}
		return fmt.Errorf("link %q is not ready for %s. Fix the errors above, or accept one with --acknowledge CODE:SUBJECT", args[0], clean(report.ReadyFor))
	}
	return cmd
}

// The check compares what applications need on both clusters, so it can be ready while a copy has stopped. mentionStatus says so,
// and what a target is known to lack.
func (a *app) mentionStatus(link string, report api.Readiness, status api.LinkStatus) {
	if missing := missingOnTarget(status); missing != nil && a.format == "human" {
		fmt.Fprintf(a.out, "The target lacks %s.\n", missing.Text())
	}
	mayMislead := report.Ready || status.Migration != nil
	if !mayMislead || a.format != "human" {
		return
	}
	var codes []string
	for _, cause := range status.Causes {
		isFinding := slices.ContainsFunc(report.Findings, func(f api.Finding) bool { return f.Code == cause.Code })
		isFault := cause.Severity == api.SeverityError && cause.Code != api.CheckRunning
		if isFault && !isFinding && !slices.Contains(codes, cause.Code) {
			codes = append(codes, cause.Code)
		}
	}
	if len(codes) > 0 {
		fmt.Fprintf(a.out, "The status of the link has errors that this check does not cover: %s. To see them, run\n  %s\n",
			clean(strings.Join(codes, ", ")), shellword.Command("hawser link status", link))
	}
}

// nextEntry matches a comma before the code of another finding.
var nextEntry = regexp.MustCompile(`,[,\s]*([A-Z]+(?:_[A-Z]+)+|SPLIT)\b`)

// entriesOf reads one --acknowledge. It can be a list, and a subject can have commas too, as the name of a certificate does.
func entriesOf(text string, findings []api.Finding) (entries []string) {
	isFinding := slices.ContainsFunc(findings, func(f api.Finding) bool { return text == f.Code+":"+f.Subject })
	if !isFinding {
		text = nextEntry.ReplaceAllString(strings.Trim(text, ","), "\x00$1")
	}
	for entry := range strings.SplitSeq(text, "\x00") {
		code, subject, _ := strings.Cut(entry, ":")
		ofTopic := code == "TOPIC_NOT_MIRRORED" || code == "SPLIT" // their names have no commas
		name, _ := strings.CutSuffix(subject, "*")
		isOneName := isFinding || strings.Contains(name, ",")
		if name != "" && !ofTopic && isOneName {
			entry = api.Acknowledgement(code, name) + subject[len(name):]
		}
		entries = append(entries, entry)
	}
	return entries
}

func acknowledgeFindings(ctx context.Context, c *client.Client, link string, given []string) error {
	report, _ := c.Readiness(ctx, link, false) // it only tells a subject from a list
	var entries []string
	for _, text := range given {
		entries = append(entries, entriesOf(text, report.Findings)...)
	}
	before, err := acknowledged(ctx, c, link)
	if err != nil {
		return err
	}
	value := withEntries(before, entries)
	return c.AlterLinkConfigs(ctx, link, []api.AlterConfig{{Name: acknowledgedKey, Value: &value}}, client.Do)
}

const acknowledgedKey = "check.acknowledged"

// acknowledged returns the value of that config.
func acknowledged(ctx context.Context, c *client.Client, link string) (string, error) {
	configs, err := c.LinkConfigs(ctx, link)
	for _, cfg := range configs {
		if cfg.Name == acknowledgedKey {
			return kafka.OrEmpty(cfg.Value), err
		}
	}
	return "", err
}

// withEntries adds entries to the value of a list.
func withEntries(list string, entries []string) string {
	if list != "" {
		entries = slices.Concat(entries, strings.Split(list, ","))
	}
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(entries))), ",")
}

func (a *app) printReadiness(report api.Readiness, all bool) error {
	if a.format != "human" {
		return a.printData(report)
	}
	causes := report.Causes()
	lines := slices.Concat(readinessTotals(report, causes), addressLines(report), wayBackLines(report, time.Now()))
	if all && len(causes) > 0 {
		var rows []findingRow
		for _, f := range slices.Concat(causes...) {
			rows = append(rows, findingRow{f.Severity, f.Code, f.Subject, f.Message, f.Fix})
		}
		return cmp.Or(a.say("%s\n", strings.Join(lines, "\n")), printRows(a, rows))
	}
	if len(causes) > 0 {
		lines = append(lines, "")
	}
	shortened := false
	for _, same := range causes {
		text, short := causeLines(same)
		lines, shortened = append(lines, text...), shortened || short
	}
	if shortened {
		lines = append(lines, "To see each finding, add --all.")
	}
	return a.say("%s", strings.Join(lines, "\n"))
}

func addressLines(report api.Readiness) (lines []string) {
	for _, l := range report.ClientAddresses {
		lines = append(lines, fmt.Sprintf("Clients of listener %s get %s.", l.Listener, strings.Join(l.Addresses, ", ")))
	}
	return lines
}

func readinessTotals(report api.Readiness, causes [][]api.Finding) []string {
	open := map[string]int{}
	for _, same := range causes {
		open[same[0].Severity] += len(same)
	}
	totals := fmt.Sprintf("Errors: %d. Warnings: %d.", open["ERROR"], open["WARNING"])
	if n := len(report.Findings) - open["ERROR"] - open["WARNING"]; n > 0 {
		totals += fmt.Sprintf(" Acknowledged findings: %d.", n)
	}
	at := func(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }
	times := "The source has not been read yet."
	if report.SourceReadMs > 0 {
		times = "The source was read at " + at(report.SourceReadMs) + "."
	}
	if report.LastRehearsalMs > 0 {
		times += " The last rehearsal ended at " + at(report.LastRehearsalMs) + "."
	}
	loss := report.Loss
	switch {
	case report.Ready:
		return []string{fmt.Sprintf("Link %q is ready for %s. %s", report.LinkName, clean(report.ReadyFor), totals), times}
	case loss == nil:
		return []string{fmt.Sprintf("Link %q is not ready for %s. %s", report.LinkName, clean(report.ReadyFor), totals), times}
	case loss.Topics == 0:
		return []string{fmt.Sprintf("The source of link %q cannot be read. The link has no mirror topics to fail over. %s", report.LinkName, totals), times}
	}
	lines := []string{fmt.Sprintf("The source of link %q cannot be read. A failover of its mirror topics (%d) would cost:", report.LinkName, loss.Topics)}
	if loss.SinceMs > 0 {
		lines = append(lines, "  the records that the source has got since "+at(loss.SinceMs))
	}
	if loss.RecordsAtLeast > 0 {
		lines = append(lines, fmt.Sprintf("  at least %d records", loss.RecordsAtLeast))
	}
	if loss.TopicsBehind > 0 {
		lines = append(lines, fmt.Sprintf("  an unknown part of the topics that have never caught up (%d)", loss.TopicsBehind))
	}
	if open["ERROR"] > 1 {
		lines = append(lines, "  what the other errors below say")
	}
	return append(lines, times)
}

// A cause shows a few of its subjects, and a few of its different messages.
const subjectsShown, messagesShown = 4, 3

// causeLines describes findings that have one code and one fix. short says that it has left some out.
func causeLines(same []api.Finding) (lines []string, short bool) {
	first := same[0]
	var subjects, messages []string
	seen := map[string]bool{}
	for _, f := range same {
		subjects = append(subjects, clean(cmp.Or(f.Subject, "the link")))
		if !seen[f.Message] {
			seen[f.Message], messages = true, append(messages, "  "+subjects[len(subjects)-1]+": "+clean(f.Message))
		}
	}
	head, fix := first.Severity+" "+first.Code, first.Fix
	switch {
	case len(same) > 1:
		head, fix = fmt.Sprintf("%s (%d): %s", head, len(same), brief.List(subjects, subjectsShown)), cmp.Or(first.FixAll, fix)
	case first.Subject != "":
		head += ": " + subjects[0]
	}
	switch {
	case len(messages) == 1:
		messages[0] = "  " + clean(first.Message)
	case len(messages) > messagesShown: // they differ only in names or numbers
		messages, short = messages[:1], true
	default:
		short = len(messages) < len(same)
	}
	return slices.Concat([]string{head}, messages, []string{"  Fix: " + clean(fix)}), short || len(same) > subjectsShown
}
