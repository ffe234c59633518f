package readiness

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/source"
)

const (
	// readMax limits the time for reading the source.
	readMax = 30 * time.Second
	// lookEvery is how often Run looks whether a check is due.
	lookEvery = 10 * time.Second
)

// Source is what a check reads of source.Cluster.
type Source interface {
	source.Client
	GroupTypes(ctx context.Context) (map[string]string, error)
	Quotas(ctx context.Context) ([]source.Quota, error)
}

var _ Source = (*source.Cluster)(nil)

// Report is the result of a check.
type Report struct {
	// Read is when the source was read. It is zero if it never was since this broker began to coordinate the link.
	Read     time.Time
	Findings []Finding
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
	Source func() (Source, error)
	Here   func() Here
	// Settings returns check.interval.ms and check.acknowledged.
	Settings func() (every time.Duration, acknowledged []string)

	reading sync.Mutex // held while the source is read

	mu    sync.Mutex // guards the fields below
	there There
	read  time.Time
	last  *Report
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
		if every, _ := c.Settings(); every > 0 && time.Since(last) >= every {
			c.Check(ctx)
			last = time.Now()
		}
	}
}

// Check reads the source, and compares it with this cluster. If the source cannot be read, it compares what it has read before.
func (c *Checker) Check(ctx context.Context) Report {
	c.reading.Lock()
	defer c.reading.Unlock()
	bounded, cancel := context.WithTimeout(ctx, readMax)
	defer cancel()
	src, err := c.Source()
	var there There
	if err == nil {
		there, err = read(bounded, src)
	}
	here := c.Here()
	_, acknowledged := c.Settings()
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil {
		c.there, c.read = there, here.Now
	}
	report := Report{Read: c.read, Findings: Evaluate(here, c.there, acknowledged)}
	if err != nil {
		report.Findings = slices.Insert(report.Findings, 0, Finding{Code: "SOURCE_NOT_READ", Severity: Error, Fix: "hawser link describe " + here.Link,
			Text: "The source cannot be read now: " + err.Error()})
	}
	c.last = &report
	return report
}

// Last returns the result of the last check, if there was one.
func (c *Checker) Last() (Report, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.last == nil {
		return Report{}, false
	}
	return *c.last, true
}

func read(ctx context.Context, src Source) (There, error) {
	there := There{Groups: map[string][]string{}, Unread: map[string]string{}}
	probe, err := src.Probe(ctx)
	if err != nil {
		return there, err
	}
	for _, b := range probe.Brokers {
		there.BrokerIDs = append(there.BrokerIDs, b.ID)
	}
	topics, err := src.Topics(ctx, nil)
	if err != nil {
		return there, err
	}
	for _, t := range topics {
		if !t.Internal && !kafka.IsInternal(t.Name) {
			there.Topics = append(there.Topics, t.Name)
		}
	}
	note := func(part string, err error) {
		if err != nil && kafka.CodeOf(err) != kafka.SecurityDisabled {
			there.Unread[part] = fmt.Sprintf("The %s of the source cannot be read: %v", part, err)
		}
	}
	note("groups", readGroups(ctx, src, &there))
	there.ACLs, err = src.ACLs(ctx)
	note("ACLs", err)
	there.Quotas, err = src.Quotas(ctx)
	note("quotas", err)
	return there, ctx.Err()
}

func readGroups(ctx context.Context, src Source, there *There) error {
	names, listErr := src.Groups(ctx) // with an error, it has the groups of the other coordinators
	offsets, err := src.GroupOffsets(ctx, names, nil)
	for _, group := range names {
		var topics []string
		for _, c := range offsets[group].List {
			topics = append(topics, c.TopicPartition.Topic)
		}
		slices.Sort(topics)
		if there.Groups[group] = slices.Compact(topics); err == nil {
			err = offsets[group].Err
		}
	}
	types, typeErr := src.GroupTypes(ctx)
	there.Types = types
	return errors.Join(listErr, err, typeErr)
}
