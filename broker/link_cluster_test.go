package broker_test

import (
	"cmp"
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
	rest "github.com/hawserio/hawser/rest/client"
	"github.com/twmb/franz-go/pkg/kadm"
)

// severalBrokersTests begins the names of tests whose sites have three brokers each.
const severalBrokersTests = "TestSeveralBrokers"

// TestSeveralBrokersChangeRoles repeats tests of failovers, reversals and restores between two clusters of three brokers.
func TestSeveralBrokersChangeRoles(t *testing.T) {
	t.Parallel()
	for _, test := range []func(*testing.T){
		TestFailoverOfTheMirrorIsNoCompletion,
		TestAnAbortedReversalEndsInARestore,
		TestFailoverOfTheSourceEndsTheReversal,
		TestFailoverEndsAReversalThatWaitsForATransaction,
		TestPauseHoldsAReversalAndSaysSo,
		TestAMirrorThatWasDeletedLeavesTheSourceToItsOperator,
		TestTheFrozenSourceStaysAsItIs,
		TestAMirrorOfAMirrorIsNotReversed,
		TestOpenTransactionsAreWaitedForThenAborted,
		TestForcedDeletionEndsAnUnfinishedReversal,
		TestReverseUnderAPrefix,
		TestAReversalSyncsGroupOffsets,
		TestAReversalGoesOnAfterARestartOfBothSides,
		TestALateFreezeIsNotObeyed,
		TestFailoverAfterTheHandOverAsksTheMirror,
		TestASecondMirrorContinuesDuringAReversal,
		TestACompletedReversalIsNotConfusedWithTheNext,
		TestReverseAndStartSwapsSourceAndMirror,
		TestTruncateAndRestoreKeepsTheTailInQuarantine,
		TestRestoreOnBothSidesAtOnceEndsWithOneWritable,
		TestATopicCreatedAgainIsNotRestored,
		TestARejectedRestoreSaysWhy,
		TestRestorePausedBeginsPaused,
		TestDryRunsOfReverseAndRestoreChangeNothing,
		TestAdminClientReversesAndRestores,
		TestNothingToCompareCopiesAllAgain,
		TestAHoldThatWasNotReleasedIsAskedAbout,
		TestFailoverEndsARestore,
		TestWhatTheTailCompactedAwayComesBack,
		TestRestoreByPattern,
		TestARestoreAbortsTheOldSourcesTransactions,
		TestRestoreOverALinkThatWasMadeAgain,
		TestASourceIsRestoredFromTheMirrorOfItsMirror,
		TestNoRestoreWhereTheOriginIsAnother,
	} {
		_, name, _ := strings.Cut(runtime.FuncForPC(reflect.ValueOf(test).Pointer()).Name(), ".Test")
		t.Run(name, test)
	}
}

// restart stops all brokers, and starts them at the same addresses with empty directories. It returns the first one.
func (s *several) restart(meanwhile ...func()) *broker.Broker {
	s.t.Helper()
	var addresses []string
	for _, b := range s.brokers {
		addresses = append(addresses, b.KafkaAddress())
		stop(s.t, b)
	}
	for _, do := range meanwhile {
		do()
	}
	for i, address := range addresses {
		cfg := s.config(int32(i + 1))
		cfg.Kafka = address
		b, err := broker.Start(s.t.Context(), cfg)
		if err != nil {
			s.t.Fatal(err)
		}
		s.t.Cleanup(func() { stop(s.t, b) })
		s.brokers[i] = b
	}
	s.meet()
	return s.brokers[0]
}

// rotate moves the partitions that pick selects to the next broker, those of internal topics too, and waits until they have arrived.
func (s *site) rotate(pick func() bool) {
	s.t.Helper()
	img, to := s.b.Metadata().Image(), map[kafka.PartitionID]int32{}
	for topic := range img.Topics {
		for p, entry := range img.Partitions[topic].List {
			if pick() {
				to[kafka.PartitionID{Topic: topic, Partition: int32(p)}] = entry.Leader%3 + 1
			}
		}
	}
	s.must(s.b.Move(within(s.t), to))
	eventually.True(s.t, "the partitions have moved", func() bool {
		for id := range to {
			if entries := s.b.Metadata().Image().Partitions[id.Topic]; entries != nil && entries.List[id.Partition].Target != nil {
				return false
			}
		}
		return true
	})
}

