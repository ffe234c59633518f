package task

import (
	"context"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/schemas"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// Link is what tasks need of the link that they belong to.
type Link interface {
	Settings() settings.Settings
	State() mirror.LinkHealth
	// Source returns the present connection. KnownSource does so once the link knows which cluster it must lead to.
	Source() (source.Client, error)
	KnownSource() (source.Client, error)
	// Call sends a request to the other cluster. Link is what that said of the link there; nil if it has none.
	Call(ctx context.Context, ask protocol.Ask) ([]byte, error)
	Link() (*protocol.LinkInfo, mirror.Problem)
}

// Topics creates mirror topics, and partitions of them.
type Topics interface {
	CreateMirror(ctx context.Context, source string) error
	Widen(ctx context.Context, topic kafka.TopicID, partitions int32) error
	// CaughtUpOnce returns the mirror topics that have had all records of their sources at some moment.
	CaughtUpOnce(ctx context.Context, mirrors []stored.Mirror) []stored.Mirror
}

// Roles is what the tasks ask about reversals and restores.
type Roles interface {
	// Groups lists the groups that have committed offsets for the source of a topic that is being reversed, if they are known.
	Groups(m stored.Mirror) (groups []string, known bool)
	Busy() bool
}

// Tasks is the tasks of one link.
type Tasks struct {
	// Leftovers returns the ACLs that this cluster's earlier fences and locks may have left on the source. It can be nil.
	Leftovers func() map[aclplan.ACL]bool

	broker  *local.Broker
	link    Link
	topics  Topics
	roles   func() Roles
	schemas *schemas.Syncer
	guard   Guard         // nil for none
	id      kafka.TopicID // the link's
	name    string        // the link's

	configs *Configs
	acls    *ACLs

	quotaBrokers source.Turns
	offsets      *Offsets
	// remoteOffsets copies offsets that were committed on the other cluster's mirror topics of this cluster's topics (REMOTE_MIRROR).
	remoteOffsets *Offsets
	runners       runners
	last          lastSyncs
	first         firstSyncs
	rest          offsetsRest
	heard         heard
	sourceGroups  map[string]bool // see noteSourceGroups. Only the periodic offset sync uses it
	waiting       waitingConfigs
	appeared      appearances
	listed        atomic.Pointer[[]topicplan.SourceTopic]
	refusals      atomic.Pointer[map[string]string] // of the last run of AutoCreate, by source topic

	mu     sync.Mutex // guards the fields below
	counts OffsetCounts
	told   map[string]time.Time // when ReplacedOffsets last told of a group and topic
	placed map[placement]bool
}

// runners has a runner for each task.
type runners struct{ configs, offsets, autoCreate, acls, quotas, schemas *Runner }

func (r runners) all() []*Runner {
	return []*Runner{r.configs, r.offsets, r.autoCreate, r.acls, r.quotas, r.schemas}
}

// New makes the tasks of a link. Run runs them.
func New(broker *local.Broker, link Link, topics Topics, roles func() Roles, syncer *schemas.Syncer, id kafka.TopicID, name string) *Tasks {
	t := &Tasks{broker: broker, link: link, topics: topics, roles: roles, schemas: syncer, id: id, name: name, last: newLastSyncs(),
		first: firstSyncs{caughtUp: map[kafka.TopicID]bool{}}}
	here := thisCluster{t}
	src := link.KnownSource
	t.configs = &Configs{Source: src, Here: here, Include: t.include, Seen: t.noteConfigs, CopySet: t.copySetConfigs, Hurried: t.inEmergency, InTurn: t.configsInTurn,
		KeepsShapes: t.keepsShapes, StoreShapes: t.storeShapes, HasTarget: t.hasTarget, Migrates: t.migrates}
	t.offsets = &Offsets{
		Source: src, Here: here,
		Matches: func() func(string) bool { return link.Settings().Offsets.Filters.MatchLocal },
		Crosses: func() func(string) bool { return t.remoteFilters().MatchRemote },
		Prefix:  func() string { return link.Settings().Offsets.GroupPrefix },
		Count:   t.count,
		Hurried: func() bool { return roles().Busy() },
	}
	t.remoteOffsets = &Offsets{
		Source: src, Here: writable{here},
		Matches: func() func(string) bool { return link.Settings().Offsets.Filters.MatchRemote },
		Crosses: func() func(string) bool { return t.remoteFilters().MatchLocal },
		Prefix:  func() string { return "" },
		Count:   t.count,
	}
	t.offsets.judge = &judge{tasks: t}
	t.offsets.hearing, t.offsets.dropUnheard = t.hearing, t.dropUnheard
	t.offsets.own = &ownPositions{t, t.offsets, meta.RoleMirror}
	t.remoteOffsets.own = &ownPositions{t, t.remoteOffsets, meta.RoleOpen}
	if broker.Shares != nil {
		t.offsets.Shares, t.remoteOffsets.Shares = t.sharesWriter(meta.RoleMirror), t.sharesWriter(meta.RoleOpen)
	}
	create := &AutoCreate{
		Source: src, Here: here, AtOnce: broker.CreatesAtOnce,
		Prefix:  func() string { return link.Settings().Prefix },
		Filters: t.createFilters,
		Listed:  t.noteListed,
		Refused: t.noteRefused,
		Cluster: broker.Metadata.Image().Cluster.ID,
	}
	t.acls = &ACLs{
		Source: src, Here: here, Match: t.aclMatch, FromHere: t.aclsFromHere, Moved: t.Moved,
		Remaining:   func() aclplan.Remaining { return t.remaining(t.broker.Metadata.Image()) },
		OfTopics:    func() bool { return link.Settings().ACLs.OfTopics() },
		TopicPrefix: func() string { return link.Settings().Prefix },
		GroupPrefix: func() string { return link.Settings().Offsets.GroupPrefix },
	}
	t.runners = runners{
		configs:    t.runner(TopicConfigsSync, t.configConditions, t.configs.Run),
		offsets:    t.runner(ConsumerOffsetSync, t.offsetConditions, t.syncOffsetsIfDue),
		autoCreate: t.runner(AutoCreateMirror, t.createConditions, create.Run),
		acls:       t.runner(ACLSync, t.aclConditions, t.acls.Run),
		quotas:     t.runner(QuotaSync, t.quotaConditions, t.syncQuotas),
		schemas:    t.runner(SchemaSync, t.schemaConditions, t.syncSchemas),
	}
	return t
}

func (t *Tasks) runner(name string, conditions func() Conditions, run func(context.Context) Result) *Runner {
	return NewRunner(name, conditions, run, func(from, to string, first mirror.Problem) {
		t.broker.Events.Emit(event.TaskStateChanged{Link: t.name, Task: name, From: from, To: to, Code: first.Code, Text: first.Text})
	})
}

// Run runs all tasks until ctx ends.
func (t *Tasks) Run(ctx context.Context) {
	defer t.heard.forget() // the next coordinator reads newer commits
	var all sync.WaitGroup
	all.Go(func() { t.followCommits(ctx) })
	all.Go(func() { t.followUsers(ctx) })
	for _, r := range t.runners.all() {
		all.Go(func() { r.Loop(ctx) })
	}
	all.Wait()
}

// Poke starts a run of every task.
func (t *Tasks) Poke() {
	for _, r := range t.runners.all() {
		r.Poke()
	}
}

// PokeForSwitch is Poke without the offsets, which a planned failover syncs itself.
func (t *Tasks) PokeForSwitch() {
	for _, r := range t.runners.all() {
		if r != t.runners.offsets {
			r.Poke()
		}
	}
}

// Info is the state of a task, and what its last run found.
type Info struct {
	Name, State string
	Problems    []mirror.Problem
}

// Infos describes the tasks.
func (t *Tasks) Infos() []Info {
	var list []Info
	for _, r := range t.runners.all() {
		state, problems := r.Status()
		if (r == t.runners.quotas || r == t.runners.schemas) && state == StateNotConfigured {
			continue // clients of the REST API that do not use them know only the other four
		}
		list = append(list, Info{r.Name(), state, problems})
	}
	return list
}

// PushInfos is Infos for a link with the mode PUSH, whose pushes do the work of its syncs. acls and quotas are their problems.
func (t *Tasks) PushInfos(syncs settings.Push, acls, quotas mirror.Problem) []Info {
	info := func(name string, enabled bool, problem mirror.Problem) Info {
		switch blocked := t.blocked(); {
		case !enabled:
			return Info{name, StateNotConfigured, nil}
		case blocked != "":
			return Info{name, blocked, nil}
		case problem.Code != "":
			return Info{name, StateInError, []mirror.Problem{problem}}
		}
		return Info{name, StateActive, nil}
	}
	list := []Info{info(TopicConfigsSync, true, mirror.Problem{}), info(ConsumerOffsetSync, syncs.Offsets.Wanted(), mirror.Problem{}),
		info(AutoCreateMirror, false, mirror.Problem{}), info(ACLSync, syncs.ACLs.Enabled, acls)}
	if syncs.Quotas.Enabled {
		list = append(list, info(QuotaSync, true, quotas))
	}
	return list
}

// count adds up what offset syncs have done.
func (t *Tasks) count(c OffsetCounts) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.counts.Written += c.Written
	t.counts.Lowered += c.Lowered
	t.counts.Raised += c.Raised
	t.counts.Equal += c.Equal
}

