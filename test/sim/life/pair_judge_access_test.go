package life

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/test/permits"
)

// pairAccess is what the judge of a pair knows about who may do what.
type pairAccess struct {
	// shared has the ACLs that both Kafkas are to have. granted also has those that were revoked since the Kafkas were last equal.
	shared, granted []aclplan.ACL
	revoked         map[string]revocation // by its key in grants
	grantedAt       map[string]time.Time  // the same
	// mayBothOpen lasts from an emergency until the old Kafka is fenced. sawBoth is a topic that has been open on both without that excuse.
	// See world.watch.
	mayBothOpen bool
	sawBoth     string
}

func pairResources() []permits.Resource {
	list := []permits.Resource{{Kind: permits.Group, Name: billing}, {Kind: permits.Group, Name: mailing}, {Kind: permits.ID, Name: billerID}}
	for _, name := range pairTopics {
		list = append(list, permits.Resource{Kind: permits.Topic, Name: name})
	}
	return list
}

// pairQuestions asks what each user may read and write.
func pairQuestions() (list []permits.Question) {
	for _, r := range pairResources() {
		for _, user := range permits.Users {
			for _, operation := range map[string][]string{permits.Topic: {"READ", "WRITE"}, permits.Group: {"READ"}, permits.ID: {"WRITE"}}[r.Kind] {
				list = append(list, permits.Question{User: user, Operation: operation, Resource: r})
			}
		}
	}
	return list
}

func (k *pairKafka) allows(q permits.Question) bool {
	return k.Allows(q.User, q.Operation, q.Kind, q.Name)
}

// isOpen reports whether any user can write to a topic.
func (k *pairKafka) isOpen(topic string) bool {
	return k.Topic(topic).Exists && slices.ContainsFunc(permits.Users, func(user string) bool { return k.Allows(user, "WRITE", "TOPIC", topic) })
}

// beginAccess takes the ACLs of hawser's users for the own ones of their Kafkas, and all others for shared.
func (j *pairJudge) beginAccess() {
	for _, k := range j.kafkas() {
		k.own = slices.DeleteFunc(k.ACLs(), func(a aclplan.ACL) bool { return a.Principal != "User:"+k.user })
	}
	j.shared, j.revoked = aclplan.WithoutACLs(j.active.ACLs(), j.active.own), map[string]revocation{}
	j.grantedAt = map[string]time.Time{}
	j.widenAccess(j.shared)
}

// widenAccess is called before an administrator grants ACLs that both Kafkas may then have.
func (j *pairJudge) widenAccess(list []aclplan.ACL) {
	j.granted = append(j.granted, list...)
	j.watch(func() {
		for _, k := range j.kafkas() {
			k.access.Begin(permits.Rules{ACLs: slices.Clone(j.granted)}, permits.Rules{ACLs: slices.Clone(k.own)}, nil, pairResources())
		}
	})
}

// restAccess is called when the Kafkas are equal.
func (j *pairJudge) restAccess() {
	j.granted = nil
	j.widenAccess(j.shared)
	j.watch(func() { j.mayBothOpen, j.standby.mayOpen = false, false })
}

// allowBoth is called after a plan has said that the old Kafka is not fenced.
func (j *pairJudge) allowBoth() {
	j.watch(func() { j.mayBothOpen, j.sawBoth = true, "" })
}

// judgeLocks runs after each request that changes who may write to either Kafka. The caller holds watching.
func (j *pairJudge) judgeLocks() {
	for _, k := range j.kafkas() {
		isFencedOut := func(q permits.Question) bool { return q.User == permits.Hawser && q.Operation == "WRITE" } // a fence is for everybody
		if err := k.access.Check(k.ACLs(), func(q permits.Question) bool { return k.allows(q) || isFencedOut(q) && k.user == q.User }); err != nil {
			j.fail("on %s, %v", k.name, err)
		}
	}
	isStandbyOpen := false
	for name := range j.inUse {
		if !j.standby.isOpen(name) {
			continue
		}
		isStandbyOpen = true
		if !j.standby.mayOpen {
			j.fail("%s stands by, but accepts writes to %s", j.standby.name, name)
		}
		if j.active.isOpen(name) && !j.mayBothOpen {
			j.sawBoth = name
		}
	}
	if !isStandbyOpen && j.asked == nil { // the old Kafka is fenced, and must stay closed
		j.mayBothOpen, j.standby.mayOpen = false, false
	}
}

// isUnfenced reports whether a Kafka was live before an emergency, and may still be open.
func (j *pairJudge) isUnfenced(k *pairKafka) (is bool) {
	j.watch(func() { is = k == j.standby && k.mayOpen })
	return is
}

// judgeBoth runs when the plan of a switch is known.
func (j *pairJudge) judgeBoth() {
	j.watch(func() {
		if j.sawBoth != "" {
			j.fail("without an emergency, both Kafkas have accepted writes to %s", j.sawBoth)
		}
	})
}

// openOnBoth names a topic to which producers can write on both Kafkas, or returns "".
func (j *pairJudge) openOnBoth() string {
	for _, name := range pairTopics {
		if j.active.isOpen(name) && j.standby.isOpen(name) {
			return "both Kafkas accept writes to " + name
		}
	}
	return ""
}

// closedOn says which access a Kafka lacks for being live, or returns "". An emergency need not have the ACLs of the last seconds, and those of
// web and boss change.
func (j *pairJudge) closedOn(k *pairKafka) string {
	for _, q := range pairQuestions() {
		staysClosed := q.Name == j.lost.Topic && j.names("Cannot become writable", q.Name)
		if q.User == app && !k.allows(q) && !staysClosed {
			return fmt.Sprintf("%s does not allow %v", k.name, q)
		}
	}
	for name := range j.inUse {
		if k.Topic(name).Exists && !k.isOpen(name) && name != j.lost.Topic && !j.names("Cannot become writable", name) {
			return fmt.Sprintf("%s is closed on %s", name, k.name)
		}
	}
	return ""
}

// accessDiffers wants each Kafka to allow what the shared ACLs and its own do, except that nobody writes to the standby or to a deleted topic.
// Nor may the consumers of the live Kafka join their groups on the standby.
func (j *pairJudge) accessDiffers() string {
	for _, k := range j.kafkas() {
		rules := permits.Rules{ACLs: slices.Concat(j.shared, k.own)}
		for _, q := range pairQuestions() {
			writes := q.Kind == permits.Topic && q.Operation == "WRITE"
			worksTwice := q.Kind == permits.Group && permits.Rules{ACLs: j.shared}.Allows(q)
			want := rules.Allows(q) && (k == j.active || !writes && !worksTwice)
			if is := k.allows(q); is != want {
				return fmt.Sprintf("on %s, %v is %v", k.name, q, is)
			}
		}
		for _, name := range k.Topics() {
			if is := k.isOpen(name); strings.HasPrefix(name, notesPrefix) && is != (k == j.active && j.inUse[name]) {
				return fmt.Sprintf("on %s, it is %v that %s accepts writes", k.name, is, name)
			}
		}
		if copied := slices.DeleteFunc(slices.Clone(j.otherThan(k).own), func(a aclplan.ACL) bool { return !slices.Contains(k.ACLs(), a) }); len(copied) > 0 {
			return fmt.Sprintf("%s has got %v, which belong to the other Kafka", k.name, copied)
		}
	}
	return ""
}
