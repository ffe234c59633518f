package push

import (
	"cmp"
	"context"
	"slices"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/access"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
)

// warningsMax is how many ACLs the status names. The check has the others.
const warningsMax = 5

// accessState is the result of the last syncs of ACLs and quotas. Its slices and maps are replaced, and never changed.
type accessState struct {
	aclsError, quotasError mirror.Problem
	acls, quotas           []aclplan.AccessNote
	stops                  map[string]string // why a topic must not open
	warnings               []string
}

func (g *granter) state() accessState {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.shown
}

// noteDecision makes the undo of a pair due if a release would now create other ACLs. An ALLOW that waits for its topic to open changes nothing
// on the standby, so only the undo has it. After a restart, nothing says which of them the undo has.
func (g *granter) noteDecision(facts access.Facts, copies access.Copies) {
	isFirst := g.last == nil
	g.last, g.decided = &copies, facts
	if facts.Pair == nil {
		return
	}
	if waiting := g.atRelease(g.broker.Metadata.Image()); isFirst || !slices.Equal(waiting, g.waiting) {
		g.waiting = waiting
		g.changes++
	}
}

// report keeps what the operator must know of a decision.
func (g *granter) report(ctx context.Context, copies access.Copies, set settings.Push) (err error) {
	img := g.broker.Metadata.Image()
	var notes []aclplan.AccessNote
	var warnings, acknowledged []string
	wayOut := func(string, string) string { return "leave it out of acl.filters." }
	if move := img.Links[set.Move]; move != nil {
		notes, acknowledged = copies.Notes(), settings.Acknowledged(move)
		wayOut = func(code, subject string) string {
			return "accept the difference with '" + shellword.Command("hawser link check", move.Name, "--acknowledge", code+":"+subject) + "'."
		}
		if g.target.Unbound {
			notes = append(notes, access.Unbound)
		}
		var withheld []aclplan.AccessNote
		if g.decided.Pair != nil {
			notes, withheld = append(notes, copies.Differences()...), append(copies.Withheld(), copies.Unrevoked()...)
			err = g.rememberOwners(ctx, copies, set)
		} else {
			withheld, err = g.rememberShared(ctx, copies, move.ID)
		}
		for _, n := range withheld {
			notes = append(notes, n)
			if !topicplan.Acknowledges(acknowledged, n.Code, n.Subject) {
				warnings = append(warnings, n.Text+" Delete it there, or "+wayOut(n.Code, n.Subject))
			}
		}
	}
	for _, n := range copies.NetworkNotes() {
		if !topicplan.Acknowledges(acknowledged, n.Code, n.Subject) {
			warnings = append(warnings, n.Text+" Upgrade the target to Kafka 4.4, or "+wayOut(n.Code, n.Subject))
		}
	}
	stops, pushes := map[string]string{}, stored.PushesOver(img, g.id)
	for _, a := range copies.Refused() {
		if topicplan.Acknowledges(acknowledged, access.CodeRefused, a.Resource) {
			continue
		}
		why, stopsOne := copies.Refusal(a)+" Replace the original by one that the target accepts, or "+wayOut(access.CodeRefused, a.Resource), false
		for _, p := range pushes {
			if stored.Running(p) && a.AppliesTo(p.Target.Name) {
				stops[p.Target.Name], stopsOne = why, true
			}
		}
		if !stopsOne || set.Move.IsZero() {
			warnings = append(warnings, why)
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.shown.acls, g.shown.stops, g.shown.warnings = notes, stops, warnings[:min(len(warnings), warningsMax)]
	return err
}

// rememberShared returns the notes about the revocations that the target of a move does not get.
func (g *granter) rememberShared(ctx context.Context, copies access.Copies, move kafka.TopicID) (withheld []aclplan.AccessNote, _ error) {
	revoked, err := g.access.StoreShared(ctx, copies)
	if err == nil {
		err = carry.StoreRevocations(ctx, g.broker, move, nil, copies.Settled())
	}
	withheld = copies.Withheld()
	for _, a := range revoked {
		withheld = append(withheld, access.Revoked(a))
	}
	return withheld, err
}

// rememberOwners also makes the undo of a pair due, which has a copy of them.
func (g *granter) rememberOwners(ctx context.Context, copies access.Copies, set settings.Push) error {
	if !set.ACLs.Enabled {
		return nil
	}
	changed, err := g.access.StoreOwners(ctx, copies)
	if changed {
		g.changes++
	}
	return err
}

func (a accessState) addTo(s *moveplan.TargetState) {
	s.OnlyACLsFail = s.Problem.Code == "" && a.aclsError.Code != ""
	s.Problem, s.QuotaProblem = cmp.Or(s.Problem, a.aclsError), a.quotasError
	s.Access, s.AccessWarnings = slices.Concat(a.acls, a.quotas), a.warnings
}

// problemOf says why the target lacks ACLs of a topic.
func (a accessState) problemOf(topic string) mirror.Problem {
	if why := a.stops[topic]; why != "" {
		return mirror.Problem{Code: string(mirror.InvalidRequest), Text: why}
	}
	return a.aclsError
}

// SyncProblems says why the last sync of ACLs or of quotas has failed. The status of a move names refused ACLs itself.
func (r *Runner) SyncProblems() (acls, quotas mirror.Problem) {
	s := r.granter.state()
	if len(s.warnings) > 0 && r.link.Settings().Push.Move.IsZero() {
		acls = mirror.Problem{Code: string(mirror.InvalidRequest), Text: s.warnings[0]}
	}
	return cmp.Or(s.aclsError, acls), s.quotasError
}
