package cli

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// This file has 'mirror create' and 'mirror verify' for several topics. One that fails does not keep the others from their turn.

const (
	createsAtOnce = 8
	// verifiesAtOnce leaves room for others, because a broker runs only four verifications.
	verifiesAtOnce = 2
)

func distinct(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

// failures is the error for the topics that have failed, with each cause once.
func failures(topics []string, errs []error) error {
	var all causes
	n := 0
	for i, err := range errs {
		if err != nil {
			all.add("", topics[i], clean(err.Error()))
			n++
		}
	}
	if n == 0 {
		return nil
	}
	return fmt.Errorf("%d of %d topics failed:\n%s", n, len(topics), strings.Join(all.lines(), "\n"))
}

// createMirrors finds the source of each topic by the prefix of the link. body has what all have in common.
func (a *app) createMirrors(ctx context.Context, c *client.Client, link string, topics []string, body api.CreateMirrorRequest, dryRun, wait bool) error {
	prefix, err := linkPrefix(ctx, c, link)
	if err != nil {
		return err
	}
	errs := parallel.Errors(createsAtOnce, topics, func(i int, _ string) (err error) {
		one := body
		source, is := strings.CutPrefix(topics[i], prefix)
		if !is {
			return fmt.Errorf("the names of the link's mirror topics begin with %q", prefix)
		}
		one.SourceTopicName, one.MirrorTopicName = source, topics[i]
		if dryRun {
			return c.ValidateMirror(ctx, link, one)
		}
		_, err = c.CreateMirror(ctx, link, one)
		return err
	})
	var created []string
	for i, name := range topics {
		if errs[i] == nil {
			created = append(created, name)
		}
	}
	if len(created) > 0 {
		err = a.say("%sCreated %d of %d mirror topics: %s.", dryRunMark(dryRun), len(created), len(topics), someOf(created))
	}
	if err == nil && wait && !dryRun && len(created) > 0 {
		err = a.waitAllCaughtUp(ctx, c, link, topics, errs)
	}
	return cmp.Or(err, failures(topics, errs))
}

// waitAllCaughtUp is waitCaughtUp for the topics without an error. It notes the errors of those that cannot catch up.
func (a *app) waitAllCaughtUp(ctx context.Context, c *client.Client, link string, topics []string, errs []error) error {
	waiting, done := map[string]ends{}, 0
	for i, name := range topics {
		if errs[i] == nil {
			waiting[name] = ends{}
		}
	}
	for last := ""; ; {
		mirrors, err := c.Mirrors(ctx, link, "")
		if err != nil {
			return err
		}
		byName := map[string]api.Mirror{}
		for _, m := range mirrors {
			byName[m.MirrorTopicName] = m
		}
		var lag lagSum
		for i, name := range topics {
			m, exists := byName[name]
			switch p, had := progressOf(m), waiting[name]; {
			case had == nil:
			case !exists || p.failed != "":
				errs[i] = fmt.Errorf("%s", cmp.Or(p.failed, "it was deleted"))
				delete(waiting, name)
			case had.reached(m) && p.unfetched == 0 && m.MirrorStatus == "ACTIVE":
				done++
				delete(waiting, name)
			default:
				lag = lag.add(p.behind)
			}
		}
		if len(waiting) == 0 {
			return a.say("%d mirror topics have caught up.", done)
		}
		if line := fmt.Sprintf("%d of %d mirror topics have caught up. Lag of the others: %s", done, done+len(waiting), lag); line != last {
			fmt.Fprintln(a.err, line)
			last = line
		}
		if !backoff.Sleep(ctx, pollEvery) {
			return fmt.Errorf("stopped waiting, but mirroring continues: %w", context.Cause(ctx))
		}
	}
}

type verifiedRow struct {
	Topic       string `human:"Mirror Topic" json:"mirror_topic_name"`
	Verdict     string `human:"Verdict" json:"verdict"`
	Partitions  int    `human:"Partitions" json:"partitions"`
	Bytes       int64  `human:"Identical Bytes" json:"identical_bytes" unit:"bytes"`
	Differences int64  `human:"Differences" json:"differences"`
}

func isCopy(verdict string) bool { return verdict == "IDENTICAL" || verdict == "EQUIVALENT" }

// verifyMirrors writes a report for each topic into a directory, unless its name is empty.
func (a *app) verifyMirrors(ctx context.Context, c *client.Client, link string, sides verifiedSides, topics []string, dir string) error {
	if dir != "" {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return fmt.Errorf("with several topics, --report must be a directory: %w", err)
		}
	}
	results := make([]api.Verification, len(topics))
	throttled := a.quotaNotice(sides)
	b := newTopicsBar(a.err, len(topics))
	errs := parallel.Errors(verifiesAtOnce, topics, func(i int, _ string) error {
		defer b.advance(i, 1, 1)
		v, err := c.StartVerification(ctx, link, topics[i])
		if err == nil {
			v, err = awaitVerified(ctx, c, link, v, func(_ string, done, all int64) { b.advance(i, done, all) }, throttled)
		}
		if err != nil {
			return err
		}
		results[i] = v
		if dir != "" { // the broker has accepted the name, so it has no slash
			if err := os.WriteFile(filepath.Join(dir, topics[i]+".jws"), []byte(v.SignedReport+"\n"), 0o644); err != nil {
				return fmt.Errorf("write the report: %w", err)
			}
		}
		if !isCopy(v.Verdict) {
			details := topics[i]
			if sides == pushSides {
				details += " --link " + shellword.Quote(link)
			}
			return fmt.Errorf("it is %s. For details, run 'hawser mirror verify %s'", v.Verdict, details)
		}
		return nil
	})
	b.end()
	return cmp.Or(a.printVerified(topics, results, sides), failures(topics, errs))
}

func (a *app) printVerified(topics []string, results []api.Verification, sides verifiedSides) error {
	var rows []verifiedRow
	var verdicts []string
	var notes causes
	for i, v := range results {
		sides = sides.of(v)
		row := verifiedRow{Topic: topics[i], Verdict: cmp.Or(v.Verdict, "FAILED"), Partitions: len(v.Partitions)}
		for _, p := range v.Partitions {
			row.Bytes, row.Differences = row.Bytes+p.IdenticalBytes, row.Differences+p.Differences
			for _, line := range sides.uncomparedLines(p) {
				notes.add("", row.Topic, fmt.Sprintf("partition %d: %s.", p.PartitionID, line))
			}
		}
		rows, verdicts = append(rows, row), append(verdicts, row.Verdict)
		if isCopy(v.Verdict) && coversAPart(v) && sides == mirrorSides {
			verdicts[i] += " in only a part"
		}
	}
	if a.format != "human" {
		return printRows(a, rows)
	}
	err := a.say("%d %ss: %s.", len(topics), sides.topic, countWords(verdicts))
	if len(rows) <= statesMost {
		err = cmp.Or(err, printRows(a, rows))
	}
	return cmp.Or(err, notes.say(a))
}

// countWords counts each word, as in "2 DIFFERENT, 24 IDENTICAL".
func countWords(words []string) string {
	counts := map[string]int{}
	for _, word := range words {
		counts[word]++
	}
	parts := distinct(words)
	for i, word := range parts {
		parts[i] = fmt.Sprintf("%d %s", counts[word], word)
	}
	return strings.Join(parts, ", ")
}