func everyPartition() bool { return true }

func configs(pairs ...string) (list []api.ConfigData) {
	for pair := range slices.Chunk(pairs, 2) {
		list = append(list, api.ConfigData{Name: pair[0], Value: &pair[1]})
	}
	return list
}

// TestSeveralBrokersMovePartitionsInEveryProcedure moves partitions and the coordinators of links and groups right after each command.
func TestSeveralBrokersMovePartitionsInEveryProcedure(t *testing.T) {
	t.Parallel()
	const partitions = 6
	a, b := twoSites(t)
	a.create("t", partitions)
	b.mirror("t")
	random := tier.Rand(t)
	somePartitions := func() bool { return random.IntN(2) == 0 }
	command := func(s *site, verb, status string) {
		t.Helper()
		eventually.Within(t, time.Minute, verb+" is accepted", func() (bool, string) {
			refused := s.order(verb, rest.Do, "t")[0].ErrorMessage
			return refused == nil, *cmp.Or(refused, new(string))
		})
		s.rotate(somePartitions)
		a.rotate(somePartitions)
		s.status("t", status)
	}
	for round := range int64(2) {
		a.must(a.put("t", partitions, 2, "both"))
		command(b, "reverse-and-start-mirror", "STOPPED")
		b.must(b.put("t", partitions, 1, "both"))
		a.ends("t", partitions, 4*round+3)
		a.status("t", "ACTIVE")
		command(a, []string{"failover", "promote"}[round], "STOPPED")
		a.must(a.put("t", partitions, 1, "stays"))
		b.must(b.put("t", partitions, 3, "goes"))
		command(b, "truncate-and-restore", "ACTIVE")
		b.ends("t", partitions, 4*round+4)
		same(t, a, b, "t", partitions)
		img := b.b.Metadata().Image()
		b.ends(img.Mirrors[img.TopicIDs["t"]].RoleChange.Quarantine, partitions, 4*round+6)
	}
}

// TestSeveralBrokersSyncAndLowerOffsets has groups on all brokers, so most of them are not where their partition or their link is.
func TestSeveralBrokersSyncAndLowerOffsets(t *testing.T) {
	t.Parallel()
	const groups = 12
	a, b := newSite(t, "A"), newSite(t, "B")
	b.link(a, a.link(b, "", nil), configs("consumer.offset.sync.enable", "true",
		"consumer.offset.group.filters", `{"groupFilters":[{"name":"synced","patternType":"PREFIXED","filterType":"INCLUDE"}]}`))
	a.create("t", 1)
	a.must(a.put("t", 1, 9, "x"))
	b.mirror("t")
	for n := range int64(groups) {
		commitAt(t, a, fmt.Sprint("synced", n), n)
		commitAt(t, b, fmt.Sprint("ahead", n), 100)
	}
	for n := range int64(groups) {
		eventually.True(t, "the offset is synced", func() bool {
			found, _ := kadm.NewClient(b.kgo).FetchOffsets(within(t), fmt.Sprint("synced", n)) // the group may not exist yet
			at, is := found.Lookup("t", 0)
			return is && at.At == min(n, 9)
		})
	}
	b.mustCommand("failover", "t")
	b.status("t", "STOPPED")
	for n := range groups {
		if at := committedAt(t, b, fmt.Sprint("ahead", n)); at != 9 {
			t.Errorf("group ahead%d is at %d after the failover, and the topic ends at 9", n, at)
		}
	}
}

