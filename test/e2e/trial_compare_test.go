//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/rest/api"
)

// unsyncedConfig is set by Streams. A link does not sync it, but Kafka must have it again after a failback.
const unsyncedConfig = "segment.bytes"

// trialPlace is where a record is.
type trialPlace struct {
	topic     string
	partition int32
	offset    int64
}

func placeOf(r *kgo.Record) trialPlace { return trialPlace{r.Topic, r.Partition, r.Offset} }

func recordText(r *kgo.Record) string {
	return fmt.Sprintf("%q=%q at %d, headers %q", r.Key, r.Value, r.Timestamp.UnixMilli(), r.Headers)
}

func byPlace(records []*kgo.Record) map[trialPlace]string {
	texts := map[trialPlace]string{}
	for _, r := range records {
		texts[placeOf(r)] = recordText(r)
	}
	return texts
}

// read returns the committed records of some topics, and their log start offsets. It does not wait for open transactions.
func (r *trial) read(cluster *kgo.Client, topics ...string) (records []*kgo.Record, starts kadm.ListedOffsets, _ error) {
	ctx, cancel := context.WithTimeout(testContext(r.t), time.Minute)
	defer cancel()
	starts, startErr := kadm.NewClient(cluster).ListStartOffsets(ctx, topics...)
	ends, endErr := kadm.NewClient(cluster).ListCommittedOffsets(ctx, topics...)
	if err := cmp.Or(startErr, endErr, starts.Error(), ends.Error()); err != nil {
		return nil, nil, err
	}
	from, last := map[string]map[int32]kgo.Offset{}, map[trialPlace]int64{}
	starts.Each(func(start kadm.ListedOffset) {
		if end := ends[start.Topic][start.Partition].Offset; start.Offset < end {
			if from[start.Topic] == nil {
				from[start.Topic] = map[int32]kgo.Offset{}
			}
			from[start.Topic][start.Partition], last[trialPlace{start.Topic, start.Partition, 0}] = kgo.NewOffset().At(start.Offset), end-1
		}
	})
	reader := Client(r.t, strings.Join(cluster.OptValue(kgo.SeedBrokers).([]string), ","), kgo.ConsumePartitions(from),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.FetchMaxWait(200*time.Millisecond))
	defer reader.Close()
	for len(last) > 0 {
		fetches := reader.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, nil, fmt.Errorf("read up to %v: %w", last, err)
		}
		fetches.EachRecord(func(one *kgo.Record) {
			if !one.Attrs.IsControl() {
				records = append(records, one)
			}
			if partition := (trialPlace{one.Topic, one.Partition, 0}); one.Offset >= last[partition] {
				delete(last, partition)
			}
		})
	}
	return records, starts, nil
}

// clusterState is what Kafka's API shows of a cluster.
type clusterState struct {
	topics map[string]*topicState
	facts  map[string]string // group offsets, ACLs, quotas and users
	starts kadm.ListedOffsets
}

type topicState struct {
	partitions, replicas int
	configs              map[string]kadm.Config
	records              []*kgo.Record
}

func (t *topicState) layout() string {
	size := t.configs[unsyncedConfig]
	return fmt.Sprintf("%d replicas and %s=%s", t.replicas, unsyncedConfig, size.MaybeValue())
}

// describe reads a cluster. With data, it also reads records and group offsets, so the applications must have stopped.
func (r *trial) describe(cluster *kgo.Client, data bool) (s clusterState) {
	r.t.Helper()
	r.until("the cluster can be described", func() error {
		ctx, admin := testContext(r.t), kadm.NewClient(cluster)
		s = clusterState{topics: map[string]*topicState{}, facts: map[string]string{}}
		if err := errors.Join(s.addTopics(ctx, cluster), s.addAccess(ctx, admin)); err != nil || !data {
			return err
		}
		records, starts, err := r.read(cluster, slices.Collect(maps.Keys(s.topics))...)
		s.starts = starts
		for _, one := range records {
			s.topics[one.Topic].records = append(s.topics[one.Topic].records, one)
		}
		return errors.Join(err, s.addGroups(ctx, admin))
	})
	return s
}

