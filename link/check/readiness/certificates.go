package readiness

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/brief"
)

// The bootstrap address passes TLS on. So clients check its name against the source's certificate today, and against hawser's after a failover.

const (
	partCertificates = "certificates"
	handshakeMax     = 10 * time.Second
	// serversTried limits the brokers of the source whose certificates a check reads.
	serversTried = 32
)

// BootstrapRoute says where the bootstrap address leads. It is zero if the link has none.
type BootstrapRoute struct {
	Address  string // host:port, as it is bound
	Listener string // of this cluster
	Servers  []string
}

// host is empty if the address is bound to all interfaces.
func (r BootstrapRoute) host() string {
	host, _, _ := net.SplitHostPort(r.Address)
	if net.ParseIP(host).IsUnspecified() {
		return ""
	}
	return host
}

// bootstrapCertificate is nil unless a listener with TLS serves the bootstrap address.
func (h Here) bootstrapCertificate() *x509.Certificate {
	for _, l := range h.Listeners {
		if l.Name == h.Route.Listener {
			return l.Leaf
		}
	}
	return nil
}

// readCertificates returns what the servers behind the bootstrap address show, by server. One that is down shows clients nothing either.
func readCertificates(ctx context.Context, route BootstrapRoute) (map[string]*x509.Certificate, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeMax)
	defer cancel()
	servers := route.Servers[:min(len(route.Servers), serversTried)]
	leaves := make([]*x509.Certificate, len(servers))
	errs := make([]error, len(servers))
	var work sync.WaitGroup
	for i, server := range servers {
		work.Go(func() { leaves[i], errs[i] = certificateOf(ctx, server, route.host()) })
	}
	work.Wait()
	found := map[string]*x509.Certificate{}
	for i, leaf := range leaves {
		if leaf != nil {
			found[servers[i]] = leaf
		}
	}
	if len(found) == 0 && len(errs) > 0 {
		return nil, errs[0]
	}
	return found, nil
}

// certificateOf sends nothing after the handshake, so it need not trust the server. It also works if the server then asks for a client certificate.
func certificateOf(ctx context.Context, server, name string) (leaf *x509.Certificate, _ error) {
	dialer := tls.Dialer{Config: &tls.Config{ServerName: name, InsecureSkipVerify: true, VerifyConnection: func(s tls.ConnectionState) error {
		if len(s.PeerCertificates) == 0 {
			return errors.New("the server shows no certificate")
		}
		leaf = s.PeerCertificates[0]
		return nil
	}}}
	conn, err := dialer.DialContext(ctx, "tcp", server)
	if err == nil {
		conn.Close()
	}
	return leaf, err
}

func (f *findings) bootstrapCertificates(here Here, there There) {
	own := here.bootstrapCertificate()
	if own == nil || len(there.Certificates) == 0 {
		return
	}
	all := map[string]*x509.Certificate{"listener " + here.Route.Listener + " of this cluster": own}
	for server, leaf := range there.Certificates {
		all["the source's "+server] = leaf
	}
	const code = "BOOTSTRAP_CERTIFICATE"
	host := here.Route.host()
	switch lacking, common := lackingName(all, host), commonNames(all); {
	case len(lacking) == 0:
	case len(lacking) < len(all):
		fix := "add " + host + " to that certificate"
		if len(common) > 0 {
			fix += fmt.Sprintf(", or acknowledge this if clients reach the address as %s", brief.List(common, 5))
		}
		f.add(Error, code, host, fix, "Clients of the bootstrap address refuse the certificate of %s, because it lacks that name.", brief.List(lacking, 5))
	case len(common) == 0:
		f.add(Error, code, "", "add the name that clients use to the certificates of both clusters",
			"No name is in the certificates of both clusters. So clients of the bootstrap address refuse one of them.")
	default:
		f.add(Warning, "BOOTSTRAP_NAME_UNKNOWN", "", "acknowledge this if clients use such a name. Otherwise, add theirs to both certificates",
			"The certificates of both clusters fit the bootstrap address only under these names: %s.", brief.List(common, 5))
	}
}

// lackingName lists the owners of the certificates that are not valid for a name, sorted.
func lackingName(all map[string]*x509.Certificate, name string) []string {
	name = strings.Replace(name, "*", "any-name", 1)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(owner string) bool { return all[owner].VerifyHostname(name) == nil })
}

func commonNames(all map[string]*x509.Certificate) (names []string) {
	for _, leaf := range all {
		names = append(names, leaf.DNSNames...)
		for _, ip := range leaf.IPAddresses {
			names = append(names, ip.String())
		}
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return len(lackingName(all, name)) > 0 })
}
