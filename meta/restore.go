package meta

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/hawserio/hawser/store/object/layout"
)

const (
	// baseKey has the number that is added to the revisions of a recovered etcd, in decimal. It is not part of the image.
	baseKey = "/hawser/base"
	// baseStep is what each base is a multiple of. The room above the last known position covers those that only the lost etcd had.
	baseStep = 1 << 32
	// epochStep is how far a recovery raises leader epochs. Clients may have seen a few that the archive does not have.
	epochStep = 16
)

// readBase reads the base. The process must be registered, so that no recovery runs.
func (m *Meta) readBase(ctx context.Context) error {
	found, err := m.client.Get(ctx, baseKey)
	if err == nil && len(found.Kvs) > 0 {
		m.base, err = strconv.ParseInt(string(found.Kvs[0].Value), 10, 64)
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", baseKey, err)
	}
	return nil
}

// Restored is the content of a recovered etcd.
type Restored struct {
	Store    string            // the bucket, for messages
	Records  map[string][]byte // as they are stored. All secrets have the key that NewIdentity has returned
	Position int64             // the highest one that the bucket knows
	// Journals have an image that covers all their flushes.
	Journals map[string]layout.Committed
	Claims   map[string]Claim
}

// Records reads all records as they are stored.
func (t *Transfer) Records(ctx context.Context) (map[string][]byte, error) { return t.m.readAll(ctx) }

// NewIdentity gives the cluster in the records a new incarnation and new producer ids, as after a copy. It finds the key for secrets, or
// with ForgetSecrets creates one if it is lost. It returns a function that reports whether an encrypted value has this key.
func (t *Transfer) NewIdentity(records map[string][]byte) (opens func(sealed string) bool, err error) {
	old, err := decodeCluster(records[clusterKey.path()])
	if err != nil {
		return nil, err
	}
	t.m.cfg.NewIdentity = true
	next, err := t.m.decideCluster(old)
	if err != nil {
		return nil, err
	}
	records[clusterKey.path()], err = wrap(clusterVersion, next)
	return func(sealed string) bool { return strings.HasPrefix(sealed, sealVersion+":"+next.KeyID+":") }, err
}

// Restore replaces everything in an etcd. NewIdentity must come first. No broker starts before it has finished, and it can be
// repeated.
func (t *Transfer) Restore(ctx context.Context, r Restored) error {
	t.m.schema = newSchema(t.m.sealer)
	img, err := imageOfCopy(t.m.schema, r.Records)
	if err != nil {
		return err
	}
	all, err := t.m.restoredKeys(r, img)
	if err != nil {
		return err
	}
	self := all[clusterKey.path()]
	delete(all, clusterKey.path())
	if err := t.Begin(ctx, Migration{Cluster: img.Cluster.ID, Store: r.Store, Recovery: true}); err != nil {
		return err
	}
	if err := t.m.writeAll(ctx, all); err != nil {
		return err
	}
	if _, err := t.m.client.Txn(ctx).Then(clientv3.OpPut(clusterKey.path(), string(self)), clientv3.OpDelete(migrationKey)).Commit(); err != nil {
		return fmt.Errorf("end the recovery: %w", t.m.storeError(err))
	}
	return nil
}

// restoredKeys returns all keys of a recovered etcd with their values.
func (m *Meta) restoredKeys(r Restored, img *Image) (map[string][]byte, error) {
	all, highest := maps.Clone(r.Records), r.Position
	var errs []error
	put := func(key string, value []byte, err error) { all[key], errs = value, append(errs, err) }
	for id, states := range img.Partitions {
		states = states.clone()
		for n := range states.List {
			highest = max(highest, states.List[n].Life)
			if states.CopyOf.IsZero() {
				states.List[n].Epoch += epochStep
			}
			if e := &states.List[n]; m.embedded != nil {
				e.Leader, e.Life, e.Target, e.Handover = 0, 0, nil, nil
			}
		}
		value, err := m.encode(idKey(kindPartitions, id), states)
		put(idKey(kindPartitions, id).path(), value, err)
	}
	for stream, at := range r.Journals {
		highest = max(highest, int64(at.Life))
		value, err := json.Marshal(ledgerRecord{Life: at.Life, Image: at.Image, Covered: at.Covered})
		put(ledgerStream+stream, value, err)
	}
	for name, claim := range r.Claims {
		value, err := json.Marshal(claim)
		put(claimsPrefix+name, value, err)
	}
	all[levelKey] = []byte(strconv.Itoa(PreviousLevel)) // earlier releases would not know all of these keys
	if m.embedded != nil {
		return all, errors.Join(errs...)
	}
	all[baseKey] = strconv.AppendInt(nil, (highest/baseStep+2)*baseStep, 10)
	return all, errors.Join(errs...)
}

// Contents says what stored records describe.
type Contents struct {
	Cluster, Incarnation                            string
	Topics, Partitions, Links, Mirrors, ACLs, Users int
	// Leaders has the highest life of each broker that has partitions, by the name of its journal.
	Leaders map[string]layout.Life
}

// ContentsOf counts stored records. It needs no key.
func ContentsOf(records map[string][]byte) (Contents, error) {
	self, err := decodeCluster(records[clusterKey.path()])
	if err != nil {
		return Contents{}, err
	}
	c := Contents{Cluster: self.ID, Incarnation: self.Incarnation, Leaders: map[string]layout.Life{}}
	counters := map[string]*int{kindTopic: &c.Topics, kindLink: &c.Links, kindMirror: &c.Mirrors, kindACL: &c.ACLs}
	users := map[string]bool{}
	for path, value := range records {
		k, err := parseKey(path)
		if count := counters[k.kind]; count != nil {
			*count++
		}
		if _, user, _ := strings.Cut(k.id, "/"); k.kind == kindScram {
			users[user] = true
		}
		if k.kind == kindPartitions {
			err = c.addPartitions(value)
		}
		if err != nil {
			return c, fmt.Errorf("read %s: %w", path, err)
		}
	}
	c.Users = len(users)
	return c, nil
}

func (c *Contents) addPartitions(value []byte) error {
	var states Partitions
	body, err := unwrap(value, 1)
	if err = cmp.Or(err, unmarshal(body, &states)); err != nil || !states.CopyOf.IsZero() {
		return err
	}
	c.Partitions += len(states.List)
	for _, e := range states.List {
		if stream := strconv.Itoa(int(e.Leader)); e.Life != 0 {
			c.Leaders[stream] = max(c.Leaders[stream], layout.Life(e.Life))
		}
	}
	return nil
}
