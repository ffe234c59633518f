package broker

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/auth"
	"github.com/hawserio/hawser/auth/stores"
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/handler"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/remote/source"
)

// openSecurity creates the authorizer, if one is configured, and loads ACLs, credentials and quotas.
func (b *Broker) openSecurity(context.Context) error {
	switch class := b.values.Text("authorizer.class.name"); class {
	case "":
		b.keeper = auth.NewKeeperWithoutACLs(b.router.Announced())
	case config.StandardAuthorizer:
		b.keeper = auth.NewKeeper(b.router.Announced())
		b.acls = auth.NewAuthorizer(b.meta.Image, auth.Rules{
			SuperUsers:    auth.ParseSuperUsers(b.values.Text("super.users")),
			AllowUnlisted: b.values.Bool("allow.everyone.if.no.acl.found"),
		})
	default:
		return fmt.Errorf("authorizer.class.name is %s. hawser supports only %s", class, config.StandardAuthorizer)
	}
	return nil
}

// linkLimits returns what links may use of the machine. unlisted applies to a list that is not set.
func (b *Broker) linkLimits(unlisted ...string) *source.Limits {
	list := func(name string) []string {
		if !b.values.Set(name) {
			return unlisted
		}
		return b.values.List(name)
	}
	return &source.Limits{Files: list("hawser.link.files"), AWS: list("hawser.link.aws.identities")}
}

// isSuperUser reports whether no ACL limits a principal.
func (b *Broker) isSuperUser(principal string) bool {
	return b.acls == nil || auth.ParseSuperUsers(b.values.Text("super.users"))[principal]
}

// dialSource connects a link. The link can use only those credentials of the machine that the broker's configs allow.
func (b *Broker) dialSource(cfg source.Config) (link.Source, error) {
	if err := b.linkLimits("*").Check(cfg.Security); err != nil {
		return nil, err
	}
	cfg.Security.OAuth.Allowed = source.Allowed{Files: b.values.List("hawser.link.token.files"),
		Google: b.values.Bool("hawser.link.google.credentials.enable")}
	if cfg.Dial == nil {
		cfg.Dial = b.cfg.Machine.Dial
	}
	cluster, err := source.Dial(cfg)
	if err != nil {
		return nil, err
	}
	return cluster, nil
}

// authorizer returns a nil interface if there is no authorizer, and not an interface with a nil pointer.
func (b *Broker) authorizer() handler.Authorizer {
	if b.acls == nil {
		return nil
	}
	return b.acls
}

// mayDescribe reports whether a client may see a topic that matches the regular expression of its subscription.
func (b *Broker) mayDescribe(from group.Client, topic string) bool {
	if from.Principal == handler.Anonymous && b.closed().Hides(topic) {
		return false
	}
	return b.acls == nil || b.acls.Allowed(from.Principal, from.Host, kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, topic)
}

// listeners returns the Kafka listeners to open: those of the configuration, or one at the address of --kafka, which has the security of
// the listener PLAINTEXT in the configuration.
func (b *Broker) listeners() ([]handler.Listener, error) {
	protocols, err := config.ParseProtocolMap(b.values.Text("listener.security.protocol.map"))
	if err != nil {
		return nil, err
	}
	told, err := b.values.Advertised()
	if err != nil {
		return nil, err
	}
	var all []handler.Listener
	if b.values.IsDefault("listeners") {
		made := handler.Listener{Name: listenerName, Address: b.cfg.Kafka}
		if made.AdvertisedHost, made.AdvertisedPort, err = advertised(b.cfg.Advertise); err != nil {
			return nil, err
		}
		if l, set := told[listenerName]; set && b.cfg.Advertise == "" {
			made.AdvertisedHost, made.AdvertisedPort = l.Host, int32(l.Port)
		}
		all = append(all, made)
	} else {
		bound, err := b.values.Listeners()
		if err != nil {
			return nil, err
		}
		for _, l := range bound {
			all = append(all, handler.Listener{Name: l.Name, Address: l.Address(), AdvertisedHost: told[l.Name].Host,
				AdvertisedPort: int32(told[l.Name].Port)})
		}
	}
	for i := range all {
		protocol, known := protocols[all[i].Name]
		if !known {
			return nil, fmt.Errorf("listener %s has no entry in listener.security.protocol.map", all[i].Name)
		}
		if err := b.secure(&all[i], protocol); err != nil {
			return nil, fmt.Errorf("listener %s: %w", all[i].Name, err)
		}
		// As in Kafka, the only listener is not exempt from max.connections, because it is also that of the clients.
		all[i].InterBroker = len(all) > 1 && b.isPeerListener(all[i].Name)
	}
	return all, nil
}

// clientAuthOf returns ssl.client.auth. Kafka applies it to a SASL_SSL listener only if it is set for this listener (KIP-684).
func clientAuthOf(v config.Values, listener string, withSASL bool) string {
	if own, _ := v.OfListener(listener, "ssl.client.auth"); withSASL {
		return own
	}
	return v.ListenerText(listener, "", "ssl.client.auth")
}

// tlsOf returns the TLS of a guard's listener, and the rules that name clients by their certificates.
func tlsOf(v config.Values, g *guard) (*tls.Config, *auth.Mapping, error) {
	listener := g.listener
	text := func(name string) string { return v.ListenerText(listener, "", name) }
	clientAuth := clientAuthOf(v, listener, g.asked && listener != httpListener)
	mapping, err := auth.ParseMapping(text("ssl.principal.mapping.rules"))
	if err != nil {
		return nil, nil, err
	}
	made, err := auth.NewTLS(auth.TLSConfig{
		KeyStore: stores.Store{
			Certificates: text("ssl.keystore.certificate.chain"), Key: text("ssl.keystore.key"), Location: text("ssl.keystore.location"),
			Password: text("ssl.keystore.password"), KeyPassword: text("ssl.key.password"), KeyLocation: text("hawser.ssl.key.location"),
		},
		TrustStore: trustStore(text),
		ClientAuth: clientAuth, Ciphers: v.ListenerList(listener, "ssl.cipher.suites"), Protocols: strings.Split(strings.ReplaceAll(text("ssl.enabled.protocols"), " ", ""), ","),
	})
	return made, mapping, err
}

