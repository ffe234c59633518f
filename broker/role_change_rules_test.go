package broker_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/roleplan"
	"github.com/hawserio/hawser/rest/api"
	rest "github.com/hawserio/hawser/rest/client"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// alter sets a config of the site's side of the link.
func (s *site) alter(name, value string) {
	s.t.Helper()
	s.must(s.rest.AlterLinkConfigs(within(s.t), "ab", []api.AlterConfig{{Name: name, Value: &value}}, rest.Do))
}

// unfinishedReversal starts a reversal that cannot finish: A is read-only with records that B lacks, because B's link is paused.
func unfinishedReversal(t *testing.T, verb string) (a, b *site) {
	t.Helper()
	a, b = twoSites(t)
	a.create("t", 2)
	a.must(a.put("t", 2, 5, "both"))
	b.mirror("t")
	b.ends("t", 2, 5)
	b.alter("cluster.link.paused", "true")
	b.status("t", "LINK_PAUSED")
	a.must(a.put("t", 2, 3, "late"))
	b.mustCommand(verb, "t")
	b.status("t", "PENDING_SYNCHRONIZE")
	a.status("t", "PENDING_MIRROR")
	a.refuses("t")
	return a, b
}

// refuses expects producers to be refused.
func (s *site) refuses(topic string) {
	s.t.Helper()
	if err := s.put(topic, 1, 1, "refused"); !errors.Is(err, kerr.InvalidRequest) {
		s.t.Errorf("%s: a producer hears %v, want a refusal", s.name, err)
	}
}

// transition waits until a state-transition error has the text.
func (s *site) transition(topic, text string) {
	s.t.Helper()
	eventually.Within(s.t, 20*time.Second, fmt.Sprintf("%s: %s has a state-transition error with %q", s.name, topic, text), func() (bool, []api.CodedError) {
		m, err := s.rest.Mirror(within(s.t), "ab", topic)
		s.must(err)
		if m.MirrorStateTransitionErrors == nil {
			return false, nil
		}
		return slices.ContainsFunc(*m.MirrorStateTransitionErrors, func(e api.CodedError) bool {
			return strings.Contains(e.ErrorMessage, text)
		}), *m.MirrorStateTransitionErrors
	})
}

// refused expects a command to fail with these words.
func (s *site) refused(verb, topic string, words ...string) {
	s.t.Helper()
	one := s.order(verb, rest.Do, topic)[0]
	if one.ErrorMessage == nil {
		s.t.Fatalf("%s: %s %s is not refused", s.name, verb, topic)
	}
	for _, w := range words {
		if !strings.Contains(*one.ErrorMessage, w) {
			s.t.Errorf("%s: %s %s is refused with %q, which lacks %q", s.name, verb, topic, *one.ErrorMessage, w)
		}
	}
}

// TestFailoverOfTheMirrorIsNoCompletion checks rule R1.
func TestFailoverOfTheMirrorIsNoCompletion(t *testing.T) {
	t.Parallel()
	a, b := unfinishedReversal(t, "reverse-and-start-mirror")
	b.mustCommand("failover", "t")
	b.status("t", "STOPPED")
	b.must(b.put("t", 2, 4, "only B"))
	a.transition("t", "was failed over")
	a.refuses("t")
	a.ends("t", 2, 8) // nothing of B's came
	a.mustCommand("failover", "t")
	a.status("t", "STOPPED")
	a.must(a.put("t", 2, 1, "only A"))
	// T4: A's frozen end is a stop point, above what both have; the lineage says where they part.
	a.mustCommand(a.confirmedRestore("t"), "t")
	a.status("t", "ACTIVE")
	a.ends("t", 2, 9)
	same(t, a, b, "t", 2)
}

