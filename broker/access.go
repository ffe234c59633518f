package broker

import (
	"errors"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/auth"
	"github.com/hawserio/hawser/handler"
	"github.com/hawserio/hawser/internal/phrase"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest"
)

// access checks HTTP clients with the users and ACLs of the Kafka listeners. It implements rest.Access.
type access struct {
	b *Broker
	// login: clients without a login are rejected, whatever the ACLs say about User:ANONYMOUS.
	login bool
	// byName: all Kafka clients must log in, so "everyone" means every user. A client without a login gets only what names User:ANONYMOUS.
	byName bool
}

// restAccess returns nil if everybody may do everything.
func (b *Broker) restAccess(listeners []handler.Listener) rest.Access {
	asked := b.values.Text("hawser.http.authentication")
	now := (&configs{b}).values()
	var guarded, open bool
	for _, l := range listeners {
		hasLogin := l.SASL != nil || l.TLS != nil && strings.EqualFold(clientAuthOf(now, l.Name, false), "required")
		forBrokers := strings.EqualFold(l.Name, b.values.Text("inter.broker.listener.name"))
		guarded = guarded || hasLogin
		open = open || !hasLogin && !forBrokers
	}
	login := asked == "required" || asked == "auto" && b.acls == nil && guarded
	a := access{b: b, login: login, byName: asked == "auto" && b.acls != nil && guarded && !open}
	b.httpAccess.Store(&a)
	if b.acls != nil || login {
		return a
	}
	if b.http != nil && b.servesAnonymous() {
		if text := openAloud(b.http.listener.Addr().String(), asked); text != "" {
			b.log.Warn(text)
		}
	}
	return nil
}

// servesAnonymous reports whether the HTTP port lets clients in without a login. It serves nobody before the broker has started.
func (b *Broker) servesAnonymous() bool {
	certified := b.values.Text("hawser.http.security.protocol") == "SSL" &&
		b.values.ListenerText(httpListener, "", "ssl.client.auth") == "required"
	a := b.httpAccess.Load()
	return a != nil && !a.needsLogin() && !certified
}

func (a access) needsLogin() bool { return a.login || a.byName && !a.b.acls.Names(handler.Anonymous) }

func isLoopback(address string) bool {
	host, _, err := net.SplitHostPort(address)
	return err == nil && net.ParseIP(host).IsLoopback()
}

// metricsAccess returns nil if /metrics needs no login.
func (b *Broker) metricsAccess() rest.Access {
	if !b.values.Bool("hawser.http.metrics.authentication.enable") {
		return nil
	}
	return access{b: b, login: true}
}

// openAloud returns the warning about an HTTP port without authentication. It is empty if only this machine can reach the port.
func openAloud(address, asked string) string {
	if isLoopback(address) {
		return ""
	}
	return "the HTTP port " + address + " has no authentication (hawser.http.authentication=" + asked +
		"). Anyone who can reach it can use all topics and links, except the links with a login and their copies. " +
		"Listen on 127.0.0.1 (--http), or set hawser.http.authentication=required and create users, or set authorizer.class.name"
}

// Login implements rest.Access. It accepts a SASL user with HTTP Basic, a bearer token of OAUTHBEARER, or a client certificate.
func (a access) Login(r *http.Request) (string, error) {
	principal, err := a.who(r)
	if err == nil && principal == handler.Anonymous && a.needsLogin() {
		return "", kafka.Errorf(kafka.SaslAuthenticationFailed, "%s", a.b.howToLogIn())
	}
	return principal, err
}

const sendPassword = "Send the user name and password of a SASL user of this cluster with HTTP Basic authentication."

