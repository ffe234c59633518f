package broker

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/hawserio/hawser/handler"
	"github.com/hawserio/hawser/link"
)

// localListener returns a listener of this broker, for a link that connects to its own cluster.
func (b *Broker) localListener(name, protocol string) (link.Listener, error) {
	server := b.bound.Load()
	if server == nil {
		return link.Listener{}, errors.New("the broker is still opening its listeners")
	}
	l, err := pickListener(server.OpenListeners(), name, protocol)
	if err != nil {
		return link.Listener{}, err
	}
	return link.Listener{Advertised: l.Advertised, Dial: reachable(l.Bound)}, nil
}

// pickListener returns the listener with this name, which must have the protocol. Without a name, it returns the first one with the protocol.
func pickListener(listeners []handler.OpenListener, name, protocol string) (handler.OpenListener, error) {
	var names []string
	for _, d := range listeners {
		names = append(names, d.Name+" ("+d.Protocol+")")
	}
	i := slices.IndexFunc(listeners, func(d handler.OpenListener) bool {
		return d.Protocol == protocol && (name == "" || strings.EqualFold(d.Name, name))
	})
	if i >= 0 {
		return listeners[i], nil
	}
	what := "local.security.protocol=" + protocol
	if name != "" {
		what = "local.listener.name=" + name + " and " + what
	}
	return handler.OpenListener{}, fmt.Errorf("this cluster has no listener with %s. Its listeners are %s", what, strings.Join(names, ", "))
}

// reachable returns the address to connect to from this machine for a bound address.
func reachable(bound string) string {
	host, port, err := net.SplitHostPort(bound)
	if ip := net.ParseIP(host); err == nil && ip != nil && ip.IsUnspecified() {
		return net.JoinHostPort("localhost", port)
	}
	return bound
}
