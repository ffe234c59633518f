package config

// SchemaSyncPrefix begins the names of all configs of schema sync.
const SchemaSyncPrefix = "schema.sync."

func linkSchemaKeys() []Key {
	keys := []Key{
		{Name: "schema.sync.enable", Type: Bool, Default: "false",
			Doc: "Copies schemas with their IDs from the source registry to the target registry, which stays in the mode IMPORT until a failover. " +
				"A failback writes the new schemas to the source registry. If you turn this off, the target keeps its schemas and its mode."},
		Key{Name: "schema.sync.ms", Type: Int, Default: "5000",
			Doc: "Interval in ms between syncs of schemas. If the registries take long to list them, the link waits up to a minute."}.with(atLeast(100)),
	}
	keys = append(keys, registryKeys("source", "URL of the schema registry that the applications of the source cluster use.")...)
	return append(keys, registryKeys("target", "URL of the schema registry that applications use after a failover. Without schema.sync.enable, "+
		"only `hawser link check` reads it.")...)
}

func registryKeys(side, urlDoc string) []Key {
	whose := "the " + side + " registry"
	keys := []Key{
		{Name: "url", Type: String, Default: "", Check: checkRegistryURL, Allowed: "https://host:port or http://host:port, also with a path", Doc: urlDoc},
		{Name: "basic.auth.user.info", Type: Password, Unset: true, Doc: "USER:PASSWORD for " + whose + "."},
		{Name: "bearer.auth.token", Type: Password, Unset: true, Doc: "Token for " + whose + ", instead of a user and a password."},
		{Name: "bearer.auth.issuer.endpoint.url", Type: String, Unset: true, Check: checkRegistryURL, Allowed: "https://host/path or http://host/path",
			Doc: "OAuth endpoint that issues tokens for " + whose + ". If the registry has a trust store, that must have the issuer's CA too."},
		{Name: "bearer.auth.client.id", Type: String, Unset: true, Doc: "OAuth client ID for " + whose + "."},
		{Name: "bearer.auth.client.secret", Type: Password, Unset: true, Doc: "OAuth client secret for " + whose + "."},
		{Name: "bearer.auth.scope", Type: String, Unset: true, Doc: "OAuth scope of the tokens for " + whose + "."},
		{Name: "bearer.auth.logical.cluster", Type: String, Unset: true, Doc: "ID of " + whose + " in Confluent Cloud, such as lsrc-123."},
		{Name: "bearer.auth.identity.pool.id", Type: String, Unset: true, Doc: "Identity pool for " + whose + " in Confluent Cloud."},
		{Name: "ssl.key.password", Type: Password, Unset: true, Doc: "Password of the private key for " + whose + "."},
		{Name: "ssl.keystore.certificate.chain", Type: Password, Unset: true, Doc: "Client certificate chain for " + whose + ", as PEM text."},
		{Name: "ssl.keystore.key", Type: Password, Unset: true, Doc: "Private key of that certificate, as PEM text."},
		{Name: "ssl.keystore.location", Type: String, Unset: true,
			Doc: "PEM, JKS or PKCS12 file with the client key and certificate chain for " + whose + ", on every broker."},
		{Name: "ssl.keystore.password", Type: Password, Unset: true, Doc: "Password of a JKS or PKCS12 key store."},
		{Name: "ssl.truststore.certificates", Type: Password, Unset: true,
			Doc: "CA certificates of " + whose + ", as PEM text. Unset: the system's CA certificates."},
		{Name: "ssl.truststore.location", Type: String, Unset: true,
			Doc: "PEM, JKS or PKCS12 file with the CA certificates of " + whose + ", on every broker."},
		{Name: "ssl.truststore.password", Type: Password, Unset: true, Doc: "Password of a JKS or PKCS12 trust store."},
	}
	for i := range keys {
		keys[i].Name = SchemaSyncPrefix + side + "." + keys[i].Name
	}
	return keys
}

func checkRegistryURL(text string) error {
	if text == "" {
		return nil
	}
	return checkURL(text)
}
