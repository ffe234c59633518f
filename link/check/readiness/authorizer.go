package readiness

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/link/state/aclplan"
)

// The same ACLs allow the same only if the authorizers agree on everything else. None of that is taken over, because it would widen access.

const (
	keyUnlisted   = "allow.everyone.if.no.acl.found"
	keySuperUsers = "super.users"
	keyAuthorizer = "authorizer.class.name"
)

// aclAuthorizers decide by nothing but ACLs and the two configs above.
var aclAuthorizers = []string{"", config.StandardAuthorizer, "kafka.security.authorizer.AclAuthorizer", "kafka.security.auth.SimpleAclAuthorizer"}

// readUnlisted finds out whether the source allows what has no ACL. Kafka hides that value, so it tries with a transactional ID that has none.
func readUnlisted(ctx context.Context, src Source, here Here, there There) *bool {
	shown := there.Brokers.Configs[keyUnlisted]
	if !shown.Hidden && (shown.Value != "" || there.Brokers.Configs.Complete()) {
		return new(strings.EqualFold(shown.Value, "true"))
	}
	listed := slices.ContainsFunc(there.ACLs, func(a aclplan.ACL) bool {
		return a.ResourceType == "TRANSACTIONAL_ID" && (a.Resource == "*" || strings.HasPrefix(probeName, a.Resource))
	})
	if listed || there.Open || there.Unread[partACLs] != "" || here.Failback.ByAgents { // an agent does not pass the request
		return nil
	}
	allowed, err := src.MayDescribeTransaction(ctx, probeName)
	if err != nil {
		return nil
	}
	if allowed {
		if denied, err := src.Denied(ctx); err != nil || !slices.Contains(denied, "CLUSTER_ACTION") { // it may be a super user
			return nil
		}
	}
	return &allowed
}

func (f *findings) authorizer(here Here, there There) {
	if there.Open && here.Authorizer && here.Protecting {
		f.add(Warning, codeConfigDiffers, keyAuthorizer, "acknowledge this if you want ACLs on this cluster, or remove it from the config of each hawser broker",
			"Only this cluster has an authorizer. The source refuses to list or create ACLs. So ACLs restrict clients only on this cluster, and a failback does not return them.")
	}
	if there.Open || there.Brokers.Count == 0 || here.Configs == nil {
		return
	}
	described := there.Brokers.Configs
	if !here.Authorizer {
		if len(there.ACLs) == 0 && described[keyAuthorizer].Value != "" { // with ACLs, NO_AUTHORIZER says it
			f.add(Warning, codeConfigDiffers, keyAuthorizer, addLine+line(keyAuthorizer, config.StandardAuthorizer),
				"The source has an authorizer. This cluster has none, so every client could do everything.")
		}
		return
	}
	own := here.Configs()
	ours := strconv.FormatBool(here.AllowsUnlisted)
	switch theirs := there.Brokers.AllowsUnlisted; {
	case theirs != nil && *theirs != here.AllowsUnlisted:
		f.configDiffers(here.severe(true), keyUnlisted, keyUnlisted, ours, config.Shown{Value: strconv.FormatBool(*theirs)})
	case theirs != nil:
	case own.Own(keyUnlisted):
		f.add(Warning, codeConfigHidden, keyUnlisted, "compare it with the config of the source, and acknowledge this",
			"The source does not show its value of %s. It is %s on this cluster.", keyUnlisted, ours)
	case described[keyUnlisted].Hidden:
		f.add(here.severe(true), codeConfigHidden, keyUnlisted, addLine+line(keyUnlisted, "VALUE")+", with the value of the source",
			"The source sets %s, but hides its value. If it is true, as on Amazon MSK, applications without ACLs would be denied on this cluster.", keyUnlisted)
	}
	foreign := !slices.Contains(aclAuthorizers, described[keyAuthorizer].Value)
	if foreign {
		f.add(Warning, codeConfigMissing, keyAuthorizer, "create ACLs for what its roles or policies allow, and acknowledge this",
			"The source decides with %s. Only its ACLs are synced.", described[keyAuthorizer].Value)
	}
	closed := closedTopics(here, there)
	withoutACLs := foreign || slices.Contains(here.Login.Mechanisms, "AWS_MSK_IAM")
	if withoutACLs || there.Brokers.AllowsUnlisted == nil {
		for _, topic := range closed {
			f.add(here.severe(withoutACLs), "NO_ACLS", topic, "create ACLs for your applications with hawser acl create",
				"No ACL allows the topic, so only super users could use it on this cluster. The source may let others in without ACLs.")
		}
	}
	f.superUsers(own.Values().Text(keySuperUsers), described[keySuperUsers], closed)
	if _, isKafka := described["controller.quorum.voters"]; isKafka && described["process.roles"].Value != "" {
		f.deletesByCluster(here, there)
	} else if strings.HasPrefix(described[keyAuthorizer].Value, "kafka.security.") {
		f.deletesUnseen(there.ACLs)
		f.idleProducers(here, there.ACLs)
	}
}

