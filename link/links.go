package link

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/check/verify"
	"github.com/hawserio/hawser/link/clients"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/mirroring/connection"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/repair/replay"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/rolechange"
	"github.com/hawserio/hawser/meta"
)

// Links is all links of this cluster.
type Links struct {
	*clients.Front

	env    Env
	cancel context.CancelFunc
	wait   sync.WaitGroup

	mu      sync.Mutex // guards the fields below
	ctx     context.Context
	running map[kafka.TopicID]*runner // by link id; empty before Start
	// followed is the newest image that running matches. It is nil before Start.
	followed *meta.Image
	closed   bool
	led      map[int32]bool // partitions of __consumer_offsets that this broker leads. Links are coordinated there, as groups are

	memory    atomic.Int64 // bytes of source answers that each link may hold
	verifying verify.Verifications
	replayer  replay.Replayer
	broker    *local.Broker      // what the parts of all links use of this cluster
	local     *connection.Local  // how this cluster connects to others
	roles     *rolechange.Broker // the same, for reversals and restores
}

// New makes the links over metadata; Start runs them.
func New(env Env) *Links {
	ls := &Links{env: env.filled(), running: map[kafka.TopicID]*runner{}, led: map[int32]bool{}}
	ls.broker = &local.Broker{
		Metadata: env.Metadata, Partitions: env.Partitions, Groups: env.Groups, Transactions: env.Transactions, OpenTopic: env.OpenTopic,
		ConfigsChanged: env.ConfigsChanged, Events: ls.env.Events, Logger: ls.env.Logger, Now: ls.env.Now, NewID: kafka.NewTopicID,
		Cluster: env.Cluster, CreatesAtOnce: env.CreatesAtOnce, DeleteTopic: env.DeleteTopic, Audit: env.Audit,
		TopicConfigs: env.TopicConfigs, Shares: env.Shares, Streams: env.Streams, Sinks: env.Sinks, Clusters: ls.clusters,
	}
	ls.local = &connection.Local{Broker: ls.broker, Version: env.Version, Dial: ls.env.Dial, Listener: env.Local, State: func(id kafka.TopicID) string { return stateOf(ls, id) }}
	ls.replayer.Broker, ls.replayer.Source, ls.replayer.Target = ls.broker, ls.replaySource, ls.replayTarget
	ls.replayer.Admin = ls.connectAs
	ls.replayer.Principal = ls.principalOf
	ls.replayer.Footprint = ls.footprintOf
	ls.replayer.MirrorAgain = ls.mirrorAgain
	ls.replayer.Late = ls.lateCommits
	ls.replayer.Pairs = pairTopics{ls}
	ls.Front = clients.NewFront(ls.broker, clients.Env{Listeners: ls.env.Listeners, Serve: env.Serve, HasAuthorizer: env.Broker.Authorizer,
		LinkOf: func(id kafka.TopicID) *clients.Link {
			if r := ls.runner(id); r != nil {
				return r.clients
			}
			return nil
		}})
	ls.verifying.Broker, ls.verifying.Sign = ls.broker, ls.env.Sign
	ls.roles = &rolechange.Broker{Broker: ls.broker, Ahead: true, Runner: func(link kafka.TopicID) *rolechange.Runner {
		if r := ls.runner(link); r != nil {
			return r.roles
		}
		return nil
	}}
	return ls
}

// Start begins mirroring and the tasks of every link, and finishes what a crash interrupted. It
// returns when all are under way; ctx bounds nothing after that.
func (ls *Links) Start(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	ls.mu.Lock()
	if ls.closed || ls.ctx != nil {
		ls.mu.Unlock()
		return nil
	}
	ls.ctx, ls.cancel = context.WithCancel(context.WithoutCancel(ctx))
	run := ls.ctx
	ls.mu.Unlock()

	ls.follow(ls.env.Metadata.Image())
	ls.wait.Go(func() {
		ls.env.Metadata.Watch(run, func(_, img *meta.Image) { ls.follow(img) })
	})
	return nil
}

// Close stops all of it and waits.
func (ls *Links) Close() {
	ls.mu.Lock()
	if ls.closed {
		ls.mu.Unlock()
		return
	}
	ls.closed = true
	if ls.cancel != nil {
		ls.cancel()
	}
	list := slices.Collect(maps.Values(ls.running))
	ls.mu.Unlock()
	for _, r := range list {
		r.close()
	}
	ls.wait.Wait()
}

// stateOf is the link_state of a link.
func stateOf(ls *Links, id kafka.TopicID) string {
	if r := ls.runner(id); r != nil {
		return r.remote.State().String()
	}
	return mirror.LinkUnknown.String()
}

// runner finds the runner of a link. It returns nil before Start.
func (ls *Links) runner(id kafka.TopicID) *runner {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return ls.running[id]
}

// named finds a link's record by name.
func (ls *Links) named(name string) (*meta.Image, *meta.Link, error) {
	img := ls.env.Metadata.Image()
	rec := img.Links[img.LinkIDs[name]]
	if rec == nil {
		return img, nil, failure.NoLink(name)
	}
	return img, rec, nil
}

// TopicsChanged makes each link compare its mirrors with the topics, as after a crash. It stops fetching those without one, and removes their
// records.
func (ls *Links) TopicsChanged() {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	for _, r := range ls.running {
		r.Wake()
	}
}

// OffsetsSet is called when a client that is not a member has set the offsets of a group, as tools for resets do.
func (ls *Links) OffsetsSet(group string, topics []string) {
	for _, topic := range topics {
		if r := following(ls, topic); r != nil {
			r.tasks.ReplacedOffsets(group, topic)
		}
	}
}

// SyncsOffsets returns the name of the link that syncs a group's offsets on a topic from the source, or "" if none does.
func (ls *Links) SyncsOffsets(group, topic string) string {
	if r := following(ls, topic); r != nil && r.tasks.SyncsOffsets(group) {
		return r.name
	}
	return ""
}

// CannotSync reports whether a link syncs a group's offsets on a mirror topic, but cannot now: the source is unreachable, or the topic is paused
// or has failed, or the source has lost its offsets.
func (ls *Links) CannotSync(group, topic string) bool {
	img := ls.env.Metadata.Image()
	rec := img.Mirrors[img.TopicIDs[topic]]
	if rec == nil {
		return false
	}
	state, r := stored.NewMirror(rec, img.Topics[rec.Topic]).State, ls.runner(rec.Link)
	if !state.Live() || r == nil || !r.tasks.SelectsGroup(group) {
		return false
	}
	if link := img.Links[rec.Link]; link != nil && link.OffsetsLog != nil && link.OffsetsLog.LostMs != 0 {
		return true
	}
	_, coordinates := ls.coordinator(rec.Link)
	// One failed check counts, because the link stays reachable until several have failed.
	return !state.Fetches() || !r.remote.Reachable() || r.remote.Health().Problem.Code != "" || coordinates && r.tasks.OffsetsFail()
}

// following returns the link whose mirror topic the topic is, or nil if it follows no source.
func following(ls *Links, topic string) *runner {
	img := ls.env.Metadata.Image()
	rec := img.Mirrors[img.TopicIDs[topic]]
	if rec == nil || !stored.NewMirror(rec, img.Topics[rec.Topic]).State.Follows() {
		return nil
	}
	return ls.runner(rec.Link)
}