// Rule R1: the mirror was failed over in the middle. The source stays frozen until it is failed over, or restored: then it is never written to.
func TestAnAbortedReversalEndsInARestore(t *testing.T) {
	t.Parallel()
	a, b := unfinishedReversal(t, "reverse-and-start-mirror")
	a.refused("truncate-and-restore", "t", "not STOPPED")
	b.mustCommand("failover", "t")
	b.status("t", "STOPPED")
	b.must(b.put("t", 2, 4, "only B"))
	a.transition("t", "Truncate and restore this topic")
	if dry := a.order("truncate-and-restore", rest.ValidateOnly, "t")[0]; dry.ErrorMessage != nil || dry.MessagesTruncated == nil || *dry.MessagesTruncated != 6 {
		t.Fatalf("the dry run says %+v", dry)
	}
	a.refuses("t")
	a.mustCommand("truncate-and-restore", "t")
	a.refuses("t")
	a.status("t", "ACTIVE")
	a.refuses("t")
	a.ends("t", 2, 9)
	same(t, a, b, "t", 2)
	if got := strings.Join(a.values(a.quarantined("t"), 1), " "); got != "5:late-0 6:late-1 7:late-2" {
		t.Errorf("the quarantine has %s", got)
	}
	b.alter("cluster.link.paused", "false")
	a.mustCommand("reverse-and-start-mirror", "t")
	a.status("t", "STOPPED")
	b.status("t", "ACTIVE")
	same(t, a, b, "t", 2)
}

// TestFailoverOfTheSourceEndsTheReversal checks rule R2.
func TestFailoverOfTheSourceEndsTheReversal(t *testing.T) {
	t.Parallel()
	a, b := unfinishedReversal(t, "reverse-and-start-mirror")
	a.mustCommand("failover", "t")
	a.status("t", "STOPPED")
	a.must(a.put("t", 2, 2, "goes on"))
	b.alter("cluster.link.paused", "false")
	b.status("t", "ACTIVE")
	b.ends("t", 2, 10)
	b.refuses("t")
	same(t, a, b, "t", 2)
	if m := b.status("t", "ACTIVE"); m.MirrorTopicError == "NO_ERROR" {
		t.Error("the mirror does not say why its reversal ended")
	}
	b.mustCommand("reverse-and-start-mirror", "t")
	b.status("t", "STOPPED")
	a.status("t", "ACTIVE")
}