func (s clusterState) addTopics(ctx context.Context, cluster *kgo.Client) error {
	found, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, cluster) // kadm would answer from a cache
	if err != nil {
		return err
	}
	for _, t := range found.Topics {
		if !t.IsInternal && len(t.Partitions) > 0 {
			s.topics[*t.Topic] = &topicState{partitions: len(t.Partitions), replicas: len(t.Partitions[0].Replicas), configs: map[string]kadm.Config{}}
		}
	}
	described, err := kadm.NewClient(cluster).DescribeTopicConfigs(ctx, slices.Collect(maps.Keys(s.topics))...)
	for _, t := range described {
		err = cmp.Or(err, t.Err)
		for _, c := range t.Configs {
			s.topics[t.Name].configs[c.Key] = c
		}
	}
	return err
}

func (s clusterState) addGroups(ctx context.Context, admin *kadm.Client) error {
	groups, err := admin.ListGroups(ctx)
	for group, fetched := range admin.FetchManyOffsets(ctx, groups.Groups()...) {
		err = cmp.Or(err, fetched.Err, fetched.Fetched.Error())
		fetched.Fetched.Each(func(o kadm.OffsetResponse) {
			s.facts[fmt.Sprintf("the offset of group %s in %s-%d", group, o.Topic, o.Partition)] = fmt.Sprint(o.At)
		})
	}
	return err
}

func (s clusterState) addAccess(ctx context.Context, admin *kadm.Client) error {
	acls, err := admin.DescribeACLs(ctx, kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Operations().Allow().AllowHosts().Deny().DenyHosts())
	for _, matched := range acls {
		err = cmp.Or(err, matched.Err)
		for _, one := range matched.Described {
			s.facts[fmt.Sprint("ACL ", one)] = "present"
		}
	}
	quotas, quotaErr := admin.DescribeClientQuotas(ctx, false, nil)
	for _, q := range quotas {
		for _, limit := range q.Values {
			s.facts[fmt.Sprintf("quota %s of %v", limit.Key, q.Entity)] = fmt.Sprint(limit.Value)
		}
	}
	users, userErr := admin.DescribeUserSCRAMs(ctx)
	for name, user := range users {
		for _, credential := range user.CredInfos {
			s.facts[fmt.Sprintf("user %s with %v", name, credential.Mechanism)] = "present"
		}
	}
	return errors.Join(err, quotaErr, userErr)
}

func keysOfBoth[V any](a, b map[string]V) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b)))))
}

// clusterDifference is what Kafka has beyond hawser, and all other differences.
type clusterDifference struct {
	topics  []string
	records map[string][]trialPlace
	others  []string
}

func compareClusters(hawser, kafka clusterState) clusterDifference {
	d := clusterDifference{records: map[string][]trialPlace{}}
	for _, name := range keysOfBoth(hawser.facts, kafka.facts) {
		d.expect(name, hawser.facts[name], kafka.facts[name])
	}
	for _, name := range keysOfBoth(hawser.topics, kafka.topics) {
		switch here, there := hawser.topics[name], kafka.topics[name]; {
		case here == nil:
			d.topics = append(d.topics, name)
		case there == nil:
			d.expect("topic "+name, "present", "")
		default:
			d.compareTopic(name, here, there, hawser.starts[name])
		}
	}
	return d
}

func (d *clusterDifference) expect(what, hawser, kafka string) {
	if hawser != kafka {
		d.others = append(d.others, fmt.Sprintf("%s is %s on hawser, and %s on Kafka", what, cmp.Or(hawser, "missing"), cmp.Or(kafka, "missing")))
	}
}

