package life

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/link/state/aclplan"
)

// The administrators of a pair work on the live Kafka. They change only topics with notes, which no application needs.

const (
	notesPrefix = "notes-"
	// notesKept is the shortest retention of notes, unless an administrator wants to get rid of them.
	notesKept = 20 * day
)

var webQuota = aclplan.QuotaEntity{User: "web"}

// chores does a few of those that the events allow. More than one deletion could count as a mass deletion.
func (s *pairStory) chores() {
	if s.events["chores"] {
		pick(s.world, s.createNotes, s.writeNotes, s.keepLonger, s.widenNotes, s.setQuota)()
	}
	if s.events["acls"] {
		pick(s.world, s.toggleGrant, s.toggleGrant, s.grantOwn)()
	}
	s.mayDeleteUser()
	if s.events["deletions"] && len(s.notes()) > 1 {
		pick(s.world, append(s.deletionChores(), func() {})...)()
	}
}

// takeAway revokes an ACL, and can delete a user and do one of some deletions, as far as the events allow that.
func (s *pairStory) takeAway(deletions ...func()) {
	if s.events["acls"] {
		s.revokeGrant()
	}
	s.mayDeleteUser()
	if s.events["deletions"] && len(s.notes()) > 1 {
		pick(s.world, deletions...)()
	}
}

// choresDuringLoss begins before or after hawser has noticed that the live Kafka has lost records. The standby must refuse the users although
// nobody has repaired that loss.
func (s *pairStory) choresDuringLoss() {
	s.live(pick(s.world, 0, 1, 8, 60))
	s.takeAway(s.deletionChores()...)
	s.live(pick(s.world, 20, 30))
	if how := s.keptAccess(); how != "" {
		s.fail("during a loss, %s", how)
	}
}

// choresDuringSwitch works on the Kafka that is still live, at the latest when its fence appears.
func (s *pairStory) choresDuringSwitch() {
	isFenced := func() bool { return !s.active.isOpen("orders") }
	hasChores := s.events["acls"] || s.events["users"] || s.events["deletions"]
	if !hasChores || s.asked != s.standby || !s.isDrained() || isFenced() || s.chance(2) {
		return
	}
	s.passUntil(time.Duration(s.random.IntN(2000))*time.Millisecond, isFenced)
	s.takeAway(s.purgeNotes, s.shortenRetention, func() {})
	s.allowPurges(s.standby)
}

func (s *pairStory) deletionChores() []func() {
	return []func(){s.deleteNotes, s.shortenRetention, s.purgeNotes, s.recreateNotes}
}

// notes returns the topics that administrators can change, sorted.
func (s *pairStory) notes() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.inUse)), func(name string) bool {
		return !strings.HasPrefix(name, notesPrefix) || s.shortened[name] || !s.active.Topic(name).Exists
	})
}

func (s *pairStory) someNotes(what string) string {
	name := pick(s.world, s.notes()...)
	s.note("an administrator of %s %s %s", s.active.name, what, name)
	return name
}

func (s *pairStory) createNotes() {
	s.serial++
	s.createTopic(fmt.Sprint(notesPrefix, s.serial))
}

func (s *pairStory) createTopic(name string) {
	s.note("an administrator of %s creates %s", s.active.name, name)
	s.must(s.active.CreateTopic(name, 1, map[string]string{"max.message.bytes": "5000", "retention.ms": fmt.Sprint(notesKept.Milliseconds())}))
	s.watch(func() { s.inUse[name] = true })
	s.writeTo(name)
}

func (s *pairStory) writeNotes() { s.writeTo(s.someNotes("writes to")) }

func (s *pairStory) writeTo(name string) {
	for _, tp := range partitionsOf(s.active.Cluster, name) {
		for range 3 {
			s.serial++
			s.active.Write(app, tp, about("note", fmt.Sprint("n", s.serial))) // a broker may be down
		}
	}
}

