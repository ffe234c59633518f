package readiness

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/rest/api"
)

const (
	// readMax limits the time for reading the source.
	readMax = 30 * time.Second
	// lookEvery is how often Run looks whether a check is due.
	lookEvery = 10 * time.Second
	// againAfter limits the time between two checks while there are errors, so that an alert ends soon after their fix.
	againAfter = time.Minute
)

// Report is the result of a check.
type Report struct {
	// Read is when the source was read. It is zero if it never was.
	Read     time.Time
	Findings []Finding
	// LastRehearsalMs is as in Recovery.
	LastRehearsalMs int64
	// Loss is set if the source cannot be read now.
	Loss *Loss `json:",omitempty"`
	// WayBack is nil if it is unknown. Trial is the last one, or nil.
	WayBack *api.WayBack       `json:",omitempty"`
	Trial   *api.FailbackTrial `json:",omitempty"`
	// Addresses is what clients get here now. It is not stored.
	Addresses []api.ListenerAddresses `json:",omitempty"`
	// ReadyFor is that of the link's purpose. Readers is Readers.Left, or nil if another process has read the source.
	ReadyFor string                         `json:",omitempty"`
	Readers  map[string]promoteplan.Readers `json:"-"`
	// ReadersAt is when the check began that has found them. It can be later than Read.
	ReadersAt time.Time `json:"-"`
}

// Open counts the findings of a severity that are not acknowledged.
func (r Report) Open(severity string) (n int) {
	for _, f := range r.Findings {
		if f.Severity == severity && !f.Acknowledged {
			n++
		}
	}
	return n
}

// Checker checks one link, on the broker that coordinates it. It keeps what it has last read of the source, for the time when that is down.
type Checker struct {
	// Source returns an error at once if the link knows that the source cannot be read.
	Source  func() (Source, error)
	Here    func() Here
	Topics  func(context.Context, Source) ([]topicplan.SourceTopic, error)
	Readers func(context.Context) (Readers, error)
	// Schemas samples the records of the mirror topics; nil for none.
	Schemas func(context.Context) SchemaSample
	// Limits tries the parts of a failover that depend on the size of the source; nil for none.
	Limits func(context.Context, Here) Limits
	Saved  Saved
	Logger *slog.Logger
	Audit  func(...event.AuditEntry) // nil for none
	// Settings returns check.interval.ms and check.acknowledged.
	Settings func() (every time.Duration, acknowledged []string)
	// TryAdmin returns an error unless the stored admin credentials could fence the source.
	TryAdmin func(context.Context) error
	// Refusals asks the source with those credentials; nil for none.
	Refusals func(context.Context, There) Refusals

	due     atomic.Bool
	prepare sync.Once
	reading chan struct{} // full during a check, and guards busiest. Waiting for a mutex would stop a simulated clock
	busiest busiest

	mu        sync.Mutex // guards the fields below
	there     There
	read      time.Time
	readersAt time.Time
	last      *Report
}

// Run checks regularly until ctx ends. The first check comes after one interval, when the link has had time to create its mirror topics.
func (c *Checker) Run(ctx context.Context) {
	ticker := time.NewTicker(lookEvery)
	defer ticker.Stop()
	for last := time.Now(); ; {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		every, _ := c.Settings()
		if report, _ := c.Last(); report.Open(Error) > 0 {
			every = min(every, againAfter)
		}
		if every > 0 && (c.due.Load() || time.Since(last) >= every) {
			c.Check(ctx)
			last = time.Now()
		}
	}
}

// SourceHasAuthorizer returns what the last check since the start of this broker has found, or nil.
func (c *Checker) SourceHasAuthorizer() *bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.read.IsZero() || c.there.Unread[partACLs] != "" {
		return nil
	}
	return new(!c.there.Open)
}

// SourceDeniesFence reports whether the last check has found that the link's login may not change ACLs, and the link has no other one.
func (c *Checker) SourceDeniesFence() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Contains(c.there.Denied, string(source.Alter))
}

// Hurry has Run check within seconds, after a change that may have broken something.
func (c *Checker) Hurry() { c.due.Store(true) }

