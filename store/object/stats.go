package object

import "context"

// Stats are statistics about the store.
type Stats struct {
	Counts
	Failing         int   // the number of request types that currently fail
	PendingBytes    int64 // not committed yet
	Objects         int   // that hold bytes of files, or did until a moment ago
	Uploads         int64 // objects that were written
	UploadedBytes   int64
	Repaired        int64 // objects that were written again
	NotedBytes      int64 // of notes and their names in the ledger
	NoteObjectBytes int64 // of notes in buckets
	FastBucketFails bool
	FailedNotes     int64
}

// Stats returns the statistics for metrics.
func (s *Store) Stats() Stats {
	now := Stats{Counts: s.cache.Counts(), Failing: len(s.Troubles()), Uploads: s.uploads.Load(), UploadedBytes: s.uploaded.Load()}
	now.Repaired, now.NotedBytes, now.FailedNotes = s.repairs.repaired.Load(), s.noting.bytes.Load(), s.noting.failed.Load()
	now.NoteObjectBytes = s.noting.objectBytes.Load()
	now.FastBucketFails = s.fast.failing.Load()
	s.mu.RLock()
	defer s.mu.RUnlock()
	now.PendingBytes = s.pending.Bytes()
	now.Objects = s.live.Objects()
	return now
}

// put writes an object and counts it.
func (s *Store) put(ctx context.Context, key string, body []byte) error {
	ctx, cancel := context.WithTimeout(ctx, patience*timeFor(len(body)))
	defer cancel()
	if err := s.bucket.Put(ctx, key, body); err != nil {
		return err
	}
	s.uploads.Add(1)
	s.uploaded.Add(int64(len(body)))
	return nil
}
