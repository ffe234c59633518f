package rebalance

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
)

// partitionCounts is a catalog. Its revision is the sum of the counts.
type partitionCounts map[string]int32

func (c partitionCounts) Revision() (sum int64) {
	for _, n := range c {
		sum += int64(n)
	}
	return sum
}

func (c partitionCounts) Topic(name string) (kafka.TopicID, int32, bool) {
	return TaskKey(name, Active), c[name], c[name] > 0
}

// counting reads "in", and counts by another key.
var counting = &Topology{Subtopologies: []Subtopology{
	{ID: "0", Sources: []string{"in"}, Sinks: []string{"re"}},
	{ID: "1", Repartitions: []InternalTopic{{Name: "re"}}, Changelogs: []InternalTopic{{Name: "log"}}},
}}

func TestLayout(t *testing.T) {
	join := func(re int32) *Topology {
		return &Topology{Subtopologies: []Subtopology{
			{ID: "0", Sources: []string{"a", "b"}, Sinks: []string{"re"}},
			{ID: "1", Sources: []string{"c"}, Repartitions: []InternalTopic{{Name: "re", Partitions: re}}, Changelogs: []InternalTopic{{Name: "log"}},
				Copartitions: []Copartition{{Sources: []int16{0}, Repartitions: []int16{0}}}},
		}}
	}
	merge := &Topology{Subtopologies: []Subtopology{{ID: "0", Sources: []string{"a"}, Sinks: []string{"re"}},
		{ID: "1", Sources: []string{"b"}, Sinks: []string{"re"}}, {ID: "2", Repartitions: []InternalTopic{{Name: "re"}}}}}
	backward := &Topology{Subtopologies: []Subtopology{{ID: "0", Repartitions: []InternalTopic{{Name: "r2"}}},
		{ID: "1", Repartitions: []InternalTopic{{Name: "r1"}}, Sinks: []string{"r2"}}, {ID: "2", Sources: []string{"a"}, Sinks: []string{"r1"}}}}
	for name, c := range map[string]struct {
		topology        *Topology
		topics          partitionCounts
		problem, create string
	}{
		"ready":          {counting, partitionCounts{"in": 3, "re": 3, "log": 3}, "", ""},
		"no source":      {counting, nil, "1 Source topics in are missing.", ""},
		"new":            {counting, partitionCounts{"in": 3}, "3 Internal topics are missing: log, re", "re=3 log=3"},
		"source grew":    {counting, partitionCounts{"in": 4, "re": 3}, "2 Existing topic re has different number of partitions: expected 4, found 3", ""},
		"bad changelog":  {counting, partitionCounts{"in": 3, "log": 1}, "2 Existing topic log has different number of partitions: expected 3, found 1", ""},
		"copartitioned":  {join(0), partitionCounts{"a": 2, "b": 5, "c": 4}, "3 Internal topics are missing: log, re", "re=4 log=4"},
		"fixed, unequal": {join(7), partitionCounts{"a": 2, "b": 5, "c": 4}, "2 Following topics do not have the same number of partitions: [{c=4, re=7}]", ""},
		"too many tasks": {counting, partitionCounts{"in": 50_001},
			"2 The topology has 100002 tasks, and the limit is 100000. Divide it into several applications.", ""},
		"first writer":  {merge, partitionCounts{"a": 2, "b": 5, "re": 2}, "", ""},
		"second writer": {merge, partitionCounts{"a": 2, "b": 5, "re": 5}, "", ""},
		"chain":         {backward, partitionCounts{"a": 6}, "3 Internal topics are missing: r1, r2", "r2=6 r1=6"},
	} {
		if err := c.topology.Check(); err != nil {
			t.Fatal(name, err)
		}
		l, problem := c.topology.Layout(c.topics), ""
		if l.Problem != nil {
			problem = fmt.Sprint(l.Problem.Code, " ", l.Problem.Detail)
		}
		var create []string
		for _, topic := range l.Missing {
			create = append(create, fmt.Sprintf("%s=%d", topic.Name, topic.Partitions))
		}
		if problem != c.problem || strings.Join(create, " ") != c.create {
			t.Errorf("%s: %q, create %v", name, problem, create)
		}
	}
}

