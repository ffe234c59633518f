package undo

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/topicplan"
)

const (
	// valuesMax limits the memory for the values of a topic, and batchBytes the size of a written batch, in bytes.
	valuesMax, batchBytes = 256 << 20, 64 << 10
	// offsetsMax limits the records that are read. It is a year of updates without a cleaner.
	offsetsMax = 10_000_000
	// vouchAgain is the time between looks for a voucher that a tool has removed.
	vouchAgain = time.Minute
)

// Journal writes the topic of an undo. It remembers the values there, and writes only those that change.
type Journal struct {
	Topic string

	id     kafka.TopicID
	end    kafka.Offset
	values map[string][]byte // nil until they are read
	// own says that hawser has written all values. Only then may it keep some, and vouch for them.
	own       bool
	voucher   aclplan.ACL
	vouchedAt time.Time
	patterns  []aclplan.ACL // that its lock relies on
	principal string        // that its lock lets in
}

func (j *Journal) load(ctx context.Context, target source.Target) (exists bool, _ error) {
	found, err := target.Describe(ctx, []string{j.Topic})
	if slices.Contains(found[j.Topic].Denied, string(source.Read)) {
		err = errDenied
	}
	if err != nil || !found[j.Topic].Exists {
		return false, err
	}
	j.id = found[j.Topic].ID
	remote, err := target.Partition(ctx, kafka.TopicPartition{Topic: j.Topic}, j.id, true)
	if err != nil {
		return false, err
	}
	defer remote.Close()
	bounds, err := remote.Bounds()
	if err != nil {
		return false, err
	}
	values, size, records := map[string][]byte{}, 0, 0
	all := source.CommittedRange(remote, bounds.Start, bounds.Stable)
	err = all.Batches(func(b batch.Batch) (bool, error) {
		if size > valuesMax || records > offsetsMax {
			return false, fmt.Errorf("topic '%s' is too large for an undo", j.Topic)
		}
		return true, all.Records(b, func(r batch.Record) {
			old, known := values[string(r.Key)]
			if !known {
				size += len(r.Key)
			}
			size += len(r.Value) - len(old)
			records++
			values[string(r.Key)] = slices.Clone(r.Value)
		})
	})
	if err != nil {
		return false, err
	}
	maps.DeleteFunc(values, func(_ string, value []byte) bool { return value == nil })
	j.values = values
	j.end = bounds.Stable
	return true, nil
}

// Open reads the topic, unless it has done so. It creates a missing one with as many replicas as another topic has. Unless
// principal is empty, it keeps the writers of all topics out: their records would void the voucher. patterns may do that already.
func (j *Journal) Open(ctx context.Context, target source.Target, like, principal string, patterns ...aclplan.ACL) error {
	patterns = aclplan.Covering(patterns, j.Topic)
	if j.values != nil && slices.Equal(patterns, j.patterns) && principal == j.principal {
		return nil
	}
	found, err := target.Describe(ctx, []string{j.Topic, Marker(j.Topic), like})
	if err != nil {
		return err
	}
	authority, err := ReadAuthority(ctx, target)
	switch {
	case err != nil:
		return err
	case authority.Releases(j.Topic, found[Marker(j.Topic)].Exists):
		return errors.New("the source is being released")
	case !found[j.Topic].Exists && found[j.Topic].Denied == nil:
		if err := create(ctx, target, j.Topic, found[like].Replicas); err != nil {
			return err
		}
	}
	if principal != "" {
		missing := missingLock(authority, j.Topic, principal, patterns)
		own := slices.DeleteFunc(denials(slices.Clone(authority.ACLs), j.Topic), func(a aclplan.ACL) bool { return !a.Shuts(principal) }) // the credentials have changed
		if err := cmp.Or(authority.Refusal, target.CreateACLs(ctx, missing), target.DeleteACLs(ctx, own)); err != nil {
			return err
		}
	}
	if exists, err := j.load(ctx, target); exists || err != nil {
		j.patterns, j.principal = patterns, principal
		j.own = authority.vouches(j.Topic, j.values)
		return err
	}
	return kafka.Errorf(kafka.LeaderNotAvailable, "topic '%s' is being created", j.Topic)
}

