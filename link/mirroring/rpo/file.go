// Package rpo stores for each mirror partition the end offset of its source, its own synced end, and when it was last caught up. So the
// RPO is known after a restart, even if the source is unreachable (rule X3). Mirroring works without the file.
package rpo

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync"

	"github.com/hawserio/hawser/kafka"
)

// Entry is what was known of one mirror partition at one moment. Times are Unix milliseconds.
type Entry struct {
	Partition kafka.PartitionID // of the mirror
	Epoch     kafka.LeaderEpoch // of the mirror's last batch below Applied; NoEpoch where there is none
	SourceEnd kafka.Offset      // the source's high watermark when it was last heard, exclusive
	Applied   kafka.Offset      // the mirror's synced end, exclusive
	At        int64             // when it was noted
	CaughtUp  int64             // the last moment at which all that the source had then was applied; 0 for unknown
	Behind    int64             // when the oldest record that was not applied was first seen at the source; 0 for none
	Rate      float32           `json:",omitempty"` // the source's offsets per second, as last measured; 0 for unknown
}

const (
	// keptMax is how many entries of a partition outlive a rotation: the last one, and some before it, in case the mirror was truncated
	// since the last.
	keptMax = 4
	// partitionsMax bounds what is kept in memory.
	partitionsMax = 1 << 20
	// rotateLeast is the size in bytes below which the file is not rotated.
	rotateLeast = 1 << 20
)

// Config says where an RPO file is.
type Config struct {
	Path string // of the file; beside it, while it is rotated, one with ".new" behind it
	// Live reports whether a topic is a mirror still: entries of others go with the next rotation.
	Live   func(topic kafka.TopicID) bool
	Logger *slog.Logger
}

// File is an open RPO file. It is safe for concurrent use.
type File struct {
	cfg Config

	mu     sync.Mutex // guards what follows
	file   *os.File   // nil while the disk does not take it
	size   int64
	closed bool
	last   map[kafka.PartitionID][]Entry // oldest first, at most keptMax
}

// Open reads or creates the file. It skips damaged entries. If the whole file is unreadable or has a newer version, it renames it and
// logs that. If the file cannot be written, each Append tries again, because this must not keep a broker from starting.
func Open(cfg Config) *File {
	j := &File{cfg: cfg, last: map[kafka.PartitionID][]Entry{}}
	damaged, err := read(cfg.Path, j.remember)
	if err != nil {
		aside := cfg.Path + ".set-aside"
		cfg.Logger.Warn("the RPO file cannot be read: RPOs are unknown until the source clusters respond",
			"file", cfg.Path, "kept", aside, "error", errors.Join(err, os.Rename(cfg.Path, aside)))
	}
	if damaged > 0 {
		cfg.Logger.Warn("damaged entries of the RPO file were skipped", "file", cfg.Path, "entries", damaged)
	}
	if err := j.rotate(nil); err != nil {
		cfg.Logger.Warn("the RPO file cannot be written for now", "error", err)
	}
	return j
}

// remember adds an entry. It replaces the last one if only the times differ. If there are too many, it drops the entry that is closest in time
// to the one before. The caller holds mu.
func (j *File) remember(e Entry) {
	list, is := j.last[e.Partition]
	if !is && len(j.last) >= partitionsMax {
		return
	}
	if n := len(list); n > 0 && list[n-1].Applied == e.Applied && list[n-1].Epoch == e.Epoch {
		list[n-1] = e
		return
	}
	if len(list) == keptMax {
		least := 1
		for i := 2; i < len(list); i++ {
			if list[i].At-list[i-1].At < list[least].At-list[least-1].At {
				least = i
			}
		}
		list = slices.Delete(list, least, least+1)
	}
	j.last[e.Partition] = append(list, e)
}

// Last is what is known of a partition, the newest first.
func (j *File) Last(id kafka.PartitionID) []Entry {
	j.mu.Lock()
	defer j.mu.Unlock()
	list := slices.Clone(j.last[id])
	slices.Reverse(list)
	return list
}

// Append writes and syncs entries. The log must be synced up to Applied, so that no entry is ahead of it. After an error, the entries may be
// missing, but the file stays usable.
func (j *File) Append(list []Entry) error {
	if len(list) == 0 {
		return nil
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.closed {
		return os.ErrClosed
	}
	if j.file == nil || j.size+int64(len(list))*entrySize > j.sizeMax() {
		return j.rotate(list)
	}
	buf := make([]byte, 0, len(list)*entrySize)
	for _, e := range list {
		buf = e.append(buf)
	}
	// What is cut short here is written over by the next.
	if _, err := j.file.WriteAt(buf, j.size); err != nil {
		return fmt.Errorf("write the RPO file: %w", err)
	}
	if err := j.file.Sync(); err != nil {
		return fmt.Errorf("sync the RPO file: %w", err)
	}
	j.size += int64(len(buf))
	for _, e := range list {
		j.remember(e)
	}
	return nil
}

// sizeMax is how large the file may get. It needs mu.
func (j *File) sizeMax() int64 {
	var kept int64
	for _, list := range j.last {
		kept += int64(len(list))
	}
	return max(rotateLeast, 4*kept*entrySize)
}

// rotate replaces the file with one that has only the kept entries and the list. All callers except Open hold mu.
func (j *File) rotate(list []Entry) error {
	for _, e := range list {
		j.remember(e)
	}
	var all []Entry
	for id, entries := range j.last {
		if !j.cfg.Live(id.Topic) {
			delete(j.last, id)
			continue
		}
		all = append(all, entries...)
	}
	file, size, err := replace(j.cfg.Path, all)
	if err != nil {
		return fmt.Errorf("rotate the RPO file: %w", err)
	}
	old := j.file
	j.file, j.size = file, size
	if old != nil {
		// Everything in it is in the new one, synced.
		_ = old.Close()
	}
	return nil
}

// Close ends it.
func (j *File) Close() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.closed = true
	if j.file == nil {
		return nil
	}
	err := j.file.Close()
	j.file = nil
	if err != nil {
		return fmt.Errorf("close the RPO file: %w", err)
	}
	return nil
}
