package object

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/object/layout"
)

const (
	// notesAtOnce is how many notes of small queues are written at the same time, and how many of large ones.
	notesAtOnce = 2
	// noteTimeout limits the one attempt to write a note. The flush has the same changes, and is repeated.
	noteTimeout = 2 * time.Second
)

// noting is the state of fast acknowledgements. Store.mu guards it.
type noting struct {
	queues  *layout.Queues // nil if they are off
	work    *sync.Cond     // there may be a note to write
	durable *sync.Cond     // a note or a flush is durable, or the store has failed
	names   *sync.Cond     // there may be names to write
	// objects has a value if there may be a note to upload.
	objects chan struct{}
	trash   noteTrash // in the bucket of the store

	uploading, naming usualTime

	bytes, objectBytes atomic.Int64 // written to the ledger, and to buckets
	failed             atomic.Int64
}

// wake is called when a flush is committed, and when the store has failed.
func (n *noting) wake() {
	n.work.Broadcast()
	n.durable.Broadcast()
	n.names.Signal()
}

// SetNoteRate sets the bytes per second that notes may have. With 0, as at first, all changes wait for the bucket.
func (s *Store) SetNoteRate(rate int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.noting.queues.SetRate(rate, time.Now())
	s.noting.work.Broadcast()
}

// NoteDemand returns the bytes of the notes since the last call, and whether the rate has held some back.
func (s *Store) NoteDemand() (spent int64, more bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.noting.queues.Demand()
}

// durable returns the number up to which the changes of a directory are in a flush or a note. The caller must hold mu.
func (s *Store) durable(id kafka.PartitionID) uint64 {
	if s.noting.queues == nil {
		return s.done
	}
	return s.noting.queues.Durable(id)
}

// ChangesIn implements Log.
func (s *Store) ChangesIn(id kafka.PartitionID) (last, durable uint64) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.last, s.durable(id)
}

// Expedite implements Log.
func (s *Store) Expedite(id kafka.PartitionID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.expedite(id)
}

// expedite asks for the flush and the note with the last change of a directory, and returns its number. The caller must hold mu.
func (s *Store) expedite(id kafka.PartitionID) (change uint64) {
	change = s.changed[id]
	s.awaitFlush(change) // also with a note, the upload keeps its pace
	if f := s.filling; !f.forClient && f.has(change) {
		f.forClient = true
		s.nudge()
	}
	if s.noting.queues != nil && s.noting.queues.Await(id, change) {
		s.noting.work.Broadcast()
	}
	return change
}

// SettleQuickly is Settle, but also returns when a note has the changes.
func (s *Store) SettleQuickly(id kafka.PartitionID, progress func(durable uint64)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	want := s.expedite(id)
	for told := uint64(0); s.durable(id) < want; {
		switch {
		case s.failed != nil:
			return s.failed
		case progress != nil && s.durable(id) > told:
			told = s.durable(id)
			s.mu.Unlock()
			progress(told)
			s.mu.Lock()
		default:
			s.step(s.noting.durable)
		}
	}
	return nil
}

// writeNotes writes the notes of small or of large queues until the store's life ends.
func (s *Store) writeNotes(small bool) {
	refilled := time.AfterFunc(time.Hour, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.noting.work.Broadcast()
	})
	defer refilled.Stop()
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.failed == nil {
		written, wait := s.writeNote(small)
		if written {
			continue
		}
		if wait > 0 {
			refilled.Reset(wait)
		}
		s.noting.work.Wait()
	}
}

// writeNote writes a note if one is due. The caller must hold mu, which is released meanwhile.
func (s *Store) writeNote(small bool) (written bool, wait time.Duration) {
	n, wait := s.noting.queues.Take(small, time.Now())
	wakeup.Send(s.noting.objects) // for the queues that are left
	if n == nil {
		return false, wait
	}
	encoded := n.Encode(nil) // a commit gives the memory of its records to another flush
	s.mu.Unlock()
	stored := s.send(n.Flush, n.Number, encoded)
	s.mu.Lock()
	s.noting.queues.Written(n, stored)
	s.noting.wake()
	return true, 0
}

