package stored

import (
	"slices"

	"github.com/hawserio/hawser/meta"
)

// TailOf returns the tail of a partition.
func TailOf(tails []meta.Tail, partition int32) (tail meta.Tail, is bool) {
	i := slices.IndexFunc(tails, func(t meta.Tail) bool { return t.Partition == partition })
	if i < 0 {
		return tail, false
	}
	return tails[i], true
}

// WithoutTail returns a copy of tails without that of a partition.
func WithoutTail(tails []meta.Tail, partition int32) []meta.Tail {
	return slices.DeleteFunc(slices.Clone(tails), func(t meta.Tail) bool { return t.Partition == partition })
}

// Halted reports whether a mirror partition keeps records that its source has lost. The same offsets name other records there.
func Halted(rec *meta.Mirror, partition int32, generation int64) bool {
	if rec == nil {
		return false
	}
	tail, is := TailOf(rec.Halted, partition)
	return is && tail.Generation == generation
}
