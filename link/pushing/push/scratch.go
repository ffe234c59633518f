package push

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/fence"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/rest/api"
)

// A trial does to a scratch topic of the source what a failback does to a real one. Its topic and ACLs are stored before they are created
// (rule F4), so the next trial removes what an interrupted one has left.

// A trial has scratchMax for its work, and the rest of readiness.TrialMax to undo it.
const scratchMax = readiness.TrialMax * 2 / 3

var scratchConfigs = map[string]string{"cleanup.policy": "delete"}

// TrialCommand asks for a trial. Its fields are as in Command.
type TrialCommand struct {
	Configs      map[string]string
	Principal    string
	ValidateOnly bool
}

// TrialOutcome is what a trial changes for a moment, and its result. That is nil for a dry run.
type TrialOutcome struct {
	Changes []string
	Result  *api.FailbackTrial
}

// scratch is a trial that runs.
type scratch struct {
	*Runner
	target source.Target
	login  logins.Login
	saved  readiness.Saved
	left   readiness.Scratch
	result api.FailbackTrial
}

// Trial tries a failback, and stores the result. An error means that the trial says nothing about a failback.
func (r *Runner) Trial(ctx context.Context, cmd TrialCommand) (out TrialOutcome, _ error) {
	if !r.trying.TryLock() {
		return out, obstacle.New(obstacle.TrialRunning, "Another trial of this link is running. Wait a minute.").With(obstacle.Wait).Err()
	}
	defer r.trying.Unlock()
	link := r.broker.Metadata.Image().Links[r.id]
	if len(cmd.Configs) == 0 {
		cmd.Configs = settings.Admin(link)
	}
	target, err := r.leader.Connect(logins.Login{Configs: cmd.Configs})
	if err != nil {
		return out, err
	}
	s := &scratch{Runner: r, target: target, login: logins.Login{Configs: cmd.Configs}, saved: readiness.Saved{Metadata: r.broker.Metadata, Link: r.id},
		left: readiness.Scratch{Topic: r.probeTopic(), Began: r.broker.Now()}}
	s.result = api.FailbackTrial{AtMs: s.left.Began.UnixMilli(), Principal: cmp.Or(cmd.Principal, r.Principal(ctx, cmd.Configs)), Method: api.NoFailback}
	if earlier := s.saved.Trials().Unfinished; earlier != nil {
		s.left.ACLs = earlier.ACLs
	}
	working, cancel := context.WithTimeout(ctx, scratchMax)
	defer cancel()
	noRecords, err := target.TryWrites(working, false)
	if err != nil {
		return out, err
	}
	if noRecords != "" {
		s.note("The source cannot take records, because %s.", noRecords)
	} else if out.Changes, err = s.try(working, cmd.ValidateOnly); err != nil {
		if why := s.explain(err); !cmd.ValidateOnly && refusesConfig(err) { // later checks must not say that nobody has tried
			s.note("The source refuses the scratch topic, and may treat real topics differently: %s.", strings.TrimSuffix(*kafka.MessageOf(err), "."))
			return out, cmp.Or(s.keep(ctx, func(t *readiness.Trials) { t.Last = &s.result }), why)
		}
		return out, s.explain(err)
	}
	if cmd.ValidateOnly {
		return out, nil
	}
	out.Result = &s.result
	return out, s.keep(ctx, func(t *readiness.Trials) { t.Last = out.Result })
}

func (s *scratch) note(format string, args ...any) {
	s.result.Problems = append(s.result.Problems, fmt.Sprintf(format, args...))
}

func (s *scratch) keep(ctx context.Context, change func(*readiness.Trials)) error {
	if err := s.saved.ChangeTrials(ctx, change); err != nil {
		return errcode.Local(fmt.Errorf("store the trial: %w", err))
	}
	return nil
}

