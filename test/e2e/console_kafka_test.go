//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/hawserio/hawser/auth/authtest"
)

// kafkaWithTLS has no authorizer. One listener takes SCRAM and the issuer's tokens over TLS, and the other one demands the certificate cert.
func kafkaWithTLS(t *testing.T, issuer *authtest.Issuer, cert, key string) (k *Kafka, logins, certificates string) {
	ports, err := freePorts(2)
	fatal(t, err)
	logins, certificates = fmt.Sprint("localhost:", ports[0]), fmt.Sprint("localhost:", ports[1])
	keyText, err := os.ReadFile(key)
	fatal(t, err)
	certText, err := os.ReadFile(cert)
	fatal(t, err)
	store := filepath.Join(t.TempDir(), "store.pem")
	fatal(t, os.WriteFile(store, slices.Concat(keyText, certText), 0o600))
	const ofLogins, security = "listener.name.sasl_ssl.", "org.apache.kafka.common.security."
	k = NewKafka(t, KafkaOptions{Brokers: 1, Listeners: []string{"SASL_SSL://" + logins, "SSL://" + certificates},
		Java: []string{"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=" + issuer.JWKS()},
		Properties: []string{
			neverFenced, "ssl.keystore.type=PEM", "ssl.keystore.location=" + store, "ssl.truststore.type=PEM", "ssl.truststore.location=" + cert,
			"listener.name.ssl.ssl.client.auth=required", "sasl.enabled.mechanisms=SCRAM-SHA-512,OAUTHBEARER",
			ofLogins + "scram-sha-512.sasl.jaas.config=" + security + "scram.ScramLoginModule required;",
			ofLogins + "oauthbearer.sasl.jaas.config=" + security + "oauthbearer.OAuthBearerLoginModule required;",
			ofLogins + "oauthbearer.sasl.server.callback.handler.class=" + security + "oauthbearer.OAuthBearerValidatorCallbackHandler",
			"sasl.oauthbearer.jwks.endpoint.url=" + issuer.JWKS(), "sasl.oauthbearer.expected.audience=hawser",
		}})
	return k, logins, certificates
}

// TestConsole_ConnectsToASecuredKafka fills in the forms for each kind of login, first with a mistake. Records must then arrive over that connection.
func TestConsole_ConnectsToASecuredKafka(t *testing.T) {
	t.Parallel()
	cert, key := certificateFor(t, "localhost")
	issuer := authtest.NewIssuer(t, time.Time{})
	issuer.Client("link", "token-secret", time.Hour)
	k, logins, certificates := kafkaWithTLS(t, issuer, cert, key)
	source, h := byHand(t, k.Bootstrap()), StartHawser(t)
	CreateTopic(t, source, "orders", 1, 1, nil)
	scramUser(t, kadm.NewClient(source), "link", "secret")
	mirrorsWith := func(config, want string) {
		t.Helper()
		if got := h.Must("GET", h.path("/links/prod/configs/%s", config), nil)["value"]; got != want {
			t.Errorf("%s is %q, want %q", config, got, want)
		}
		write(t, source, "orders", 0, 3, want)
		WaitCaughtUp(t, source, Client(t, h.Kafka), "orders", 1, 2*time.Minute)
	}

	p := atPage(t, checkedConsole(t, h))
	p.sees("No cluster links yet")
	p.pastesToken(h, "#new/standby")
	p.fills("Source brokers", logins)
	p.chooses("Authentication", "SCRAM-SHA-512")
	p.fills("User", "link")
	p.fills("Password", "wrong")
	p.clicks("Use TLS")
	p.clicks("Next: topics")
	p.sees("unknown authority")
	p.pastes("CA certificate", cert)
	p.clicks("Next: topics")
	p.sees("SASL_AUTHENTICATION_FAILED")
	p.inspectsOnAPhoneToo("wizard-tls")
	p.fills("Password", "secret")
	p.clicks("Next: topics")
	p.clicks("Next: summary")
	p.clicks("Create link")
	p.sees("ACTIVE mirroring")
	h.says(0, "link update prod --allow-anonymous orders")
	mirrorsWith("sasl.mechanism", "SCRAM-SHA-512")

	p.clicks("Settings")
	p.sees("Connects to " + logins + " with SASL_SSL.")
	p.chooses("Authentication", "OAUTHBEARER")
	p.fills("Token URL", issuer.Endpoint())
	p.fills("Client ID", "link")
	p.fills("Client secret", "wrong")
	p.presses("Enter")
	p.sees("invalid_client")
	p.fills("Client secret", "token-secret")
	p.presses("Enter")
	p.sees("The connection is saved.")
	mirrorsWith("sasl.mechanism", "OAUTHBEARER")

	p.chooses("Authentication", "")
	p.fills("Source brokers", certificates)
	p.clicks("Test connection")
	p.sees("Cannot reach the source cluster")
	p.pastes("Client certificate", cert)
	p.pastes("Client key", key)
	p.clicks("Save connection")
	p.sees("Connects to "+certificates+" with SSL.", "The connection is saved.")
	mirrorsWith("security.protocol", "SSL")

	p.sees("Protected\n")
	p.clicks("Fail over to*")
	p.sees("no authorizer") // so the plan cannot promise a fence
	p.inspectsOnAPhoneToo("no-authorizer")
}
