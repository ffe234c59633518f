// Package replay writes records that only the old side of a failover has to the live topic, once. They are on the source of a STOPPED
// topic, before the gap of a topic that has failed back, or in a quarantine topic. Any broker can run a command: the metadata has the
// progress, and the live partition refuses a second copy of a batch. See ADR 46.
//
// A repair takes the same records, and deleted topics. It holds back those that could do harm, and moves groups. See DESIGN.md.
package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/pushing/fence"
	"github.com/hawserio/hawser/link/recovery/stranded"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

const (
	// workTime is when a command begins no more reads, and commandMax when it gives up on those that it has begun.
	workTime, commandMax = 30 * time.Second, 50 * time.Second
	// partitionsAtOnce are replayed at the same time. Each holds some MiB.
	partitionsAtOnce = 8
	// listedBytes limits the keys, values and headers that a dry run lists.
	listedBytes = 16 << 20
)

// Command replays topics, or lists their records.
type Command struct {
	Link   string   // with no Topics, all topics of this link
	Topics []string // STOPPED topics, mirror topics after a failback, or quarantine topics
	// OverwriteKeys also replays into compacted topics.
	OverwriteKeys bool
	Configs       map[string]string // credentials that may write to a live source
	ValidateOnly  bool
	Limit         int // how many records a dry run lists
	// Permit returns an error if the caller may not read one topic, and write to another. nil allows all.
	Permit func(read, write string) error
}

// Outcome is what a command has done with one topic, or would do.
type Outcome struct {
	Topic string
	// Origin is the quarantine topic that has the records. It is empty for the source. OnSource says that the live topic is there.
	Origin   string
	OnSource bool
	OnTarget bool   `json:",omitempty"` // it is on the target of the link
	Parts    []Part // only those with records
	// More says that the time of the command has ended first. The next one continues.
	More     bool
	Skipped  string // why the records were only counted. For a topic that was named, that is an error too
	Err      error
	Warnings []string
}

// Part is the records of one partition. Offsets are those of the origin, and To is exclusive.
type Part struct {
	Partition              int32
	From, To               kafka.Offset
	Records, Transactional int64
	Listed                 []batch.Record
}

// Records adds up the partitions.
func (o Outcome) Records() (n int64) {
	for _, p := range o.Parts {
		n += p.Records
	}
	return n
}

// Replayer runs the commands of this broker.
type Replayer struct {
	Broker *local.Broker
	// Source connects to the other cluster of a link for reading, and Target for writing.
	Source func(link kafka.TopicID) (source.Client, error)
	Target func(link kafka.TopicID, credentials map[string]string) (Partitions, error)
	// Admin connects with exactly these credentials. Without any, they are the link's own.
	Admin func(link kafka.TopicID, credentials map[string]string) (source.Target, error)
	// Principal returns the name of credentials on the source, or "".
	Principal func(ctx context.Context, link kafka.TopicID, credentials map[string]string) string
	// Footprint returns what sends the temporary changes of a repair.
	Footprint func(link kafka.TopicID) (*fence.Keeper, error)
	// MirrorAgain creates the successor of a mirror topic that was set aside.
	MirrorAgain func(ctx context.Context, name string, was *meta.Mirror)
	// Late returns what stopped groups have committed on the source of a move, for some moved topics or for all. It can be nil.
	Late func(ctx context.Context, link *meta.Link, topics []string) ([]LateCommits, error)
	// Pairs brings over the topics that the old Kafka of a pair has created just before a failover.
	Pairs PairTopics

	replayed  atomic.Int64
	repairing sync.Mutex
	sieves    sieves
	keysMax   int // replaces the constant in tests
}

// Replayed counts the records that this broker has replayed since its start.
func (r *Replayer) Replayed() int64 { return r.replayed.Load() }

// run is one command.
type run struct {
	*Replayer
	Command
	until   time.Time
	repairs bool

	mu                 sync.Mutex // guards the fields below, and the outcomes
	listed, listedSize int        // records of a dry run, and their bytes
}

