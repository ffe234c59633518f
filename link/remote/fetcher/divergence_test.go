package fetcher_test

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/test/stubtest"
)

func TestMirrorSkipsRecordsThatTheSourceDeleted(t *testing.T) {
	for _, keep := range []string{"emptied", "kept"} {
		t.Run(keep, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				b := newBench(t, 1, func(cfg *fetcher.Config) { cfg.KeepHoles = keep == "kept" })
				b.stub.Create("t", topicID, 1)
				for range 100 {
					b.stub.Partition(zero).Produce(10, "v")
				}
				target := b.mirror(topicID, zero)[0]
				b.reach(target, 1000)
				b.pool.Assign(nil)
				for range 100 {
					b.stub.Partition(zero).Produce(10, "v")
				}
				b.stub.Partition(zero).Trim(1500)
				target.Restart()
				b.pool.Assign(b.list)
				b.reach(target, 2000)
				lost, _ := b.await(fetcher.Lost, 0)
				if lost.From != 1000 || lost.To != 1500 || lost.Mirror != zero {
					t.Errorf("lost event says %+v", lost)
				}
				if got := b.pool.Status(zero).LostRecords; got != 500 {
					t.Errorf("%d records counted as lost", got)
				}
				want := kafka.Offset(1500)
				if keep == "kept" {
					want = 0
				}
				b.startsAt(target, want)
			})
		})
	}
}

// TestTransactionThatTheSourceHasForgottenEnds opens a transaction that only the mirror has. If the source has an open transaction too,
// the mirror waits for its end. The records of the mirror stay in both cases.
func TestTransactionThatTheSourceHasForgottenEnds(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 1, nil)
		b.stub.Create("t", topicID, 1)
		b.stub.Partition(zero).Produce(10, "v")
		b.stub.Partition(zero).Undecided(4)
		target := b.mirror(topicID, zero)[0]
		b.reach(target, 10)
		target.OpenFrom(0)
		b.stub.Partition(zero).Produce(10, "v")
		b.reach(target, 20)
		if got := target.Offsets(); got.LastStable != 0 {
			t.Fatalf("a transaction that may be open at the source was ended: %+v", got)
		}
		b.stub.Partition(zero).Undecided(-1)
		b.stub.Partition(zero).Trim(10) // in a session, the source reports an unchanged partition only after a complete request
		if !target.Await(b.ctx, func(o partition.Offsets) bool { return o.LogEnd == 20 && o.LastStable == 20 }) {
			t.Fatalf("it stays open: %+v", target.Offsets())
		}
		b.startsAt(target, 10)
	})
}

// TestLogStartInsideABatch moves the log start of the source into a batch, as DeleteRecords can. The mirror gets this batch completely,
// whether it has older records or not. One that keeps its records loses nothing, and never ends inside the batch.
func TestLogStartInsideABatch(t *testing.T) {
	for _, keep := range []string{"emptied", "kept"} {
		t.Run(keep, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				b := newBench(t, 1, func(cfg *fetcher.Config) { cfg.KeepHoles = keep == "kept" })
				b.stub.Create("t", topicID, 1)
				b.stub.Partition(zero).Produce(1000, "v")
				target := b.mirror(topicID, zero)[0]
				b.reach(target, 1000)
				b.pool.Assign(nil)
				b.stub.Partition(zero).Produce(1000, "v")
				b.stub.Partition(zero).Trim(1500)
				target.Restart()
				b.pool.Assign(b.list)
				b.reach(target, 2000)
				b.stub.Partition(zero).Produce(10, "v")
				b.reach(target, 2010)
				want, lost := kafka.Offset(1500), int64(500)
				if keep == "kept" {
					want, lost = 0, 0
				}
				if got := b.pool.Status(zero).LostRecords; got != lost {
					t.Errorf("%d records counted as lost", got)
				}
				b.startsAt(target, want)
			})
		})
	}
}

