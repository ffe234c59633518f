//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// pushRelease is version 0.7, which has feature level 6.
const pushRelease = "c77f4e6d"

// unfinished is a cluster that is in the middle of three things, each with a link and another cluster:
//
//	prod  protects. It keeps the deleted topic gone, and a held-back record of keys that waits for a choice
//	move  migrates. The topic moved is promoted and fenced, and staying is still mirrored
//	out   pushes. The push of done is complete, and that of running is not
type unfinished struct {
	keptData
	migrated, target *Hawser
	fence            []string // the ACLs of moved on its source
	written          int      // to staying and to running
}

// TestLives_UpgradeWithUnfinishedWork lets that release, and the previous one, begin them. This version must continue each.
func TestLives_UpgradeWithUnfinishedWork(t *testing.T) {
	tier.Nightly(t, "builds a released version")
	t.Parallel()
	for _, release := range []string{pushRelease, previousRelease} {
		t.Run(release, func(t *testing.T) {
			upgradeFrom(t, release, func(t *testing.T, old string, h *Hawser) upgraded { return leaveUnfinished(t, old, h) })
		})
	}
}

// upgraded is work that a release has begun. check runs after the upgrade of each broker.
type upgraded interface {
	check()
	finish()
}

// upgradeFrom upgrades a single broker. From the previous release, it also upgrades a cluster, one broker after the other.
func upgradeFrom(t *testing.T, release string, begin func(t *testing.T, old string, h *Hawser) upgraded) {
	old := releasedBinary(t, release)
	wrap := func(brokers []*Hawser, line ...string) {
		for _, b := range brokers {
			b.wrap = line
		}
	}
	released := runsInstead(old)
	t.Run("one broker", func(t *testing.T) {
		h := newHawser(t, nil)
		wrap(h.brokers(), released...)
		h.Start()
		u := begin(t, old, h)
		h.Kill()
		wrap(h.brokers())
		h.Start()
		u.check()
		u.finish()
	})
	if release != previousRelease {
		return
	}
	t.Run("rolling", func(t *testing.T) {
		c := newCluster(t, 3)
		wrap(c.brokers, released...)
		c.start()
		u := begin(t, old, c.brokers[0])
		for _, b := range c.brokers {
			b.Stop()
			b.wrap = nil
			b.Start()
			c.meet()
			u.check()
		}
		u.finish()
	})
}

func leaveUnfinished(t *testing.T, old string, h *Hawser) *unfinished {
	u := &unfinished{keptData: keptData{t: t, old: old, h: h, source: StartHawser(t)}}
	u.migrated, _ = startSecured(t)
	u.target, _ = startSecured(t)
	u.beginProtection()
	u.beginMigration()
	u.beginPushes()
	u.flow()
	return u
}

// command is for those that must not be repeated, as releasedSays would.
func (u *unfinished) command(line string) { runProgram(u.t, u.released(line)) }

func (u *unfinished) beginProtection() {
	t, there, here := u.t, producerFor(u.t, u.source.Kafka), Client(u.t, u.h.Kafka)
	for _, topic := range strings.Fields("a b c gone keys") { // with the idle ones, there is no mass deletion
		CreateTopic(t, there, topic, 1, 1, nil)
	}
	produce(t, there, append(texts("gone", "gone", 0, 3), keyed("keys", "old", "a", "b")...)...)
	commit(t, there, "billing", "gone", 2)
	u.command("link create prod --protect --source-bootstrap-server " + u.source.Kafka + quickLink)
	WaitCaughtUp(t, there, here, "gone", 1, pushPatience)
	WaitCaughtUp(t, there, here, "keys", 1, pushPatience)
	waitCommitted(t, here, "billing", "gone", 2)
	u.source.says(0, "topic delete gone keys")
	u.releasedSays("topic list", "hawser.cut.gone.", "hawser.cut.keys.")
	CreateTopic(t, there, "keys", 1, 1, nil)
	produce(t, producerFor(t, u.source.Kafka), keyed("keys", "new", "a")...)
	u.releasedSays("link repair prod --advised --topics keys --yes", "held back 1")
}

