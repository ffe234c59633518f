package api

// RepairRequest is the body of POST …/links/{link}/repairs.
type RepairRequest struct {
	// Advised names the default, which writes only records that no group gets twice. A broker of 0.11 needs it.
	Advised bool `json:"advised,omitempty"`
	// DeliverUnread, DeliverAll and Discard end the choices of some topics. Each entry is a name, or a regular expression for whole names. A
	// request with one of them repairs nothing else, also if that list is empty.
	DeliverUnread []string `json:"deliver_unread,omitzero"`
	DeliverAll    []string `json:"deliver_all,omitzero"`
	Discard       []string `json:"discard,omitzero"`
	// Topics limits the repair to these topics. It also brings them back if the source has deleted them.
	Topics []string `json:"topics,omitempty"`
	// PlanID is that of a dry run. The request then fails if there is more to repair than that has shown.
	PlanID string `json:"plan_id,omitempty"`
	// AdminConfigs replaces the link's admin credentials for this request.
	AdminConfigs []ConfigData `json:"admin_configs,omitempty"`
}

// Repair is what one request has given the live cluster, or would.
type Repair struct {
	PlanID   string     `json:"plan_id,omitempty"`
	Lines    []PlanLine `json:"lines"`
	Warnings []string   `json:"warnings"`
	Errors   []string   `json:"errors"` // what was not repaired, and why
	Topics   []string   `json:"topics"`
	// Written, Held and Derived count records. Applications write the derived ones again from their input.
	Written int64 `json:"written"`
	Held    int64 `json:"held"`
	Derived int64 `json:"derived"`
	// More says that the request has used up its time. Send it again to continue.
	More bool `json:"more,omitempty"`
	// Kept counts records that were skipped, because every group has read them and the source's topic keeps them.
	Kept int64 `json:"kept,omitempty"`
	// Quarantines has the topics with the held-back records that the request chooses for.
	Quarantines []string `json:"quarantine_topic_names,omitempty"`
	// Choices has the topics whose held-back records wait for their owner.
	Choices []RepairChoice `json:"choices,omitzero"`
}

// RepairChoice says what the held-back records of a topic would do.
type RepairChoice struct {
	TopicName string `json:"topic_name"`
	// QuarantineTopicNames have the records. A dry run has none for those that it would hold back.
	QuarantineTopicNames []string `json:"quarantine_topic_names,omitempty"`
	// Unread counts those of Records that some reader may lack.
	Records int64 `json:"records"`
	Unread  int64 `json:"unread"`
	// Lack counts the records that each group has not committed, Twice those that it would get twice if all are delivered,
	// and MaybeTwice those for which hawser cannot tell.
	Lack       map[string]int64 `json:"lack,omitempty"`
	Twice      map[string]int64 `json:"twice,omitempty"`
	MaybeTwice map[string]int64 `json:"maybe_twice,omitempty"`
	// TwiceIfUnread is Twice if only the unread ones are delivered.
	TwiceIfUnread map[string]int64 `json:"twice_if_unread"`
	// AtOldOffsets counts the records of idle groups, which get them at their old offsets after the failback. The other fields leave them out.
	AtOldOffsets map[string]int64 `json:"at_old_offsets,omitempty"`
	// UnknownReaders says that there may be more readers, whose positions hawser does not know.
	UnknownReaders bool `json:"unknown_readers,omitempty"`
	// SourceReplaced says that a failback would replace the topic on the source of a move. Records that are not delivered are then on neither Kafka.
	SourceReplaced bool `json:"source_replaced,omitempty"`
	// OlderKeys counts the keys that would get an older value. It is nil if that is unknown.
	OlderKeys *int64 `json:"older_keys,omitempty"`
}
