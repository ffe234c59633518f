package broker

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hawserio/hawser/auth/stores"
	"github.com/hawserio/hawser/cluster"
	"github.com/hawserio/hawser/cluster/peers"
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
)

// connectTimeout limits how long it takes to connect to another broker.
const connectTimeout = 5 * time.Second

// newPeers prepares connections to the other brokers of the cluster. A broker with wrong settings for them can still run alone.
func (b *Broker) newPeers(view cluster.View) *peers.Peers {
	if _, err := b.peerOptions(); err != nil {
		b.log.Warn("this broker cannot connect to other brokers of its cluster", "error", err)
	}
	listener, _, failed := b.peerListener()
	return peers.New(peers.Config{
		Address: func(node int32) (string, error) {
			if failed != nil {
				return "", failed
			}
			other, ok := cluster.Find(view, node)
			if !ok {
				return "", kafka.Errorf(kafka.BrokerNotAvailable, "Broker %d is not alive.", node)
			}
			host, port, ok := other.Address(listener)
			if !ok {
				return "", kafka.Errorf(kafka.BrokerNotAvailable, "Broker %d has no listener %s. Set inter.broker.listener.name to a listener that "+
					"all brokers have.", node, listener)
			}
			return net.JoinHostPort(host, strconv.Itoa(int(port))), nil
		},
		ClusterID: b.ClusterID(),
		ClientID:  b.clientIDFor,
		Options:   b.peerOptions,
		Logger:    b.log,
	})
}

// peerOptions returns the TLS and authentication for a new connection to another broker. Keys and passwords can change while it runs.
func (b *Broker) peerOptions() ([]peers.Option, error) {
	listener, protocol, err := b.peerListener()
	if err != nil {
		return nil, err
	}
	v, err := b.secrets()
	if err != nil {
		return nil, err
	}
	mechanism := strings.ToUpper(v.Text("sasl.mechanism.inter.broker.protocol"))
	text := func(name string) string { return v.ListenerText(listener, "", name) }
	options, err := source.Security{
		Protocol: protocol, Mechanism: mechanism, JAAS: v.ListenerText(listener, mechanism, "sasl.jaas.config"),
		KeyStore: stores.Store{
			Certificates: text("ssl.keystore.certificate.chain"), Key: text("ssl.keystore.key"), Location: text("ssl.keystore.location"),
			Password: text("ssl.keystore.password"), KeyPassword: text("ssl.key.password"), KeyLocation: text("hawser.ssl.key.location"),
		},
		TrustStore:  trustStore(text),
		NoHostCheck: text("ssl.endpoint.identification.algorithm") == "",
	}.Options(connectTimeout)
	if err != nil {
		return nil, fmt.Errorf("connect to other brokers through listener %s (inter.broker.listener.name, "+
			"sasl.mechanism.inter.broker.protocol): %w", listener, err)
	}
	return options, nil
}

func (b *Broker) peerListener() (name, protocol string, err error) {
	protocols, err := config.ParseProtocolMap(b.values.Text("listener.security.protocol.map"))
	if err != nil {
		return "", "", err
	}
	names := []string{listenerName}
	if !b.values.IsDefault("listeners") {
		bound, err := b.values.Listeners()
		if err != nil {
			return "", "", err
		}
		names = nil
		for _, l := range bound {
			names = append(names, l.Name)
		}
	}
	wanted := b.values.Text("inter.broker.listener.name")
	if wanted == "" {
		of := b.values.Text("security.inter.broker.protocol")
		wanted = names[max(slices.IndexFunc(names, func(name string) bool { return protocols[name] == of }), 0)]
	}
	if !slices.Contains(names, wanted) {
		return "", "", fmt.Errorf("inter.broker.listener.name is %s, but the listeners are %s", wanted, strings.Join(names, ", "))
	}
	return wanted, protocols[wanted], nil
}

// isPeerListener reports whether other brokers connect to this listener.
func (b *Broker) isPeerListener(listener string) bool {
	name, _, err := b.peerListener()
	return b.view != nil && err == nil && name == listener
}