func TestRecreatedTopicIsNotAppended(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 1, nil)
		b.stub.Create("t", topicID, 1)
		b.stub.Partition(zero).Produce(100, "old")
		target := b.mirror(topicID, zero)[0]
		b.reach(target, 100)
		b.stub.Create("t", kafka.TopicID{2}, 1)
		b.stub.Partition(zero).Produce(300, "new")
		fault, _ := b.await(fetcher.Failed, 0)
		if fault.Fault != fetchplan.TopicIDChanged {
			t.Errorf("fault is %v", fault)
		}
		if o := target.Offsets(); o.LogEnd != 100 {
			t.Errorf("mirror ends at %d", o.LogEnd)
		}
	})
}

// TestRecreatedTopicWithoutIDIsNotAppended checks rule E6.
func TestRecreatedTopicWithoutIDIsNotAppended(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 1, nil)
		b.stub.Create("t", kafka.TopicID{}, 1)
		b.stub.Partition(zero).Produce(100, "old")
		target := b.mirror(kafka.TopicID{}, zero)[0]
		b.reach(target, 100)
		b.stub.Broker(1).HangUp()
		b.stub.Create("t", kafka.TopicID{}, 1)
		b.stub.Partition(zero).Produce(100, "new")
		b.stub.Partition(zero).Produce(400, "new")
		fault, _ := b.await(fetcher.Failed, 0)
		for i := 1; fault.Fault == fetchplan.SourceUnreachable; {
			fault, i = b.await(fetcher.Failed, i)
		}
		if fault.Fault != fetchplan.TopicIDChanged {
			t.Errorf("fault is %v", fault)
		}
		if o := target.Offsets(); o.LogEnd != 100 {
			t.Errorf("mirror ends at %d", o.LogEnd)
		}
	})
}

// By its epochs, a new topic whose leader has changed looks like the old one after an unclean election (rule E6).
func TestRecreatedTopicWithoutIDTruncatesNothing(t *testing.T) {
	// The keys are the number of records that the new topic has in its first epoch.
	for early, fault := range map[int]fetchplan.Fault{0: fetchplan.Truncated, 50: fetchplan.TopicIDChanged, 70: fetchplan.TopicIDChanged} {
		t.Run(fmt.Sprint(early), func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				b := newBench(t, 1, nil)
				b.stub.Create("t", kafka.TopicID{}, 1)
				b.stub.Partition(zero).Produce(50, "old")
				b.stub.Partition(zero).Produce(50, "old")
				target := b.mirror(kafka.TopicID{}, zero)[0]
				b.reach(target, 100)
				b.pool.Assign(nil)
				b.stub.Create("t", kafka.TopicID{}, 1)
				p := b.stub.Partition(zero)
				if early > 0 {
					p.Produce(early, "new")
				}
				p.Lead(1, 1)
				p.Produce(200, "new")
				b.pool.Assign(b.list)
				eventually.True(t, "the mirror fails or is truncated", func() bool {
					return b.pool.Status(zero).Fault == fault || len(target.Cuts()) > 0
				})
				if cuts := target.Cuts(); len(cuts) > 0 || target.Offsets().LogEnd != 100 {
					t.Errorf("the mirror was truncated to %v, and ends at %d", cuts, target.Offsets().LogEnd)
				}
			})
		})
	}
}

// TestShorterSourceInTheSameEpochIsAFault checks rule E6.
func TestShorterSourceInTheSameEpochIsAFault(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 1, nil)
		b.stub.Create("t", topicID, 1)
		for range 10 {
			b.stub.Partition(zero).Produce(10, "v")
		}
		target := b.mirror(topicID, zero)[0]
		b.reach(target, 100)
		b.stub.Partition(zero).Cut(90)
		fault, _ := b.await(fetcher.Failed, 0)
		if fault.Fault != fetchplan.Truncated {
			t.Errorf("fault is %v", fault)
		}
		if cuts := target.Cuts(); len(cuts) > 0 {
			t.Errorf("mirror was cut to %v", cuts)
		}
	})
}

