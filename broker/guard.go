package broker

import (
	"crypto/tls"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/hawserio/hawser/auth"
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/handler"
	"github.com/hawserio/hawser/kafka"
)

// guard has the TLS and login settings of one listener or of the HTTP port. A config change replaces them for new connections. It
// implements handler.Authenticator.
type guard struct {
	listener       string
	secured, asked bool // uses TLS, requires a login

	tls     atomic.Pointer[tls.Config]
	mapping atomic.Pointer[auth.Mapping]
	logins  atomic.Pointer[auth.SASL]
	// The configs that the current settings were created from.
	tlsOf, loginsOf atomic.Pointer[string]
}

// config returns TLS settings that follow config changes.
func (g *guard) config() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		now := g.tls.Load()
		if now.GetConfigForClient == nil {
			return now, nil
		}
		return now.GetConfigForClient(hello)
	}}
}

func (g *guard) principal(state *tls.ConnectionState) (string, error) {
	return g.mapping.Load().PrincipalOf(state)
}

// Mechanisms implements handler.Authenticator.
func (g *guard) Mechanisms() []string { return g.logins.Load().Mechanisms() }

// Begin implements handler.Authenticator.
func (g *guard) Begin(mechanism string) (handler.Exchange, error) {
	exchange, err := g.logins.Load().Begin(mechanism)
	if err != nil {
		return nil, err
	}
	return exchange, nil
}

// The configs for TLS and logins.
var (
	tlsKeys = []string{"ssl.keystore.certificate.chain", "ssl.keystore.key", "ssl.keystore.location", "ssl.keystore.password",
		"ssl.key.password", "hawser.ssl.key.location",
		"ssl.truststore.certificates", "ssl.truststore.location", "ssl.truststore.password", "ssl.client.auth", "ssl.enabled.protocols",
		"ssl.cipher.suites", "ssl.principal.mapping.rules"}
	loginKeys = []string{"sasl.enabled.mechanisms", "sasl.jaas.config"}
)

// textOf joins these configs of a listener, to detect changes.
func textOf(v config.Values, listener, mechanism string, names []string) *string {
	var text strings.Builder
	for _, name := range names {
		fmt.Fprintf(&text, "%q", v.ListenerText(listener, mechanism, name))
	}
	all := text.String()
	return &all
}

// renew creates new settings if the configs have changed, and returns a function that applies them.
func (g *guard) renew(b *Broker, v config.Values) (apply func(), err error) {
	apply = func() {}
	if now := textOf(v, g.listener, "", tlsKeys); g.secured && (g.tlsOf.Load() == nil || *g.tlsOf.Load() != *now) {
		made, mapping, err := tlsOf(v, g)
		if err != nil {
			return nil, err
		}
		apply = func() {
			g.tls.Store(made)
			g.mapping.Store(mapping)
			g.tlsOf.Store(now)
		}
	}
	if now := textOf(v, g.listener, auth.Plain, loginKeys); g.asked && (g.loginsOf.Load() == nil || *g.loginsOf.Load() != *now) {
		logins, err := b.loginsOf(v, g.listener)
		if err != nil {
			return nil, err
		}
		first := apply
		apply = func() {
			first()
			g.logins.Store(logins)
			g.loginsOf.Store(now)
		}
	}
	return apply, nil
}

// addGuard creates a guard with the current configs.
func (b *Broker) addGuard(g *guard) error {
	v, err := b.secrets()
	if err != nil {
		return err
	}
	apply, err := g.renew(b, v)
	if err != nil {
		return err
	}
	apply()
	b.guards = append(b.guards, g)
	return nil
}

// secrets returns all configs, with the sensitive ones decrypted.
func (b *Broker) secrets() (config.Values, error) {
	node, cluster, static := (&configs{b}).Broker()
	opened, err := b.openConfigs(strconv.Itoa(int(b.cfg.NodeID)), node)
	return config.Broker.Values(opened, cluster, static), err
}

// openConfigs decrypts the sensitive dynamic configs of an entity.
func (b *Broker) openConfigs(entity string, set map[string]string) (map[string]string, error) {
	opened := maps.Clone(set)
	for name, sealed := range set {
		if key, ok := config.Broker.Key(name); !ok || !key.Sensitive {
			continue
		}
		text, err := b.meta.OpenConfig(entity, name, sealed)
		if err != nil {
			return nil, err
		}
		opened[name] = text
	}
	return opened, nil
}

