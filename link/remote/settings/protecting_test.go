package settings

import (
	"testing"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/meta"
)

func TestProtecting(t *testing.T) {
	preset := func(name, value string) meta.Link {
		set := config.Protection(nil, nil, config.Protectable{})
		set[name] = value
		return meta.Link{Configs: set}
	}
	for name, c := range map[string]struct {
		link meta.Link
		want bool
	}{
		"a plain link":                {meta.Link{Configs: map[string]string{KeyAutoCreate: "true", KeyOffsetSync: "true"}}, false},
		"--protect":                   {preset(KeyPaused, "false"), true},
		"--protect without a gap":     {preset(KeyOffsetGap, "0"), true},
		"--protect, and then --prune": {meta.Link{Protected: true}, true},
		"turned off on purpose":       {preset(KeyProtection, "false"), false},
	} {
		if got := Protecting(&c.link); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
