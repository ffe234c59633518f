package switching

import (
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/rest/api"
)

// planAccess says what a failback does to the ACLs and quotas of the source.
func (f *failback) planAccess() {
	a := f.Access
	if a.Unreadable {
		f.block(Note{Kind: MayNotReadAccess}, obstacle.AdminLogin)
		return
	}
	var granted, revoked []aclplan.ACL
	for _, c := range a.ACLs.Changes {
		if c.Remove {
			revoked = append(revoked, c.ACL)
		} else {
			granted = append(granted, c.ACL)
		}
	}
	switch {
	case len(a.ACLs.Changes) == 0:
	case a.NoACLs != "":
		f.Warnings.add(Note{Kind: ACLsStay, Names: aclTexts(append(granted, revoked...)), Text: a.NoACLs})
	case a.ACLsDenied:
		f.block(Note{Kind: MayNotChangeACLs}, obstacle.AdminLogin)
	default:
		f.Report.ACLs = a.ACLs.Changes
		f.planACLs(Grants, granted)
		f.risk(api.RiskRevokeACLs, f.planACLs(Revokes, revoked))
	}
	if a.NoACLs == "" {
		f.Warnings.about(ACLsLost, aclTexts(a.ACLs.Lost))
		f.Warnings.about(ACLsKept, aclTexts(a.ACLs.Kept))
		f.Warnings.about(ACLsNeedNetworks, aclTexts(a.ACLs.NeedNetworks))
	}
	if a.Unrecorded {
		f.Warnings.say(AccessUnrecorded)
	}
	switch {
	case len(a.Quotas) == 0:
	case a.NoQuotas != "":
		f.Warnings.add(Note{Kind: QuotasStay, Names: a.Quotas, Text: a.NoQuotas})
	case a.QuotasDenied:
		f.block(Note{Kind: MayNotChangeQuotas}, obstacle.AdminLogin)
	default:
		f.Lines.about(SetsQuotas, a.Quotas)
	}
}

func (f *failback) planACLs(k Kind, list []aclplan.ACL) (principals []string) {
	for _, a := range list {
		principals = append(principals, a.Principal)
	}
	principals = union(principals, nil)
	if len(list) > 0 {
		f.Lines.add(Note{Kind: k, Names: principals, N: int64(len(list))})
	}
	return principals
}

func aclTexts(list []aclplan.ACL) (texts []string) {
	for _, a := range list {
		texts = append(texts, a.String())
	}
	return union(texts, nil)
}

// planUsers names the users whose passwords the operator must set on the source. Kafka needs the password itself, which hawser does not have.
func (f *failback) planUsers() {
	a := f.Access
	if a.NoUsers != "" {
		f.Warnings.add(Note{Kind: UsersUnknown, Text: a.NoUsers})
	}
	switch {
	case len(a.Users) == 0:
	case f.rq.PasswordsSet || f.options.Finish:
		f.Lines.about(Trusts, a.Users)
		f.Warnings.about(UsersLacking, a.Lacking)
	case f.rq.Prepare:
		f.Warnings.add(Note{Kind: NeedsPasswords, Names: a.Users, Yes: true})
	default:
		f.block(Note{Kind: NeedsPasswords, Names: a.Users}, obstacle.PasswordsSet)
	}
}

// lacking lists the topics that the failback creates on the source, or that the source has replaced.
func (f *failback) lacking() (topics []string) {
	for _, a := range f.Report.Assessed {
		if a.Assessed && a.Method.FillsAnother(a.Known) {
			topics = append(topics, a.Topic)
		}
	}
	return topics
}
