//go:build e2e

package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// TestConsole_PagesThroughAllRecords reads a topic with one busy partition among quiet ones, and one whose last offsets are markers.
func TestConsole_PagesThroughAllRecords(t *testing.T) {
	t.Parallel()
	h := StartHawser(t)
	client, ctx := byHand(t, h.Kafka), testContext(t)
	CreateTopic(t, client, "busy", 60, 1, nil)
	CreateTopic(t, client, "paid", 60, 1, nil)
	first := time.Now().Add(-time.Hour).Truncate(time.Second)
	var records []*kgo.Record
	var matches []string
	for n := range 12_000 {
		r := &kgo.Record{Topic: "busy", Value: fmt.Append(nil, "n-", n), Timestamp: first.Add(time.Duration(n) * 100 * time.Millisecond)}
		if n < 10 {
			r.Partition = int32(n)
		}
		if isMatch := n < 30 || n >= 11_880; isMatch { // a first search backward does not reach the oldest ones
			r.Key, matches = []byte("wanted"), append(matches, string(r.Value))
		}
		records = append(records, r)
	}
	fatal(t, client.ProduceSync(ctx, records...).FirstErr())
	cashier := Client(t, h.Kafka, kgo.TransactionalID("cashier"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for _, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort, kgo.TryCommit} {
		fatal(t, cashier.BeginTransaction())
		fatal(t, cashier.ProduceSync(ctx, &kgo.Record{Topic: "paid", Value: fmt.Append(nil, "committed-", end)}).FirstErr())
		fatal(t, cashier.EndTransaction(ctx, end))
	}

	p := atPage(t, checkedConsole(t, h)+"/#topics/paid")
	fatal(t, p.page.Call("Emulation.setTimezoneOverride", map[string]any{"timezoneId": "Asia/Tokyo"}, nil))
	column := func(label string) []string {
		return evaluate[[]string](p, fmt.Sprintf(`[...document.querySelectorAll("[aria-label=Records] td[data-label=%s]")].map((cell) => cell.textContent)`, label))
	}
	p.clicks("Show records")
	p.sees("3 records.")
	if got, want := column("Offset"), []string{"4", "aborted 2", "0"}; !slices.Equal(got, want) {
		t.Errorf("the offsets are %q, want %q", got, want)
	}
	p.inspectsOnAPhoneToo("records-aborted")

	fatal(t, p.page.Run(`location.hash = "topics/busy"`))
	p.sees("Topic busy")
	p.clicks("Show records")
	p.sees("50 records.")
	if got := column("Value"); got[0] != "n-11999" || got[49] != "n-11950" {
		t.Errorf("the latest records are %q", got)
	}
	finds := func(buttons ...string) (values []string) {
		t.Helper()
		for _, button := range buttons {
			p.clicks(button)
			if len(values) == 0 {
				p.sees("50 records.")
			} else {
				p.sees(fmt.Sprintf("Records %d to", len(values)+1))
			}
			values = append(values, column("Value")...)
		}
		p.seesNot(buttons[len(buttons)-1])
		return slices.Sorted(slices.Values(values))
	}
	slices.Sort(matches)
	p.fills("Key", "wanted")
	if got := finds("Show records", "Show older records", "Show older records", "Search on"); !slices.Equal(got, matches) {
		t.Errorf("the search backward finds %q", got)
	}
	p.chooses("Start at", "earliest")
	if got := finds("Show records", "Show the next records", "Show the next records"); !slices.Equal(got, matches) {
		t.Errorf("the search forward finds %q", got)
	}
	p.chooses("Start at", "time")
	p.chooses("First time (UTC)", records[11_990].Timestamp.UTC().Format("2006-01-02T15:04:05"))
	p.clicks("Show records")
	p.sees("10 records.", "n-11990")
}

// TestConsole_FiguresFollowTheBroker changes a topic and a group while their pages are open.
func TestConsole_FiguresFollowTheBroker(t *testing.T) {
	t.Parallel()
	h := StartHawser(t)
	client := byHand(t, h.Kafka)
	admin := kadm.NewClient(client)
	CreateTopic(t, client, "orders", 1, 1, nil)
	write(t, client, "orders", 0, 145, "v")
	var committed kadm.Offsets
	committed.AddOffset("orders", 0, 0, -1)
	fatal(t, admin.CommitAllOffsets(testContext(t), "billing", committed))
	p := atPage(t, h.HTTP+"/#groups")
	end := 145
	for _, page := range []string{"groups", "topics/orders", "groups/billing"} {
		fatal(t, p.page.Run(fmt.Sprintf("location.hash = %q", page)))
		p.sees(fmt.Sprint("\t", end))
		fatal(t, p.page.Run(`document.querySelector(".scroll").focus()`))
		write(t, client, "orders", 0, 111, "v")
		end += 111
		p.sees(fmt.Sprint("\t", end))
	}

	p.seesNot("Stop the consumers")
	p.chooses("Move the group to", "LATEST")
	p.clicks("Preview the reset")
	p.sees("Reset the offsets of 1 partition")
	write(t, client, "orders", 0, 7, "after the preview")
	p.clicks("Reset the offsets of 1 partition")
	p.sees("are reset.", "total lag 7")

	_, err := admin.DeleteGroup(testContext(t), "billing")
	fatal(t, err)
	p.sees("does not exist")
	p.seesNot("total lag")
	fatal(t, admin.CommitAllOffsets(testContext(t), "billing", committed))
	p.sees("Consumer group billing") // a page that has failed tries again

	p.clicks("Brokers")
	p.clicks("1")
	p.fills("Filter by name", "ssl.key.password")
	p.clicks("Edit ssl.key.password")
	p.clicks("Save")
	p.sees("Cancel\n\nThese security configs can be dynamically updated only per-listener") // beside the field
	p.clicks("Cancel")
	const hidden = "listener.name.plaintext.ssl.key.password"
	h.Must("PUT", h.path("/brokers/1/configs/%s", hidden), map[string]any{"value": ""})
	p.clicks("Edit " + hidden)
	p.clicks("Save")
	p.sees(hidden + " is now changed.") // to an empty value
}
