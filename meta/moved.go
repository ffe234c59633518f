package meta

// Moves is needed for what tells a link's syncs from the work of applications that have moved here: Mirror.Promoted, Link.Earlier, and the marks
// on the positions of groups.
var Moves = Feature{5, "moving applications one at a time"}

// EarlierTopics has the topics that a source had when auto-mirroring first ran with mirror.start.offset.spec=latest.
type EarlierTopics struct {
	Digests []uint32 `json:"digests"` // of names and IDs, sorted
}
