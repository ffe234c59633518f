package meta

// EarlierTopics has the topics that a source had when auto-mirroring first ran with mirror.start.offset.spec=latest.
type EarlierTopics struct {
	Digests []uint32 `json:"digests"` // of names and IDs, sorted
}
