package livetest

import (
	"context"
	"testing"
	"time"

	"github.com/hawserio/hawser/rest/api"
)

// Pair has the three clusters for a link "prod" on Here, which makes Target the standby of Source. The test creates that link.
type Pair struct{ Source, Here, Target *Broker }

// StartPair starts them, and gives Source the topic "orders" with one record. args are more flags for Here.
func StartPair(tb testing.TB, args ...string) Pair {
	tb.Helper()
	acls := []string{"--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "--set", "super.users=User:ANONYMOUS"}
	p := Pair{Source: Start(tb, acls...), Here: Start(tb, args...), Target: Start(tb, acls...)}
	p.Source.Hawser("topic", "create", "orders", "--partitions", "1")
	p.Source.Produce("orders", "before the drill")
	return p
}

// AwaitLive waits until a side is live and has a standby, and returns the mark of the link.
func (p Pair) AwaitLive(side string) (mark string) {
	tb, c := p.Here.tb, p.Here.Client()
	tb.Helper()
	ctx, cancel := context.WithTimeout(tb.Context(), 3*time.Minute)
	defer cancel()
	var last api.LinkStatus
	defer func() { tb.Logf("%s. %s %v", last.State, last.Summary, last.Causes) }()
	Until(ctx, tb, side+" is live and has a standby", func() bool {
		if s, err := c.LinkStatus(ctx, "prod", false); err == nil {
			last = s
		}
		return last.Live == side && last.State == api.Protected && !last.Switching
	})
	return last.LiveFrom
}