// planLock returns the ACLs that a failback would add, and a DENY in any case. It returns none if there can be no lock.
func (s *scratch) planLock(ctx context.Context) ([]aclplan.ACL, error) {
	v, err := s.assessor.newReview(ctx, s.target, true)
	if err != nil {
		return nil, err
	}
	lock, whyNot := aclplan.Lock(aclplan.WithoutACLs(v.acls.Of(s.left.Topic), s.left.ACLs), s.left.Topic, s.result.Principal)
	if why := cmp.Or(v.noACLs, whyNot); why != "" {
		s.note("There is no lock against other writers: %s.", why)
		return nil, nil
	}
	return append(lock, aclplan.ACL{ResourceType: "TOPIC", Resource: s.left.Topic, PatternType: "LITERAL", Principal: "User:hawser.probe.none", Host: "*",
		Operation: "WRITE", Permission: "DENY"}), nil
}

func (s *scratch) changes(lock []aclplan.ACL) []string {
	list := []string{fmt.Sprintf("Create the scratch topic '%s' with 1 partition, and give it the configs for a copy.", s.left.Topic)}
	for _, a := range lock {
		list = append(list, "Add the ACL "+a.String()+".")
	}
	return append(list, "Write a record and a transaction marker to it, each more than once.", "Remove all of that again.")
}

// try returns the changes that it makes, or would make.
func (s *scratch) try(ctx context.Context, dryRun bool) ([]string, error) {
	if s.saved.Trials().Unfinished != nil && !dryRun {
		if err := s.clear(ctx); err != nil {
			return nil, err
		}
	}
	if err := tryScratch(ctx, s.target, s.left.Topic, len(s.left.ACLs) > 0); err != nil {
		return nil, err
	}
	lock, err := s.planLock(ctx)
	if err != nil || dryRun {
		return s.changes(lock), err
	}
	s.left.ACLs = nil
	if err := s.keep(ctx, func(t *readiness.Trials) { t.Unfinished = new(s.left) }); err != nil {
		return nil, err
	}
	err = s.work(ctx, lock)
	undoing, cancel := context.WithTimeout(context.WithoutCancel(ctx), readiness.TrialMax-scratchMax)
	defer cancel()
	if left := s.clear(undoing); left != nil {
		return nil, fmt.Errorf("remove the scratch topic '%s' and its ACLs. Run the trial again to do that: %w", s.left.Topic, left)
	}
	return s.changes(lock), err
}

// explain says what to do if the source refuses the scratch topic. It may treat real topics differently.
func (s *scratch) explain(err error) error {
	if !refusesScratch(err) {
		return err
	}
	return obstacle.New(obstacle.LacksPermissions, "The trial has no result: %s. It needs CREATE, DELETE, READ, WRITE and ALTER_CONFIGS on topic "+
		"'%s'. The source must know the credentials as %s.", strings.TrimSuffix(*kafka.MessageOf(err), "."), s.left.Topic,
		cmp.Or(s.result.Principal, "hawser expects")).With(obstacle.NamePrincipal, obstacle.AdminLogin).Err()
}

func (s *scratch) work(ctx context.Context, lock []aclplan.ACL) error {
	name := s.left.Topic
	var t pushplan.Target
	err := leaders.Change(ctx, s.broker, func() error {
		return s.target.CreateTopic(ctx, name, 1, -1, scratchConfigs)
	})
	if err == nil {
		err = patiently(ctx, func() (bool, error) {
			found, err := s.target.Describe(ctx, []string{name})
			t = found[name]
			return t.Exists, err
		})
	}
	if err != nil {
		return err
	}
	if err := s.tryLock(ctx, lock); err != nil {
		return err
	}
	if accepted, err := s.tryConfigs(ctx, t); !accepted {
		return err
	}
	if err := s.tryCleaning(ctx); err != nil {
		return err
	}
	return s.tryWrites(ctx, t)
}

// tryCleaning only validates the configs, as a push does before it chooses fillers.
func (s *scratch) tryCleaning(ctx context.Context) error {
	name, changes := s.left.Topic, map[string]map[string]*string{}
	for key, value := range pushplan.FillConfigs(pushplan.Cleaning, nil) {
		changes[name] = with(changes[name], key, &value)
	}
	failed, err := s.target.TryConfigs(ctx, changes)
	if refusesConfig(failed[name]) {
		s.note("Compacted topics get no fillers when they are created again, which makes their copy slower: %s.", *kafka.MessageOf(failed[name]))
	}
	return err
}

