package settings

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/meta"
)

// Keys of the configs for clients that change between the clusters of a link.
const (
	KeyClientListener = "client.bootstrap.listener"
	KeyClientLocal    = "client.bootstrap.local.listener"
	KeyClientServers  = "client.bootstrap.servers"
	KeyRedirect       = "client.redirect.listeners"
	KeyRedirectMap    = "client.redirect.address.map"
	KeyClientTarget   = "client.target"
	KeySourceIDs      = "mirror.source.topic.ids"
	KeyForward        = "produce.forward.enable"
	KeyForwardStrict  = "produce.forward.strict"
	KeyForwardWait    = "produce.forward.hold.ms"
	KeyForwardOpen    = "produce.forward.without.acls"
	KeyConfirmIDs     = "transaction.confirm.ids"
)

// Clients reads those configs. Requests of clients use it, so it reads the stored record, which a running link applies a moment later.
type Clients struct{ r reader }

// ClientsOf reads the plain configs of a link.
func ClientsOf(set map[string]string) Clients { return Clients{reader{v: config.Link.Values(set)}} }

// Address returns where the bootstrap address is bound, or "".
func (c Clients) Address() string { return strings.TrimSpace(c.r.text(KeyClientListener)) }

// Listener returns the listener that serves the bootstrap address, or "" if hawser chooses it.
func (c Clients) Listener() string {
	return strings.ToUpper(strings.TrimSpace(c.r.text(KeyClientLocal)))
}

// Entrance returns what the configs say about the listener of the source that the bootstrap address leads to.
func Entrance(link *meta.Link) apps.Entrance {
	c := ClientsOf(link.Configs)
	e := apps.Entrance{Named: c.Listener()}
	if ConnectionOf(link.Configs) != protocol.Outbound {
		return e
	}
	servers, own, all := c.r.list(KeyClientServers), c.r.list(KeyBootstrap), All(link)
	e.Shared = len(servers) == 0 || slices.ContainsFunc(servers, func(address string) bool { return slices.Contains(own, address) })
	e.Link = apps.Listener{Protocol: upper(c.r.text("security.protocol"), "PLAINTEXT"),
		Certificate: all["ssl.keystore.location"] != "" || all["ssl.keystore.key"] != ""}
	return e
}

// Servers returns the addresses of the source that the bootstrap address leads to.
func (c Clients) Servers() []string {
	list := c.r.list(KeyClientServers)
	if len(list) == 0 && upper(c.r.text(KeyConnection), protocol.Outbound) == protocol.Outbound {
		list = c.r.list(KeyBootstrap)
	}
	mapped, _ := config.ParseAddressMap(c.r.text(KeyAddressMap)) // the table has checked it
	for i, address := range list {
		if _, bare, is := strings.Cut(address, "://"); is {
			list[i] = bare
		}
		if to, is := mapped[list[i]]; is {
			list[i] = to
		}
	}
	return list
}

// ClientServers returns client.bootstrap.servers as clients reach them, without the address map of the link.
func (c Clients) ClientServers() []string { return c.r.list(KeyClientServers) }

// Redirected returns the names of the listeners whose clients follow the topics, in upper case.
func (c Clients) Redirected() []string {
	list := c.r.list(KeyRedirect)
	for i := range list {
		list[i] = strings.ToUpper(list[i])
	}
	return list
}

// RedirectMap returns the addresses for redirected clients, by the address that the link gets.
func (c Clients) RedirectMap() map[string]string {
	mapped, _ := config.ParseAddressMap(c.r.text(KeyRedirectMap)) // the table has checked it
	return mapped
}

// Moves reports whether the link tells clients where to go.
func (c Clients) Moves() bool { return c.Address() != "" || len(c.Redirected()) > 0 }

// Target returns client.target.
func (c Clients) Target() string {
	return strings.ToLower(strings.TrimSpace(c.r.text(KeyClientTarget)))
}

// SourceIDs returns mirror.source.topic.ids. A topic with a prefix is not the one that clients of the source know.
func (c Clients) SourceIDs() string {
	if c.r.text(KeyPrefix) != "" {
		return config.SourceIDsNone
	}
	return strings.ToLower(strings.TrimSpace(c.r.text(KeySourceIDs)))
}

// Confirms reports whether transaction.confirm.ids has an ID.
func (c Clients) Confirms(id string) bool { return isListed(c.r.list(KeyConfirmIDs), id) }

// isListed reports whether a list has a name. An entry can end with *.
func isListed(list []string, name string) bool {
	return slices.ContainsFunc(list, func(entry string) bool {
		prefix, open := strings.CutSuffix(entry, "*")
		return entry == name || open && strings.HasPrefix(name, prefix)
	})
}

// SuspensionMax returns produce.forward.hold.ms.
func (c Clients) SuspensionMax() time.Duration { return c.r.millis(KeyForwardWait, 5*time.Second) }

// Forwards reports whether a link passes writes on to its source. link can be nil.
func Forwards(link *meta.Link) bool { return link != nil && IsTrue(link.Configs[KeyForward]) }

// ForwardsStrictly reports whether a link acknowledges only the forwarded writes that are mirrored. link can be nil.
func ForwardsStrictly(link *meta.Link) bool {
	return Forwards(link) && IsTrue(link.Configs[KeyForwardStrict])
}

// checkClients returns an error if the configs for clients do not fit the rest of a link. They have passed the table's check.
func checkClients(set map[string]string) error {
	c, mode := ClientsOf(set), ModeOf(set)
	switch {
	case (c.Moves() || IsTrue(set[KeyForward])) && (mode == protocol.Source || mode == config.ModePush):
		return fmt.Errorf("a link with the mode %s has no mirror topics. Remove %s, %s and %s", mode, KeyClientListener, KeyRedirect, KeyForward)
	case c.Moves() && PrefixOf(set) != "":
		return fmt.Errorf("clients cannot follow topics that have another name on each cluster. Remove %s and %s, or use a link without a prefix",
			KeyClientListener, KeyRedirect)
	case c.Address() != "" && len(c.Servers()) == 0:
		return fmt.Errorf("%s needs %s on a link that opens no connections. Set it to brokers of the source that this cluster can reach",
			KeyClientListener, KeyClientServers)
	case c.Address() != "" && slices.Contains(c.Servers(), c.Address()):
		return fmt.Errorf("the bootstrap address %s would lead to itself. Name brokers of the source in %s and %s", c.Address(), KeyBootstrap,
			KeyClientServers)
	}
	return nil
}
