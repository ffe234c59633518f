package fetcher_test

import (
	"slices"
	"testing"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/test/stubtest"
)

// TestEpochsWithinAGapAreCopied uses a source that has compacted away the first records of some epochs, and all records
// of others.
func TestEpochsWithinAGapAreCopied(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 1, nil)
		b.stub.Create("t", topicID, 1)
		source := b.stub.Partition(zero)
		source.Append(stubtest.Build(0, 0, 10, "a"), stubtest.Build(28, 3, 1, "b"), stubtest.Build(29, 5, 1, "c"), stubtest.Build(40, 6, 1, "d"))
		want := []kafka.EpochStart{{Epoch: 0, Start: 0}, {Epoch: 1, Start: 15}, {Epoch: 3, Start: 20}, {Epoch: 5, Start: 29}, {Epoch: 6, Start: 40}}
		source.Began(want...)
		target := b.mirror(topicID, zero)[0]
		b.reach(target, 41)
		b.same(target, zero)
		b.refined(target, want)
	})
}

// TestContradictingEpochsAreIgnored uses a source whose epochs contradict those of the mirror.
func TestContradictingEpochsAreIgnored(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 1, nil)
		b.stub.Create("t", topicID, 1)
		source := b.stub.Partition(zero)
		source.Append(stubtest.Build(0, 0, 10, "a"), stubtest.Build(28, 3, 1, "b"), stubtest.Build(40, 4, 1, "c"))
		source.Began(kafka.EpochStart{Epoch: 0, Start: 0}, kafka.EpochStart{Epoch: 3, Start: 5}, kafka.EpochStart{Epoch: 4, Start: 30})
		target := b.mirror(topicID, zero)[0]
		b.reach(target, 41)
		b.refined(target, []kafka.EpochStart{{Epoch: 0, Start: 0}, {Epoch: 3, Start: 28}, {Epoch: 4, Start: 30}})
	})
}

// refined waits until the mirror has these epochs.
func (b *bench) refined(target *stubtest.Target, want []kafka.EpochStart) {
	b.Helper()
	if !target.Await(b.ctx, func(partition.Offsets) bool { return slices.Equal(target.Epochs(), want) }) {
		b.Fatalf("the mirror's epochs are %v, want %v", target.Epochs(), want)
	}
}
