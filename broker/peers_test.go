package broker_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hawserio/hawser/cluster/peers"
	"github.com/hawserio/hawser/kafka"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestBrokersLogInToEachOther checks Kafka's configs for connections between brokers. An authenticated super user may ask about transactions.
func TestBrokersLogInToEachOther(t *testing.T) {
	const users = `org.apache.kafka.common.security.plain.PlainLoginModule required user_broker="b-secret" user_bob="bob-secret" `
	settings := func(changed ...string) map[string]string {
		all := map[string]string{
			"listeners":                                    "CLIENTS://127.0.0.1:0,BROKERS://127.0.0.1:0",
			"listener.security.protocol.map":               "CLIENTS:PLAINTEXT,BROKERS:SASL_PLAINTEXT",
			"inter.broker.listener.name":                   "BROKERS",
			"sasl.mechanism.inter.broker.protocol":         "PLAIN",
			"listener.name.brokers.plain.sasl.jaas.config": users + `username="broker" password="b-secret";`,
			"authorizer.class.name":                        "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
			"super.users":                                  "User:broker",
		}
		for i := 0; i < len(changed); i += 2 {
			all[changed[i]] = changed[i+1]
		}
		return all
	}
	for _, c := range []struct {
		what, wrong string // part of the error
		settings    map[string]string
	}{
		{"a super user", "", settings()},
		{"the only listener with the protocol", "", settings("inter.broker.listener.name", "", "security.inter.broker.protocol", "SASL_PLAINTEXT")},
		{"another user", "CLUSTER_AUTHORIZATION_FAILED", settings("super.users", "User:ann")},
		{"a wrong password", "SASL", settings("listener.name.brokers.plain.sasl.jaas.config", users+`username="broker" password="x";`)},
		{"Kafka's default mechanism", "sasl.mechanism.inter.broker.protocol", settings("sasl.mechanism.inter.broker.protocol", "GSSAPI")},
		{"an unknown listener", "inter.broker.listener.name", settings("inter.broker.listener.name", "OTHERS")},
	} {
		t.Run(c.what, func(t *testing.T) {
			t.Parallel()
			p := start(t, t.TempDir(), c.settings).PeersOfItself()
			defer p.Close()
			codes, err := p.AddPartitions(t.Context(), 1, peers.Addition{TransactionalID: "x", VerifyOnly: true,
				Partitions: []kafka.TopicPartition{{Topic: "t"}}})
			switch {
			case c.wrong == "" && (err != nil || codes[0] != kafka.InvalidProducerIDMapping):
				t.Errorf("%v, %v", codes, err)
			case c.wrong != "" && (err == nil || !strings.Contains(err.Error(), c.wrong)):
				t.Errorf("error %v, want one about %s", err, c.wrong)
			}
		})
	}
}

// Clients that use up max.connections must not keep the brokers from reaching each other.
func TestMaxConnectionsDoesNotApplyBetweenBrokers(t *testing.T) {
	settings := map[string]string{
		"listeners":                      "CLIENTS://127.0.0.1:0,BROKERS://127.0.0.1:0",
		"listener.security.protocol.map": "CLIENTS:PLAINTEXT,BROKERS:PLAINTEXT",
		"inter.broker.listener.name":     "BROKERS",
		"max.connections":                "0",
	}
	shared, alone := startSeveral(t, 1, settings).brokers[0], start(t, t.TempDir(), settings)
	for address, want := range map[string]bool{
		shared.ListenerAddress("BROKERS"): true, shared.ListenerAddress("CLIENTS"): false, alone.ListenerAddress("BROKERS"): false,
	} {
		if err := exchange(t, address, kmsg.NewPtrApiVersionsRequest()); (err == nil) != want {
			t.Errorf("a connection should be served: %t, got %v", want, err)
		}
	}
}

// The listener accepts only the new password, so the broker must also log in with it.
func TestBrokersUseAChangedPassword(t *testing.T) {
	const key = "listener.name.brokers.plain.sasl.jaas.config"
	jaas := func(password string) string {
		return fmt.Sprintf(`org.apache.kafka.common.security.plain.PlainLoginModule required user_broker=%q username="broker" password=%[1]q;`, password)
	}
	b := start(t, t.TempDir(), map[string]string{
		"listeners":                            "CLIENTS://127.0.0.1:0,BROKERS://127.0.0.1:0",
		"listener.security.protocol.map":       "CLIENTS:PLAINTEXT,BROKERS:SASL_PLAINTEXT",
		"inter.broker.listener.name":           "BROKERS",
		"sasl.mechanism.inter.broker.protocol": "PLAIN",
		key:                                    jaas("old"),
	})
	p := b.PeersOfItself()
	defer p.Close()
	if err := alterBroker(t, client(t, b), "1", false, key, jaas("new")); err != nil {
		t.Fatal(err)
	}
	if _, err := p.Ask(t.Context(), 1, kmsg.NewPtrMetadataRequest()); err != nil {
		t.Error(err)
	}
}
