package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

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
	// Listed gets the names of the source's topics that are not internal. It can be nil.
	Listed func(names []string)
	AtOnce int // replaces createsAtOnce if it is higher
}

// Run checks all topics of the source once. The next run tries again to create what failed.
func (a *AutoCreate) Run(ctx context.Context) Result {
	src, err := a.Source()
	if err != nil {
		return a.failed(err)
	}
	topics, err := src.Topics(ctx, nil)
	if err != nil {
		return a.failed(fmt.Errorf("list the topics of the source cluster: %w", err))
	}
	if a.Listed != nil {
		var listed []string
		for _, t := range topics {
			if !t.Internal && !kafka.IsInternal(t.Name) && !plan.ServiceTopic(t.Name) {
				listed = append(listed, t.Name)
			}
		}
		a.Listed(listed)
	}
	names := a.Here.Names()
	facts := plan.AutoCreateFacts{Prefix: a.Prefix(), Filters: a.Filters(), Taken: names.Taken, Collides: names.Collides}
	for _, t := range topics {
		facts.Source = append(facts.Source, plan.SourceTopic{Name: t.Name, Internal: t.Internal, Denied: t.Err != nil})
	}
	create, problems := plan.AutoCreate(facts)
	// Topics that the source mirrors from this cluster are not mirrored back: their names exist here. With a prefix, links in a circle would
	// create longer names each time, so mirror topics are excluded.
	doubtful := takenNames(facts)
	if facts.Prefix != "" {
		doubtful = append(doubtful, create...)
	}
	var unread map[string]error
	if len(doubtful) > 0 {
		if unread, err = a.markMirrors(ctx, src, doubtful, facts.Source); err != nil {
			return a.failed(fmt.Errorf("read which topics of the source cluster are mirror topics: %w", err))
		}
		create, problems = plan.AutoCreate(facts)
	}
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

// takenNames returns the source topics that match the filters, but whose names belong to another topic here.
func takenNames(facts plan.AutoCreateFacts) []string {
	var names []string
	for _, t := range facts.Source {
		if !t.Denied && facts.Filters.Match(t.Name) && facts.Taken(facts.Prefix+t.Name, t.Name) == plan.Foreign {
			names = append(names, t.Name)
		}
	}
	return names
}

// markMirrors marks the names that are mirror topics on the source. A hawser reports that in the topic configs. It returns the error of each
// topic whose configs it could not read.
func (a *AutoCreate) markMirrors(ctx context.Context, src Source, names []string, topics []plan.SourceTopic) (map[string]error, error) {
	mirrors, fromHere, unread := map[string]bool{}, map[string]bool{}, map[string]error{}
	for chunk := range slices.Chunk(names, topicsAtOnce) {
		configs, err := src.TopicConfigs(ctx, chunk)
		if err != nil {
			return nil, err
		}
		for name, one := range configs {
			mirrors[name], unread[name] = plan.IsMirror(one.Values), one.Err
			fromHere[name] = mirrors[name] && one.Values[plan.ConfigMirrorSourceCluster] == a.Cluster
		}
	}
	for i := range topics {
		topics[i].IsMirror, topics[i].FromHere = mirrors[topics[i].Name], fromHere[topics[i].Name]
	}
	return unread, nil
}

func (a *AutoCreate) failed(err error) Result {
	return Result{Problems: []plan.Problem{{Code: errcode.Of(err), Text: err.Error()}}, Err: err}
}
