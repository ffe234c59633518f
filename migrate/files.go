package migrate

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store"
)

const (
	// partitionsAtOnce is how many partitions are copied side by side.
	partitionsAtOnce = 8
	// chunkBytes is how much is read at once.
	chunkBytes = 1 << 20
	// smallBytes is the largest file that is written in one piece.
	smallBytes = 64 << 10
	// reportEvery is how often the log says how far the migration is.
	reportEvery = 10 * time.Second
)

// mover copies the files of one store to another.
type mover struct {
	from    store.Reader
	log     *slog.Logger
	journal string // of the broker, in the bucket

	mu       sync.Mutex // guards what follows
	sum      *Summary
	done     int64 // bytes that were copied or compared
	reported time.Time
}

// advance notes that bytes were copied or compared, and logs that now and then.
func (m *mover) advance(what string, n int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.done += n
	if time.Since(m.reported) >= reportEvery {
		m.reported = time.Now()
		m.log.Info(what, "MiB", m.done>>20)
	}
}

// each calls do for every partition of the source, several at a time.
func (m *mover) each(ctx context.Context, do func(context.Context, kafka.PartitionID) error) error {
	ids, err := m.from.Partitions()
	if err != nil {
		return err
	}
	slices.SortFunc(ids, func(a, b kafka.PartitionID) int { return cmp.Compare(a.String(), b.String()) })
	m.done, m.reported = 0, time.Now()
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(partitionsAtOnce)
	for _, id := range ids {
		g.Go(func() error {
			if err := ctx.Err(); err != nil {
				return context.Cause(ctx)
			}
			if err := do(ctx, id); err != nil {
				return fmt.Errorf("partition directory %s: %w", id, err)
			}
			return nil
		})
	}
	return g.Wait()
}

// copy makes a store hold what the source holds. What an earlier run has copied is kept if its content is the same.
func (m *mover) copy(ctx context.Context, to store.Store) error {
	if err := m.removeOthers(to); err != nil {
		return err
	}
	err := m.each(ctx, func(ctx context.Context, id kafka.PartitionID) error { return m.copyDir(ctx, to, id) })
	if err != nil {
		return fmt.Errorf("copy records: %w", err)
	}
	if maker, ok := to.(store.DirMaker); ok {
		return maker.SyncNames()
	}
	return nil
}

// removeOthers removes partitions that the source had in an earlier run and has no more.
func (m *mover) removeOthers(to store.Store) error {
	have, err := to.Partitions()
	if err != nil {
		return err
	}
	want, err := m.from.Partitions()
	if err != nil {
		return err
	}
	for _, id := range have {
		if !slices.Contains(want, id) {
			if err := to.Remove(id); err != nil {
				return err
			}
		}
	}
	return nil
}

func newDir(to store.Store, id kafka.PartitionID) (store.Dir, error) {
	if maker, ok := to.(store.DirMaker); ok {
		return maker.NewDir(id)
	}
	return to.Dir(id)
}

func (m *mover) copyDir(ctx context.Context, to store.Store, id kafka.PartitionID) error {
	dir, err := newDir(to, id)
	if err != nil {
		return err
	}
	files, err := m.from.List(id)
	if err != nil {
		return err
	}
	found, err := dir.List()
	if err != nil {
		return err
	}
	sizes := map[string]int64{}
	for _, f := range found {
		sizes[f.Name] = f.Size
	}
	for _, f := range files {
		have, exists := sizes[f.Name]
		delete(sizes, f.Name)
		if err := m.copyFile(ctx, dir, id, f, have, exists); err != nil {
			return fmt.Errorf("%s: %w", f.Name, err)
		}
	}
	for name := range sizes {
		if err := dir.Remove(name); err != nil {
			return err
		}
	}
	return dir.SyncDir()
}

// copyFile copies a file. have bytes of it are there from an earlier run, if it exists.
func (m *mover) copyFile(ctx context.Context, dir store.Dir, id kafka.PartitionID, info store.Info, have int64, exists bool) error {
	from, err := m.from.Open(id, info.Name)
	if err != nil {
		return err
	}
	defer func() { _ = from.Close() }() // it was only read
	if info.Size <= smallBytes {
		content := make([]byte, info.Size)
		if _, err := from.ReadAt(content, 0); err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		m.advance("copying records", info.Size)
		return dir.WriteAtomic(info.Name, content)
	}
	if exists {
		begins, err := m.begins(ctx, dir, info.Name, from, have)
		if err != nil {
			return err
		}
		if have > info.Size || !begins { // the source was used since
			exists, have = false, 0
			if err := dir.Remove(info.Name); err != nil {
				return err
			}
		}
	}
	open := dir.Create
	if exists {
		open = dir.Open
	}
	to, err := open(info.Name)
	if err != nil {
		return err
	}
	err = m.append(ctx, to, from, have, info.Size)
	if err == nil {
		err = to.Sync()
	}
	if err == nil {
		to.Uncache(0, info.Size) // the comparison is to read what the disk has
	}
	return errors.Join(err, to.Close())
}

