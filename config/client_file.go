package config

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// clientNames has the link config for a key of librdkafka, or of the secrets of Kubernetes operators.
var clientNames = map[string]string{
	"metadata.broker.list": "bootstrap.servers", "bootstrap-servers": "bootstrap.servers", "bootstrapServers": "bootstrap.servers",
	"securityProtocol": "security.protocol", "sasl.mechanisms": "sasl.mechanism", "saslMechanism": "sasl.mechanism",
	"sasl.oauthbearer.client.id":                   "sasl.oauthbearer.client.credentials.client.id",
	"sasl.oauthbearer.client.secret":               "sasl.oauthbearer.client.credentials.client.secret",
	"sasl.oauthbearer.assertion.jwt.template.file": "sasl.oauthbearer.assertion.template.file",
	"ssl.ca.location":                              "ssl.truststore.location",
	"ssl.ca.pem":                                   "ssl.truststore.certificates",
	"ssl.truststore.crt":                           "ssl.truststore.certificates",
	"ssl.certificate.location":                     "ssl.keystore.location",
	"ssl.certificate.pem":                          "ssl.keystore.certificate.chain",
	"ssl.keystore.crt":                             "ssl.keystore.certificate.chain",
	"ssl.key.pem":                                  "ssl.keystore.key",
}

// clientOptions has the option of the login module for a key of librdkafka.
var clientOptions = map[string]string{"sasl.username": "username", "sasl.password": "password", "username": "username", "password": "password",
	"sasl.kerberos.keytab": "keyTab", "sasl.kerberos.principal": "principal"}

// clientOnly matches the keys of producers, consumers, serializers and their tools. None of them says who the client is or whom it trusts.
var clientOnly = regexp.MustCompile(`^(` +
	`acks|retries|type|provider|debug|log_level|partitioner|allow\.auto\.create\.topics|batch\.(size|num\.messages)|buffer\.memory|check\.crcs|` +
	`(application|client|transactional)\.id|client\.rack|linger\.ms|isolation\.level|interceptor\.classes|enable\.(auto\..*|idempotence|metrics\.push)|` +
	`auto\.(commit\.interval\.ms|offset\.reset|register\.schemas|include\.jmx\.reporter)|(session|delivery|transaction|message|socket)\.timeout\.ms|` +
	`heartbeat\.interval\.ms|(send|receive)\.buffer\.bytes|max\.(block\.ms|in\.flight.*|partition\.fetch\.bytes|poll\..*|request\.size)|` +
	`metadata\.(max\.idle\.ms|recovery\..*)|partition\.assignment\.strategy|socket\.keepalive\.enable|api\.version\..*|broker\.version\.fallback|` +
	`use\.latest\.version|specific\.avro\.reader|config\.providers.*|` +
	`(group|compression|fetch|partitioner|metric|metrics|queue|key|value|schema\.registry|basic\.auth|bearer\.auth)\..*|` +
	`sasl\.(login\.(refresh|retry|connect|read)\..*|kerberos\.(kinit\.cmd|ticket\.renew\..*|min\.time\.before\.relogin)|` +
	`oauthbearer\.(jwks\..*|expected\..*|clock\.skew\.seconds|(scope|sub)\.claim\.name|jwt\.validator\.class))|` +
	`ssl\.((key|trust)manager\.algorithm|secure\.random\.implementation))$`)

// clientDefaults has the values of other clients that say what a link does anyway.
var clientDefaults = map[string]string{"sasl.oauthbearer.method": "oidc", "sasl.oauthbearer.grant.type": "client_credentials",
	"enable.ssl.certificate.verification": "true", "ssl.ca.location": "probe", "ssl.protocol": "TLS"}

// FromClient converts the configs of a Kafka client into those of a link. It returns the keys that it has left out, because they cannot matter.
// Keys that it does not know stay, so that the check of the link names them.
func FromClient(client map[string]string) (set map[string]string, leftOut []string, err error) {
	set, options := map[string]string{}, map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(client)) {
		value := client[key]
		_, known := Link.Key(key)
		switch usual, has := clientDefaults[key]; {
		case has && strings.EqualFold(value, usual), !known && clientOnly.MatchString(key):
			leftOut = append(leftOut, key)
		case clientOptions[key] != "":
			options[clientOptions[key]] = value
		case key == "sasl.oauthbearer.extensions":
			for _, pair := range splitList(value) {
				name, text, _ := strings.Cut(pair, "=")
				options["extension_"+name] = text
			}
		default:
			name, value := linkConfigOf(key, value)
			if other, twice := set[name]; twice && other != value {
				return nil, nil, fmt.Errorf("%s is set twice, under different names and with different values. Remove one of them", name)
			}
			set[name] = value
		}
	}
	return set, leftOut, addLogin(set, options)
}

// linkConfigOf returns a config of a client with the name and the spelling of links.
func linkConfigOf(key, value string) (string, string) {
	if name := clientNames[key]; name != "" {
		key = name
	}
	switch key {
	case "security.protocol", "sasl.mechanism", "ssl.keystore.type", "ssl.truststore.type":
		value = strings.ToUpper(value)
	case "ssl.endpoint.identification.algorithm":
		value = strings.TrimPrefix(strings.ToLower(value), "none")
	case "ssl.enabled.protocols":
		if safe := slices.DeleteFunc(splitList(value), func(v string) bool { return v == "TLSv1" || v == "TLSv1.1" }); len(safe) > 0 {
			value = strings.Join(safe, ",")
		}
	case "sasl.oauthbearer.grant.type":
		if value == "urn:ietf:params:oauth:grant-type:jwt-bearer" {
			return "sasl.oauthbearer.jwt.retriever.class", JWTBearerRetriever
		}
	}
	return key, value
}

// addLogin writes options as sasl.jaas.config. If the file has both, they must agree.
func addLogin(set, options map[string]string) error {
	if len(options) == 0 {
		return nil
	}
	names := slices.Sorted(maps.Keys(options))
	if jaas := set["sasl.jaas.config"]; jaas != "" {
		login, _ := ParseJAAS(jaas) // one that cannot be read has no options
		for _, name := range names {
			if login.Options[name] != options[name] {
				return fmt.Errorf("the configs have sasl.jaas.config, and another value for its option %.60s beside it. Keep only one login", name)
			}
		}
		return nil
	}
	module, known := loginModules[set["sasl.mechanism"]]
	if !known {
		return fmt.Errorf("the configs have a login, but no sasl.mechanism for it. Set one of %s", strings.Join(slices.Sorted(maps.Keys(loginModules)), ", "))
	}
	jaas, quote := module.class+" required", strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)
	for _, name := range names {
		jaas += " " + name + `="` + quote.Replace(options[name]) + `"`
	}
	set["sasl.jaas.config"] = jaas + ";"
	return nil
}
