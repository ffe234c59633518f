package task

import (
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/agreement"
	"github.com/hawserio/hawser/link/state/mirror"
)

// aclsMax is the maximum number of ACLs that one link copies.
const aclsMax = 50_000

// lastACLTries is how often the sync before a promotion can run.
const lastACLTries = 4

// ACLs implements the task AclSync. It copies the ACLs of the source that match the filters, and deletes copies whose original was deleted.
type ACLs struct {
	Source func() (Source, error)
	Here   Here
	Match  func() func(aclplan.ACL) bool
	// OfTopics reports whether the filters have topicFilters; nil for no.
	OfTopics func() bool
	// FromHere returns which of its ACLs the source has copied from this cluster; nil for none.
	FromHere    func(ctx context.Context) (func(aclplan.ACL) bool, error)
	TopicPrefix func() string
	GroupPrefix func() string
	Moved       func(context.Context) (aclplan.Moved, error) // nil for nothing
	// Deleted adds the topics and ACLs that the source has deleted; nil for none.
	Deleted func(*aclplan.ACLFacts)
	// Review returns the changes to make instead of these; nil for the same.
	Review func(context.Context, aclplan.ACLFacts, []aclplan.ACLChange) ([]aclplan.ACLChange, error)
	// Remaining returns the topics to which the sync is limited; nil or an empty result for no limit.
	Remaining func() aclplan.Remaining

	listers aclplan.Listers // only runs use it, one at a time
	brokers source.Turns
}

// aclReading is what a run has read, and what it would change.
type aclReading struct {
	facts    aclplan.ACLFacts
	all      []agreement.Answer[[]aclplan.ACL] // of each broker, if they were asked
	isWhole  bool                              // all of them have answered
	isStale  bool                              // none of them has repeated the first answer
	isHeld   bool                              // Review has dropped removals
	changes  []aclplan.ACLChange
	problems []mirror.Problem
}

// Run syncs once. It writes nothing if there are no differences.
func (a *ACLs) Run(ctx context.Context) Result {
	res, _ := a.run(ctx, false)
	return res
}

// runLast syncs before a promotion or the switch of a pair, after which no later sync makes up for it. It runs again if a broker has caught up
// between two requests: its first answer has kept an ACL from being copied or removed, although the brokers now agree. With needsAll, it also runs
// again if a broker has not answered, because the others may lag.
func (a *ACLs) runLast(ctx context.Context, needsAll bool) (res Result, read aclReading) {
	for range lastACLTries {
		res, read = a.run(ctx, true)
		lacksAnswers := needsAll && !read.isWhole
		if !read.isStale && !lacksAnswers {
			break
		}
	}
	return res, read
}

func (a *ACLs) run(ctx context.Context, eachBroker bool) (Result, aclReading) {
	read, err := a.read(ctx, &a.listers, eachBroker)
	if err != nil {
		return a.failed(err), aclReading{}
	}
	return a.apply(ctx, read), read
}

func (a *ACLs) apply(ctx context.Context, read aclReading) Result {
	facts, changes := read.facts, read.changes
	res := Result{Problems: read.problems, Changed: len(changes)}
	if held := aclplan.Held(len(facts.Copied), changes); held > aclsMax && held > len(facts.Copied) {
		res.Problems = append(res.Problems, mirror.Problem{Code: string(mirror.ACLLimitExceeded),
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

// read asks one broker, and all of them if that shows a change or eachBroker is set (rule L6). It reads which ACLs came from this cluster before and
// after each answer. Otherwise, an ACL that the source copies or deletes meanwhile would look like one of its own.
func (a *ACLs) read(ctx context.Context, listers *aclplan.Listers, eachBroker bool) (r aclReading, err error) {
	src, err := a.Source()
	if err != nil {
		return r, err
	}
	r.facts = aclplan.ACLFacts{TopicPrefix: a.TopicPrefix(), GroupPrefix: a.GroupPrefix()}
	r.facts.Copied, r.facts.Others = a.Here.ACLs()
	if r.facts.FromHere, err = a.fromHere(ctx); err != nil {
		return r, err
	}
	first, err := source.OfOneBroker(ctx, &a.brokers, src.ACLs)
	if err != nil {
		return r, fmt.Errorf("list the ACLs of the source cluster: %w", err)
	}
	listers.Note(first)
	listed := first.Value
	planned, err := a.compare(ctx, &r, first.Value)
	if err == nil && (eachBroker || len(r.changes) > 0) {
		if r.all, err = source.OfEachBroker(ctx, src, src.ACLs); err != nil {
			return r, fmt.Errorf("confirm the ACLs of the source cluster: %w", err)
		}
		r.isWhole = len(r.all) >= len(src.BrokerIDs())
		r.isStale = true
		for _, answer := range r.all {
			listers.Note(answer)
			if slices.Equal(answer.Value, first.Value) {
				r.isStale = false
			} else {
				listed = slices.Concat(listed, answer.Value)
			}
		}
		planned, err = a.compare(ctx, &r, r.facts.AgreedACLs(first, r.all, *listers))
	}
	listers.Keep(listed)
	if err == nil && a.Review != nil {
		removals := aclplan.Removals(r.changes)
		r.changes, err = a.Review(ctx, planned, r.changes)
		a.limit(&r)
		r.isHeld = aclplan.Removals(r.changes) < removals
	}
	return r, err
}

func (a *ACLs) limit(r *aclReading) {
	if a.Remaining == nil {
		return
	}
	if topics := a.Remaining(); !topics.IsEmpty() {
		r.changes = topics.Limit(r.changes, r.facts.Copied)
	}
}

// compare fills in the changes for a list of the source. It returns the facts that give them, without what has moved.
func (a *ACLs) compare(ctx context.Context, r *aclReading, list []aclplan.ACL) (aclplan.ACLFacts, error) {
	before := r.facts.FromHere
	after, err := a.fromHere(ctx)
	if err != nil {
		return r.facts, err
	}
	r.facts.Source = list
	r.facts.FromHere = func(one aclplan.ACL) bool { return before(one) || after(one) || one.OfUndo() }
	r.facts.Match = a.Match() // only now, because the sync may have been turned off during the requests
	r.facts.OfTopics = a.OfTopics != nil && a.OfTopics()
	facts := r.facts
	r.changes, r.problems = aclplan.SyncACLs(facts)
	if a.Moved != nil && len(r.changes) > 0 {
		moved, err := a.Moved(ctx)
		if err != nil {
			r.problems = append(r.problems, a.failed(err).Problems...)
		}
		facts = moved.Spare(facts, r.changes)
		r.changes, _ = aclplan.SyncACLs(facts) // the problems are the same
	}
	if a.Deleted != nil {
		a.Deleted(&facts)
	}
	if len(facts.Orphans) > 0 {
		r.changes, _ = aclplan.SyncACLs(facts)
	}
	a.limit(r)
	return facts, nil
}

func (a *ACLs) fromHere(ctx context.Context) (func(aclplan.ACL) bool, error) {
	if a.FromHere == nil {
		return func(aclplan.ACL) bool { return false }, nil
	}
	copied, err := a.FromHere(ctx)
	if err != nil {
		return nil, fmt.Errorf("read which ACLs the source cluster has synced from this cluster: %w", err)
	}
	return copied, nil
}

func (a *ACLs) failed(err error) Result {
	return Result{Problems: []mirror.Problem{{Code: errcode.Of(err), Text: err.Error()}}, Err: err}
}
