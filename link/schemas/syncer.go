// Package schemas copies schemas with their IDs between the registries of a link's two sites. Package merge decides, and the task SchemaSync
// runs it. ADR 50 has the phases.
package schemas

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/schemas/merge"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

const (
	// urgentPeriod is the time between runs while applications wait for one.
	urgentPeriod = time.Second
	// A link rests restFactor times as long as the registries took to list their schemas, but at most restMax.
	restFactor = 4
	restMax    = time.Minute
)

// Syncer syncs the schemas of one link, on the broker that coordinates it.
type Syncer struct {
	Broker *local.Broker
	Link   kafka.TopicID
	Name   string
	// CheckFiles refuses configs that name files which links may not use.
	CheckFiles func(configs map[string]string) error
	// Poke starts the next run.
	Poke func()

	memory memory // used by Run alone

	sampling sync.Mutex // guards samples
	samples  map[kafka.TopicID]sampled

	mu        sync.Mutex // guards the fields below
	began     situation  // of the last run
	interrupt context.CancelFunc
	problems  []mirror.Problem
	listing   time.Duration
	info      Info
	ranAt     time.Time // when the last finished run began
	// returnedMs is the last time for which the source has all schemas of the target. returnErr is why the last run did not get there.
	returnedMs int64
	returnErr  error
	// askedMs is the latest time that Returned was asked about, and comparedMs when the target was last compared with atSource.
	askedMs, comparedMs int64
	asked               chan struct{}     // of the present run
	atSource            fingerprints      // nil unless a run of this failback has returned all schemas, and none has failed since
	verdicts            map[[32]byte]bool // whether two texts are one schema, by their hash

	sessions    map[string]*session    // by side
	otherTopics map[kafka.TopicID]bool // that no registry writes. The map is replaced, and not changed

	differingVersions, differingConfigs []readiness.SchemaDifference
}

// memory is what runs pass on, while the configs stay the same.
type memory struct {
	set         settings.Schemas
	state       merge.State
	refused     map[refusalKey]refusal
	unsuitable  map[string]refusal // registries that have ignored an ID, by side
	configs     configQueue
	triedSource bool // in this phase OPENING
}

// Info is what the metrics show.
type Info struct {
	// SyncedAt is when the last run began after which the target had all schemas of the source. It is zero if there was none.
	SyncedAt time.Time
	// Missing is how many versions the target lacked at the last comparison. It is nil if there was none.
	Missing *int
}

// situation is all that decides what a run does.
type situation struct {
	set              settings.Schemas
	state            merge.State
	left             bool
	paused, restored bool
}

func stateOf(link *meta.Link) meta.SchemaSync {
	if link == nil || link.Schemas == nil {
		return meta.SchemaSync{}
	}
	return *link.Schemas
}

func enabled(link *meta.Link) bool {
	return link != nil && settings.IsTrue(link.Configs[settings.KeySchemaSync])
}

// Wanted reports whether the task has work. Modes are restored also after the sync was turned off.
func (s *Syncer) Wanted() bool {
	link := s.Broker.Metadata.Image().Links[s.Link]
	return enabled(link) || len(stateOf(link).Borrowed) > 0
}

// look returns the situation, with the state that the topics need.
func (s *Syncer) look(img *meta.Image) situation {
	link := img.Links[s.Link]
	if link == nil {
		return situation{}
	}
	rec := stateOf(link)
	now := situation{set: settings.SchemasOf(link), state: merge.State{Phase: merge.Phase(rec.Phase), Alone: rec.Alone, Returns: rec.Returns},
		paused: settings.IsTrue(link.Configs[settings.KeyPaused]), restored: img.Restore.Waits(s.Link), left: outage.SyncWaits(img, s.Link)}
	if !now.set.Enabled {
		return now
	}
	step := stored.StepOf(img, s.Link)
	topics := merge.Topics{Here: step == pushplan.StepPromoting || step == pushplan.StepStopping, Left: now.left, FailingBack: step.Returns()}
	for _, m := range stored.Mirrors(img, s.Link) {
		if stored.StaysOnSource(img, s.Link, m.Rec.SourceTopic) {
			continue
		}
		here := m.State == mirror.Stopping || m.State == mirror.Stopped
		topics.Here, topics.Following = topics.Here || here, topics.Following || !here
		topics.FailingBack = topics.FailingBack || NeedsSchemas(img.FailbackOf(m.Topic.ID))
	}
	// The registries keep their roles when a pair is reversed. So while its typed target is live, they work as in a failback that has been
	// prepared: both accept schemas, and each gets those of the other. The next reversal ends that, as the end of a failback does.
	if link.Swapped {
		topics = merge.Topics{Here: true, FailingBack: true}
	}
	now.state = merge.Next(now.state, topics)
	return now
}

