package readiness

import (
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/rest/api"
)

// This file compares the addresses that both clusters advertise. A standby has no clients before a failover, so nobody else notices a wrong one.

const codeAddress = "ADDRESS_NOT_REACHABLE"

// reach says from where clients can use an address.
type reach int

const (
	sameMachine reach = iota
	sameKubernetes
	anywhere // as far as the address tells
)

func reachOf(address string) reach {
	host, _, _ := net.SplitHostPort(address)
	host = strings.TrimSuffix(strings.ToLower(host), ".")
	if ip, err := netip.ParseAddr(host); err == nil && (ip.IsLoopback() || ip.IsUnspecified()) {
		return sameMachine
	}
	switch {
	case host == "localhost", strings.HasSuffix(host, ".localhost"), host == "localhost.localdomain":
		return sameMachine
	case strings.HasSuffix(host, ".svc"), strings.HasSuffix(host, ".cluster.local"), strings.Contains(host, ".svc.") && strings.HasSuffix(host, ".local"):
		return sameKubernetes
	}
	return anywhere
}

// narrowest returns the address that the fewest clients reach. They need all brokers of a listener.
func narrowest(addresses []string) string {
	return slices.MinFunc(addresses, func(a, b string) int { return int(reachOf(a) - reachOf(b)) })
}

// ClientAddresses returns what the listeners for clients advertise. The clients of a link with a target never come here.
func (h Here) ClientAddresses() (list []api.ListenerAddresses) {
	if h.Target != nil {
		return nil
	}
	for _, l := range h.Listeners {
		if len(l.Advertised) > 0 {
			list = append(list, api.ListenerAddresses{Listener: l.Name, Protocol: l.Protocol, Addresses: l.Advertised})
		}
	}
	return list
}

// bestAddress returns the address that decides which clients can come here, or "" if none is known. It belongs to the listener behind the
// bootstrap address, or else to the best one that has the source's protocol.
func (h Here) bestAddress() (best string) {
	for _, wanted := range []func(Listener) bool{
		func(l Listener) bool { return l.Name == h.Route.Listener },
		func(l Listener) bool { return l.Protocol == h.Login.Protocol },
		func(Listener) bool { return true },
	} {
		for _, l := range h.Listeners {
			if len(l.Advertised) == 0 || !wanted(l) {
				continue
			}
			if address := narrowest(l.Advertised); best == "" || reachOf(address) > reachOf(best) {
				best = address
			}
		}
		if best != "" {
			break
		}
	}
	return best
}

// otherAddresses returns what the source advertises on all its listeners for clients, as far as its configs show that.
func otherAddresses(d config.Described) (list []string) {
	listeners := sourceListeners(d)
	told, _ := config.ParseListeners(d["advertised.listeners"].Value)
	for _, l := range told {
		forClients := func(known Listener) bool { return known.Name == l.Name && !known.ForBrokers }
		if l.Host != "" && slices.ContainsFunc(listeners, forClients) {
			list = append(list, l.Address())
		}
	}
	return list
}

func (f *findings) addresses(here Here, there There) {
	own := here.bestAddress()
	if own == "" {
		return
	}
	const fix = "set --advertise or advertised.listeners to an address that applications reach, and restart. The operator has the fields " +
		"advertise and external"
	where := "on its own machine"
	if reachOf(own) == sameKubernetes {
		where = "inside its Kubernetes cluster"
	}
	isWider := func(address string) bool { return reachOf(address) > reachOf(own) }
	if i := slices.IndexFunc(there.Brokers.Addresses, isWider); i >= 0 {
		f.add(Error, codeAddress, own, fix, "Hawser gives clients the address %s, which works only %s. The source gives them %s.",
			own, where, there.Brokers.Addresses[i])
		return
	}
	// The link may run beside the source, and use another listener than the applications.
	for _, theirs := range otherAddresses(there.Brokers.Configs) {
		serves := func(l Listener) bool {
			return len(l.Advertised) > 0 && reachOf(narrowest(l.Advertised)) >= reachOf(theirs)
		}
		if !slices.ContainsFunc(here.Listeners, serves) {
			f.add(Warning, codeAddress, own, fix, "Hawser gives clients the address %s, which works only %s. The source also has a listener at %s, "+
				"whose clients could not follow.", own, where, theirs)
			return
		}
	}
}

// isCorrected reports whether an earlier finding is about an address that clients no longer get. That can happen while the source is down.
func (h Here) isCorrected(one Finding) bool {
	best := h.bestAddress()
	return one.Code == codeAddress && best != "" && reachOf(best) > reachOf(one.Subject)
}
