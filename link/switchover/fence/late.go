package fence

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/plan"
)

// lateMax is how long a change may still take effect after hawser has stopped waiting for its response.
const lateMax = 5 * time.Second

// Late knows whether a change of ACLs or configs may still be on its way to the other cluster. If hawser undid it before it arrives, it would
// stay for good.
type Late struct {
	since map[string]time.Time // by topic or pattern, so that the retries for one do not hold up the others
}

// AnyName stands for changes of which nothing is known.
const AnyName = ""

// Expect begins the wait for such a change.
func (l *Late) Expect(name string, now time.Time) {
	if l.since == nil {
		l.since = map[string]time.Time{}
	}
	l.since[name] = now
}

// Note takes the result of a change, and begins the wait if that is unknown.
func (l *Late) Note(ctx context.Context, name string, now time.Time, err error) {
	var unanswered *source.Error
	if err != nil && (ctx.Err() != nil || errors.As(err, &unanswered) || kafka.CodeOf(err) == kafka.RequestTimedOut) {
		l.Expect(name, now)
	}
}

// Expire ends the waits that are over. Call it before reading what must be undone.
func (l *Late) Expire(now time.Time) {
	maps.DeleteFunc(l.since, func(_ string, since time.Time) bool { return now.Sub(since) >= lateMax })
}

// Expected reports whether the wait goes on.
func (l *Late) Expected(name string) bool {
	return !cmp.Or(l.since[name], l.since[AnyName]).IsZero() && !plant.On("cancel-overtakes-change")
}

// ExpectedFor is Expected for any of some ACLs.
func (l *Late) ExpectedFor(list []plan.ACL) bool {
	return slices.ContainsFunc(list, func(a plan.ACL) bool { return l.Expected(a.Resource) })
}
