package task

import (
	"context"
	"fmt"

	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/plan"
)

// aclsMax is the maximum number of ACLs that one link copies.
const aclsMax = 50_000

// ACLs implements the task AclSync. It copies the ACLs of the source that match the filters, and deletes copies whose original was deleted.
type ACLs struct {
	Source func() (Source, error)
	Here   Here
	Match  func() func(plan.ACL) bool
	// OfTopics reports whether the filters have topicFilters; nil for no.
	OfTopics func() bool
	// FromHere returns which of its ACLs the source has copied from this cluster; nil for none.
	FromHere    func(ctx context.Context) (func(plan.ACL) bool, error)
	TopicPrefix func() string
	GroupPrefix func() string
	Moved       func(context.Context) (plan.Moved, error) // nil for nothing
	// Review returns the changes to make instead of these; nil for the same.
	Review func(context.Context, plan.ACLFacts, []plan.ACLChange) ([]plan.ACLChange, error)
}

// Run syncs once. It writes nothing if there are no differences. Before it deletes an ACL, it requests the ACLs of the source again, if
// possible from another broker.
func (a *ACLs) Run(ctx context.Context) Result {
	src, err := a.Source()
	if err != nil {
		return a.failed(err)
	}
	facts := a.facts()
	changes, problems, err := a.compare(ctx, src, facts)
	if err != nil {
		return a.failed(err)
	}
	if plan.Removes(changes) {
		second, _, err := a.compare(ctx, src, facts)
		if err != nil {
			return a.failed(fmt.Errorf("confirm which ACLs to delete: %w", err))
		}
		changes = plan.Confirmed(changes, second)
	}
	res := Result{Problems: problems, Changed: len(changes)}
	if held := plan.Held(len(facts.Copied), changes); held > aclsMax && held > len(facts.Copied) {
		res.Problems = append(res.Problems, plan.Problem{Code: string(mirror.ACLLimitExceeded),
			Text: fmt.Sprintf("acl.filters match more than %d ACLs, the maximum for a link. Change the filters so that fewer ACLs match", aclsMax)})
		res.Changed = 0
		return res
	}
	if len(changes) == 0 {
		return res
	}
	if err := a.Here.ChangeACLs(ctx, changes); err != nil {
		return a.failed(fmt.Errorf("store ACLs: %w", err))
	}
	return res
}

func (a *ACLs) facts() plan.ACLFacts {
	facts := plan.ACLFacts{TopicPrefix: a.TopicPrefix(), GroupPrefix: a.GroupPrefix()}
	facts.Copied, facts.Others = a.Here.ACLs()
	return facts
}

// compare reads the ACLs of the source and returns the changes. It reads which of them came from this cluster before and after that.
// Otherwise, an ACL that the source copies or deletes meanwhile would look like one of its own.
func (a *ACLs) compare(ctx context.Context, src Source, facts plan.ACLFacts) ([]plan.ACLChange, []plan.Problem, error) {
	before, err := a.fromHere(ctx)
	if err != nil {
		return nil, nil, err
	}
	if facts.Source, err = src.ACLs(ctx); err != nil {
		return nil, nil, fmt.Errorf("list the ACLs of the source cluster: %w", err)
	}
	after, err := a.fromHere(ctx)
	if err != nil {
		return nil, nil, err
	}
	facts.FromHere = func(one plan.ACL) bool { return before(one) || after(one) || one.OfUndo() }
	facts.Match = a.Match() // only now, because the sync may have been turned off during the requests
	facts.OfTopics = a.OfTopics != nil && a.OfTopics()
	changes, problems := plan.SyncACLs(facts)
	if a.Moved != nil && len(changes) > 0 {
		moved, err := a.Moved(ctx)
		if err != nil {
			problems = append(problems, a.failed(err).Problems...)
		}
		facts = moved.Spare(facts, changes)
		changes, _ = plan.SyncACLs(facts) // the problems are the same
	}
	if a.Review != nil {
		changes, err = a.Review(ctx, facts, changes)
	}
	return changes, problems, err
}

func (a *ACLs) fromHere(ctx context.Context) (func(plan.ACL) bool, error) {
	if a.FromHere == nil {
		return func(plan.ACL) bool { return false }, nil
	}
	copied, err := a.FromHere(ctx)
	if err != nil {
		return nil, fmt.Errorf("read which ACLs the source cluster has synced from this cluster: %w", err)
	}
	return copied, nil
}

func (a *ACLs) failed(err error) Result {
	return Result{Problems: []plan.Problem{{Code: errcode.Of(err), Text: err.Error()}}, Err: err}
}
