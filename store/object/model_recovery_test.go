package object_test

import (
	"errors"
	"io"
	"math"
	"slices"

	"github.com/hawserio/hawser/cluster/archive"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/storetest"
)

// checkRecovery loses etcd, in a copy of the cluster. The bucket alone must have all that was settled there.
func (m *model) checkRecovery() {
	m.Helper()
	bucket := m.cloud.Copy()
	refs, err := archive.Journals(m.Context(), bucket)
	if err != nil {
		m.fail("read the copy of the ledger: %v", err)
	}
	for _, n := range m.brokers {
		at := refs.Streams[n.stream()]
		journal, err := object.Rebuild(m.Context(), bucket, n.stream(), at, !refs.Alive[at.Life])
		if err == nil {
			at, err = journal.Commit(m.Context(), bucket)
		}
		if err != nil || journal.Lost > 0 {
			m.fail("the journal of broker %d cannot be recovered: %v, %v", n.id, err, journal.Why)
		}
		m.count("recovered an unconfirmed flush", journal.Unconfirmed > 0)
		m.holdsOneOf(n.id, n.stream(), bucket, at, &m.uploaded, "after a recovery")
	}
}

// checkBackup makes a backup as 'hawser backup' does: from the ledger with its notes, into another bucket. It must have all that was settled.
func (m *model) checkBackup() {
	m.Helper()
	ctx, source, backup := m.Context(), m.cloud.Copy(), storetest.NewCloud()
	for _, n := range m.brokers {
		at, err := source.Seal(ctx, n.stream(), math.MaxInt64) // only to read the notes too
		if err == nil {
			at.Notes, err = m.fastBuckets().ReadNotes(ctx, source, at.Notes, at.Last())
		}
		var journal object.Rebuilt
		if err == nil {
			journal, err = object.Rebuild(ctx, source, n.stream(), at, true)
		}
		if err = errors.Join(err, journal.Why); err == nil {
			err = journal.AddNotes(ctx, backup, at)
		}
		if err != nil {
			m.fail("the journal of broker %d cannot be backed up: %v", n.id, err)
		}
		for key, size := range journal.Tree.Used() {
			if !slices.Contains(backup.Keys(), key) {
				err = errors.Join(err, object.Copy(ctx, source, backup, key, size))
			}
		}
		image, failed := journal.Commit(ctx, backup)
		if err = errors.Join(err, failed); err != nil {
			m.fail("the objects of broker %d cannot be backed up: %v", n.id, err)
		}
		m.holdsOneOf(n.id, n.stream(), backup, image, &m.states, "in a backup")
	}
}

// holdsOneOf checks the partitions of a broker in a copy of its journal.
func (m *model) holdsOneOf(node int, stream string, bucket object.Bucket, at object.Committed, states *[modelPartitions][]string, where string) {
	m.Helper()
	files, err := object.OpenReader(m.Context(), m.config(stream, 0), bucket, at)
	if err != nil {
		m.fail("%s, the journal of broker %d cannot be read: %v", where, node, err)
	}
	defer files.Close()
	for p, e := range m.entries {
		var got []byte
		if f, missing := files.Open(partition(int32(p)), "a.log"); missing == nil && e.node == node {
			got, err = io.ReadAll(io.NewSectionReader(f, 0, 1<<20))
		}
		if e.node == node && (err != nil || !slices.Contains(states[p], string(got))) {
			m.fail("%s, partition %d would hold %q at broker %d; it may hold %q: %v", where, p, got, node, states[p], err)
		}
	}
}
