package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/gapplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/topicplan"
)

const (
	// WatchEvery is how often a running failback looks for the marker. A release waits twice as long before it changes anything else.
	WatchEvery = 2 * time.Second
	// settleMax limits the wait until all brokers show a release.
	settleMax = time.Minute
)

// Cluster is what a release uses of source.Cluster.
type Cluster interface {
	source.Target
	AlterQuotas(ctx context.Context, limits aclplan.Quotas) error
	Ends(ctx context.Context, list []kafka.TopicPartition) []source.End
	ListOffsets(ctx context.Context, list []kafka.TopicPartition, spec int64) []source.End
}

// Found is what a source has of undos.
type Found struct {
	Undos []Undo // that have something to undo
	// Released has the names of the links for which the cluster was a standby until a release or a switch. Live has their undos, and
	// those that claim the same without a voucher.
	Released []string
	Live     []Undo
	// Unread names the first topic that cannot be read although an ACL names it, and Doubt another one. Any application may have created that.
	Unread, Doubt error
}

// Find reads the undos among some topics, but at most strangersMax of those that no ACL names.
func Find(ctx context.Context, target source.Target, topics []source.Topic, strangersMax int) (found Found, _ error) {
	topics = slices.DeleteFunc(slices.Clone(topics), func(t source.Topic) bool { return !strings.HasPrefix(t.Name, topicplan.UndoPrefix) })
	if len(topics) == 0 {
		return found, nil
	}
	authority, err := ReadAuthority(ctx, target)
	if err != nil {
		return found, err
	}
	for _, t := range topics {
		named := authority.Names(t.Name)
		if !Is(t.Name) || !named && strangersMax == 0 {
			continue
		}
		failure := &found.Unread
		if !named {
			strangersMax--
			failure = &found.Doubt
		}
		if u, err := Read(ctx, target, t.Name); err != nil {
			*failure = cmp.Or(*failure, fmt.Errorf("read topic '%s': %w", t.Name, err))
		} else if len(u.Topics) > 0 {
			found.Undos = append(found.Undos, u)
		} else if u.Pair != nil {
			found.Live = append(found.Live, u)
			if u.Vouched {
				found.Released = append(found.Released, u.Name)
			}
		}
	}
	return found, nil
}

// Release is an undo, and what follows from it for the topics as they are now.
type Release struct {
	Undo
	Configs map[string]map[string]*string // a nil value removes the config
	Purged  map[string]pushplan.Target    // the topics that may end with fillers
	Gaps    gapplan.Gaps

	unread error // of the configs of a topic
}

// Empties reports whether the release removes the fillers of a Purged topic, with all records before them.
func (u Release) Empties(topic string) bool { return u.Vouched && !u.opened[topic] }

// Plan changes nothing.
func (u Undo) Plan(ctx context.Context, c Cluster) (Release, error) {
	r := Release{Undo: u, Configs: map[string]map[string]*string{}, Purged: map[string]pushplan.Target{}}
	if u.unlisted != nil {
		return r, u.unlisted
	}
	found, err := c.Describe(ctx, u.Where(func(t Topic) bool { return len(t.Changed)+len(t.Carried) > 0 || t.Purged || t.Gap != 0 }))
	for name, t := range u.Topics {
		now := found[name]
		if slices.Contains(now.Denied, string(source.DescribeConfigs)) {
			r.unread = fmt.Errorf("the credentials may not read the configs of topic '%s'", name)
			continue
		}
		if !now.Exists || now.ID != t.ID {
			continue
		}
		if final := t.Final(now); len(final) > 0 {
			r.Configs[name] = final
		}
		if t.Purged && !t.Fillers {
			r.Purged[name] = now
		}
	}
	r.planGaps(ctx, c, found)
	return r, err
}

// Begin stops a hawser that still runs. It returns the plan with all that this one has locked meanwhile.
func (u Undo) Begin(ctx context.Context, c Cluster) (Release, error) {
	if err := u.mark(ctx, c); err != nil {
		return Release{}, fmt.Errorf("nothing was unlocked, because the release cannot be stored: %w", err)
	}
	if !backoff.Sleep(ctx, 2*WatchEvery) {
		return Release{}, ctx.Err()
	}
	last, err := Read(ctx, c, u.Topic)
	if err != nil {
		return Release{}, err
	}
	if last.Vouched && len(last.Topics) > 0 {
		u = last
	}
	return u.Plan(ctx, c)
}

func (u Undo) mark(ctx context.Context, c Cluster) error {
	err := state(ctx, c, append(Marks(u.Topic), aclplan.Release{ID: newID(), Link: u.Name}.ACLs()...))
	// A failback without a lock needs no permission for ACLs, and the marker stops it.
	needless := kafka.CodeOf(err) == kafka.SecurityDisabled || Refused(err) && len(u.Locks) == 0
	if err != nil && !needless {
		return err
	}
	found, err := c.Describe(ctx, []string{u.Topic})
	if err != nil {
		return err
	}
	return create(ctx, c, Marker(u.Topic), found[u.Topic].Replicas)
}

