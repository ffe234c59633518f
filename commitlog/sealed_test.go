package commitlog_test

import (
	"testing"

	"github.com/hawserio/hawser/commitlog"
)

// Only a few sealed segments keep their index in memory. Without its index, each fetch would read a segment from its beginning.
func TestClosedSegmentGetsItsIndexBack(t *testing.T) {
	f, _ := inMemory(t)
	dir := &countingDir{Dir: f.dir}
	f.dir = dir
	f.open(commitlog.Config{SegmentBytes: 100_000})
	for len(f.log.Segments()) < 10 {
		f.append(build(f, f.log.EndOffset(), 1, 1, now.UnixMilli(), 1000))
	}
	f.sync()
	for _, s := range f.log.Segments() {
		dir.read.Store(0)
		f.read(s.Next-1, s.Next, 1, true)
		if n := dir.read.Load(); n > 24<<10 {
			t.Errorf("to find offset %d, %d bytes of %d were read", s.Next-1, n, s.Bytes)
		}
	}
}
