package life

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hawserio/hawser/rest/api"
)

// declaredPair is a pair that a YAML file has created.
type declaredPair struct{ *world }

func declarePair(w *world) declaredPair {
	w.script("target start", "kafka create orders 1", "kafka write orders a=1 b=2", "kafka commit orders billing 1")
	w.shows("apply testdata/pair.yaml --yes", "the standby of", "deliver markers as records", "reach the standby after 7 days")
	w.do("pass 40s")
	p := declaredPair{w}
	p.expectLive(api.LiveSource)
	return p
}

func (p declaredPair) save(text string) string {
	file := filepath.Join(p.t.TempDir(), "cluster.yaml")
	p.must(os.WriteFile(file, []byte(text), 0o600))
	return file
}

// fileWith returns the name of a file in which the link has these fields.
func (p declaredPair) fileWith(live, mark string) string {
	text, err := os.ReadFile("testdata/pair.yaml")
	p.must(err)
	return p.save(strings.Replace(string(text), "purpose: standby", "purpose: standby\n    live: "+live+"\n    live_from: '"+mark+"'", 1))
}

// switches applies a file, which must wait until the switch is complete.
func (p declaredPair) switches(file, live string) {
	p.t.Helper()
	p.do("apply %s --yes", file)
	if status := p.status(); status.Live != live || status.Switching {
		p.t.Fatalf("after the apply, the status is %+v", status)
	}
	p.do("pass 30s")
	p.expectLive(live)
	p.expectNoDrift(file)
}

func (p declaredPair) expectLive(live string) {
	p.t.Helper()
	if status := p.status(); status.Live != live || status.State != api.Protected {
		p.t.Fatalf("%s should be live and have a standby, but the status is %+v", live, status)
	}
}

func (p declaredPair) expectNoDrift(files ...string) {
	p.t.Helper()
	for _, file := range files {
		p.do("apply %s --dry-run --prune --exit-code", file)
	}
}

// refuses applies a file that must switch nothing.
func (p declaredPair) refuses(file, says string) {
	p.t.Helper()
	before := p.status().LiveFrom
	if shown, ok := p.try("apply %s --yes", file); ok || !strings.Contains(shown, says) {
		p.t.Fatalf("the apply should fail with %q:\n%s", says, shown)
	}
	if after := p.status().LiveFrom; after != before {
		p.t.Fatalf("the link has gone from %s to %s", before, after)
	}
}

func TestADrillIsNoDriftForAFileWithoutLive(t *testing.T) {
	t.Parallel()
	simulate(t, 0, func(w *world) {
		p := declarePair(w)
		var exported string
		for line := range strings.Lines(w.do("hawser export")) {
			if !strings.HasPrefix(strings.TrimSpace(line), "live") {
				exported += line
			}
		}
		files := []string{"testdata/pair.yaml", p.save(exported)}
		for _, step := range []struct{ command, live string }{{"failover", api.LiveTarget}, {"failback", api.LiveSource}} {
			w.do("hawser link %s prod --yes --no-wait", step.command)
			for range 100 {
				p.expectNoDrift(files...)
				w.do("pass 300ms")
			}
			p.expectLive(step.live)
			p.expectNoDrift(p.save(w.do("hawser export")))
			p.refuses("testdata/no_links.yaml --prune", "hawser link delete prod")
		}
	})
}

func TestAFileSwitchesAPairBothWays(t *testing.T) {
	t.Parallel()
	simulate(t, 0, func(w *world) {
		p := declarePair(w)
		p.refuses(p.fileWith("target", ""), "live_from is missing")

		first, there := p.fileWith("source", w.status().LiveFrom), p.fileWith("target", w.status().LiveFrom)
		p.switches(there, api.LiveTarget)
		p.refuses(first, "is not moved to source")
		p.refuses(p.fileWith("source", ""), "live_from is missing")
		w.do("target write orders c=3")
		p.switches(p.fileWith("source", w.status().LiveFrom), api.LiveSource)
		p.refuses(there, "is not moved to target")
		w.shows("kafka read orders", "c=3")
	})
}

func TestAFileStartsNoEmergencyInEitherDirection(t *testing.T) {
	t.Parallel()
	simulate(t, 0, func(w *world) {
		p := declarePair(w)
		for _, way := range []struct{ dies, from, to, command string }{{"kafka", "source", "target", "failover"}, {"target", "target", "source", "failback"}} {
			old := p.fileWith(way.from, w.status().LiveFrom)
			w.script(way.dies+" down", "pass 30s")
			p.refuses(p.fileWith(way.to, w.status().LiveFrom), way.command)
			w.script("hawser link "+way.command+" prod --yes", "pass 10s")
			p.refuses(old, "Set live to "+way.to)
			now := p.fileWith(way.to, w.status().LiveFrom)
			p.expectNoDrift(now, "testdata/pair.yaml")
			w.script(way.dies+" up", "pass 30s", "obey")
			p.expectLive(strings.ToUpper(way.to))
			p.expectNoDrift(now, "testdata/pair.yaml")
		}
	})
}

// Hawser keeps copies of its own for a waiting deletion, an outage and an overlap. An export must neither differ from them, nor delete them.
func TestAnExportOfAPairIsNoDriftInAnyState(t *testing.T) {
	t.Parallel()
	simulate(t, 0, func(w *world) {
		p := declarePair(w)
		w.script("kafka create drafts 1", "kafka create stock 1 cleanup.policy=compact", "kafka write drafts d=1", "kafka write stock s=1", "pass 40s")
		for _, lines := range [][]string{
			{"kafka delete drafts"},
			{"hawser link failover prod --yes"},
			{"stop", "target write stock s=2", "target down", "start"},
			{"hawser link failback prod --yes", "kafka write stock s=3"},
			{"target up"},
			{"hawser link repair prod --yes"},
			{"hawser link repair prod --discard stock --yes", "pass 1m"},
		} {
			w.script(append(lines, "pass 30s")...)
			p.expectNoDrift("testdata/pair.yaml", p.save(w.do("hawser export")))
		}
		p.expectLive(api.LiveSource)
	})
}
