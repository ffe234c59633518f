package connection

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/meta"
)

// One check may take as long as the period between checks, but within these limits. So a short period does not make a slow source unavailable,
// and a long one does not hide that it is.
const (
	checkLeast = 3 * time.Second
	checkMost  = 10 * time.Second
)

const (
	// answeredWithin is longer than the second by which a request quota can delay a response, and shorter than any check.
	answeredWithin = 2500 * time.Millisecond
	// throttledFor is how long a throttled response is shown.
	throttledFor = 30 * time.Second
)

// Run checks the connection regularly until ctx ends.
func (c *Cluster) Run(ctx context.Context) {
	for ctx.Err() == nil {
		begun := time.Now()
		c.check(ctx)
		if err := c.book.store(ctx); err != nil {
			c.local.Logger.Debug("cannot store the brokers of the source yet", "link", c.name, "error", err)
		}
		c.mu.Lock()
		wait := fetchplan.ProbeWait(c.contact, c.set.Health.Period)
		c.mu.Unlock()
		// The period is measured between the starts of two checks, so the next one follows a timeout at once.
		t := time.NewTimer(max(wait-time.Since(begun), 50*time.Millisecond))
		select {
		case <-ctx.Done():
		case <-c.checks:
		case <-t.C:
		}
		t.Stop()
	}
}

// Check makes Run check the connection now.
func (c *Cluster) Check() {
	wakeup.Send(c.checks)
}

// check checks the connection once, and notes the result.
func (c *Cluster) check(ctx context.Context) {
	c.mu.Lock()
	src, set, rec := c.src, c.set, c.rec
	c.mu.Unlock()
	if src == nil || set.Paused {
		return
	}
	err := c.try(ctx, src, set, rec)
	if ctx.Err() != nil {
		return
	}
	found := fetchplan.Probed{At: c.local.Now()}
	if err != nil && !c.isOnlySlow(src, err) {
		found.Class, found.Text = errcode.Of(err), err.Error()
	}
	c.mu.Lock()
	if c.src != src { // it was replaced meanwhile
		c.mu.Unlock()
		return
	}
	before := c.contact
	c.contact = before.After(found, max(set.Health.Threshold, 1))
	now := c.contact
	if now.Reach == fetchplan.Reachable && (before.Reach == fetchplan.Unreachable || before.Reach == fetchplan.Misconfigured) {
		c.recovered = found.At
	}
	c.mu.Unlock()
	if before.Reach != now.Reach {
		c.local.Events.Emit(event.LinkStateChanged{Link: c.name, From: healthOf(before.Reach).String(), To: healthOf(now.Reach).String(),
			Code: now.Problem.Code, Text: now.Problem.Text})
		c.owner.HealthChanged()
	}
}

// isOnlySlow reports whether a check has timed out while the source kept answering other requests, as it does under a quota. Each connection
// checks the ID of the cluster, which the link knows after its first contact.
func (c *Cluster) isOnlySlow(src source.Client, err error) bool {
	timedOut := errcode.Of(err) == string(mirror.Timeout)
	return timedOut && !c.LastContact().IsZero() && time.Since(src.Heard().Answered) < answeredWithin
}

// try returns why the link cannot use a connection.
func (c *Cluster) try(ctx context.Context, src source.Client, set settings.Settings, rec *meta.Link) error {
	bounded, cancel := context.WithTimeout(ctx, min(max(set.Health.Period, checkLeast), checkMost))
	defer cancel()
	answer, err := src.Probe(bounded)
	if err == nil && answer.ClusterID != rec.RemoteClusterID {
		answer, err = src.Probe(bounded) // a single wrong answer may be a mistake
	}
	if err == nil {
		err = c.checkIdentity(bounded, src, rec, answer.ClusterID)
	} else if rec.RemoteClusterID == "" && errcode.Of(err) == string(mirror.Misconfiguration) {
		err = c.checkFirstID(bounded, set, rec, err)
	}
	if err == nil {
		err = c.compareLinks(bounded, src, rec)
	}
	if err == nil && set.Mode == protocol.Source {
		err = c.openerFault()
	}
	return err
}