// Check reads the source, and compares it with this cluster. If the source cannot be read, it compares what it has read before.
func (c *Checker) Check(ctx context.Context) Report {
	c.prepare.Do(func() { c.reading = make(chan struct{}, 1) })
	c.reading <- struct{}{}
	defer func() { <-c.reading }()
	c.due.Store(false)
	bounded, cancel := context.WithTimeout(ctx, readMax)
	defer cancel()
	src, err := c.Source()
	here := c.Here()
	if err != nil {
		return c.compare(here, err)
	}
	early := newEarlyReaders(ctx, c, here)
	defer early.stop()
	there, err := c.readSource(bounded, src, here, early.found)
	if err == nil {
		there.AdminProblem, err = c.adminProblem(ctx, src, here.Failback)
	}
	if err != nil {
		early.stop()
		early.keep()
		return c.compare(c.Here(), err) // the attempt can take long, and the loss grows meanwhile
	}
	if way := here.Failback; c.Refusals != nil && way.Planned && way.HasAdmin && there.AdminProblem == "" && (!way.ByAgents || way.HasAgent) {
		there.Refusals = c.Refusals(ctx, there)
	}
	if c.Schemas != nil {
		there.Schemas = c.Schemas(ctx)
	}
	if here.Target != nil {
		there.Target = readTarget(bounded, here, there, src.RecentTopics(time.Since(here.Now)+againAfter))
	}
	c.followLimits(ctx, here, there)
	if c.Limits != nil {
		there.Limits = c.Limits(ctx, here)
	}
	there.Traffic = c.busiest.with(here)
	c.keepNotCopied(here, &there)
	early.stop()
	if early.readers != nil {
		there.Readers.Left = early.readers
	}
	c.mu.Lock()
	if there.Brokers.Configs == nil && c.there.Brokers.Configs != nil { // a failed request must not end the errors about them
		there.Brokers = c.there.Brokers
	}
	if there.Target != nil && there.Target.Brokers.Count == 0 && c.there.Target != nil { // the same
		there.Target = c.there.Target
	}
	if here.Purpose.Moves && there.Readers.Left == nil && there.Unread[partGroups] != "" { // the status shows the last ones, with their age
		there.Readers.Left = c.there.Readers.Left
	} else {
		c.readersAt = early.at
	}
	c.there, c.read = there, here.Now
	c.mu.Unlock()
	report := c.compare(here, nil)
	err = errors.Join(c.Saved.storeRefused(ctx, here.Protecting, there.Brokers.Configs), c.Saved.store(ctx, report))
	if err != nil && ctx.Err() == nil {
		c.Logger.Warn("cannot store the result of the link's check", "link", here.Link, "error", err)
	}
	return report
}

// adminProblem returns an error if the whole source has failed meanwhile, which says nothing about the credentials.
func (c *Checker) adminProblem(ctx context.Context, src Source, way Failback) (problem string, err error) {
	if !way.HasAdmin || way.ByAgents && !way.HasAgent {
		return "", nil
	}
	if refused := c.TryAdmin(ctx); refused != nil {
		ctx, cancel := context.WithTimeout(ctx, readMax)
		defer cancel()
		problem = refused.Error()
		_, err = src.Probe(ctx)
	}
	return problem, err
}

// Current compares this cluster, as it is now, with what was last read of the source. It never waits for the source. It returns false
// if the source was never read.
func (c *Checker) Current() (Report, bool) {
	if last, _ := c.Last(); last.Read.IsZero() {
		return Report{}, false
	}
	_, err := c.Source()
	return c.compare(c.Here(), err), true
}

// compare makes a report, and keeps it as the last one. unread is why the source cannot be read now, or nil.
func (c *Checker) compare(here Here, unread error) Report {
	_, acknowledged := c.Settings()
	c.mu.Lock()
	there, report := c.there, Report{Read: c.read, ReadersAt: c.readersAt, LastRehearsalMs: here.Recovery.LastRehearsalMs, Trial: here.Failback.Trials.Last}
	c.mu.Unlock()
	report.Addresses = here.ClientAddresses()
	if unread != nil {
		report.Loss = lossOf(here)
		here = here.withoutSource()
	}
	if saved := c.Saved.load(); saved.Read.After(report.Read) {
		report.Read, report.Findings, report.WayBack = saved.Read, Recall(here, saved.Findings, acknowledged), saved.WayBack
		if report.ReadersAt.After(saved.Read) { // a slow check has found them since
			report.Readers = there.Readers.Left
		}
	} else {
		report.Findings, report.WayBack = Evaluate(here, there, acknowledged), wayBack(here, there)
		report.Readers = there.Readers.Left
	}
	report.ReadyFor = here.Purpose.ReadyFor
	if here.Purpose.NoWayBack || here.hasStandby() {
		report.WayBack = nil
	}
	if unread != nil {
		report.Findings = slices.Insert(report.Findings, 0, notRead(here, report.Loss, unread.Error()))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = &report
	return report
}

// Last returns the last report, if there was one. Another broker or process may have made it.
func (c *Checker) Last() (Report, bool) {
	saved := c.Saved.load()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.last == nil || saved.Read.After(c.last.Read) {
		return saved, !saved.Read.IsZero()
	}
	return *c.last, true
}
