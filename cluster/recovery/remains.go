package recovery

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/hawserio/hawser/cluster/archive"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/layout"
)

// remains is what the etcd that a recovery replaces still has of the cluster. With fast acknowledgements, that includes records.
type remains struct {
	incarnation string
	ledger      layout.References // with the notes
	fast        object.FastBuckets
	unread      error
}

// readRemains reads an etcd. secret is the key of its notes.
func readRemains(ctx context.Context, cfg Config, etcd *meta.Transfer, cluster, secret string) remains {
	if cfg.InPlace {
		return remains{} // all that came after the backup must go
	}
	if other, err := etcd.Cluster(ctx); err != nil || other != cluster {
		return remains{unread: err}
	}
	records, ledger, err := etcd.Snapshot(ctx, secret)
	if err != nil {
		return remains{unread: err}
	}
	contents, err := meta.ContentsOf(records)
	return remains{contents.Incarnation, ledger, object.FastBuckets{Cluster: cluster, URL: cfg.FastURL}, err}
}

// continues reports whether etcd knows more of a journal than the bucket's copy of the ledger. It can also be any older copy of etcd, whose notes
// must not be applied twice. Revisions do not tell, because those of a restored etcd can be raised.
func continues(etcd, copied layout.References, stream string) bool {
	mine, theirs := etcd.Streams[stream], copied.Streams[stream]
	switch {
	case mine.Life == 0 || mine.Life != theirs.Life || mine.Covered < theirs.Covered || mine.Last() < theirs.Last():
		return false
	case mine.Last() == theirs.Last():
		return len(mine.Notes) > 0
	}
	// An ended life gets at most one more flush, which is made of its notes.
	return copied.Alive[mine.Life] || !etcd.Alive[mine.Life] && mine.Last() == theirs.Last()+1
}

// commit uploads the notes and the images of the journals, and returns them for the new ledger.
func (p *plan) commit(ctx context.Context, bucket object.Bucket, log *slog.Logger) (_ map[string]object.Committed, err error) {
	all := map[string]object.Committed{}
	for stream, journal := range p.journals {
		if notes := p.notes[stream]; len(notes) > 0 {
			if err := journal.AddNotes(ctx, bucket, object.Committed{Covered: journal.Last, Notes: notes}); err != nil {
				return nil, fmt.Errorf("upload the records that only etcd has: %w", err)
			}
			journal.Last++ // they count as a flush, so a repeated recovery finds etcd outdated
			log.Info("uploaded the records that only etcd had", "journal", stream, "notes", len(notes))
		}
		if all[stream], err = journal.Commit(ctx, bucket); err != nil {
			return nil, err
		}
	}
	if !p.fromEtcd {
		return all, nil
	}
	// etcd is emptied next. A recovery that is repeated after that has only the bucket.
	return all, archive.PutJournals(ctx, bucket, layout.References{Position: p.state.Position + 1, Streams: all})
}
