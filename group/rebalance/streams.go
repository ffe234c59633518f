package rebalance

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
)

// Process is the Kafka Streams instance of a member. Each of its threads is a member.
type Process struct {
	ID            string
	TopologyEpoch int32
	Endpoint      Endpoint // zero for none
	Tags          map[string]string
}

// Endpoint is where a process answers interactive queries.
type Endpoint struct {
	Host string
	Port uint16
}

// assignsAlike reports whether the assignor cannot tell two processes apart.
func (p Process) assignsAlike(o Process) bool {
	return p.ID == o.ID && p.TopologyEpoch == o.TopologyEpoch && maps.Equal(p.Tags, o.Tags)
}

// TaskOffset is the sum of the offsets in the changelogs of a task.
type TaskOffset struct {
	Subtopology string
	Partition   int32
	Offset      int64
}

// Progress is what a member has reported about its state. It is not stored.
type Progress struct{ Offsets, Ends []TaskOffset }

// StreamsBeat is a StreamsGroupHeartbeat request. Nil fields have not changed since the last one.
type StreamsBeat struct {
	Beat
	Progress
	Topology  *Topology // has passed Check; set if the member joins
	ProcessID *string
	Endpoint  *Endpoint
	Tags      map[string]string
	Shutdown  bool // all members must stop
}

// StreamsConfig has the group configs that decide about tasks.
type StreamsConfig struct {
	Standbys int           // streams.num.standby.replicas
	Tags     []string      // streams.rack.aware.assignment.tags
	Delay    time.Duration // streams.initial.rebalance.delay.ms
}

// StreamsAnswer is the response to a StreamsBeat.
type StreamsAnswer struct {
	BeatAnswer
	Status  []Status
	Missing []InternalTopic // the caller creates them

	delayed time.Time
}

// streamsState is what only a streams group has.
type streamsState struct {
	topology *Topology // nil until the first member joins
	ready    bool      // the topics fitted the topology when the epoch began

	// These are not stored.
	layout    *Layout // cache
	endpoints *int32  // cache of EndpointsEpoch
	progress  map[string]Progress
	delayed   time.Time // no tasks are assigned before
	shutdown  string    // the member that has asked all to stop
}

// BeatStreams is Beat for a streams group. When the changes are stored, call HeardStreams.
func (g *Consumer) BeatStreams(b StreamsBeat, cfg StreamsConfig, topics Catalog, now time.Time) ([]Change, StreamsAnswer) {
	if b.Epoch < 0 {
		changes, answer := g.leaveBeat(b.Beat)
		return changes, StreamsAnswer{BeatAnswer: answer}
	}
	d := &draft{Consumer: g}
	before, bad := d.admit(b.Beat)
	if bad.Code == kafka.None {
		bad = d.agree(b.Topology)
	}
	if bad.Code != kafka.None {
		return nil, StreamsAnswer{BeatAnswer: bad}
	}
	answer := StreamsAnswer{delayed: g.delayed}
	if len(g.members) == 0 {
		answer.delayed = now.Add(cfg.Delay)
	}
	changed := d.update(before, b)
	layout := d.Layout(topics)
	if hash := cfg.mix(layout.hash); changed || hash != d.hash {
		d.do(Change{Epoch: &EpochChange{Epoch: d.epoch + 1, Hash: hash, Ready: layout.Problem == nil}})
	}
	if d.epoch > d.target && !now.Before(answer.delayed) {
		d.aim(assignTasks(layout, d.threads(b), cfg))
	}
	d.reconcile(b.MemberID, b.Owned)
	after := d.members[b.MemberID]
	answer.Epoch, answer.Missing, answer.Status = after.Epoch, layout.Missing, d.status(after, b, cfg, layout)
	// A member that reports other tasks may have missed a response.
	if b.Epoch == EpochJoin || !before.Assigned.Equal(after.Assigned) || b.Owned != nil && !b.Owned.Equal(after.Assigned) {
		answer.Assignment = &after.Assigned
	}
	return d.changes, answer
}

// agree compares the topology of a member that joins with that of the group. Unlike in Kafka, a group without members takes any topology. The
// application may have changed while it ran on another cluster.
func (d *draft) agree(t *Topology) BeatAnswer {
	switch {
	case t == nil && d.topology == nil:
		return refuse(kafka.UnknownMemberID, "The group has no topology.")
	case t == nil, reflect.DeepEqual(t, d.topology):
	case d.topology == nil || len(d.members) == 0:
		d.do(Change{Topology: t})
	case t.Epoch >= d.topology.Epoch:
		return refuse(kafka.InvalidRequest, "Topology updates are not supported yet.")
	}
	return BeatAnswer{}
}

// update stores what the member says about itself, and reports whether the tasks must be assigned again.
func (d *draft) update(before *ConsumerMember, b StreamsBeat) bool {
	wants := d.subscription(before, b.Beat)
	if b.Topology != nil {
		wants.Process.TopologyEpoch, wants.Process.Endpoint = b.Topology.Epoch, Endpoint{}
	}
	if b.ProcessID != nil {
		wants.Process.ID = *b.ProcessID
	}
	if b.Endpoint != nil {
		wants.Process.Endpoint = *b.Endpoint
	}
	if b.Tags != nil {
		wants.Process.Tags = b.Tags
	}
	if before == nil || !before.Subscription.equal(wants) {
		d.do(Change{Member: b.MemberID, Put: &wants})
	}
	if before != nil && b.Epoch == EpochJoin && before.Process.ID != wants.Process.ID {
		d.do(Change{Member: b.MemberID, Now: &Current{}}) // another thread of the new process may have its tasks
	}
	return before == nil || !before.Process.assignsAlike(wants.Process)
}

