package apps

import (
	"fmt"
	"slices"
	"strings"
)

// Listener is what a Kafka listener asks of its clients.
type Listener struct {
	Name        string
	Protocol    string // security.protocol
	Certificate bool   // with TLS, clients need one
	ForBrokers  bool   // inter.broker.listener.name names it
}

// HasLogin reports whether clients must authenticate.
func (l Listener) HasLogin() bool {
	return strings.HasPrefix(l.Protocol, "SASL") || l.Protocol == "SSL" && l.Certificate
}

// Entrance is what is known of the source's listener behind a bootstrap address.
type Entrance struct {
	Link   Listener // how the link connects; zero if it opens no connections
	Shared bool     // clients use the same listener of the source as the link
	Named  string   // client.bootstrap.local.listener
}

// Choose returns the listener of this cluster that serves the bootstrap address. That address is open to the clients of the source, so
// the listener must not ask for less than the source. Where that is unknown, the user's choice counts, or else the strictest listener.
func (e Entrance) Choose(listeners []Listener) (string, error) {
	fitting := slices.DeleteFunc(slices.Clone(listeners), func(l Listener) bool { return !e.fits(l) })
	if len(fitting) > 0 {
		return slices.MaxFunc(fitting, func(a, b Listener) int { return e.rank(a) - e.rank(b) }).Name, nil
	}
	var names []string
	for _, l := range listeners {
		names = append(names, l.Name+" ("+l.Protocol+")")
	}
	wanted := "listener"
	if e.Named != "" {
		wanted += " " + e.Named
	}
	if e.Shared {
		wanted += " with the source's protocol " + e.Link.Protocol
	}
	if e.Named == "" && e.Link.HasLogin() {
		wanted += " that requires a login"
	}
	return "", fmt.Errorf("it has no %s. Its listeners are %s. Add such a listener, or name the right one in client.bootstrap.local.listener",
		wanted, strings.Join(names, ", "))
}

func (e Entrance) fits(l Listener) bool {
	switch {
	case e.Shared && l.Protocol != e.Link.Protocol:
		return false
	case e.Named != "":
		return strings.EqualFold(l.Name, e.Named)
	}
	return l.HasLogin() || !e.Link.HasLogin()
}

// rank is higher for the better of two listeners that fit.
func (e Entrance) rank(l Listener) (rank int) {
	encrypts := strings.HasSuffix(l.Protocol, "SSL")
	merits := []bool{l.HasLogin(), !l.ForBrokers, encrypts} // the most important one first
	if e.Shared {
		merits = []bool{!encrypts || l.Certificate == e.Link.Certificate, !l.ForBrokers}
	}
	for _, has := range merits {
		rank *= 2
		if has {
			rank++
		}
	}
	return rank
}
