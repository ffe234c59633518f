// Package recovery builds the etcd of a cluster again from its bucket, and makes and restores backups. Package broker calls it. It does not
// depend on settings or on the command line.
package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/cluster/archive"
	"github.com/hawserio/hawser/cluster/claim"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store/object"
)

// dirsMost limits how many directories below a prefix are searched for clusters.
const dirsMost = 100

// Store is a bucket and a prefix.
type Store struct {
	Name string
	// Below is the part of it that belongs to a cluster. It must repeat failed requests.
	Below func(cluster string) object.Bucket
	Dirs  func(ctx context.Context, most int) ([]string, error)
}

// Config has the arguments of a recovery.
type Config struct {
	Store   Store
	FastURL string // tried for the notes that their own URL does not reach
	DataDir string // of a broker without a bucket, in the place of Store and Etcd
	Cluster string // "" if the store has only one
	// Etcd has the endpoints and the process that registers. Its Dir is not used.
	Etcd       meta.Config
	Passphrase string
	// BackupPassphrase opens a backup that Passphrase does not open.
	BackupPassphrase string
	// ForgetSecrets continues although the passphrase is missing or wrong, and AcceptLoss although objects are.
	ForgetSecrets, AcceptLoss, DryRun bool
	InPlace                           bool // of a restore
	Logger                            *slog.Logger
}

// Report is what a recovery has found.
type Report struct {
	meta.Contents
	Uncertain []string
	Lost      []string // acknowledged changes that the bucket no longer has
	Passwords []string // that must be set again
	// Image has the recovered records without secrets. The caller derives from it what waits, and which records are deleted again.
	Image             *meta.Image
	Waiting, Expiring []string
}

// plan is a cluster as the bucket has it.
type plan struct {
	Report
	state    archive.State
	journals map[string]object.Rebuilt
	notes    map[string][][]byte // by journal
	// fromEtcd says that the journals have changes that only etcd knows.
	fromEtcd bool
}

// Run recovers a cluster. It changes nothing before it has read everything, and it can be repeated.
func Run(ctx context.Context, cfg Config) (Report, error) {
	cluster, err := findCluster(ctx, cfg.Store, cfg.Cluster)
	if err != nil {
		return Report{}, err
	}
	if cluster == "" {
		return Report{}, fmt.Errorf("%s has no copy of a cluster's metadata. Correct --store", cfg.Store.Name)
	}
	bucket := cfg.Store.Below(cluster)
	key := &archive.KeyCopy{Below: cfg.Store.Below, Passphrase: cfg.Passphrase, Forget: cfg.ForgetSecrets}
	secret, err := key.Load(cluster)
	if err != nil {
		return Report{}, err
	}
	lock, err := key.Lock(cluster)
	if err != nil {
		return Report{}, err
	}
	var rest remains
	if len(cfg.Etcd.Endpoints) > 0 {
		err = withEtcd(ctx, cfg.Etcd, func(etcd *meta.Transfer) error {
			rest = readRemains(ctx, cfg, etcd, cluster, secret)
			return nil
		})
	}
	if err != nil && !cfg.DryRun { // a dry run needs no etcd
		return Report{}, err
	}
	p, err := readPlan(ctx, bucket, rest, cfg.AcceptLoss || cfg.DryRun)
	if err != nil {
		return p.Report, err
	}
	if !cfg.DryRun {
		return restore(ctx, cfg, cluster, secret, key, lock)
	}
	running, err := claim.Open(ctx, cfg.Etcd.Process, bucket)
	for _, who := range slices.Sorted(slices.Values(running)) {
		p.Uncertain = append(p.Uncertain, who+" may still be running. A recovery fails while it does")
	}
	return p.Report, cmp.Or(err, p.showSecrets(func(hidden string) string { return lock.Show(hidden, nil) }))
}

// findCluster returns the only cluster in a store that has an archive, or "" if there is none.
func findCluster(ctx context.Context, store Store, wanted string) (_ string, err error) {
	dirs := []string{wanted}
	if wanted == "" {
		if dirs, err = store.Dirs(ctx, dirsMost); err != nil {
			return "", err
		}
	}
	var found []string
	for _, dir := range slices.Compact(dirs) {
		is, err := archive.Exists(ctx, store.Below(dir))
		if err != nil {
			return "", err
		}
		if is {
			found = append(found, dir)
		}
	}
	if len(found) > 1 {
		return "", fmt.Errorf("%s has the clusters %s. Choose one with --cluster-id", store.Name, strings.Join(found, ", "))
	}
	return strings.Join(found, ""), nil
}

