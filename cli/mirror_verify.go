package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/textfile"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

type verifyRow struct {
	Partition   int32                   `human:"Partition" json:"partition_id"`
	From        int64                   `human:"From Offset" screen:"From" json:"from_offset"`
	To          int64                   `human:"To Offset" screen:"To" json:"to_offset"`
	Verdict     string                  `human:"Verdict" json:"verdict"`
	Batches     int64                   `human:"Identical Batches" screen:"Batches" json:"identical_batches"`
	Bytes       int64                   `human:"Identical Bytes" screen:"Bytes" json:"identical_bytes"`
	Explained   int64                   `human:"Compacted Away" screen:"Compacted" json:"records_explained"`
	Differences int64                   `human:"Differences" screen:"Differ" json:"differences"`
	SHA256      string                  `human:"SHA-256" screen:"-" json:"sha256"`
	Uncompared  []api.VerificationRange `json:"uncompared,omitempty"`
	Compared    int64                   `json:"records_compared"`
}

func (a *app) mirrorVerify() *cobra.Command {
	var link, pattern, report string
	cmd := &cobra.Command{
		Use: "verify <mirror-topic> [mirror-topic-2 …]", Short: "Compare mirror topics with their sources, byte for byte",
		Long: "Read the source topic again, compare it with the mirror topic, and print one of these results:\n\n" +
			"IDENTICAL   same bytes at the same offsets\n" +
			"EQUIVALENT  same data, except records that compaction correctly removed on one side\n" +
			"INCOMPLETE  some data could not be compared\n" +
			"DIFFERENT   the mirror topic is not a copy of its source; the first differences are listed\n\n" +
			"The result is for the offsets that both sides have. The command names all others.\n" +
			"If a Kafka stands by, it compares the live Kafka with that standby, and also reports the old records that the standby lacks.\n" +
			"With --link of a push, it compares the pushed records with the target's. A copy on a Kafka is EQUIVALENT at best, because its batches differ.\n" +
			"The link needs only READ on the source topic. The exit code is 0 for IDENTICAL and EQUIVALENT, otherwise 1.\n" +
			"Use --report to save a signed report. Check it with 'hawser mirror check-report'.",
	}
	linkFlag(cmd, &link)
	cmd.Flags().StringVar(&pattern, "pattern", "", "all mirror topics of the link whose full name matches this regular `expression`. Use it instead "+
		"of topic names.")
	cmd.Flags().StringVar(&report, "report", "", "write the signed result to this `file`. With several topics, it is a directory that gets TOPIC.jws.")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := checkSelection(cmd, args, link, pattern); err != nil {
			return err
		}
		c, err := a.client(cmd.Context())
		if err == nil && link == "" {
			link, err = linkOf(cmd, c, args)
		}
		if err != nil {
			return err
		}
		sides := sidesOf(cmd.Context(), c, link)
		if pattern != "" {
			args, err = sides.matching(cmd.Context(), c, link, pattern)
		}
		if err != nil {
			return err
		}
		if len(args) > 1 || pattern != "" {
			return a.verifyMirrors(cmd.Context(), c, link, sides, distinct(args), report)
		}
		v, err := c.StartVerification(cmd.Context(), link, args[0])
		if err != nil {
			return err
		}
		b := newBar(a.err)
		v, err = awaitVerified(cmd.Context(), c, link, v, b.showCount, a.quotaNotice(sides))
		b.end()
		if err != nil {
			return err
		}
		if report != "" {
			if err := os.WriteFile(report, []byte(v.SignedReport+"\n"), 0o644); err != nil {
				return fmt.Errorf("write the report: %w", err)
			}
		}
		return a.printVerification(v, sides.of(v))
	}
	return cmd
}

// verifiedSides has the words for the topic here and for the other cluster.
type verifiedSides struct{ topic, other string }

var (
	mirrorSides = verifiedSides{"mirror topic", "source"}
	pushSides   = verifiedSides{"topic", "target"}
	pairSides   = verifiedSides{"standby topic", "live Kafka"}
)

// of returns the words for a result. Only the broker knows whether it has compared two Kafkas.
func (s verifiedSides) of(v api.Verification) verifiedSides {
	if v.StandbyClusterID != "" {
		return pairSides
	}
	return s
}

