package moveplan

import (
	"strconv"
	"strings"

	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// What the copy of a move may lack. The operator accepts each with an entry CODE:TOPIC in check.acknowledged.
const (
	RecordsMissed    = "RECORDS_MISSED"     // the source has deleted records before they were copied
	GapTooLarge      = "GAP_TOO_LARGE"      // those are more than GapMax
	RecordsNotCopied = "RECORDS_NOT_COPIED" // the source still has them
)

// GapMax is how many markers fit into 1 GB.
const GapMax = 1_000_000_000 / pushplan.MarkerBytes

// Retention is what lets a topic remove records. A negative number is no limit.
type Retention struct {
	Policy    string
	Ms, Bytes int64
}

// RetentionOf reads the configs of a topic. A missing one is no limit.
func RetentionOf(configs map[string]string) Retention {
	r := Retention{Policy: configs[configplan.CleanupPolicy], Ms: -1, Bytes: -1}
	if r.Deletes() {
		r.Ms, r.Bytes = limitIn(configs[configplan.RetentionMs]), limitIn(configs[configplan.RetentionBytes])
	}
	return r
}

// Deletes reports whether the policy lets the log start move.
func (r Retention) Deletes() bool { return r.Policy == "" || strings.Contains(r.Policy, "delete") }

func limitIn(value string) int64 {
	if n, err := strconv.ParseInt(value, 10, 64); err == nil {
		return n
	}
	return -1
}

// RemovesMore reports whether the change of a topic config lets Kafka remove records that it has kept so far.
func RemovesMore(name, from, to string) bool {
	switch name {
	case configplan.CleanupPolicy:
		return configplan.Compacts(to) && !configplan.Compacts(from) || Retention{Policy: to}.Deletes() && !Retention{Policy: from}.Deletes()
	case configplan.RetentionMs, configplan.RetentionBytes, "delete.retention.ms", "min.compaction.lag.ms":
		before, after := limitIn(from), limitIn(to)
		return after >= 0 && (before < 0 || after < before)
	}
	return false
}
