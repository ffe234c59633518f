package plan

// What the copy of a move may lack. The operator accepts each with an entry CODE:TOPIC in check.acknowledged.
const (
	RecordsMissed    = "RECORDS_MISSED"     // the source has deleted records before they were copied
	GapTooLarge      = "GAP_TOO_LARGE"      // those are more than GapMax
	RecordsNotCopied = "RECORDS_NOT_COPIED" // the source still has them
)

// GapMax is how many markers of 78 bytes fit into 1 GB.
const GapMax = 1_000_000_000 / 78
