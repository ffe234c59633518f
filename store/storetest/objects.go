package storetest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store"
)

// Objects is a store that keeps complete objects. A file has several parts, and each part is written
// once. A directory has a manifest, and each version of it is an object. Data that is not written yet is
// only in memory, and lost in a crash.
//
// A put can arrive after its sender gave up, and even after a crash. So the name of a part says who
// opened the file, and the manifest says whose parts count.
type Objects struct {
	bucket *bucket

	mu    sync.Mutex // guards the following fields, and all directories and files
	dirs  map[kafka.PartitionID]*objectsDir
	stamp uint64 // for unique names
	life  uint64 // number of this process
}

var _ store.Store = (*Objects)(nil)

// NewObjects returns an empty store. The seed decides which requests and responses are lost or late.
func NewObjects(seed uint64) *Objects { return openObjects(newBucket(seed), seed<<8) }

func openObjects(b *bucket, life uint64) *Objects {
	return &Objects{bucket: b, dirs: map[kafka.PartitionID]*objectsDir{}, life: life}
}

// Crash returns the store as another process finds it. Data that was not written is lost. Do not use o
// afterwards.
func (o *Objects) Crash(uint64) *Objects {
	o.mu.Lock()
	defer o.mu.Unlock()
	return openObjects(o.bucket, o.life+1)
}

// manifest has the contents of a directory. Each version is written once.
type manifest struct {
	Version int
	Files   map[string]*manifestFile
	Gone    bool
}

// manifestFile has the parts of a file: the named ones, and those that its writer has added since.
type manifestFile struct {
	Parts  []string
	Writer string
}

type objectsDir struct {
	store   *Objects
	id      kafka.PartitionID
	version int
	names   map[string]*objectsNode
}

// objectsNode has the bytes of a file.
type objectsNode struct {
	parts  []string // written parts
	writer string   // prefix of the parts that this process writes; "" if it has written none and the manifest has no writer
	data   []byte
	synced int
	fixed  bool // the manifest names the writer
	failed bool
	hint   bool // written only with the next SyncDir
}

// put tries until the result is known. After a timeout it is unknown, and an existing key can come from
// an earlier try.
func (o *Objects) put(key string, content []byte) error {
	for range 50 {
		switch err := o.bucket.put(key, content); {
		case err == nil:
			return nil
		case errors.Is(err, errTaken):
			have, err := o.bucket.get(key)
			if err == nil && bytes.Equal(have, content) {
				return nil
			}
			return fmt.Errorf("put %s: %w by another writer", key, errTaken)
		}
	}
	return fmt.Errorf("put %s: %w", key, errTimeout)
}

func (o *Objects) unique(prefix string) string {
	o.stamp++
	return fmt.Sprintf("%s/%d-%d", prefix, o.life, o.stamp)
}

func manifestKey(id kafka.PartitionID, version int) string {
	return fmt.Sprintf("dir/%s/%09d", id, version)
}

// newest returns the newest manifest of a directory, or nil.
func (o *Objects) newest(id kafka.PartitionID) (*manifest, error) {
	keys := o.bucket.list(fmt.Sprintf("dir/%s/", id))
	if len(keys) == 0 {
		return nil, nil
	}
	raw, err := o.bucket.get(keys[len(keys)-1])
	if err != nil {
		return nil, err
	}
	var m manifest
	if err := json.Unmarshal(raw, &m); err != nil {
		return nil, fmt.Errorf("read manifest: %w", err)
	}
	return &m, nil
}

// Partitions lists the directories.
func (o *Objects) Partitions() ([]kafka.PartitionID, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	seen := map[kafka.PartitionID]bool{}
	for _, key := range o.bucket.list("dir/") {
		name := strings.Split(key, "/")[1]
		dash := strings.LastIndexByte(name, '-')
		topic, err := kafka.ParseTopicID(name[:dash])
		if err != nil {
			return nil, err
		}
		id := kafka.PartitionID{Topic: topic}
		if _, err := fmt.Sscanf(name[dash+1:], "%d", &id.Partition); err != nil {
			return nil, err
		}
		m, err := o.newest(id)
		if err != nil {
			return nil, err
		}
		if m != nil && !m.Gone {
			seen[id] = true
		}
	}
	return slices.Collect(maps.Keys(seen)), nil
}

