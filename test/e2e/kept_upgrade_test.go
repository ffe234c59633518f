//go:build e2e

package e2e

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// keptRelease is the last release that lets configs wait, and that holds records back without a choice.
const keptRelease = "86c49bd7"

// halfRepaired records need about a thousand batches, so that a test can interrupt their repair.
const halfRepaired = 3000

const (
	quickCleaner = "log.retention.check.interval.ms=200"
	configWaits  = "waits for the window"
)

// keptData is a protecting link that has the last copy of something in each of these topics:
//
//	gone    was deleted, and is set aside with the offset of a group
//	keys    was deleted and created again. A repair has held back the old value of one key
//	half    was deleted, and its repair was interrupted
//	short   has got a retention that has deleted its records. That config waits
//	table   has become compacted. That config waits
type keptData struct {
	t         *testing.T
	old       string
	h, source *Hawser
}

// TestLives_UpgradeWithKeptData lets that release keep data in each way. This version must give all of it back.
func TestLives_UpgradeWithKeptData(t *testing.T) {
	tier.Nightly(t, "builds a released version")
	t.Parallel()
	old := releasedBinary(t, keptRelease)
	h := newHawser(t, nil, "--set", quickCleaner)
	h.wrap = runsInstead(old)
	h.Start()
	k := keepData(t, old, h)
	k.interruptRepair()
	h.wrap = nil
	h.Start()
	k.checkKept()
	k.giveBack()
}

func (k *keptData) released(command string) *exec.Cmd {
	return exec.CommandContext(testContext(k.t), k.old, strings.Fields(command+" --url "+k.h.HTTP)...)
}

func (k *keptData) releasedSays(command string, texts ...string) {
	k.t.Helper()
	eventually.Within(k.t, pushPatience, fmt.Sprintf("%s says %q", command, texts), func() (bool, string) {
		out, _ := k.released(command).CombinedOutput()
		return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(string(out), text) }), string(out)
	})
}

func (k *keptData) values(h *Hawser, topic string) string {
	return fmt.Sprint(valuesOf(visible(k.t, h.Kafka, topic, 0)))
}

func halfValue(n int) string { return fmt.Sprintf("%01000d", n) }

func keepData(t *testing.T, old string, h *Hawser) *keptData {
	k := &keptData{t: t, old: old, h: h, source: StartHawser(t, "--set", quickCleaner)}
	there := Client(t, k.source.Kafka, kgo.ProducerBatchMaxBytes(4000), kgo.ProducerBatchCompression(kgo.NoCompression()))
	used := []string{"gone", "keys", "half", "short", "table"}
	for _, topic := range append(strings.Fields("a b c d e"), used...) { // with the idle ones, there is no mass deletion
		CreateTopic(t, there, topic, 1, 1, map[string]string{"retention.ms": "-1", "max.message.bytes": "4096"})
	}
	records := slices.Concat(texts("gone", "gone", 0, 3), keyed("keys", "old", "a", "b"), keyed("table", "row", "a", "b"), texts("short", "short", 0, 2))
	for _, r := range records {
		r.Timestamp = time.Now().Add(-48 * time.Hour)
	}
	for n := range halfRepaired {
		records = append(records, &kgo.Record{Topic: "half", Value: []byte(halfValue(n))})
	}
	produce(t, there, records...)
	commit(t, there, "billing", "gone", 2)
	runProgram(t, k.released("link create prod --protect --source-bootstrap-server "+k.source.Kafka+quickLink))
	here := Client(t, h.Kafka)
	for _, topic := range used {
		WaitCaughtUp(t, there, here, topic, 1, pushPatience)
	}
	waitCommitted(t, here, "billing", "gone", 2)

	k.source.says(0, "topic update short --config retention.ms=3600000")
	k.source.says(0, "topic update table --config cleanup.policy=compact")
	k.source.says(0, "topic delete gone keys half")
	k.releasedSays("topic list", "hawser.cut.gone.", "hawser.cut.keys.", "hawser.cut.half.")
	k.releasedSays("mirror describe short", "retention.ms=3600000", configWaits)
	k.releasedSays("mirror describe table", "cleanup.policy=compact", configWaits)
	CreateTopic(t, there, "keys", 1, 1, map[string]string{"retention.ms": "-1"})
	produce(t, producerFor(t, k.source.Kafka), keyed("keys", "new", "a")...)
	k.releasedSays("link repair prod --topics keys --yes", "held back 1")
	return k
}

