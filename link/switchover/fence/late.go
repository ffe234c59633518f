package fence

import (
	"context"
	"errors"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
)

// lateMax is how long a change may still take effect after hawser has stopped waiting for its response.
const lateMax = 5 * time.Second

// Late knows whether a change of ACLs or configs may still be on its way to the other cluster. If hawser undid it before it arrives, it would
// stay for good.
type Late struct {
	since time.Time
}

// Expect begins the wait for such a change.
func (l *Late) Expect(now time.Time) { l.since = now }

// Note takes the result of a change, and begins the wait if that is unknown.
func (l *Late) Note(ctx context.Context, now time.Time, err error) {
	var unanswered *source.Error
	if err != nil && (ctx.Err() != nil || errors.As(err, &unanswered) || kafka.CodeOf(err) == kafka.RequestTimedOut) {
		l.Expect(now)
	}
}

// Expire ends a wait that is over. Call it before reading what must be undone.
func (l *Late) Expire(now time.Time) {
	if now.Sub(l.since) >= lateMax {
		l.since = time.Time{}
	}
}

// Expected reports whether the wait goes on.
func (l *Late) Expected() bool { return !l.since.IsZero() && !plant.On("cancel-overtakes-change") }
