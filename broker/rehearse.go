package broker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/broker/clone"
	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/handler"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/recovery/rehearsal"
	"github.com/hawserio/hawser/link/recovery/rewind"
	"github.com/hawserio/hawser/link/recovery/window"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// RehearseConfig is how a clone is started.
type RehearseConfig struct {
	Client           *client.Client // of the cluster with the mirror topics
	Link             string
	Request          api.RehearsalRequest
	Dir              string // empty, and removed by the caller
	Kafka, Advertise string
	Settings         map[string]string // only secrets are taken from them
	Version          string
	// Ready is called when the clone accepts writes.
	Ready func(address string, planned api.RehearsalPlanned, took time.Duration)
}

// reportTime is how long the end of a rehearsal waits for the cluster.
const reportTime = 30 * time.Second

// Rehearse runs a writable clone of the mirror topics of a link until ctx ends. It returns the signed report, also beside an error if the
// clone has failed after its start.
func Rehearse(ctx context.Context, cfg RehearseConfig, stderr io.Writer) (signed string, _ error) {
	begun := time.Now()
	r, err := cfg.Client.StartRehearsal(ctx, cfg.Link, cfg.Request)
	if err != nil {
		return "", err
	}
	running, fail := context.WithCancelCause(context.WithoutCancel(ctx))
	var alive sync.WaitGroup
	defer alive.Wait()
	defer fail(nil)
	c := &cloning{mirror: &clone.Mirror{Client: cfg.Client, Link: cfg.Link, ID: r.ID, Fail: fail}, running: running}
	alive.Go(func() { c.mirror.KeepAlive(running, time.Duration(r.LeaseMs)*time.Millisecond) })
	b, err := c.start(ctx, cfg, r.Clone, stderr)
	took := time.Since(begun)
	var failed error
	if err == nil {
		cfg.Ready(b.kafka.Advertised(b.first), r.Planned, took)
		select {
		case <-ctx.Done():
		case <-running.Done():
			failed = context.Cause(running)
		case failed = <-b.Failed():
		}
		fail(nil)
		_ = b.Close(context.WithoutCancel(ctx)) // its data is thrown away
	}
	ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), reportTime)
	defer cancel()
	if err != nil {
		_ = cfg.Client.CancelRehearsal(ending, cfg.Link, r.ID) // otherwise its lease ends it
		return "", fmt.Errorf("start the clone: %w", err)
	}
	observed := c.clients.Observed(c.Clone)
	observed.ReadyMs = took.Milliseconds()
	if failed == nil && !observed.Worked() && len(observed.Refused) > 0 {
		failed = errors.New("no client could read, write or join a group. See the refused requests")
	}
	if failed != nil {
		observed.Failure, failed = failed.Error(), fmt.Errorf("the rehearsal has failed: %w", failed)
	}
	err = clone.Retry(ending, func() (err error) {
		signed, err = cfg.Client.EndRehearsal(ending, cfg.Link, r.ID, observed)
		return err
	})
	if err != nil && failed == nil {
		failed = fmt.Errorf("get the report: %w", err)
	}
	return signed, failed
}

// cloning is what a clone has beyond a regular broker.
type cloning struct {
	rehearsal.Clone
	mirror  *clone.Mirror
	clients clone.Clients
	running context.Context
	topics  map[kafka.TopicID]rehearsal.Topic // by their IDs in the clone
}

func (c *cloning) start(ctx context.Context, cfg RehearseConfig, described []byte, stderr io.Writer) (*Broker, error) {
	if err := json.Unmarshal(described, &c.Clone); err != nil || c.Format != rehearsal.Format {
		return nil, errors.New("the cluster describes it in another format. Use the version of hawser that the cluster runs")
	}
	set, err := clone.Settings(c.Broker, cfg.Settings, cfg.Kafka, cfg.Advertise)
	if err != nil {
		return nil, err
	}
	c.topics = make(map[kafka.TopicID]rehearsal.Topic, len(c.Topics))
	for _, t := range c.Topics {
		c.topics[kafka.NewTopicID()] = t
	}
	return Start(ctx, Config{Dir: cfg.Dir, Advertise: cfg.Advertise, NodeID: 1, Settings: set, Version: cfg.Version, clone: c,
		Logger: slog.New(slog.NewTextHandler(stderr, &slog.HandlerOptions{Level: slog.LevelError}))})
}

