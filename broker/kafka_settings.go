package broker

import (
	"cmp"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/hawserio/hawser/auth"
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/handler"
	"github.com/hawserio/hawser/quota"
)

// kafkaSettings returns the settings for the Kafka listeners.
func kafkaSettings(v config.Values) handler.Settings {
	return handler.Settings{
		QuarantineClients: v.List("hawser.quarantine.list.client.ids"),
		RequestMaxBytes:   int32(v.Int("socket.request.max.bytes")),
		QueuedMaxBytes:    max(v.Int("queued.max.request.bytes"), 0),
		FetchMaxBytes:     int32(v.Int("fetch.max.bytes")),
		MaxIdle:           v.Millis("connections.max.idle.ms"),
		MaxConnections:    orNone(v.Int("max.connections")),
		MaxPerIP:          orNone(v.Int("max.connections.per.ip")),
		LoginMaxBytes:     int32(v.Int("sasl.server.max.receive.size")),
		FailedLoginDelay:  v.Millis("connection.failed.authentication.delay.ms"),
		PerIP:             perIP(v.Text("max.connections.per.ip.overrides")),
		CreationRate:      int(v.Int("max.connection.creation.rate")),
		Listeners:         listenerLimits(v),
		Windows:           limiterConfig(v).Windows,
		FetchSessions:     orNone(v.Int("max.incremental.fetch.session.cache.slots")),
		MetadataPage:      int32(v.Int("max.request.partition.size.limit")),
		NumPartitions:     int32(v.Int("num.partitions")),
		ReplicationFactor: cmp.Or(int16(v.Int("default.replication.factor")), 1),
		AutoCreateTopics:  v.Bool("auto.create.topics.enable"),
		NoDeleteTopics:    !v.Bool("delete.topic.enable"),
	}
}

// listenerLimits returns the limits that were set for single listeners.
func listenerLimits(v config.Values) map[string]handler.ListenerLimits {
	all := map[string]handler.ListenerLimits{}
	list, err := v.Listeners()
	if err != nil {
		return all // an invalid value prevents the start
	}
	for _, l := range list {
		var own handler.ListenerLimits
		if text, set := v.OfListener(l.Name, "max.connections"); set {
			n, _ := strconv.Atoi(text) // it was checked when it was set
			own.MaxConnections = orNone(int64(n))
		}
		if text, set := v.OfListener(l.Name, "max.connection.creation.rate"); set {
			own.CreationRate, _ = strconv.Atoi(text)
		}
		all[strings.ToLower(l.Name)] = own
	}
	return all
}

// limiterConfig returns the periods over which quotas are measured.
func limiterConfig(v config.Values) auth.LimiterConfig {
	windows := func(prefix string) quota.Windows {
		return quota.Windows{Count: int(v.Int(prefix + "quota.window.num")),
			Size: time.Duration(v.Int(prefix+"quota.window.size.seconds")) * time.Second}
	}
	return auth.LimiterConfig{Windows: windows(""), Mutations: windows("controller.")}
}

// orNone converts a count for the handler package, where 0 means the default.
func orNone(n int64) int {
	if n == 0 {
		return -1
	}
	return int(n)
}

// perIP reads max.connections.per.ip.overrides, which is already checked. Hosts must be addresses, because names are not resolved.
func perIP(overrides string) map[string]int {
	limits := map[string]int{}
	for _, item := range strings.Split(overrides, ",") {
		host, text, err := net.SplitHostPort(strings.TrimSpace(item))
		n, badNumber := strconv.Atoi(text)
		address, badAddress := netip.ParseAddr(host)
		if err == nil && badNumber == nil && badAddress == nil {
			limits[address.Unmap().String()] = n // the form in which the listener has the address of a client
		}
	}
	return limits
}
