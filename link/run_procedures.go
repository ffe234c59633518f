package link

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/clients/forward"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/mirroring/connection"
	"github.com/hawserio/hawser/link/mirroring/progress"
	"github.com/hawserio/hawser/link/mirroring/recopy"
	"github.com/hawserio/hawser/link/mirroring/task"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/failover"
	"github.com/hawserio/hawser/link/switchover/rolechange"
	"github.com/hawserio/hawser/meta"
)

// procedureLink is a link as failovers, promotions, reversals, restores and recopies use it. The link's parts implement most of that.
type procedureLink struct {
	*connection.Cluster
	*progress.Partitions
	*task.Tasks
	*notes
	runner *runner
}

var (
	_ rolechange.Link      = procedureLink{}
	_ failover.StopLink    = procedureLink{}
	_ failover.PromoteLink = procedureLink{}
	_ push.Link            = pushingLink{}
	_ recopy.Link          = procedureLink{}
	_ recopy.Lags          = procedureLink{}
)

// Wake implements rolechange.Link.
func (l procedureLink) Wake() { l.runner.hurry() }

// Grace implements rolechange.Link.
func (l procedureLink) Grace() time.Duration { return l.Settings().TransactionGrace }

// Storing implements failover.PromoteLink.
func (l procedureLink) Storing() (done func()) {
	l.runner.storing.Add(1)
	return func() {
		l.runner.storing.Add(-1)
		l.runner.hurry()
	}
}

// CheckRecords implements failover.PromoteLink.
func (l procedureLink) CheckRecords(ctx context.Context, list []*local.Promotion) {
	all := l.CompareAll(ctx, local.MirrorsOf(list))
	target := l.runner.targetState(ctx)
	for _, p := range list {
		if target != nil {
			p.Facts.Target = target.Obstacle(p.Mirror.Topic.Name)
		}
		found := all[p.Mirror.Topic.ID]
		p.Facts.Judged, p.Facts.CaughtUp, p.Facts.DataText, p.Facts.Written = found.Judged, found.CaughtUp, found.Text, found.Written
		if l.runner.clients.Forwards() {
			l.runner.clients.CheckForwarded(ctx, p)
		}
	}
	if target != nil {
		l.runner.checkHistory(ctx, list)
	}
}

// WarnOfDeletions implements failover.StopLink.
func (l procedureLink) WarnOfDeletions(ctx context.Context, stopping []stored.Mirror) error {
	return l.runner.deletions.Warn(ctx, stopping)
}

// Report implements failover.StopLink.
func (l procedureLink) Report(stopped []stored.Mirror, lacked map[kafka.TopicID]*meta.LastStop) {
	l.runner.reportStops(stopped, lacked)
}

// Copies implements recopy.Link.
func (l procedureLink) Copies() (allowed, fetches bool) {
	return l.Settings().Recopy, l.MayFetch() && l.IsOpen()
}

// KeepsHoles implements recopy.Link.
func (l procedureLink) KeepsHoles() bool { return l.Settings().Fetch.KeepHoles }

// NewPool implements recopy.Link.
func (l procedureLink) NewPool(connection any) recopy.Pool {
	return l.runner.ls.env.NewPool(connection.(Source), recopy.Config(l.Settings().Fetch), func(fetcher.Event) {})
}

// Share implements recopy.Link.
func (l procedureLink) Share(copying bool) {
	if copying {
		l.Partitions.Share(recopy.Beside)
		return
	}
	l.Partitions.Share(nil)
}

// notes has the problems that block topics, as they are shown to users.
type notes struct {
	mu       sync.Mutex // guards the fields below
	problems map[kafka.TopicID][]mirror.Problem
	uncopied map[kafka.TopicID]string // why topics that may lack deletions are not copied again
}

func newNotes() notes {
	return notes{problems: map[kafka.TopicID][]mirror.Problem{}, uncopied: map[kafka.TopicID]string{}}
}

// Note replaces what was noted of a topic.
func (n *notes) Note(topic kafka.TopicID, problems []mirror.Problem) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(problems) == 0 {
		delete(n.problems, topic)
		return
	}
	n.problems[topic] = problems
}

// Noted returns what was noted of a topic.
func (n *notes) Noted(topic kafka.TopicID) []mirror.Problem {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.problems[topic]
}

func (n *notes) forgetProblems() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.problems)
}

func (n *notes) forgetGone(img *meta.Image) {
	n.mu.Lock()
	defer n.mu.Unlock()
	stored.ForgetGone(img, n.problems)
	stored.ForgetGone(img, n.uncopied)
}

// Explain notes why a topic is not copied again. An empty text clears that.
func (n *notes) Explain(topic kafka.TopicID, why string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if why == "" {
		delete(n.uncopied, topic)
		return
	}
	n.uncopied[topic] = why
}

func (n *notes) explained(topic kafka.TopicID) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.uncopied[topic]
}

// Loop implements push.Link.
func (l procedureLink) Loop(ctx context.Context, topic, source string, configs map[string]string) string {
	var refusal *Error
	if err := l.runner.creation.RefuseLoop(ctx, topic, source, configs); errors.As(err, &refusal) {
		return refusal.Text + " " + refusal.Hint
	}
	return ""
}

// ForwardSource implements forward.Link.
func (l procedureLink) ForwardSource() (forward.Source, error) {
	return l.KnownSource()
}

// Quiet implements forward.Link.
func (l procedureLink) Quiet() time.Duration { return l.Settings().PromoteQuiet }

// CheckOffsets implements failover.PromoteLink. With forwarding, consumers move before the promotion, so their groups do not block it. Rule G6
// does not cover a group that has moved before its first sync.
func (l procedureLink) CheckOffsets(ctx context.Context, list []*local.Promotion) {
	l.Tasks.CheckOffsets(ctx, list)
	l.dropGone(ctx, list)
	for _, p := range list {
		if p.Mirror.Rec.HeldMs != 0 {
			p.Facts.OffsetProblems = slices.DeleteFunc(p.Facts.OffsetProblems, func(one mirror.Problem) bool {
				return one.Code == string(mirror.ConsumerGroupInUse)
			})
		}
	}
}

func (l procedureLink) dropGone(ctx context.Context, list []*local.Promotion) {
	synced := slices.DeleteFunc(slices.Clone(list), func(p *local.Promotion) bool { return !p.Facts.OffsetsDone })
	if err := l.DropGone(ctx, local.MirrorsOf(synced)); err != nil {
		for _, p := range synced {
			p.Facts.OffsetProblems = append(p.Facts.OffsetProblems, mirror.Problem{Code: errcode.Of(err), Text: "cannot compare the groups: " + err.Error()})
		}
	}
}

// written lists the partitions whose sources still get records that a promotion would wait for.
func (r *runner) written(ctx context.Context, mirrors []stored.Mirror) map[kafka.TopicID][]int32 {
	if r.clients.Forwards() {
		return r.clients.Forwarder.Written(ctx, mirrors...)
	}
	return r.partitions.Written(ctx, mirrors)
}
