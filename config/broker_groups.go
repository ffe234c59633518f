package config

import "strings"

// brokerGroupKindKeys are the defaults and limits of share groups and streams groups.
func brokerGroupKindKeys() []Key {
	number := func(name, value string, a allow, doc string) Key {
		return Key{Name: name, Type: Int, Default: value, Doc: doc}.with(a)
	}
	limit := func(name, value string, a allow, of string) Key {
		k := number(name, value, a, "Maximum "+of+" that a group can set.")
		if strings.Contains(name, ".min.") {
			k.Doc = "Minimum " + of + " that a group can set."
		}
		k.Fixed = true
		return k
	}
	keys := []Key{
		number("group.share.delivery.count.limit", "5", between(2, 10), "Default of groups' share.delivery.count.limit."),
		limit("group.share.min.delivery.count.limit", "2", between(2, 5), "share.delivery.count.limit"),
		limit("group.share.max.delivery.count.limit", "10", between(5, 25), "share.delivery.count.limit"),
		number("group.share.partition.max.record.locks", "2000", between(100, 10000), "Default of groups' share.partition.max.record.locks."),
		limit("group.share.min.partition.max.record.locks", "100", between(100, 2000), "share.partition.max.record.locks"),
		limit("group.share.max.partition.max.record.locks", "4000", between(2000, 10000), "share.partition.max.record.locks"),
		number("group.share.record.lock.duration.ms", "30000", between(1000, 3600000), "Default of groups' share.record.lock.duration.ms."),
		limit("group.share.min.record.lock.duration.ms", "15000", between(1000, 30000), "share.record.lock.duration.ms"),
		limit("group.share.max.record.lock.duration.ms", "60000", between(30000, 3600000), "share.record.lock.duration.ms"),
		Key{Name: "group.share.max.share.sessions", Type: Int, Default: "2000", Fixed: true,
			Doc: "Maximum number of share sessions on one broker."}.with(atLeast(1)),
		Key{Name: "group.share.max.size", Type: Int, Default: "200", Fixed: true, Doc: "Maximum number of members in a share group."}.with(between(1, 1000)),
		Key{Name: "share.coordinator.state.topic.num.partitions", Type: Int, Default: "50", Fixed: true,
			Doc: "Number of partitions of the internal topic with the state of share groups, when it is created."}.with(atLeast(1)),
		number("group.streams.initial.rebalance.delay.ms", "3000", atLeast(0), "Default of groups' streams.initial.rebalance.delay.ms."),
		Key{Name: "group.streams.max.size", Type: Int, Default: "2147483647", Fixed: true, Doc: "Maximum number of members in a streams group."}.with(atLeast(1)),
		number("group.streams.num.standby.replicas", "0", atLeast(0), "Default of groups' streams.num.standby.replicas."),
		limit("group.streams.max.standby.replicas", "2", atLeast(0), "streams.num.standby.replicas"),
		Key{Name: "group.streams.rack.aware.assignment.tags", Type: List, Doc: "Default of groups' streams.rack.aware.assignment.tags."}.with(distinctNames),
	}
	for _, kind := range []string{"share", "streams"} {
		interval, session := kind+".heartbeat.interval.ms", kind+".session.timeout.ms"
		keys = append(keys,
			number("group."+interval, "5000", atLeast(1), "Default of groups' "+interval+"."),
			limit("group."+kind+".min.heartbeat.interval.ms", "5000", atLeast(1), interval),
			limit("group."+kind+".max.heartbeat.interval.ms", "15000", atLeast(1), interval),
			number("group."+session, "45000", atLeast(1), "Default of groups' "+session+"."),
			limit("group."+kind+".min.session.timeout.ms", "45000", atLeast(1), session),
			limit("group."+kind+".max.session.timeout.ms", "60000", atLeast(1), session))
	}
	for _, kind := range groupKinds {
		for part, value := range map[string]string{"": "1000", "min.": "0", "max.": "15000"} {
			keys = append(keys, Key{Name: "group." + kind + "." + part + "assignment.interval.ms", Type: Int, Default: value, Fixed: part != "",
				Idle: true, Doc: assignsAtOnce}.with(atLeast(0)))
		}
	}
	return keys
}

// groupLimitRules keep the broker's default of each group config within the limits for groups.
func groupLimitRules() (rules []rule) {
	for _, l := range groupLimits {
		if l.least != "" {
			rules = append(rules, notAbove(l.least, "group."+l.key))
		}
		rules = append(rules, notAbove("group."+l.key, l.most))
	}
	return rules
}
