package life

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/test/permits"
	"github.com/hawserio/hawser/test/stubtest"
)

// In the story "return", administrators change ACLs and create a topic while the wave is on the target.

var waveResources = []permits.Resource{{Kind: permits.Topic, Name: "in"}, {Kind: permits.Topic, Name: "out"}, {Kind: permits.Topic, Name: "rows"},
	{Kind: permits.Group, Name: "service"}}

// targetChanges is what those administrators do, and how the operator answers the plan of the failback.
type targetChanges struct {
	*detour
	grants      []aclplan.ACL
	judge       *permits.Return
	flags       string // that each failback needs
	hasNewTopic bool
	stopJudge   func()
}

func allowsOn(k *stubtest.Cluster) func(permits.Question) bool {
	return func(q permits.Question) bool { return k.Allows(q.User, q.Operation, q.Kind, q.Name) }
}

// grantBeforeMove gives other users access to the wave, and waits until the target has their ACLs.
func (d *detour) grantBeforeMove() *targetChanges {
	c := &targetChanges{detour: d, grants: permits.GrantsFor(d.random, waveResources)}
	d.note("the source grants %v", c.grants)
	d.kafka.Grant(c.grants...)
	d.do("pass 10s")
	return c
}

func (c *targetChanges) change() {
	c.do("pass %v", lateMax) // a late request of the promotion would create a revoked ACL again
	c.judge = permits.NewReturn(c.random, c.to.ACLs(), c.grants, waveResources)
	c.note("the target revokes %v, and adds %v", c.judge.Revoked, c.judge.Added)
	c.to.Revoke(c.judge.Revoked...)
	c.to.Grant(c.judge.Added...)
	c.stopJudge = c.repeat(100*time.Millisecond, func() {
		if err := c.judge.CheckTarget(c.to.ACLs(), allowsOn(c.to.Cluster)); err != nil && !c.t.Failed() {
			c.t.Errorf("at %v, %v", time.Now(), err)
		}
	})
	c.t.Cleanup(c.stopJudge)
	c.hasNewTopic = c.chance(2)
	if c.hasNewTopic {
		c.script("target create bonus 2", "target write bonus/1 a=1", "target write bonus/1 b=2", "target commit bonus/1 mail 1")
	}
}

// answerPlan repeats the changes on the source, or accepts the difference, but only if the plan asks for that.
func (c *targetChanges) answerPlan() {
	const command, refusal = "hawser link failback prod --dry-run", "Users would get access on the source"
	plan := c.persist(command, refusal)
	if strings.Contains(plan, refusal) && c.chance(2) {
		c.flags = " --accept-difference"
	} else if strings.Contains(plan, refusal) {
		c.note("the source gets the same changes")
		c.kafka.Revoke(c.judge.Revoked...)
		c.kafka.Grant(c.judge.Added...)
	}
	plan = c.persist(command + c.flags)
	if names := strings.Contains(plan, "hawser mirror failback bonus"); names != c.hasNewTopic {
		c.fail("the target has a new topic: %v. The plan is\n%s", c.hasNewTopic, plan)
	}
}

// afterReturn judges the source, and returns the new topic.
func (c *targetChanges) afterReturn() {
	if err := c.judge.CheckSource(allowsOn(c.kafka)); err != nil && c.flags == "" {
		c.fail("%v", err)
	}
	if !c.hasNewTopic {
		return
	}
	c.persist("hawser mirror failback bonus --link prod --wait" + c.flags)
	bonus := kafka.TopicPartition{Topic: "bonus", Partition: 1}
	if has := texts(read(there{c.kafka}, bonus)); !slices.Equal(has, []string{"a=1", "b=2"}) || c.kafka.Committed("mail")[bonus] != 1 {
		c.fail("the source has the bonuses %v, and the offsets %v", has, c.kafka.Committed("mail"))
	}
}

// undo leaves both Kafkas with the ACLs that the end of the story expects.
func (c *targetChanges) undo() {
	c.do("pass 40s") // for the syncs that could give access back
	c.stopJudge()
	c.kafka.Revoke(slices.Concat(c.grants, c.judge.Added)...)
	c.to.Revoke(c.judge.Added...)
	c.do("pass 20s")
}

// replaceUnderClients returns a topic with --recreate, while a client makes the source create that topic whenever it is missing.
func (d *detour) replaceUnderClients() {
	carts := kafka.TopicPartition{Topic: "carts"}
	d.script("kafka create carts 1 max.message.bytes=2000000", "kafka write carts a=1")
	d.awaitStatus(linkName, "carts   can move")
	d.persist("hawser mirror promote carts --link prod --no-fence --wait")
	d.script("target write carts b=2", "kafka write carts c=3")
	d.awaitStatus(linkName, "hawser link repair")
	d.persist("hawser link repair prod --yes")
	d.persist("hawser link repair prod --deliver-all carts --yes")
	stop := d.askFor("carts", pick(d.world, int32(1), 4), pick(d.world, 7*time.Millisecond, 300*time.Millisecond))
	defer stop()
	d.do("crash in %d", 1+d.random.IntN(150))
	d.persist("hawser mirror failback carts --link prod --recreate --yes --wait")
	got, has := d.kafka.Topic("carts"), texts(read(there{d.kafka}, carts))
	if got.Partitions != 1 || !maps.Equal(got.Set, map[string]string{"max.message.bytes": "2000000"}) || !slices.Equal(has, []string{"a=1", "b=2", "c=3"}) {
		d.fail("the source has the carts %v, in %d partitions with the configs %v", has, got.Partitions, got.Set)
	}
	d.awaitStatus(linkName, "carts   can move")
}