// Dir opens or creates a directory.
func (o *Objects) Dir(id kafka.PartitionID) (store.Dir, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if d := o.dirs[id]; d != nil {
		return d, nil
	}
	d := &objectsDir{store: o, id: id, names: map[string]*objectsNode{}}
	m, err := o.newest(id)
	if err != nil {
		return nil, err
	}
	if m != nil {
		d.version = m.Version
	}
	if m == nil || m.Gone {
		if err := d.putManifest(); err != nil {
			return nil, err
		}
	} else if err := d.load(m); err != nil {
		return nil, err
	}
	o.dirs[id] = d
	return d, nil
}

// load reads the files of a manifest.
func (d *objectsDir) load(m *manifest) error {
	for name, f := range m.Files {
		n := &objectsNode{parts: f.Parts}
		for i := len(f.Parts); f.Writer != ""; i++ {
			key := fmt.Sprintf("%s/%09d", f.Writer, i)
			if _, err := d.store.bucket.get(key); err != nil {
				break
			}
			n.parts = append(n.parts, key)
		}
		for _, key := range n.parts {
			part, err := d.store.bucket.get(key)
			if err != nil {
				return fmt.Errorf("read %s: %w", key, err)
			}
			n.data = append(n.data, part...)
		}
		n.synced = len(n.data)
		d.names[name] = n
	}
	return nil
}

// putManifest makes the names durable, and the written part of their files.
func (d *objectsDir) putManifest() error {
	m := manifest{Version: d.version + 1, Files: map[string]*manifestFile{}}
	for name, n := range d.names {
		if n.hint && n.synced < len(n.data) {
			continue // missing after a crash
		}
		m.Files[name] = &manifestFile{Parts: n.parts, Writer: n.writer}
	}
	raw, err := json.Marshal(m)
	if err != nil {
		return err
	}
	if err := d.store.put(manifestKey(d.id, m.Version), raw); err != nil {
		return fmt.Errorf("put manifest: %w", err)
	}
	d.version = m.Version
	for _, n := range d.names {
		n.fixed = n.writer != ""
	}
	return nil
}

// drop removes a directory.
func (o *Objects) drop(id kafka.PartitionID) error {
	m, err := o.newest(id)
	delete(o.dirs, id)
	if err != nil || m == nil || m.Gone {
		return err
	}
	raw, err := json.Marshal(manifest{Version: m.Version + 1, Gone: true})
	if err != nil {
		return err
	}
	return o.put(manifestKey(id, m.Version+1), raw)
}

// Remove deletes a directory.
func (o *Objects) Remove(id kafka.PartitionID) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.drop(id)
}

// SetAside copies the manifest of a directory to another name.
func (o *Objects) SetAside(id kafka.PartitionID) (string, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	m, err := o.newest(id)
	if err != nil {
		return "", err
	}
	if m == nil || m.Gone {
		return "", fmt.Errorf("set %s aside: %w", id, store.ErrNotExist)
	}
	raw, err := json.Marshal(m)
	if err != nil {
		return "", err
	}
	where := o.unique("aside/" + id.String())
	if err := o.put(where, raw); err != nil {
		return "", err
	}
	return where, o.drop(id)
}

// Close does nothing.
func (o *Objects) Close() error { return nil }

func (d *objectsDir) find(name string) (*objectsNode, error) {
	if n := d.names[name]; n != nil {
		return n, nil
	}
	return nil, fmt.Errorf("%s: %w", name, store.ErrNotExist)
}

func (d *objectsDir) List() ([]store.Info, error) {
	d.store.mu.Lock()
	defer d.store.mu.Unlock()
	var infos []store.Info
	for _, name := range slices.Sorted(maps.Keys(d.names)) {
		infos = append(infos, store.Info{Name: name, Size: int64(len(d.names[name].data))})
	}
	return infos, nil
}

func (d *objectsDir) Create(name string) (store.File, error) {
	d.store.mu.Lock()
	defer d.store.mu.Unlock()
	if d.names[name] != nil {
		return nil, fmt.Errorf("%s: %w", name, store.ErrExist)
	}
	n := &objectsNode{}
	d.names[name] = n
	return &objectsFile{dir: d, name: name, node: n}, nil
}

func (d *objectsDir) Open(name string) (store.File, error) {
	d.store.mu.Lock()
	defer d.store.mu.Unlock()
	n, err := d.find(name)
	if err != nil {
		return nil, err
	}
	return &objectsFile{dir: d, name: name, node: n}, nil
}

func (d *objectsDir) ReadFile(name string) ([]byte, error) {
	d.store.mu.Lock()
	defer d.store.mu.Unlock()
	n, err := d.find(name)
	if err != nil {
		return nil, err
	}
	return slices.Clone(n.data), nil
}