// secure adds the TLS and login settings for its protocol to a listener.
func (b *Broker) secure(l *handler.Listener, protocol string) error {
	g := &guard{listener: l.Name, secured: strings.HasSuffix(protocol, "SSL"), asked: strings.HasPrefix(protocol, "SASL")}
	if err := b.addGuard(g); err != nil {
		return err
	}
	if g.secured {
		l.TLS, l.Principal = g.config(), g.principal
	}
	if g.asked {
		l.SASL = g
	}
	return nil
}

func trustStore(text func(name string) string) stores.Store {
	return stores.Store{Certificates: text("ssl.truststore.certificates"), Location: text("ssl.truststore.location"),
		Password: text("ssl.truststore.password")}
}

// metaTLS returns the TLS settings for the external etcd, or nil without TLS.
func metaTLS(values config.Values) (*tls.Config, error) {
	if values.Text("hawser.metadata.security.protocol") != "SSL" {
		return nil, nil
	}
	text := func(name string) string { return values.Text("hawser.metadata." + name) }
	made := &tls.Config{MinVersion: tls.VersionTLS12}
	if trust := (stores.Store{Location: text("ssl.truststore.location"), Password: text("ssl.truststore.password")}); trust.Given() {
		roots, err := trust.Roots()
		if err != nil {
			return nil, fmt.Errorf("read hawser.metadata.ssl.truststore: %w", err)
		}
		made.RootCAs = roots
	}
	own := stores.Store{Location: text("ssl.keystore.location"), Password: text("ssl.keystore.password"),
		KeyPassword: text("ssl.key.password")}
	if !own.Given() {
		return made, nil
	}
	pair, err := own.LiveKeyPair()
	if err != nil {
		return nil, fmt.Errorf("read hawser.metadata.ssl.keystore: %w", err)
	}
	made.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return pair.Current(time.Now()) }
	return made, nil
}

// httpListener is the listener name for security configs of the HTTP port: listener.name.http.…
const httpListener = "http"

// loginsOf returns the login methods of a listener.
func (b *Broker) loginsOf(v config.Values, listener string) (*auth.SASL, error) {
	mechanisms := strings.Split(strings.ToUpper(strings.ReplaceAll(v.ListenerText(listener, "", "sasl.enabled.mechanisms"), " ", "")), ",")
	c := auth.SASLConfig{
		Mechanisms: mechanisms,
		JAAS:       v.ListenerText(listener, auth.Plain, "sasl.jaas.config"),
		Image:      b.meta.Image,
		Longest: func(mechanism string) time.Duration {
			return (&configs{b}).values().ListenerMillis(listener, mechanism, "connections.max.reauth.ms") // the current value
		},
	}
	if slices.Contains(mechanisms, auth.OAuthBearer) {
		tokens, err := b.tokensOf(v, listener)
		if err != nil {
			return nil, err
		}
		c.Tokens = tokens
	}
	return auth.NewSASL(c)
}

// tokensOf returns how a listener checks bearer tokens.
func (b *Broker) tokensOf(v config.Values, listener string) (*auth.Tokens, error) {
	text := func(name string) string { return v.ListenerText(listener, auth.OAuthBearer, name) }
	millis := func(name string) time.Duration {
		return v.ListenerMillis(listener, auth.OAuthBearer, name)
	}
	c := auth.TokenConfig{
		URL: text("sasl.oauthbearer.jwks.endpoint.url"),
		JWKS: auth.JWKSConfig{
			Refresh:    millis("sasl.oauthbearer.jwks.endpoint.refresh.ms"),
			Backoff:    millis("sasl.oauthbearer.jwks.endpoint.retry.backoff.ms"),
			BackoffMax: millis("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms"),
		},
		Issuer:     text("sasl.oauthbearer.expected.issuer"),
		Skew:       1000 * millis("sasl.oauthbearer.clock.skew.seconds"),
		SubClaim:   text("sasl.oauthbearer.sub.claim.name"),
		ScopeClaim: text("sasl.oauthbearer.scope.claim.name"),
		Unsecured:  strings.EqualFold(text("hawser.sasl.oauthbearer.unsecured.enable"), "true"),
		Logger:     b.log,
	}
	for one := range strings.SplitSeq(text("sasl.oauthbearer.expected.audience"), ",") {
		one = strings.TrimSpace(one)
		if one != "" {
			c.Audience = append(c.Audience, one)
		}
	}
	// The trust store of the listener is not used, because it is for client certificates.
	own := func(name string) string {
		return v.Text("listener.name." + strings.ToLower(listener) + ".oauthbearer." + name)
	}
	if trust := trustStore(own); trust.Given() {
		roots, err := trust.Roots()
		if err != nil {
			return nil, fmt.Errorf("read ssl.truststore: %w", err)
		}
		c.JWKS.TLS = &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
	}
	return auth.NewTokens(c)
}

func portOf(address string) (string, int32) {
	host, text, err := net.SplitHostPort(address)
	if err != nil {
		return "", 0
	}
	port, err := strconv.ParseInt(text, 10, 32)
	if err != nil {
		return "", 0
	}
	return host, int32(port)
}