func (s *scratch) tryLock(ctx context.Context, lock []aclplan.ACL) error {
	if len(lock) == 0 {
		return nil
	}
	s.left.ACLs = lock
	if err := s.keep(ctx, func(t *readiness.Trials) { t.Unfinished = new(s.left) }); err != nil {
		return err
	}
	err := patiently(ctx, func() (bool, error) {
		return s.fences.Send(ctx, s.target, s.login, footprint.Change{Create: lock, Confirm: aclplan.ACLSet(lock, true)})
	})
	if fence.Refused(err) && kafka.CodeOf(err) != kafka.ClusterAuthorizationFailed {
		s.note("There is no lock against other writers: %s.", *kafka.MessageOf(err))
		return nil //nolint:nilerr // the trial goes on without a lock
	}
	s.result.Lock = err == nil
	return err
}

// tryConfigs reports whether the source accepts the configs without which no failback begins.
func (s *scratch) tryConfigs(ctx context.Context, t pushplan.Target) (accepted bool, _ error) {
	name, changes := s.left.Topic, map[string]map[string]*string{}
	for key, value := range pushplan.CopyConfigs(t.Configs, nil, false) {
		changes[name] = with(changes[name], key, &value)
	}
	var failed map[string]error
	err := patiently(ctx, func() (_ bool, err error) {
		if failed, err = tryCopyConfigs(ctx, s.target, changes); err == nil && failed[name] == nil {
			failed, err = s.target.Configure(ctx, changes)
		}
		return true, cmp.Or(err, failed[name])
	})
	if refusesConfig(err) {
		s.note("The source refuses the configs for a copy: %s.", *kafka.MessageOf(err))
		return false, nil
	}
	return err == nil, err
}

func (s *scratch) tryWrites(ctx context.Context, t pushplan.Target) error {
	noMarkers, err := s.target.TryWrites(ctx, true)
	if err != nil {
		return err
	}
	try := func(markers bool) error {
		return patiently(ctx, func() (bool, error) {
			remote, err := s.target.Partition(ctx, kafka.TopicPartition{Topic: s.left.Topic}, t.ID, true)
			if err != nil {
				return false, err
			}
			defer remote.Close()
			return true, s.prober.tryTwice(remote, markers)
		})
	}
	if noMarkers != "" {
		s.note("The source cannot keep the offsets, because %s.", noMarkers)
	} else if err := try(true); errcode.IsFinal(err) {
		s.note("%v", err)
	} else {
		s.result.Method = string(pushplan.SameOffsets)
		return err
	}
	if err = try(false); errcode.IsFinal(err) {
		s.note("The source writes a batch again that it already has, so a failback could duplicate records.")
		return nil
	}
	s.result.Method = string(pushplan.TranslateOffsets)
	return err
}

// clear removes the ACLs first, because the lock may keep out a principal whose name hawser has got wrong.
func (s *scratch) clear(ctx context.Context) error {
	unlock := footprint.Change{Delete: s.left.ACLs, Confirm: aclplan.ACLSet(s.left.ACLs, false)}
	if err := patiently(ctx, func() (bool, error) { return s.fences.Send(ctx, s.target, s.login, unlock) }); err != nil {
		return err
	}
	err := patiently(ctx, func() (bool, error) {
		found, err := s.target.Describe(ctx, []string{s.left.Topic})
		if t := found[s.left.Topic]; err == nil && t.Exists {
			return false, s.target.DeleteTopic(ctx, s.left.Topic, t.ID)
		}
		return true, err
	})
	if err != nil {
		return err
	}
	return s.keep(ctx, func(t *readiness.Trials) { t.Unfinished = nil })
}

// patiently repeats a step until it is done, or has an error that waiting does not end. The brokers learn of a new topic one by one.
func patiently(ctx context.Context, step func() (done bool, _ error)) error {
	for {
		done, err := step()
		if err == nil && done || err != nil && !kafka.CodeOf(err).Retriable() {
			return err
		}
		if !backoff.Sleep(ctx, 100*time.Millisecond) {
			return cmp.Or(err, errors.New("the brokers of the source do not show the change in time"))
		}
	}
}
