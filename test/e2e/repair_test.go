//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/rest/api"
	rest "github.com/hawserio/hawser/rest/client"
)

// failedOverPair returns a source and the hawser to which its topic rows has failed over.
func failedOverPair(t *testing.T) (source, h *Hawser) {
	source, h = StartHawser(t), StartHawser(t)
	CreateTopic(t, Client(t, source.Kafka), "rows", 1, 1, nil)
	h.CreateLink("east", source.Kafka, nil)
	h.says(0, "mirror create rows --link east --wait")
	h.says(0, "mirror failover rows --wait")
	return source, h
}

// writeRows writes the keys from first to end, exclusive.
func writeRows(t *testing.T, bootstrap, value string, first, end int) {
	client := producerFor(t, bootstrap, kgo.ProducerLinger(20*time.Millisecond), kgo.MaxBufferedRecords(100_000))
	defer client.Close()
	done := kgo.AbortingFirstErrPromise(client)
	for i := first; i < end; i++ {
		client.Produce(t.Context(), &kgo.Record{Topic: "rows", Key: fmt.Append(nil, "row-", i), Value: []byte(value)}, done.Promise())
	}
	fatal(t, done.Err())
}

func TestRepair_HoldsBackOlderRecords(t *testing.T) {
	t.Parallel()
	source, h := failedOverPair(t)
	writeRows(t, source.Kafka, "old", 0, 2)
	writeRows(t, h.Kafka, "new", 1, 2)
	h.waitSays("link status east", "Next: hawser link repair east")
	h.says(0, "link repair east --yes", "Wrote 0 records, and held back 2.", "their keys have newer records") // no group reads the topic
	wantValues(t, h.Kafka, "rows", "new")
	h.says(1, "link status east", "held back 2 records of rows", "Next: hawser link failback")
	h.says(0, "link repair east --yes --deliver-all rows -o json", `"written": 2`)
	h.says(0, "link repair east --yes", "nothing to repair")
	wantValues(t, h.Kafka, "rows", "new old old")
	var audit []byte
	for _, b := range h.brokers() {
		log, _ := os.ReadFile(filepath.Join(b.data(), "audit.log")) // another broker may have all entries
		audit = append(audit, log...)
	}
	for _, end := range []string{`}`, `,"dry_run":true}`, `,"forced":true}`} {
		if want := `"verb":"repair-link","link":"east","topics":["rows"]` + end; !strings.Contains(string(audit), want) {
			t.Errorf("the audit log lacks %s: %s", want, audit)
		}
	}
}

func TestConsole_Repair(t *testing.T) {
	t.Parallel()
	source, h := failedOverPair(t)
	writeRows(t, source.Kafka, "old", 0, 2)
	writeRows(t, h.Kafka, "new", 1, 2)
	person := atPage(t, h.HTTP+"/#link/east")
	person.follows("Repair")
	person.sees("their keys have newer records")
	person.follows("Confirm: repair")
	person.sees("The repair is complete. Records written: 0. Held back: 2.", "Choose for rows") // no group reads the topic
	person.clicks("Close")
	person.sees("2 records of rows wait for your choice.")
	person.inspects("held-back")
	person.follows("Choose")
	person.sees("Choose for rows", "row-0", "row-1")
	person.inspects("repair-choice")
	person.clicks("Deliver all")
	person.follows("Confirm: deliver all")
	person.sees("The repair is complete. Records written: 2. Held back: 0.")
	wantValues(t, h.Kafka, "rows", "new old old")
}

// One partition has all records, which is the slowest case. The live log has ten times as many keys, among them a tenth of the repaired ones.
// No group shows who has read them, so the repair copies all to a quarantine topic.
func TestRepair_LargeLogs(t *testing.T) {
	tier.Bench(t) // it measures, so it runs alone
	n := tier.Size("HAWSER_REPAIR_RECORDS", 1_000_000, 1_000_000)
	source, h := failedOverPair(t)
	writeRows(t, source.Kafka, "old", 0, n)
	writeRows(t, h.Kafka, "new", n-n/10, 11*n-n/10)
	c, err := rest.New(h.HTTP, rest.Options{Token: h.Token()})
	fatal(t, err)
	begun := time.Now()
	cpu := cpuSeconds(t, h.Pid)
	var written, held int64
	for more := true; more; {
		done, err := c.Repair(t.Context(), "east", api.RepairRequest{}, rest.Do)
		if err != nil || len(done.Errors) > 0 {
			t.Fatal(err, done.Errors)
		}
		written += done.Written
		held += done.Held
		more = done.More
	}
	peak := statusKB(t, h.Pid, "VmHWM:") >> 10
	t.Logf("%d records against %d live keys: %.1f s, %.1f CPU s, with at most %d MiB", n, 10*n, time.Since(begun).Seconds(), cpuSeconds(t, h.Pid)-cpu, peak)
	if written != 0 || held != int64(n) || peak > 512_000_000>>20 {
		t.Errorf("it has written %d records and held back %d, with %d MiB", written, held, peak)
	}
}

func TestRelease_BetweenTwoHawsers(t *testing.T) {
	tier.Nightly(t, "a release waits 10 s")
	t.Parallel()
	a := StartHawser(t, "--set", "authorizer.class.name="+config.StandardAuthorizer, "--set", "allow.everyone.if.no.acl.found=true")
	b := StartHawser(t)
	a.says(0, "topic create rows --partitions 1")
	acl(t, kadm.NewClient(Client(t, a.Kafka)), "add", may("ANONYMOUS", "*", kadm.OpAll))
	writeRows(t, a.Kafka, "before", 0, 1)
	a.says(0, "link create prod --remote-bootstrap-server "+b.Kafka+quickLink)
	b.says(0, "link create prod --protect --remote-bootstrap-server "+a.Kafka+quickLink)
	WaitCaughtUp(t, Client(t, a.Kafka), Client(t, b.Kafka), "rows", 1, time.Minute)
	b.says(0, "link failover prod --yes --accept-loss")
	b.says(0, "link fence prod --wait")
	writeRows(t, b.Kafka, "outage", 1, 2)
	b.Kill()
	a.says(0, "link release prod --yes --topics rows --source-bootstrap-server "+a.Kafka, "The source is live")
	writeRows(t, a.Kafka, "after", 2, 3)
	b.Start()
	const mirrorAgain = "mirror failback rows --discard-writes --accept-difference --wait"
	b.waitSays("link status prod", "Next: hawser "+mirrorAgain)
	b.says(0, mirrorAgain)
	b.waitSays("link status prod", "Next: hawser link repair prod")
	b.says(0, "link repair prod --yes")
	b.says(0, "link repair prod --yes --deliver-all rows") // no group shows who has read the record
	wantValues(t, a.Kafka, "rows", "before after outage")
}
