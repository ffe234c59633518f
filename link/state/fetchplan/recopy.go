package fetchplan

import (
	"fmt"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/mirror"
)

// RecopyStep is what to do about a mirror topic that may lack deletions (rule T3).
type RecopyStep uint8

// The steps.
const (
	RecopyNothing  RecopyStep = iota // nothing to do, or copying is not allowed
	RecopyBegin                      // begin a copy, if there is space
	RecopyKeep                       // keep the copy, but do not fetch, because the mirror is not fetched now
	RecopyContinue                   // fetch the copy, and replace the mirror partition by partition
	RecopyDrop                       // remove the copy, because the topic is no longer a mirror or must not be copied
)

// RecopyFacts has the facts about the mirror topic.
type RecopyFacts struct {
	State   mirror.State
	Paused  bool // by a command, or the link is paused or cannot fetch
	Warned  bool // it has the warning DELETIONS_MAY_BE_MISSING
	Begun   bool // a copy is stored in metadata
	Allowed bool // by the configs of the link
	Damaged bool // a partition has a damaged log
	Repairs bool // the stored copy is only for damaged partitions
}

// Recopy decides about one mirror topic. Once a copy has begun, it continues even if the mirror topic no longer shows the error.
func Recopy(f RecopyFacts) RecopyStep {
	repairable := f.State.Fetches() && f.State != mirror.PendingRestore
	switch {
	case !f.Begun && f.Damaged && repairable && !f.Paused:
		return RecopyBegin
	case f.Begun && f.Repairs && repairable && !f.Paused:
		return RecopyContinue
	case f.Begun && f.Repairs && repairable:
		return RecopyKeep
	case !f.Begun && f.Warned && f.Allowed && f.State == mirror.Active && !f.Paused:
		return RecopyBegin
	case !f.Begun:
		return RecopyNothing
	case f.State == mirror.Stopping:
		return RecopyKeep // the stop ends the copy and reports that
	case !f.Allowed && !f.Repairs || !f.State.Live() || f.State == mirror.PendingSetup || f.State == mirror.PendingRestore:
		return RecopyDrop
	case f.State == mirror.Active && !f.Paused:
		return RecopyContinue
	}
	return RecopyKeep
}

// CopyFacts has the facts about one partition and its copy.
type CopyFacts struct {
	Taken  bool // the copy has replaced the mirror
	Copied bool // it is fetched, and the source has responded without a fault
	// CaughtUp is set if the copy has all records of the source's last response. Then the newer values of all compacted records are below the end
	// of the copy.
	CaughtUp            bool
	Full                bool // the volume has no space for it
	Diverged            bool // the source has lost records of the copy, and no truncation repairs that
	CopyEnd, MirrorEnd  kafka.Offset
	Compared, Different bool // result of comparing the records that both have
}

// CopyStep is what to do with one partition.
type CopyStep uint8

// The steps.
const (
	CopyNothing CopyStep = iota // the copy has replaced the mirror already
	CopyFetch                   // continue to fetch
	CopyCompare                 // compare the records that both have
	CopySwap                    // replace the mirror by the copy
	CopyGiveUp                  // the copy can never replace the mirror
)

// CopyNext decides about one partition that can be processed.
func CopyNext(f CopyFacts) CopyStep {
	if plant.On("copy-not-caught-up") {
		f.CaughtUp = true
	}
	switch {
	case f.Taken:
		return CopyNothing
	case f.Full || f.Diverged || f.Different:
		return CopyGiveUp
	case !f.Copied || f.CopyEnd < f.MirrorEnd || !f.CaughtUp:
		return CopyFetch
	case !f.Compared:
		return CopyCompare
	}
	return CopySwap
}

// RecopyRoom returns the maximum space for copies of logs of these sizes, if most of them are copied at the same time. The source can have more
// records than its mirror, which was compacted too. So it adds an eighth, and one segment for each copy.
func RecopyRoom(sizes []int64, most int) int64 {
	largest := make([]int64, 0, most+1)
	for _, size := range sizes {
		at := len(largest)
		for at > 0 && largest[at-1] < size {
			at--
		}
		largest = append(largest[:at], append([]int64{size}, largest[at:]...)...)
		largest = largest[:min(len(largest), most)]
	}
	var sum int64
	for _, size := range largest {
		sum += size + size/8 + copySlack
	}
	return sum
}

// copySlack is the additional space for each copy, in bytes.
const copySlack = 1 << 20

// Recopied returns the error that a mirror topic shows after all its partitions were copied again. begun is the start of the copy. There is no
// error, unless copying took longer than the source keeps tombstones. Then deletions from that time may be missing.
func Recopied(begun, now time.Time, deleteRetention time.Duration) (mirror.Problem, bool) {
	took := now.Sub(begun)
	if took <= deleteRetention {
		return mirror.Problem{}, false
	}
	return mirror.Problem{Code: string(mirror.DeletionsMissed),
		Text: fmt.Sprintf("the mirror topic was copied again from %s on, which took %v, longer than delete.retention.ms (%v). The source may have "+
			"removed tombstones from that time before they were copied. Increase delete.retention.ms on the source. The topic is copied again "+
			"after a day, or after a restart",
			begun.UTC().Format(time.RFC3339), took.Round(time.Second), deleteRetention)}, true
}
