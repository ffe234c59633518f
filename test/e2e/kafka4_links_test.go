//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/eventually"
)

// queue is a topic of numbered jobs in partition 0, with a share group of the same name, and its standby.
type queue struct {
	t            *testing.T
	name         string
	from         string // the address of the source
	h            *Hawser
	source, here *kgo.Client
	next         int
}

func newQueue(t *testing.T, name, from string) *queue { return newQueueAt(t, name, from, 0) }

func newQueueAt(t *testing.T, name, from string, starts ...int64) *queue {
	q := &queue{t: t, name: again(name), from: from, h: StartHawser(t, "--set", "share.coordinator.state.topic.num.partitions=3"), source: Client(t, from)}
	q.here = Client(t, q.h.Kafka)
	CreateTopic(t, q.source, q.name, 2, 1, nil)
	setShareStarts(t, q.source, q.name, q.name, starts...)
	return q
}

func (q *queue) link(flags string) {
	q.h.says(0, "link create east --source-bootstrap-server "+q.from+" --sync-groups "+q.name+"* --config consumer.offset.sync.ms=500 "+flags)
	q.h.says(0, "mirror create --link east --wait "+q.name)
}

func (q *queue) add(address string, n int) {
	var records []*kgo.Record
	for range n {
		records, q.next = append(records, &kgo.Record{Topic: q.name, Value: fmt.Append(nil, q.next)}), q.next+1
	}
	client := producerFor(q.t, address)
	defer client.Close()
	produce(q.t, client, records...)
}

// work adds a job, and returns the numbers of all that the group gets up to that one. It finishes them, except for those that fail.
func (q *queue) work(address string, failing ...int) (numbers []int) {
	q.t.Helper()
	q.add(address, 1)
	number := func(r *kgo.Record) int {
		n, _ := strconv.Atoi(string(r.Value))
		return n
	}
	eventually.Within(q.t, pushPatience, "the group gets its jobs", func() (bool, error) {
		ctx, cancel := context.WithTimeout(q.t.Context(), pushPatience)
		defer cancel()
		got, err := takeJobs(ctx, address, q.name, q.name, 0, func(r *kgo.Record) bool { return !slices.Contains(failing, number(r)) },
			func(got []*kgo.Record) bool { return len(got) > 0 && number(got[len(got)-1]) == q.next-1 })
		for _, r := range got {
			numbers = append(numbers, number(r))
		}
		return err == nil, err
	})
	return slices.Compact(slices.Sorted(slices.Values(numbers)))
}

// gets expects the group to get these jobs, and the one that it adds.
func (q *queue) gets(address string, want []int, failing ...int) {
	q.t.Helper()
	sameText(q.t, fmt.Sprint(append(want, q.next)), fmt.Sprint(q.work(address, failing...)))
}

// synced waits until a cluster has the start offset and the lag of another one.
func (q *queue) synced(from, to *kgo.Client) {
	q.t.Helper()
	eventually.Within(q.t, pushPatience, "the share group is synced", func() (bool, any) {
		want, has := shareStarts(q.t, from, q.name, q.name)[0]
		got := shareStarts(q.t, to, q.name, q.name)
		return has && got[0] == want && len(got) == 2, []any{want, got}
	})
}

func (q *queue) pause() {
	q.h.says(0, "link update east --config cluster.link.paused=true")
	q.h.WaitStatus("east", q.name, "LINK_PAUSED", pushPatience)
}

func (q *queue) failOver(flags string) {
	q.h.says(0, "mirror failover --wait "+q.name+" "+flags)
	q.h.says(0, "link update east --remove cluster.link.paused")
}

func TestShareGroups_ReturnWithEachMethod(t *testing.T) {
	t.Parallel()
	for method, unmirrored := range map[string][]int{"": {11, 13}, "--translate-offsets": {11, 13}, "--recreate": nil} {
		t.Run(method, func(t *testing.T) {
			t.Parallel()
			q := newQueue(t, "return"+strings.TrimPrefix(method, "-"), NewestKafka(t).Bootstrap())
			q.link("")
			q.add(q.from, 10)
			q.work(q.from, 3, 7, 8)
			q.synced(q.source, q.here)
			q.pause()
			q.add(q.from, 3)
			q.work(q.from, 3, 7, 8, 11, 13)
			q.failOver("--offset-gap 3000")
			q.add(q.h.Kafka, 2)
			q.gets(q.h.Kafka, []int{3, 7, 8, 15, 16}, 7, 16)

			q.h.says(0, "mirror failback --no-lock --force --dry-run "+q.name+" "+method, "start offsets of the share groups '"+q.name+"'")
			q.h.says(0, "mirror failback --no-lock --force --wait "+q.name+" "+method)
			q.synced(q.source, q.here)
			q.gets(q.from, slices.Concat([]int{7}, unmirrored, []int{16}))
			if _, has := shareStarts(t, q.source, q.name, q.name)[1]; !has {
				t.Error("the group would start at the end of partition 1")
			}
		})
	}
}

