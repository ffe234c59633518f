package cli

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/hawserio/hawser/rest/api"
)

func TestTheCheckPrintsEachCauseOnce(t *testing.T) {
	report := api.Readiness{LinkName: "l", ReadyFor: "a failover", SourceReadMs: 1000}
	for i := range 1000 {
		name := fmt.Sprint("t", i)
		report.Findings = append(report.Findings,
			api.Finding{Severity: "ERROR", Code: "MIRROR_BEHIND", Subject: name, Message: fmt.Sprint(i, " s"), Fix: "fix " + name, FixAll: "fix all"},
			api.Finding{Severity: "WARNING", Code: "TEARS", Subject: name, Message: "It tears.", Fix: "sync", Acknowledged: i > 0})
	}
	var out bytes.Buffer
	a := &app{}
	a.out, a.format = &out, "human"
	if err := a.printReadiness(report, false); err != nil || out.String() != `Link "l" is not ready for a failover. Errors: 1000. Warnings: 1. Acknowledged findings: 999.
The source was read at 1970-01-01T00:00:01Z.

ERROR MIRROR_BEHIND (1000): t0, t1, t2, t3 and 996 more
  t0: 0 s
  Fix: fix all
WARNING TEARS: t0
  It tears.
  Fix: sync
To see each finding, add --all.
` {
		t.Errorf("%v:\n%s", err, &out)
	}
	if err := a.printReadiness(report, true); err != nil || !strings.Contains(out.String(), "fix t999") {
		t.Errorf("--all lacks the last finding: %v", err)
	}
}

func TestAListOfFindingsAndASubjectWithCommas(t *testing.T) {
	known := []api.Finding{{Code: "GROUP_NOT_SYNCED", Subject: "a,NO_OFFSET_GAP"}}
	for text, want := range map[string]string{
		"NO_OFFSET_GAP,ONE_DISK":                   "NO_OFFSET_GAP ONE_DISK",
		"TOPIC_NOT_MIRRORED:tmp.*, SPLIT:a":        "TOPIC_NOT_MIRRORED:tmp.* SPLIT:a",
		"NO_CREDENTIALS:User:CN=shop,O=x,ONE_DISK": `NO_CREDENTIALS:"User:CN=shop\u002cO=x" ONE_DISK`,
		"NO_CREDENTIALS:User:OU=a,CN=*":            `NO_CREDENTIALS:"User:OU=a\u002cCN="*`,
		"GROUP_NOT_SYNCED:a,NO_OFFSET_GAP":         `GROUP_NOT_SYNCED:"a\u002cNO_OFFSET_GAP"`,
	} {
		if got := strings.Join(entriesOf(text, known), " "); got != want {
			t.Errorf("%s gives %s, want %s", text, got, want)
		}
	}
}

func TestAValueCanHaveACommaBeforeAKey(t *testing.T) {
	set, err := readConfigs(nil, []string{`a.b=x\,c.d=y, e.f=CN=a\,b,O=c`})
	if got := fmt.Sprint(set); err != nil || got != `map[a.b:x,c.d=y e.f:CN=a\,b,O=c]` {
		t.Errorf("got %s: %v", got, err)
	}
}
