package fetchplan

import (
	"testing"
	"time"

	"github.com/hawserio/hawser/link/state/mirror"
)

func TestContactFollowsProbes(t *testing.T) {
	at := time.Unix(1000, 0)
	ok, refused, auth := Probed{At: at}, Probed{At: at, Class: "BOOTSTRAP_TCP_CONNECTION_FAILED_ERROR", Text: "refused"}, Probed{At: at, Class: string(mirror.Authentication), Text: "bad password"}
	steps := []struct {
		probe Probed
		want  Reach
		code  string
	}{
		{refused, Unproven, refused.Class},
		{ok, Reachable, ""},
		{refused, Reachable, refused.Class},
		{refused, Reachable, refused.Class},
		{refused, Unreachable, refused.Class},
		{refused, Unreachable, refused.Class},
		{ok, Reachable, ""},
		{auth, Misconfigured, auth.Class},
		{refused, Misconfigured, auth.Class}, // a network error does not correct a wrong password
		{ok, Reachable, ""},
		{refused, Reachable, refused.Class},
	}
	var c Contact
	for i, s := range steps {
		c = c.After(s.probe, 3)
		if c.Reach != s.want || c.Problem.Code != s.code {
			t.Errorf("step %d: %+v, want reach %d, %s", i, c, s.want, s.code)
		}
	}
	if c.LastOK != at {
		t.Errorf("last success %v", c.LastOK)
	}
	if w := ProbeWait(Contact{Reach: Misconfigured}, 100*time.Millisecond); w < time.Second {
		t.Errorf("refused credentials are tried again after %v", w)
	}
}
