package life

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestTheImportPrintsAStandbyAndAMoveThatWork(t *testing.T) {
	t.Parallel()
	for command, status := range map[string][]string{
		`hawser link create prod --protect .*`: {"PROTECTED. ", "stands by with 1 topic"},
		`hawser link create prod --source-.*`:  {"0 of 1 topic", "Can move now: orders."},
	} {
		simulate(t, 0, func(w *world) {
			w.script("target start", "kafka create orders 1", "kafka create other 1", "kafka write orders a=1 b=2", "kafka consume orders billing 1")
			file := filepath.Join(w.t.TempDir(), "mm2.properties")
			w.must(os.WriteFile(file, []byte("clusters=old,new\nold.bootstrap.servers="+w.kafka.Bootstrap()[0]+"\n"+
				"new.bootstrap.servers="+w.target.Load().Bootstrap()[0]+"\nsecurity.protocol=SSL\n"+
				"old->new.enabled=true\ntopics=ord.*\nsync.group.offsets.enabled=true\n"), 0o600))
			printed := regexp.MustCompile(command).FindString(w.do("hawser link import %s --link prod", file))
			logins := strings.NewReplacer("source.properties", "testdata/admin.properties", "target.properties", "testdata/target.properties")
			w.script(logins.Replace(printed)+" --yes", "pass 40s", "target equals orders")
			w.shows("target offset orders billing", "1")
			w.shows("hawser link status prod", status...)
		})
	}
}
