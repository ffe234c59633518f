package meta

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
)

// A feature level says which formats a release can read. Only two of them matter, because a broker runs only beside brokers of its own release
// or of the previous one.
const (
	// Level is that of this release.
	Level = 11
	// PreviousLevel is that of the previous release. Each start brings the metadata to it, so its formats need no question.
	PreviousLevel   = 10
	previousRelease = "0.11"
)

// ErrTooOld means that the metadata has formats that this version does not know.
var ErrTooOld = errors.New("this version of hawser is too old for the cluster")

const (
	// levelKey has the highest level that the cluster has used, in decimal. Without it, the level is 0. It is not part of the image.
	levelKey = "/hawser/level"
	// raiseTime limits the time for raising the level.
	raiseTime = 10 * time.Second
)

// RequireUpgraded asks whether all brokers have this release. It must succeed before a format of Level is stored for the first time, and a
// command that needs the format is refused with its error. After it has succeeded, the previous release no longer starts.
func (m *Meta) RequireUpgraded(ctx context.Context) error {
	if m.memory != nil || m.isUpgraded.Load() {
		return nil
	}
	older, err := m.raiseLevel(ctx, Level)
	if older != nil {
		return kafka.Errorf(kafka.InvalidRequest, "Broker %d still runs version %s. Upgrade or stop it, and then try again.", older.NodeID, older.version())
	}
	if err == nil {
		m.isUpgraded.Store(true)
	}
	return err
}

func (m Member) version() string { return cmp.Or(m.Version, "unknown") }

// awaitOlderBrokers refuses the start while a broker runs that is older than the previous release. The registration of one that was just killed
// stays for some seconds, so this waits that long.
func (m *Meta) awaitOlderBrokers(ctx context.Context) error {
	waiting, cancel := context.WithTimeout(ctx, registrationTTL+renewalInterval)
	defer cancel()
	for {
		now, err := m.listMembers(ctx)
		if err != nil {
			return err
		}
		if older := now.below(PreviousLevel); older == nil || !backoff.Sleep(waiting, registrationRetry) {
			return cmp.Or(ctx.Err(), cannotJoin(older))
		}
	}
}

// cannotJoin is the error for a start beside a broker that is too old. It is nil without such a broker.
func cannotJoin(older *Member) error {
	if older == nil {
		return nil
	}
	return fmt.Errorf("broker %d runs version %s (feature level %d), and this version can only join brokers of level %d or higher. "+
		"Stop all brokers, and then start them with this version", older.NodeID, older.version(), older.Level, PreviousLevel)
}

// below returns a broker that does not support a level, or nil.
func (all *members) below(level int) *Member {
	if i := slices.IndexFunc(all.list, func(m Member) bool { return m.Level < level }); i >= 0 {
		return &all.list[i]
	}
	return nil
}

// raiseLevel stores a level, unless it returns a registered broker that does not support it. A broker registers before it reads the level, so
// either it sees the new level, or this sees the broker.
func (m *Meta) raiseLevel(ctx context.Context, level int) (older *Member, _ error) {
	ctx, cancel := context.WithTimeout(ctx, raiseTime)
	defer cancel()
	for range maxAttempts {
		now, err := m.listMembers(ctx)
		if err != nil {
			return nil, err
		}
		if stored, err := m.readLevel(ctx); err != nil || stored >= level {
			return nil, err
		}
		if older := now.below(level); older != nil {
			return older, nil
		}
		answer, err := m.client.Txn(ctx).If(
			clientv3.Compare(clientv3.ModRevision(registrations), "<", now.revision+1).WithPrefix(),
			clientv3.Compare(clientv3.ModRevision(levelKey), "<", now.revision+1),
		).Then(clientv3.OpPut(levelKey, strconv.Itoa(level))).Commit()
		if err != nil {
			return nil, m.storeError(err)
		}
		if answer.Succeeded {
			return nil, nil
		}
	}
	return nil, fmt.Errorf("raise the feature level: %w", ErrConflict)
}

// readLevel returns the stored level. It refuses one that this version does not support.
func (m *Meta) readLevel(ctx context.Context) (level int, err error) {
	found, err := m.client.Get(ctx, levelKey)
	if err == nil && len(found.Kvs) > 0 {
		level, err = strconv.Atoi(string(found.Kvs[0].Value))
	}
	switch {
	case err != nil:
		return 0, fmt.Errorf("read the feature level: %w", err)
	case level > Level:
		return 0, fmt.Errorf("%w: it has feature level %d, and the metadata has level %d. Install the newer version", ErrTooOld, Level, level)
	}
	return level, nil
}
