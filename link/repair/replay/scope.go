package replay

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A repair does no more than the operator has meant and confirmed (rule H5).

// planPrefix begins a plan ID. A digest of each part follows, because the later requests of a repair have only some of the parts left.
const planPrefix = "plan"

const errOutgrown = Refusal("There is more to repair than the plan has shown, so the repair has stopped. Repeat the command.")

var errOtherReaders = errors.New("the name may belong to another team now")

// cover adds a part to the plan ID, and fails if the confirmed plan lacks it.
func (r *repairRun) cover(part ...any) error {
	digest := fmt.Sprintf("-%.4x", sha256.Sum256(fmt.Appendln(nil, part...)))
	r.out.PlanID += digest
	if r.cmd.PlanID != "" && !strings.Contains(r.cmd.PlanID, digest) {
		return errOutgrown
	}
	return nil
}

func (r *repairRun) coverDebts(debts []*debt, chosen func(*debt) bool) error {
	for _, d := range debts {
		if !chosen(d) {
			continue
		}
		if d.emptied() { // its time is that of the repair
			if err := r.coverRefill(*d.aside); err != nil {
				return err
			}
			continue
		}
		var tails int
		if d.aside != nil {
			tails = len(d.aside.Tails)
		}
		if err := r.cover(d.kind, d.Topic, d.atMs, d.OnSource, tails); err != nil {
			return err
		}
	}
	return nil
}

// coverACLs has a part for each ACL, because an earlier request can have created some. Too many would not fit into a request.
func (r *repairRun) coverACLs(list []aclplan.ACL) error {
	const partsMax = 2000
	if len(list) > partsMax {
		return r.cover(list)
	}
	for _, a := range list {
		if err := r.cover(a); err != nil {
			return err
		}
	}
	return nil
}

// chooseDebts returns the debts whose records must be written. It brings back the topics that only need their names.
func (r *repairRun) chooseDebts(ctx context.Context) (debts []*debt, err error) {
	if err := r.addEmptied(ctx); err != nil {
		return nil, err
	}
	names := r.namedTopics()
	if len(names) == 0 {
		names = r.names()
	}
	for _, name := range names {
		wanted, older := r.wantedDeletion(name, r.cmd.Topics)
		if older != "" {
			r.warn("%s: An older topic with this name stays deleted. To add its records, use --topics=%s.", name, older)
		}
		debts = append(debts, r.purgedDebts(name, len(r.cmd.Topics) > 0)...)
		debts = append(debts, r.debtsOf(name, wanted)...)
	}
	if err := r.coverDebts(debts, func(d *debt) bool { return !stopped(d) }); err != nil {
		return nil, err
	}
	if debts, err = r.bringBack(ctx, debts); err != nil {
		return nil, err
	}
	if err := r.findSinks(ctx, debts); err != nil {
		return nil, err
	}
	debts = r.askStopped(ctx, debts)
	if err := r.coverDebts(debts, func(d *debt) bool { return stopped(d) && len(d.parts) > 0 }); err != nil {
		return nil, err
	}
	return debts, r.checkReaders(ctx, debts)
}

// namedTopics returns the topics of the command. A quarantine topic stands for its original.
func (r *repairRun) namedTopics() (names []string) {
	for _, name := range r.cmd.Topics {
		if t := r.img.TopicByName(name); t != nil && t.Aside != nil && t.Aside.Link == r.link.ID {
			name = t.Aside.Name
		}
		names = append(names, name)
	}
	return distinct(names)
}

// wantedDeletion returns the deleted topic that a command names. A name means its successor once that has had a loss or an outage of its own.
// older then names the quarantine topic.
func (l ledger) wantedDeletion(name string, named []string) (wanted kafka.TopicID, older string) {
	var last *stored.Aside
	var lostSince bool
	for _, a := range l.asides[name] {
		switch {
		case !wasDeleted(a):
			lostSince = lostSince || a.Cause == meta.CauseLostEnd
		case slices.Contains(named, a.Topic.Name):
			return a.Topic.ID, ""
		case a.Settled && last != nil && !last.Settled: // the next command restores the one before it
		default:
			last = &a
			lostSince = false
		}
	}
	if last == nil || !slices.Contains(named, name) {
		return wanted, ""
	}
	if rec := l.img.Mirrors[l.img.TopicIDs[name]]; rec == nil || !lostSince && rec.LastStop == nil {
		return last.Topic.ID, ""
	}
	if !last.Settled && !last.Loss {
		older = last.Topic.Name
	}
	return wanted, older
}

