package preview

import (
	"cmp"
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/rest/api"
)

// The other parts of a plan stop at the first right that they miss. New ACLs can take days in a company, so the plan of a pair also asks each Kafka
// for all rights at once, and prints the command that grants them.

// unusedTopic is a name that no ACL is meant for. A Kafka that refuses it does not have allow.everyone.if.no.acl.found=true. On one that does, an
// ACL for the name * would lock everybody else out.
const unusedTopic = "unused-name-that-hawser-asks-about"

// addRights leaves out a Kafka that does not tell, because the check of the link asks again.
func (m Move) addRights(ctx context.Context, topics []string, p *api.MovePlan) {
	groups, _ := syncedGroups(ctx, m.From.Client, m.From.Settings)
	p.Refusals = slices.Concat(m.To.grantLines(ctx, topics, groups, ""), p.Refusals)
	p.Overview = append(p.Overview, m.From.grantLines(ctx, topics, groups, " The login of --admin-config can have the rights to write instead.")...)
}

// grantLines returns nothing if hawser's user has all rights on the Kafka. remark follows the list of those that it lacks.
func (s Side) grantLines(ctx context.Context, topics, groups []string, remark string) []api.PlanLine {
	if !hasOffsetsTopic(ctx, s.Client) {
		groups = nil
	}
	asked := slices.Concat(topics, []string{unusedTopic, kafka.ConsumerOffsetsTopic, kafka.TransactionStateTopic})
	denied, _ := readiness.ForBothWays.Lacking(ctx, s.Client, asked, groups)
	missing := slices.DeleteFunc(slices.Clone(denied), func(p aclplan.Permission) bool { return p.Resource == unusedTopic })
	if len(missing) == 0 {
		return nil
	}
	granted := missing
	isOfCopiedTopic := func(p aclplan.Permission) bool { return p.ResourceType == "TOPIC" && !kafka.IsInternal(p.Resource) }
	if refusesUnused := len(denied) > len(missing); refusesUnused && slices.ContainsFunc(missing, isOfCopiedTopic) {
		granted = aclplan.OnAllNames(missing)
	}
	cluster := settings.SourceOf(s.Link)
	principal := logins.Connect(func(logins.Login) (source.Target, error) { return s.Client, nil }).Principal(ctx, s.Link, nil)
	return []api.PlanLine{
		line("Rights", "On %s, %s lacks %s.%s If no DENY is the cause, an administrator grants them with:", cluster.Label(),
			cmp.Or(principal, "hawser's user"), readiness.ListRights(missing), remark),
		line("", "%s", aclplan.GrantCommand(cluster.Address, principal, granted)),
	}
}

// fenceWords says whether the promotions of a move can fence its source.
func (m Move) fenceWords(ctx context.Context) string {
	const stillWrites = "so a producer that you forget to move can keep writing there."
	_, err := m.From.Client.ACLs(ctx)
	denied, _ := m.From.Client.Denied(ctx) // before Kafka 2.8, it is unknown
	isDenied := kafka.CodeOf(err) == kafka.ClusterAuthorizationFailed || slices.Contains(denied, string(source.Alter))
	switch {
	case kafka.CodeOf(err) == kafka.SecurityDisabled:
		return "is only read. It has no authorizer, " + stillWrites
	case isDenied && settings.Admin(m.From.Link) == nil:
		return "is only read, unless --admin-config has a login that may change its ACLs. Hawser's own user may not, " + stillWrites
	}
	return "is only read, until you promote a topic. ACLs then deny writes to that topic there."
}
