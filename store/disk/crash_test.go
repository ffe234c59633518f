package disk

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store"
)

// version is a state that a name may have after a crash.
type version struct {
	missing bool
	bytes   []byte
	synced  int
}

// allows demands the synced bytes. Later ones can be missing or zeros, but never those of an earlier file.
func (v version) allows(found []byte, missing bool) bool {
	if missing || v.missing {
		return missing == v.missing
	}
	if len(found) > len(v.bytes) || !bytes.HasPrefix(found, v.bytes[:v.synced]) {
		return false
	}
	for i := v.synced; i < len(found); i++ {
		if found[i] != 0 && found[i] != v.bytes[i] {
			return false
		}
	}
	return true
}

// tracked is a name, and what the store has promised about it.
type tracked struct {
	id   kafka.PartitionID
	name string
	f    store.File
	version
	or     []version // while a change runs, and after it has failed
	broken bool      // a call has failed, so its partition would be offline
}

// crashRun works with some files, and cuts the power on a copy before the writes and syncs.
type crashRun struct {
	*volume
	st      *Store
	files   []*tracked
	image   string
	ops     int
	checks  func() bool                 // whether to cut the power now
	fault   func(op, path string) error // may be nil
	faulted bool
	doing   string
}

func newCrashRun(t *testing.T, seed uint64) *crashRun {
	r := &crashRun{volume: newVolume(t, seed), image: t.TempDir(), checks: func() bool { return true }}
	for i := range 3 { // the first two share a directory
		r.files = append(r.files, &tracked{id: kafka.PartitionID{Topic: kafka.TopicID{1}, Partition: int32(i / 2)}, name: fmt.Sprint(i, ".log"),
			version: version{missing: true}})
	}
	r.before = func(op, path string) (err error) {
		r.ops++
		if r.checks() {
			r.check(fmt.Sprintf("before operation %d, a %s of %s", r.ops, op, filepath.Base(path)))
		}
		if r.fault != nil {
			err = r.fault(op, path)
		}
		r.faulted = r.faulted || err != nil
		return err
	}
	return r
}

// check cuts the power. A Reader must then show the same files as the next Open.
func (r *crashRun) check(when string) {
	if r.t.Failed() {
		return
	}
	must(r.t, os.RemoveAll(r.image))
	r.cutPower(r.image)
	offline := r.readOffline()
	st, err := openByHand(r.image)
	if err != nil {
		r.t.Errorf("%s, %s: %v", r.doing, when, err)
		return
	}
	kill(st)
	for _, f := range r.files {
		found, err := os.ReadFile(filepath.Join(st.path(f.id), f.name))
		if !slices.ContainsFunc(append(f.or, f.version), func(v version) bool { return v.allows(found, err != nil) }) {
			r.t.Errorf("%s, %s: %s has %d wrong bytes (%v). It had %d, of which %d were synced", r.doing, when, f.name, len(found), err, len(f.bytes), f.synced)
		}
		if !bytes.Equal(offline[f.name], found) {
			r.t.Errorf("%s, %s: a Reader shows %d other bytes of %s than the %d after Open", r.doing, when, len(offline[f.name]), f.name, len(found))
		}
	}
}

func (r *crashRun) readOffline() map[string][]byte {
	reader, err := OpenReader(r.image)
	if err != nil {
		return nil
	}
	defer reader.Close()
	found := map[string][]byte{}
	ids, _ := reader.Partitions()
	for _, id := range ids {
		files, _ := reader.List(id)
		for _, info := range files {
			f, err := reader.Open(id, info.Name)
			must(r.t, err)
			found[info.Name], err = io.ReadAll(io.NewSectionReader(f, 0, info.Size))
			must(r.t, errors.Join(err, f.Close()))
		}
	}
	return found
}

func (r *crashRun) dir(f *tracked) *Dir { return &Dir{r.st, r.st.path(f.id)} }

// change gives names new versions. Until it has succeeded, a crash may leave the old ones.
func (r *crashRun) change(to map[*tracked]version, do func() error) error {
	for f, v := range to {
		f.or = append(f.or, f.version)
		f.version = v
	}
	err := do()
	for f := range to {
		f.broken = err != nil
		if err == nil {
			f.or = nil
		}
	}
	for f := range to {
		err = errors.Join(err, r.closeFile(f))
	}
	return err
}

