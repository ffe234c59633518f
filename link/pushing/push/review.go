package push

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// review says what a new push would change on the other cluster, and whether it may.
type review struct {
	include   []string          // topic.config.sync.include
	denied    []string          // operations on the cluster
	acls      *aclplan.ACLIndex // nil if no push writes
	coming    aclplan.ACLIndex  // of applications, which the link copies
	noACLs    string            // why they cannot be read or changed
	probe     string            // the scratch topic
	roundTrip time.Duration
	nowMs     int64
	fills     bool // push.fillers.enable
	noClients bool // the operator keeps them away from the other cluster
	hasAgent  bool
	move      MoveTerms
	// unlocked returns the command that pushes a topic of a move without a lock. It is nil if an operator has given the command.
	unlocked func(topic string) string
}

func (r *assessor) newReview(ctx context.Context, target source.Target, writes bool) (v review, err error) {
	if writes {
		v, err = reviewTarget(ctx, target, r.broker.Now)
	}
	v.include, v.probe = r.link.Settings().Configs.Include, r.probeTopic()
	v.hasAgent = r.link.HasAgent()
	v.coming = r.access.Coming()
	if link := r.broker.Metadata.Image().Links[r.id]; link != nil && writes {
		v.fills = settings.Fills(link)
	}
	return v, err
}

func reviewTarget(ctx context.Context, target source.Target, now func() time.Time) (v review, err error) {
	began := now()
	if v.denied, err = target.Denied(ctx); err != nil {
		return v, fmt.Errorf("read the permissions, which needs Kafka 2.8 or later: %w", err)
	}
	between := now()
	v.nowMs = between.UnixMilli()
	acls, err := target.ACLs(ctx)
	v.roundTrip = min(between.Sub(began), now().Sub(between)) // one of them may have opened a connection
	index := aclplan.IndexACLs(acls)
	v.acls = &index
	switch code := kafka.CodeOf(err); {
	case code == kafka.SecurityDisabled:
		v.noACLs = noAuthorizer
	case code == kafka.ClusterAuthorizationFailed, err == nil && slices.Contains(v.denied, "ALTER"):
		v.noACLs = mayNotLock
	case err != nil:
		return v, err
	}
	return v, nil
}

const (
	noAuthorizer = "the cluster has no authorizer"
	mayNotLock   = "the principal needs ALTER and DESCRIBE on the cluster to create ACLs"
)

// lockRemedies says what would make a lock possible.
func (v review) lockRemedies(principal string) []obstacle.Remedy {
	switch {
	case v.noACLs == mayNotLock:
		return []obstacle.Remedy{obstacle.AdminLogin}
	case v.noACLs == "" && principal == "":
		return []obstacle.Remedy{obstacle.NamePrincipal}
	}
	return nil
}

// describe fills the outcome of a push that has a plan. It sets NoLock for a push, but not for a failback, that cannot have a lock.
func (v review) describe(a *assessment, out *Outcome) {
	out.Method, out.OffsetsToFill, out.FillTime = a.plan.Method, a.plan.Markers+a.plan.Fillers, a.plan.FillTime()
	change := func(format string, args ...any) { out.Changes = append(out.Changes, fmt.Sprintf(format, args...)) }
	need := func(operations ...string) {
		for _, op := range a.denied(operations...) {
			out.lacks(op, "TOPIC", a.rec.Target.Name)
		}
	}
	if a.plan.Method.Writes() {
		v.describeLock(a, out)
		need("WRITE")
	}
	if a.plan.Method == pushplan.SameOffsets && !a.rec.Failback {
		change("Create and delete the scratch topic '%s'.", v.probe)
	}
	switch {
	case a.plan.Method == pushplan.Recreate && a.target.Exists:
		change("Save the topic's own records in a quarantine topic on this cluster. Then delete the topic, and create it again.")
		need("DELETE", "ALTER_CONFIGS")
		if slices.Contains(v.denied, "CREATE") {
			need("CREATE")
		}
	case !a.target.Exists:
		replicas := "the default replication factor"
		if a.rec.Target.Replicas > 0 {
			replicas = fmt.Sprintf("%d replicas", a.rec.Target.Replicas)
		}
		change("Create the topic with %d partitions, %s%s.", a.topic.Partitions, replicas, briefly(a.rec.Target.Configs))
	case a.target.Partitions < a.topic.Partitions:
		change("Add partitions: from %d to %d.", a.target.Partitions, a.topic.Partitions)
		need("ALTER")
	}
	if a.plan.Method == pushplan.Recreate && len(a.facts.Unmirrored().Producers) > 0 {
		out.warn("The source loses records of committed transactions. So groups go back to their offsets of this " +
			"cluster, also on the other topics that have not returned yet.")
	}
	describeKeys(a, out)
	describeSource(a, out)
	carried, notes := carry.Configs(a.img, a.rec, a.topic, a.target.Configs, v.include)
	if a.rec.Merge.Declared {
		carried = nil
	}
	if a.rec.Merged().Continued {
		carried = nil
	}
	if !a.plan.Method.Writes() {
		v.describeUndo(a, out, len(carried) > 0)
		return
	}
	out.Warnings = append(out.Warnings, notes...)
	v.chooseFillers(a, out)
	v.describeWrites(a, out, carried)
	reconfigures := a.target.Exists && len(carried)+len(configsFor(a.rec)(a.target.Configs, a.topic.Configs, a.isNew())) > 0
	if stored.OfMove(a.rec) || reconfigures && a.plan.Method != pushplan.Recreate {
		need("ALTER_CONFIGS")
	}
	if stored.OfMove(a.rec) && a.plan.Fillers > 0 { // for DeleteRecords
		need("DELETE")
	}
}

