package settings

import (
	"testing"

	"github.com/hawserio/hawser/meta"
)

func TestSourceOf(t *testing.T) {
	for _, c := range []struct {
		configs        map[string]string
		label, address string
	}{
		{map[string]string{KeyBootstrap: "SSL://a:1, b:2"}, "a:1", "a:1,b:2"},
		{map[string]string{KeyBootstrap: "a:1", KeyRemoteName: "east"}, "east", "a:1"},
		{map[string]string{KeyBootstrap: "a:1", KeyClientServers: "apps:2"}, "apps:2", "apps:2"},
		{map[string]string{KeyBootstrap: "unused:1", KeyConnection: "INBOUND"}, "id", ""},
	} {
		if got := SourceOf(&meta.Link{Configs: c.configs, RemoteClusterID: "id"}); got.Label() != c.label || got.Address != c.address {
			t.Errorf("%v gives %+v", c.configs, got)
		}
	}
	if _, err := CheckNew("l", map[string]string{KeyBootstrap: "a:1", KeyRemoteName: "east\x1b[2J"}); err == nil {
		t.Error("a name can control the terminal")
	}
}