func (r *crashRun) closeFile(f *tracked) error {
	open := f.f
	f.f = nil
	if open == nil {
		return nil
	}
	return open.Close()
}

func (r *crashRun) ensureOpen(f *tracked) (err error) {
	if f.missing {
		err = r.change(map[*tracked]version{f: {}}, func() error {
			dir, err := r.st.Dir(f.id)
			if err != nil {
				return err
			}
			f.f, err = dir.Create(f.name)
			return errors.Join(err, dir.SyncDir())
		})
	}
	if err == nil && f.f == nil {
		f.f, err = r.dir(f).Open(f.name)
	}
	return err
}

func (r *crashRun) append(f *tracked, n int) error {
	if err := r.ensureOpen(f); err != nil {
		return err
	}
	p := bytes.Repeat([]byte{byte(1 + r.ops%255)}, n)
	f.bytes = slices.Concat(f.bytes, p)
	return f.f.Append(p)
}

func (r *crashRun) syncFile(f *tracked) error {
	err := r.ensureOpen(f)
	if err == nil {
		err = f.f.Sync()
	}
	if err == nil {
		f.synced = len(f.bytes)
	}
	return err
}

func (r *crashRun) write(f *tracked) error {
	if err := r.append(f, 700+r.ops%5*300); err != nil {
		return err
	}
	return r.syncFile(f)
}

// rename replaces the other file of the directory, and goes on with the open file.
func (r *crashRun) rename(f *tracked) error {
	i := slices.IndexFunc(r.files, func(other *tracked) bool { return other != f && other.id == f.id && !other.broken })
	if i < 0 || f.missing {
		return nil
	}
	to, open := r.files[i], f.f
	f.f = nil
	err := r.change(map[*tracked]version{f: {missing: true}, to: f.version}, func() error {
		return errors.Join(r.dir(f).Rename(f.name, to.name), r.dir(f).SyncDir())
	})
	to.f = open
	return err
}

func (r *crashRun) wholeDir(f *tracked, do func() error) error {
	to := map[*tracked]version{}
	for _, other := range r.files {
		if other.id == f.id {
			to[other] = version{missing: true}
		}
	}
	return r.change(to, do)
}

// crashSteps are the steps for one file.
var crashSteps = map[string]func(*crashRun, *tracked) error{
	"write":  (*crashRun).write,
	"sync":   (*crashRun).syncFile,
	"close":  (*crashRun).closeFile,
	"rename": (*crashRun).rename,
	"append": func(r *crashRun, f *tracked) error { return r.append(f, 900) },
	"bulk":   func(r *crashRun, f *tracked) error { return r.append(f, sharedMost) },
	"cut": func(r *crashRun, f *tracked) error {
		size := min(f.synced/3, 1000)
		return r.change(map[*tracked]version{f: {bytes: f.bytes[:size], synced: size}}, func() error { return r.dir(f).Cut(f.name, int64(size)) })
	},
	"replace": func(r *crashRun, f *tracked) error {
		content := bytes.Repeat([]byte("new"), 1000)
		return r.change(map[*tracked]version{f: {bytes: content, synced: len(content)}}, func() error { return r.dir(f).WriteAtomic(f.name, content) })
	},
	"remove": func(r *crashRun, f *tracked) error {
		return r.change(map[*tracked]version{f: {missing: true}}, func() error { return errors.Join(r.dir(f).Remove(f.name), r.dir(f).SyncDir()) })
	},
	"delete": func(r *crashRun, f *tracked) error { return r.wholeDir(f, func() error { return r.st.Remove(f.id) }) },
	"aside": func(r *crashRun, f *tracked) error {
		return r.wholeDir(f, func() error { _, err := r.st.SetAside(f.id); return err })
	},
}

func (r *crashRun) kill() {
	for _, f := range r.files {
		if f.f != nil {
			f.f.OSFile().Close()
			f.f = nil
		}
		// Unsynced bytes may be lost in a sync that no caller has seen. A log reads those from the disk.
		f.broken = f.broken || r.faulted && f.synced < len(f.bytes)
	}
	kill(r.st)
}

func (r *crashRun) start() {
	var err error
	for range 100 {
		if r.st, err = openByHand(r.root); err == nil || !r.faulted {
			break
		}
	}
	must(r.t, err)
}

// run carries out steps such as "cut:1", for the second file.
func (r *crashRun) run(steps []string) {
	r.start()
	for i, step := range steps {
		r.doing = fmt.Sprintf("step %d (%s)", i, step)
		if err := r.step(step); err != nil && !r.faulted {
			r.t.Errorf("%s: %v", r.doing, err)
		}
	}
	r.check("at the end")
	r.kill()
}