func TestInvalidTopologies(t *testing.T) {
	in, re := []string{"in"}, []InternalTopic{{Name: "re"}}
	var many []Subtopology
	for i := range subtopologiesMax + 1 {
		many = append(many, Subtopology{ID: strconv.Itoa(i), Sources: in})
	}
	for name, subs := range map[string][]Subtopology{
		"no input":        {{ID: "0"}},
		"twice":           {{ID: "0", Sources: in}, {ID: "0", Sources: in}},
		"no writer":       {{ID: "0", Repartitions: re}},
		"loop":            {{ID: "0", Repartitions: re, Sinks: []string{"re"}}},
		"sized changelog": {{ID: "0", Sources: in, Changelogs: []InternalTopic{{Name: "log", Partitions: 1}}}},
		"negative":        {{ID: "0", Repartitions: []InternalTopic{{Name: "re", Partitions: -1}}}},
		"index":           {{ID: "0", Sources: in, Copartitions: []Copartition{{Sources: []int16{1}}}}},
		"too many":        many,
		"too many topics": {{ID: "0", Sources: in, Sinks: make([]string, topicsMax)}},
	} {
		if err := (&Topology{Subtopologies: subs}).Check(); kafka.CodeOf(err) != kafka.StreamsInvalidTopology {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// application plays the threads of Kafka Streams. A thread has the tasks of the last response that has reached it.
type application struct {
	t       *testing.T
	g       *Consumer
	cfg     StreamsConfig
	topics  partitionCounts
	now     time.Time
	threads map[string]*streamThread
}

type streamThread struct {
	process string
	epoch   int32
	tasks   Assignment
}

func newApplication(t *testing.T, partitions int32, standbys int) *application {
	g := NewOfKind(KindStreams, ConsumerLimits{Session: time.Minute, MaxSize: 100}).After(Creation())
	return &application{t: t, g: g, cfg: StreamsConfig{Standbys: standbys}, now: time.Unix(1, 0), threads: map[string]*streamThread{},
		topics: partitionCounts{"in": partitions, "re": partitions, "log": partitions}}
}

// beat sends a heartbeat. The name of a thread begins with that of its process, and the zone of a process is its letter.
func (a *application) beat(id string, lost bool) StreamsAnswer {
	th := a.threads[id]
	if th == nil {
		process, _, _ := strings.Cut(id, "-")
		th = &streamThread{process: process, tasks: Assignment{}}
		a.threads[id] = th
	}
	b := StreamsBeat{Beat: Beat{MemberID: id, Epoch: th.epoch, Rebalance: time.Minute, Owned: &th.tasks}}
	if th.epoch == EpochJoin {
		b.Topology, b.ProcessID, b.Endpoint, b.Tags = counting, &th.process, &Endpoint{th.process, 80}, map[string]string{"zone": id[:1]}
	}
	answer := a.send(b)
	switch {
	case lost:
	case answer.Code == kafka.FencedMemberEpoch:
		th.epoch, th.tasks = EpochJoin, Assignment{}
	case answer.Code != kafka.None:
		a.t.Fatalf("%s: %+v", id, answer)
	case answer.Assignment != nil:
		th.epoch, th.tasks = answer.Epoch, *answer.Assignment
	default:
		th.epoch = answer.Epoch
	}
	a.check()
	return answer
}

func (a *application) send(b StreamsBeat) StreamsAnswer {
	changes, answer := a.g.BeatStreams(b, a.cfg, a.topics, a.now)
	for _, c := range changes {
		a.g.Apply(c)
	}
	if answer.Code == kafka.None {
		a.g.HeardStreams(b, answer)
	}
	return answer
}

func (a *application) leave(id string) {
	delete(a.threads, id)
	a.send(StreamsBeat{Beat: Beat{MemberID: id, Epoch: EpochLeave}})
}

func (a *application) check() {
	a.t.Helper()
	seen := map[string]string{}
	for id, th := range a.threads {
		for key, list := range th.tasks {
			for _, p := range list {
				places := []string{fmt.Sprint(inRole(key, Active), p, " in process ", th.process)}
				if roleOf(key) == Active {
					places = append(places, fmt.Sprint(key, p))
				}
				for _, place := range places {
					if seen[place] != "" {
						a.t.Fatalf("%s and %s have task %s", seen[place], id, place)
					}
					seen[place] = id
				}
			}
		}
	}
}

func (a *application) settle(joining ...string) {
	a.t.Helper()
	for _, id := range joining {
		a.beat(id, false)
	}
	for range 6 {
		for _, id := range slices.Sorted(maps.Keys(a.threads)) {
			a.beat(id, false)
		}
	}
	if state := a.g.State(); state != ConsumerStable && len(a.threads) > 0 {
		a.t.Fatalf("the group is %s", state)
	}
}

func (a *application) tasks(id, subtopology string, role Role) []int32 {
	return a.threads[id].tasks[TaskKey(subtopology, role)]
}

func TestNoTaskIsOwnedTwice(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		a := newApplication(t, 1+r.Int32N(9), r.IntN(3))
		for range 150 {
			switch id, n := fmt.Sprintf("%c-%d", 'a'+r.IntN(3), r.IntN(3)), r.IntN(20); n {
			case 0, 1:
				a.leave(id)
			case 2:
				a.cfg.Standbys = r.IntN(3)
			default:
				a.beat(id, n < 6)
			}
		}
		a.settle("a-0")
		processes, active, standby := map[string]bool{}, []int{}, 0
		for id, th := range a.threads {
			processes[th.process] = true
			active = append(active, len(a.tasks(id, "0", Active))+len(a.tasks(id, "1", Active)))
			standby += len(a.tasks(id, "0", Standby)) + len(a.tasks(id, "1", Standby))
		}
		sum, n := 0, int(a.topics["in"])
		for _, count := range active {
			sum += count
		}
		if sum != 2*n || slices.Max(active) > slices.Min(active)+1 || standby != n*min(a.cfg.Standbys, len(processes)-1) {
			t.Fatalf("seed %d: %d partitions, active tasks %v, %d standby tasks", seed, n, active, standby)
		}
		// An epoch without a reason moves no active task.
		before := maps.Clone(a.g.targets)
		a.g.Apply(Change{Epoch: &EpochChange{Epoch: a.g.epoch + 1, Hash: a.g.hash, Ready: true}})
		a.settle()
		for id := range a.threads {
			if was, is := counting.Tasks(before[id], Active), counting.Tasks(a.g.targets[id], Active); fmt.Sprint(was) != fmt.Sprint(is) {
				t.Fatalf("seed %d: %s had %v, and has %v", seed, id, was, is)
			}
		}
	}
}

func TestProcessesShareTheTasksOfTheirThreads(t *testing.T) {
	a := newApplication(t, 2, 0)
	a.settle("a-0", "a-1", "a-2", "a-3")
	a.settle("b-0", "b-1", "b-2", "b-3")
	for _, e := range a.g.Endpoints(a.topics) {
		if got := e.Partitions[Active]; len(got["in"]) != 1 || len(got["re"]) != 1 {
			t.Errorf("%s has %v", e.Host, got)
		}
	}
}

func TestAStandbyTaskBecomesActiveWithoutBeingClosed(t *testing.T) {
	a := newApplication(t, 3, 1)
	a.settle("a-0", "b-0", "c-0")
	orphan, epoch := a.tasks("a-0", "1", Active)[0], a.g.EndpointsEpoch()
	heir := "b-0"
	if !slices.Contains(a.tasks(heir, "1", Standby), orphan) {
		heir = "c-0"
	}
	a.leave("a-0")
	for range 3 {
		a.beat(heir, false)
		if !slices.Contains(slices.Concat(a.tasks(heir, "1", Standby), a.tasks(heir, "1", Active)), orphan) {
			t.Fatal("the task was closed")
		}
	}
	if !slices.Contains(a.tasks(heir, "1", Active), orphan) || a.g.EndpointsEpoch() == epoch {
		t.Errorf("%s has %v", heir, a.threads[heir].tasks)
	}
}

func TestStandbyTasksAreInAnotherZone(t *testing.T) {
	a := newApplication(t, 8, 1)
	a.cfg.Tags = []string{"zone"}
	a.settle("a1-0", "a2-0", "a3-0", "b1-0")
	if got := a.threads["b1-0"].tasks; len(got[TaskKey("1", Active)])+len(got[TaskKey("1", Standby)]) != 8 {
		t.Errorf("the second zone has %v", got)
	}
	a.cfg.Tags = []string{"zone", "rack"}
	if s := a.beat("a1-0", false).Status; len(s) != 1 || s[0].Code != MissingClientTags {
		t.Errorf("status %v", s)
	}
}

func TestRestartedProcessesGetTheTasksOnTheirDisks(t *testing.T) {
	a := newApplication(t, 2, 0)
	a.cfg.Delay = 3 * time.Second
	for i, id := range []string{"a", "b"} {
		answer := a.send(StreamsBeat{Beat: Beat{MemberID: id, Rebalance: time.Minute}, Topology: counting, ProcessID: &id,
			Progress: Progress{Offsets: []TaskOffset{{"1", int32(1 - i), 5}}}})
		if answer.Epoch != 1 || len(*answer.Assignment) > 0 || answer.Status[0].Code != AssignmentDelayed {
			t.Fatalf("%+v", answer)
		}
		a.threads[id] = &streamThread{process: id, epoch: 1, tasks: Assignment{}}
	}
	a.now = a.now.Add(a.cfg.Delay)
	a.settle()
	if !slices.Equal(a.tasks("a", "1", Active), []int32{1}) {
		t.Errorf("a has %v", a.threads["a"].tasks)
	}
}

func TestAnEarlierEpochCommitsOnlyForTasksThatStayed(t *testing.T) {
	a := newApplication(t, 2, 0)
	a.settle("a-0")
	first := a.threads["a-0"].epoch
	a.settle("b-0")
	stayed, moved := a.tasks("a-0", "0", Active)[0], a.tasks("b-0", "0", Active)[0]
	had := func(epoch, p int32) bool {
		return a.g.HadSince("a-0", epoch, kafka.TopicPartition{Topic: "in", Partition: p})
	}
	if !had(first, stayed) || had(first, moved) || had(first-1, stayed) || had(99, stayed) {
		t.Error("while the other member has the task")
	}
	a.leave("b-0")
	a.settle()
	if !had(first, stayed) || had(first, moved) {
		t.Error("after the task has come back")
	}
}

func TestShutdownAndTopologyLastUntilTheGroupIsEmpty(t *testing.T) {
	a := newApplication(t, 2, 0)
	a.settle("a-0", "b-0")
	other := StreamsBeat{Beat: Beat{MemberID: "c-0"}, Topology: &Topology{Subtopologies: counting.Subtopologies[:1]}}
	if answer := a.send(other); answer.Code != kafka.InvalidRequest {
		t.Errorf("another topology: %+v", answer)
	}
	a.send(StreamsBeat{Beat: Beat{MemberID: "b-0", Epoch: EpochLeave}, Shutdown: true})
	delete(a.threads, "b-0")
	if s := a.beat("a-0", false).Status; len(s) != 1 || s[0].Code != ShutdownApplication || !strings.Contains(s[0].Detail, "b-0") {
		t.Errorf("status %v", s)
	}
	a.leave("a-0")
	if answer := a.send(other); answer.Code != kafka.None || len(answer.Status) > 0 || len(*answer.Assignment) != 1 {
		t.Errorf("in the empty group: %+v", answer)
	}
}

func TestAStaticThreadKeepsItsTasks(t *testing.T) {
	a := newApplication(t, 4, 0)
	a.settle("a-0")
	static := func(id string, epoch int32) StreamsAnswer {
		b := StreamsBeat{Beat: Beat{MemberID: id, InstanceID: new("i"), Epoch: epoch, Owned: &Assignment{}}}
		if epoch == EpochJoin {
			b.Topology, b.ProcessID = counting, new("b")
		}
		return a.send(b)
	}
	epoch := static("old", EpochJoin).Epoch
	a.beat("a-0", false)
	a.beat("a-0", false)
	had := *static("old", epoch).Assignment
	if code := static("new", EpochJoin).Code; code != kafka.UnreleasedInstanceID || len(had) != 2 {
		t.Fatal(code, had)
	}
	static("old", EpochLeaveStatic)
	if back := static("new", EpochJoin); back.Epoch != epoch || !back.Assignment.Equal(had) {
		t.Errorf("%+v", back)
	}
}

func TestSharedPartitions(t *testing.T) {
	topic, other := kafka.NewTopicID(), kafka.NewTopicID()
	for partitions := int32(1); partitions <= 7; partitions++ {
		var wishes []wish
		var had map[string]Assignment
		for members := 1; members <= 12; members++ {
			wishes = append(wishes, wish{member: strconv.Itoa(members), topics: []kafka.TopicID{topic}})
			counts := map[kafka.TopicID]int32{topic: partitions}
			had = assign(Simple, wishes, counts, had)
			var loads []int
			readers := make([]int, partitions)
			for _, a := range had {
				loads = append(loads, len(a[topic]))
				for _, p := range slices.Compact(slices.Clone(a[topic])) {
					readers[p]++
				}
			}
			if slices.Min(loads) == 0 || slices.Max(loads) > slices.Min(loads)+1 || slices.Min(readers) == 0 || slices.Min(readers) != slices.Max(readers) {
				t.Errorf("%d members, %d partitions: loads %v, readers %v", members, partitions, loads, readers)
			}
			if again := assign(Simple, wishes, counts, had); !maps.EqualFunc(again, had, Assignment.Equal) {
				t.Errorf("%d members, %d partitions: %v became %v", members, partitions, had, again)
			}
		}
	}
	mixed := assign(Simple, []wish{{member: "a", topics: []kafka.TopicID{topic, other}}, {member: "b", topics: []kafka.TopicID{topic}},
		{member: "c", topics: []kafka.TopicID{topic}}}, map[kafka.TopicID]int32{topic: 1, other: 3}, nil)
	if len(mixed["a"][other]) != 3 || len(mixed["b"][topic]) != 1 || len(mixed["c"][topic]) != 1 {
		t.Errorf("different subscriptions: %v", mixed)
	}
}