// describeUndo warns of what a failback that writes nothing leaves as it is. changed says that configs were changed here.
func (v review) describeUndo(a *assessment, out *Outcome, changed bool) {
	if differing := configplan.CarriedConfigs(a.target.Configs, a.topic.Configs, v.include); len(differing) > 0 {
		text := "The source's configs replace those that differ on this cluster" + listed(": ", differing) + "."
		if changed && a.plan.Method == pushplan.MirrorAgain && !a.facts.Whole {
			out.warn(text, obstacle.Prepare)
		} else {
			out.warn(text)
		}
	}
	if a.facts.Whole {
		out.warn("Only the source has got records since the failover. So the topic is not locked there, and is mirrored as it is.")
		return
	}
	if a.plan.Method == pushplan.DiscardWrites {
		out.Changes = append(out.Changes, fmt.Sprintf("Move up to %s of this cluster to a quarantine topic.", loss.Records(a.discarded())))
	}
	pastGap := func(s pushplan.Survey) bool { return s.Own > s.Stop && s.End >= s.Own && s.End > s.Target.End }
	if a.plan.Method == pushplan.MirrorAgain && slices.ContainsFunc(a.facts.Parts, pastGap) { // feature level 2 did not only reserve a gap
		out.warn("The end offsets go back, because the failover has moved them past its gap. An application such as Spark may have stored them.",
			obstacle.Prepare)
	}
	if a.facts.Appended() || slices.ContainsFunc(a.facts.Parts, func(s pushplan.Survey) bool { return s.Matched && s.Written }) {
		out.warn("The records that an earlier failback has copied stay on the source, and are mirrored again.")
	}
}

func (v review) describeWrites(a *assessment, out *Outcome, carried map[string]string) {
	if !a.target.Exists && stored.StandsBy(a.rec) && !configplan.Compacts(a.topic.Configs["cleanup.policy"]) {
		out.Changes = append(out.Changes, "Until the copy is complete, turn off the topic's recompression and timestamp checks, and raise its segment.ms.")
	} else if !a.target.Exists {
		out.Changes = append(out.Changes, "Until the copy is complete, turn off the topic's retention, compaction, recompression and timestamp checks, and raise its segment.ms.")
	} else {
		temporary := configsFor(a.rec)(a.target.Configs, a.topic.Configs, a.isNew())
		candidate{assessment: a}.planned().addHolding(a.target, temporary)
		if len(temporary) > 0 {
			out.Changes = append(out.Changes, "Until the copy is complete, set"+listed(" ", temporary)+".")
		}
		if len(carried) > 0 {
			out.Changes = append(out.Changes, "At the end, set"+listed(" ", carried)+".")
		}
	}
	var offsets kafka.Offset
	for p, s := range a.facts.Parts {
		offsets += max(s.End-max(a.plan.Parts[p].Local, s.Start, s.Own), 0)
		if tail := a.plan.Parts[p].Tail; tail != kafka.NoOffset && !stored.PolicyOf(a.rec).Together { // that plan has their sum
			out.warn(fmt.Sprintf("Partition %d has records of its own on the other cluster, from offset %d on. "+
				"Consumer groups that have read later records on this cluster do not read them.", p, tail))
		}
	}
	out.Changes = append(out.Changes, fmt.Sprintf("Append the records of about %d offsets, and commit the offsets of their groups.", offsets))
	v.describeMarkers(a, out)
	if a.plan.Method != pushplan.TranslateOffsets && slices.Contains(v.denied, "ALTER") && slices.Contains(v.denied, "CLUSTER_ACTION") {
		out.lacks("ALTER", "CLUSTER", "kafka-cluster")
	}
	if a.plan.Method == pushplan.TranslateOffsets && a.facts.MayLackTombstones() {
		out.warn("Compaction may have removed tombstones that were written on this cluster. Their keys then stay on the source.")
	}
}