// sealConfigs encrypts the sensitive configs that have changed.
func (b *Broker) sealConfigs(entity string, before, wanted map[string]string) (map[string]string, error) {
	sealed := maps.Clone(wanted)
	for name, text := range wanted {
		stored, wasSet := before[name]
		if key, ok := config.Broker.Key(name); !ok || !key.Sensitive || wasSet && stored == text {
			continue
		}
		var err error
		if sealed[name], err = b.meta.SealConfig(entity, name, text); err != nil {
			return nil, err
		}
	}
	return sealed, nil
}

// CheckBroker implements handler.Configs. It checks that the files and settings for listeners exist and match.
func (c *configs) CheckBroker(entity string, wanted map[string]string) error {
	node, cluster, static := c.Broker()
	if entity == "" {
		cluster = wanted
	} else {
		node = wanted
	}
	names := []string{httpListener}
	for _, g := range c.b.guards {
		names = append(names, strings.ToLower(g.listener))
	}
	for name := range wanted {
		if listener := config.ListenerOf(name); listener != "" && !slices.Contains(names, listener) &&
			!slices.ContainsFunc(c.b.listening, func(l handler.Listener) bool { return strings.EqualFold(l.Name, listener) }) {
			return kafka.Errorf(kafka.InvalidRequest, "Cannot set %s: there is no listener named %s.", name, listener)
		}
	}
	opened, err := c.b.openMixed(node)
	if err != nil {
		return err
	}
	v := config.Broker.Values(opened, cluster, static)
	for _, g := range c.b.guards {
		if _, err := g.renew(c.b, v); err != nil {
			return kafka.Errorf(kafka.InvalidRequest, "Cannot update the security of listener %s: %v.", g.listener, err)
		}
	}
	return nil
}

// openMixed is openConfigs for values of which some are new and not encrypted yet.
func (b *Broker) openMixed(set map[string]string) (map[string]string, error) {
	entity := strconv.Itoa(int(b.cfg.NodeID))
	stored := b.meta.Image().Configs[entity]
	old := map[string]string{}
	for name, text := range set {
		if sealed, wasSet := stored[name]; wasSet && sealed == text {
			old[name] = text
		}
	}
	opened, err := b.openConfigs(entity, old)
	if err != nil {
		return nil, err
	}
	mixed := maps.Clone(set)
	for name := range old {
		delete(mixed, name)
	}
	maps.Copy(mixed, opened)
	return mixed, nil
}

// obey applies changed dynamic configs.
func (b *Broker) obey() {
	b.obeying.Lock() // the last caller has read the latest values
	defer b.obeying.Unlock()
	b.setLogLevel((&configs{b}).values())
	v, err := b.secrets()
	if err != nil {
		b.log.Error("cannot read the stored security configs. The listeners keep their current security settings", "err", err)
		return
	}
	for _, g := range b.guards {
		apply, err := g.renew(b, v)
		if err != nil {
			b.log.Error("cannot apply the new security configs of a listener. It keeps its current settings", "listener", g.listener, "err", err)
			continue
		}
		apply()
	}
	if b.kafka != nil {
		b.kafka.SetLimits(kafkaSettings(v))
	}
}

// knows reports whether a user and password are valid on any listener with logins or on the HTTP port.
func (b *Broker) knows(user, password string) bool {
	return slices.ContainsFunc(b.guards, func(g *guard) bool {
		logins := g.logins.Load()
		return logins != nil && logins.CheckPassword(user, password)
	})
}

// hasOtherPassword reports whether the sasl.jaas.config of a listener has another password for a user.
func (b *Broker) hasOtherPassword(user, password string) bool {
	return slices.ContainsFunc(b.guards, func(g *guard) bool {
		logins := g.logins.Load()
		return logins != nil && logins.HasOtherPassword(user, password)
	})
}

// token checks a bearer token for the HTTP port.
func (b *Broker) token(r *http.Request, text string) (user string, err error) {
	return b.httpGuard.logins.Load().CheckToken(r.Context(), text)
}
