//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/hawserio/hawser/rest/api"
)

var backupName = regexp.MustCompile(`\d{8}T\d{6}\.\d{3}Z`)

func (l *life) backups(folder string) string {
	return fmt.Sprintf("--backups s3://hawser/%s%s?endpoint=%s", l.name, folder, l.s3.URL)
}

// backUp returns the name of a new backup, which is the only one in its folder.
func (l *life) backUp(folder string) (name string) {
	l.insist("backup create %s %s --keep 1", l.backups(folder), strings.Join(l.storage, " "))
	l.until("list the backups", func() bool {
		listed, _ := l.try("backup list %s", l.backups(folder))
		name = backupName.FindString(listed)
		return name != ""
	})
	return name
}

// restore loses hawser, and starts it from a backup.
func (l *life) restore(folder, name string) {
	l.endResidents() // as the manual says
	flags := l.backups(folder) + " " + strings.Join(l.storage, " ")
	if len(l.h.others) > 0 {
		l.h.Stop()
		flags += " --in-place --force"
	} else {
		l.h.Kill()
		fatal(l.t, os.RemoveAll(l.h.data()))
	}
	l.try("backup restore %s %s --dry-run", name, flags)
	l.insist("backup restore %s %s", name, flags)
	l.h.Start()
	l.try("backup delete %s %s", name, l.backups(folder))
}

// restoreBackup loses hawser after a backup. Only Kafka gets records in between, so none may be missing.
func (l *life) restoreBackup() {
	// A restored hawser takes the ACLs that it has added since the backup for those of the operator, and says so.
	l.until("the fences are settled", func() bool {
		fences, err := l.rest.Fences(l.t.Context(), "dr")
		return l.trip.cut || err == nil && !slices.ContainsFunc(fences, func(f api.Fence) bool { return f.State != api.Fenced })
	})
	name := l.backUp("new")
	if l.live == l.home {
		l.write()
	}
	l.restore("new", name)
	l.insist("cluster confirm-restore")
	l.insist("cluster keep-restored 0")
}

// restoreOldBackup brings back the topics, fences and failbacks of an outage that has ended. None of them may touch Kafka.
func (l *life) restoreOldBackup() {
	l.note("an old backup is restored")
	saved := l.quarantined()
	l.ledger.each(func(e *entry) { e.history, e.gone = false, e.gone || len(saved[e.id]) > 0 })
	l.restore("old", l.backup)
	l.backup = ""
	l.insist("link update dr --config link.properties")
	l.write()
	l.insist("cluster confirm-restore --discard")
	l.insist("cluster keep-restored 0")
	before := l.snapshot(l.home, l.topics()...).content(true)
	l.until("mirror again", l.mirrorRestored)
	l.checkKafkaIsClean()
	if now := l.snapshot(l.home, l.topics()...).content(true); !slices.Equal(now, before) {
		l.t.Fatalf("the restored hawser has changed the records of Kafka from %v to %v", before, now)
	}
	l.checkRecords()
}

// mirrorRestored repairs what the backup has of each topic, and reports whether all have caught up.
func (l *life) mirrorRestored() bool {
	mirrors, err := l.rest.Mirrors(l.t.Context(), "dr", "")
	if err != nil {
		return false
	}
	for _, topic := range l.topics() {
		i := slices.IndexFunc(mirrors, func(m api.Mirror) bool { return m.SourceTopicName == topic })
		replaced := i >= 0 && mirrors[i].MirrorStatus == "FAILED"
		if i < 0 || mirrors[i].MirrorStatus == "STOPPED" {
			out, ok := l.try("mirror failback %s --link dr --discard-writes --wait", l.here(topic))
			replaced = !ok && strings.Contains(out, "--recreate")
		}
		if replaced { // a failback has created the topic on Kafka again
			l.insist("topic delete --force %s", l.here(topic))
			l.create("mirror create %s --source-topic %s --link dr", l.here(topic), topic)
		}
	}
	return l.allAre("ACTIVE") && len(l.lacking(l.due())) == 0
}
