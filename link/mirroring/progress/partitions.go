// Package progress assigns the mirror partitions of a link to fetchers, and tracks for each one its lag, its RPO and its errors. This is work
// for each partition, so in a cluster it belongs to the partition's leader. Work that is done once for a link is in packages task, failover,
// rolechange and recopy.
package progress

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/mirroring/rpo"
	"github.com/hawserio/hawser/link/recovery/rescue"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Link is what fetching needs of the link that it belongs to.
type Link interface {
	Settings() settings.Settings
	Source() (source.Client, error)
	// MayFetch reports whether the link fetches at all now, and Reachable whether the source answered when it was last checked.
	MayFetch() bool
	Reachable() bool
	// Check makes the link check its source now, and Wake makes it look at its mirror topics.
	Check()
	Wake()
}

// Pool is what links use of fetcher.Pool.
type Pool interface {
	Assign(list []fetcher.Assignment)
	Reconfigure(cfg fetcher.Config)
	Status(mirror kafka.TopicPartition) fetcher.Status
	Heard(mirror kafka.TopicPartition) time.Time
	CaughtUp(ctx context.Context, topics []fetcher.Checked) []fetcher.Verdict
	Prefer(mirror kafka.TopicPartition)
	Times() event.Times
	Close()
}

// NewPool makes a Pool.
type NewPool func(fetcher.Source, fetcher.Config, func(fetcher.Event)) Pool

// RPOFile is what links use of rpo.File.
type RPOFile interface {
	Append(list []rpo.Entry) error
	Last(id kafka.PartitionID) []rpo.Entry
}

var (
	_ Pool    = (*fetcher.Pool)(nil)
	_ RPOFile = (*rpo.File)(nil)
)

// Partitions is the mirror partitions of one link.
type Partitions struct {
	broker  *local.Broker
	link    Link
	id      kafka.TopicID // the link's
	name    string        // the link's
	newPool NewPool
	rpoFile RPOFile // nil for none

	truncations truncations
	findings    findings
	ends        ends
	followed    followed
	refusals    refusals

	mu       sync.Mutex                          // guards the fields below
	pool     Pool                                // nil while there is no connection
	assigned map[kafka.TopicPartition]assignment // replaced, and never changed
	basis    basis                               // of assigned
	shared   func(fetcher.Config) fetcher.Config // reduces the limits while topics are copied again; nil otherwise
}

// basis is all that the assignments depend on.
type basis struct {
	img      *meta.Image
	pool     Pool
	turnover uint64
	mayFetch bool
}

// assignment has the values of a partition whose change requires a new Assign.
type assignment struct {
	source kafka.TopicPartition
	id     kafka.TopicID
	target fetcher.Target
	saver  rescue.Partition
}

// New makes the partitions of a link. Open begins to fetch them.
func New(broker *local.Broker, link Link, id kafka.TopicID, name string, newPool NewPool, rpoFile RPOFile) *Partitions {
	return &Partitions{
		broker: broker, link: link, id: id, name: name, newPool: newPool, rpoFile: rpoFile, assigned: map[kafka.TopicPartition]assignment{},
		truncations: truncations{list: map[kafka.TopicPartition]truncation{}},
		findings:    findings{faulty: map[kafka.TopicPartition]bool{}, lost: map[kafka.TopicPartition]int64{}},
		ends:        ends{list: map[kafka.TopicPartition]known{}},
		refusals:    refusals{last: map[kafka.TopicID]time.Time{}},
		followed:    followed{leaves: make(chan struct{}, 1)},
	}
}

// Open makes the pool that fetches from a source. Assign says what it fetches.
func (f *Partitions) Open(src fetcher.Source) {
	cfg := f.link.Settings().Fetch
	f.mu.Lock()
	defer f.mu.Unlock()
	f.pool = f.newPool(src, f.share(cfg), f.onEvent)
}

// Close ends all fetching, and keeps what is known of the source. It must return before Open is called for another connection: two pools must
// never append to one partition.
func (f *Partitions) Close() {
	f.mu.Lock()
	pool, before := f.pool, f.assigned
	f.mu.Unlock()
	if pool == nil {
		return
	}
	f.remember(pool, before, nil)
	f.mu.Lock()
	f.pool, f.assigned = nil, map[kafka.TopicPartition]assignment{}
	f.mu.Unlock()
	f.findings.keep(nil)
	pool.Close()
}

// IsOpen reports whether there is a pool.
func (f *Partitions) IsOpen() bool { return f.current() != nil }

func (f *Partitions) current() Pool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.pool
}

