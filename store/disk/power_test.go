package disk

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"
)

const sector = 512

// volume follows the writes and syncs of the real store, and knows what a power failure can leave of its files. The real files play the
// page cache. Tests that use it cannot run in parallel.
type volume struct {
	t      *testing.T
	random *rand.Rand
	root   string
	// before is called before each write and sync. Its error makes that fail.
	before func(op, path string) error

	mu     sync.Mutex
	inodes map[uint64]*inode
}

type inode struct {
	f       *os.File // stays open, so that its number is not used again
	isDir   bool
	names   map[string]*inode // durable
	bytes   []byte            // durable
	dropped map[int]bool      // sectors that a failed sync has left only in the page cache
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newVolume follows the files below its root. Syncs of other files do nothing.
func newVolume(t *testing.T, seed uint64) *volume {
	v := &volume{t: t, random: rand.New(rand.NewPCG(seed, 1)), root: t.TempDir(), inodes: map[uint64]*inode{},
		before: func(string, string) error { return nil }}
	write, data, all := writeAt, syncData, syncAll
	writeAt, syncData, syncAll = v.writeAt, v.sync, v.sync
	t.Cleanup(func() {
		writeAt, syncData, syncAll = write, data, all
		for _, n := range v.inodes {
			n.f.Close()
		}
	})
	return v
}

func (v *volume) has(f *os.File) bool {
	name, err := filepath.Rel(v.root, f.Name())
	return err == nil && filepath.IsLocal(name)
}

func (v *volume) inode(path string, stat func() (os.FileInfo, error)) *inode {
	info, err := stat()
	must(v.t, err)
	number := info.Sys().(*syscall.Stat_t).Ino
	if v.inodes[number] == nil {
		f, err := os.Open(path)
		must(v.t, err)
		v.inodes[number] = &inode{f: f, isDir: info.IsDir(), dropped: map[int]bool{}}
	}
	return v.inodes[number]
}

func (v *volume) list(dir string) map[string]*inode {
	entries, _ := os.ReadDir(dir)
	names := map[string]*inode{}
	for _, e := range entries {
		names[e.Name()] = v.inode(filepath.Join(dir, e.Name()), e.Info)
	}
	return names
}

func (v *volume) writeAt(f *os.File, p []byte, at int64) (int, error) {
	if !v.has(f) {
		return f.WriteAt(p, at)
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	failure := v.before("write", f.Name())
	if failure != nil {
		p = p[:v.random.IntN(len(p))/sector*sector]
	}
	n := v.inode(f.Name(), f.Stat)
	for i := int(at) / sector; i*sector < int(at)+len(p); i++ {
		delete(n.dropped, i)
	}
	_, err := f.WriteAt(p, at)
	must(v.t, err)
	return len(p), failure
}

func (v *volume) sync(f *os.File) error {
	if !v.has(f) {
		return nil
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	failure := v.before("sync", f.Name())
	n := v.inode(f.Name(), f.Stat)
	switch {
	case n.isDir && failure == nil:
		n.names = v.list(f.Name())
	case !n.isDir:
		n.bytes = n.written(func(i int) bool {
			n.dropped[i] = failure != nil && v.random.IntN(2) == 0
			return !n.dropped[i]
		})
	}
	return failure
}

// written returns the file with its present size, and with those of its changed sectors that reach the disk.
func (n *inode) written(reaches func(sector int) bool) []byte {
	info, _ := n.f.Stat()
	cached, disk := make([]byte, info.Size()), make([]byte, info.Size())
	n.f.ReadAt(cached, 0)
	copy(disk, n.bytes)
	for i := 0; i*sector < len(disk); i++ {
		from, to := i*sector, min((i+1)*sector, len(disk))
		if string(disk[from:to]) != string(cached[from:to]) && !n.dropped[i] && reaches(i) {
			copy(disk[from:to], cached[from:to])
		}
	}
	return disk
}

// cutPower writes one of the states that a power failure can leave now. Each unsynced name, size and sector survives or not.
func (v *volume) cutPower(into string) {
	v.leave(v.inode(v.root, func() (os.FileInfo, error) { return os.Stat(v.root) }), into)
}

func (v *volume) leave(n *inode, path string) {
	share := v.random.IntN(3) // of 2
	survives := func(int) bool { return v.random.IntN(2) < share }
	if !n.isDir {
		content := n.written(survives)
		if !survives(0) {
			content = append(content, n.bytes[min(len(content), len(n.bytes)):]...)[:len(n.bytes)]
		}
		must(v.t, os.WriteFile(path, content, 0o644))
		return
	}
	must(v.t, os.MkdirAll(path, 0o755))
	now := n.names
	was, _ := n.f.Stat()
	if is, err := os.Stat(n.f.Name()); err == nil && os.SameFile(is, was) {
		now = v.list(n.f.Name())
	}
	var names []string
	for _, list := range []map[string]*inode{now, n.names} {
		for name := range list {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		child := n.names[name]
		if survives(0) {
			child = now[name]
		}
		if child != nil && name != setAsideName {
			v.leave(child, filepath.Join(path, name))
		}
	}
}

// openByHand opens a store whose journal is only kept up when the test says so.
func openByHand(root string) (*Store, error) {
	st, err := Open(root)
	if err == nil {
		st.journal.timer.Stop()
		st.journal.timer = time.NewTimer(time.Hour)
	}
	return st, err
}

// kill ends a store as the end of its process would.
func kill(st *Store) {
	st.journal.closeFiles()
	st.lock.Close()
}
