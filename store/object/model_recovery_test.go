package object_test

import (
	"io"
	"slices"

	"github.com/hawserio/hawser/cluster/archive"
	"github.com/hawserio/hawser/store/object"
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
		var files *object.Reader
		if err == nil {
			files, err = object.OpenReader(m.Context(), m.config(n.stream(), 0), bucket, at)
		}
		if err != nil || journal.Lost > 0 {
			m.fail("the journal of broker %d cannot be recovered: %v, %v", n.id, err, journal.Why)
		}
		m.count("recovered an unconfirmed flush", journal.Unconfirmed > 0)
		for p, e := range m.entries {
			var got []byte
			if f, missing := files.Open(partition(int32(p)), "a.log"); missing == nil && e.node == n.id {
				got, err = io.ReadAll(io.NewSectionReader(f, 0, 1<<20))
			}
			if e.node == n.id && (err != nil || !slices.Contains(m.uploaded[p], string(got))) {
				m.fail("after a recovery, partition %d would hold %q at broker %d; it may hold %q: %v", p, got, n.id, m.uploaded[p], err)
			}
		}
		_ = files.Close()
	}
}
