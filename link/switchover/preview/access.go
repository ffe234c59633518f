package preview

import (
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/pushing/fence"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/access"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// accessPlan asks the decisions of the sync what a move would do with ACLs and quotas.
type accessPlan struct {
	img           *meta.Image
	move, target  *meta.Link
	from, to      source.Client
	set, setThere settings.Settings
	principal     string
	topics        []string // that would move
}

var accessVerbs = map[string]string{access.CodeNarrowed: "Narrow", access.CodeLeftOut: "Omit", access.CodeQuotaLeft: "Omit",
	access.CodeQuotaLimits: "Limit"}

func (a accessPlan) addTo(ctx context.Context, w moveWords, p *api.MovePlan) error {
	a.topics = slices.DeleteFunc(slices.Clone(a.topics), func(name string) bool { return slices.Contains(p.Refused, name) })
	facts, hasACLs, err := a.read(ctx)
	if err != nil {
		return err
	}
	copies := access.Decide(facts)
	notes := append(copies.Notes(), a.quotaNotes(ctx, copies)...)
	for _, n := range notes {
		if verb := accessVerbs[n.Code]; verb != "" {
			step := line(verb, "%s", n.Text)
			p.Steps = append(p.Steps, step)
			if n.Code == access.CodeQuotaLimits { // that slows down the copy, and no application
				p.Overview = append(p.Overview, step)
			} else {
				p.Notices = append(p.Notices, n.Text)
			}
		} else {
			p.Refusals = append(p.Refusals, line("Differs", "%s To prevent that, %s.", n.Text, n.Fix))
		}
	}
	if len(copies.Wanted) > access.CopiesMax {
		p.Refusals = append(p.Refusals, line("Stops", "All topics: %s.", carry.TooManyACLs))
	}
	if closed := a.withoutWriters(facts); hasACLs && len(closed) > 0 {
		p.Warnings = append(p.Warnings, "Hawser has no ACLs to copy for "+some(closed)+", so the target may refuse their applications. "+
			"Create their ACLs there before "+w.ifStandby("a failover.", "they move."))
	}
	if hasACLs && facts.Move.Unbound {
		p.Refusals = append(p.Refusals, line("No lock", "%s", access.Unbound.Text))
	}
	if hasACLs && facts.Move.Undecided {
		p.Steps = append(p.Steps, line("Try", "a DENY for hawser's user on an unused name for a moment, to see whether the target is open without ACLs."))
	}
	if copies.MayBeOpen() && len(copies.Wanted) > 0 {
		p.Steps = append(p.Steps, line("Allow", "hawser's user the topics and groups that get their first ACL. Delete those entries after %s.",
			w.ifStandby("you have deleted the link", "the move")))
		p.Overview = append(p.Overview, line("Afterwards", "delete the ACLs that hawser gives its own user on the target."))
	}
	return nil
}

// withoutWriters lists the topics that no application may write on the target, and that get no ACL. They may be open to everybody on the source, or
// their applications may log in with one of hawser's users.
func (a accessPlan) withoutWriters(facts access.Facts) []string {
	if facts.Move.Default == access.Open || !a.set.ACLs.Enabled {
		return nil
	}
	isHawsers := func(one aclplan.ACL) bool { return slices.Contains(facts.Move.OwnUsers, one.Principal) }
	from, to := aclplan.IndexACLs(slices.DeleteFunc(slices.Clone(facts.Source), isHawsers)), aclplan.IndexACLs(facts.Seen)
	return slices.DeleteFunc(slices.Clone(a.topics), func(name string) bool {
		letsWrite := func(one aclplan.ACL) bool { return one.LetsWrite(name) && one.Principal != a.principal }
		return len(from.Of(name)) > 0 || slices.ContainsFunc(to.Of(name), letsWrite)
	})
}

// readableACLs returns false for a cluster that has no authorizer or does not show its ACLs. Other lines of the plan, or the check, say that.
func readableACLs(ctx context.Context, from source.Client) ([]aclplan.ACL, bool, error) {
	list, err := from.ACLs(ctx)
	if code := kafka.CodeOf(err); code == kafka.SecurityDisabled || code == kafka.ClusterAuthorizationFailed {
		return nil, false, nil
	}
	return list, err == nil, err
}

func (a accessPlan) read(ctx context.Context) (facts access.Facts, hasACLs bool, _ error) {
	seen, hasACLs, err := readableACLs(ctx, a.to)
	facts = carry.ACLFacts(fence.Stored(a.img, a.target.ID), settings.Push{Move: a.move.ID}, seen)
	m := &access.Move{Brought: access.Names{access.Topic: a.topics}, OwnUsers: settings.PairUsers(a.move, a.target)}
	if facts.Move != nil {
		m.MovedTopics = facts.Move.MovedTopics
	}
	facts.Move, facts.Locked = m, nil
	if err == nil {
		m.Target, err = carry.ReadTarget(ctx, a.to, a.setThere, access.Probes{Principal: a.principal, ACLs: seen})
	}
	if err != nil {
		return facts, false, fmt.Errorf("the target: %w", err)
	}
	if m.Undecided { // hawser's user is rarely a super user
		m.Default = access.Open
	}
	if hasACLs && a.set.ACLs.Enabled {
		if err := a.readSource(ctx, &facts); err != nil {
			return facts, false, fmt.Errorf("the source: %w", err)
		}
	}
	if facts.LacksNetworks, err = a.to.LacksNetworks(ctx, facts.Source); err != nil {
		return facts, false, fmt.Errorf("the target: %w", err)
	}
	return facts, hasACLs, nil
}

func (a accessPlan) readSource(ctx context.Context, facts *access.Facts) error {
	list, _, err := readableACLs(ctx, a.from)
	fences, m := stored.Locks(a.img, a.move.ID), facts.Move
	facts.Source = aclplan.ACLFacts{Source: list, Match: a.set.ACLs.Match, OfTopics: a.set.ACLs.OfTopics(),
		FromHere: func(one aclplan.ACL) bool { return fences[one] || one.OfUndo() }}.Selected()
	if err != nil || !slices.ContainsFunc(facts.Source, carry.NamesClients) {
		return err
	}
	if m.OnSource, err = carry.ReadNames(ctx, a.from, a.set); err != nil {
		return err
	}
	ofBoth := slices.DeleteFunc(slices.Clone(m.OnSource[access.Group]), func(name string) bool { return !slices.Contains(m.Has[access.Group], name) })
	if len(ofBoth) == 0 || len(a.topics) == 0 {
		return nil
	}
	offsets, err := a.from.GroupOffsets(ctx, ofBoth, a.topics)
	for name, g := range offsets {
		if len(g.List) > 0 {
			m.Brought[access.Group] = append(m.Brought[access.Group], name)
		}
	}
	return err
}

func (a accessPlan) quotaNotes(ctx context.Context, copies access.Copies) []aclplan.AccessNote {
	if !a.set.Quotas.Enabled {
		return nil
	}
	q := access.Quotas{Given: carry.GivenQuotas(a.target), HasOwnTopics: copies.HasOwnTopics(), Principal: a.principal, ClientID: a.setThere.Source.ClientID}
	q.Source, _ = a.from.Quotas(ctx) // the check names quotas that cannot be read
	if stored.IsPair(a.move) {
		q.Source = q.Source.WithoutUsers(settings.PairUsers(a.move, a.target))
	}
	q.There, _ = a.to.Quotas(ctx)
	_, notes := q.Select()
	return notes
}
