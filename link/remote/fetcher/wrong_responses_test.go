package fetcher_test

import (
	"encoding/binary"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/state/fetchplan"
)

// once makes one wrong response: the first one after it is set that has the changed field.
type once struct {
	told atomic.Int32
	most int32
}

func (o *once) tell(change func() bool) {
	if o.told.Load() < o.most && change() {
		o.told.Add(1)
	}
}

func (o *once) await(t *testing.T) {
	t.Helper()
	for until := time.Now().Add(10 * time.Second); o.told.Load() < o.most; {
		if time.Now().After(until) {
			t.Fatal("the lie was never told")
		}
		timer := time.NewTimer(5 * time.Millisecond)
		<-timer.C
	}
}

func partitionsOf(resp kmsg.Response, f func(*kmsg.MetadataResponseTopic, *kmsg.MetadataResponseTopicPartition) bool) bool {
	answer, is := resp.(*kmsg.MetadataResponse)
	if !is || len(answer.Topics) == 0 || len(answer.Topics[0].Partitions) == 0 {
		return false
	}
	return f(&answer.Topics[0], &answer.Topics[0].Partitions[0])
}

func fetchedOf(resp kmsg.Response, f func(*kmsg.FetchResponseTopicPartition) bool) bool {
	answer, is := resp.(*kmsg.FetchResponse)
	if !is || len(answer.Topics) == 0 || len(answer.Topics[0].Partitions) == 0 {
		return false
	}
	p := &answer.Topics[0].Partitions[0]
	p.RecordBatches = slices.Clone(p.RecordBatches)
	return f(p)
}

// A source that enforces a quota leaves everything out of a response. That does not say that its log starts between two batches.
func TestWithheldResponseDoesNotEndAMirrorInsideABatch(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 1, func(cfg *fetcher.Config) { cfg.KeepHoles = true })
		b.stub.Create("t", topicID, 1)
		b.stub.Partition(zero).Produce(1000, "v")
		target := b.mirror(topicID, zero)[0]
		b.reach(target, 1000)
		b.pool.Assign(nil)
		b.stub.Partition(zero).Produce(1000, "v")
		b.stub.Partition(zero).Trim(1500)
		withheld := &once{most: 1}
		b.stub.Lie(func(resp kmsg.Response) {
			withheld.tell(func() bool {
				if !fetchedOf(resp, func(p *kmsg.FetchResponseTopicPartition) bool { return len(p.RecordBatches) > 0 }) {
					return false
				}
				resp.(*kmsg.FetchResponse).Topics = nil
				return true
			})
		})
		target.Restart()
		b.pool.Assign(b.list)
		withheld.await(t)
		b.reach(target, 2000)
		if got := b.pool.Status(zero).LostRecords; got != 0 {
			t.Errorf("%d records counted as lost", got)
		}
	})
}

// A single response with a wrong value must not end mirroring or remove records.
func TestSingleWrongResponseHasNoEffect(t *testing.T) {
	for _, c := range []struct {
		name   string
		hangUp bool // closes the connection, because only a new one sends this request
		lie    func(kmsg.Response) bool
	}{
		{"topic id", true, func(resp kmsg.Response) bool {
			return partitionsOf(resp, func(topic *kmsg.MetadataResponseTopic, _ *kmsg.MetadataResponseTopicPartition) bool {
				topic.TopicID[3] ^= 16
				return true
			})
		}},
		{"leader epoch", true, func(resp kmsg.Response) bool {
			return partitionsOf(resp, func(_ *kmsg.MetadataResponseTopic, p *kmsg.MetadataResponseTopicPartition) bool {
				p.LeaderEpoch |= 1 << 20
				return true
			})
		}},
		{"log start", false, func(resp kmsg.Response) bool {
			return fetchedOf(resp, func(p *kmsg.FetchResponseTopicPartition) bool {
				p.LogStartOffset = p.HighWatermark
				return p.HighWatermark > 0
			})
		}},
		{"epoch of a batch", false, func(resp kmsg.Response) bool {
			return fetchedOf(resp, func(p *kmsg.FetchResponseTopicPartition) bool {
				if len(p.RecordBatches) < 16 {
					return false
				}
				binary.BigEndian.PutUint32(p.RecordBatches[12:], 1<<20)
				return true
			})
		}},
		{"magic of a batch", false, func(resp kmsg.Response) bool {
			return fetchedOf(resp, func(p *kmsg.FetchResponseTopicPartition) bool {
				if len(p.RecordBatches) < 17 {
					return false
				}
				p.RecordBatches[16] = 1
				return true
			})
		}},
		{"bytes of the last batch", true, func(resp kmsg.Response) bool {
			return fetchedOf(resp, func(p *kmsg.FetchResponseTopicPartition) bool {
				if len(p.RecordBatches) < 61 {
					return false
				}
				p.RecordBatches[19] ^= 1
				return true
			})
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				b := newBench(t, 2, nil)
				b.stub.Create("t", topicID, 1)
				b.stub.Partition(zero).Produce(10, "v")
				target := b.mirror(topicID, zero)[0]
				b.reach(target, 10)
				lie := &once{most: 1}
				b.stub.Lie(func(resp kmsg.Response) { lie.tell(func() bool { return c.lie(resp) }) })
				if c.hangUp {
					b.stub.Broker(1).HangUp()
				} else {
					b.stub.Partition(zero).Produce(10, "w")
				}
				lie.await(t)
				b.stub.Partition(zero).Produce(10, "x")
				end := kafka.Offset(30)
				if c.hangUp {
					end = 20
				}
				b.reach(target, end)
				b.same(target, zero)
				if o := target.Offsets(); o.LogStart != 0 {
					t.Errorf("the mirror begins at %d now", o.LogStart)
				}
				b.mu.Lock()
				defer b.mu.Unlock()
				for _, e := range b.events {
					if e.Kind != fetcher.Failed || e.Fault != fetchplan.SourceUnreachable && e.Fault != fetchplan.CorruptBatch {
						t.Errorf("the mirror showed %+v", e)
					}
				}
			})
		})
	}
}

