package meta

import (
	"context"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/hawserio/hawser/kafka"
)

// Restore says that the cluster has returned to an earlier state. Its stored decisions may have been reversed since, so those that reach beyond
// the cluster wait for an operator. Times are in Unix ms. The methods accept nil.
type Restore struct {
	AtMs    int64 `json:"at_ms"`
	TakenMs int64 `json:"taken_ms,omitempty"` // of the backup; 0 if unknown
	// Started is set by the first broker, together with Links and KeepUntilMs. Before that, all links wait and all records stay.
	Started     bool            `json:"started,omitempty"`
	Links       []kafka.TopicID `json:"links,omitempty"` // that wait
	KeepUntilMs int64           `json:"keep_until_ms,omitempty"`
	Confirmed   bool            `json:"confirmed,omitempty"`
}

// RestoreWaits explains what waits for the confirmation of a restore.
const RestoreWaits = "this cluster was restored, and waits for a confirmation. See 'hawser cluster restore-status'"

var restoreKey = recordKey{kindRestore, clusterSelf}

// Unconfirmed reports whether the restore waits for an operator.
func (r *Restore) Unconfirmed() bool { return r != nil && !r.Confirmed }

// Waits reports whether a link must neither change its other cluster nor direct clients.
func (r *Restore) Waits(link kafka.TopicID) bool {
	return r.Unconfirmed() && (!r.Started || slices.Contains(r.Links, link))
}

// Keeps reports whether no record may be deleted automatically.
func (r *Restore) Keeps(now func() time.Time) bool {
	return r != nil && (!r.Started || now().UnixMilli() < r.KeepUntilMs)
}

// Record returns the key and the value that are stored.
func (r *Restore) Record() (path string, value []byte, err error) {
	value, err = wrap(1, r)
	return restoreKey.path(), value, err
}

// RestoreIn returns the restore among stored records, or nil.
func RestoreIn(records map[string][]byte) (*Restore, error) {
	img, err := ImageWithoutSecrets(map[string][]byte{restoreKey.path(): records[restoreKey.path()]})
	if err != nil {
		return nil, err
	}
	return img.Restore, nil
}

// PutRestore writes the record of a restore.
func PutRestore(r *Restore) Change { return Change{key: restoreKey, value: r} }

// DeleteRestore removes it.
func DeleteRestore() Change { return Change{key: restoreKey} }

func restoreKind() kind {
	return kind{
		version: 1,
		own:     func(*Image) {},
		put: func(img *Image, _ string, body []byte) (err error) {
			img.Restore, err = decode[Restore](body)
			return err
		},
		remove: func(img *Image, _ string) error { img.Restore = nil; return nil },
	}
}

// markCopy returns the writes that go with the new identity of a copy. In one transaction, a crash cannot leave a copy that does not wait.
func (m *Meta) markCopy(ctx context.Context, before *clusterRecord) ([]clientv3.Op, error) {
	if !m.cfg.NewIdentity || before.ID == "" {
		return nil, nil
	}
	path, value, err := (&Restore{AtMs: time.Now().UnixMilli()}).Record()
	return []clientv3.Op{clientv3.OpPut(path, string(value))}, err
}