// missingLock returns the DENYs without which others can write to an undo. Where nothing can be locked, the operator has accepted that.
func missingLock(authority Authority, topic, principal string, patterns []aclplan.ACL) []aclplan.ACL {
	lock, _ := aclplan.Lock(authority.ACLs, topic, principal)
	return denials(aclplan.Beyond(patterns, lock, topic), topic)
}

// Pair returns what an administrator has written about a pair, or nil. The journal must be open.
func (j *Journal) Pair() *footprint.UndoPair {
	var link Link
	if !j.own || json.Unmarshal(j.values[KeyLink], &link) != nil {
		return nil
	}
	return link.Pair
}

func denials(list []aclplan.ACL, topic string) []aclplan.ACL {
	return slices.DeleteFunc(list, func(a aclplan.ACL) bool { return a.Resource != topic || !a.Shuts("") })
}

var topicConfigs = map[string]string{"cleanup.policy": "compact"}

// Try returns why the source would refuse an undo, or nil if it would not or does not tell. It changes nothing.
func Try(ctx context.Context, target source.Target) error {
	const name = topicplan.UndoPrefix + "0123456789abcdef"
	found, _ := target.Describe(ctx, []string{name})
	denied := slices.Concat(found[name].Denied, found[name].DeniedIfCreated)
	if slices.Contains(denied, string(source.Read)) || slices.Contains(denied, string(source.Write)) {
		return errDenied
	}
	failed, _ := target.TryTopics(ctx, map[string]configplan.NewTopic{name: {Partitions: 1, Replicas: -1, Configs: topicConfigs}})
	// The real one gets as many replicas as the topics of the link.
	if why := failed[name]; Refused(why) && kafka.CodeOf(why) != kafka.InvalidReplicationFactor {
		return why
	}
	return nil
}

var errDenied = kafka.Errorf(kafka.TopicAuthorizationFailed, "the credentials need CREATE, READ, WRITE and DELETE on the topics that begin with '%s'", topicplan.UndoPrefix)

// create creates a topic with fewer replicas if brokers are missing.
func create(ctx context.Context, target source.Target, name string, replicas int16) error {
	for replicas = cmp.Or(replicas, -1); ; replicas-- {
		err := target.CreateTopic(ctx, name, 1, replicas, topicConfigs)
		if replicas <= 1 || kafka.CodeOf(err) != kafka.InvalidReplicationFactor {
			return err
		}
	}
}

// Set writes records as JSON, and deletes the others whose keys begin with a prefix. The journal must be open. After an error, it may not be.
// The new voucher comes first and the old one goes last, so only a write that ends halfway leaves an undo without one.
func (j *Journal) Set(ctx context.Context, target source.Target, now time.Time, prefix string, want map[string]any) error {
	next := map[string][]byte{}
	for key, value := range j.values {
		if j.own && !strings.HasPrefix(key, prefix) {
			next[key] = value
		}
	}
	for key, one := range want {
		value, err := json.Marshal(one)
		if err != nil {
			return err
		}
		next[key] = value
	}
	entries := voucher(j.Topic, next)
	if entries[0] == j.voucher && now.Sub(j.vouchedAt) < vouchAgain {
		return j.write(ctx, target, now, next)
	}
	j.vouchedAt = time.Time{}
	authority, err := ReadAuthority(ctx, target)
	if err == nil && !authority.Open {
		err = state(ctx, target, entries)
	}
	if err == nil && j.Pair() != nil { // a standby gets the ACLs of writers after its undo, and a tool may remove the lock at any time
		err = target.CreateACLs(ctx, missingLock(authority, j.Topic, j.principal, j.patterns))
	}
	if Refused(err) { // a release can still print the values
		return cmp.Or(j.write(ctx, target, now, next), fmt.Errorf("create the ACL that vouches for topic '%s': %w", j.Topic, err))
	}
	if err == nil {
		err = j.write(ctx, target, now, next)
	}
	if err == nil {
		err = target.DeleteACLs(ctx, aclplan.WithoutACLs(authority.vouchers(j.Topic), entries))
	}
	if err == nil {
		j.voucher = entries[0]
		j.vouchedAt = now
	}
	return err
}