// mix adds the configs to the hash of the topics, so that a change of either begins an epoch.
func (cfg StreamsConfig) mix(topics uint64) int64 {
	h := fnv.New64a()
	_, _ = fmt.Fprint(h, topics, cfg.Standbys, cfg.Tags)
	return int64(h.Sum64())
}

func (d *draft) threads(b StreamsBeat) (list []*thread) {
	for _, m := range d.Members() {
		th := &thread{ConsumerMember: m, had: d.targets[m.ID], offsets: d.progress[m.ID].Offsets}
		if m.ID == b.MemberID && b.Offsets != nil {
			th.offsets = b.Offsets
		}
		list = append(list, th)
	}
	return list
}

func (d *draft) status(m *ConsumerMember, b StreamsBeat, cfg StreamsConfig, layout *Layout) (list []Status) {
	add := func(code StatusCode, format string, args ...any) {
		list = append(list, Status{code, fmt.Sprintf(format, args...)})
	}
	if m.Process.TopologyEpoch < d.topology.Epoch {
		add(StaleTopology, "The member's topology epoch %d is behind the group's topology epoch %d.", m.Process.TopologyEpoch, d.topology.Epoch)
	}
	if d.epoch > d.target {
		add(AssignmentDelayed, "Assignment delayed due to the configured initial rebalance delay.")
	}
	if layout.Problem != nil {
		list = append(list, *layout.Problem)
	}
	if d.shutdown != "" || b.Shutdown {
		add(ShutdownApplication, "Streams group member %s encountered a fatal error and requested a shutdown for the entire application.",
			cmp.Or(d.shutdown, m.ID))
	}
	if missing := slices.DeleteFunc(slices.Clone(cfg.Tags), func(tag string) bool { _, ok := m.Process.Tags[tag]; return ok }); len(missing) > 0 {
		add(MissingClientTags, "Missing required client tags for rack-aware standby assignment: [%s]. Configure them via 'client.tag.<tagKey>' in "+
			"your Streams config.", strings.Join(missing, ", "))
	}
	return list
}

// HeardStreams notes those parts of an accepted heartbeat that are not stored.
func (g *Consumer) HeardStreams(b StreamsBeat, answer StreamsAnswer) {
	if b.Shutdown && len(g.members) > 0 {
		g.shutdown = cmp.Or(g.shutdown, b.MemberID)
	}
	if b.Epoch < 0 {
		return
	}
	g.delayed = answer.delayed
	known := g.progress[b.MemberID]
	if b.Offsets != nil {
		known.Offsets = b.Offsets
	}
	if b.Ends != nil {
		known.Ends = b.Ends
	}
	g.progress[b.MemberID] = known
}

// Topology returns nil if no member has joined yet.
func (g *Consumer) Topology() *Topology { return g.topology }

// ProgressOf returns what a member has reported to this coordinator.
func (g *Consumer) ProgressOf(member string) Progress { return g.progress[member] }

// Layout returns the layout of the group's topology, which must be set.
func (g *Consumer) Layout(topics Catalog) *Layout {
	if g.layout == nil || g.layout.topology != g.topology || g.layout.revision != topics.Revision() {
		g.layout = g.topology.Layout(topics)
	}
	return g.layout
}

// EndpointsEpoch changes whenever Endpoints does, and is 0 if there are none. It is a hash, because a counter would repeat its numbers on the next
// coordinator, and members would keep old endpoints.
func (g *Consumer) EndpointsEpoch() int32 {
	if g.endpoints == nil {
		g.endpoints = new(int32)
		h := fnv.New32a()
		for _, m := range g.Members() {
			if m.Process.Endpoint != (Endpoint{}) {
				_, _ = fmt.Fprint(h, g.hash, m.Process.Endpoint, m.Assigned) // it sorts maps
				*g.endpoints = max(int32(h.Sum32()>>1), 1)
			}
		}
	}
	return *g.endpoints
}

// Served has the input partitions of the tasks of one endpoint, by role and topic.
type Served struct {
	Endpoint
	Partitions [2]map[string][]int32
}

// Endpoints returns where interactive queries find each partition.
func (g *Consumer) Endpoints(topics Catalog) (list []Served) {
	tasks := map[Endpoint]Assignment{}
	for _, m := range g.Members() {
		at := m.Process.Endpoint
		if at == (Endpoint{}) {
			continue
		}
		if tasks[at] == nil {
			tasks[at], list = Assignment{}, append(list, Served{Endpoint: at})
		}
		tasks[at].addAll(m.Assigned)
	}
	for i := range list {
		for _, role := range []Role{Active, Standby} {
			list[i].Partitions[role] = g.Layout(topics).inputs(tasks[list[i].Endpoint], role)
		}
	}
	return list
}

// inputs returns the partitions that tasks read. An input can have fewer partitions than its subtopology has tasks.
func (l *Layout) inputs(tasks Assignment, role Role) map[string][]int32 {
	partitions := map[string][]int32{}
	for _, s := range l.topology.Subtopologies {
		list := tasks[TaskKey(s.ID, role)]
		for _, name := range s.Inputs() {
			if n, _ := slices.BinarySearch(list, l.existing[name]); n > 0 {
				partitions[name] = list[:n]
			}
		}
	}
	return partitions
}
