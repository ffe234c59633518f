package life

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const printedStandby = `hawser link create prod --protect .*`

// importedCommand imports a MirrorMaker file for some topics, and returns the printed command that matches a pattern.
func importedCommand(w *world, topics, pattern string) string {
	file := filepath.Join(w.t.TempDir(), "mm2.properties")
	w.must(os.WriteFile(file, []byte("clusters=old,new\nold.bootstrap.servers="+w.kafka.Bootstrap()[0]+"\n"+
		"new.bootstrap.servers="+w.target.Load().Bootstrap()[0]+"\nsecurity.protocol=SSL\n"+
		"old->new.enabled=true\ntopics="+topics+"\nsync.group.offsets.enabled=true\n"), 0o600))
	printed := regexp.MustCompile(pattern).FindString(w.do("hawser link import %s --link prod", file))
	return strings.NewReplacer("source.properties", "testdata/admin.properties", "target.properties", "testdata/target.properties").Replace(printed)
}

func TestTheImportPrintsAStandbyAndAMoveThatWork(t *testing.T) {
	t.Parallel()
	for command, status := range map[string][]string{
		printedStandby:                        {"PROTECTED. ", "stands by with 1 topic"},
		`hawser link create prod --source-.*`: {"0 of 1 topic", "Can move now: orders."},
	} {
		simulate(t, 0, func(w *world) {
			w.script("target start", "kafka create orders 1", "kafka create other 1", "kafka write orders a=1 b=2", "kafka consume orders billing 1")
			w.script(importedCommand(w, "ord.*", command)+" --yes", "pass 40s", "target equals orders")
			w.shows("target offset orders billing", "1")
			w.shows("hawser link status prod", status...)
		})
	}
}

// The printed command leaves out MirrorMaker's copies. For other topics of the second Kafka, a refusal advises a flag, which must fit that command.
func TestThePrintedStandbyLeavesOutTheCopiesOfMirrorMaker(t *testing.T) {
	t.Parallel()
	simulate(t, 0, func(w *world) {
		w.script("target start", "kafka create orders 1", "kafka create other 1", "kafka write orders a=1", "target create old.orders 1",
			"target create own.orders 1")
		command := importedCommand(w, ".*orders", printedStandby) + " --yes"
		refusal, _ := w.try("%s", command)
		advised := regexp.MustCompile(`--auto-mirror '(.*?)'`).FindStringSubmatch(refusal)
		if advised == nil || strings.Contains(refusal, "old.orders") {
			w.t.Fatalf("the command advises no flag, or one for MirrorMaker's copy:\n%s", refusal)
		}
		w.script(command+" --auto-mirror "+advised[1], "pass 40s", "target equals orders")
		w.shows("hawser link status prod", "PROTECTED. ", "stands by with 1 topic,")
	})
}
