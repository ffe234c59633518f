package manifest_test

import (
	"strings"
	"testing"

	"github.com/hawserio/hawser/manifest"
)

func TestAPurposeIsAConfigWhoseDefaultsStay(t *testing.T) {
	want, err := manifest.Read([]byte("links:\n- {name: l, purpose: migration}\n"))
	if err != nil {
		t.Fatal(err)
	}
	steps, err := manifest.PlanLink(want.Links[0], nil)
	if err != nil || steps[0].Link.Configs[manifest.PurposeConfig] != "migration" {
		t.Fatalf("a new link gets %+v, %v", steps, err)
	}
	set := func(value string) manifest.Config { return manifest.Config{Value: value, Set: true, HasValue: true} }
	have := manifest.Cluster{Links: map[string]manifest.LinkState{"l": {Configs: map[string]manifest.Config{manifest.PurposeConfig: set("migration"),
		"consumer.offset.sync.enable": set("true"), "promote.quiet.ms": set("1")}}}}
	p, err := manifest.Compare(want, have)
	if err != nil || len(p.Steps) > 0 || len(p.Extra) != 1 || len(p.Extra[0].Changes) != 1 || p.Extra[0].Changes[0].Name != "promote.quiet.ms" {
		t.Errorf("the second apply plans %+v, %v", p, err)
	}
	if l := manifest.Export(have).Links[0]; l.Purpose != "migration" || len(l.Configs) != 2 {
		t.Errorf("the export is %+v", l)
	}
	for text, says := range map[string]string{"purpose: backup": "Use standby", "purpose: sharing, configs: {link.purpose: standby}": "Remove the config"} {
		if _, err := manifest.Read([]byte("links:\n- {name: l, " + text + "}\n")); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s gives %v", text, err)
		}
	}
}
