package recopy

import (
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// answers is a pool that says one thing of all partitions.
type answers struct {
	Pool
	status fetcher.Status
}

func (a *answers) Status(kafka.TopicPartition) fetcher.Status { return a.status }

// ended is a partition that ends somewhere.
type ended struct {
	local.MirrorPartition
	at partition.Offsets
}

func (e ended) Offsets() partition.Offsets { return e.at }

// TestCopyIsCaughtUpOnceItIsComparedWithItsSource: a copy that ends behind its source's end has records that the source has lost since. What
// replaced records that are gone everywhere may be above its end otherwise.
func TestCopyIsCaughtUpOnceItIsComparedWithItsSource(t *testing.T) {
	pool := &answers{}
	c := &Runner{pool: pool, compared: map[kafka.PartitionID]compared{}}
	one := pair{mirror: ended{}, copy: ended{at: partition.Offsets{HighWatermark: 9, LogEnd: 10}}}
	for _, s := range []struct {
		end      kafka.Offset
		compared bool
		caughtUp bool
	}{{-1, false, false}, {12, true, false}, {10, false, false}, {10, true, true}, {9, true, false}} {
		pool.status = fetcher.Status{SourceEnd: s.end, Compared: s.compared}
		if got := c.facts(stored.Mirror{Topic: &meta.Topic{Name: "keys"}}, one).CaughtUp; got != s.caughtUp {
			t.Errorf("a copy that ends at 10, its source at %d, compared %v: level %v", s.end, s.compared, got)
		}
	}
}

func TestCopiesShareTheLimitsOfTheLink(t *testing.T) {
	link := fetcher.Config{RateMax: -1, BacklogMax: 100}
	for _, got := range []fetcher.Config{Config(link), Beside(link)} {
		if got.RateMax != -1 || got.BacklogMax != 50 {
			t.Errorf("the limits are %d, and %d for backlogs", got.RateMax, got.BacklogMax)
		}
	}
}
