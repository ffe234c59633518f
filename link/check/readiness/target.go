package readiness

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/purpose"
	"github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/rest/api"
)

// The applications of a migration with a target never use this cluster. So its check compares the source with the target, where hawser changes no
// broker config and no user.

const (
	partTarget = "target"
	// probeMax limits the time for finding out whether the target answers.
	probeMax = 10 * time.Second
	// onTarget is followed by a line of a properties file.
	onTarget = "acknowledge this if your applications work with it. Otherwise, set on the target's brokers: "
)

// Target is the link that a migration or a standby names.
type Target struct {
	Connect func() (Source, error)
	// Topics returns those that the migration creates there.
	Topics func() []MovingTopic
	// Copied has the ACLs of this cluster that the migration has copied. Only those go to the target.
	Copied map[aclplan.ACL]bool
	// Access returns what the last sync of ACLs and quotas has narrowed or left out. It can be nil.
	Access func(context.Context) []aclplan.AccessNote
	// Marked has the topics that have got markers there.
	Marked []string
	// Banned has the principals that the target had deleted before it became the standby. The live Kafka denies them all access.
	Banned []string
	// Move is the ID of the migration.
	Move kafka.TopicID
	// Standby is nil for a migration.
	Standby *Standby
}

// Confirm adds an error to a report if the target cannot be used now. A check keeps what it has last read of the target, so it would
// otherwise be ready while the target is dead. link leads to the target. Without ask, Confirm relies on the last contact of that link.
func (t *Target) Confirm(ctx context.Context, report Report, link string, ask bool) Report {
	target, err := t.Connect()
	if err == nil && ask {
		ctx, cancel := context.WithTimeout(ctx, probeMax)
		defer cancel()
		_, err = target.Probe(ctx)
	}
	if err == nil {
		return report
	}
	down := Finding{Code: api.TargetDown, Severity: Error, Text: fmt.Sprintf("Hawser cannot use the target, so applications cannot move there: %v", err)}
	f := findings{down}
	f.fixWith(printed(link, switching.Advice{Remedy: obstacle.Describe}))
	report.Findings = slices.Concat(f, report.Findings)
	return report
}

// readTarget reads the target as a check reads a source. A part that cannot be read is in Unread.
func readTarget(ctx context.Context, here Here, from There, originals map[string]source.Topic) *There {
	there := &There{Unread: map[string]string{}}
	note := func(part string, err error) {
		if err != nil && kafka.CodeOf(err) != kafka.SecurityDisabled {
			there.Unread[part] = fmt.Sprintf("The %s of the target cannot be read: %v", part, err)
		}
	}
	target, err := here.Target.Connect()
	if err != nil {
		note(partBrokerConfigs, err)
		return there
	}
	if here.Target.Access != nil {
		there.Access = here.Target.Access(ctx)
	}
	there.ACLs, err = target.ACLs(ctx)
	there.Open = kafka.CodeOf(err) == kafka.SecurityDisabled
	note(partACLs, err)
	there.Users, err = target.ScramUsers(ctx)
	note("users", err)
	there.Quotas, err = target.Quotas(ctx)
	note("quotas", err)
	there.Moved, err = readMoved(ctx, target, here.Target.Topics())
	note(partTopics, err)
	there.FewerReplicas, err = readReplicas(ctx, target, here, originals)
	note("replicas", err)
	there.MissingProtocols, err = readProtocols(ctx, target, here, from.NewerGroups)
	note("group protocols", err)
	here.Failback.ByAgents = false
	err = readBrokers(ctx, target, here, there)
	if err == nil && !there.Brokers.Configs.Complete() {
		err = errors.New("it shows only some of them")
	}
	note(partBrokerConfigs, err)
	if here.hasStandby() {
		readStandby(ctx, target, here, from, there, note)
	}
	return there
}

