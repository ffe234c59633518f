package readiness

// Limits has the limits that a failover would meet.
type Limits struct {
	Unplanned string   // why it could not keep transactions whole, as a sentence
	Crowded   []string // topics with more group offsets than the record of an outage has room for
}

func (f *findings) limits(l Limits) {
	if l.Unplanned != "" {
		f.add(Warning, "TRANSACTIONS_OVER_LIMIT", "", "let the slowest topic catch up, add brokers, or divide the topics among several links",
			"An emergency failover may not keep transactions whole. %s", l.Unplanned)
	}
	for _, topic := range l.Crowded {
		f.add(Warning, "OFFSETS_OVER_LIMIT", topic, "exclude unused groups with consumer.offset.group.filters, and delete them on this cluster",
			"A failover cannot record all group offsets of the topic. A failback can then set groups back that have continued on the source.")
	}
}
