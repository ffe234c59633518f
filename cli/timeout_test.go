package cli_test

import (
	"bytes"
	"context"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/hawserio/hawser/cli"
)

// failingNetwork gives each request the same error.
type failingNetwork struct{ err error }

func (n failingNetwork) RoundTrip(*http.Request) (*http.Response, error) { return nil, n.err }

func TestASlowBrokerIsNotCalledAbsent(t *testing.T) {
	for want, failure := range map[string]error{
		"The command may still have taken effect": context.DeadlineExceeded,
		"Is a broker running there?":              &net.OpError{Op: "dial", Net: "tcp", Err: context.DeadlineExceeded},
	} {
		var out bytes.Buffer
		code := cli.Main(t.Context(), []string{"link", "list"}, &out, &out, cli.Hooks{HTTP: failingNetwork{failure}})
		if code == 0 || !strings.Contains(out.String(), want) {
			t.Errorf("after %q, the exit code is %d, and the message lacks %q: %s", failure, code, want, &out)
		}
	}
}
