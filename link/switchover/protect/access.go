package protect

import (
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/standing"
	"github.com/hawserio/hawser/link/switchover/carry"
	"github.com/hawserio/hawser/rest/api"
)

func (r *Runner) access() carry.Access {
	return carry.Access{Broker: r.Broker, ID: r.ID, Name: r.Name, Settings: r.Remote.Settings}
}

func aclTexts(changes []plan.ACLChange, remove bool) (texts []string) {
	for _, c := range changes {
		if c.Remove == remove {
			texts = append(texts, c.ACL.String())
		}
	}
	return texts
}

func principals(changes []plan.ACLChange, remove bool) (list []string) {
	for _, c := range changes {
		if c.Remove == remove {
			list = append(list, c.ACL.Principal)
		}
	}
	return union(list, nil)
}

func entityTexts(quotas plan.Quotas) (texts []string) {
	for _, entity := range quotas.Entities() {
		texts = append(texts, entity.String())
	}
	return texts
}

// aclsShown is how many ACLs one warning names. Each is long.
const aclsShown = 3

func listACLs(list []plan.ACL) string {
	texts := make([]string, len(list))
	for i, a := range list {
		texts[i] = a.String()
	}
	slices.Sort(texts)
	return brief.List(texts, aclsShown)
}

func (f *failback) planAccess(ctx context.Context, a admin) error {
	found, err := f.access().Compare(ctx, a, f.s.Rebuilt, f.cmd.Admin)
	if kafka.CodeOf(err) == kafka.ClusterAuthorizationFailed {
		f.block(api.NeedsCredentials, nil, "The credentials may not read the ACLs and quotas of the source. Allow DESCRIBE and DESCRIBE_CONFIGS on the "+
			"cluster, or name others with --admin-config.")
		return f.planUsers(ctx, nil)
	}
	if err != nil {
		return err
	}
	denied, _ := a.Denied(ctx) // the topics have met the same error
	switch changes := found.ACLs.Changes; {
	case len(changes) == 0:
	case found.NoACLs != "":
		f.warn("%s created or deleted here, but %s: %s.", standing.Counted(len(changes), "ACL was", "ACLs were"), found.NoACLs,
			brief.List(slices.Concat(aclTexts(changes, false), aclTexts(changes, true)), aclsShown))
	case slices.Contains(denied, string(source.Alter)):
		f.block(api.NeedsCredentials, nil, "The credentials may not change the ACLs of the source. Name others with --admin-config.")
	default:
		for i, verb := range []string{"Grant", "Revoke"} {
			if texts := aclTexts(changes, i == 1); len(texts) > 0 {
				f.line(verb, "%s of %s", standing.Count(len(texts), "ACL"), standing.List(principals(changes, i == 1)))
				for _, text := range texts {
					f.ACLs = append(f.ACLs, api.PlanLine{Verb: verb, Text: text})
				}
			}
		}
	}
	if len(found.ACLs.Lost) > 0 && found.NoACLs == "" {
		f.warn("%s deleted only on the source, and will be deleted here too: %s.", standing.Counted(len(found.ACLs.Lost), "ACL was", "ACLs were"),
			listACLs(found.ACLs.Lost))
	}
	if len(found.ACLs.Kept) > 0 && found.NoACLs == "" {
		f.warn("These ACLs were deleted here, but stay on the source, because hawser uses them there: %s.", listACLs(found.ACLs.Kept))
	}
	if found.Unrecorded {
		f.warn("The failover has not recorded the ACLs and users. If you have deleted ACLs or changed users here since, do the same on the source.")
	}
	switch quotas := entityTexts(found.Quotas); {
	case len(quotas) == 0:
	case found.NoQuotas != "":
		f.warn("Client quotas were changed here, but %s: %s.", found.NoQuotas, standing.List(quotas))
	case slices.Contains(denied, string(source.AlterConfigs)):
		f.block(api.NeedsCredentials, nil, "The credentials may not change the client quotas of the source. Name others with --admin-config.")
	default:
		f.line("Set", "%s: %s", standing.Count(len(quotas), "client quota"), standing.List(quotas))
	}
	return f.planUsers(ctx, a)
}

const noPasswords = "Hawser cannot copy passwords"

// usersShown is high, because the operator needs each name.
const usersShown = 50

// planUsers names the users whose passwords the operator must set on the source. Kafka needs the password itself, which hawser does not have.
// a is nil if it may not describe the cluster.
func (f *failback) planUsers(ctx context.Context, a admin) error {
	users := f.access().Users(ctx, a, f.s.Rebuilt)
	if users.Unreadable != nil {
		f.warn("The users of the source cannot be read, so check that your applications can log in there: %s", sentence(users.Unreadable.Error()))
	}
	changed := users.Changed
	text := fmt.Sprintf(noPasswords+", and the source lacks the changes of %s: %s. Create, change or delete them there.",
		standing.Count(len(changed), "user"), brief.List(changed, usersShown))
	switch {
	case len(changed) == 0:
	case f.rq.PasswordsSet || f.options.Finish:
		f.line("Trust", "that you have changed %s on the source: %s", standing.Count(len(changed), "user"), standing.List(changed))
		if lacking := users.Lacking; len(lacking) > 0 {
			f.warn("The source still has no SCRAM credentials for %s. Unless they log in there in another way, they are locked out.", standing.List(lacking))
		}
	case f.rq.Prepare:
		f.warn("%s The switch then needs --passwords-set.", text)
	default:
		f.block(api.NeedsPasswords, changed, "%s Then add --passwords-set.", text)
	}
	return nil
}