// Rule R4: while the source waits for an open transaction, its mirror asks again and again to freeze it. A failover ends that for good, also
// for a mirror that hears of it only after a restart of either side.
func TestFailoverEndsAReversalThatWaitsForATransaction(t *testing.T) {
	t.Parallel()
	grace := "600000"
	a, b := twoSites(t, api.ConfigData{Name: "reverse.transaction.grace.ms", Value: &grace})
	a.create("t", 1)
	b.mirror("t")
	failover := func() {
		a.mustCommand("failover", "t")
		a.status("t", "STOPPED")
	}
	for round, end := range []func(){failover, func() { b.again(failover, func() { a.again() }) }} {
		open := client(t, a.b, kgo.TransactionalID(fmt.Sprint("open", round)), kgo.TransactionTimeout(10*time.Minute),
			kgo.RecordPartitioner(kgo.ManualPartitioner()))
		a.must(open.BeginTransaction())
		a.must(open.ProduceSync(within(t), &kgo.Record{Topic: "t", Value: []byte("open")}).FirstErr())
		b.mustCommand("reverse-and-start-mirror", "t")
		a.status("t", "PENDING_MIRROR")
		end()
		if m := b.status("t", "ACTIVE"); !strings.Contains(m.MirrorTopicErrorMessage, "was failed over, which ended this reversal") {
			t.Errorf("the mirror says %q", m.MirrorTopicErrorMessage)
		}
		a.status("t", "STOPPED")
		a.must(a.put("t", 1, 1, "writable"))
		a.must(open.EndTransaction(within(t), kgo.TryCommit))
	}
	level(t, a, b, "t")
	same(t, a, b, "t", 1)
	b.mustCommand("reverse-and-start-mirror", "t")
	b.status("t", "STOPPED")
	a.status("t", "ACTIVE")
	committed := client(t, b.b, kgo.ConsumeTopics("t"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	var values []string
	for len(values) < 4 {
		fs := committed.PollFetches(within(t))
		b.must(fs.Err())
		fs.EachRecord(func(r *kgo.Record) { values = append(values, string(r.Value)) })
	}
	if got := strings.Join(values, " "); got != "open writable-0 open writable-0" {
		t.Errorf("committed are %s", got)
	}
}

// TestPauseHoldsAReversalAndSaysSo checks rule R4.
func TestPauseHoldsAReversalAndSaysSo(t *testing.T) {
	t.Parallel()
	a, b := unfinishedReversal(t, "reverse-and-pause-mirror")
	b.mustCommand("pause", "t")
	b.alter("cluster.link.paused", "false")
	b.transition("t", "paused")
	a.transition("t", "has been read-only for")
	b.ends("t", 2, 5)
	b.mustCommand("resume", "t")
	b.status("t", "STOPPED")
	b.must(b.put("t", 2, 2, "after"))
	a.status("t", "PAUSED")
	a.ends("t", 2, 8)
	a.mustCommand("resume", "t")
	a.ends("t", 2, 10)
	same(t, a, b, "t", 2)
}

// TestAMirrorThatWasDeletedLeavesTheSourceToItsOperator checks rule R4.
func TestAMirrorThatWasDeletedLeavesTheSourceToItsOperator(t *testing.T) {
	t.Parallel()
	a, b := unfinishedReversal(t, "reverse-and-start-mirror")
	if _, err := kadm.NewClient(b.kgo).DeleteTopics(within(t), "t"); err != nil {
		t.Fatal(err)
	}
	a.transition("t", "does not know the reversal")
	a.refuses("t")
	a.mustCommand("failover", "t")
	a.status("t", "STOPPED")
	a.must(a.put("t", 2, 1, "on"))
	a.ends("t", 2, 9)
}

// TestTheFrozenSourceStaysAsItIs checks rule R7.
func TestTheFrozenSourceStaysAsItIs(t *testing.T) {
	t.Parallel()
	a, b := unfinishedReversal(t, "reverse-and-start-mirror")
	if have := a.values("t", 0); len(have) != 8 {
		t.Errorf("of a frozen topic %v can be read, want 8 records", have)
	}
	admin := kadm.NewClient(a.kgo)
	grown, err := admin.CreatePartitions(within(t), 1, "t")
	if err == nil {
		err = grown.Error()
	}
	if !errors.Is(err, kerr.InvalidRequest) {
		t.Errorf("partitions are added to a frozen topic: %v", err)
	}
	trim := kadm.Offsets{}
	trim.AddOffset("t", 0, 2, -1)
	cut, err := admin.DeleteRecords(within(t), trim)
	if err == nil {
		err = cut.Error()
	}
	if !errors.Is(err, kerr.InvalidRequest) {
		t.Errorf("records of a frozen topic are deleted: %v", err)
	}
	a.refused("reverse-and-start-mirror", "t")
	a.refused("truncate-and-restore", "t")
	a.refused("pause", "t")
	b.refused("truncate-and-restore", "t")
	b.alter("cluster.link.paused", "false")
	b.status("t", "STOPPED")
	a.status("t", "ACTIVE")
}

// TestAMirrorOfAMirrorIsNotReversed checks rule R7.
func TestAMirrorOfAMirrorIsNotReversed(t *testing.T) {
	t.Parallel()
	a, b := twoSites(t)
	a.create("t", 1)
	b.mirror("t")
	// A mirrors B's mirror under another name, and is asked to reverse with it.
	set := func(name, value string) api.ConfigData { return api.ConfigData{Name: name, Value: &value} }
	if _, err := a.rest.CreateLink(within(t), rest.NewLink{Name: "chain", Body: api.CreateLinkRequest{RemoteClusterID: b.b.ClusterID(), Configs: []api.ConfigData{
		set("bootstrap.servers", b.b.KafkaAddress()), set("link.mode", "BIDIRECTIONAL"), set("cluster.link.prefix", "x_"),
	}}}); err != nil {
		t.Fatal(err)
	}
	_, err := a.rest.CreateMirror(within(t), "chain", api.CreateMirrorRequest{SourceTopicName: "t", MirrorTopicName: "x_t", Configs: []api.ConfigData{}})
	if err != nil {
		return // a mirror topic that would close a loop is refused
	}
	done, err := a.rest.AlterMirrors(within(t), "chain", rest.MirrorCommand{Verb: "reverse-and-start-mirror"}, api.AlterMirrorsRequest{MirrorTopicNames: []string{"x_t"}}, rest.Do)
	a.must(err)
	if done[0].ErrorMessage == nil {
		t.Error("a mirror of a mirror was reversed")
	}
}

// Rules R5 and R6: a transaction that is open when the reversal begins is waited for, then aborted. A transactional producer's
// records are committed on both sides or on none.
func TestOpenTransactionsAreWaitedForThenAborted(t *testing.T) {
	t.Parallel()
	grace := "600000"
	a, b := twoSites(t, api.ConfigData{Name: "reverse.transaction.grace.ms", Value: &grace})
	a.create("t", 1)
	b.mirror("t")
	begin := func(id string) *kgo.Client {
		c := client(t, a.b, kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		a.must(c.BeginTransaction())
		a.must(c.ProduceSync(within(t), &kgo.Record{Topic: "t", Value: []byte(id)}).FirstErr())
		return c
	}
	ends, hangs := begin("ends"), begin("hangs")
	dry := b.order("reverse-and-start-mirror", rest.ValidateOnly, "t")[0]
	if len(dry.OpenTransactions) != 2 {
		t.Errorf("the dry run shows %+v, want two open transactions", dry.OpenTransactions)
	}
	b.mustCommand("reverse-and-start-mirror", "t")
	a.status("t", "PENDING_MIRROR")
	a.refuses("t")
	a.must(ends.EndTransaction(within(t), kgo.TryCommit))
	if m := b.status("t", "PENDING_SYNCHRONIZE"); m.MirrorStatus == "" {
		t.Error("no status")
	}
	a.alter("reverse.transaction.grace.ms", "600")
	b.status("t", "STOPPED")
	a.status("t", "ACTIVE")
	bounded, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	if err := hangs.EndTransaction(bounded, kgo.TryCommit); err == nil {
		t.Error("a transaction that was aborted for the reversal was committed")
	}
	for _, s := range []*site{a, b} {
		c := client(t, s.b, kgo.ConsumeTopics("t"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
		var values []string
		for len(values) == 0 {
			fs := c.PollFetches(within(t))
			s.must(fs.Err())
			fs.EachRecord(func(r *kgo.Record) { values = append(values, string(r.Value)) })
		}
		if fmt.Sprint(values) != "[ends]" {
			t.Errorf("%s: committed are %v, want only the transaction that ended in time", s.name, values)
		}
	}
}

// level waits until both sites end alike.
// A verb's dry run answers as the verb does, and changes nothing.
func TestForcedDeletionEndsAnUnfinishedReversal(t *testing.T) {
	t.Parallel()
	a, b := unfinishedReversal(t, "reverse-and-start-mirror")
	for _, s := range []*site{a, b} {
		err := s.rest.DeleteLink(within(t), "ab", rest.DeleteOptions{})
		if err == nil || !strings.Contains(err.Error(), "t") {
			t.Errorf("%s: a link with a topic in a reversal is deleted: %v", s.name, err)
		}
	}
	a.must(a.rest.DeleteLink(within(t), "ab", rest.DeleteOptions{Force: true}))
	a.must(a.put("t", 2, 1, "free"))
	b.must(b.rest.DeleteLink(within(t), "ab", rest.DeleteOptions{Force: true}))
	b.must(b.put("t", 2, 1, "free"))
}

func TestReverseUnderAPrefix(t *testing.T) {
	t.Parallel()
	a, b := newSite(t, "A"), newSite(t, "B")
	id := a.link(b, "", nil)
	prefix := "usa_"
	b.link(a, id, []api.ConfigData{{Name: "cluster.link.prefix", Value: &prefix}})
	a.create("t", 1)
	a.must(a.put("t", 1, 2, "first"))
	if _, err := b.rest.CreateMirror(within(t), "ab", api.CreateMirrorRequest{SourceTopicName: "t", MirrorTopicName: "usa_t", Configs: []api.ConfigData{}}); err != nil {
		t.Fatal(err)
	}
	b.ends("usa_t", 1, 2)
	b.mustCommand("reverse-and-start-mirror", "usa_t")
	b.status("usa_t", "STOPPED")
	b.must(b.put("usa_t", 1, 3, "second"))
	a.status("t", "ACTIVE")
	a.ends("t", 1, 5)
	// A topic whose mirror has a prefix can be restored too.
	a.mustCommand("failover", "t")
	a.status("t", "STOPPED")
	a.must(a.put("t", 1, 1, "cut off"))
	b.must(b.put("usa_t", 1, 1, "kept"))
	a.mustCommand(a.confirmedRestore("t"), "t")
	a.status("t", "ACTIVE")
	a.ends("t", 1, 6)
	if have, want := strings.Join(a.values("t", 0), " "), strings.Join(b.values("usa_t", 0), " "); have != want {
		t.Errorf("A has %s, B has %s", have, want)
	}
}

// Any AdminClient reverses and restores, by an incremental change of hawser.mirror.order.
// Rule T5: what cannot be compared is copied again from the other side's start, and all that was here is kept in quarantine.
// Rule T1: a hold to a restore that is over, though that was never said, does not bind for ever.
// Rule R8: what groups committed on the source before it was handed over is there after the reversal.
func TestAReversalSyncsGroupOffsets(t *testing.T) {
	t.Parallel()
	set := func(name, value string) api.ConfigData { return api.ConfigData{Name: name, Value: &value} }
	a, b := newSite(t, "A"), newSite(t, "B")
	id := a.link(b, "", nil)
	b.link(a, id, []api.ConfigData{set("consumer.offset.sync.enable", "true"), set("consumer.offset.group.filters", `{"groupFilters":[{"name":"g","patternType":"LITERAL","filterType":"INCLUDE"}]}`)})
	a.create("t", 1)
	a.must(a.put("t", 1, 9, "x"))
	b.mirror("t")
	b.ends("t", 1, 9)
	commitAt(t, a, "g", 4)
	b.mustCommand("reverse-and-start-mirror", "t")
	b.status("t", "STOPPED")
	if at := committedAt(t, b, "g"); at != 4 {
		t.Errorf("the group is at %d on the new source, want 4", at)
	}
	a.status("t", "ACTIVE")
}

// again stops the site's broker, changes its directory, and starts it on the same port.
func (s *site) again(meanwhile ...func()) {
	s.t.Helper()
	s.kgo.Close()
	if s.all != nil {
		s.b = s.all.restart(meanwhile...)
		s.connect()
		return
	}
	address := s.b.KafkaAddress()
	stop(s.t, s.b)
	for _, do := range meanwhile {
		do()
	}
	b, err := broker.Start(s.t.Context(), broker.Config{Dir: s.dir, Kafka: address, HTTP: "127.0.0.1:0", NodeID: 1})
	if err != nil {
		s.t.Fatal(err)
	}
	s.b = b
	s.t.Cleanup(func() { stop(s.t, b) })
	s.connect()
}

func TestAReversalGoesOnAfterARestartOfBothSides(t *testing.T) {
	t.Parallel()
	a, b := unfinishedReversal(t, "reverse-and-start-mirror")
	a.again()
	a.status("t", "PENDING_MIRROR")
	a.refuses("t")
	b.again()
	b.status("t", "PENDING_SYNCHRONIZE")
	b.refuses("t")
	b.alter("cluster.link.paused", "false")
	b.status("t", "STOPPED")
	a.status("t", "ACTIVE")
	b.must(b.put("t", 2, 1, "after"))
	a.ends("t", 2, 9)
	same(t, a, b, "t", 2)
}

// A failover ends a blocked restore, even after the truncation, and the quarantine topic stays. A freeze for a finished or unknown
// reversal changes nothing (rule R4).
func TestALateFreezeIsNotObeyed(t *testing.T) {
	t.Parallel()
	a, b := unfinishedReversal(t, "reverse-and-start-mirror")
	b.mustCommand("failover", "t")
	b.status("t", "STOPPED")
	a.mustCommand("failover", "t")
	a.status("t", "STOPPED")
	a.must(a.put("t", 2, 1, "writable"))
	call, mirror := a.wire(b)
	for _, roleChange := range []string{roleplan.RoleChangeID(mirror, 1), roleplan.RoleChangeID(mirror, 2), roleplan.RoleChangeID(kafka.NewTopicID(), 1), "nonsense"} {
		err := call(protocol.Freeze, func(topic kafka.TopicID) []byte {
			return protocol.FreezeRequest{RoleChange: roleChange, Topic: topic, Mirror: mirror, MirrorName: "t"}.Encode()
		})
		if kafka.CodeOf(err) != kafka.InvalidRequest {
			t.Errorf("the freeze of %s is answered with %v", roleChange, err)
		}
	}
	a.must(a.put("t", 2, 1, "still writable"))
}

// wire asks this site about its topic t as the other one would; mirror is the id of the other one's topic.
func (s *site) wire(from *site) (call func(key protocol.Key, body func(topic kafka.TopicID) []byte) error, mirror kafka.TopicID) {
	s.t.Helper()
	topic := s.b.Metadata().Image().TopicIDs["t"]
	info, err := s.rest.Link(within(s.t), "ab")
	s.must(err)
	id, err := kafka.ParseTopicID(info.ClusterLinkID)
	s.must(err)
	c, err := source.Dial(source.Config{Bootstrap: []string{s.b.KafkaAddress()}, ClientID: "test", RequestTimeout: 10 * time.Second, DialTimeout: 5 * time.Second, MaxReadBytes: 100 << 20, MetadataAge: time.Second})
	s.must(err)
	s.t.Cleanup(c.Close)
	rq := protocol.Request{Link: id, Caller: from.b.ClusterID(), Callee: s.b.ClusterID()}
	return func(key protocol.Key, body func(kafka.TopicID) []byte) error {
		asked := rq
		asked.Ask = protocol.Ask{Key: key, Topics: []string{"t"}, Body: body(topic)}
		_, err := c.Call(within(s.t), &asked)
		return err
	}, from.b.Metadata().Image().TopicIDs["t"]
}

// handedOver is a reversal whose source has handed over, and whose mirror has not heard of it.
func handedOver(t *testing.T) (a, b *site) {
	t.Helper()
	a, b = unfinishedReversal(t, "reverse-and-start-mirror")
	call, mirror := a.wire(b)
	hand := func(end kafka.Offset) error {
		return call(protocol.HandOver, func(topic kafka.TopicID) []byte {
			return protocol.HandOverRequest{RoleChange: roleplan.RoleChangeID(mirror, 1), Topic: topic, Ends: []kafka.Offset{end, 8}}.Encode()
		})
	}
	// A refused producer shows only that one partition is frozen.
	eventually.True(t, "all partitions are frozen", func() bool { return kafka.CodeOf(hand(7)) != kafka.ReassignmentInProgress })
	if err := hand(7); kafka.CodeOf(err) != kafka.InvalidRequest {
		t.Errorf("R1: handed over at other ends than were frozen: %v", err)
	}
	a.must(hand(8))
	a.must(hand(8)) // a message may come twice
	a.status("t", "PENDING_MIRROR")
	a.refuses("t")
	return a, b
}

// Rule R2: failover of a source that was handed over asks the mirror first, which ends the reversal if it still can.
func TestFailoverAfterTheHandOverAsksTheMirror(t *testing.T) {
	t.Parallel()
	a, b := handedOver(t)
	a.mustCommand("failover", "t")
	eventually.True(t, "the source accepts records again", func() bool { return a.put("t", 2, 1, "again") == nil })
	b.refuses("t")
	b.alter("cluster.link.paused", "false")
	b.status("t", "ACTIVE")
	level(t, a, b, "t")
	same(t, a, b, "t", 2)
}

// TestFailoverAfterTheHandOverNeedsForceWithoutTheMirror checks rule R2.
func TestFailoverAfterTheHandOverNeedsForceWithoutTheMirror(t *testing.T) {
	t.Parallel()
	a, b := handedOver(t)
	stop(t, b.b)
	a.refused("failover?release_from_restore=true", "t", "handed over", "--allow-two-writers")
	a.refuses("t")
	a.mustCommand("failover?allow_two_writers=true", "t")
	a.status("t", "STOPPED")
	a.must(a.put("t", 2, 1, "alone"))
}

// A second mirror of the source continues through the reversal, and gets the records of the new source through the old one.
func TestASecondMirrorContinuesDuringAReversal(t *testing.T) {
	t.Parallel()
	a, b := twoSites(t)
	c := newSite(t, "C")
	c.follow(a)
	a.create("t", 2)
	a.must(a.put("t", 2, 3, "first"))
	b.mirror("t")
	c.mirror("t")
	b.ends("t", 2, 3)
	c.ends("t", 2, 3)
	b.mustCommand("reverse-and-start-mirror", "t")
	b.status("t", "STOPPED")
	b.must(b.put("t", 2, 4, "second"))
	a.status("t", "ACTIVE")
	c.ends("t", 2, 7)
	same(t, b, c, "t", 2)
	// The new source's tail is lost: it is failed over from, and restored; what follows the middle is cut with it.
	a.mustCommand("failover", "t")
	a.status("t", "STOPPED")
	a.must(a.put("t", 2, 2, "lost"))
	c.ends("t", 2, 9)
	b.must(b.put("t", 2, 1, "kept"))
	a.mustCommand(a.confirmedRestore("t"), "t")
	a.status("t", "ACTIVE")
	a.ends("t", 2, 8)
	c.ends("t", 2, 8)
	same(t, b, c, "t", 2)
}

// linkBoth links two more sites by a bidirectional link of that name.
func linkBoth(name string, a, b *site) {
	a.t.Helper()
	id := ""
	for _, side := range [][2]*site{{a, b}, {b, a}} {
		set := func(name, value string) api.ConfigData { return api.ConfigData{Name: name, Value: &value} }
		made, err := side[0].rest.CreateLink(within(a.t), rest.NewLink{Name: name, Body: api.CreateLinkRequest{RemoteClusterID: side[1].b.ClusterID(), ClusterLinkID: id, Configs: []api.ConfigData{
			set("bootstrap.servers", side[1].b.KafkaAddress()), set("link.mode", "BIDIRECTIONAL"), set("metadata.max.age.ms", "1000"),
		}}})
		side[0].must(err)
		id = made.ClusterLinkID
	}
}

// Rule R1: the mirror completed the reversal and got into another one, with a third cluster, before its old source has heard so. It still says
// so, and the old source follows it.
func TestACompletedReversalIsNotConfusedWithTheNext(t *testing.T) {
	t.Parallel()
	a, b := unfinishedReversal(t, "reverse-and-start-mirror")
	c := newSite(t, "C")
	linkBoth("bc", b, c)
	nowhere, there := "127.0.0.1:1", b.b.KafkaAddress()
	a.alter("bootstrap.servers", nowhere) // A cannot ask any more; it still answers
	b.alter("cluster.link.paused", "false")
	b.status("t", "STOPPED")
	b.must(b.put("t", 2, 2, "second"))
	if _, err := c.rest.CreateMirror(within(t), "bc", api.CreateMirrorRequest{SourceTopicName: "t", Configs: []api.ConfigData{}}); err != nil {
		t.Fatal(err)
	}
	c.ends("t", 2, 10)
	done, err := c.rest.AlterMirrors(within(t), "bc", rest.MirrorCommand{Verb: "reverse-and-start-mirror"}, api.AlterMirrorsRequest{MirrorTopicNames: []string{"t"}}, rest.Do)
	c.must(err)
	if done[0].ErrorMessage != nil {
		t.Fatal(*done[0].ErrorMessage)
	}
	eventually.True(t, "C accepts records", func() bool { return c.put("t", 2, 1, "third") == nil })
	a.status("t", "PENDING_MIRROR")
	a.refuses("t")
	a.alter("bootstrap.servers", there)
	a.status("t", "ACTIVE")
	level(t, a, c, "t")
	same(t, a, c, "t", 2)
	b.refuses("t")
}

// The RPO stays known and grows after a restart while the source is down (rule X3).
func TestRPOIsKnownAfterARestartWithADeadSource(t *testing.T) {
	t.Parallel()
	a, b := twoSites(t)
	a.create("t", 1)
	a.must(a.put("t", 1, 5, "x"))
	b.mirror("t")
	b.ends("t", 1, 5)
	caughtUp := func() int64 {
		m, err := b.rest.Mirror(within(t), "ab", "t")
		b.must(err)
		if len(m.MirrorLags) != 1 || m.MirrorLags[0].CaughtUpMs == nil {
			return 0
		}
		return *m.MirrorLags[0].CaughtUpMs
	}
	var before int64
	eventually.True(t, "the mirror topic shows when it had caught up", func() bool {
		before = caughtUp()
		return before != 0
	})
	a.kgo.Close()
	stop(t, a.b)
	var down int64 // the last response of the source can arrive after it has stopped
	b.again(func() { down = time.Now().UnixMilli() })
	if after := caughtUp(); after < before || after > down {
		t.Errorf("after the restart it was caught up at %d, want %d at least, and not after the restart at %d", after, before, down)
	}
}