// Finish makes a cluster live. Applications wait for that, so it unlocks the topics also if a config or a quota is refused. The undo then stays,
// and the release can be repeated. Of an undo that nothing vouches for, it only deletes the Locks (rule F18).
func (u Release) Finish(ctx context.Context, c Cluster) error {
	if !u.Vouched {
		u = Release{Undo: Undo{Topic: u.Topic, Locks: u.Locks}}
	}
	configs, incomplete := u.restoreTopics(ctx, c)
	if len(u.Quotas) > 0 {
		incomplete = errors.Join(incomplete, c.AlterQuotas(ctx, u.Quotas))
	}
	if err := u.unlock(ctx, c, configs); err != nil {
		return errors.Join(fmt.Errorf("unlock the topics: %w", err), incomplete)
	}
	if incomplete != nil {
		return fmt.Errorf("the topics are unlocked, but some changes have failed: %w", incomplete)
	}
	// The undo of a pair stays, and says with a higher count that this Kafka is live (rule B6). If that fails, the marks suffice.
	if u.Pair != nil && LeaveLive(ctx, c, u.Topic, Link{Name: u.Name, Pair: u.Pair.Released()}, nil, time.Now()) == nil {
		return nil
	}
	return Drop(ctx, c, u.Topic, time.Now())
}

// restoreTopics removes fillers, leaves the gaps, and sets the final configs. It returns those that were accepted.
func (u Release) restoreTopics(ctx context.Context, c Cluster) (map[string]map[string]*string, error) {
	configs := maps.Clone(u.Configs)
	purged := maps.Clone(u.Purged)
	maps.DeleteFunc(purged, func(name string, _ pushplan.Target) bool { return !u.Empties(name) })
	failure := cmp.Or(DeleteFillers(ctx, c, purged, nil), u.leaveGaps(ctx, c), u.unread)
	refused, err := c.Configure(ctx, configs)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(refused)) {
		failure = cmp.Or(failure, setSingly(ctx, c, name, configs[name], u.Topics[name]))
		delete(configs, name)
	}
	return configs, failure
}

func setSingly(ctx context.Context, c Cluster, name string, want map[string]*string, t Topic) error {
	policy := cmp.Or(t.Carried["cleanup.policy"], t.Changed["cleanup.policy"].Value)
	refusals := pushplan.SetSingly(want, policy, func(some map[string]*string) error {
		failed, err := c.Configure(ctx, map[string]map[string]*string{name: some})
		return cmp.Or(err, failed[name])
	})
	return errors.Join(slices.Collect(maps.Values(refusals))...)
}

// unlock first changes the ACLs of applications, so that no revoked one is in effect.
func (u Undo) unlock(ctx context.Context, c Cluster, configs map[string]map[string]*string) error {
	changes := slices.Clone(u.ACLs)
	for _, a := range u.Locks {
		changes = append(changes, aclplan.ACLChange{ACL: a, Remove: true})
	}
	want := map[aclplan.ACL]bool{}
	for len(changes) > 0 {
		list, apply := aclplan.NextACLs(changes), c.CreateACLs
		if changes[0].Remove {
			apply = c.DeleteACLs
		}
		if err := apply(ctx, list); err != nil {
			return err
		}
		maps.Copy(want, aclplan.ACLSet(list, !changes[0].Remove))
		changes = changes[len(list):]
	}
	ctx, cancel := context.WithTimeout(ctx, settleMax)
	defer cancel()
	for {
		settled, err := c.Settled(ctx, configs, want)
		if settled && err == nil {
			return nil
		}
		if !backoff.Sleep(ctx, 200*time.Millisecond) {
			return fmt.Errorf("not all brokers show the changes: %w", cmp.Or(err, ctx.Err()))
		}
	}
}

const fillerHeader = "hawser.filler"

// Filler is batch.Filler with a header in the last record. An application can write empty records too, and DeleteFillers must leave those.
func Filler(n int, ms int64) (batch.Batch, error) {
	return batch.Filled(0, []batch.Record{{Offset: kafka.Offset(n - 1), Timestamp: ms, Headers: []batch.Header{{Key: []byte(fillerHeader)}}}}, batch.CodecZstd)
}

// DeleteFillers moves the log start of partitions that end with fillers. Their writer was stopped before it could do that. A partition stays
// as it is if it has a limit, and ends after it.
func DeleteFillers(ctx context.Context, target source.Target, topics map[string]pushplan.Target, limits map[kafka.TopicPartition]kafka.Offset) error {
	var parts []kafka.TopicPartition
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		for p := range topics[name].Partitions {
			parts = append(parts, kafka.TopicPartition{Topic: name, Partition: p})
		}
	}
	errs := make([]error, len(parts))
	source.Waves{InOrder: true}.Run(ctx, len(parts), func(i int, open source.Open) {
		remote, err := open(target, parts[i], topics[parts[i].Topic].ID, false)
		if err == nil {
			limit, limited := limits[parts[i]]
			err = deleteFillers(remote, limit, limited)
		}
		if err != nil {
			errs[i] = fmt.Errorf("remove the fillers of partition %s: %w", parts[i], err)
		}
	})
	return cmp.Or(errs...)
}

func deleteFillers(remote source.Partition, limit kafka.Offset, limited bool) error {
	bounds, err := remote.Bounds()
	if err != nil || bounds.Start >= bounds.Stable || limited && bounds.Stable > limit {
		return err
	}
	filled := false
	last := source.CommittedRange(remote, bounds.Stable-1, bounds.Stable)
	err = last.Batches(func(b batch.Batch) (bool, error) {
		return false, last.Records(b, func(r batch.Record) {
			filled = b.ProducerID() == pushplan.PushProducer && r.Key == nil && r.Value == nil && len(r.Headers) == 1 && string(r.Headers[0].Key) == fillerHeader
		})
	})
	if err != nil || !filled {
		return err
	}
	return remote.DeleteBefore(bounds.Stable)
}