// checkReaders refuses the deleted topics whose records would get new readers, unless the command names their quarantine topics.
func (r *repairRun) checkReaders(ctx context.Context, debts []*debt) (err error) {
	bySide := map[bool][]aclplan.ACL{}
	for _, d := range debts {
		if d.kind != deletedTopic || d.emptied() || d.Err != nil || slices.Contains(r.cmd.Topics, d.aside.Topic.Name) {
			continue
		}
		if !slices.ContainsFunc(d.aside.ACLs, func(a meta.ACL) bool { return a.Link == r.link.ID }) { // its readers are unknown
			continue
		}
		if _, known := bySide[d.OnSource]; !known {
			if bySide[d.OnSource], err = r.liveACLs(ctx, d.OnSource); err != nil {
				return fmt.Errorf("read the ACLs of the source: %w", err)
			}
		}
		name := d.Topic
		if d.OnSource {
			name = d.mirror.SourceTopic
		}
		now := bySide[d.OnSource]
		if t := d.aside.Temporary; t != nil && t.Lock != nil {
			now = aclplan.WithoutACLs(now, []aclplan.ACL{stored.PlanACL(t.Lock)})
		}
		if added := newReaders(d.aside.ACLs, now, name); len(added) > 0 {
			d.Err = fmt.Errorf("%w: %s can read it, but could not read the deleted topic. To give them its records, use --topics=%s. "+
				"With that flag, 'hawser link follow' deletes the records instead", errOtherReaders, brief.Quoted(added), d.aside.Topic.Name)
		}
	}
	return nil
}

// disputes reports whether a topic is left to a person, without an error. Only a command that names it fails.
func (r *repairRun) disputes(d *debt) bool {
	return len(r.cmd.Topics) == 0 && errors.Is(d.Err, errOtherReaders)
}

func (r *repairRun) liveACLs(ctx context.Context, onSource bool) (list []aclplan.ACL, _ error) {
	if !onSource {
		for _, a := range r.img.ACLs {
			list = append(list, stored.PlanACL(a))
		}
		return list, nil
	}
	target, err := r.admin()
	if err != nil {
		return nil, err
	}
	return target.ACLs(ctx)
}

// newReaders leaves out the principals that may read all topics.
func newReaders(before []meta.ACL, now []aclplan.ACL, topic string) (principals []string) {
	reads := func(a aclplan.ACL) bool { return !a.Denies() && (a.Operation == "READ" || a.Operation == "ALL") }
	could := map[string]bool{}
	for _, one := range before {
		if a := stored.PlanACL(&one); reads(a) {
			could[a.Principal] = true
		}
	}
	for _, a := range now {
		if reads(a) && a.Resource != "*" && a.AppliesTo(topic) && !could[a.Principal] && !could["User:*"] {
			principals = append(principals, a.Principal)
		}
	}
	return distinct(principals)
}

// withoutUnwanted leaves out the ALLOWs that were revoked after a mass deletion, and the ACLs of names that may belong to another team.
func (r *repairRun) withoutUnwanted(list []aclplan.ACL, debts []*debt) []aclplan.ACL {
	taken := map[string]bool{}
	for _, d := range debts {
		taken[d.Topic] = taken[d.Topic] || errors.Is(d.Err, errOtherReaders)
	}
	mass := stored.MassDeletion(r.img, r.link.ID)
	return slices.DeleteFunc(list, func(a aclplan.ACL) bool {
		if mass != nil && slices.Contains(mass.Revoked, stored.MetaACL(a, r.link.ID).Key()) {
			r.warn("ACL %s is not restored, because it was revoked after the mass deletion.", a)
			return true
		}
		return a.PatternType == "LITERAL" && taken[a.Resource] && a.AppliesTo(a.Resource)
	})
}
