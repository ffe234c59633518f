//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
)

// windowConfigs are those of a link with a recovery window that syncs the groups with a prefix, and notices changes quickly.
func windowConfigs(groups string) map[string]string {
	return map[string]string{"recovery.window.ms": "3600000", "recovery.checkpoint.interval.ms": "100", "topic.config.sync.ms": "200",
		"consumer.offset.sync.enable": "true", "consumer.offset.sync.ms": "500",
		"consumer.offset.group.filters": `{"groupFilters":[{"name":"` + groups + `","patternType":"PREFIXED","filterType":"INCLUDE"}]}`}
}

// eagerCleaner makes a hawser delete and compact as soon as it may.
var eagerCleaner = []string{"--set", "log.retention.check.interval.ms=100", "--set", "log.cleaner.backoff.ms=50"}

// waitSays repeats a command until its output has a text.
func (h *Hawser) waitSays(command, text string) {
	h.t.Helper()
	eventually.Within(h.t, 2*time.Minute, command+" says "+text, func() (bool, string) {
		out, _ := h.CLI(strings.Fields(command)...)
		return saysText(out, text), out
	})
}

// checkpointed returns a time at which a failover of all topics would give their present state.
func (h *Hawser) checkpointed(link string) (asOf string) {
	h.t.Helper()
	eventually.Within(h.t, 2*time.Minute, "a checkpoint has the present state", func() (bool, string) {
		asOf = time.Now().UTC().Format(time.RFC3339Nano)
		out, code := h.CLI("mirror", "failover", "--pattern", ".*", "--link", link, "--dry-run", "--as-of", asOf)
		return code == 0 && !strings.Contains(out, "would go"), out
	})
	return asOf
}

func allKeys(topic, value string, keys int) (records []*kgo.Record) {
	for n := range keys {
		r := &kgo.Record{Topic: topic, Key: fmt.Appendf(nil, "key-%d", n)}
		if value != "" {
			r.Value = []byte(value)
		}
		records = append(records, r)
	}
	return records
}

// overwrite deletes all keys of a compacted topic, and writes on until its first segments can be compacted.
func overwrite(t *testing.T, client *kgo.Client, topic string) {
	t.Helper()
	for _, value := range []string{"", "", ""} {
		produce(t, client, allKeys(topic, value, 20)...)
		backoff.Sleep(testContext(t), 150*time.Millisecond) // longer than segment.ms
	}
}

var compactedAtOnce = map[string]string{"cleanup.policy": "compact", "segment.ms": "100", "min.cleanable.dirty.ratio": "0.01",
	"max.compaction.lag.ms": "100"}

