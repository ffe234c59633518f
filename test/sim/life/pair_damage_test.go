package life

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/test/stubtest"
)

// TestTwinsOfADamagedStandby damages the standby at random. One judge wants it to have all that a failover needs whenever the status is PROTECTED.
// The other one wants the first Kafka to be the same after a drill as before.
func TestTwinsOfADamagedStandby(t *testing.T) {
	t.Parallel()
	tier.Search(t, tier.Seeds(t, "HAWSER_DAMAGES", 2, 2000), func(t *testing.T, seed uint64) {
		t.Logf("HAWSER_SEED=%d HAWSER_DAMAGES=1 go test ./test/sim/life -run TestTwinsOfADamagedStandby", seed)
		simulate(t, seed, damageStandby)
	})
}

// The status may stay PROTECTED for so long while the standby lacks something that changes often, or something else.
const (
	oftenMax  = 15 * time.Second
	seldomMax = 5 * time.Minute
)

// busyTopic gets a record and a commit before each look of the judge.
const busyTopic = "orders"

var damagedTopics = []string{"archive", "ledger", busyTopic}

type damageStory struct {
	*world
	standby *stubtest.Cluster
	// lackedSince says since when the standby has lacked each thing.
	lackedSince map[string]time.Time
}

func damageStandby(w *world) {
	s := &damageStory{world: w, standby: w.startTarget().Cluster, lackedSince: map[string]time.Time{}}
	for _, name := range damagedTopics {
		w.do("kafka create %s %d retention.ms=-1 %s", name, pick(w, 1, 2), pick(w, "", "min.insync.replicas=1", "segment.bytes=2000000"))
		w.do("kafka write %s a=# b=# c=# d=#", name)
		w.do("kafka commit %s reader-%s 2", name, name)
		w.do("kafka grant web READ TOPIC %s", name)
	}
	for _, line := range []string{"kafka quota web 1000000", "kafka broker-config log.roll.ms 86400000", "target broker-config log.roll.ms 3600000",
		"kafka grant web READ GROUP *"} {
		if w.chance(2) {
			w.do("%s", line)
		}
	}
	w.script("move --protect --yes", "pass 20s")
	s.awaitWhole()
	if w.chance(2) {
		s.drill()
	}
	for range pick(w, 1, 2, 3) {
		s.damage()
		s.look()
	}
	s.awaitWhole()
	s.drill()
}

// damage does one thing to the standby that hawser must notice.
func (s *damageStory) damage() {
	name := pick(s.world, damagedTopics...)
	if !s.standby.Topic(name).Exists {
		return
	}
	p := s.standby.Partition(first(name))
	switch kind := s.random.IntN(9); {
	case kind == 0 && p.Bounds().Start == 0:
		s.do("target trim %s %d", name, min(2, p.Bounds().End))
	case kind == 1:
		s.do("target delete %s", name)
	case kind == 2:
		s.do("target set %s retention.ms=864000000", name)
	case kind == 3:
		s.do("target delete-group reader-%s", name)
	case kind == 4:
		s.do("target revoke web READ TOPIC %s", name)
	case kind == 5:
		s.do("target unlock %s", name)
	case kind == 6:
		s.do("target quota web 5")
	case kind == 7:
		s.note("a reassignment leaves %s only one replica on the standby", name)
		s.standby.KeepOneReplica(name)
	default:
		s.note("the standby loses the last record of %s", name)
		p.Lose(max(p.Bounds().End-1, p.Bounds().Start))
		s.hangUp()
	}
}

// lacks returns what the standby lacks for a failover, each with the time for which the status may overlook it.
func (s *damageStory) lacks() map[string]time.Duration {
	lacks := map[string]time.Duration{}
	note := func(differs bool, most time.Duration, what ...any) {
		if differs {
			lacks[fmt.Sprint(what...)] = most
		}
	}
	for _, name := range damagedTopics {
		live, copied := s.kafka.Topic(name), s.standby.Topic(name)
		note(live.Partitions != copied.Partitions, seldomMax, "the partitions of ", name)
		note(copied.Exists && copied.Replicas < live.Replicas, seldomMax, "the replicas of ", name)
		note(live.Configs["retention.ms"] != copied.Configs["retention.ms"], seldomMax, "the retention of ", name)
		note(!maps.Equal(s.kafka.Committed("reader-"+name), s.standby.Committed("reader-"+name)), oftenMax, "the offsets of reader-", name)
		note(!allows(s.standby, []string{"web", "READ", name}), seldomMax, "the access to ", name)
		note(allows(s.standby, []string{app, "WRITE", name}), seldomMax, "the lock of ", name)
		for _, tp := range partitionsOf(s.standby, name) {
			want, has := s.kafka.Partition(tp).Bounds(), s.standby.Partition(tp).Bounds()
			note(want.Start != has.Start, seldomMax, "the start of ", tp)
			note(want.End != has.End, map[bool]time.Duration{true: oftenMax, false: seldomMax}[tp == first(busyTopic)], "the end of ", tp)
		}
	}
	note(len(s.kafka.Quotas()) > 0 && fmt.Sprint(s.kafka.Quotas()) != fmt.Sprint(s.standby.Quotas()), seldomMax, "the quotas")
	return lacks
}