// forTarget replaces the findings about this cluster by those about the target.
func (f findings) forTarget(here Here, there There) findings {
	f = slices.DeleteFunc(f, func(one Finding) bool {
		ofBrokers := one.Code == "NOT_CHECKED" && one.Subject == partBrokerConfigs && there.Unread[partBrokerConfigs] == ""
		matters := purpose.ConcernsTarget(one.Code) || here.hasStandby() && purpose.ConcernsPair(one.Code)
		return ofBrokers || !matters
	})
	f.anonymousSuper(here)
	f.ownQuotas(here, there)
	target := there.Target
	if target == nil {
		return f
	}
	for _, part := range slices.Sorted(maps.Keys(target.Unread)) {
		f.add(Warning, "NOT_CHECKED", partTarget+" "+part, "give the target link's user DESCRIBE and DESCRIBE_CONFIGS on the cluster, or compare them "+
			"yourself", "%s", target.Unread[part])
	}
	for _, n := range target.Access {
		f.add(map[bool]string{true: Error, false: Warning}[n.IsError], n.Code, n.Subject, n.Fix, "%s", n.Text)
	}
	f.targetMarkers(here)
	f.targetProtocols(*target)
	if target.Brokers.Count == 0 {
		return f
	}
	f.targetConfigs(here, there.Brokers, target.Brokers)
	f.targetDefaults(here.Target.Topics(), *target)
	f.targetReplicas(*target)
	f.targetAuthorizer(here, there, *target)
	f.targetUsers(here, there, *target)
	f.targetQuotas(here, there, *target)
	if here.hasStandby() {
		f.standby(here, there, *target)
	}
	return f
}

// isTopicDefault reports whether a broker config matters only to new topics, because the moved ones get their values anyway.
func isTopicDefault(name string) bool {
	return strings.HasPrefix(name, "log.") && name != "log.cleaner.enable" || name == "message.max.bytes" || name == "compression.type"
}

func (f *findings) targetConfigs(here Here, source, target Brokers) {
	treatments := []config.Treatment{config.Take, config.TakeMaximum, config.TakeMinimum, config.TakeIfHigher, config.Compare, config.CompareMaximum}
	for _, c := range config.KafkaConfigs(treatments...) {
		from, known := source.Configs[c.Name]
		to, listed := target.Configs[c.Name]
		isWider := c.Widens(from.Value, to.Value) > 0 && !isTopicDefault(c.Name)
		bothShown := known && listed && !from.Hidden && !to.Hidden
		if !bothShown || from.Value == to.Value || isWider || c.Serves(to.Value, from.Value) {
			continue
		}
		refusesMore := c.Widens(to.Value, from.Value) > 0 && c.Name != "connections.max.idle.ms" && !isCapacity(c, from)
		switch fix := onTarget + line(c.Name, from.Value); {
		case isTopicDefault(c.Name) && here.hasStandby():
			f.add(Warning, codeConfigDiffers, c.Name, fix, "%s is %q on the source, and %q on the target. Topics that are created after a failover "+
				"get that of the target.", c.Name, from.Value, to.Value)
		case isTopicDefault(c.Name):
			f.add(Warning, codeConfigDiffers, c.Name, fix, "%s is %q on the source, and %q on the target. New topics get that of the target, and so "+
				"does a moved one if a tool removes its config.", c.Name, from.Value, to.Value)
		case refusesMore || c.Name == "log.cleaner.enable" || c.Name == "group.coordinator.rebalance.protocols" && from.Set:
			f.add(Error, codeConfigDiffers, c.Name, fix, "%s is %q on the source, and %q on the target.", c.Name, from.Value, to.Value)
		default:
			f.add(Warning, codeConfigDiffers, c.Name, fix, "%s is %q on the source, and %q on the target.", c.Name, from.Value, to.Value)
		}
	}
	if source.OldFormats && !target.OldFormats {
		f.add(Warning, "OLD_CLIENTS", "", "upgrade such clients, or acknowledge this if you have none",
			"The source serves clients that use the protocol of Kafka 0.10 or older. They could not write or read on the target.")
	}
}