// checkIdentity checks which cluster answers, and stores its id if the link does not know it yet.
func (c *Cluster) checkIdentity(ctx context.Context, src source.Client, rec *meta.Link, id string) error {
	if own := c.local.Metadata.Image().Cluster.ID; id == own {
		return SelfLink(own)
	}
	if rec.RemoteClusterID == id {
		return nil
	}
	if rec.RemoteClusterID != "" {
		return WrongCluster(rec.RemoteClusterID, id)
	}
	if err := c.checkTopics(ctx, src, id); err != nil {
		return err
	}
	return c.local.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		old := img.Links[c.id]
		if old == nil || old.RemoteClusterID != "" {
			return nil, nil
		}
		next := *old
		next.RemoteClusterID = id
		return []meta.Change{meta.PutLink(&next)}, nil
	})
}

// SelfLink is the error for a link whose source is its own cluster.
func SelfLink(own string) error {
	return &errcode.WrongClusterError{Text: fmt.Sprintf("Source cluster ID matches local cluster ID %s. Cannot create cluster link to self. Set the bootstrap "+
		"servers of the other cluster.", own)}
}

// WrongCluster is the error for a link whose source is another cluster than before.
func WrongCluster(want, got string) error {
	got = cmp.Or(got, "not known")
	return &errcode.WrongClusterError{Text: fmt.Sprintf("This address belongs to another cluster. Its cluster ID is %s, but the link mirrors cluster %s. Check "+
		"bootstrap.servers, DNS and load balancers.", got, want)}
}

func healthOf(reach fetchplan.Reach) mirror.LinkHealth {
	switch reach {
	case fetchplan.Reachable:
		return mirror.LinkActive
	case fetchplan.Unreachable:
		return mirror.LinkUnavailable
	case fetchplan.Misconfigured:
		return mirror.LinkFailed
	default:
		return mirror.LinkUnknown
	}
}

// Health is the health of the link, what is wrong with it, and since when. The time is zero if that is unknown.
type Health struct {
	State     mirror.LinkHealth
	Problem   mirror.Problem
	Since     time.Time
	Throttled bool // a quota of the source has lately delayed a response
}

// Health returns the health of the link. A source that is unavailable has been so since its last response.
func (c *Cluster) Health() Health {
	c.mu.Lock()
	defer c.mu.Unlock()
	h := Health{State: healthOf(c.contact.Reach), Problem: c.contact.Problem, Since: c.recovered}
	h.Throttled = c.src != nil && time.Since(c.src.Heard().Throttled) < throttledFor
	switch {
	case c.set.Paused:
		h.State, h.Since = mirror.LinkPaused, time.Time{}
		if c.rec != nil && c.rec.PausedMs != 0 {
			h.Since = time.UnixMilli(c.rec.PausedMs)
		}
	case h.State == mirror.LinkUnavailable, h.State == mirror.LinkFailed:
		h.Since = c.contact.LastOK
	}
	return h
}

// LastContact returns when a check last succeeded. It is zero if none has since the start.
func (c *Cluster) LastContact() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.contact.LastOK
}

// MayFetch reports whether the link fetches at all. It does not before the first check has shown that it is the right cluster, nor while its
// credentials are refused: fetchers would only try them again.
func (c *Cluster) MayFetch() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.set.Paused {
		return false
	}
	switch c.contact.Reach {
	case fetchplan.Reachable:
		return true
	case fetchplan.Unreachable:
		return !c.contact.LastOK.IsZero()
	default:
		return false
	}
}

// Reachable reports whether the source answered when it was last checked.
func (c *Cluster) Reachable() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.set.Paused && c.src != nil && c.contact.Reach == fetchplan.Reachable
}

// Blocked says why the source cannot be asked anything now, if that is so.
func (c *Cluster) Blocked() (mirror.Problem, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.set.Paused:
		return mirror.Problem{Code: string(mirror.InvalidRequest),
			Text: "the link is paused. Set cluster.link.paused=false, or fail over the topic"}, true
	case c.contact.Reach == fetchplan.Unreachable || c.contact.Reach == fetchplan.Misconfigured:
		return c.contact.Problem, true
	case c.src == nil:
		return mirror.Problem{Code: string(mirror.Misconfiguration), Text: "the link's configs cannot be used"}, true
	}
	return mirror.Problem{}, false
}

// State is the health of the link alone.
func (c *Cluster) State() mirror.LinkHealth { return c.Health().State }