// write gives the topic exactly these values.
func (j *Journal) write(ctx context.Context, target source.Target, now time.Time, values map[string][]byte) error {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(j.values)), maps.Keys(values))
	slices.Sort(keys)
	var records []batch.Record
	for _, key := range slices.Compact(keys) {
		if value := values[key]; value == nil || !bytes.Equal(value, j.values[key]) {
			records = append(records, batch.Record{Offset: kafka.Offset(len(records)), Timestamp: now.UnixMilli(), Key: []byte(key), Value: value})
		}
	}
	if len(records) > 0 {
		if err := j.append(ctx, target, records); err != nil {
			j.values = nil
			return fmt.Errorf("write to topic '%s': %w", j.Topic, err)
		}
	}
	j.values = values
	j.own = true
	return nil
}

// append numbers its batches, so that a late one cannot bring back older values (rule F1).
func (j *Journal) append(ctx context.Context, target source.Target, records []batch.Record) error {
	whole, err := batch.Build(batch.Spec{Codec: batch.CodecGzip}, records)
	if err != nil {
		return err
	}
	batches, err := whole.Runs(0, batchBytes, valuesMax)
	if err != nil {
		return err
	}
	remote, err := target.Partition(ctx, kafka.TopicPartition{Topic: j.Topic}, j.id, false)
	if err != nil {
		return err
	}
	defer remote.Close()
	state, err := remote.Producer(pushplan.PushProducer)
	if err != nil {
		return err
	}
	if state.End != j.end {
		return errChanged
	}
	for _, b := range batches {
		b.Stamp(pushplan.PushProducer, state.Sequence)
		remote.Send(b)
		if _, err := remote.Landed(); err != nil && !errors.Is(err, source.ErrRestamped) { // LogAppendTime can be the default
			return err
		}
		j.end += kafka.Offset(b.Count())
		state.Sequence = batch.AddSequence(state.Sequence, b.Count())
	}
	return nil
}

var errChanged = kafka.Errorf(kafka.OffsetNotAvailable, "it has got other records meanwhile")

// Drop deletes the topic of an undo, its lock and its vouchers. If the cluster refuses to delete the topic, it deletes its values.
func Drop(ctx context.Context, target source.Target, topic string, now time.Time) error {
	authority, err := ReadAuthority(ctx, target)
	if err == nil {
		err = target.DeleteACLs(ctx, slices.Concat(authority.vouchers(topic), authority.switches(topic), denials(authority.ACLs, topic)))
	}
	if err != nil && !Refused(err) {
		return err
	}
	found, err := target.Describe(ctx, []string{topic})
	if err != nil || !found[topic].Exists {
		return err
	}
	if err := target.DeleteTopic(ctx, topic, found[topic].ID); !Refused(err) {
		return err
	}
	j := &Journal{Topic: topic}
	if exists, err := j.load(ctx, target); !exists {
		return err
	}
	return j.write(ctx, target, now, nil)
}

// Refused reports whether the same request would fail again.
func Refused(err error) bool {
	return err != nil && slices.Contains([]kafka.ErrorCode{kafka.TopicAuthorizationFailed, kafka.ClusterAuthorizationFailed, kafka.PolicyViolation,
		kafka.InvalidConfig, kafka.InvalidReplicationFactor, kafka.TopicDeletionDisabled, kafka.UnsupportedVersion}, kafka.CodeOf(err))
}