// configure makes the partitions of a clone stop as planned, and keeps them from removing records. A nil cloning changes nothing.
func (c *cloning) configure(cfg partition.Config) partition.Config {
	if c == nil {
		return cfg
	}
	cfg.Gap = func(topic kafka.TopicID) int64 { return c.topics[topic].Gap }
	cfg.Commits = func(id kafka.PartitionID) []kafka.ProducerID { return c.topics[id.Topic].Parts[id.Partition].Commits }
	cfg.Kept = func(id kafka.PartitionID) (partition.Kept, bool) {
		return partition.Kept{}, c.topics[id.Topic].Name != ""
	}
	return cfg
}

// observer returns nil for a nil cloning.
func (c *cloning) observer() func(handler.Observed) {
	if c == nil {
		return nil
	}
	return c.clients.Note
}

// cloningAtOnce is how many topics of a clone are stored or opened at the same time.
const cloningAtOnce = 16

// openClone gives a new broker the state that a failover would leave. It mirrors the open transactions, and then stops as any mirror does.
func (b *Broker) openClone(ctx context.Context) error {
	c := b.cfg.clone
	if c == nil {
		return nil
	}
	var g errgroup.Group
	g.SetLimit(cloningAtOnce)
	for changes := range slices.Chunk(c.records(), stored.BatchMax/2) { // the two records of a topic stay together
		g.Go(func() error {
			return b.meta.Update(ctx, func(*meta.Image) ([]meta.Change, error) { return changes, nil })
		})
	}
	if err := g.Wait(); err != nil {
		return fmt.Errorf("store topics, users and ACLs: %w", err)
	}
	each := func(id kafka.TopicID, do func(of kafka.PartitionID, part rehearsal.Part, p *partition.Partition) error) (err error) {
		for n, part := range c.topics[id].Parts {
			p := b.owner.Get(kafka.PartitionID{Topic: id, Partition: int32(n)})
			if err = p.Err(); err == nil {
				err = do(kafka.PartitionID{Topic: c.topics[id].ID, Partition: int32(n)}, part, p)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
	for id := range c.topics {
		g.Go(func() error {
			if err := b.topics.Open(ctx, id); err != nil {
				return err
			}
			return each(id, func(of kafka.PartitionID, part rehearsal.Part, p *partition.Partition) error {
				return c.mirror.CopyOpen(ctx, of, part, p)
			})
		})
	}
	err := g.Wait()
	if err == nil {
		err = b.owner.StopMirrors(ctx, slices.Collect(maps.Keys(c.topics)), "")
	}
	var positions []group.Position
	shares := map[string][]offsetplan.Share{}
	for id, t := range c.topics {
		positions = append(positions, rewind.Positions(t.Name, t.Groups)...)
		window.AddShares(shares, t.Name, t.Shares)
		if err == nil {
			err = each(id, func(of kafka.PartitionID, part rehearsal.Part, p *partition.Partition) error {
				p.Inherit(c.mirror.Inherited(c.running, of, part))
				return nil
			})
		}
	}
	if err != nil {
		return err
	}
	for name, list := range shares {
		if _, err := b.shares.States.Replace(ctx, name, leaders.SharePositions(list)); err != nil {
			return err
		}
	}
	return b.groups.SetPositions(ctx, nil, positions)
}

// records returns the metadata of a clone, the topics first.
func (c *cloning) records() (changes []meta.Change) {
	for id, t := range c.topics {
		entries := &meta.Partitions{Topic: id, List: make([]meta.Partition, len(t.Parts))}
		for n, part := range t.Parts {
			entries.List[n] = (meta.Partition{Role: meta.RoleMirror, Epoch: part.Epoch})
			if part.Base > 0 {
				entries.List[n].Jumps = []meta.Jump{{To: part.Base, Reset: true}}
			}
		}
		changes = append(changes, meta.PutPartitions(entries), meta.PutTopic(&meta.Topic{ID: id, Name: t.Name, Partitions: int32(len(t.Parts)),
			ReplicationFactor: t.ReplicationFactor, Configs: t.Configs, CreatedMs: time.Now().UnixMilli(), ShownID: t.Shown}))
	}
	for _, a := range c.ACLs {
		a.Link = kafka.TopicID{}
		changes = append(changes, meta.PutACL(a))
	}
	for _, u := range c.Users {
		changes = append(changes, meta.PutScram(&meta.Scram{User: u.Name, Mechanism: u.Mechanism, Iterations: u.Iterations, Plain: u.Plain,
			Salt: meta.NewSecret(string(u.Salt)), StoredKey: meta.NewSecret(string(u.StoredKey)), ServerKey: meta.NewSecret(string(u.ServerKey))}))
	}
	for _, q := range c.Quotas {
		q.Link = kafka.TopicID{}
		changes = append(changes, meta.PutQuota(q))
	}
	for entity, set := range c.Groups {
		changes = append(changes, meta.PutConfigs(entity, set))
	}
	return changes
}