// Five mistakes on the source, each on its own topic. A failover as of a time before them gives the records and offsets of then.
func TestPointInTime_UndoesMistakesOnTheSource(t *testing.T) {
	t.Parallel()
	name := again("undo")
	w := newPairTo(t, SharedKafka(t), windowConfigs(name), eagerCleaner...)
	admin, group, saved := kadm.NewClient(w.source), name+"-group", map[string]string{}
	trimmed, expired, compacted, deleted, bad := name+"-trimmed", name+"-expired", name+"-compacted", name+"-deleted", name+"-bad"
	for _, topic := range []string{trimmed, expired, compacted, deleted, bad} {
		CreateTopic(t, w.source, topic, 1, 1, map[string]map[string]string{compacted: compactedAtOnce}[topic])
		produce(t, w.source, allKeys(topic, "good", 20)...)
		w.h.CreateMirror("east", topic)
		w.level(topic, 1)
		saved[topic] = seen(visible(t, w.h.Kafka, topic, 0))
	}
	commit(t, w.source, group, bad, 7)
	waitCommitted(t, w.mirror, group, bad, 7)
	asOf := w.h.checkpointed("east")

	var all kadm.Offsets
	all.AddOffset(trimmed, 0, 20, -1)
	_, err := admin.DeleteRecords(testContext(t), all)
	fatal(t, err)
	alterTopic(t, w.source, expired, "retention.ms", "1")
	overwrite(t, w.source, compacted)
	_, err = admin.DeleteTopic(testContext(t), deleted)
	fatal(t, err)
	produce(t, w.source, allKeys(bad, "bad", 10)...)
	commit(t, w.source, group, bad, 25)
	commit(t, w.source, group+"-later", bad, 3)
	waitCommitted(t, w.mirror, group, bad, 25)
	waitCommitted(t, w.mirror, group+"-later", bad, 3)
	eventually.Within(t, time.Minute, "the mirror topic has the short retention", func() (bool, any) {
		found, err := kadm.NewClient(w.mirror).DescribeTopicConfigs(testContext(t), expired)
		return err == nil && slices.ContainsFunc(found[0].Configs, func(c kadm.Config) bool { return c.Key == "retention.ms" && c.MaybeValue() == "1" }), found
	})
	eventually.Within(t, time.Minute, "the window costs space", func() (bool, float64) {
		bytes, _ := w.h.Metric("hawser_mirror_recovery_window_bytes", `topic="`+trimmed+`"`)
		return bytes > 0, bytes
	})
	waitEnd(t, w.mirror, compacted, 80)
	w.restart()

	failover := "mirror failover --pattern .* --link east --as-of "
	w.h.says(1, failover+"2h", "can go back only to")
	w.h.waitSays(failover+asOf+" --dry-run", "would go from offset 25 to offset 7")
	// A first guess that is too late can be undone.
	w.h.says(0, "mirror failover --wait --as-of 1ms "+bad)
	w.h.says(1, "mirror failover --as-of "+asOf+" "+bad, "stopped in another state")
	w.h.says(0, "mirror failback --no-lock --discard-writes --accept-difference --wait "+bad)
	w.level(bad, 1)
	w.h.says(0, failover+asOf+" --wait", "offsets 20 to 29 go to a quarantine topic", "Their records are in topic hawser.cut."+bad)
	for topic, want := range saved {
		produce(t, w.mirror, allKeys(topic, "after", 1)...)
		if got := visible(t, w.h.Kafka, topic, 0); topic != compacted { // that is compacted again now
			sameText(t, want, seen(got[:len(got)-1]))
		} else if values := valuesOf(got); len(values) < 20 || slices.Contains(values, "") {
			t.Errorf("the compacted topic has %q", values)
		}
	}
	if got, later := committed(t, w.mirror, group, bad), committed(t, w.mirror, group+"-later", bad); got != 7 || later >= 0 {
		t.Errorf("the groups are at %d and %d, want 7 and nowhere", got, later)
	}
	sameText(t, seen(visible(t, w.k.Bootstrap(), bad, 0)[20:]), seen(visible(t, w.h.Kafka, quarantineOf(t, w.h, bad)[0], 0)))

	w.h.waitSays("mirror failback --no-lock --dry-run "+bad, "would undo its recovery")
	w.h.says(1, "mirror failback --no-lock "+trimmed, "would undo its recovery", "--recreate")
	w.h.says(0, "mirror failback --no-lock --dry-run --accept-difference "+trimmed)
	w.h.says(0, "mirror failback --no-lock --recreate --force --wait "+trimmed)
	sameText(t, saved[trimmed], seen(visible(t, w.k.Bootstrap(), trimmed, 0)[:20]))
}

