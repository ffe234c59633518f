package settings

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/hawserio/hawser/auth/stores"
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/meta"
)

// KeySchemaSync turns schema sync on.
const KeySchemaSync = "schema.sync.enable"

// Schemas is how schemas are synced.
type Schemas struct {
	Enabled        bool
	Period         time.Duration
	Source, Target Registry
}

// Registry is how a link reaches a schema registry. Never log it.
type Registry struct {
	Side                 string // source or target
	URL                  string // empty if there is none
	UserInfo, Token      string
	KeyStore, TrustStore stores.Store

	Issuer, ClientID, ClientSecret, Scope string // of OAuth
	Cluster, Pool                         string // of Confluent Cloud
}

// LoginKey returns the config that says who the link is there.
func (r Registry) LoginKey() string {
	switch {
	case r.Issuer != "":
		return r.Key("bearer.auth.client.id")
	case r.Token != "":
		return r.Key("bearer.auth.token")
	}
	return r.Key("basic.auth.user.info")
}

// Key returns the name of one of its configs.
func (r Registry) Key(name string) string { return config.SchemaSyncPrefix + r.Side + "." + name }

// SchemasOf returns a link's configs of schema sync. It opens no file, so a missing one cannot stop the mirroring of records.
func SchemasOf(link *meta.Link) Schemas { return readSchemas(All(link)) }

func readSchemas(set map[string]string) Schemas {
	r := reader{v: config.Link.Values(set)}
	return Schemas{Enabled: r.on(KeySchemaSync), Period: r.millis("schema.sync.ms", 5*time.Second),
		Source: readRegistry(r.v, "source"), Target: readRegistry(r.v, "target")}
}

func readRegistry(v config.Values, side string) Registry {
	r := reader{v, Registry{Side: side}.Key("")}
	keys, trusted := readStores(r)
	return Registry{Side: side, URL: strings.TrimRight(strings.TrimSpace(r.text("url")), "/"), UserInfo: r.text("basic.auth.user.info"),
		Token: r.text("bearer.auth.token"), KeyStore: keys, TrustStore: trusted,
		Issuer: r.text("bearer.auth.issuer.endpoint.url"), ClientID: r.text("bearer.auth.client.id"), ClientSecret: r.text("bearer.auth.client.secret"),
		Scope: r.text("bearer.auth.scope"), Cluster: r.text("bearer.auth.logical.cluster"), Pool: r.text("bearer.auth.identity.pool.id")}
}

func checkSchemas(set map[string]string) error {
	s := readSchemas(set)
	if err := errors.Join(s.Source.check(), s.Target.check()); err != nil || !s.Enabled {
		return err
	}
	switch mode := ModeOf(set); {
	case mode != protocol.Destination:
		return fmt.Errorf("%s needs a link with the mode DESTINATION, but this one has %s. Mirror the topic %s instead", KeySchemaSync, mode,
			config.SchemasTopic)
	case s.Source.URL == "" || s.Target.URL == "":
		return fmt.Errorf("%s is true, so set %s and %s", KeySchemaSync, s.Source.Key("url"), s.Target.Key("url"))
	case strings.EqualFold(s.Source.URL, s.Target.URL):
		return fmt.Errorf("%s and %s are the same. The target must be another registry", s.Source.Key("url"), s.Target.Key("url"))
	case strings.Contains(s.Target.URL, "/ccompat"):
		return fmt.Errorf("%s names an Apicurio Registry. That ignores requested IDs, so it cannot be the target. Use a registry with the mode IMPORT",
			s.Target.Key("url"))
	}
	return nil
}

// checkNotSwapped protects the source registry in an outage. At its end, the link gives the target the mode IMPORT, also if that is in use.
func checkNotSwapped(link *meta.Link, set map[string]string) error {
	before := SchemasOf(link)
	source, target := before.Source, readSchemas(set).Target
	if link.Schemas == nil || link.Schemas.Phase == "" || target.URL == "" || target.URL == before.Target.URL || !strings.EqualFold(source.URL, target.URL) {
		return nil
	}
	return fmt.Errorf("%s cannot be the source registry. Keep both URLs after a failover: the failback copies the new schemas to %s", target.Key("url"),
		source.Key("url"))
}

func (r Registry) check() error {
	switch {
	case strings.ContainsAny(r.URL, "@?#"): // whoever may describe the link sees the URL. A login with a slash would pass as host and path
		return fmt.Errorf("%s cannot have a user or a query. Put the login into %s", r.Key("url"), r.Key("basic.auth.user.info"))
	case r.UserInfo != "" && r.Token != "":
		return fmt.Errorf("set only one of %s and %s", r.Key("basic.auth.user.info"), r.Key("bearer.auth.token"))
	case r.Issuer != "" && r.UserInfo+r.Token != "":
		return fmt.Errorf("with %s, remove %s and %s", r.Key("bearer.auth.issuer.endpoint.url"), r.Key("basic.auth.user.info"), r.Key("bearer.auth.token"))
	case (r.Issuer == "") != (r.ClientID == "") || (r.Issuer == "") != (r.ClientSecret == ""):
		return fmt.Errorf("OAuth needs all of %s, %s and %s", r.Key("bearer.auth.issuer.endpoint.url"), r.Key("bearer.auth.client.id"),
			r.Key("bearer.auth.client.secret"))
	case r.UserInfo != "" && !strings.Contains(r.UserInfo, ":"):
		return fmt.Errorf("%s must be USER:PASSWORD", r.Key("basic.auth.user.info"))
	}
	_, err := r.TLS()
	return err
}

// TLS loads its key store and its trust store.
func (r Registry) TLS() (*stores.ClientTLS, error) {
	made, err := stores.Client{KeyStore: r.KeyStore, TrustStore: r.TrustStore}.TLS()
	if err != nil {
		return nil, fmt.Errorf("use %s: %w", r.Key("ssl.*"), err)
	}
	return made, nil
}
