//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/eventually"
)

var (
	// tutorialStep is a command with its output, or something that the reader does to Kafka.
	tutorialStep = regexp.MustCompile("(?m)^\\$ (.+)\n((?:[^$`\n].*\n|\n)*)|\\*\\*(Stop Kafka|Start Kafka again)\\*\\*")
	// tutorialFacts are the parts of an output that must stay. Times and warnings depend on the speed of the machine. The lag is a fact,
	// because the gap begins at the last end of the source that hawser has seen.
	tutorialFacts = regexp.MustCompile(`\b(PROTECTED|PAUSED|SOURCE DOWN|FAILED OVER|billing)\b|(?m)^Next: .+|\| 1 {20}`)
	// tutorialPlan is a line that says what a command does. Warnings have a colon after their first word.
	tutorialPlan = regexp.MustCompile(`(?m)^  [A-Z][a-z]* .+`)
	// tutorialMeasured are times, estimates, and the offsets after the gap, whose size depends on how fast the first records came.
	tutorialMeasured = regexp.MustCompile(`[\d-]{10} [\d:]{8} UTC|about [\d.]+ s|[\d.]+ KiB|(?m)^0:\d{3,}`)
	tutorialNoise    = regexp.MustCompile(`SLF4J: .*\n`)                // the tests run Kafka's tools without a logger
	tutorialAlarm    = regexp.MustCompile(`^(SOURCE DOWN|FAILED OVER)`) // the status exits 1 in these states
	tutorialLooks    = regexp.MustCompile(`^hawser \w+ (list|describe|status)`)
)

// TestTutorial follows docs/tutorial.md with two Apache Kafkas. With HAWSER_UPDATE=1, it writes the outputs into the page.
func TestTutorial(t *testing.T) {
	t.Parallel()
	const path = "../../docs/tutorial.md"
	page, err := os.ReadFile(path)
	fatal(t, err)
	// The reader's Kafkas have the defaults of these configs, which the tests usually change.
	defaults := []string{"auto.create.topics.enable=true", "group.initial.rebalance.delay.ms=3000", "message.max.bytes=1048588"}
	options := KafkaOptions{Brokers: 1, Properties: defaults}
	k, standby, h, s := NewKafka(t, options), NewKafka(t, options), StartHawser(t), newShell(t)
	toTest := strings.NewReplacer("localhost:9092", k.Bootstrap(), "localhost:9192", standby.Bootstrap())
	toPage := strings.NewReplacer(k.Bootstrap(), "localhost:9092", standby.Bootstrap(), "localhost:9192", h.Kafka, "localhost:9292")
	s.addKafkaTool("kafka-topics.sh", "org.apache.kafka.tools.TopicCommand")
	s.env = append(s.env, "HAWSER_REST_URL="+h.HTTP)
	run := func(command string) (string, error) {
		ctx, cancel := context.WithTimeout(testContext(t), 3*time.Minute)
		defer cancel()
		cmd := exec.CommandContext(ctx, "bash", "-o", "pipefail", "-c", toTest.Replace(command))
		cmd.Dir, cmd.Env = s.dir, s.env
		out, err := cmd.CombinedOutput()
		return toPage.Replace(tutorialNoise.ReplaceAllString(string(out), "")), err
	}
	update := os.Getenv("HAWSER_UPDATE") != ""
	written := tutorialStep.ReplaceAllStringFunc(string(page), func(step string) string {
		parts := tutorialStep.FindStringSubmatch(step)
		command, want := parts[1], parts[2]
		switch parts[3] {
		case "Stop Kafka":
			k.Stop(t, 1)
			return step
		case "Start Kafka again":
			k.Start(t, 1)
			return step
		}
		eventually.Within(t, 2*time.Minute, command, func() (bool, string) {
			got, err := run(command)
			step = fmt.Sprintf("$ %s\n%s", command, got)
			same := (err == nil || tutorialAlarm.MatchString(want) && tutorialLooks.MatchString(command)) && (update || sameInTutorial(command, got, want))
			for _, fact := range tutorialFacts.FindAllString(want, -1) {
				same = same && strings.Contains(got, fact)
			}
			if !same && !tutorialLooks.MatchString(command) { // a reader is slower than the link, so only looks are repeated
				t.Fatalf("%s%v. The page has:\n%s", step, err, want)
			}
			return same, got
		})
		t.Log(step)
		return step
	})
	if update {
		fatal(t, os.WriteFile(path, []byte(written), 0o644))
	}
}

// sameInTutorial compares records and plans in full, so that the page can neither lack a line nor keep an old one.
func sameInTutorial(command, got, want string) bool {
	got, want = tutorialMeasured.ReplaceAllString(got, "…"), tutorialMeasured.ReplaceAllString(want, "…")
	if strings.HasPrefix(command, "hawser consume") {
		return got == want
	}
	return slices.Equal(tutorialPlan.FindAllString(got, -1), tutorialPlan.FindAllString(want, -1))
}
