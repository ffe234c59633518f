// Package clone has the parts of a broker that make it the clone of a rehearsal: its configs, its reads from the mirror topics, and what it
// notes about its clients. Package broker starts such a broker.
package clone

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/recovery/rehearsal"
)

// behavior begins the names of the configs that decide what clients may do, and what they get by default.
var behavior = []string{"authorizer.class.name", "super.users", "allow.everyone.if.no.acl.found", "auto.create.topics.enable", "delete.topic.enable",
	"num.partitions", "default.replication.factor", "message.max.bytes", "fetch.max.bytes", "socket.request.max.bytes", "compression.", "group.",
	"offset.metadata.max.bytes", "transaction.max.timeout.ms", "log.message.", "log.cleanup.policy", "log.retention.", "connections.max."}

// loginName returns a config's name without its listener, if it decides how the clients of that listener log in.
func loginName(name, listener, protocol string) (base string, is bool) {
	base, _ = strings.CutPrefix(name, "listener.name."+strings.ToLower(listener)+".")
	if strings.HasPrefix(base, "listener.") || strings.HasPrefix(base, "hawser.") && !strings.HasPrefix(base, "hawser.ssl.") &&
		!strings.HasPrefix(base, "hawser.sasl.") || strings.Contains(base, "inter.broker") || strings.Contains(base, "controller") {
		return base, false
	}
	if strings.Contains(base, "sasl.") || strings.HasPrefix(base, "oauthbearer.") {
		return base, strings.HasPrefix(protocol, "SASL")
	}
	return base, strings.Contains(base, "ssl.") && strings.HasSuffix(protocol, "SSL")
}

func isSecret(name string) bool {
	key, _ := config.Broker.Key(name)
	return key.Sensitive || strings.HasSuffix(name, ".password") || strings.HasSuffix(name, "sasl.jaas.config") || strings.HasSuffix(name, "keystore.key")
}

// Describe selects the configs of a broker that a clone needs for one of its listeners.
func Describe(set map[string]string, listener, protocol string) rehearsal.Broker {
	b := rehearsal.Broker{Listener: listener, Protocol: protocol, Settings: map[string]string{}}
	for name, value := range set {
		_, login := loginName(name, listener, protocol)
		switch {
		case login && isSecret(name):
			b.Secrets = append(b.Secrets, name)
		case login || slices.ContainsFunc(behavior, func(prefix string) bool { return strings.HasPrefix(name, prefix) }):
			b.Settings[name] = value
		}
	}
	slices.Sort(b.Secrets)
	return b
}

// Settings returns the configs of a clone. Of those that the user has given, it takes only secrets, and the stores that have them. So the
// logins cannot be weaker than the cluster's, and the cluster's own file leads to neither its data nor its etcd.
func Settings(b rehearsal.Broker, given map[string]string, address, advertise string) (map[string]string, error) {
	set := Describe(b.Settings, b.Listener, b.Protocol).Settings // the cluster decides nothing else on this machine
	for name, value := range given {
		base, login := loginName(name, b.Listener, b.Protocol)
		if login && (isSecret(name) || strings.Contains(base, "store.") || strings.HasSuffix(base, "ssl.key.location")) {
			set[name] = value
		}
	}
	if missing := slices.DeleteFunc(slices.Clone(b.Secrets), func(name string) bool { _, is := set[name]; return is }); len(missing) > 0 {
		return nil, fmt.Errorf("the clone must require the same logins as listener %s of the cluster, but lacks the secret configs %s. Give "+
			"the broker's properties file with --config, or set them with --set", b.Listener, strings.Join(missing, ", "))
	}
	set["listeners"], set["listener.security.protocol.map"] = b.Listener+"://"+address, b.Listener+":"+b.Protocol
	if advertise != "" {
		set["advertised.listeners"] = b.Listener + "://" + advertise
	}
	// Its data is thrown away, and fewer partitions start sooner.
	set["hawser.sync.enable"], set["offsets.topic.num.partitions"], set["transaction.state.log.num.partitions"] = "false", "4", "4"
	set["share.coordinator.state.topic.num.partitions"] = "4"
	return set, config.Broker.Check(set)
}