// Notice ends a run that works for an outdated situation, and starts the next. That run may be waiting for a registry that is gone.
func (s *Syncer) Notice() {
	s.mu.Lock()
	idle := !s.began.set.Enabled
	s.mu.Unlock()
	img := s.Broker.Metadata.Image()
	if idle && !enabled(img.Links[s.Link]) {
		return
	}
	now := s.look(img)
	s.mu.Lock()
	changed := now != s.began
	if changed && s.interrupt != nil {
		s.interrupt()
	}
	s.began = now
	s.mu.Unlock()
	if changed {
		s.Poke()
	}
}

// Pace returns the time between two runs, and whether the pause of the link leaves nothing to do.
func (s *Syncer) Pace() (period time.Duration, paused bool) {
	img := s.Broker.Metadata.Image()
	if !s.Wanted() {
		return restMax, false
	}
	now := s.look(img)
	if s.unfinished(img, now) != "" {
		return min(now.set.Period, urgentPeriod), false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return max(now.set.Period, min(restFactor*s.listing, restMax)), now.paused && now.state.Phase == merge.Standby
}

// Run syncs once, and returns what has failed.
func (s *Syncer) Run(ctx context.Context) []mirror.Problem {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.mu.Lock()
	s.interrupt = cancel
	s.mu.Unlock()
	r := s.newRun()
	defer r.close()
	s.mu.Lock()
	s.began = r.situation
	s.mu.Unlock()
	s.forget(r.situation)
	err := r.syncAndAnswer(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.interrupt = nil
	if ctx.Err() != nil {
		return s.problems
	}
	if err != nil {
		r.failures, s.atSource = slices.Insert(r.failures, 0, err), nil
	}
	s.problems, s.returnErr, s.ranAt, s.listing = nil, nil, r.at, r.listed
	for _, one := range r.failures {
		s.problems = append(s.problems, mirror.Problem{Code: errcode.Of(one), Text: one.Error()})
	}
	if r.state.Returns && s.returnedMs < r.at.UnixMilli() && len(r.failures) > 0 {
		s.returnErr = r.failures[0]
	}
	return s.problems
}

// forget drops what the last runs have learned, as far as it is outdated.
func (s *Syncer) forget(now situation) {
	m := &s.memory
	if m.set != now.set || m.state != now.state {
		s.mu.Lock()
		s.atSource = nil
		s.mu.Unlock()
	}
	if m.set != now.set || m.refused == nil {
		*m = memory{set: now.set, refused: map[refusalKey]refusal{}, unsuitable: map[string]refusal{}}
	}
	if m.state.Phase != now.state.Phase || m.state.Returns != now.state.Returns {
		m.triedSource = false
		m.configs = configQueue{}
		clear(m.refused)
	}
	m.state = now.state
}

// errOvertaken keeps a broker that has lost the link without noticing from storing an old decision.
var errOvertaken = errors.New("the topics of the link have moved meanwhile")

// store changes the stored state, if the topics still need the phase of the run.
func (r *run) store(ctx context.Context, change func(*meta.SchemaSync)) error {
	changed := func(link *meta.Link) *meta.SchemaSync {
		next := stateOf(link)
		change(&next)
		if link == nil || reflect.DeepEqual(next, stateOf(link)) {
			return nil
		}
		return &next
	}
	if changed(r.Broker.Metadata.Image().Links[r.Link]) == nil {
		return nil
	}
	err := r.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if img.Links[r.Link] == nil || r.look(img).state.Phase != r.state.Phase {
			return nil, errOvertaken
		}
		link := *img.Links[r.Link]
		if next := changed(&link); next != nil {
			link.Schemas = next
		}
		return []meta.Change{meta.PutLink(&link)}, nil
	})
	if err != nil {
		return fmt.Errorf("store the state of schema sync: %w", err)
	}
	return nil
}

// Info returns the numbers of the last runs.
func (s *Syncer) Info() Info {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.info
}

// Unfinished says what a failover or a failback has not done yet to the registries. It is empty if nothing. It sends no request.
func (s *Syncer) Unfinished() string {
	if !s.Wanted() {
		return ""
	}
	img := s.Broker.Metadata.Image()
	return s.unfinished(img, s.look(img))
}

func (s *Syncer) unfinished(img *meta.Image, now situation) string {
	var subjects []string
	for _, b := range stateOf(img.Links[s.Link]).Borrowed {
		subjects = append(subjects, b.Subject)
	}
	switch {
	case now.set.Enabled && now.state.Phase == merge.Opening:
		return "The target registry does not accept new schemas yet, so producers that register one fail."
	case len(subjects) > 0:
		return "These subjects may still be in the mode IMPORT, which refuses producers: " + brief.Quoted(subjects) + "."
	case now.set.Enabled && now.state.Phase == merge.Closing:
		return "The target registry is not synced from the source registry again yet."
	}
	return ""
}

// Problem returns the first error of the last run, or "".
func (s *Syncer) Problem() string {
	wanted := s.Wanted()
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.problems) == 0 || !wanted {
		return ""
	}
	return s.problems[0].Text
}
