package broker_test

import (
	"net"
	"testing"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/internal/ports"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

// TestControllerListenerIsNotOpened: in a server.properties of a combined KRaft node, the controller's listener has no
// authentication. Opened for clients, it would give everyone full access.
func TestControllerListenerIsNotOpened(t *testing.T) {
	controller := ports.Address(t)
	b := start(t, t.TempDir(), map[string]string{
		"process.roles":                  "broker,controller",
		"controller.listener.names":      "CONTROLLER",
		"listeners":                      saslListener + ",CONTROLLER://" + controller,
		"listener.security.protocol.map": "CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config": plainUsers,
	})
	if conn, err := net.Dial("tcp", controller); err == nil {
		conn.Close()
		t.Error("the controller's listener accepts connections")
	}
	mustLogIn(t, b)
}

// TestProtocolMapCountsWithoutListeners: the listener of --kafka has the security that the map gives to PLAINTEXT.
func TestProtocolMapCountsWithoutListeners(t *testing.T) {
	b := start(t, t.TempDir(), map[string]string{
		"listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT",
		"sasl.jaas.config":               plainUsers,
		"advertised.listeners":           "PLAINTEXT://kafka.example.org:9092",
	})
	mustLogIn(t, b)
	c := client(t, b, kgo.SASL(plain.Auth{User: "bob", Pass: "bob-secret"}.AsMechanism()))
	brokers, err := kadm.NewClient(c).ListBrokers(within(t))
	if err != nil || len(brokers) != 1 || brokers[0].Host != "kafka.example.org" || brokers[0].Port != 9092 {
		t.Errorf("clients are told %+v, %v", brokers, err)
	}
	_, err = broker.Start(t.Context(), broker.Config{Dir: t.TempDir(), Kafka: "127.0.0.1:0", NodeID: 1,
		Settings: map[string]string{"listener.security.protocol.map": "CLIENT:SASL_PLAINTEXT"}})
	if err == nil {
		t.Error("a listener without a protocol is opened")
	}
}

// mustLogIn fails if the broker's first listener serves a client without authentication.
func mustLogIn(t *testing.T, b *broker.Broker) {
	t.Helper()
	open, err := kgo.NewClient(kgo.SeedBrokers(b.KafkaAddress()), kgo.RequestRetries(0))
	if err != nil {
		t.Fatal(err)
	}
	defer open.Close()
	if _, err := kadm.NewClient(open).BrokerMetadata(within(t)); err == nil {
		t.Error("a client without authentication gets metadata")
	}
	c := client(t, b, kgo.SASL(plain.Auth{User: "bob", Pass: "bob-secret"}.AsMechanism()))
	if _, err := kadm.NewClient(c).BrokerMetadata(within(t)); err != nil {
		t.Error(err)
	}
}