func (u *unfinished) beginMigration() {
	t, there, here := u.t, producerFor(u.t, u.migrated.Kafka), producerFor(u.t, u.h.Kafka)
	CreateTopics(t, there, "moved", "staying")
	produce(t, there, texts("moved", "there", 0, 2)...)
	commit(t, there, "team", "moved", 1)
	allowOn(t, there, kadm.NewACLs().Topics("moved"), "bob", kadm.OpWrite)
	u.command("link create move --purpose migration --auto-mirror * --source-bootstrap-server " + u.migrated.Kafka + quickLink)
	WaitCaughtUp(t, there, here, "moved", 1, pushPatience)
	u.command("mirror promote moved --link move --wait")
	u.command("link fence move moved --wait")
	produce(t, here, texts("moved", "here", 0, 1)...)
	commit(t, here, "team", "moved", 3)
	u.fence = topicACLs(t, there, "moved")
	wantText(t, fmt.Sprint(u.fence), "DENY")
}

func (u *unfinished) beginPushes() {
	t, here := u.t, producerFor(u.t, u.h.Kafka)
	CreateTopics(t, here, "done", "running")
	produce(t, here, texts("done", "here", 0, 2)...)
	commit(t, here, "out-done", "done", 1)
	u.command("link create out --sync-groups out-* --target-bootstrap-server " + u.target.Kafka + quickLink)
	u.command("push create done running --link out --wait")
	u.command("push complete done --link out --wait")
	produce(t, producerFor(t, u.target.Kafka), texts("done", "there", 0, 1)...)
	commit(t, Client(t, u.target.Kafka), "out-done", "done", 3)
}

// flow wants the mirror and the push to carry another record and another commit.
func (u *unfinished) flow() {
	t := u.t
	u.written++
	for topic, way := range map[string][2]*Hawser{"staying": {u.migrated, u.h}, "running": {u.h, u.target}} {
		from, to, group := producerFor(t, way[0].Kafka), Client(t, way[1].Kafka), map[string]string{"staying": "slow", "running": "out-running"}[topic]
		produce(t, from, texts(topic, topic, u.written-1, u.written)...)
		commit(t, from, group, topic, int64(u.written))
		WaitCaughtUp(t, from, to, topic, 1, pushPatience)
		waitCommitted(t, to, group, topic, int64(u.written))
		sameText(t, fmt.Sprint(valuesOf(texts(topic, topic, 0, u.written))), u.values(way[1], topic))
	}
}

// check changes nothing that the release has left.
func (u *unfinished) check() {
	t, h := u.t, u.h
	u.flow()
	h.waitSays("topic list", "hawser.cut.gone.")
	h.waitSays("link status prod", "held back 1 record of keys")
	sameText(t, "[new old]", u.values(u.source, "keys"))

	h.waitSays("link status move", "1 of 2 topics")
	h.waitSays("link fences move", "FENCED")
	sameText(t, fmt.Sprint(u.fence), fmt.Sprint(topicACLs(t, Client(t, u.migrated.Kafka), "moved")))
	sameText(t, "[there-0 there-1 here-0]", u.values(h, "moved"))
	waitCommitted(t, Client(t, h.Kafka), "team", "moved", 3)

	sameText(t, "[here-0 here-1 there-0]", u.values(u.target, "done"))
	waitCommitted(t, Client(t, u.target.Kafka), "out-done", "done", 3)
}

func (u *unfinished) finish() {
	t, h := u.t, u.h
	h.says(0, "link repair prod --advised --topics gone --yes", "held back 0")
	sameText(t, "[gone-0 gone-1 gone-2]", u.values(u.source, "gone"))
	waitCommitted(t, Client(t, u.source.Kafka), "billing", "gone", 2)
	h.says(0, "link repair prod --deliver-all keys --yes", "Wrote 1 record")
	sameText(t, "[new old old]", u.values(u.source, "keys"))

	h.says(0, "mirror promote staying --link move --wait")
	h.waitSays("link status move", "2 of 2 topics")
	h.says(0, "link unfence move --wait")
	h.waitSays("link fences move --all", "Hawser has nothing on the source")
	sameText(t, "[ALLOW User:bob WRITE]", fmt.Sprint(topicACLs(t, Client(t, u.migrated.Kafka), "moved")))

	h.says(0, "push create done --link out --wait", "Skipped")
	h.says(0, "push complete running --link out --wait", "is complete")
	eventually.Within(t, pushPatience, "the lock of the push is gone", func() (bool, []string) {
		acls := topicACLs(t, Client(t, u.target.Kafka), "running")
		return len(acls) == 0, acls
	})
	sameText(t, u.values(h, "running"), u.values(u.target, "running"))
	sameText(t, "[here-0 here-1 there-0]", u.values(u.target, "done"))
}