// howToLogIn describes which login a request is missing. If every Kafka client needs a certificate, there are no passwords to ask
// for.
func (b *Broker) howToLogIn() string {
	passwords := slices.ContainsFunc(b.guards, func(g *guard) bool {
		logins := g.logins.Load()
		return logins != nil && (g != b.httpGuard || logins.HasUsers())
	})
	switch {
	case passwords || len(b.meta.Image().Scrams) > 0:
		return "Authentication required (hawser.http.authentication). " + sendPassword
	case b.httpGuard.secured:
		return "Authentication required: send a " + phrase.ClientCertificate + ". No user of this cluster has a password."
	}
	return "Authentication required, but no user of this cluster has a password. To log in with a " + phrase.ClientCertificate + ", set " +
		"hawser.http.security.protocol=SSL and restart the broker. Or create a user with 'kafka-configs --entity-type users'."
}

func (a access) who(r *http.Request) (string, error) {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if strings.EqualFold(scheme, "bearer") {
		user, err := a.b.token(r, strings.TrimSpace(token))
		if err != nil {
			a.b.log.Warn("login failed", "listener", httpListener, "error", err, "client", r.RemoteAddr)
			return "", kafka.Errorf(kafka.SaslAuthenticationFailed, "Authentication failed: %s.", err)
		}
		return "User:" + user, nil
	}
	user, password, ok := r.BasicAuth()
	if !ok {
		return a.certified(r)
	}
	// A login that a Kafka listener accepts is accepted here too.
	known, err := a.b.passwords.Check(r.Context(), clientAddress(r), user, password, func() bool { return a.b.knows(user, password) })
	if err != nil {
		return "", err
	}
	if !known {
		a.b.log.Warn("login failed", "listener", httpListener, "user", user[:min(len(user), 100)], "client", r.RemoteAddr)
		return "", kafka.Errorf(kafka.SaslAuthenticationFailed, "Authentication failed: Invalid username or password. %s", sendPassword)
	}
	return "User:" + user, nil
}

// clientAddress returns the address of a client. If it cannot be read, the result is invalid and shared by all such clients.
func clientAddress(r *http.Request) netip.Addr {
	address, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return netip.Addr{}
	}
	return address.Addr()
}

// certified returns the name from a client certificate.
func (a access) certified(r *http.Request) (string, error) {
	if !a.b.httpGuard.secured {
		return handler.Anonymous, nil
	}
	name, err := a.b.httpGuard.principal(r.TLS)
	if err != nil {
		a.b.log.Info("certificate refused", "client", r.RemoteAddr, "err", err)
		return "", kafka.Errorf(kafka.SaslAuthenticationFailed, "Authentication failed: the certificate's subject does not map to a principal.")
	}
	if name == "" {
		return handler.Anonymous, nil
	}
	return name, nil
}

// Allowed implements rest.Access.
func (a access) Allowed(r *http.Request, principal string, op rest.Operation, res rest.Resource) bool {
	if a.b.acls == nil {
		return true
	}
	operation, err1 := kmsg.ParseACLOperation(string(op))
	kind, err2 := kmsg.ParseACLResourceType(res.Type)
	if errors.Join(err1, err2) != nil {
		return false
	}
	name := res.Name
	if kind == kmsg.ACLResourceTypeCluster {
		name = auth.ClusterName
	}
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		host = r.RemoteAddr
	}
	if a.byName && principal == handler.Anonymous {
		return a.b.acls.AllowedByName(principal, host, operation, kind, name)
	}
	return a.b.acls.Allowed(principal, host, operation, kind, name)
}

// reservedUsers returns the names that the configs of this broker give to somebody: its super users, and the users of sasl.jaas.config.
func (b *Broker) reservedUsers() map[string]bool {
	names := map[string]bool{}
	for principal := range auth.ParseSuperUsers(b.values.Text("super.users")) {
		if name, is := strings.CutPrefix(principal, "User:"); is {
			names[name] = true
		}
	}
	if b.bound.Load() == nil {
		return names // the guards are still being added
	}
	for _, g := range b.guards {
		if logins := g.logins.Load(); logins != nil {
			for _, name := range logins.PlainUsers() {
				names[name] = true
			}
		}
	}
	return names
}
