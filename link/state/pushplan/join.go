package pushplan

import (
	"cmp"
	"maps"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/offsetplan"
)

// To join compressed batches, a writer must decompress and compress them, and the comparison decompresses both sides. To send them unchanged, it
// needs a request for each. Which is faster depends on the target, the distance and the other partitions, so it is measured.

const (
	// A credit counts the times for joining one batch that sending unchanged has saved. The first appends to a partition are slow, so it
	// begins with firstCredit. One pause of a broker costs at most lossMax.
	firstCredit, creditMax, lossMax = 12, 64, 4
	retryCredit                     = 3
	// A partition that joins tries again in the next second. That period doubles up to retryDoublings times.
	retryDoublings = 3
	joinedLife     = time.Minute
	// waitGrowth is how quickly the shortest wait follows longer ones, as a factor for each batch.
	waitGrowth = 1.1
)

// JoinChoice decides whether one partition joins its compressed batches. The zero value does not.
type JoinChoice struct {
	saved    float64 // the credit, without firstCredit
	failures int
	retryAt  time.Time
	// wait is the shortest of the recent ones. What others take beyond it comes from busy CPUs, and joining would add to that.
	wait time.Duration
	// joined is what a batch has really taken when it was joined. On a busy machine, that is much more than its CPU time.
	joined   time.Duration
	joinedAt time.Time
}

// NoteJoined sets that time, as the batch's share among all partitions.
func (c *JoinChoice) NoteJoined(round time.Time, took time.Duration) {
	c.joined, c.joinedAt = took, round
}

// Joins reports the choice for the round that ends at a time.
func (c *JoinChoice) Joins(round time.Time) bool { return round.Before(c.retryAt) }

// Note adds a batch that was sent unchanged in that round. waited is its share of the time that the target took, and joining what the CPU
// would have taken instead. It must be above 0.
func (c *JoinChoice) Note(round time.Time, waited, joining time.Duration) {
	if c.Joins(round) {
		return
	}
	if round.Sub(c.joinedAt) < joinedLife {
		joining = max(joining, c.joined)
	}
	c.wait = min(waited, cmp.Or(time.Duration(float64(c.wait)*waitGrowth), waited))
	c.saved = min(c.saved+max(1-float64(c.wait)/float64(joining), -lossMax), creditMax)
	if c.saved == creditMax {
		c.failures = 0
	}
	if firstCredit+c.saved >= 0 {
		return
	}
	// All partitions try in the same round. Otherwise, each would measure the large batches of the others.
	period := time.Second << c.failures
	c.retryAt = round.Truncate(period).Add(period)
	c.saved, c.failures = retryCredit-firstCredit, min(c.failures+1, retryDoublings)
}

// Unfinished returns the offsets from which batches must not be joined, by partition. It lowers the earlier result to the states of some share groups.
// A group without a position may still begin at the log start.
func Unfinished(earlier map[int32]kafka.Offset, states []offsetplan.Share) map[int32]kafka.Offset {
	starts := maps.Collect(maps.All(earlier))
	for _, s := range states {
		if lowest, has := starts[s.Partition]; !has || s.Start < lowest {
			starts[s.Partition] = max(s.Start, 0)
		}
	}
	return starts
}