// zeros changes OffsetForLeaderEpoch as in some Kafka-compatible services: epoch 0 ends at 0, for each request.
func zeros(resp kmsg.Response) {
	answer, is := resp.(*kmsg.OffsetForLeaderEpochResponse)
	if !is {
		return
	}
	for i := range answer.Topics {
		for j := range answer.Topics[i].Partitions {
			p := &answer.Topics[i].Partitions[j]
			p.ErrorCode, p.LeaderEpoch, p.EndOffset = 0, 0, 0
		}
	}
}

// withoutEpochs simulates a source without OffsetForLeaderEpoch.
func withoutEpochs(resp kmsg.Response) {
	if answer, is := resp.(*kmsg.ApiVersionsResponse); is {
		answer.ApiKeys = slices.DeleteFunc(slices.Clone(answer.ApiKeys), func(key kmsg.ApiVersionsResponseApiKey) bool { return key.ApiKey == 23 })
	}
}

// TestWrongEpochsOfTheSourceTruncateNothing uses a source that returns 0 as the end of each epoch, and one without that API. The mirror must
// delete nothing, including records that only it still has because of its own retention. It compares its last batch and continues.
func TestWrongEpochsOfTheSourceTruncateNothing(t *testing.T) {
	for name, lie := range map[string]func(kmsg.Response){"zeros": zeros, "no API": withoutEpochs} {
		for _, trimmed := range []kafka.Offset{0, 50} {
			t.Run(name, func(t *testing.T) {
				bubble.Test(t, func(t *testing.T) {
					b := newBench(t, 2, func(cfg *fetcher.Config) { cfg.KeepHoles = true })
					b.stub.Lie(lie)
					b.stub.Create("t", topicID, 1)
					p := b.stub.Partition(zero)
					for range 10 {
						p.Produce(10, "v")
					}
					target := b.mirror(topicID, zero)[0]
					b.reach(target, 100)
					kept := target.Batches()
					p.Trim(trimmed)
					// The source reports that the mirror has diverged, as a broker does with a new leader epoch.
					b.stub.Lie(func(resp kmsg.Response) {
						lie(resp)
						fetchedOf(resp, func(p *kmsg.FetchResponseTopicPartition) bool {
							if len(p.RecordBatches) == 0 {
								p.DivergingEpoch.Epoch, p.DivergingEpoch.EndOffset = 0, 0
								b.stub.Lie(lie)
							}
							return true
						})
					})
					p.Lead(2, 1)
					p.Produce(10, "after")
					b.reach(target, 110)
					if got := target.Batches(); len(got) < len(kept) || !slices.Equal(got[:len(kept)], kept) {
						t.Errorf("of %d bytes that the mirror had, it has %d", len(kept), len(got))
					}
					b.mu.Lock()
					defer b.mu.Unlock()
					if slices.ContainsFunc(b.events, func(e fetcher.Event) bool { return e.Kind == fetcher.Truncated }) {
						t.Errorf("the mirror was cut: %v", b.events)
					}
				})
			})
		}
	}
}

// TestInconsistentTopicIDNeedsConfirmation: a broker can return this error for a moment, until it knows a topic.
func TestInconsistentTopicIDNeedsConfirmation(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 2, nil)
		b.stub.Create("t", topicID, 1)
		p := b.stub.Partition(zero)
		p.Produce(10, "v")
		target := b.mirror(topicID, zero)[0]
		b.reach(target, 10)
		wrong := &once{most: 8}
		b.stub.Lie(func(resp kmsg.Response) {
			wrong.tell(func() bool {
				switch answer := resp.(type) {
				case *kmsg.FetchResponse:
					return fetchedOf(answer, func(p *kmsg.FetchResponseTopicPartition) bool {
						p.ErrorCode, p.RecordBatches = int16(kafka.OffsetOutOfRange), nil
						return true
					})
				case *kmsg.ListOffsetsResponse:
					answer.Topics[0].Partitions[0].ErrorCode = int16(kafka.InconsistentTopicID)
					return true
				}
				return false
			})
		})
		p.Lead(2, 1)
		wrong.await(t)
		p.Produce(10, "after")
		b.reach(target, 20)
		b.mu.Lock()
		defer b.mu.Unlock()
		if slices.ContainsFunc(b.events, func(e fetcher.Event) bool { return e.Fault == fetchplan.TopicIDChanged }) {
			t.Errorf("the topic is called another one: %v", b.events)
		}
	})
}

// The source rejects each fetch, but its offsets and epochs say that nothing is wrong.
func TestEndlessOffsetOutOfRangeIsShown(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 1, nil)
		b.stub.Create("t", topicID, 1)
		b.stub.Partition(zero).Produce(10, "v")
		b.stub.Lie(func(resp kmsg.Response) {
			fetchedOf(resp, func(p *kmsg.FetchResponseTopicPartition) bool {
				p.ErrorCode, p.RecordBatches = int16(kafka.OffsetOutOfRange), nil
				return true
			})
		})
		target := b.mirror(topicID, zero)[0]
		eventually.True(t, "a fault is shown", func() bool { return b.pool.Status(zero).Fault == fetchplan.SourceUnreachable })
		b.stub.Lie(nil)
		b.reach(target, 10)
		eventually.True(t, "the fault ends", func() bool { return b.pool.Status(zero).Fault == fetchplan.NoFault })
	})
}
