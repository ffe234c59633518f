package meta

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/hawserio/hawser/kafka"
)

// Level is the feature level of this version: it supports all features up to this one. A broker that announces none has level 0.
const Level = 10

// Feature is something that brokers with a lower level must not meet, such as a new field of a record.
type Feature struct {
	Level int
	Name  string // in errors, after "does not support"
}

// SharedLinks is needed for cluster links on brokers that share a bucket.
var SharedLinks = Feature{1, "cluster links on several brokers"}

// Recovery is needed for an etcd that 'hawser recover' has written, and for a bucket whose key for secrets is locked.
var Recovery = Feature{2, "recovery from the bucket"}

// FastAcks is needed for notes in etcd. An older broker would ignore them when it takes over, and lose their records.
var FastAcks = Feature{2, "fast acknowledgements"}

// NewGroupKinds is needed for the records of share groups and streams groups. An older coordinator would skip them, and give their names to
// other groups.
var NewGroupKinds = Feature{3, "share groups and streams groups"}

// ErrTooOld means that the cluster uses features that this version does not have.
var ErrTooOld = errors.New("this version of hawser is too old for the cluster")

const (
	// levelKey has the highest level that the cluster has used, in decimal. It is not part of the image, where brokers of level 0 would
	// stop at an unknown key.
	levelKey = "/hawser/level"
	// requireTime bounds Require.
	requireTime = 10 * time.Second
)

// Require must succeed before a feature is used. It fails while a broker without the feature is registered. Otherwise, it raises the
// level of the cluster, so that no such broker starts again. Until then, an upgrade can be undone.
func (m *Meta) Require(ctx context.Context, f Feature) error {
	if m.registration == nil || m.cfg.Store == "" {
		return nil // no other broker uses this metadata
	}
	ctx, cancel := context.WithTimeout(ctx, requireTime)
	defer cancel()
	for range maxAttempts {
		if done, err := m.raiseLevel(ctx, f); done || err != nil {
			return err
		}
	}
	return fmt.Errorf("raise the feature level: %w", ErrConflict)
}

// raiseLevel makes one attempt. A broker registers before it reads the level, so either it sees the new level, or this sees the broker.
func (m *Meta) raiseLevel(ctx context.Context, f Feature) (done bool, err error) {
	now, err := m.listMembers(ctx)
	if err != nil {
		return false, err
	}
	for _, other := range now.list {
		if other.Level < f.Level {
			return false, kafka.Errorf(kafka.InvalidRequest, "Broker %d (version %s) does not support %s. Upgrade or stop it, then try again.",
				other.NodeID, cmp.Or(other.Version, "unknown"), f.Name)
		}
	}
	if level, err := m.readLevel(ctx); err != nil || level >= f.Level {
		return err == nil, err
	}
	answer, err := m.client.Txn(ctx).If(
		clientv3.Compare(clientv3.ModRevision(registrations), "<", now.revision+1).WithPrefix(),
		clientv3.Compare(clientv3.ModRevision(levelKey), "<", now.revision+1),
	).Then(clientv3.OpPut(levelKey, strconv.Itoa(f.Level))).Commit()
	if err != nil {
		return false, m.storeError(err)
	}
	if answer.Succeeded {
		m.log.Info("raised the feature level of the cluster. Older versions can no longer join it", "feature_level", f.Level, "for", f.Name)
	}
	return answer.Succeeded, nil
}

func (m *Meta) readLevel(ctx context.Context) (level int, err error) {
	found, err := m.client.Get(ctx, levelKey)
	if err == nil && len(found.Kvs) > 0 {
		level, err = strconv.Atoi(string(found.Kvs[0].Value))
	}
	if err != nil {
		return 0, fmt.Errorf("read the feature level: %w", err)
	}
	return level, nil
}

// checkLevel refuses a cluster that has used newer features. This broker must be registered.
func (m *Meta) checkLevel(ctx context.Context) error {
	level, err := m.readLevel(ctx)
	if err == nil && level > Level {
		return fmt.Errorf("%w: it has feature level %d, and the cluster uses level %d. Install the version that the other brokers run",
			ErrTooOld, Level, level)
	}
	return err
}
