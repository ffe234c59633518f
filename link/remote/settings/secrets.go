package settings

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/meta"
)

// Whoever may change a link cannot read its secrets. This file keeps such a user from having them sent to a server of their choice.

const (
	keyJAAS         = "sasl.jaas.config"
	keyClientSecret = "sasl.oauthbearer.client.credentials.client.secret"
)

// route says where a SASL login goes, and how it is protected.
type route struct {
	mechanism       string // empty without SASL
	addresses       []string
	issuer          string // of tokens
	tls, checksHost bool
	secrets         []string // the configs that have one
}

func routeOf(set map[string]string) (to route) {
	r := reader{v: config.Link.Values(set)}
	security := upper(r.text("security.protocol"), "")
	if strings.HasPrefix(security, "SASL") {
		to.mechanism = upper(r.text("sasl.mechanism"), "")
	}
	to.tls = strings.HasSuffix(security, "SSL")
	to.checksHost = to.tls && r.text("ssl.endpoint.identification.algorithm") != ""
	mapped, _ := parseAddressMap(r.text(KeyAddressMap)) // here and below, a value that cannot be read prevents all connections
	to.addresses = slices.AppendSeq(r.list(KeyBootstrap), maps.Values(mapped))
	login, _ := config.ParseJAAS(set[keyJAAS])
	to.issuer = cmp.Or(r.text("sasl.oauthbearer.token.endpoint.url"), login.Options["oauth.token.endpoint.uri"])
	for option := range login.Options {
		if option == "password" || strings.Contains(strings.ToLower(option), "secret") {
			to.secrets = []string{keyJAAS}
		}
	}
	if set[keyClientSecret] != "" && to.mechanism == "OAUTHBEARER" {
		to.secrets = append(to.secrets, keyClientSecret)
	}
	return to
}

// provesOnly reports whether a server learns only that the client knows the password.
func (to route) provesOnly() bool { return strings.HasPrefix(to.mechanism, "SCRAM-") }

func (to route) hasNewAddress(from route) bool {
	return slices.ContainsFunc(to.addresses, func(address string) bool { return !slices.Contains(from.addresses, address) })
}

// risk says how a secret that was given for another route could be read on this one. It is empty if it could not.
func (to route) risk(from route) string {
	switch {
	case to.mechanism == "" || len(to.secrets) == 0:
		return ""
	case from.tls && !to.tls, from.checksHost && !to.checksHost:
		return "with weaker TLS"
	case to.provesOnly():
		return ""
	case to.hasNewAddress(from), to.issuer != from.issuer:
		return "for a new address"
	case to.mechanism != from.mechanism: // the address may have changed while the secret was not sent
		return "for another kind of login"
	}
	return ""
}

// risk is the same for a schema registry.
func (r Registry) risk(from Registry) string {
	before, _ := url.Parse(from.URL)
	after, err := url.Parse(r.URL)
	switch {
	case r.Issuer != from.Issuer:
		return "for a new address"
	case err != nil || r.URL == "":
		return ""
	case before == nil || !strings.EqualFold(before.Host, after.Host):
		return "for a new address"
	case before.Scheme == "https" && after.Scheme != "https":
		return "without TLS"
	}
	return ""
}

// checkSecretsStay returns an error for each secret that a change would put at risk, and that was not given with it.
func checkSecretsStay(before, after map[string]string, given func(name string) bool) error {
	var faults []error
	need := func(risk string, names ...string) {
		for _, name := range names {
			if risk != "" && after[name] != "" && !given(name) {
				faults = append(faults, fmt.Errorf("the stored %s cannot be used %s. Set it again in the same command", name, risk))
			}
		}
	}
	to := routeOf(after)
	need(to.risk(routeOf(before)), to.secrets...)
	for _, side := range []string{"source", "target"} {
		r := readRegistry(config.Link.Values(after), side)
		need(r.risk(readRegistry(config.Link.Values(before), side)), r.Key("basic.auth.user.info"), r.Key("bearer.auth.token"),
			r.Key("bearer.auth.client.secret"))
	}
	return errors.Join(faults...)
}

// pinLogin returns stored credentials of a command as the changed link must keep them. If they would follow it to another server, they get
// the old values of its configs. A running fence needs them, so they can be neither removed nor a reason to refuse the change. This includes
// SCRAM, because a server could pass the login on, and these credentials may do more than the link.
func pinLogin(old, next *meta.Link, login meta.Secret) meta.Secret {
	var own map[string]string
	if json.Unmarshal([]byte(login.Reveal()), &own) != nil || own == nil {
		return login // it cannot be used
	}
	before, _ := ForLogin(old, "", own) // only a name can fail
	after, _ := ForLogin(next, "", own)
	from := routeOf(before)
	to := routeOf(after)
	moves := to.risk(from) != "" || len(to.secrets) > 0 && to.hasNewAddress(from)
	if !moves || !slices.ContainsFunc(to.secrets, func(name string) bool { return own[name] != "" }) {
		return login
	}
	for _, key := range config.Link.Keys() {
		if value := Value(before, key.Name); isOfConnection(key.Name) && value != Value(after, key.Name) {
			own[key.Name] = value
		}
	}
	text, err := json.Marshal(own)
	if err != nil {
		panic("BUG: strings cannot fail to marshal: " + err.Error())
	}
	return meta.NewSecret(string(text))
}