// begins reports whether a file of the source begins with what an earlier run has copied.
func (m *mover) begins(ctx context.Context, dir store.Dir, name string, from io.ReaderAt, have int64) (bool, error) {
	file, err := dir.Open(name)
	if err != nil {
		return false, err
	}
	same, err := m.same(ctx, from, file, have, nil)
	return same, errors.Join(err, file.Close())
}

func (m *mover) append(ctx context.Context, to store.File, from io.ReaderAt, at, size int64) error {
	chunk := make([]byte, chunkBytes)
	for at < size {
		if err := ctx.Err(); err != nil {
			return context.Cause(ctx)
		}
		part := chunk[:min(chunkBytes, size-at)]
		if _, err := io.ReadFull(io.NewSectionReader(from, at, int64(len(part))), part); err != nil {
			return fmt.Errorf("read at %d: %w", at, err)
		}
		if err := to.Append(part); err != nil {
			return err
		}
		at += int64(len(part))
		m.advance("copying records", int64(len(part)))
	}
	return nil
}

// same reports whether two files have the same first bytes. look sees them if they do.
func (m *mover) same(ctx context.Context, a, b io.ReaderAt, size int64, look func([]byte)) (bool, error) {
	one, other := make([]byte, min(chunkBytes, size)), make([]byte, min(chunkBytes, size))
	for at := int64(0); at < size; at += chunkBytes {
		if err := ctx.Err(); err != nil {
			return false, context.Cause(ctx)
		}
		n := min(chunkBytes, size-at)
		for i, read := range []struct {
			from io.ReaderAt
			to   []byte
		}{{a, one[:n]}, {b, other[:n]}} {
			_, err := io.ReadFull(io.NewSectionReader(read.from, at, n), read.to)
			// A copy that the bucket has damaged differs too, and is written again.
			if errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) || i == 1 && errors.Is(err, store.ErrLost) {
				return false, nil
			}
			if err != nil {
				return false, fmt.Errorf("read at %d: %w", at, err)
			}
		}
		if !bytes.Equal(one[:n], other[:n]) {
			return false, nil
		}
		if look != nil {
			look(one[:n])
		}
		m.advance("comparing records", n)
	}
	return true, nil
}

// compare checks that the copy has the same files with the same bytes, and that they are whole record batches.
func (m *mover) compare(ctx context.Context, copied store.Reader) error {
	*m.sum = Summary{Cluster: m.sum.Cluster, Topics: m.sum.Topics}
	err := m.each(ctx, func(ctx context.Context, id kafka.PartitionID) error { return m.compareDir(ctx, copied, id) })
	if err != nil {
		return fmt.Errorf("check the copy: %w", err)
	}
	slices.Sort(m.sum.Damaged)
	return nil
}

func (m *mover) compareDir(ctx context.Context, copied store.Reader, id kafka.PartitionID) error {
	files, err := m.from.List(id)
	if err != nil {
		return err
	}
	found, err := copied.List(id)
	if err != nil {
		return err
	}
	if !slices.Equal(files, found) {
		return fmt.Errorf("the copy has the files %v, not %v. Run the command again", found, files)
	}
	var part Summary
	next := kafka.Offset(-1)
	for i, f := range files {
		b := &batches{next: next}
		if err := m.compareFile(ctx, copied, id, f, b); err != nil {
			return fmt.Errorf("%s: %w", f.Name, err)
		}
		part.Files++
		part.Bytes += f.Size
		if !strings.HasSuffix(f.Name, ".log") {
			continue
		}
		part.Batches += b.count
		next = b.next
		isLast := !slices.ContainsFunc(files[i+1:], func(f store.Info) bool { return strings.HasSuffix(f.Name, ".log") })
		if err := b.end(isLast); err != nil {
			part.Damaged = append(part.Damaged, fmt.Sprintf("%s/%s: %v", id, f.Name, err))
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sum.Partitions++
	m.sum.Files += part.Files
	m.sum.Bytes += part.Bytes
	m.sum.Batches += part.Batches
	m.sum.Damaged = append(m.sum.Damaged, part.Damaged...)
	return nil
}

func (m *mover) compareFile(ctx context.Context, copied store.Reader, id kafka.PartitionID, info store.Info, b *batches) error {
	one, err := m.from.Open(id, info.Name)
	if err != nil {
		return err
	}
	defer func() { _ = one.Close() }() // it was only read
	other, err := copied.Open(id, info.Name)
	if err != nil {
		return err
	}
	defer func() { _ = other.Close() }() // it was only read
	same, err := m.same(ctx, one, other, info.Size, b.write)
	if err == nil && !same {
		err = errors.New("the copy differs from the source. Run the command again")
	}
	return err
}
