//go:build e2e

package e2e

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/rest/api"
)

// losesTheSource kills the source of a new move while the copy of a topic lags. One command then takes the applications to the target. It ends a
// test that has both Kafkas to itself.
func (p *person) losesTheSource(h *Hawser, from, to *Kafka) {
	const clicks = 20_000
	t, source, target := p.t, Client(p.t, from.Bootstrap()), Client(p.t, to.Bootstrap())
	CreateTopic(t, source, "clicks", 1, 1, nil)
	CreateTopic(t, source, "stock", 1, 1, map[string]string{"cleanup.policy": "compact"})
	produce(t, source, keyed("clicks", "early", "a", "b", "c")...)
	produce(t, source, keyed("stock", "7", "apples")...)
	commit(t, source, "analytics", "clicks", 2)
	h.says(0, "link create move --auto-mirror clicks,stock --yes --config link.max.bytes.per.second=100000 --source-bootstrap-server "+
		from.Bootstrap()+" --target-bootstrap-server "+to.Bootstrap())
	h.awaitsSaying("link status move", "Can move now: clicks, stock")
	h.says(1, "link failover move --yes", "The source answers", "mirror promote", "--accept-loss")

	backlog := make([]*kgo.Record, clicks-3)
	for i := range backlog {
		backlog[i] = &kgo.Record{Topic: "clicks", Value: make([]byte, 1000)}
		_, _ = rand.Read(backlog[i].Value) // it never fails
	}
	produce(t, source, backlog...)
	eventually.Within(t, pushPatience, "hawser knows the end of the source", func() (bool, api.MirrorLag) {
		var m api.Mirror
		h.decode(h.Must("GET", h.path("/links/move/mirrors/clicks"), nil), &m)
		lag := m.MirrorLags[0]
		return lag.LastSourceFetchOffset+1+lag.Lag == clicks, lag
	})
	from.KillAll()
	h.awaitsSaying("link status move", "SOURCE DOWN")
	p.readsThePlanOfTheFailover()
	h.declinesALongGap()

	plan := h.says(0, "link failover move --yes")
	copied := visible(t, to.Bootstrap(), "clicks", 0)
	if lacks := fmt.Sprint("clicks ", clicks-len(copied)); len(copied) == clicks || !strings.Contains(plan, lacks) {
		t.Errorf("the target has %d of %d records, but the plan does not say %q", len(copied), clicks, lacks)
	}
	click, apples := keyed("clicks", "late", "d")[0], keyed("stock", "6", "apples")[0]
	produce(t, target, click, apples)
	if click.Offset < clicks || apples.Offset != 101 {
		t.Errorf("a new click has the offset %d, and the source has used %d. The table goes on at %d", click.Offset, clicks, apples.Offset)
	}
	if at := committed(t, target, "analytics", "clicks"); at != 2 {
		t.Errorf("the group continues at %d, and not at 2", at)
	}
	audited := regexp.MustCompile(fmt.Sprintf(`"verb":"mirror-stopped".*"offset_gap":%d\b`, click.Offset-int64(len(copied))))
	log, _ := os.ReadFile(filepath.Join(h.data(), "audit.log"))
	if !audited.Match(log) || !regexp.MustCompile(`"verb":"failover-link".*"forced":true.*"offset_gap":`).Match(log) {
		t.Errorf("the audit log lacks the gap:\n%s", log)
	}
	h.awaitsSaying("link status move", "FAILED OVER")
	p.sees("Failed over", fmt.Sprint("at least ", clicks-len(copied), " offsets"), "not on target")
	p.seesNot("Move applications")
	p.seesGreen(false)
	p.inspects("move-failed-over")
}

// awaitsSaying repeats a command until it prints a text, and logs that output.
func (h *Hawser) awaitsSaying(command, text string) {
	h.t.Helper()
	var out string
	eventually.Within(h.t, pushPatience, fmt.Sprintf("%s says %q", command, text), func() (bool, string) {
		out, _ = h.CLI(strings.Fields(command)...)
		return saysText(out, text), out
	})
	h.t.Logf("hawser %s\n%s", command, out)
}

func (p *person) readsThePlanOfTheFailover() {
	fatal(p.t, p.page.Run(`location.hash = "#link/move"`))
	p.clicks("Fail over to the target")
	p.sees("The target lacks at least", "It is not fenced", "leave a gap of", "Confirm: fail over")
	p.inspects("move-failover")
	p.clicks("Close")
}

// declinesALongGap mistypes a gap at a terminal.
func (h *Hawser) declinesALongGap() {
	typed := "hawser mirror failover clicks --link move --offset-gap 50000000 --bootstrap-server " + h.Kafka
	cmd := exec.CommandContext(testContext(h.t), "script", "-qc", typed, "/dev/null")
	cmd.Env = newShell(h.t).env
	cmd.Stdin = strings.NewReader("no\n")
	out, err := cmd.CombinedOutput()
	if !strings.Contains(string(out), "closed for about 23m20s") || strings.Contains(h.Mirror("move", "clicks").Status, "STOPPED") {
		h.t.Fatalf("the command has not asked, or has ignored the answer: %v\n%s", err, out)
	}
}