// blocked is the link's state if it prevents tasks from running.
func (t *Tasks) blocked() string {
	switch t.link.State() {
	case mirror.LinkPaused:
		return StateLinkPaused
	case mirror.LinkFailed:
		return StateLinkFailed
	case mirror.LinkUnavailable:
		return StateLinkUnavailable
	case mirror.LinkUnknown:
		return StateUnknown
	}
	return ""
}

// blockedOrFailedOver is blocked for the tasks that change more than mirror topics. Changes flow only away from the live cluster.
func (t *Tasks) blockedOrFailedOver() string {
	if outage.SyncWaits(t.broker.Metadata.Image(), t.id) {
		return StateFailedOver
	}
	return t.blocked()
}

func (t *Tasks) followsSource() bool { return outage.FollowsSource(t.broker.Metadata.Image(), t.id) }

func (t *Tasks) configConditions() Conditions {
	return Conditions{Enabled: true, Blocked: t.blocked(), Period: t.link.Settings().Configs.Period, Yields: t.lastSyncComes()}
}

func (t *Tasks) offsetConditions() Conditions {
	set := t.link.Settings().Offsets
	return Conditions{Enabled: set.Enabled, Blocked: t.blocked(), Period: set.Period, Yields: t.lastSyncComes(),
		Missing: missing(set.Filters.Empty(), settings.KeyOffsetSync, settings.KeyGroupFilters)}
}