func readPlan(ctx context.Context, bucket object.Bucket, rest remains, acceptLoss bool) (p plan, err error) {
	if p.state, err = archive.Read(ctx, bucket); err != nil {
		return p, err
	}
	if len(p.state.Gaps) > 0 { // otherwise, the bucket has every decision
		path, mark, err := (&meta.Restore{AtMs: time.Now().UnixMilli()}).Record()
		if err != nil {
			return p, err
		}
		p.state.Records[path] = mark
	}
	if p.Report, err = describe(p.state.Records); err != nil {
		return p, err
	}
	p.Lost, p.journals = p.state.Gaps, map[string]object.Rebuilt{}
	p.notes = map[string][][]byte{}
	if rest.unread != nil {
		p.Lost = append(p.Lost, fmt.Sprintf("the records that only this etcd has (%v)", rest.unread))
	}
	refs := p.state.Journals
	// A broker that only the records name has written no flush, unless a copy of the ledger is lost. Rebuild notices that.
	for _, stream := range slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(refs.Names(), maps.Keys(p.Leaders))))) {
		at, ended := refs.Streams[stream], !refs.Alive[refs.Streams[stream].Life]
		if rest.incarnation == p.Incarnation && continues(rest.ledger, refs, stream) {
			at, ended, p.fromEtcd = rest.ledger.Streams[stream], ended || !rest.ledger.Alive[at.Life], true
		}
		journal, err := object.Rebuild(ctx, bucket, stream, at, ended)
		if err != nil {
			return p, fmt.Errorf("read the journal of broker %s: %w", stream, err)
		}
		if at.Life != 0 {
			p.journals[stream] = journal
		}
		if journal.Unconfirmed > 0 {
			p.Uncertain = append(p.Uncertain, fmt.Sprintf("broker %s may not have acknowledged its last uploads (%d). Their records are kept",
				stream, journal.Unconfirmed))
		}
		if journal.Lost > 0 {
			p.Lost = append(p.Lost, fmt.Sprintf("the last uploads of broker %s (%d), because %v", stream, journal.Lost, journal.Why))
		}
		if journal.Lost > 0 && len(at.Notes) > 0 {
			p.Lost = append(p.Lost, fmt.Sprintf("the records of broker %s in etcd, which follow those uploads", stream))
		} else if p.notes[stream], err = rest.fast.ReadNotes(ctx, bucket, at.Notes, journal.Last); err != nil {
			p.Lost = append(p.Lost, fmt.Sprintf("records that broker %s acknowledged after its last upload (%v)", stream, err))
		}
	}
	if len(refs.Alive) > 0 {
		p.Uncertain = append(p.Uncertain, "if the brokers were killed and had fast acknowledgements, the records and commits after their last "+
			"uploads are lost, except for those that this etcd still has")
	}
	if len(p.Lost) > 0 && !acceptLoss {
		return p, fmt.Errorf("a recovery would lose %s. To continue without them, add --accept-loss", strings.Join(p.Lost, ", and "))
	}
	return p, nil
}

// showSecrets puts the secrets back into the records, and lists those that are lost.
func (p *plan) showSecrets(show func(hidden string) string) error {
	for path, value := range p.state.Records {
		value, lost, err := meta.ReplaceSecrets(path, value, show)
		if err != nil {
			return err
		}
		p.state.Records[path] = value
		if value == nil {
			delete(p.state.Records, path)
		}
		p.Passwords = append(p.Passwords, lost...)
	}
	slices.Sort(p.Passwords)
	return nil
}

// renew gives the cluster a new identity, and puts back the secrets that its key opens. known is as for Lock.Show.
func (p *plan) renew(to *meta.Transfer, lock *archive.Lock, known map[string]string) error {
	opens, err := to.NewIdentity(p.state.Records)
	if err != nil {
		return err
	}
	return p.showSecrets(func(hidden string) string {
		if sealed := lock.Show(hidden, known); opens(sealed) {
			return sealed
		}
		return ""
	})
}

// restore supersedes the old etcd, reads the bucket again, and writes the new etcd.
func restore(ctx context.Context, cfg Config, cluster, secret string, key *archive.KeyCopy, lock *archive.Lock) (_ Report, err error) {
	etcd, bucket := cfg.Etcd, cfg.Store.Below(cluster)
	etcd.KeyCopy, etcd.ForgetSecrets = key, cfg.ForgetSecrets
	if etcd.Dir, err = os.MkdirTemp("", "hawser-recover-"); err != nil {
		return Report{}, fmt.Errorf("make a temporary directory: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(etcd.Dir)) }() // it has the key for secrets
	to, err := meta.OpenTransfer(ctx, etcd)
	if err != nil {
		return Report{}, err
	}
	defer func() { err = errors.Join(err, to.Close()) }()
	known, err := secretsIn(ctx, to, cluster)
	if err != nil {
		return Report{}, err
	}
	restored := meta.Restored{Store: cfg.Store.Name}
	if restored.Claims, err = claim.Seize(ctx, etcd.Process, bucket, cfg.Logger); err != nil {
		return Report{}, err
	}
	p, err := readPlan(ctx, bucket, readRemains(ctx, cfg, to, cluster, secret), cfg.AcceptLoss)
	if err != nil {
		return p.Report, err
	}
	if err = p.renew(to, lock, known); err == nil {
		restored.Journals, err = p.commit(ctx, bucket, cfg.Logger)
	}
	if err != nil {
		return p.Report, err
	}
	restored.Records, restored.Position = p.state.Records, p.state.Position
	return p.Report, to.Restore(ctx, restored)
}

// secretsIn returns the encrypted values in an etcd by their fingerprints. It refuses an etcd of another cluster.
func secretsIn(ctx context.Context, etcd *meta.Transfer, cluster string) (map[string]string, error) {
	other, err := etcd.Cluster(ctx)
	if err != nil {
		return nil, err
	}
	begun, err := etcd.Begun(ctx)
	if err != nil {
		return nil, err
	}
	if begun != nil {
		other = begun.Cluster
	}
	if other != "" && other != cluster {
		return nil, fmt.Errorf("this etcd has the metadata of cluster %s, not of %s. Use an empty etcd", other, cluster)
	}
	records, err := etcd.Records(ctx)
	known := map[string]string{}
	for path, value := range records {
		// A record that cannot be read has no secret to keep.
		_, _, _ = meta.ReplaceSecrets(path, value, func(sealed string) string {
			known[archive.Fingerprint(sealed)] = sealed
			return sealed
		})
	}
	return known, err
}
