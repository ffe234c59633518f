package commitlog

import (
	"slices"

	"github.com/hawserio/hawser/store"
)

// The index of an active segment is in memory, and takes 24 bytes for an entry. With an entry for each batch of 16 KiB, a broker with 10,000
// large segments would need 10 GB, and its successor would download as much. A bucket is read in blocks of 1 MiB anyway. So there, the
// distance between entries grows with the segment, and only the latest appends, which most consumers read, have entries of their own.
const (
	sparseFrom  = 1 << 20 // position in bytes
	sparseShare = 32      // the distance is this part of the position
	sparseMost  = 1 << 20 // and at most so many bytes
	recentMost  = 64
)

// spacing decides how far apart the entries of an index are.
type spacing struct {
	least int64 // in bytes
	grows bool
}

func (l *Log) spacing() spacing { return spacing{l.cfg.Load().IndexInterval, l.distant} }

// at returns the bytes between two entries at a position of a segment.
func (s spacing) at(position int64) int64 {
	if !s.grows || position < sparseFrom {
		return s.least
	}
	return max(s.least, min(position/sparseShare, sparseMost))
}

// addRecent notes where the batches after a state of the segment begin.
func (x *index) addRecent(st state, s spacing) {
	n := len(x.recent)
	if s.at(st.size) == s.least || n > 0 && st.size-int64(x.recent[n-1].position) <= s.least {
		return
	}
	if n == recentMost {
		x.recent = slices.Clone(x.recent[n/2:]) // readers may have the old one
	}
	x.recent = append(x.recent, offsetEntry{uint32(st.next - st.base), uint32(st.size)})
}

func isDistant(dir store.Dir) bool {
	_, is := dir.(store.Distant)
	return is
}