// whole writes the content as one object and gives it the name. It needs the lock.
func (d *objectsDir) whole(name string, content []byte) error {
	n := &objectsNode{data: slices.Clone(content)}
	if err := n.putRest(d); err != nil {
		return err
	}
	d.names[name] = n
	return d.putManifest()
}

func (d *objectsDir) WriteAtomic(name string, content []byte) error {
	d.store.mu.Lock()
	defer d.store.mu.Unlock()
	return d.whole(name, content)
}

func (d *objectsDir) Cut(name string, size int64) error {
	d.store.mu.Lock()
	defer d.store.mu.Unlock()
	n, err := d.find(name)
	if err != nil {
		return err
	}
	if int64(len(n.data)) < size {
		return fmt.Errorf("%s has %d bytes, not %d", name, len(n.data), size)
	}
	return d.whole(name, n.data[:size])
}

// WriteHint keeps the content in memory until the next manifest is written.
func (d *objectsDir) WriteHint(name string, content []byte) error {
	d.store.mu.Lock()
	defer d.store.mu.Unlock()
	d.names[name] = &objectsNode{data: slices.Clone(content), hint: true}
	return nil
}

func (d *objectsDir) Rename(from, to string) error {
	d.store.mu.Lock()
	defer d.store.mu.Unlock()
	n, err := d.find(from)
	if err != nil {
		return err
	}
	d.names[to] = n
	delete(d.names, from)
	return nil
}

func (d *objectsDir) Remove(name string) error {
	d.store.mu.Lock()
	defer d.store.mu.Unlock()
	delete(d.names, name)
	return nil
}

func (d *objectsDir) SyncDir() error {
	d.store.mu.Lock()
	defer d.store.mu.Unlock()
	for _, n := range d.names {
		if n.hint && n.synced < len(n.data) {
			if err := n.putRest(d); err != nil {
				return err
			}
		}
	}
	return d.putManifest()
}

// putRest writes the new bytes of the file as its next part. It needs the lock.
func (n *objectsNode) putRest(d *objectsDir) error {
	if n.synced == len(n.data) {
		return nil
	}
	if n.writer == "" {
		n.writer = d.store.unique("part")
	}
	key := fmt.Sprintf("%s/%09d", n.writer, len(n.parts))
	if err := d.store.put(key, n.data[n.synced:]); err != nil {
		return err
	}
	n.parts = append(n.parts[:len(n.parts):len(n.parts)], key)
	n.synced = len(n.data)
	return nil
}

// has reports whether a name of the directory belongs to n.
func (d *objectsDir) has(n *objectsNode) bool {
	for _, have := range d.names {
		if have == n {
			return true
		}
	}
	return false
}

// objectsFile is an open file.
type objectsFile struct {
	dir  *objectsDir
	name string
	node *objectsNode
}

func (f *objectsFile) ReadAt(p []byte, at int64) (int, error) {
	f.dir.store.mu.Lock()
	defer f.dir.store.mu.Unlock()
	if at > int64(len(f.node.data)) {
		return 0, io.EOF
	}
	n := copy(p, f.node.data[at:])
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

func (f *objectsFile) Append(p []byte) error {
	f.dir.store.mu.Lock()
	defer f.dir.store.mu.Unlock()
	if f.node.failed {
		return fmt.Errorf("append to %s: %w", f.name, store.ErrFailed)
	}
	f.node.data = append(f.node.data, p...)
	return nil
}

// Sync writes a part. The first part of a writer counts only after a manifest names it.
func (f *objectsFile) Sync() error {
	f.dir.store.mu.Lock()
	defer f.dir.store.mu.Unlock()
	n := f.node
	if n.failed {
		return fmt.Errorf("sync %s: %w", f.name, store.ErrFailed)
	}
	err := n.putRest(f.dir)
	if err == nil && !n.fixed && n.writer != "" && f.dir.has(n) {
		err = f.dir.putManifest()
	}
	if err != nil {
		n.failed = true
		return fmt.Errorf("sync %s: %w: %w", f.name, store.ErrFailed, err)
	}
	return nil
}

func (f *objectsFile) StartWriteback(int64, int64) {}

// Uncache does nothing, because there is no other copy of the data.
func (f *objectsFile) Uncache(int64, int64) {}

func (f *objectsFile) Size() int64 {
	f.dir.store.mu.Lock()
	defer f.dir.store.mu.Unlock()
	return int64(len(f.node.data))
}

func (f *objectsFile) OSFile() *os.File { return nil }
func (f *objectsFile) Close() error     { return nil }

// Settle does nothing, because every change is durable when its call returns.
func (d *objectsDir) Settle() error { return nil }
