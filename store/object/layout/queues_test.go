package layout

import (
	"fmt"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
)

// queuesBed numbers changes as a store does. All of them are in flush 1.
type queuesBed struct {
	*Queues
	last uint64
	now  time.Time
}

func newQueuesBed(rate int64) *queuesBed {
	b := &queuesBed{Queues: NewQueues(), now: time.Unix(1000, 0)}
	b.SetRate(rate, b.now)
	b.now = b.now.Add(time.Second)
	return b
}

func (b *queuesBed) write(partition int32, size int) kafka.PartitionID {
	id := kafka.PartitionID{Partition: partition}
	b.last++
	b.Add(Change{Number: b.last, Flush: 1, Entry: Entry{Op: OpAppend, Dir: id}, Data: make([]byte, size)})
	b.Await(id, b.last)
	return id
}

// drain takes and stores large notes for a time, while a producer keeps a queue full.
func (b *queuesBed) drain(seconds int) (bytes int64) {
	for end := b.now.Add(time.Duration(seconds) * time.Second); b.now.Before(end); b.now = b.now.Add(time.Millisecond) {
		if id := (kafka.PartitionID{}); b.Durable(id) == b.last {
			b.write(0, 80<<10)
		}
		if n, _ := b.Take(false, b.now); n != nil {
			bytes += n.Bytes
			b.Written(n, true)
		}
	}
	return bytes
}

func TestASmallQueueNeverWaitsForALargeOne(t *testing.T) {
	b := newQueuesBed(1 << 20)
	bulk, large, waiting, small := b.write(0, NoteMax+1), b.write(1, 400<<10), b.write(2, 400<<10), b.write(3, 100)
	first, _ := b.Take(false, b.now)
	if second, wait := b.Take(false, b.now); first == nil || second != nil || wait <= 0 {
		t.Fatalf("large notes: %v, then %v after %v. The budget has room for one", first != nil, second != nil, wait)
	}
	n, _ := b.Take(true, b.now)
	b.Written(n, true)
	if got := fmt.Sprint(b.Durable(bulk), b.Durable(large), b.Durable(waiting), b.Durable(small)); got != "0 0 0 4" {
		t.Errorf("the queues are durable up to the changes %s", got)
	}
	b.Written(first, true)
	b.Committed(1, b.last)
	if len(b.queues)+len(b.stored) > 0 || b.Durable(bulk) != b.last {
		t.Errorf("after the flush, %d queues and the notes of %d flushes are left", len(b.queues), len(b.stored))
	}
}

func TestNotesKeepTheirRateAndStopWhileTheBucketIsDown(t *testing.T) {
	const rate = 2 << 20
	b := newQueuesBed(rate)
	if got := b.drain(10); got < 10*rate-NoteMax || got > 10*rate+NoteMax {
		t.Errorf("%d bytes were noted in 10 s at %d bytes per second", got, rate)
	}
	if _, more := b.Demand(); !more {
		t.Error("the demand is met, although the rate holds notes back")
	}
	b.drain(20)
	if b.stored[1] > notedMax || b.stored[1] < notedMax-NoteMax {
		t.Errorf("notes of %d bytes wait for their flush", b.stored[1])
	}
}

func TestShare(t *testing.T) {
	for _, c := range []struct {
		demands []int64
		want    string
	}{
		{[]int64{1, 1, 1}, "[40 40 40]"},
		{[]int64{120, 2, 2}, "[116 2 2]"},
		{[]int64{120, 120, 10}, "[55 55 10]"},
		{[]int64{60, 30, 0}, "[70 40 10]"},
	} {
		var shares []int64
		for _, own := range c.demands {
			shares = append(shares, Share(120, c.demands, own))
		}
		if fmt.Sprint(shares) != c.want {
			t.Errorf("demands %v get %v of 120, want %s", c.demands, shares, c.want)
		}
	}
}

func TestADamagedNoteIsRefused(t *testing.T) {
	b := newQueuesBed(1 << 20)
	b.write(0, 100)
	n, _ := b.Take(true, b.now)
	whole := n.Encode(nil)
	for size := range len(whole) + 1 {
		_, data, err := LastFlush(Committed{Notes: [][]byte{whole[:size]}}, 1)
		if (err == nil) != (size == len(whole)) || err == nil && len(data) != 100 {
			t.Errorf("%d of %d bytes give %d bytes of data and the error %v", size, len(whole), len(data), err)
		}
	}
}

func TestAQueueThatIsNoLongerSmallIsNews(t *testing.T) {
	b := newQueuesBed(1)
	id := b.write(0, 3000)
	for i, want := range []bool{false, true, false} {
		b.last++
		b.Add(Change{Number: b.last, Flush: 1, Entry: Entry{Op: OpAppend, Dir: id}, Data: make([]byte, 3000)})
		if news := b.Await(id, b.last); news != want || len(b.awaited) != 1 {
			t.Errorf("with %d changes, news is %v, and %d queues are awaited", i+2, news, len(b.awaited))
		}
	}
}
