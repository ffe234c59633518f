package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/topicplan"
)

// AutoCreate implements the task AutoCreateMirror. It creates mirror topics for the source topics that match the filters.
type AutoCreate struct {
	Source  func() (Source, error)
	Here    Here
	Prefix  func() string
	Filters func() config.Filters
	Cluster string // id of this cluster
	// Listed gets the topics of the source before any is created. It can be nil.
	Listed func(context.Context, []topicplan.SourceTopic) error
	// Refused gets the reason of each selected topic that a run could not mirror. It can be nil.
	Refused func(map[string]string)
	AtOnce  int // replaces createsAtOnce if it is higher

	failures map[string]int // in a row, of each topic that the last run could not mirror. Only runs use it, one at a time
}

// Run checks all topics of the source once. The next run tries again to create what failed, and comes early for that.
func (a *AutoCreate) Run(ctx context.Context) Result {
	src, err := a.Source()
	if err != nil {
		return a.failed(err)
	}
	names := a.Here.Names()
	selection := topicplan.Selection{Prefix: a.Prefix(), Filters: a.Filters(), Taken: names.Taken, Collides: names.Collides}
	topics, unread, err := listTopics(ctx, src, selection, a.Cluster)
	if err == nil && a.Listed != nil {
		err = a.Listed(ctx, topics)
	}
	if err != nil {
		return a.failed(err)
	}
	create, problems := topicplan.AutoCreate(selection, topics)
	res := Result{Problems: problems}
	refusals, failures := map[string]string{}, map[string]int{}
	for i, err := range a.createAll(ctx, create, unread) {
		if why := refusalOf(err, unread[create[i]] != nil); why != "" {
			refusals[create[i]] = why
		}
		switch {
		case ctx.Err() != nil:
			return a.failed(ctx.Err())
		case err == nil:
			res.Changed++
		case kafka.CodeOf(err) == kafka.TopicAuthorizationFailed:
			// That is no error of the task: permissions may be meant to choose the topics. The status and the check name the topic.
		case errors.Is(err, errExcluded):
		default:
			failures[create[i]] = a.failures[create[i]] + 1
			res.Problems = append(res.Problems, mirror.Problem{Code: errcode.Of(err), Text: fmt.Sprintf("source topic %s: %v", create[i], err)})
		}
	}
	if a.Refused != nil {
		a.Refused(refusals)
	}
	a.failures, res.RetryIn = failures, retryIn(failures)
	sortProblems(res.Problems)
	return res
}

// retryIn doubles from one second on. It follows the topic with the fewest failures, so that one which always fails delays no other.
func retryIn(failures map[string]int) time.Duration {
	if len(failures) == 0 {
		return 0
	}
	return backoff.Doubled(time.Second, createRetryMax, slices.Min(slices.Collect(maps.Values(failures)))-1)
}

// createRetryMax limits the wait before a failed creation is tried again.
const createRetryMax = 5 * time.Minute

// refusalOf is empty for an error that is not about the topic, or that passes by itself.
func refusalOf(err error, ofConfigs bool) string {
	passing := []mirror.Reason{mirror.Timeout, mirror.SourceUnreachable, mirror.UnknownTopicOrPartition}
	switch {
	case err == nil, errors.Is(err, errExcluded):
		return ""
	case ofConfigs && kafka.CodeOf(err) == kafka.TopicAuthorizationFailed:
		return "The link's principal needs DESCRIBE_CONFIGS on the source topic."
	case slices.Contains(passing, mirror.Reason(errcode.Of(err))):
		return ""
	}
	return err.Error()
}

// noteRefused implements AutoCreate.Refused.
func (t *Tasks) noteRefused(refusals map[string]string) {
	var added []string
	for _, name := range slices.Sorted(maps.Keys(refusals)) {
		if t.refusal(name) == "" {
			added = append(added, name)
		}
	}
	t.refusals.Store(&refusals)
	if len(added) > 0 {
		t.broker.Logger.Warn("cannot mirror topics that the filters select", "link", t.name, "topics", brief.Quoted(added), "error", refusals[added[0]])
	}
}

// refusal implements topicplan.Selection.Refusal.
func (t *Tasks) refusal(source string) string {
	if refusals := t.refusals.Load(); refusals != nil {
		return (*refusals)[source]
	}
	return ""
}

// createsAtOnce is how many mirror topics are created at the same time.
const createsAtOnce = 8

// errExcluded is for a topic that the filters have stopped matching during a run, which can take minutes.
var errExcluded = errors.New("the filters have changed")

// createAll creates all of them, and returns an error for each. It skips topics whose configs are unread, because they may be mirror topics.
func (a *AutoCreate) createAll(ctx context.Context, names []string, unread map[string]error) []error {
	return parallel.Errors(max(createsAtOnce, a.AtOnce), names, func(_ int, name string) error {
		if !a.Filters().Match(name) {
			return errExcluded
		}
		if err := cmp.Or(ctx.Err(), unread[name]); err != nil {
			return err
		}
		return a.Here.CreateMirror(ctx, name)
	})
}

// topicsAtOnce is the number of topics in one request for configs.
const topicsAtOnce = 500

func (a *AutoCreate) failed(err error) Result {
	return Result{Problems: []mirror.Problem{{Code: errcode.Of(err), Text: err.Error()}}, Err: err}
}