func (v review) describeLock(a *assessment, out *Outcome) {
	lock, whyNot := aclplan.Lock(v.acls.Of(a.rec.Target.Name), a.rec.Target.Name, a.rec.Principal)
	whyNot = cmp.Or(v.noACLs, whyNot)
	switch {
	case a.rec.NoLock:
	case whyNot == "":
		if stored.PolicyOf(a.rec).Releasable {
			lock = aclplan.Beyond(footprint.Patterns(a.img, a.rec.Link), lock, a.rec.Target.Name)
		}
		lock = append(lock, aclplan.WithoutACLs(footprint.Awaiting(a.rec, v.coming.Of(a.rec.Target.Name)), lock)...)
		for _, entry := range aclplan.WithoutACLs(lock, stored.PlanACLs(a.rec.Target.Lock)) {
			out.Changes = append(out.Changes, "Until the copy is complete, add the ACL "+entry.String()+".")
		}
		if !slices.ContainsFunc(v.acls.Of(a.rec.Target.Name), func(entry aclplan.ACL) bool {
			return entry.LetsWrite(a.rec.Target.Name) && entry.Principal != a.rec.Principal
		}) &&
			a.target.Exists && !a.rec.Merge.Declared && !a.ofPair() {
			out.warn("No ACL lets another principal write to the topic. If its producers are super users, or have roles " +
				"or IAM identities, the lock does not stop them. Stop them yourself.")
		}
	case a.rec.Failback:
		out.refuse(footprint.CannotLock(a.rec.Target.Name, whyNot, v.lockRemedies(a.rec.Principal)...))
	case v.unlocked != nil && whyNot == noAuthorizer: // the plan of the move has said so, for all topics
		a.rec.NoLock = true
	case v.unlocked != nil:
		out.refuse(obstacle.New(obstacle.CannotLock, "It cannot be locked against other writers there: %s. Correct that, or run %s.", whyNot,
			v.unlocked(a.topic.Name)))
	default:
		a.rec.NoLock = true
		out.warn("The topic is not locked against other writers: "+whyNot+". One foreign record ends the push.", v.lockRemedies(a.rec.Principal)...)
	}
}

// listed returns configs as name=value after a lead, or "" for none.
func listed(lead string, configs map[string]string) string {
	if len(configs) == 0 {
		return ""
	}
	var list []string
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		list = append(list, name+"="+configs[name])
	}
	return lead + strings.Join(list, ", ")
}

// briefly only counts the configs that have Kafka's default value, because a mirror topic has many of them.
func briefly(configs map[string]string) string {
	own := maps.Clone(configs)
	maps.DeleteFunc(own, func(name, value string) bool {
		key, known := config.Topic.Key(name)
		return known && configplan.SameValue(key.Default, value)
	})
	if len(own) == len(configs) {
		return listed(" and the configs ", own)
	}
	return listed(", ", own) + " and its other configs with Kafka's default values"
}

// longCopy is the time from which a command warns of the round trips of its markers.
const longCopy = 10 * time.Second

func (v review) describeMarkers(a *assessment, out *Outcome) {
	if a.plan.Trips == 0 {
		return
	}
	out.Changes = append(out.Changes, "Write a transaction marker for each offset without a record. Markers have the present time, so a search by "+
		"time can return an earlier offset there.")
	if wait := time.Duration(a.plan.Trips) * v.roundTrip; wait >= longCopy && !v.hasAgent {
		out.warn(fmt.Sprintf("Offsets without a record cost the slowest partition about %d round trips of %v. So the "+
			"copy takes at least %v, and catches up only with fewer than %.0f transactions per second in a partition.",
			a.plan.Trips, v.roundTrip.Round(100*time.Microsecond), wait.Round(time.Second), pushplan.CommitsMost(v.roundTrip)), obstacle.RunAgent, obstacle.TranslateOffsets)
	}
}