func (d *clusterDifference) compareTopic(name string, here, there *topicState, starts map[int32]kadm.ListedOffset) {
	d.expect("the number of partitions of "+name, fmt.Sprint(here.partitions), fmt.Sprint(there.partitions))
	for key, theirs := range there.configs {
		own := here.configs[key]
		if key != unsyncedConfig && (own.Source == kmsg.ConfigSourceDynamicTopicConfig || theirs.Source == kmsg.ConfigSourceDynamicTopicConfig) {
			d.expect(key+" of "+name, own.MaybeValue(), theirs.MaybeValue())
		}
	}
	if policy := there.configs["cleanup.policy"]; policy.MaybeValue() == "compact" {
		own, theirs := lastValues(here.records), lastValues(there.records)
		for _, key := range keysOfBoth(own, theirs) {
			d.expect(fmt.Sprintf("key %q of %s", key, name), own[key], theirs[key])
		}
	}
	// Streams deletes the records of this topic once it has processed them, and a deletion reaches the other cluster late or never.
	purged := strings.HasSuffix(name, "-repartition")
	own, theirs := byPlace(here.records), byPlace(there.records)
	for at, text := range own {
		if !purged || theirs[at] != "" {
			d.expect(fmt.Sprint("record ", at), text, theirs[at])
		}
	}
	for at := range theirs {
		if own[at] == "" && (!purged || at.offset >= starts[at.partition].Offset) {
			d.records[name] = append(d.records[name], at)
		}
	}
}

// sameOnBoth waits until hawser is a copy of Kafka.
func (r *trial) sameOnBoth(what string, data bool) {
	r.t.Helper()
	r.until(what, func() error {
		d := compareClusters(r.describe(r.hawser, data), r.describe(r.kafka, data))
		if len(d.topics)+len(d.records)+len(d.others) > 0 {
			return fmt.Errorf("only Kafka has the topics %v and the records %v. Other differences: %s", d.topics, d.records, brief.List(d.others, 20))
		}
		return nil
	})
}

// compareReturn expects on Kafka all that hawser had while it was live, and beyond that only what the operator was told.
func (r *trial) compareReturn(live, returned clusterState, report api.OutageReport) {
	d := compareClusters(live, returned)
	for name, now := range returned.topics {
		switch then := r.before.topics[name]; {
		case then == nil || name == "carts": // a new topic gets the defaults of Kafka, also if it has the name of an old one
		case now.replicas < then.replicas, now.layout() != then.layout() && !(r.rebuilt && strings.Contains(r.printed, "configs that were not synced are lost")):
			d.others = append(d.others, fmt.Sprintf("topic %s had %s on Kafka, and has %s", name, then.layout(), now.layout()))
		}
	}
	if len(d.others) > 0 {
		r.t.Errorf("the failback has left differences:\n%s", strings.Join(d.others[:min(len(d.others), 40)], "\n"))
	}
	for _, topic := range d.topics {
		if !strings.Contains(r.printed, "that you deleted on this cluster: "+topic+".") {
			r.t.Errorf("only Kafka has topic %s, and no command has said so", topic)
		}
	}
	named := map[string]int64{}
	for _, t := range report.Topics {
		named[t.Name] = *cmp.Or(t.Unmirrored, new(int64))
	}
	for topic, places := range d.records {
		most := named[topic]
		if policy := returned.topics[topic].configs["cleanup.policy"]; policy.MaybeValue() == "compact" {
			most *= 2 // a record can repair each
		}
		if int64(len(places)) > most {
			r.t.Errorf("only Kafka has %d records of %s, but the report says %d: %v", len(places), topic, named[topic], places)
		}
		for _, at := range places {
			r.apps.unmirrored[at] = true
		}
	}
	switch {
	case r.rebuilt && report.Failback.Unmirrored != nil:
		r.t.Errorf("the report counts %d unmirrored offsets, although Kafka has lost them with its disks", *report.Failback.Unmirrored)
	case !r.rebuilt && (len(d.records["orders"]) == 0 || len(d.records["invoices"]) == 0 || len(d.records["sums-sums"]) == 0):
		r.t.Errorf("Kafka has not kept its unmirrored records: %v", d.records)
	}
	for user := range r.passwords {
		r.apps.awaitLogin(r.kafkaLogins, user)
	}
}
