package config

import (
	"net"
	"strings"
)

// The values of client.target.
const (
	TargetAuto   = "auto"
	TargetSource = "source"
	TargetHere   = "here"
)

// The values of mirror.source.topic.ids.
const (
	SourceIDsNew  = "new"
	SourceIDsAll  = "all"
	SourceIDsNone = "none"
)

// linkClientKeys are the configs that let running clients change between the clusters of a link.
func linkClientKeys() []Key {
	return []Key{
		{Name: "client.bootstrap.listener", Type: String, Unset: true, Check: checkBindAddress, Allowed: "host:port",
			Doc: "Address on which each broker offers a bootstrap address that leads to the cluster with the writable topics. Anyone who " +
				"reaches it can connect to the source through it."},
		{Name: "client.bootstrap.local.listener", Type: String, Unset: true,
			Doc: "Listener of this cluster that serves the bootstrap address after a failover. Unset: one with the security protocol of the source."},
		{Name: "client.bootstrap.servers", Type: List, Unset: true, Check: checkBootstrap, Allowed: "host:port, comma separated",
			Doc: "Brokers of the source that the bootstrap address leads to, if clients use another listener than the link. Unset: bootstrap.servers."},
		{Name: "client.redirect.address.map", Type: List, Default: "", Check: checkAddressMap, Allowed: "advertised:port=for-clients:port, comma separated",
			Doc: "Addresses that redirected clients get instead of those that the other cluster advertises to the link."},
		{Name: "client.redirect.listeners", Type: List, Unset: true,
			Doc: "Listeners of this cluster whose clients are sent to the other cluster while that has the writable topics. During a " +
				"reversal or failback, their producers get a retriable error."},
		Key{Name: "client.target", Type: String, Default: TargetAuto,
			Doc: "Cluster that the bootstrap address and redirections lead to. auto: it changes when all mirror topics of the link have moved."}.
			with(oneOf(TargetAuto, TargetSource, TargetHere)),
		Key{Name: "mirror.source.topic.ids", Type: String, Default: SourceIDsNew,
			Doc: "Mirror topics that show clients the topic ID of their source: new ones, all, or no new ones. Links with a prefix never " +
				"do. With all, restart the clients that use older mirror topics."}.with(oneOf(SourceIDsNew, SourceIDsAll, SourceIDsNone)),
		{Name: "produce.forward.enable", Type: Bool, Default: "false",
			Doc: "Passes writes to mirror topics on to their source, as the link's user. The ACLs of this cluster decide who may write."},
		Key{Name: "produce.forward.hold.ms", Type: Int, Default: "5000",
			Doc: "Maximum time in ms for which a promotion holds forwarded writes. If it does not finish, it tries again after 6 times as long."}.
			with(between(100, 25000)),
		{Name: "produce.forward.strict", Type: Bool, Default: "false",
			Doc: "Acknowledges a forwarded write only when the mirror topic has it, so that no failover loses it. Producers cannot write while " +
				"the mirror topic is paused or far behind."},
		{Name: "produce.forward.without.acls", Type: Bool, Default: "false",
			Doc: "Allows forwarding although this cluster has no authorizer. Every client of this cluster can then write to the source."},
		{Name: "transaction.confirm.ids", Type: List, Unset: true,
			Doc: "Transactional IDs whose repeated commit succeeds after a failover, although the producer does not use KIP-890. An entry can end " +
				"with *. List only IDs that have one transaction for each epoch. Otherwise, a lost transaction can be confirmed. Flink does not " +
				"need this config."},
	}
}

func checkBindAddress(text string) error {
	if _, port, err := net.SplitHostPort(text); err == nil && port == "0" {
		return errorf("clients need a fixed port")
	}
	return checkAddress(text)
}

// DeletionWarning returns what clients lose if a link with this config is deleted, or "".
func DeletionWarning(name string, value *string) string {
	if name == "schema.sync.enable" && value != nil && strings.EqualFold(strings.TrimSpace(*value), "true") {
		return "Schema sync ends with the link. The target registry stays in the mode IMPORT, which refuses producers, if no topic has failed " +
			"over or the registry is down. Check the modes of both registries: see docs/schemas.md."
	}
	if name != "client.bootstrap.listener" || value == nil || *value == "" {
		return ""
	}
	return "The bootstrap address " + *value + " closes with the link. Applications that have it in bootstrap.servers cannot start. " +
		"Give them the addresses of the brokers."
}
