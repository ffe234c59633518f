//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/rest/api"
)

// timedWave is a large topic, and a small one with several partitions. The group sums reads the large one.
type timedWave struct {
	m     *realMove
	large *bulkTopic
	small string
}

// Two equal waves move, get 1,000 records on the target, and return: one by a second move, and one by the failback command. Each time begins with
// the last of those records, so both include the quiet time, and ends when the source has accepted a write. HAWSER_BACK_MB is the history of each.
func TestMove_TimeOfAReturn(t *testing.T) {
	t.Parallel()
	m := newMove(t, moveSize{brokers: 1, hawsers: 1, pause: time.Second / 10})
	m.startKafkas(KafkaOptions{})
	m.admitHawser()
	allowOn(t, m.new.root, kadm.NewACLs().Topics("*").Groups("*").TransactionalIDs("*"), "mover", kadm.OpDescribe)
	m.admitWayBack()
	m.admitApplications()
	megabytes := tier.Size("HAWSER_BACK_MB", 20, 1000)
	manual, automatic := m.createWave("sums-manual", megabytes), m.createWave("sums-automatic", megabytes)
	m.startHawser()
	m.createLink()
	admin, all := m.loginFile("returner", ""), manual.topics()+" "+automatic.topics()
	m.awaitMovable("move", all)
	m.must("hawser mirror promote " + all + " --link move --wait")
	m.must("hawser link fence move " + all + " --wait --admin-config " + admin)

	byHand := manual.timeReturn(func() { manual.returnByHand(admin) }, func() {})
	m.must("hawser link delete back")
	var untilCopied time.Duration
	var opened time.Time
	byCommand := automatic.timeReturn(func() {
		m.must("hawser mirror failback " + automatic.topics() + " --link move --wait --admin-config " + admin)
		opened = time.Now()
	}, func() {
		untilCopied = automatic.timeNewRecord(opened)
	})
	t.Logf("RESULT: the target has a new record of the large topic %.1f s after the source has opened", untilCopied.Seconds())
	if untilCopied > 10*time.Second {
		tier.TooSlow(t, "the target has got a new record after %v, want at most 10 s", untilCopied)
	}
	percent := 100 * byCommand.Seconds() / byHand.Seconds()
	t.Logf("RESULT: with %d MB of history, the source opens after %.1f s by the command, and after %.1f s by hand: %.0f %%", megabytes,
		byCommand.Seconds(), byHand.Seconds(), percent)

	m.expectLocked(m.new, strings.Fields(automatic.topics()))
	m.awaitMovable("move", automatic.topics())
	m.must("hawser mirror promote " + automatic.topics() + " --link move --wait")
	automatic.expectEqualSmall()
}

func (m *realMove) createWave(name string, megabytes int) timedWave {
	w := timedWave{m: m, large: &bulkTopic{m: m, name: name}, small: name + "-small"}
	CreateTopic(m.t, m.old.root, name, 1, 1, nil)
	CreateTopic(m.t, m.old.root, w.small, movePartitions, 1, nil)
	w.large.write(m.old, megabytes)
	w.writeSmall(m.client(m.old.logins, "sums"), "before")
	commit(m.t, m.old.root, "sums", name, w.large.records)
	return w
}

func (m *realMove) awaitMovable(link, topics string) {
	m.followLink(link, topics+" can move", func(s api.LinkStatus) bool { return len(missingIn(s.Migration.CanMove, strings.Fields(topics))) == 0 })
}

func (w timedWave) topics() string { return w.large.name + " " + w.small }

func (w timedWave) writeSmall(client *kgo.Client, value string) {
	var records []*kgo.Record
	for p := range int32(movePartitions) {
		records = append(records, &kgo.Record{Topic: w.small, Partition: p, Value: []byte(value)})
	}
	produce(w.m.t, client, records...)
}

func (w timedWave) expectEqualSmall() {
	w.m.same(w.small, recordLines(w.m.old.records(w.m.t, w.small), true), recordLines(w.m.new.records(w.m.t, w.small), true))
}

// timeReturn calls whenOpen before its own checks, which read the whole history.
func (w timedWave) timeReturn(procedure, whenOpen func()) time.Duration {
	m := w.m
	const newRecords = 1000
	onSource := m.client(m.old.logins, "sums")
	fatal(m.t, onSource.Ping(testContext(m.t)))
	w.writeSmall(m.client(m.new.logins, "sums"), "moved")
	position := w.large.records + newRecords/2
	commit(m.t, m.new.root, "sums", w.large.name, position)
	w.large.write(m.new, newRecords/bulkPerMB)

	began := time.Now()
	procedure()
	w.writeSmall(onSource, "returned")
	took := time.Since(began)
	whenOpen()

	w.large.expect(m.old)
	waitCommitted(m.t, m.old.root, "sums", w.large.name, position)
	if got := len(m.old.records(m.t, w.small)); got != 3*movePartitions {
		m.t.Errorf("%s has %d records on the source, want %d", w.small, got, 3*movePartitions)
	}
	return took
}

// timeNewRecord writes to the large topic on the source, and returns when the target has those records.
func (w timedWave) timeNewRecord(since time.Time) time.Duration {
	m := w.m
	w.large.write(m.old, 1)
	eventually.True(m.t, "the target has the new records", func() bool {
		ends, err := kadm.NewClient(m.new.root).ListEndOffsets(testContext(m.t), w.large.name)
		end, _ := ends.Lookup(w.large.name, 0)
		return err == nil && end.Offset >= w.large.records
	})
	return time.Since(since)
}

// returnByHand has steps 1 to 6 of "Return without the failback command" in docs/move-back.md, without any time for the operator to read or type.
func (w timedWave) returnByHand(admin string) {
	m := w.m
	m.must("hawser link update move --auto-mirror '*,!" + w.large.name + "*'")
	m.must("hawser topic delete --force " + w.topics())
	m.must(fmt.Sprintf("hawser link create back --source-bootstrap-server %s --config %s --target-bootstrap-server %s --target-config %s "+
		"--auto-mirror '%s*' --config acl.sync.enable=false,quota.sync.enable=false,check.acknowledged=ACLS_NOT_SYNCED --yes", m.new.logins,
		m.loginFile("mover", ""), m.old.logins, admin, w.large.name))
	m.must("hawser link unfence move " + w.topics() + " --wait")
	m.followLink("back", "the link has the topics", func(s api.LinkStatus) bool {
		return len(missingIn(s.Migration.Incomplete, strings.Fields(w.topics()))) == 0
	})
	m.must("hawser push create " + w.topics() + " --link back-target --wait")
	m.must("hawser mirror promote " + w.topics() + " --link back --wait")
}
