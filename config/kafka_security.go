package config

import (
	"slices"
	"strings"
)

// defaultPrincipalBuilder is the class that names clients in Apache Kafka. Hawser names them by the same rules.
const defaultPrincipalBuilder = "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder"

// brokerPluginKeys are Kafka's configs that decide who gets in, and for which hawser has only Kafka's default behavior.
// Another value would give access to the wrong clients if the broker ignored it, so the broker refuses to start.
func brokerPluginKeys() []Key {
	const idle = " No effect. Accepted for compatibility with Kafka. hawser cannot load Java classes."
	only := func(name string, t Type, value, instead string, allowed ...string) Key {
		k := Key{Name: name, Type: t, Default: value, Unset: value == "", Fixed: true, Idle: true,
			Allowed: "unset or empty", Doc: instead + idle}
		if value != "" {
			allowed = append(allowed, value)
		}
		if len(allowed) > 0 {
			k.Allowed = inWords(allowed)
		}
		k.Check = func(text string) error {
			if text == "" || slices.Contains(allowed, text) {
				return nil
			}
			return errorf("hawser cannot load this class, and without it other clients could get access. %s Then remove this config", instead)
		}
		return k
	}
	return []Key{
		only("principal.builder.class", Class, defaultPrincipalBuilder,
			"Set client names with ssl.principal.mapping.rules, and create ACLs for these names."),
		only("sasl.oauthbearer.jwt.validator.class", Class, "org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator",
			"Verify tokens with the sasl.oauthbearer.* configs.",
			"org.apache.kafka.common.security.oauthbearer.BrokerJwtValidator"),
		only("sasl.server.callback.handler.class", Class, "",
			"Create users with SCRAM credentials (hawser user add), set them in sasl.jaas.config, or use OAUTHBEARER tokens with a key set.",
			"org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler",
			"org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerValidatorCallbackHandler",
			"org.apache.kafka.common.security.plain.internals.PlainServerCallbackHandler",
			"org.apache.kafka.common.security.scram.internals.ScramServerCallbackHandler"),
		only("security.providers", String, "", "Use the ssl.* and sasl.* configs."),
		only("ssl.engine.factory.class", Class, "", "Set keys and certificates with the ssl.keystore.* and ssl.truststore.* configs.",
			"org.apache.kafka.common.security.ssl.DefaultSslEngineFactory"),
		only("ssl.trustmanager.algorithm", String, "PKIX", "Set the trusted certificates with the ssl.truststore.* configs.", "SunX509"),
	}
}

// brokerControllerKeys tell which listeners of a server.properties belong to a KRaft controller.
func brokerControllerKeys() []Key {
	return []Key{
		{Name: "controller.listener.names", Type: String, Unset: true, Fixed: true,
			Doc: "Names of the listeners that belong to Kafka's KRaft controller, separated by commas. Hawser has no controller and does " +
				"not open these listeners."},
		Key{Name: "process.roles", Type: List, Unset: true, Fixed: true,
			Doc: "Roles of this process in Kafka. It must include broker: hawser has no separate controller."}.with(someOf("broker", "controller")),
	}
}

// withoutController removes the listeners that belong to Kafka's controller. They often have no authentication.
func (v Values) withoutController(all []Listener) []Listener {
	names := splitList(strings.ToUpper(v.Text("controller.listener.names")))
	return slices.DeleteFunc(slices.Clone(all), func(l Listener) bool { return slices.Contains(names, l.Name) })
}

// Listeners returns the listeners to open, without those of Kafka's controller.
func (v Values) Listeners() ([]Listener, error) {
	all, err := ParseListeners(v.Text("listeners"))
	if err != nil {
		return nil, err
	}
	kept := v.withoutController(all)
	if len(kept) == 0 {
		return nil, errorf("all listeners belong to the controller (controller.listener.names). Add a listener for clients")
	}
	return kept, nil
}

// Advertised returns the addresses that clients are told to connect to, by listener name.
func (v Values) Advertised() (map[string]Listener, error) {
	told := map[string]Listener{}
	if v.Text("advertised.listeners") == "" {
		return told, nil
	}
	all, err := ParseListeners(v.Text("advertised.listeners"))
	if err != nil {
		return nil, err
	}
	for _, l := range v.withoutController(all) {
		told[l.Name] = l
	}
	return told, nil
}

// isBroker rejects a file that is only for a controller.
func isBroker(v Values) (fault string) {
	if roles := v.List("process.roles"); len(roles) > 0 && !slices.Contains(roles, "broker") {
		return "process.roles is " + v.Text("process.roles") + ": this file is for a Kafka controller. Hawser needs no " +
			"controller. Use the file of a broker"
	}
	return ""
}

// kerberosNamed rejects a file whose clients log in with Kerberos, Kafka's default mechanism.
func kerberosNamed(v Values) (fault string) {
	if v.IsDefault("sasl.enabled.mechanisms") && strings.Contains(v.Text("sasl.jaas.config"), "Krb5LoginModule") {
		return "sasl.jaas.config is for Kerberos (GSSAPI), which hawser does not support. Set sasl.enabled.mechanisms to " +
			strings.Join(saslMechanisms, ", ") + ", or to some of them"
	}
	return ""
}