func (r *crashRun) step(step string) (err error) {
	switch step {
	case "upkeep":
		r.st.journal.keepUp()
		return nil
	case "restart":
		err = r.st.Close()
		fallthrough
	case "kill":
		r.kill()
		r.start()
		return err
	}
	verb, f := step[:len(step)-2], r.files[step[len(step)-1]-'0']
	if f.missing {
		verb = "write"
	}
	if f.broken {
		return nil
	}
	err = crashSteps[verb](r, f)
	f.broken = f.broken || err != nil
	return err
}

// Each story begins with three files that have bytes only in the journal.
var (
	crashBegin   = strings.Fields("write:0 write:1 write:2 append:0 append:1 write:2 sync:0 sync:1")
	crashStories = map[string]string{
		"retire":           "upkeep write:0 upkeep cut:1 write:1 write:0 upkeep write:2",
		"cut after retire": "append:0 upkeep sync:0 write:1 remove:0 bulk:0 bulk:0 sync:0",
		"cut":              "cut:0 write:0 write:0 close:1 cut:1 write:1 write:1",
		"remove":           "remove:0 write:0 write:0 replace:1 write:1",
		"rename":           "rename:0 write:1 write:0 write:0 write:1",
		"directories":      "delete:2 write:2 write:2 aside:0 write:0 write:0",
		"bulk":             "bulk:0 append:0 write:1 sync:0 write:0 write:0",
		"kill":             "append:0 kill write:0 write:0",
		"restart":          "write:0 upkeep upkeep upkeep write:1 restart write:2",
	}
)

func TestPowerFailsBeforeEachOperation(t *testing.T) {
	first := tier.Seed(t)
	for name, story := range crashStories {
		for n := range tier.Rounds(t, "HAWSER_CRASH_SEEDS", 2, 50) {
			t.Run(name, func(t *testing.T) {
				newCrashRun(t, first+uint64(n)).run(slices.Concat(crashBegin, strings.Fields(story)))
			})
		}
	}
}

// Each write and sync fails in turn: once, or as the first of several on a full disk.
func TestPowerFailsAfterEachFailure(t *testing.T) {
	tier.Long(t, "it opens over a thousand directories")
	first := tier.Seed(t)
	every := tier.Size("HAWSER_CRASH_EVERY", 6, 1)
	for name, story := range crashStories {
		for failure, lasts := range map[syscall.Errno]int{syscall.EIO: 1, syscall.ENOSPC: 4} {
			for n, more := 1, true; more; n++ {
				more = false
				t.Run(fmt.Sprint(name, "/", failure, "/", n), func(t *testing.T) {
					r := newCrashRun(t, first+uint64(n))
					r.checks = func() bool { return r.faulted && (r.ops-n)%every == 1%every }
					r.fault = func(string, string) error {
						if r.ops < n || r.ops >= n+lasts {
							return nil
						}
						return failure
					}
					r.run(slices.Concat(crashBegin, strings.Fields(story)))
					more = r.faulted && !t.Failed()
				})
				if n == 1 && name != "retire" {
					n = crashBeginOps // the stories begin alike
				}
			}
		}
	}
}

// crashBeginOps is at most the number of writes and syncs in crashBegin.
const crashBeginOps = 24

func TestPowerFailsInRandomWork(t *testing.T) {
	first := tier.Seed(t)
	verbs := slices.Concat(slices.Sorted(maps.Keys(crashSteps)), slices.Repeat([]string{"write", "write", "append"}, 6))
	for n := range tier.Rounds(t, "HAWSER_CRASH_RUNS", 4, 500) {
		seed := first + uint64(n)
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 2))
			var steps []string
			for range 60 {
				steps = append(steps, fmt.Sprint(verbs[random.IntN(len(verbs))], ":", random.IntN(3)))
				if random.IntN(6) == 0 {
					steps = append(steps, []string{"upkeep", "upkeep", "upkeep", "upkeep", "kill", "restart"}[random.IntN(6)])
				}
			}
			r := newCrashRun(t, seed)
			r.fault = func(string, string) error {
				if seed%2 == 0 && random.IntN(40) == 0 {
					return syscall.EIO
				}
				return nil
			}
			r.run(steps)
		})
	}
}
