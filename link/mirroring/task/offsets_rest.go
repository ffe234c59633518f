package task

import (
	"context"
	"reflect"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
)

// While a link reads the source's offsets topic, it syncs each commit within a second, and the periodic run only confirms that. So after two
// runs that have found many offsets and nothing to do, the next ones are left out for a while.
const (
	restAbove = 250 // offsets
	restMost  = 30 * time.Second
)

// offsetsRest decides which runs are left out. Apart from watch and missed, only runs use it, one at a time.
type offsetsRest struct {
	watch  atomic.Int64 // when the running read of the offsets topic began, in Unix ns; 0 for none
	missed atomic.Bool  // a commit may not have been synced since the last run began
	basis  restBasis    // of the last run
	ran    time.Time
	idle   int // runs in a row with this basis that had nothing to do
}

// restBasis is what decides the result of a run, apart from commits.
type restBasis struct {
	watch      int64
	settings   settings.Offsets
	partitions map[kafka.TopicID]int32
}

// followed gets the result of each attempt to follow commits. Only a periodic run repeats one that has failed, and reports the error.
func (r *offsetsRest) followed(err error) {
	if err != nil {
		r.missed.Store(true)
	}
}

func (r *offsetsRest) rests(basis restBasis, now time.Time) bool {
	missed := r.missed.Swap(false)
	if missed || basis.watch == 0 || !reflect.DeepEqual(basis, r.basis) {
		r.idle = 0
	}
	r.basis = basis
	return r.idle >= 2 && now.Sub(r.ran) < restMost // the first run may have been earlier than the first read of the topic
}

// note ends a run that has added these counts.
func (r *offsetsRest) note(res Result, equal, lowered int, begun time.Time) {
	r.ran = begun
	r.idle++
	if len(res.Problems) > 0 || res.Changed > 0 || lowered > 0 || equal <= restAbove {
		r.idle = 0
	}
}

// syncOffsetsIfDue is the periodic run of ConsumerOffsetSync.
func (t *Tasks) syncOffsetsIfDue(ctx context.Context) Result {
	basis := restBasis{t.rest.watch.Load(), t.link.Settings().Offsets, map[kafka.TopicID]int32{}}
	for _, m := range t.offsets.Here.Mirrors() {
		basis.partitions[m.ID] = m.Partitions
	}
	begun := time.Now()
	if rests := t.rest.rests(basis, begun); rests {
		return Result{}
	}
	before := t.counted()
	res := t.syncOffsets(ctx)
	after := t.counted()
	t.rest.note(res, after.Equal-before.Equal, after.Lowered-before.Lowered, begun)
	return res
}

func (t *Tasks) counted() OffsetCounts {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.counts
}
