package disk

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/internal/plant"
)

// replayAtOnce is how many files a replay writes and syncs in parallel.
const replayAtOnce = 32

// piece is an append that the journal has.
type piece struct {
	at, size int64 // in its own file
	journal  *os.File
	from     int64 // in the journal
}

func (p piece) end() int64 { return p.at + p.size }

// leftover is the journal that a crash has left. The zero value is an empty one.
type leftover struct {
	files  []*journalFile
	pieces map[string][]piece // by the name below the root, rising
}

// readJournal changes nothing. The caller closes the files.
func readJournal(root string) (leftover, error) {
	l := leftover{pieces: map[string][]piece{}}
	if err := l.read(root); err != nil {
		return leftover{}, fmt.Errorf("read the journal: %w. After a power failure, it can have the only copy of the last two minutes of records. "+
			"Restore the data directory from a backup. To continue without the journal, write the line %q into %s",
			errors.Join(err, closeAll(l.files...)), fmt.Sprint(formatWords, formatPlain), filepath.Join(root, formatName))
	}
	return l, nil
}

func (l *leftover) read(root string) error {
	for i, name := range journalNames {
		f, err := os.Open(filepath.Join(root, name))
		if err != nil {
			return err
		}
		l.files = append(l.files, &journalFile{f: f})
		if err := l.files[i].readHead(); err != nil {
			return err
		}
	}
	slices.SortFunc(l.files, func(a, b *journalFile) int { return cmp.Compare(a.generation, b.generation) })
	for _, jf := range l.files {
		if err := jf.eachFrame(func(frame []byte, at int64) error { return l.addFrame(jf, frame, at) }); err != nil {
			return err
		}
	}
	return nil
}

func (l *leftover) addFrame(jf *journalFile, frame []byte, at int64) error {
	for rest := frame[frameHead:]; len(rest) > 0; {
		if len(rest) < entryHead {
			return jf.damaged(at)
		}
		nameEnd := entryHead + int64(be.Uint16(rest))
		p := piece{size: int64(be.Uint32(rest[2:])), at: int64(be.Uint64(rest[6:])), journal: jf.f, from: at + int64(len(frame)-len(rest)) + nameEnd}
		if nameEnd+p.size > int64(len(rest)) || p.at < 0 {
			return jf.damaged(at)
		}
		name := string(rest[entryHead:nameEnd])
		switch earlier := l.pieces[name]; {
		case earlier == nil && !isInPartition(name):
			return jf.damaged(at)
		case p.size == 0:
			delete(l.pieces, name)
		default:
			l.pieces[name] = append(earlier, p)
		}
		rest = rest[nameEnd+p.size:]
	}
	return nil
}

func isInPartition(name string) bool {
	dir, file, _ := strings.Cut(name, "/")
	_, is := parseName(dir)
	return is && filepath.IsLocal(file)
}

// extend returns the pieces of a file that has this size, and its size with them. Pieces after a hole were never reported as synced,
// because the sync of the bytes before them had not ended.
func (l *leftover) extend(name string, size int64) ([]piece, int64) {
	pieces := l.pieces[name]
	for i, p := range pieces {
		if p.at > size {
			return pieces[:i], size
		}
		size = max(size, p.end())
	}
	return pieces, size
}

// replay makes the bytes of the journal durable in their own files. It can be repeated.
func replay(root string) error {
	l, err := readJournal(root)
	if err != nil {
		return err
	}
	var all errgroup.Group
	all.SetLimit(replayAtOnce)
	for name := range l.pieces {
		all.Go(func() error { return l.restore(root, name) })
	}
	if err := errors.Join(all.Wait(), closeAll(l.files...)); err != nil {
		return fmt.Errorf("replay the journal of %s: %w. The journal keeps its records. Free disk space or repair the file, and start again", root, err)
	}
	return nil
}

// restore also writes bytes that the file seems to have. After a failed sync, they may be only in the page cache.
func (l *leftover) restore(root, name string) error {
	f, err := os.OpenFile(filepath.Join(root, name), os.O_WRONLY, 0)
	if errors.Is(err, os.ErrNotExist) || errors.Is(err, syscall.EISDIR) || errors.Is(err, syscall.ENOTDIR) {
		return nil // its name was never synced, or its log reports the loss
	}
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	pieces, _ := l.extend(name, info.Size())
	var buffer []byte
	for _, p := range pieces {
		buffer = slices.Grow(buffer[:0], int(p.size))[:p.size]
		if _, err := p.journal.ReadAt(buffer, p.from); err != nil {
			return err
		}
		if _, err := writeAt(f, buffer, p.at); err != nil {
			return err
		}
	}
	if plant.On("journal-replay-unsynced") {
		return nil
	}
	return syncData(f)
}
