package object

import (
	"context"
	"hash/crc32"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/store/object/layout"
)

const (
	// fastNotePace is the time between two notes in a fast bucket, and notePace that in the bucket of the store, where a request costs more and
	// takes longer anyway. A note that is half full is followed at once.
	fastNotePace = 4 * time.Millisecond
	notePace     = 10 * time.Millisecond
	// paceShare stretches the pace to this part of the time that notes take. More requests would make a slow bucket slower, and gain little.
	paceShare = 4
	paceMost  = 50 * time.Millisecond
	// gatherTime is how long the first note after a pause waits. A producer sends its requests in flight one right after the other.
	gatherTime = time.Millisecond
)

// uploadNotes starts the uploads of notes until the store's life ends.
func (s *Store) uploadNotes() {
	rooms := make(chan []byte, uploadsAtOnce)
	for range uploadsAtOnce {
		rooms <- nil
	}
	for busy := false; ; {
		select {
		case <-s.noting.objects:
		case <-s.life.Done():
			return
		}
		if !busy {
			if !s.hasNoteObject() {
				continue
			}
			backoff.Sleep(s.life, gatherTime)
		}
		n, body := s.takeNote(<-rooms)
		busy = n != nil
		if !busy {
			rooms <- body
			continue
		}
		to := s.notePlace()
		s.work.Go(func() {
			s.uploadNote(to, n, body)
			rooms <- body
		})
		if len(body) < layout.NoteObjectMax/2 {
			usual := s.noting.uploading.get() + s.noting.naming.get()
			backoff.Sleep(s.life, min(max(to.pace, usual/paceShare), paceMost))
		}
		wakeup.Send(s.noting.objects)
	}
}

func (s *Store) hasNoteObject() bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.noting.queues.WantsObject(time.Now())
}

// takeNote encodes the next note for a bucket into room, if one is due.
func (s *Store) takeNote(room []byte) (*layout.Note, []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := s.noting.queues.TakeObject(time.Now())
	if n == nil {
		return nil, room
	}
	return n, n.Encode(room[:0])
}

// uploadNote makes one attempt. The flush has the same changes, and is repeated.
func (s *Store) uploadNote(to notePlace, n *layout.Note, body []byte) {
	size := int64(len(body))
	ref := layout.Ref{Key: layout.NoteKey(to.prefix, s.cfg.Life, s.cfg.random()), Size: size, Len: size, CRC: crc32.Checksum(body, castagnoli)}
	ctx, cancel := context.WithTimeout(s.life, noteTimeout)
	defer cancel()
	begun := time.Now()
	err := to.bucket.Put(ctx, ref.Key, body)
	s.noting.uploading.add(time.Since(begun))
	if err != nil && to.url != "" {
		s.reportFastBucket(s.life, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	to.trash.uploaded = append(to.trash.uploaded, noteObject{bucket: to.bucket, key: ref.Key, flush: n.Flush})
	if err == nil {
		s.noting.objectBytes.Add(size)
		n.Uploaded(to.url, ref)
	} else {
		s.noting.failed.Add(1)
		s.noting.queues.Written(n, false)
	}
	s.noting.names.Signal()
}

// nameNotes writes the names of uploaded notes until the store's life ends.
func (s *Store) nameNotes() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.failed == nil {
		if written := s.writeNames(); !written {
			s.noting.names.Wait()
		}
	}
}

// writeNames makes uploaded notes count, if there are any. The caller must hold mu, which is released meanwhile.
func (s *Store) writeNames() (written bool) {
	notes := s.noting.queues.TakeNames()
	if len(notes) == 0 {
		return false
	}
	names, flush := layout.EncodeNames(notes)
	s.mu.Unlock()
	begun := time.Now()
	stored := s.send(flush, notes[0].Number, names)
	s.noting.naming.add(time.Since(begun))
	s.mu.Lock()
	for _, n := range notes {
		s.noting.queues.Written(n, stored)
	}
	s.noting.wake()
	return true
}