// After the window, a mirror topic deletes what its source has. --at-offset works without one.
func TestPointInTime_WindowEndsAndOffsetsCanBeChosen(t *testing.T) {
	t.Parallel()
	topic := again("window-ends")
	configs := windowConfigs(topic)
	configs["recovery.window.ms"] = "1000"
	w := newPairTo(t, SharedKafka(t), configs, eagerCleaner...)
	CreateTopic(t, w.source, topic, 1, 1, nil)
	for n := range 3 {
		produce(t, w.source, texts(topic, "value", n, n+1)...)
	}
	w.h.CreateMirror("east", topic)
	w.level(topic, 1)
	var first kadm.Offsets
	first.AddOffset(topic, 0, 1, -1)
	_, err := kadm.NewClient(w.source).DeleteRecords(testContext(t), first)
	fatal(t, err)
	alterTopic(t, w.source, topic, "retention.ms", "86400000")
	eventually.Within(t, time.Minute, "the mirror topic follows", func() (bool, int64) {
		start, _ := Ends(t, w.mirror, topic, 0)
		return start == 1 && configOf(t, kadm.NewClient(w.mirror), topic, "retention.ms") == "86400000", start
	})

	w.h.says(1, "link update east --config transaction.sync.enable=true", "recovery.window.ms of at least")
	w.h.says(0, "link update east --config recovery.window.ms=0")
	w.h.says(1, "mirror failover --as-of 1s "+topic, "has no recovery.window.ms")
	w.h.says(1, "mirror failover --at-offset 0=0 "+topic, "deleted or compacted")
	w.h.says(0, "mirror failover --wait --at-offset 0=2 --discard-tail "+topic, "offsets 2 to 2 are discarded")
	if start, end := Ends(t, w.mirror, topic, 0); start != 1 || end != 103 { // the gap covers the discarded offset, and 100 more
		t.Errorf("the topic has the offsets from %d to %d, want 1 to 103", start, end)
	}
	eventually.Within(t, time.Minute, "the checkpoints are deleted", func() (bool, string) {
		listed, err := kadm.NewClient(Client(t, w.h.Kafka)).ListTopicsWithInternal(testContext(t))
		names := strings.Join(listed.Names(), " ")
		return err == nil && !strings.Contains(names, "hawser"), names
	})
}

func TestRunbook_RecoverFromAMistake(t *testing.T) {
	t.Parallel()
	a, b := StartHawser(t), StartHawser(t)
	source, file := Client(t, a.Kafka), filepath.Join(t.TempDir(), "time")
	CreateTopic(t, source, "orders", 1, 1, nil)
	produce(t, source, texts("orders", "good", 0, 5)...)
	// The time is found while the procedure runs, so each of its shells reads it from a file.
	fatal(t, os.WriteFile(file, nil, 0o600))
	b.says(0, "link create prod --config recovery.window.ms=86400000 --sync-groups * --source-bootstrap-server "+a.Kafka)
	b.says(0, "mirror create orders --link prod --wait")
	walkPage(t, "recovery.md", "Recover from a mistake", runbookVariables(a.Kafka, b, "BASH_ENV="+file), map[string]func(){
		"Stop the applications on Kafka": func() {},
		"Find a time before the mistake": func() {
			fatal(t, os.WriteFile(file, []byte("TIME="+b.checkpointed("prod")), 0o600))
			walkPage(t, "protect.md", "Rehearse a failover", []string{"B=" + b.Kafka, "CLONE=127.0.0.1:0", "LENGTH=1ms"}, nil)
			produce(t, source, texts("orders", "bad", 0, 5)...)
			WaitCaughtUp(t, source, Client(t, b.Kafka), "orders", 1, time.Minute)
		},
		"Start the applications on hawser": func() { produce(t, Client(t, b.Kafka), texts("orders", "good", 5, 6)...) },
	})
	if got, want := valuesOf(visible(t, b.Kafka, "orders", 0)), valuesOf(texts("orders", "good", 0, 6)); !slices.Equal(got, want) {
		t.Errorf("the topic has %v, want %v", got, want)
	}
	b.says(0, "mirror failback orders --discard-writes --accept-difference --wait")
	WaitCaughtUp(t, source, Client(t, b.Kafka), "orders", 1, time.Minute)
	SameAll(t, source, Client(t, b.Kafka), "orders", 1)
}