func (f *findings) targetAuthorizer(here Here, source, target There) {
	unlisted := target.Brokers.AllowsUnlisted
	switch theirs := source.Brokers.AllowsUnlisted; {
	case target.Unread[partACLs] != "" || source.Unread[partACLs] != "":
		return
	case target.Open && len(source.ACLs) > 0:
		f.add(Error, "NO_AUTHORIZER", "", "set authorizer.class.name on the target's brokers, or acknowledge this",
			"The source has %d ACLs. The target has no authorizer, so every client could do everything.", len(source.ACLs))
		return
	case target.Open:
		return
	case source.Open && (unlisted == nil || !*unlisted):
		f.add(map[bool]string{true: Warning, false: Error}[unlisted == nil], codeConfigDiffers, keyAuthorizer,
			"create ACLs for your applications on the target, and acknowledge this", "Only the target has an authorizer, and hawser has no ACLs to copy.")
	case source.Open:
	case theirs != nil && unlisted != nil && *theirs != *unlisted:
		f.add(Error, codeConfigDiffers, keyUnlisted, onTarget+line(keyUnlisted, fmt.Sprint(*theirs)), "%s is %v on the source, and %v on the target.",
			keyUnlisted, *theirs, *unlisted)
	case source.Brokers.Configs[keyUnlisted].Hidden != target.Brokers.Configs[keyUnlisted].Hidden && (theirs == nil || unlisted == nil):
		f.add(Warning, codeConfigHidden, keyUnlisted, "compare the configs of both clusters, and acknowledge this",
			"Only one of the clusters sets %s, and it hides the value.", keyUnlisted)
	}
	if theirs := source.Brokers.Configs[keyAuthorizer].Value; !slices.Contains(aclAuthorizers, theirs) && theirs != target.Brokers.Configs[keyAuthorizer].Value {
		f.add(Warning, codeConfigMissing, keyAuthorizer, "give the target what its roles or policies allow, and acknowledge this",
			"The source decides with %s. Only its ACLs are copied.", theirs)
	}
	if from, to := source.Brokers.Configs[keySuperUsers], target.Brokers.Configs[keySuperUsers]; from.Hidden || from.Value != to.Value {
		f.add(Warning, codeConfigHidden, keySuperUsers, "give ACLs to the applications among them, and acknowledge this",
			"The super users of the source may have only their ACLs on the target.")
	}
	lacking, onTarget := map[string]int{}, aclplan.ACLSet(target.ACLs, true)
	for _, a := range source.ACLs {
		if here.ACLs[a] && !here.Target.Copied[a] && !onTarget[a] {
			lacking[a.Principal]++
		}
	}
	for principal, n := range lacking {
		f.add(Error, "ACLS_NOT_SYNCED", principal, "create them on the target, or delete them on this cluster",
			"%d of its ACLs are not copied to the target, because this cluster had them before the link.", n)
	}
}

// targetUsers compares SCRAM users, the only ones that Kafka lists. Their passwords cannot be read.
func (f *findings) targetUsers(here Here, source, target There) {
	if target.Unread["users"] != "" {
		return
	}
	severity := Error
	if target.Open && len(target.Users) == 0 && !here.hasStandby() { // it may need no login
		severity = Warning
	}
	for name, mechanisms := range source.Users {
		missing := slices.DeleteFunc(slices.Clone(mechanisms), func(m string) bool { return slices.Contains(target.Users[name], m) })
		const fix = "create the user on the target with kafka-configs.sh, or acknowledge this if it logs in another way there"
		switch {
		case len(missing) == 0:
		case here.isOwnUser(name), here.Target != nil && slices.Contains(here.Target.Banned, "User:"+name):
		case len(missing) == len(mechanisms) && len(target.Users[name]) > 0:
			f.add(severity, codeNoCredentials, "User:"+name, "add that password on the target with kafka-configs.sh, or change sasl.mechanism of its clients",
				"The user has a password for %s on the source, but only for %s on the target.", brief.List(missing, 2), brief.List(target.Users[name], 2))
		case len(missing) == len(mechanisms):
			f.add(severity, codeNoCredentials, "User:"+name, fix, "The user has a SCRAM password on the source, but none on the target.")
		default:
			f.add(Warning, codeNoCredentials, "User:"+name, fix, "The user has a password for %s on the source, but not on the target.", brief.List(missing, 2))
		}
	}
}

func (f *findings) targetQuotas(here Here, source, target There) {
	if target.Unread["quotas"] != "" || len(source.Quotas) == 0 {
		return
	}
	if here.QuotaFactor == 0 {
		f.advise(Warning, "QUOTA_DIFFERS", "", here.set("quota.sync.enable", "true"), "The link does not copy the client quotas of the source.")
		return
	}
	if here.hasStandby() { // each Kafka of a pair keeps its own limits for hawser
		source.Quotas = source.Quotas.WithoutUsers(here.Target.Standby.OwnUsers)
	}
	for entity, limits := range source.Quotas {
		if want, has := aclplan.ScaleQuota(limits, here.QuotaFactor), target.Quotas[entity]; len(has) > 0 && !maps.Equal(has, want) {
			f.add(Warning, "QUOTA_DIFFERS", entity.String(), "change it on the target, or acknowledge this", "By the source, it should have %v. The target has %v.",
				want, has)
		}
	}
	if here.hasStandby() && here.Target.Standby.IsSwapped { // the factor is typed for the other direction, in which it was judged
		return
	}
	if needed := float64(source.Brokers.Count) / float64(target.Brokers.Count); here.QuotaFactor < needed {
		f.advise(Warning, "QUOTAS_SHRINK", "", here.set("quota.sync.factor", fmt.Sprintf("%g", math.Ceil(needed*100)/100)),
			"A quota counts for each broker. The source has %d, and the target has %d. So a client can be left with %.0f%% of its rate.",
			source.Brokers.Count, target.Brokers.Count, 100*here.QuotaFactor/needed)
	}
}