// Run returns an outcome for each topic that was named, or that has something to tell.
func (r *Replayer) Run(ctx context.Context, cmd Command) ([]Outcome, error) {
	ctx, cancel := context.WithTimeout(ctx, commandMax)
	defer cancel()
	if !cmd.ValidateOnly {
		if err := r.prepare(ctx); err != nil {
			return nil, err
		}
	}
	run := &run{Replayer: r, Command: cmd, until: r.Broker.Now().Add(workTime)}
	jobs := planJobs(r.Broker.Metadata.Image(), cmd)
	run.askSources(ctx, jobs)
	var g errgroup.Group
	g.SetLimit(partitionsAtOnce)
	for _, j := range jobs {
		for _, s := range j.spans {
			g.Go(func() error {
				run.replaySpan(ctx, j, s)
				return nil
			})
		}
	}
	_ = g.Wait() // each job has its own error
	run.tellRead(ctx, jobs)
	var list []Outcome
	for _, j := range jobs {
		run.finish(ctx, j)
		if len(cmd.Topics) > 0 || len(j.Parts) > 0 || j.Err != nil || j.More || j.Skipped != "" || len(j.Warnings) > 0 {
			list = append(list, j.Outcome)
		}
	}
	return list, nil
}

// prepare also removes the records of topics and quarantine topics that are gone.
func (r *Replayer) prepare(ctx context.Context) error {
	return r.Broker.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
		gone := func(id kafka.TopicID) bool { return img.Topics[id] == nil && img.Deletions[id] == nil }
		for _, rec := range img.Replays {
			if (gone(rec.Topic) || rec.Aside && gone(rec.Origin)) && len(changes) < stored.BatchMax {
				changes = append(changes, meta.DeleteReplay(rec))
			}
		}
		return changes, nil
	})
}

// askSources drops the partitions whose sources end where mirroring stopped. Most do, and one request tells that for all.
func (r *run) askSources(ctx context.Context, jobs []*job) {
	byLink := map[kafka.TopicID][]*job{}
	for _, j := range jobs {
		if j.Origin == "" && !j.OnSource && len(j.spans) > 0 {
			byLink[j.mirror.Link] = append(byLink[j.mirror.Link], j)
		}
	}
	for link, some := range byLink {
		src, err := r.Source(link)
		var asked []kafka.TopicPartition
		for _, j := range some {
			for _, s := range j.spans {
				asked = append(asked, kafka.TopicPartition{Topic: j.mirror.SourceTopic, Partition: s.partition})
			}
			asked = append(asked, kafka.TopicPartition{Topic: j.mirror.SourceTopic, Partition: j.spans[len(j.spans)-1].partition + 1})
		}
		if err != nil {
			for _, j := range some {
				j.fail(err)
			}
			continue
		}
		ends := src.Ends(ctx, asked)
		for _, j := range some {
			n := len(j.spans) + 1
			j.narrow(ends[:n])
			ends = ends[n:]
			if len(j.spans) == 0 {
				continue
			}
			if follows, err := stranded.Follows(ctx, src, j.mirror.SourceTopic); follows || err != nil {
				j.fail(err) // a source that mirrors this topic has no records of its own
			}
		}
	}
}

func (r *run) late() bool { return r.Broker.Now().After(r.until) }

func (r *run) replaySpan(ctx context.Context, j *job, s span) {
	p := &partitionRun{run: r, ctx: ctx, job: j, span: s, found: Part{Partition: s.partition}}
	err := errTime
	if !r.late() {
		err = p.work()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if p.found.Records > 0 {
		j.Parts = append(j.Parts, p.found)
	}
	j.keyed = j.keyed || p.keyed
	if p.held.Records > 0 {
		j.held = append(j.held, p.held)
	}
	j.Warnings = append(j.Warnings, p.warnings...)
	if errors.Is(err, errTime) {
		j.More = true
	} else if err != nil && j.Err == nil {
		j.Err = fmt.Errorf("partition %d: %w", s.partition, err)
	}
}

// lists reports whether a dry run still has room for a record.
func (r *run) lists(record batch.Record) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.ValidateOnly || r.listed >= r.Limit || r.listedSize > listedBytes {
		return false
	}
	r.listed, r.listedSize = r.listed+1, r.listedSize+sizeOf(record)
	return true
}

func (r *run) finish(ctx context.Context, j *job) {
	j.noteHeld()
	slices.SortFunc(j.Parts, func(a, b Part) int { return cmp.Compare(a.Partition, b.Partition) })
	slices.Sort(j.Warnings)
	switch n := j.Records(); {
	case n == 0:
		j.More = j.More && j.refusal == ""
	case j.refusal != "":
		j.Skipped, j.More = j.refusal, false
		if len(r.Topics) > 0 {
			j.Err = errors.New(j.refusal)
		}
	default:
		j.Warnings = append(j.Warnings, r.readTwice(ctx, j)...)
		if !r.ValidateOnly {
			r.replayed.Add(n)
			r.Broker.Events.Emit(event.RecordsReplayed{Link: j.link, Topic: j.Topic, Origin: j.Origin, Records: n, OnSource: j.OnSource})
		}
	}
}