// interruptRepair kills the broker and the command when the source has a quarter of the records.
func (k *keptData) interruptRepair() {
	admin := kadm.NewClient(Client(k.t, k.source.Kafka, kgo.MetadataMinAge(10*time.Millisecond)))
	end := func() int64 {
		ends, _ := admin.ListEndOffsets(testContext(k.t), "half") // the topic may not exist yet
		at, _ := ends.Lookup("half", 0)
		return at.Offset
	}
	repair := k.released("link repair prod --topics half --yes")
	fatal(k.t, repair.Start())
	for limit := time.Now().Add(pushPatience); end() < halfRepaired/4 && time.Now().Before(limit); {
		time.Sleep(5 * time.Millisecond)
	}
	k.h.Kill()
	repair.Process.Kill()
	repair.Wait()
	if n := end(); n <= 0 || n >= halfRepaired {
		k.t.Fatalf("the repair has written %d of %d records", n, halfRepaired)
	}
	k.t.Logf("the released version has repaired %d of %d records", end(), halfRepaired)
}

func (k *keptData) checkKept() {
	for _, topic := range []string{"gone", "keys", "half"} {
		k.h.waitSays("topic list", "hawser.cut."+topic+".")
	}
	sameText(k.t, "[short-0 short-1]", k.values(k.h, "short"))
	sameText(k.t, "[row row]", k.values(k.h, "table"))
}

func (k *keptData) giveBack() {
	t, h := k.t, k.h
	admin := kadm.NewClient(Client(t, h.Kafka))
	for topic, config := range map[string][2]string{"short": {"retention.ms", "3600000"}, "table": {"cleanup.policy", "compact"}} {
		eventually.Within(t, pushPatience, topic+" has the config that has waited", func() (bool, string) {
			mirror, _ := h.CLI("mirror", "describe", topic)
			value := configOf(t, admin, topic, config[0])
			return !strings.Contains(mirror, configWaits) && value == config[1], value + "\n" + mirror
		})
	}
	h.waitSays("link status prod", "held back 1 record of keys")

	h.says(0, "link repair prod --advised --topics half --yes", "held back 0")
	got := visible(t, k.source.Kafka, "half", 0)
	for n, r := range got {
		if string(r.Value) != halfValue(n) {
			t.Fatalf("record %d of half is number %s", n, strings.TrimLeft(string(r.Value), "0"))
		}
	}
	sameText(t, fmt.Sprint(halfRepaired), fmt.Sprint(len(got)))

	h.says(0, "link repair prod --advised --topics gone --yes", "held back 0")
	sameText(t, "[gone-0 gone-1 gone-2]", k.values(k.source, "gone"))
	waitCommitted(t, Client(t, k.source.Kafka), "billing", "gone", 2)

	sameText(t, "[new old]", k.values(k.source, "keys"))
	h.says(0, "link repair prod --view keys", "old")
	h.says(0, "link repair prod --deliver-all keys --yes", "Wrote 1 record")
	sameText(t, "[new old old]", k.values(k.source, "keys"))

	sameText(t, "[]", k.values(k.source, "short"))
	sameText(t, "[short-0 short-1]", k.values(h, "short")) // the cleaner has run many times under the new retention
	h.says(0, "link repair prod --advised --topics short --yes", "held back 0")
	sameText(t, "[short-0 short-1]", k.values(k.source, "short"))
}