// TestCompactedLastBatchIsNoDivergence checks rule E6.
func TestCompactedLastBatchIsNoDivergence(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 1, nil)
		b.stub.Create("t", topicID, 1)
		b.stub.Partition(zero).Produce(10, "v")
		target := b.mirror(topicID, zero)[0]
		b.reach(target, 10)
		compacted, err := batch.Build(batch.Spec{ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1, LastDelta: 9},
			[]batch.Record{{Offset: 4, Timestamp: 1, Value: []byte("v")}})
		if err != nil {
			t.Fatal(err)
		}
		b.stub.Partition(zero).Replace(compacted)
		b.stub.Broker(1).HangUp()
		b.stub.Partition(zero).Produce(1, "next")
		b.reach(target, 11)
		if cuts := target.Cuts(); len(cuts) > 0 {
			t.Errorf("mirror was cut to %v", cuts)
		}
	})
}

func TestUncleanElectionTruncatesToTheSharedHistory(t *testing.T) {
	for _, version := range []int16{11, 17} {
		t.Run(fmt.Sprint("v", version), func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				b := newBench(t, 2, nil)
				id := topicID
				for broker := range int32(2) {
					b.stub.Broker(broker + 1).MaxFetch(version)
				}
				if version < 13 {
					id = kafka.TopicID{}
				}
				b.stub.Create("t", id, 1)
				p := b.stub.Partition(zero)
				p.Produce(100, "both")
				p.Produce(50, "lost")
				target := b.mirror(id, zero)[0]
				b.reach(target, 150)
				p.Cut(100)
				p.Lead(2, 1)
				p.Produce(80, "kept")
				cut, _ := b.await(fetcher.Truncated, 0)
				if cut.From != 150 || cut.To != 100 {
					t.Errorf("event says %+v", cut)
				}
				b.reach(target, 180)
				b.same(target, zero)
				if bytes.Contains(target.Batches(), []byte("lost")) {
					t.Error("lost records are still in the mirror")
				}
			})
		})
	}
}

func TestTruncationSkipsEpochsTheSourceNeverHad(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 1, nil)
		b.stub.Create("t", topicID, 1)
		p := b.stub.Partition(zero)
		p.Produce(10, "0")
		p.Lead(1, 1)
		p.Produce(10, "1")
		p.Lead(1, 3)
		p.Produce(10, "3")
		target := b.mirror(topicID, zero)[0]
		b.reach(target, 30)
		// The new leader never had the epochs 1 and 3. It led in epoch 2, and leads in epoch 4.
		p.Cut(10)
		p.Lead(1, 2)
		p.Produce(5, "2")
		p.Lead(1, 4)
		p.Produce(5, "4")
		b.await(fetcher.Truncated, 0)
		b.reach(target, 20)
		b.same(target, zero)
	})
}

func TestBatchesAboveTheHighWatermarkAreNotMirrored(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 1, nil)
		b.stub.Create("t", topicID, 1)
		p := b.stub.Partition(zero)
		p.Produce(10, "v")
		target := b.mirror(topicID, zero)[0]
		b.reach(target, 10)
		p.Hide(10)
		p.Produce(5, "unacknowledged")
		// Batches above the high watermark are ignored, even if the source sends them.
		b.stub.Mangle(func(kafka.TopicPartition, kafka.Offset, []byte) []byte {
			return stubtest.Build(10, 0, 5, "unacknowledged")
		})
		before := len(b.stub.Fetches(zero))
		for len(b.stub.Fetches(zero)) < before+3 {
			timer := time.NewTimer(20 * time.Millisecond)
			<-timer.C
		}
		if o := target.Offsets(); o.LogEnd != 10 {
			t.Errorf("mirror ends at %d", o.LogEnd)
		}
		b.stub.Mangle(nil)
		p.Hide(-1)
		b.reach(target, 15)
	})
}

