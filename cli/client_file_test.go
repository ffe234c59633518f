package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hawserio/hawser/config"
)

func TestClientFilesBecomeLinks(t *testing.T) {
	secret := t.TempDir()
	for name, value := range map[string]string{"bootstrapServers": "a:1\n", "securityProtocol": "SASL_SSL", "saslMechanism": "SCRAM-SHA-512",
		"username": "u", "password": `p"\`, "type": "kafka", "ssl.truststore.crt": "PEM", "..data": ""} {
		if err := os.WriteFile(filepath.Join(secret, name), []byte(value), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const strimzi = `security.protocol=SASL_SSL,sasl.mechanism=OAUTHBEARER,sasl.jaas.config=x.OAuthBearerLoginModule required ` +
		`oauth.token.endpoint.uri="http://a/token" oauth.client.id="id" oauth.refresh.token="r";`
	for given, wants := range map[string][]string{
		"testdata/clients/java.properties":       {"left out: acks, basic.auth.credentials.source, basic.auth.user.info, client.id,", "username:alice"},
		"testdata/clients/librdkafka.properties": {"client.credentials.client.id:mirror", "extension_identityPoolId:pool-0000", "left out: sasl.oauthbearer.method."},
		"testdata/clients/google.properties":     {"warnings: []"},
		"testdata/clients/msk.properties":        {"warnings: []"},
		"testdata/clients/msk-role.properties":   {"warnings: []"},
		secret:                                   {`password:p"\ `, "ssl.truststore.certificates:PEM"},
		strimzi:                                  {"clientId:id", "The option oauth.refresh.token in sasl.jaas.config has no effect."},
		"security.protocol=ssl,ssl.protocol=TLS,ssl.endpoint.identification.algorithm=none,ssl.ca.location=ca,ssl.enabled.protocols=TLSv1.2,TLSv1": {
			"ssl.enabled.protocols:TLSv1.2 ssl.endpoint.identification.algorithm: ssl.truststore.location:ca"},
		"sasl.mechanisms=PLAIN,sasl.username=u":                         {"sasl.jaas.config has no effect"},
		"sasl.username=u":                                               {"error: the configs have a login, but no sasl.mechanism"},
		`sasl.username=u,sasl.jaas.config=x required username="other";`: {"error: the configs have sasl.jaas.config, and another"},
		"sasl.mechanism=PLAIN,sasl.mechanisms=GSSAPI":                   {"error: sasl.mechanism is set twice"},
		"enable.ssl.certificate.verification=false":                     {"error: Unknown link config name"},
		"sasl.login.class=com.example.Login":                            {"error: Unknown link config name"},
		"security.protocol=SASL_SSL,sasl.mechanism=OAUTHBEARER,sasl.login.callback.handler.class=my.Own": {"error: ", "cannot load the Java class my.Own"},
		"security.protocol=SASL_SSL,sasl.jaas.config=x.Krb5LoginModule required useTicketCache=true;":    {"error: a link cannot use a Kerberos ticket cache"},
	} {
		var said strings.Builder
		set, err := readLinkConfigs(&said, nil, []string{given})
		for _, check := range []func(map[string]string) error{config.Link.Check, config.CheckLogin} {
			if err == nil {
				err = check(set)
			}
		}
		if err != nil {
			fmt.Fprint(&said, "error: ", err)
		} else {
			options, _ := config.ReadLogin(set["sasl.mechanism"], set["sasl.jaas.config"])
			fmt.Fprint(&said, set, options, " warnings: ", config.LoginWarnings(set))
		}
		for _, want := range wants {
			if !strings.Contains(said.String(), want) || err != nil && !strings.HasPrefix(wants[0], "error") {
				t.Errorf("%s: %s\nwant %s", given, &said, want)
			}
		}
	}
}