// idleProducers names a rule of Kafka with ZooKeeper: if it allows what has no ACL, it gives out producer IDs even when all topics have one.
// Hawser decides as KRaft does.
func (f *findings) idleProducers(here Here, acls []aclplan.ACL) {
	onCluster := slices.ContainsFunc(acls, func(a aclplan.ACL) bool { return a.ResourceType == "CLUSTER" })
	onAllTopics := slices.ContainsFunc(acls, func(a aclplan.ACL) bool { return a.ResourceType == "TOPIC" && a.Resource == "*" })
	if here.AllowsUnlisted && onCluster && onAllTopics {
		f.add(Warning, "PRODUCER_ID_REFUSED", "", "acknowledge this, or give such users IDEMPOTENT_WRITE on the cluster",
			"A user that may write to no topic can start an idempotent producer on the source, but not on this cluster. Users that may write are not affected.")
	}
}

// deletesUnseen names who depends on a rule of Kafka with ZooKeeper: a DENY of DESCRIBE does not prevent a deletion. With KRaft and here, it does.
func (f *findings) deletesUnseen(acls []aclplan.ACL) {
	deletes := map[string]bool{}
	denied := map[string]bool{}
	for _, a := range acls {
		switch {
		case a.ResourceType != "TOPIC":
		case a.Permission == "DENY" && a.Operation == "DESCRIBE":
			denied[a.Principal] = true
		case a.Permission == "ALLOW" && (a.Operation == "ALL" || a.Operation == "DELETE"):
			deletes[a.Principal] = true
		}
	}
	for principal := range denied {
		if deletes[principal] || deletes["User:*"] || principal == "User:*" && len(deletes) > 0 {
			f.add(Warning, "DELETION_REFUSED", principal, "remove that DENY from the topics that it must delete, or acknowledge this",
				"It has a DENY of DESCRIBE on topics. On the source, DELETE still lets it delete them. On this cluster, it does not.")
		}
	}
}

// deletesByCluster names who depends on a rule of KRaft: DELETE on the cluster deletes any topic. Hawser asks for the permission on the topic, as
// Kafka with ZooKeeper does. Otherwise, the users of such a Kafka could delete more here.
func (f *findings) deletesByCluster(here Here, there There) {
	lists := func(kind string) bool {
		return slices.ContainsFunc(there.ACLs, func(a aclplan.ACL) bool { return a.ResourceType == kind })
	}
	byCluster := map[string]bool{"User:*": here.AllowsUnlisted && !lists("CLUSTER") && lists("TOPIC")}
	byTopics := map[string]bool{}
	denied := map[string]bool{}
	for _, a := range there.ACLs {
		switch {
		case a.ResourceType == "TOPIC" && a.Permission == "DENY" && slices.Contains([]string{"ALL", "DELETE", "DESCRIBE"}, a.Operation):
			denied[a.Principal] = true
		case a.Permission != "ALLOW" || a.Operation != "ALL" && a.Operation != "DELETE":
		case a.ResourceType == "CLUSTER":
			byCluster[a.Principal] = true
		case a.ResourceType == "TOPIC" && a.Resource == "*" && a.Host == "*":
			byTopics[a.Principal] = true
		}
	}
	for principal, may := range byCluster {
		isDenied := denied[principal] || denied["User:*"] || principal == "User:*" && len(denied) > 0
		if may && (!byTopics[principal] || isDenied) {
			f.add(Warning, "DELETION_REFUSED", principal, "give it DELETE on the topics that it must delete, and acknowledge this",
				"On the source, its permissions on the cluster let it delete any topic. On this cluster, it needs DELETE on the topic.")
		}
	}
}

// closedTopics lists the mirror topics that only super users could use.
func closedTopics(here Here, there There) (closed []string) {
	if here.AllowsUnlisted || there.Unread[partACLs] != "" {
		return nil
	}
	coming := map[aclplan.ACL]bool{}
	for _, a := range there.ACLs {
		coming[a] = true
	}
	allowedHere := allowedTopics(here.ACLs)
	allowedThere := allowedTopics(coming)
	for name, m := range here.Mirrors {
		if !m.OtherLink && !allowedHere(m.Topic) && !allowedThere(name) {
			closed = append(closed, m.Topic)
		}
	}
	return closed
}

func (f *findings) superUsers(ours string, theirs config.Shown, closed []string) {
	const fix = "give ACLs to the applications among them, and acknowledge this"
	effect := "On this cluster, they have only their ACLs."
	if len(closed) > 0 {
		effect += " No ACL allows " + brief.Quoted(closed) + "."
	}
	split := func(text string) (names []string) {
		for name := range strings.SplitSeq(text, ";") {
			names = append(names, strings.TrimSpace(name))
		}
		return names
	}
	lacking := slices.DeleteFunc(split(theirs.Value), func(name string) bool { return name == "" || slices.Contains(split(ours), name) })
	switch {
	case theirs.Hidden:
		f.add(Warning, codeConfigHidden, keySuperUsers, fix, "The source hides who its super users are. %s", effect)
	case len(lacking) > 0:
		f.add(Warning, codeConfigDiffers, keySuperUsers, fix, "Only the source has the super users %s. %s", brief.Quoted(lacking), effect)
	}
}