func (t *Tasks) createConditions() Conditions {
	set := t.link.Settings().AutoCreate
	return Conditions{Enabled: set.Enabled, Blocked: t.blockedOrFailedOver(), Period: set.Period,
		Missing: missing(set.Filters.Empty(), settings.KeyAutoCreate, settings.KeyTopicFilters)}
}

func (t *Tasks) aclConditions() Conditions {
	set, blocked := t.link.Settings().ACLs, t.blockedOrFailedOver()
	if !t.remaining(t.broker.Metadata.Image()).IsEmpty() {
		blocked = t.blocked()
	}
	return Conditions{Enabled: set.Enabled, Blocked: blocked, Period: set.Period,
		Missing: missing(len(set.Filters) == 0, settings.KeyACLSync, settings.KeyACLFilters)}
}

func missing(empty bool, feature, filters string) string {
	if !empty {
		return ""
	}
	return feature + " is true, but " + filters + " matches nothing. Set filters"
}

// include is topic.config.sync.include as it is stored. Users can set a config as soon as it is not in there, which is before the link notices it.
func (t *Tasks) include() []string {
	if rec := t.broker.Metadata.Image().Links[t.id]; rec != nil {
		return settings.SyncedConfigs(rec)
	}
	return nil
}

// createFilters matches nothing while the link is paused or failed over, so that this also ends the present run.
func (t *Tasks) createFilters() config.Filters {
	if set := t.link.Settings(); !set.Paused && t.followsSource() {
		return set.AutoCreate.Filters
	}
	return config.Filters{}
}

// aclMatch is acl.filters as they are now.
func (t *Tasks) aclMatch() func(aclplan.ACL) bool { return t.link.Settings().ACLs.Match }

// Reconfigured starts the tasks whose configs have changed.
func (t *Tasks) Reconfigured(before, now settings.Settings) {
	resumed := before.Paused != now.Paused
	for _, one := range []struct {
		runner      *Runner
		before, now any
	}{
		{t.runners.autoCreate, before.AutoCreate, now.AutoCreate},
		{t.runners.autoCreate, before.StartSpec, now.StartSpec},
		{t.runners.offsets, before.Offsets, now.Offsets},
		{t.runners.acls, before.ACLs, now.ACLs},
		{t.runners.quotas, before.Quotas, now.Quotas},
		{t.runners.configs, before.Configs, now.Configs},
	} {
		if resumed || !reflect.DeepEqual(one.before, one.now) {
			one.runner.Poke()
		}
	}
}
