package config

// windowMax is ten years in ms.
const windowMax = 3650 * 86_400_000

func linkRecoveryKeys() []Key {
	return []Key{
		{Name: "protection.enable", Type: Bool, Unset: true,
			Doc: "Keeps what the source loses, and raises alerts while the link is no standby. If it is not set, it is true once the link has got --protect, " +
				"or has auto-mirroring, offset sync and a gap."},
		Key{Name: "protection.hold.bytes", Type: Long, Default: "-1",
			Doc: "Size of the deleted topics and records that a protecting link keeps for protection.hold.ms. Above it, the largest stay for 1 more " +
				"hour. -1: as long as the disk has room."}.with(atLeast(-1)),
		Key{Name: "protection.hold.ms", Type: Long, Default: "604800000",
			Doc: "Time in ms for which a protecting link keeps the topics, records and ACLs that its source has deleted."}.with(between(1000, windowMax)),
		Key{Name: "recovery.checkpoint.interval.ms", Type: Int, Default: "5000",
			Doc: "Interval in ms between the states that a failover can return to, if there is a recovery window."}.with(atLeast(100)),
		Key{Name: "recovery.window.ms", Type: Long, Default: "0",
			Doc: "Time in ms for which mirror topics keep what the source deletes or compacts, so that a failover can return to an earlier " +
				"state. 0: deletions are copied at once."}.with(between(0, windowMax)),
		Key{Name: "source.clock.skew.max.ms", Type: Int, Default: "20",
			Doc: "Largest difference in ms between the clocks of the source's brokers. A consistent failover needs it for producers without " +
				"KIP-890."}.with(between(0, 5000)),
		{Name: "transaction.sync.enable", Type: Bool, Unset: true,
			Doc: "Mirrors the source's transaction log and offsets topic, so that a failover can keep transactions whole. Needs READ on both. " +
				"If it is not set, each link but a sharing one begins that at its first transaction. true needs a recovery.window.ms of at least 300000."},
	}
}