// look lets the applications work for a few seconds, and judges the status. It reports whether the link is protected, and the standby whole.
func (s *damageStory) look() (status api.LinkStatus, isWhole bool) {
	s.do("kafka write %s x=#", busyTopic)
	s.do("kafka commit %s reader-%s %d", busyTopic, busyTopic, s.kafka.Partition(first(busyTopic)).Bounds().End)
	s.do("pass 7s")
	status, lacks := s.glance(), s.lacks()
	maps.DeleteFunc(s.lackedSince, func(what string, _ time.Time) bool { return lacks[what] == 0 })
	for what, most := range lacks {
		if s.lackedSince[what].IsZero() {
			s.lackedSince[what] = time.Now()
		}
		if lacked := time.Since(s.lackedSince[what]); status.State == api.Protected && lacked > most {
			s.fail("the status is PROTECTED, although the standby has lacked %s for %v", what, lacked)
		}
	}
	return status, status.State == api.Protected && len(lacks) == 0
}

// awaitWhole gives hawser time to heal the standby. The operator only confirms a repair or adds replicas, if the status advises that.
func (s *damageStory) awaitWhole() {
	for end := time.Now().Add(2 * seldomMax); ; {
		status, isWhole := s.look()
		switch {
		case isWhole:
			return
		case time.Now().After(end):
			s.t.Fatalf("the standby still lacks %v:\n%s\n%v", slices.Sorted(maps.Keys(s.lackedSince)), status.Summary, status.Causes)
		case strings.HasPrefix(status.NextCommand, "hawser link repair"):
			s.try("%s", confirmed(status.NextCommand))
		case strings.Contains(fmt.Sprint(status.Causes), "FEWER_REPLICAS"):
			s.reassign()
		}
	}
}

// reassign gives a second replica to each topic for which the check prints a reassignment.
func (s *damageStory) reassign() {
	shown, _ := s.try("hawser link check prod")
	for _, name := range damagedTopics {
		if strings.Contains(shown, `{"topic":"`+name+`","partition":0,`) {
			s.do("target add-replica %s", name)
		}
	}
}

// drill switches there and back, while nobody changes anything.
func (s *damageStory) drill() {
	before := s.traces()
	s.script("hawser link failover prod --yes", "pass "+pick(s.world, "5s", "70s"), "hawser link failback prod --yes", "pass 20s")
	after := s.traces()
	for what, was := range before {
		if after[what] != was {
			s.fail("a drill has changed %s of the first Kafka from\n%s\nto\n%s", what, was, after[what])
		}
	}
	s.awaitWhole()
}

// traces describes the first Kafka, without the topic and the ACLs of hawser's undo.
func (s *damageStory) traces() map[string]string {
	k := s.kafka
	isHawsers := func(name string) bool { return kafka.IsInternal(name) || strings.HasPrefix(name, "hawser.undo.") }
	list := slices.DeleteFunc(k.ACLs(), aclplan.ACL.OfUndo)
	slices.SortFunc(list, func(a, b aclplan.ACL) int { return strings.Compare(a.String(), b.String()) })
	traces := map[string]string{"the topics": fmt.Sprint(slices.DeleteFunc(k.Topics(), isHawsers)), "the ACLs": fmt.Sprint(list),
		"the quotas": fmt.Sprint(k.Quotas()), "the groups": fmt.Sprint(k.Groups())}
	for _, name := range damagedTopics {
		t := k.Topic(name)
		traces["topic "+name] = fmt.Sprint(t.ID, t.Partitions, t.Replicas, t.Set, k.Committed("reader-"+name))
		for _, tp := range partitionsOf(k, name) {
			traces["partition "+tp.String()] = fmt.Sprint(k.Partition(tp).Bounds(), texts(read(there{k}, tp)))
		}
	}
	return traces
}