// Share reduces what fetching may use, for other fetching over the same link. Nil ends that.
func (f *Partitions) Share(left func(fetcher.Config) fetcher.Config) {
	f.mu.Lock()
	changed := (f.shared == nil) != (left == nil)
	f.shared = left
	f.mu.Unlock()
	if changed {
		f.Reconfigure()
	}
}

// Reconfigure applies the link's configs to the pool.
func (f *Partitions) Reconfigure() {
	cfg := f.link.Settings().Fetch
	f.mu.Lock()
	pool := f.pool
	cfg = f.share(cfg)
	f.mu.Unlock()
	if pool != nil {
		pool.Reconfigure(cfg)
	}
}

// share needs mu.
func (f *Partitions) share(cfg fetcher.Config) fetcher.Config {
	if f.shared == nil {
		return cfg
	}
	return f.shared(cfg)
}

// Assign gives the pool the partitions that must be fetched now. When it returns, nothing more is appended to any other partition. mirrors are
// those of img.
func (f *Partitions) Assign(img *meta.Image, mirrors []stored.Mirror) {
	defer f.followed.reach(img.Revision)
	pool := f.current()
	now := basis{img, pool, f.broker.Partitions.Turnover(), f.link.MayFetch()}
	f.mu.Lock()
	before, same := f.assigned, f.basis == now
	f.basis = now
	f.mu.Unlock()
	if same {
		f.findings.keep(before)
		return
	}
	f.noteMoves(img, mirrors)
	if pool == nil {
		return
	}
	want := make(map[kafka.TopicPartition]assignment, len(before))
	if now.mayFetch {
		for _, m := range mirrors {
			f.wanted(img, m, want)
		}
	}
	f.findings.keep(want)
	if maps.Equal(want, before) {
		return
	}
	f.passOn(img, pool, before)
	f.remember(pool, before, want) // before the change, so that Status always finds the values in the pool or here
	f.mu.Lock()
	f.assigned = want
	f.mu.Unlock()
	list := make([]fetcher.Assignment, 0, len(want))
	for tp, a := range want {
		list = append(list, fetcher.Assignment{Source: a.source, SourceID: a.id, Mirror: tp, Target: a.target, Saver: a.saver})
	}
	pool.Assign(list)
}

// wanted adds the partitions of a mirror topic that are to be fetched: those that are open here as mirrors. One that is being created comes with
// a later call.
//
// The stored role counts, not the one that Offsets shows. That one is frozen while the fetcher itself truncates the partition or skips a gap.
func (f *Partitions) wanted(img *meta.Image, m stored.Mirror, want map[kafka.TopicPartition]assignment) {
	states := img.Partitions[m.Topic.ID]
	if !m.State.Fetches() || m.Rec.Paused || states == nil {
		return
	}
	for p := range m.Topic.Partitions {
		if int(p) >= len(states.List) || states.List[p].Role != meta.RoleMirror {
			continue
		}
		if m.State == mirror.PendingRestore && states.List[p].Cutting != nil {
			continue // what is about to be truncated is not compared with the source
		}
		part := f.broker.Partitions.Mirror(kafka.PartitionID{Topic: m.Topic.ID, Partition: p})
		if part == nil {
			continue
		}
		want[kafka.TopicPartition{Topic: m.Topic.Name, Partition: p}] = assignment{
			source: kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: p},
			id:     m.Rec.SourceTopicID,
			target: part,
			saver:  rescue.Partition{Broker: f.broker, ID: kafka.PartitionID{Topic: m.Topic.ID, Partition: p}},
		}
	}
}

// Status is all that is known of a mirror partition.
func (f *Partitions) Status(m stored.Mirror, p int32) fetcher.Status {
	tp := kafka.TopicPartition{Topic: m.Topic.Name, Partition: p}
	s := unknown()
	f.mu.Lock()
	pool := f.pool
	_, assigned := f.assigned[tp]
	f.mu.Unlock()
	fetches := m.State.Fetches() && !m.Rec.Paused && f.link.MayFetch()
	switch {
	case pool == nil:
	case fetches:
		s = pool.Status(tp)
	case assigned: // it is about to be taken from the pool
		s = pool.Status(tp)
		s.Fault, s.Err, s.Since, s.FetchedBytes = unknown().Fault, nil, time.Time{}, 0
	}
	return f.complete(s, m, tp)
}

func unknown() fetcher.Status {
	return fetcher.Status{SourceEnd: -1, SourceStart: -1, LastFetched: -1, LagRecords: -1}
}

// Times is how long fetches took. It is empty while the link has no pool.
func (f *Partitions) Times() event.Times {
	if pool := f.current(); pool != nil {
		return pool.Times()
	}
	return event.Times{}
}