func (s *pairStory) keepLonger() {
	name := s.someNotes("lengthens the retention of")
	s.serial++
	s.must(s.active.SetConfig(name, "retention.ms", fmt.Sprint((notesKept + time.Duration(s.serial)*time.Minute).Milliseconds())))
}

func (s *pairStory) widenNotes() {
	name := s.someNotes("adds a partition to")
	s.must(s.active.Widen(name, s.active.Topic(name).Partitions+1))
	s.writeTo(name)
}

func (s *pairStory) setQuota() {
	s.serial++
	s.quota = float64(1_000_000 + s.serial)
	s.note("an administrator of %s sets the quota of web to %v", s.active.name, s.quota)
	s.active.SetQuota(webQuota, "producer_byte_rate", s.quota)
}

// toggleGrant grants or revokes an ACL that both Kafkas are to have.
func (s *pairStory) toggleGrant() {
	s.toggle(pick(s.world, slices.Sorted(maps.Keys(grants))...))
}

// revokeGrant revokes one of the grants, if any is left.
func (s *pairStory) revokeGrant() {
	isMissing := func(grant string) bool { return !slices.Contains(s.shared, acls("ALLOW", strings.Fields(grant))[0]) }
	if left := slices.DeleteFunc(slices.Sorted(maps.Keys(grants)), isMissing); len(left) > 0 {
		s.toggle(pick(s.world, left...))
	}
}

func (s *pairStory) toggle(grant string) {
	list := acls("ALLOW", strings.Fields(grant))
	if slices.Contains(s.shared, list[0]) {
		if !slices.Contains(s.active.ACLs(), list[0]) { // it has only the parts of a pattern, so revoking that would do nothing
			return
		}
		s.note("an administrator of %s revokes %v", s.active.name, list)
		s.active.Revoke(list...)
		s.shared = aclplan.WithoutACLs(s.shared, list)
		s.noteRevoked(grant)
		return
	}
	delete(s.revoked, grant)
	s.grantedAt[grant] = time.Now()
	s.note("an administrator of %s grants %v", s.active.name, list)
	s.shared = append(s.shared, list...)
	s.widenAccess(list)
	s.active.Grant(list...)
}

// grantOwn gives the standby an ACL that the live Kafka must never get. Each Kafka has other ones, because what both have had is shared.
func (s *pairStory) grantOwn() {
	k := s.standby
	resources := map[string][]string{"kafka": {"TOPIC orders", "GROUP billing"}, "target": {"TOPIC deb*", "GROUP mailing"}}[k.name]
	list := acls("ALLOW", strings.Fields("local READ "+pick(s.world, resources...)))
	s.note("an administrator of %s grants %v", k.name, list)
	s.watch(func() {
		k.Grant(list...)
		k.own = append(aclplan.WithoutACLs(k.own, list), list...)
	})
	s.widenAccess(nil)
}

func (s *pairStory) deleteNotes() { s.deleteTopic(s.someNotes("deletes")) }

func (s *pairStory) deleteTopic(name string) {
	s.hold(name, deleted)
	s.watch(func() { delete(s.inUse, name) })
	s.active.Delete(name)
}

func (s *pairStory) recreateNotes() {
	name := s.someNotes("recreates")
	s.hold(name, recreated)
	s.active.Delete(name)
	s.createTopic(name)
}

// purgeNotes leaves a topic alone whose last records may not be mirrored yet. Those would be a loss.
func (s *pairStory) purgeNotes() {
	if name := s.someNotes("purges"); s.differenceIn(name) == "" {
		s.hold(name, purged)
		p := s.active.Partition(first(name))
		p.Trim(max(p.Bounds().End-1, p.Bounds().Start))
	}
}

func (s *pairStory) shortenRetention() {
	if name := s.someNotes("shortens the retention of"); s.differenceIn(name) == "" {
		s.hold(name, purged)
		s.shortened[name] = true
		s.must(s.active.SetConfig(name, "retention.ms", "1000"))
	}
}
