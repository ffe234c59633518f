package fetchplan

import (
	"time"

	"github.com/hawserio/hawser/link/state/mirror"
)

// Reach is the availability of the source.
type Reach uint8

// The values.
const (
	Unproven      Reach = iota // not checked yet
	Reachable                  // the last check succeeded, or too few have failed since
	Unreachable                // the last checks failed, as many as the threshold
	Misconfigured              // wrong credentials, TLS settings or cluster; an operator must correct them
)

// Probed is the result of one availability check. For a success, only At is set.
type Probed struct {
	At    time.Time
	Class string // name of a source.Class; "" for success
	Text  string
}

// Contact is the result of all availability checks.
type Contact struct {
	Reach    Reach
	Failures int            // in a row
	LastOK   time.Time      // zero for never
	Problem  mirror.Problem // of the last failure; empty after a success
}

// misconfigured has the error classes that do not recover automatically.
var misconfigured = map[string]bool{string(mirror.Authentication): true, string(mirror.TLSError): true, string(mirror.Misconfiguration): true,
	string(mirror.BrokerAuthentication): true}

// After returns the contact after another check. After one success, the source is reachable again.
func (c Contact) After(p Probed, threshold int) Contact {
	if p.Class == "" {
		return Contact{Reach: Reachable, LastOK: p.At}
	}
	next := Contact{Reach: c.Reach, Failures: c.Failures + 1, LastOK: c.LastOK, Problem: mirror.Problem{Code: p.Class, Text: p.Text}}
	switch {
	case misconfigured[p.Class]:
		next.Reach = Misconfigured
	case next.Failures >= threshold:
		next.Reach = Unreachable
	case c.Reach == Misconfigured:
		// The configuration error is gone, but there was no success yet. Show the error until then.
		next.Problem = c.Problem
	}
	return next
}

// ProbeWait returns the wait before the next check, normally the period. After rejected credentials, it is at least one second, so
// that the checks do not lock the account.
func ProbeWait(c Contact, period time.Duration) time.Duration {
	if c.Reach == Misconfigured {
		return max(period, time.Second)
	}
	if c.Reach == Unproven && c.Failures > 0 {
		return min(period, time.Second)
	}
	return period
}
