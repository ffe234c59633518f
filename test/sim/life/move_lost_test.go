package life

import "strings"

// replaceHawser loses hawser with all its data, and starts a new one.
func (w *world) replaceHawser() {
	if w.hawser.process != nil {
		w.do("stop")
	}
	fresh := newMachine(w)
	w.watch(func() { w.hawser.dir, w.hawser.memory, w.hawser.store = fresh.dir, fresh.memory, fresh.store })
	w.hawser.start()
}

// wayBackCommand is that of docs/move-back.md, without its topics.
const wayBackCommand = "hawser link create back --source-bootstrap-server TARGET --config-file testdata/target.properties --target-bootstrap-server KAFKA " +
	"--target-config-file testdata/admin.properties --config acl.sync.enable=false --config quota.sync.enable=false " +
	"--config check.acknowledged=ACLS_NOT_SYNCED --yes --auto-mirror "

func lostVerbs(w *world) {
	w.act("new-hawser", func([]string) { w.replaceHawser() })
	var restore func()
	var dir string
	w.act("other-hawser", func([]string) { // the first one is off meanwhile
		w.do("stop")
		restore, dir = w.hawser.copyDisk(), w.hawser.dir
		w.replaceHawser()
	})
	w.act("first-hawser", func([]string) {
		w.do("stop")
		restore()
		w.hawser.dir = dir
		w.hawser.start()
	})
	w.verbs["move-back"] = func(args []string) (string, error) { return w.command(strings.Fields(wayBackCommand + args[0])[1:]) }
	returnVerbs(w)
	lateMetadataVerbs(w)
	restVerbs(w)
}