// The link and the failback have only the permissions that the docs name, and get them one after the other.
func TestShareGroups_PermissionsConfigsAndKinds(t *testing.T) {
	t.Parallel()
	k := NewestKafka(t)
	q := newQueue(t, "kinds", k.Bootstrap())
	h, app := q.h, q.name+"-app"
	scramUser(t, kadm.NewClient(q.source), q.name, "secret")
	grant := func(on *kadm.ACLBuilder, operations ...kadm.ACLOperation) {
		allowOn(t, q.source, on, q.name, operations...)
	}
	grant(kadm.NewACLs().Topics(q.name), kadm.OpRead, kadm.OpDescribeConfigs, kadm.OpWrite, kadm.OpAlterConfigs)
	grant(kadm.NewACLs().Groups(q.name, app), kadm.OpRead)
	configureGroup(t, q.source, q.name, "share.delivery.count.limit", "9")
	configureGroup(t, q.source, q.name, "share.isolation.level", "read_committed")
	configureGroup(t, q.source, q.name, "errors.deadletterqueue.topic.name", "dlq.jobs")
	q.add(q.from, 5)
	q.work(q.from, 2)
	stream := func(client *kgo.Client) {
		eventually.Within(t, pushPatience, "the streams group commits", func() (bool, error) {
			s, err := joinStreamsGroup(t.Context(), client, app, "member", q.name)
			if err == nil {
				err = errors.Join(s.commit(t.Context(), client, q.name, 0, int64(q.next)), s.beat(t.Context(), -1))
			}
			return err == nil, err
		})
	}
	stream(q.source)
	q.from = k.Logins()
	q.link("--allow-anonymous * --source-api-key " + q.name + " --source-api-secret secret --config security.protocol=SASL_PLAINTEXT,sasl.mechanism=SCRAM-SHA-512")
	q.from = k.Bootstrap()
	eventually.Within(t, pushPatience, "the standby has both groups", func() (bool, any) {
		at := shareStarts(t, q.here, q.name, q.name)
		return at[0] == sharePosition{2, 4} && len(at) == 2 && strings.EqualFold(groupKind(t, q.here, app), "streams"), at
	})
	h.says(1, "link check east --all", "SHARE_STATE_NOT_READ", "lacks DESCRIBE_CONFIGS on the groups")

	grant(kadm.NewACLs().Topics("__share_group_state"), kadm.OpRead)
	grant(kadm.NewACLs().Groups(q.name, app), kadm.OpDescribeConfigs)
	q.synced(q.source, q.here)
	sameConfigs := func(what string) {
		eventually.Within(t, pushPatience, what, func() (bool, any) {
			here, there := groupConfigsOf(t, q.here, q.name), groupConfigsOf(t, q.source, q.name)
			return maps.Equal(here, there), []any{here, there}
		})
	}
	sameConfigs("the configs are synced")
	if out := h.says(1, "link check east --all", "DEAD_LETTER_TOPIC"); strings.Contains(out, "SHARE_STATE") || strings.Contains(out, "GROUP_CONFIG") {
		t.Error("the check names what is fixed")
	}
	configureGroup(t, q.source, q.name, "errors.deadletterqueue.topic.name", "")
	sameConfigs("the removal is synced")

	h.says(0, "mirror failover --wait "+q.name)
	configureGroup(t, q.here, q.name, "share.delivery.count.limit", "7")
	configureGroup(t, q.here, q.name, "share.isolation.level", "")
	q.add(h.Kafka, 3)
	q.gets(h.Kafka, []int{2, 6, 7, 8}, 2, 7)
	stream(q.here)
	_, err := kadm.NewClient(q.source).DeleteGroups(t.Context(), app)
	fatal(t, err)
	failback := "mirror failback --no-lock " + q.name
	h.says(1, failback+" --dry-run", "ALTER_CONFIGS on group")
	grant(kadm.NewACLs().Groups(q.name), kadm.OpAlterConfigs)
	grant(kadm.NewACLs().Clusters(), kadm.OpAlter)
	beat := func(epoch int32) {
		eventually.Within(t, pushPatience, "the share group answers", func() (bool, any) {
			rs, err := (&kmsg.ShareGroupHeartbeatRequest{GroupID: q.name, MemberID: "AAAAAAAAAAAAAAAAAAAAAQ", MemberEpoch: epoch,
				SubscribedTopicNames: []string{q.name}}).RequestWith(t.Context(), q.source)
			return err == nil && rs.ErrorCode == 0, []any{rs, err}
		})
	}
	beat(0)
	h.waitSays(failback+" --dry-run", "Stop their consumers there")
	beat(-1)
	h.says(0, failback+" --dry-run", "Create the streams groups '"+app+"'", "share.delivery.count.limit=7, no share.isolation.level")
	h.says(0, failback+" --wait")
	sameConfigs("the configs have returned")
	sameText(t, "map[share.delivery.count.limit:7]", fmt.Sprint(groupConfigsOf(t, q.source, q.name)))
	q.gets(q.from, []int{2, 7})
	waitCommitted(t, q.source, app, q.name, 10)
	// A running member must be told to join again, and its topology must be the one that the group has.
	running := &streamsSession{broker: q.source.Broker(1), group: app, member: "member"}
	if err := running.beat(t.Context(), 5); !errors.Is(err, kerr.UnknownMemberID) {
		t.Errorf("a running member gets %v", err)
	}
	stream(q.source)
}