func sidesOf(ctx context.Context, c *client.Client, link string) verifiedSides {
	found, err := c.Link(ctx, link) // after an error, the verification says what is wrong
	if err == nil && found.DestinationClusterID != nil {
		return pushSides
	}
	return mirrorSides
}

func (s verifiedSides) verdict(verdict string) string {
	switch {
	case s == pushSides && isCopy(verdict):
		return "the target has the same records at the same offsets, as far as both sides keep them"
	case s == pushSides && verdict == "DIFFERENT":
		return "the target has other records"
	case s == pairSides && isCopy(verdict):
		return "both Kafkas have the same records at the same offsets"
	case s == pairSides && verdict == "DIFFERENT":
		return "it is not a copy of the live Kafka's topic"
	}
	return verdictWords[verdict]
}

// matching also returns topics that were promoted or failed over.
func (s verifiedSides) matching(ctx context.Context, c *client.Client, link, pattern string) (names []string, _ error) {
	if _, err := regexp.Compile(pattern); err != nil {
		return nil, fmt.Errorf("--pattern is not a regular expression: %w. For all topics, use '.*'", err)
	}
	whole, err := regexp.Compile("^(?:" + pattern + ")$")
	if err != nil {
		return nil, fmt.Errorf("--pattern: %w", err)
	}
	if s == pushSides {
		var pushes []api.Push
		pushes, err = c.Pushes(ctx, link)
		for _, p := range pushes {
			names = append(names, p.TopicName)
		}
	} else {
		var mirrors []api.Mirror
		mirrors, err = c.Mirrors(ctx, link, "")
		for _, m := range mirrors {
			names = append(names, m.MirrorTopicName)
		}
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !whole.MatchString(name) })
	if err == nil && len(names) == 0 {
		err = fmt.Errorf("no %s of link %q matches the pattern %q. The pattern must match the full name", s.topic, link, pattern)
	}
	return names, err
}

// coversAPart reports whether the source has offsets that the mirror topic lacks, and that were therefore not compared.
func coversAPart(v api.Verification) bool {
	return slices.ContainsFunc(v.Partitions, func(p api.VerificationPartition) bool {
		return slices.ContainsFunc(p.Uncompared, func(r api.VerificationRange) bool { return r.Side == "source" })
	})
}

// quotaNotice returns a function that names each quota once. Several goroutines may call it.
func (a *app) quotaNotice(sides verifiedSides) func(quota string) {
	var mu sync.Mutex
	named := map[string]bool{}
	return func(quota string) {
		mu.Lock()
		defer mu.Unlock()
		if !named[quota] {
			named[quota] = true
			fmt.Fprintf(a.err, "A quota of the %s slows the verification down: %s. To go faster, raise it for hawser's user.\n", sides.other, clean(quota))
		}
	}
}

// awaitVerified waits for the end of a verification. It shows each change, and gives throttled the quotas that slow it down.
func awaitVerified(ctx context.Context, c *client.Client, link string, v api.Verification, show func(line string, done, all int64),
	throttled func(string)) (api.Verification, error) {
	last := ""
	for v.Finished == nil {
		var done, all, bytes int64
		for _, p := range v.Partitions {
			done, all, bytes = done+p.At-p.From, all+p.To-p.From, bytes+p.IdenticalBytes
			if p.Quota != "" {
				throttled(p.Quota)
			}
		}
		line := fmt.Sprintf("%s: %d of %d offsets compared", v.MirrorName, done, all)
		if v.StandbyClusterID == "" {
			line += fmt.Sprintf(", %.1f MB the same", float64(bytes)/1e6)
		}
		if line != last && all > 0 {
			show(line, done, all)
			last = line
		}
		if !backoff.Sleep(ctx, pollEvery) {
			return v, fmt.Errorf("stopped waiting, but the verification continues: %w", context.Cause(ctx))
		}
		var err error
		if v, err = c.Verification(ctx, link, v.MirrorName); err != nil {
			return v, err
		}
	}
	return v, nil
}

