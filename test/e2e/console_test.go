//go:build e2e

package e2e

import (
	"os/exec"
	"strings"
	"testing"
	"time"
)

// atConsole runs the scripts of the console, gives a command to a topic and confirms it. It returns the text of the page before, the
// question, and the text when it contains awaited.
func atConsole(t *testing.T, h *Hawser, command, topic, awaited string) (before, asked, after string) {
	t.Helper()
	cmd := exec.CommandContext(testContext(t), "node", "testdata/console.js", h.HTTP, command, topic, awaited)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", command, topic, err, out)
	}
	before, rest, _ := strings.Cut(string(out), "\nASKED ")
	asked, after, _ = strings.Cut(rest, "\nAFTER ")
	return before, asked, after
}

// says expects words in the text of a page.
func says(t *testing.T, when, said string, words ...string) {
	t.Helper()
	for _, word := range words {
		if !strings.Contains(said, word) {
			t.Errorf("%s the console does not say %q: %s", when, word, said)
		}
	}
}

// TestConsole_ShowsMirrorsAndRunsCommands: it shows links and mirrors, and fails a mirror over at a click.
func TestConsole_ShowsMirrorsAndRunsCommands(t *testing.T) {
	t.Parallel()
	src, h := StartHawser(t), StartHawser(t)
	source := byHand(t, src.Kafka)
	for _, topic := range []string{"shown", "other"} {
		CreateTopic(t, source, topic, 2, 1, nil)
	}
	h.CreateLink("east", src.Kafka, nil)
	h.CreateMirror("east", "shown")
	h.CreateMirror("east", "other")
	for _, topic := range []string{"shown", "other"} {
		write(t, source, topic, 0, 7, "v")
		WaitCaughtUp(t, source, Client(t, h.Kafka), topic, 2, time.Minute)
	}
	before, asked, after := atConsole(t, h, "failover", "shown", "1 mirror topic ")
	says(t, "before", before, "BEFORE cluster "+h.Cluster, "east", "from "+src.Cluster, "2 mirror topics", "shown", "other", "active", "p0: ", "p1: ", "lag 0, read up to offset 6", "TopicConfigsSync")
	if strings.Contains(before, "Reverse") || strings.Contains(before, "Restore a topic") {
		t.Errorf("over a link in one direction it offers to reverse a mirror: %s", before)
	}
	says(t, "asking", asked, "Fail over shown?", "Mirroring stops now, and the topic accepts writes.")
	says(t, "after", after, "1 mirror topic ", "writable", "active")
	h.WaitStatus("east", "shown", "STOPPED", time.Minute)
	if m := h.Mirror("east", "other"); m.Status != "ACTIVE" {
		t.Errorf("the other mirror is %s", m.Status)
	}
}

// TestConsole_ReversesAndRestores: over a link in both directions a mirror is reversed at a click, and a topic that was failed over at the
// other cluster is restored, each after it was said what that does.
func TestConsole_ReversesAndRestores(t *testing.T) {
	t.Parallel()
	a, b := StartHawser(t), StartHawser(t)
	source := byHand(t, a.Kafka)
	a.mustCreateLink("both", b.Cluster, map[string]string{"link.mode": "BIDIRECTIONAL", "bootstrap.servers": b.Kafka})
	b.mustCreateLink("both", a.Cluster, map[string]string{"link.mode": "BIDIRECTIONAL", "bootstrap.servers": a.Kafka})
	for _, topic := range []string{"turned", "lost"} {
		CreateTopic(t, source, topic, 1, 1, nil)
		b.CreateMirror("both", topic)
		write(t, source, topic, 0, 5, "v")
		WaitCaughtUp(t, source, Client(t, b.Kafka), topic, 1, time.Minute)
	}

	// A person who is told no asks again; the page's is not that patient.
	b.eventuallyOrder("both", "reverse-and-start-mirror?validate_only=true", "turned")
	before, asked, _ := atConsole(t, b, "reverse-and-start", "turned", "writable")
	says(t, "before", before, "bidirectional with "+a.Cluster, "Reverse and pause", "Restore a topic")
	says(t, "asking", asked, "Reverse turned?", "Nothing is left to copy.", "The source topic becomes read-only now")
	b.WaitStatus("both", "turned", "STOPPED", time.Minute)
	a.WaitStatus("both", "turned", "ACTIVE", time.Minute)

	b.Command("both", "failover", "lost")
	b.WaitStatus("both", "lost", "STOPPED", time.Minute)
	write(t, source, "lost", 0, 3, "only here")
	a.eventuallyOrder("both", "truncate-and-restore?validate_only=true", "lost")
	_, asked, _ = atConsole(t, a, "restore", "lost", "2 mirror topics")
	says(t, "asking", asked, "Restore which topic over both?", "3 records are removed here", "Restore lost?",
		"3 records that only this cluster has are removed here, and kept in the topic hawser.cut.lost.<time>.", "Partition 0: 3, from offset 5 on.", "becomes a read-only mirror topic")
	a.WaitStatus("both", "lost", "ACTIVE", time.Minute)
	if _, end, err := ends(testContext(t), source, "lost", 0); err != nil || end != 5 {
		t.Errorf("after the restore the topic ends at %d, %v", end, err)
	}
}