func TestLowHighWatermarkAfterAnElectionIsNoTruncation(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 2, nil)
		b.stub.Create("t", topicID, 1)
		p := b.stub.Partition(zero)
		p.Produce(10, "v")
		target := b.mirror(topicID, zero)[0]
		b.reach(target, 10)
		p.Hide(5)
		p.Lead(2, 1)
		before := len(b.stub.Fetches(zero))
		for len(b.stub.Fetches(zero)) < before+4 {
			timer := time.NewTimer(20 * time.Millisecond)
			<-timer.C
		}
		p.Hide(-1)
		p.Produce(1, "next")
		b.reach(target, 11)
		if cuts := target.Cuts(); len(cuts) > 0 {
			t.Errorf("mirror was cut to %v", cuts)
		}
		if s := b.pool.Status(zero); s.Fault != fetchplan.NoFault {
			t.Errorf("status is %+v", s)
		}
	})
}

func TestFaultsOfTheSource(t *testing.T) {
	for _, c := range []struct {
		name  string
		wrong func(*stubtest.Cluster)
		right func(*stubtest.Cluster)
		want  fetchplan.Fault
	}{
		{"denied", func(s *stubtest.Cluster) { s.Partition(zero).Deny(kafka.TopicAuthorizationFailed) },
			func(s *stubtest.Cluster) { s.Partition(zero).Deny(0) }, fetchplan.SourceDenied},
		{"missing", func(s *stubtest.Cluster) { s.Delete("t") }, nil, fetchplan.TopicMissing},
		{"no leader", func(s *stubtest.Cluster) { s.Partition(zero).Lead(-1, 1) },
			func(s *stubtest.Cluster) { s.Partition(zero).Lead(1, 2) }, fetchplan.SourceUnreachable},
		{"older epoch", func(s *stubtest.Cluster) { s.Partition(zero).Lead(1, 3) },
			func(s *stubtest.Cluster) { s.Partition(zero).Lead(1, 8) }, fetchplan.EpochWentBack},
	} {
		t.Run(c.name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				b := newBench(t, 1, nil)
				b.stub.Create("t", topicID, 1)
				b.stub.Partition(zero).Lead(1, 0)
				if c.name == "older epoch" {
					b.stub.Partition(zero).Lead(1, 7)
				}
				b.stub.Partition(zero).Produce(1, "v")
				target := b.mirror(topicID, zero)[0]
				b.reach(target, 1)
				c.wrong(b.stub)
				fault, at := b.await(fetcher.Failed, 0)
				if fault.Fault != c.want {
					t.Fatalf("fault is %v", fault)
				}
				if s := b.pool.Status(zero); s.Fault != c.want || s.Err == nil || s.Since.IsZero() {
					t.Errorf("status is %+v", s)
				}
				if c.right == nil {
					return
				}
				c.right(b.stub)
				b.stub.Partition(zero).Produce(1, "v")
				b.await(fetcher.Healed, at)
				b.reach(target, 2)
			})
		})
	}
}

func TestFewerPartitionsIsAFault(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 1, nil)
		b.stub.Create("t", topicID, 1)
		b.mirror(topicID, one)
		if fault, _ := b.await(fetcher.Failed, 0); fault.Fault != fetchplan.PartitionsFewer {
			t.Errorf("fault is %v", fault)
		}
	})
}

func TestFailedAppendIsShownAndRetried(t *testing.T) {
	for _, c := range []struct {
		err  error
		want fetchplan.Fault
	}{
		{errors.New("out of luck"), fetchplan.TargetFailed},
		{kafka.Errorf(kafka.KafkaStorageError, "out of luck"), fetchplan.TargetOffline},
		{fmt.Errorf("out of luck: %w", partition.ErrNoRoom), fetchplan.TargetFull},
	} {
		t.Run(string(c.want), func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				b := newBench(t, 1, nil)
				b.stub.Create("t", topicID, 2)
				targets := b.mirror(topicID, zero, one)
				targets[0].FailWith = c.err
				b.stub.Partition(zero).Produce(1, "v")
				b.stub.Partition(one).Produce(1, "v")
				fault, _ := b.await(fetcher.Failed, 0)
				if fault.Fault != c.want || !strings.Contains(fault.Err.Error(), "out of luck") {
					t.Errorf("fault is %v, want %s", fault, c.want)
				}
				b.reach(targets[1], 1)
			})
		})
	}
}