// TestSeveralBrokersKnowTheRPOAfterMoves loses the source, and then moves all partitions.
func TestSeveralBrokersKnowTheRPOAfterMoves(t *testing.T) {
	t.Parallel()
	a, b := &site{t: t, name: "A", b: start(t, t.TempDir(), nil)}, newSite(t, "B")
	a.connect()
	b.follow(a)
	a.create("t", 3)
	a.must(a.put("t", 3, 5, "x"))
	b.mirror("t")
	known := func(m api.Mirror) bool {
		return len(m.MirrorLags) == 3 && !slices.ContainsFunc(m.MirrorLags, func(l api.MirrorLag) bool {
			return l.RPOMs == nil || l.SourceEndOffset == nil || *l.SourceEndOffset != 5
		})
	}
	eventually.True(t, "the RPO is known", func() bool { return known(b.status("t", "ACTIVE")) })
	stop(t, a.b)
	b.rotate(everyPartition)
	eventually.True(t, "the new leaders know the RPO", func() bool {
		m, err := b.rest.Mirror(within(t), "ab", "t")
		return err == nil && known(m)
	})
	// No broker has entries to send to one that joins now.
	b.all.brokers = append(b.all.brokers, b.all.start(4))
	b.all.meet()
	topic := b.b.Metadata().Image().TopicIDs["t"]
	b.must(b.b.Move(within(t), map[kafka.PartitionID]int32{{Topic: topic}: 4}))
	eventually.True(t, "the new broker leads", func() bool { return b.b.Metadata().Image().Partitions[topic].List[0].Leader == 4 })
	b.mustCommand("failover", "t")
	if m := b.status("t", "STOPPED"); !known(m) {
		t.Errorf("the failover has not stored the RPO of all partitions: %+v", m.MirrorLags)
	}
	b.must(b.put("t", 3, 1, "y"))
}

// TestSeveralBrokersVerifyOverReverseConnections mirrors and verifies a topic although no broker can connect to the source.
func TestSeveralBrokersVerifyOverReverseConnections(t *testing.T) {
	t.Parallel()
	a, b := newSite(t, "A"), newSite(t, "B")
	_, err := b.rest.CreateLink(within(t), rest.NewLink{Name: "ab", Body: api.CreateLinkRequest{SourceClusterID: a.b.ClusterID(),
		Configs: configs("connection.mode", "INBOUND")}})
	b.must(err)
	_, err = a.rest.CreateLink(within(t), rest.NewLink{Name: "ab", Body: api.CreateLinkRequest{
		Configs: configs("link.mode", "SOURCE", "connection.mode", "OUTBOUND", "bootstrap.servers", b.b.KafkaAddress())}})
	a.must(err)
	eventually.True(t, "the source has connected", func() bool {
		link, err := b.rest.Link(within(t), "ab")
		return err == nil && link.LinkState == "ACTIVE"
	})
	a.create("t", 9)
	a.must(a.put("t", 9, 3, "x"))
	b.mirror("t")
	b.ends("t", 9, 3)
	_, err = b.rest.StartVerification(within(t), "ab", "t")
	b.must(err)
	for _, b.b = range b.all.brokers {
		b.connect()
		var v api.Verification
		eventually.True(t, "the verification ends", func() bool {
			v, err = b.rest.Verification(within(t), "ab", "t")
			return err == nil && v.Finished != nil
		})
		if v.Verdict != "IDENTICAL" || v.SignedReport == "" || len(v.Partitions) != 9 {
			t.Errorf("the verification is %+v", v)
		}
	}
}

// TestSeveralBrokersCopyATopicAgain has each leader replace the logs of its partitions, which then survive moves and a restart.
func TestSeveralBrokersCopyATopicAgain(t *testing.T) {
	t.Parallel()
	const partitions = 6
	a, b := twoSites(t)
	a.create("t", partitions)
	a.must(a.put("t", partitions, 3, "x"))
	b.mirror("t")
	b.ends("t", partitions, 3)
	id := b.b.Metadata().Image().TopicIDs["t"]
	b.must(b.b.Metadata().Update(within(t), func(img *meta.Image) ([]meta.Change, error) {
		marked := *img.Mirrors[id]
		marked.Error = "DELETIONS_MAY_BE_MISSING"
		return []meta.Change{meta.PutMirror(&marked)}, nil
	}))
	b.stored("t", func(m *meta.Mirror) bool { return m.Error == "" && m.Recopy == nil })
	for p, entry := range b.b.Metadata().Image().Partitions[id].List {
		if entry.Home.IsZero() {
			t.Errorf("partition %d was not copied again", p)
		}
	}
	b.rotate(everyPartition)
	b.again()
	a.must(a.put("t", partitions, 1, "y"))
	b.ends("t", partitions, 4)
	same(t, a, b, "t", partitions)
}