// The source, the standby and the target of a push are all hawser clusters.
func TestShareGroups_RehearsalRecoveryAndPush(t *testing.T) {
	t.Parallel()
	source, target := StartHawser(t), StartHawser(t)
	q := newQueue(t, "earlier", source.Kafka)
	q.link("--config recovery.window.ms=3600000,recovery.checkpoint.interval.ms=1000")
	q.add(q.from, 5)
	q.work(q.from, 1, 4)
	q.synced(q.source, q.here)
	q.add(q.from, 1) // a checkpoint with this job has the state too
	waitEnd(t, q.here, q.name, 7)
	asOf := q.h.checkpointed("east")
	q.add(q.from, 2)
	q.work(q.from, 7)
	q.synced(q.source, q.here)

	drill := q.h.rehearse()
	q.gets(drill.kafka, []int{7})
	drill.finish(q.h)
	q.h.says(0, "mirror failover --wait --as-of "+asOf+" "+q.name)
	q.add(q.h.Kafka, 4) // at offsets that the group had finished
	q.gets(q.h.Kafka, []int{1, 4, 6, 11, 12, 13, 14}, 4, 13)

	configureGroup(t, q.here, q.name, "share.delivery.count.limit", "9")
	q.h.says(0, "link create new --target-bootstrap-server "+target.Kafka+" --sync-groups * --config promote.quiet.ms=500")
	q.h.says(0, "push create --link new --no-lock --wait "+q.name)
	q.h.says(0, "push complete --link new --wait "+q.name)
	q.gets(target.Kafka, []int{4, 13})
	sameText(t, "9", groupConfigsOf(t, Client(t, target.Kafka), q.name)["share.delivery.count.limit"])
}

// A hawser does not take the state as from a broker. An unmirrored job far before the finished ones must not be skipped for that.
func TestShareGroups_RepeatJobsThatAreOutOfReach(t *testing.T) {
	t.Parallel()
	q := newQueue(t, "far", StartHawser(t).Kafka)
	q.link("")
	q.work(q.from)
	q.synced(q.source, q.here)
	q.pause()
	q.add(q.from, 1)
	q.failOver("--offset-gap 10000")
	q.add(q.h.Kafka, 2)
	q.gets(q.h.Kafka, []int{2, 3})
	q.h.says(0, "mirror failback --no-lock --force --dry-run "+q.name, "finished records again")
	q.h.says(0, "mirror failback --no-lock --force --wait "+q.name)
	if got := q.work(q.from); got[0] != 1 {
		t.Errorf("the group gets %v", got)
	}
}

// A member of the source must not get records before it has joined again. Other clients are not delayed.
func TestStreamsGroups_ARunningMemberJoinsBeforeItReads(t *testing.T) {
	t.Parallel()
	q := newQueue(t, "rejoin", StartHawser(t).Kafka)
	q.add(q.from, 1)
	q.link("")
	q.failOver("")
	_, _, epoch, err := leader(t.Context(), Client(t, q.h.Kafka), q.name, 0)
	fatal(t, err)
	for id, want := range map[string]error{"app-StreamThread-1-consumer": kerr.LeaderNotAvailable, "app-StreamThread-1-restore-consumer": nil, "app": nil} {
		client := Client(t, q.h.Kafka, kgo.ClientID(id))
		node, _, _, err := leader(t.Context(), client, q.name, 0)
		fatal(t, err)
		rq := kmsg.NewPtrOffsetForLeaderEpochRequest()
		rq.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: q.name, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: epoch}}}}
		rs, err := rq.RequestWith(t.Context(), client.Broker(int(node)))
		fatal(t, err)
		if got := kerr.ErrorForCode(rs.Topics[0].Partitions[0].ErrorCode); !errors.Is(got, want) {
			t.Errorf("%s gets %v, want %v", id, got, want)
		}
	}
}

