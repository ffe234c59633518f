package metrics

var (
	metricShareSessions = gaugeOfMany("hawser_share_sessions", "Open sessions of share consumers on this broker.")
	metricShareLocked   = gaugeOfMany("hawser_share_locked_records", "Records that share consumers have acquired from this broker, and not acknowledged yet.")
	metricShareRecords  = counterOfMany("hawser_share_records_total", "Records of share groups that were delivered, accepted, released or rejected, "+
		"whose lock expired or whose session ended (expired), and that reached share.delivery.count.limit (exhausted).", "result")
)

func (env *Env) collectShares(text metricsText) {
	s := env.Shares()
	text.add(metricShareSessions, float64(s.Sessions))
	text.add(metricShareLocked, float64(s.Locked))
	text.add(metricShareRecords, float64(s.Delivered), "delivered")
	text.add(metricShareRecords, float64(s.Accepted), "accepted")
	text.add(metricShareRecords, float64(s.Released), "released")
	text.add(metricShareRecords, float64(s.Rejected), "rejected")
	text.add(metricShareRecords, float64(s.Expired), "expired")
	text.add(metricShareRecords, float64(s.Exhausted), "exhausted")
}
