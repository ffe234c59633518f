package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/state/plan"
)

// AutoCreate implements the task AutoCreateMirror. It creates mirror topics for the source topics that match the filters.
type AutoCreate struct {
	Source  func() (Source, error)
	Here    Here
	Prefix  func() string
	Filters func() config.Filters
	Cluster string // id of this cluster
	// Listed gets the topics of the source before any is created. It can be nil.
	Listed func(context.Context, []plan.SourceTopic) error
	AtOnce int // replaces createsAtOnce if it is higher
}

// Run checks all topics of the source once. The next run tries again to create what failed.
func (a *AutoCreate) Run(ctx context.Context) Result {
	src, err := a.Source()
	if err != nil {
		return a.failed(err)
	}
	names := a.Here.Names()
	selection := plan.Selection{Prefix: a.Prefix(), Filters: a.Filters(), Taken: names.Taken, Collides: names.Collides}
	topics, unread, err := listTopics(ctx, src, selection, a.Cluster)
	if err == nil && a.Listed != nil {
		err = a.Listed(ctx, topics)
	}
	if err != nil {
		return a.failed(err)
	}
	create, problems := plan.AutoCreate(selection, topics)
	res := Result{Problems: problems}
	for i, err := range a.createAll(ctx, create, unread) {
		switch {
		case ctx.Err() != nil:
			return a.failed(ctx.Err())
		case err == nil:
			res.Changed++
		case kafka.CodeOf(err) == kafka.TopicAuthorizationFailed:
			// The link has no permission to read it, so it is not mirrored.
		case errors.Is(err, errExcluded):
		default:
			res.Problems = append(res.Problems, plan.Problem{Code: errcode.Of(err), Text: fmt.Sprintf("source topic %s: %v", create[i], err)})
		}
	}
	sortProblems(res.Problems)
	return res
}

// createsAtOnce is how many mirror topics are created at the same time.
const createsAtOnce = 8

// errExcluded is for a topic that the filters have stopped matching during a run, which can take minutes.
var errExcluded = errors.New("the filters have changed")

// createAll creates all of them, and returns an error for each. It skips topics whose configs are unread, because they may be mirror topics.
func (a *AutoCreate) createAll(ctx context.Context, names []string, unread map[string]error) []error {
	errs := make([]error, len(names))
	var g errgroup.Group
	g.SetLimit(max(createsAtOnce, a.AtOnce))
	for i, name := range names {
		g.Go(func() error {
			if !a.Filters().Match(name) {
				errs[i] = errExcluded
			} else if err := cmp.Or(ctx.Err(), unread[name]); err != nil {
				errs[i] = err
			} else {
				errs[i] = a.Here.CreateMirror(ctx, name)
			}
			return nil
		})
	}
	// The functions return no error, because each one is in the list.
	_ = g.Wait()
	return errs
}

// topicsAtOnce is the number of topics in one request for configs.
const topicsAtOnce = 500

func (a *AutoCreate) failed(err error) Result {
	return Result{Problems: []plan.Problem{{Code: errcode.Of(err), Text: err.Error()}}, Err: err}
}