// Kafka gets a finished range that is longer than its window. One session must get the jobs on both sides of it.
func TestShareGroups_ContinueBehindTheGapOnKafka(t *testing.T) {
	t.Parallel()
	q := newQueue(t, "behind", NewestKafka(t).Bootstrap())
	q.link("")
	q.work(q.from)
	q.synced(q.source, q.here)
	q.pause()
	q.add(q.from, 1)
	q.failOver("--offset-gap 3000")
	q.gets(q.h.Kafka, nil)
	q.add(q.h.Kafka, 2)
	q.h.says(0, "mirror failback --no-lock --force --wait "+q.name)
	q.gets(q.from, []int{1, 3, 4})
}

// The failover aborts an open transaction, so the group passes its job on hawser. Kafka then commits it. The group must get the job on whichever
// cluster it works next, also without offset sync.
func TestShareGroups_GetAJobThatOnlyTheSourceHasCommitted(t *testing.T) {
	t.Parallel()
	for _, method := range []string{"--translate-offsets", "--discard-writes"} {
		t.Run(method, func(t *testing.T) {
			t.Parallel()
			q := newQueue(t, "committed"+method[1:], NewestKafka(t).Bootstrap())
			configureGroup(t, q.source, q.name, "share.isolation.level", "read_committed")
			q.work(q.from)
			open := producerFor(t, q.from, kgo.TransactionalID(q.name), kgo.TransactionTimeout(2*pushPatience))
			transact(t, open, nil, &kgo.Record{Topic: q.name, Value: []byte("1")})
			q.next++
			q.link("")
			waitEnd(t, q.here, q.name, 2)
			eventually.Within(t, pushPatience, "the group is synced", func() (bool, any) {
				at := shareStarts(t, q.here, q.name, q.name)
				return len(at) == 2 && len(groupConfigsOf(t, q.here, q.name)) == 1, at
			})
			q.h.says(0, "link update east --config consumer.offset.sync.enable=false")
			q.h.says(0, "mirror failover --wait "+q.name)
			if got := q.work(q.h.Kafka); slices.Contains(got, 1) {
				t.Fatalf("the group gets the aborted job: %v", got)
			}
			fatal(t, open.EndTransaction(testContext(t), kgo.TryCommit))
			waitStable(t, q.source, q.name)
			q.h.says(0, "mirror failback --no-lock --force --wait "+q.name+" "+method)
			if got := q.work(q.from); !slices.Contains(got, 1) {
				t.Errorf("on Kafka, the group gets %v", got)
			}
			_, end := Ends(t, q.source, q.name, 0)
			waitEnd(t, q.here, q.name, end)
			q.h.says(0, "mirror failover --wait "+q.name)
			if got := q.work(q.h.Kafka); !slices.Contains(got, 1) {
				t.Errorf("after another failover, the group gets %v", got)
			}
		})
	}
}

// Kafka has no position for the first jobs, and the mirror topic begins after them. So the group has never had them on either cluster.
func TestShareGroups_GetJobsFromBeforeTheMirrorTopic(t *testing.T) {
	t.Parallel()
	for _, method := range []string{"", "--translate-offsets"} {
		t.Run(method, func(t *testing.T) {
			t.Parallel()
			q := newQueueAt(t, "late"+strings.TrimPrefix(method, "-"), NewestKafka(t).Bootstrap(), -1, 0)
			q.add(q.from, 3)
			q.link("--config mirror.start.offset.spec=latest")
			q.add(q.from, 1)
			waitEnd(t, q.here, q.name, 4)
			eventually.Within(t, pushPatience, "the group begins with the mirror topic", func() (bool, any) {
				at := shareStarts(t, q.here, q.name, q.name)
				return at[0].start == 3, at
			})
			q.failOver("")
			q.gets(q.h.Kafka, []int{3})
			q.h.says(0, "mirror failback --no-lock --force --wait "+q.name+" "+method, "have no position on some partitions")
			q.gets(q.from, []int{0, 1, 2})
		})
	}
}