func (a *app) printVerification(v api.Verification, sides verifiedSides) error {
	var rows []verifyRow
	var compared int64
	for _, p := range v.Partitions {
		rows = append(rows, verifyRow{p.PartitionID, p.From, p.To, p.Verdict, p.IdenticalBatches, p.IdenticalBytes, p.RecordsExplained,
			p.Differences, p.SHA256, p.Uncompared, p.RecordsCompared})
		compared += p.RecordsCompared
	}
	if err := printRows(a, rows); err != nil {
		return err
	}
	if a.format == "human" && sides != mirrorSides {
		fmt.Fprintf(a.out, "Records compared: %d. A copy on a Kafka has other batches, so none count as identical.\n", compared)
	}
	if a.format == "human" {
		title, part := strings.ToUpper(sides.topic[:1])+sides.topic[1:], ""
		if isCopy(v.Verdict) && coversAPart(v) && sides == mirrorSides {
			part = ", but only a part of the source's records"
		}
		if err := a.say("\n%s \"%s\" is %s: %s%s.", title, v.MirrorName, v.Verdict, sides.verdict(v.Verdict), part); err != nil {
			return err
		}
		for _, p := range v.Partitions {
			for _, line := range sides.uncomparedLines(p) {
				if err := a.say("Partition %d: %s.", p.PartitionID, line); err != nil {
					return err
				}
			}
			for _, d := range p.FirstDifferences {
				if err := a.say("Partition %d, offset %d: %s.", p.PartitionID, d.Offset, clean(d.Why)); err != nil {
					return err
				}
			}
			if p.ErrorMessage != "" {
				if err := a.say("Partition %d: %s.", p.PartitionID, clean(p.ErrorMessage)); err != nil {
					return err
				}
			}
		}
	}
	if !isCopy(v.Verdict) {
		return fmt.Errorf("%s %q is %s", sides.topic, v.MirrorName, v.Verdict)
	}
	return nil
}

// uncomparedLines names the offsets of a partition that only one side has.
func (s verifiedSides) uncomparedLines(p api.VerificationPartition) (lines []string) {
	if p.MirrorStart != nil && *p.MirrorStart < p.From {
		lines = append(lines, fmt.Sprintf("the %s starts at offset %d. Records below offset %d were not compared, because the %s "+
			"has deleted them", s.topic, *p.MirrorStart, p.From, s.other))
	}
	for _, r := range p.Uncompared {
		switch {
		case r.Side == "source" && s == pushSides:
			lines = append(lines, fmt.Sprintf("the target also has the offsets %d to %d, which were not compared", r.From, r.To-1))
		case r.Side == "source":
			lines = append(lines, fmt.Sprintf("the %s lacks the %s's offsets %d to %d", s.topic, s.other, r.From, r.To-1))
		case r.From >= p.To:
			lines = append(lines, fmt.Sprintf("the %s lacks the %s's offsets %d to %d", s.other, s.topic, r.From, r.To-1))
		}
	}
	return lines
}

var verdictWords = map[string]string{
	"IDENTICAL":  "it has the same bytes at the same offsets as its source",
	"EQUIVALENT": "it has the same data as its source, except records that compaction correctly removed",
	"INCOMPLETE": "some data could not be compared",
	"DIFFERENT":  "it is not a copy of its source",
}

func (a *app) checkReport() *cobra.Command {
	var key string
	cmd := &cobra.Command{
		Use: "check-report <file>", Short: "Check the signature of the report of a verification or rehearsal, and print it", Args: exactArgs("<file>"),
		Long: "Check the signature of a report and print the report. This command works offline.\n" +
			"To confirm which cluster signed it, compare the key with the output of 'hawser cluster describe' there, or pass it with --key.",
	}
	cmd.Flags().StringVar(&key, "key", "", "fail if the report was not signed with the key of this `id`")
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		signed, err := textfile.Read(args[0])
		if err != nil {
			return fmt.Errorf("read the report: %w", err)
		}
		text, id, err := api.CheckReport(strings.TrimSpace(string(signed)))
		if err != nil {
			return fmt.Errorf("check %s: %w", args[0], err)
		}
		if cmp.Or(key, id) != id {
			return fmt.Errorf("check %s: it was signed with key %s, not %s", args[0], id, key)
		}
		var pretty any
		if err := json.Unmarshal(text, &pretty); err != nil {
			return fmt.Errorf("check %s: the signed content is not JSON: %w", args[0], err)
		}
		fmt.Fprintf(a.err, "The signature is valid. Key: %s\n", id)
		if a.format != "human" {
			return a.printData(pretty)
		}
		shown, err := json.MarshalIndent(pretty, "", "  ")
		if err != nil {
			return err
		}
		return a.say("%s", shown)
	}
	return cmd
}