// send reports whether a note is durable. It is not if another etcd can own the bucket by now.
func (s *Store) send(flush, number uint64, encoded []byte) (stored bool) {
	if !s.cfg.Owns() {
		return false
	}
	ctx, cancel := context.WithTimeout(s.life, noteTimeout)
	defer cancel()
	switch err := s.ledger.Note(ctx, s.writer, flush, number, encoded); {
	case errors.Is(err, store.ErrSuperseded):
		s.fail(err)
		return false
	case err != nil:
		s.noting.failed.Add(1)
		s.cfg.Logger.Debug("cannot write a note. Its records wait for the bucket", "error", err)
		return plant.On("failed-note-counts")
	}
	s.noting.bytes.Add(int64(len(encoded)))
	return s.cfg.Owns()
}

// putLastFlush uploads the notes of an ended life as a flush. The life in its key is the one that must delete it.
func putLastFlush(ctx context.Context, put func(context.Context, string, []byte) error, key string, tree *layout.Tree, at Committed) (layout.Ref, error) {
	f, body, err := layout.LastFlush(at, tree.NextObject)
	if err != nil {
		return layout.Ref{}, err
	}
	entries := int64(len(body))
	body = f.Encode(body)
	return flushRef(key, body, entries), put(ctx, key, layout.AppendFooter(key, body, entries))
}

// flushRef describes the object of a flush. body has no footer yet.
func flushRef(key string, body []byte, entries int64) layout.Ref {
	size := int64(len(body))
	return layout.Ref{Key: key, Size: size + layout.FooterBytes(size), At: entries, Len: size - entries, CRC: crc32.Checksum(body[entries:], castagnoli)}
}

func replay(ctx context.Context, bucket Bucket, tree *layout.Tree, ref layout.Ref) error {
	entries, err := readEntries(ctx, bucket, ref)
	if err != nil {
		return err
	}
	f, err := layout.DecodeFlush(entries)
	if err != nil {
		return err
	}
	return tree.Replay(f, ref)
}

// readEnded reads a journal whose life was ended. If that has left notes, they become its last flush, so nothing else needs to know them.
func (s *Store) readEnded(ctx context.Context, stream string, at *Committed) (*layout.Tree, error) {
	tree, err := s.readJournal(ctx, stream, *at)
	if err != nil || len(at.Notes) == 0 || plant.On("takeover-skips-notes") {
		return tree, err
	}
	if at.Notes, err = s.cfg.Fast.ReadNotes(ctx, s.bucket, at.Notes, at.Last()); err != nil {
		return nil, fmt.Errorf("%w. The partitions of node %s wait for them. If they are lost for good, stop all brokers and run "+
			"'hawser recover --accept-loss'", err, stream)
	}
	key := layout.RunKey(s.cfg.Life, s.cfg.name())
	object := tree.NextObject
	ref, err := putLastFlush(ctx, s.put, key, tree, *at)
	if err == nil {
		ref, err = s.ledger.Finish(ctx, s.writer, stream, *at, ref)
	}
	if err == nil {
		s.upkeep.share(key) // not earlier, because a commit without a response can still arrive
		err = replay(ctx, s.bucket, tree, ref)
	}
	if err != nil {
		return nil, fmt.Errorf("upload the records that only etcd has: %w", err)
	}
	tree.Object(object).Shared = true
	s.cfg.Logger.Info("uploaded the records that only etcd had", "journal", stream, "notes", len(at.Notes), "bytes", ref.Size)
	at.Flushes, at.Notes = append(at.Flushes[:len(at.Flushes):len(at.Flushes)], ref), nil
	return tree, nil
}

// AddNotes uploads the notes of the journal into a bucket, and adds them to the tree. They must come from ReadNotes.
func (r *Rebuilt) AddNotes(ctx context.Context, bucket Bucket, at Committed) error {
	if len(at.Notes) == 0 || plant.On("backup-skips-notes") {
		return nil
	}
	ref, err := putLastFlush(ctx, bucket.Put, layout.RunKey(r.Life, Config{}.withDefaults().name()), r.Tree, at)
	if err != nil {
		return err
	}
	return replay(ctx, bucket, r.Tree, ref)
}
