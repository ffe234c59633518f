package api

// KindScrub is the kind of Scrub.
const KindScrub = "KafkaScrub"

// Scrub says how far the brokers have checked the bucket, and what is damaged. An addition of hawser.
type Scrub struct {
	Kind     string          `json:"kind"`
	Metadata Metadata        `json:"metadata"`
	Brokers  []BrokerScrub   `json:"brokers"`
	Damaged  []DamagedObject `json:"damaged"`
}

// The states of a BrokerScrub.
const (
	ScrubNone    = "NONE"
	ScrubRunning = "RUNNING"
	ScrubDone    = "DONE"
	ScrubFailed  = "FAILED"
	ScrubUnknown = "UNKNOWN" // the broker does not answer
)

// BrokerScrub is the running or last scrub of a broker.
type BrokerScrub struct {
	BrokerID     int32  `json:"broker_id"`
	State        string `json:"state"`
	Requested    bool   `json:"requested"`
	Bytes        int64  `json:"bytes"`
	CheckedBytes int64  `json:"checked_bytes"`
	// WithoutChecksums counts objects of earlier versions, of which only the size can be checked.
	WithoutChecksums int `json:"objects_without_checksums"`
	// Repaired counts the objects that the broker has repaired since it started.
	Repaired int64  `json:"repaired_objects"`
	Error    string `json:"error,omitempty"`
}

// DamagedObject is an object whose records cannot be read.
type DamagedObject struct {
	Key     string        `json:"key"` // below the prefix and the cluster ID
	Problem string        `json:"problem"`
	Lost    []LostRecords `json:"lost"`
}

// LostRecords are offsets of a partition. Last is nil if the partition is offline and its end is unknown.
type LostRecords struct {
	TopicName   string `json:"topic_name"`
	PartitionID int32  `json:"partition_id"`
	First       int64  `json:"first_offset"`
	Last        *int64 `json:"last_offset"`
}

// Skipped is the response to skipping the lost records of a partition.
type Skipped struct {
	Lost []LostRecords `json:"lost"`
}
