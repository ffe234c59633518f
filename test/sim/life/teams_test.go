package life

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/test/stubtest"
)

// sharedTopic is read by all teams, and written by one.
const sharedTopic = "events"

// team has a user, a group and a topic with its name.
type team struct {
	name    string
	side    string // of its consumers
	members bool   // its group has some on Kafka. Otherwise, it only commits, as Flink does
	got     map[string][]string
}

// company moves from Kafka to hawser by the guide.
type company struct {
	*world
	teams   []*team
	writers map[string]string // by topic
}

func TestTeamsMoveInAnyOrder(t *testing.T) {
	t.Parallel()
	tier.Search(t, tier.Seeds(t, "HAWSER_TEAMS", 4, 500), func(t *testing.T, seed uint64) {
		t.Logf("HAWSER_SEED=%d HAWSER_TEAMS=1 go test ./test/sim/life -run TestTeams", seed)
		simulate(t, seed, migration)
	})
}

func migration(w *world) {
	c := foundCompany(w, "shop", "billing", "audit")
	c.business()
	if w.chance(2) { // a standby lets the groups in only when one of its topics is live
		w.script("kafka create pilot 1", "protect", "hawser mirror promote pilot --wait")
	} else {
		w.do("mirror")
	}
	var plans [][]func()
	for _, t := range c.teams {
		plans = append(plans, []func(){func() { c.moveGroup(t) }, func() { c.moveTopic(t.name) }, func() { c.cleanUp(t) }})
	}
	for promoted := false; len(plans) > 0; {
		i := w.random.IntN(len(plans))
		plans[i][0]()
		plans[i] = plans[i][1:]
		plans = slices.DeleteFunc(plans, func(steps []func()) bool { return len(steps) == 0 })
		if !promoted && !slices.ContainsFunc(c.teams, func(t *team) bool { return t.side == "kafka" }) {
			promoted = true
			plans = append(plans, []func(){func() { c.moveTopic(sharedTopic) },
				func() { w.do("kafka revoke %s WRITE TOPIC %s", c.writers[sharedTopic], sharedTopic) }})
		}
		c.business()
		c.disturb()
	}
	w.do("pass 11s")
	c.judgeTeams()
}

func foundCompany(w *world, names ...string) *company {
	c := &company{world: w, writers: map[string]string{sharedTopic: pick(w, names...)}}
	w.do("kafka create %s 2", sharedTopic)
	w.do("kafka grant %s WRITE TOPIC %s", c.writers[sharedTopic], sharedTopic)
	for _, name := range names {
		t := &team{name: name, side: "kafka", members: !w.chance(3), got: map[string][]string{}}
		c.teams = append(c.teams, t)
		c.writers[name] = name
		w.do("kafka create %s 1", name)
		c.access("grant", t)
		for _, place := range t.places() {
			w.do("kafka commit %s %s 0 --user=%[2]s", place, name)
		}
		if t.members {
			w.do("kafka join %s %[1]s %s", name, sharedTopic)
		}
	}
	return c
}

func (t *team) places() []string { return []string{t.name, sharedTopic + "/0", sharedTopic + "/1"} }

func (c *company) access(verb string, t *team) {
	c.do("kafka %s %s READ,WRITE TOPIC %[2]s*", verb, t.name)
	c.do("kafka %s %s READ GROUP %[2]s", verb, t.name)
	c.do("kafka %s %s READ TOPIC %s", verb, t.name, sharedTopic)
}

// business fails if a team is locked out.
func (c *company) business() {
	for range c.random.IntN(10) {
		t := pick(c.world, c.teams...)
		place := pick(c.world, t.places()...)
		c.produce(place)
		c.take(t, place, 1+c.random.IntN(3))
	}
}

func (c *company) produce(place string) {
	c.do("live write %s a=#,b=# --user=%s", place, c.writers[c.partition(place).Topic])
}

func (c *company) take(t *team, place string, n int) {
	shown := c.do("%s consume %s %s %d --user=%[3]s", t.side, place, t.name, n)
	t.got[place] = append(t.got[place], strings.Fields(strings.Trim(shown, "[]"))...)
}

func (c *company) disturb() {
	switch t := pick(c.world, c.teams...); c.random.IntN(7) {
	case 0:
		c.script("crash", "pass 2s")
	case 1:
		c.script("kafka down", "pass 2s", "kafka up", "pass 4s")
	case 2, 3:
		if t.side == "kafka" && t.members { // somebody tries a consumer out
			c.do("here consume %s %s 9 --user=%s", pick(c.world, t.places()...), t.name, stubtest.Admin)
		}
		c.do("pass 11s")
	}
}

func (c *company) moveGroup(t *team) {
	if t.members {
		c.shows("hawser mirror promote "+sharedTopic+" --dry-run", "still run on the source", t.name)
		c.do("kafka leave %s", t.name)
	}
	for seconds := 0; !maps.Equal(c.here().Committed(t.name), c.there().Committed(t.name)); seconds++ {
		if seconds == 60 {
			c.fail("hawser does not get the offsets of group %s", t.name)
		}
		c.do("pass 1s")
	}
	t.side = "here"
}

func (c *company) moveTopic(name string) {
	if shown := c.do("hawser mirror promote %s --wait", name); strings.Contains(shown, "still run") {
		c.fail("the promotion of %s names a group that has moved", name)
	}
}

func (c *company) cleanUp(t *team) {
	if c.live(sharedTopic) == c.there() {
		c.do("hawser acl create --allow --principal User:%s --operations READ --topic %s", t.name, sharedTopic)
	}
	c.access("revoke", t)
	if c.chance(2) {
		c.do("kafka delete %s", t.name)
	}
	if c.chance(2) {
		c.do("kafka delete-group %s", t.name)
	}
}

func (c *company) judgeTeams() {
	for _, t := range c.teams {
		for _, place := range t.places() {
			c.produce(place)
			c.take(t, place, 1000)
			var want []string
			for _, e := range c.entries {
				if e.tp == c.partition(place) {
					want = append(want, e.text)
				}
			}
			if !slices.Equal(t.got[place], want) {
				c.fail("team %s has skipped or repeated records of %s: it got %v of %v", t.name, place, t.got[place], want)
			}
		}
	}
	if status := c.status(); status.State == api.SourceDamaged {
		c.fail("the cleanups count as damage: %v", status.Causes)
	}
}

func TestACleanupSparesTheUserQuotaAndGroupConfigsOfAMovedTeam(t *testing.T) {
	t.Parallel()
	simulate(t, 1, func(w *world) {
		c := foundCompany(w, "shop", "audit")
		configure := func(rate float64, configs map[string]string) {
			for _, one := range c.teams {
				w.kafka.SetQuota(aclplan.QuotaEntity{User: one.name}, "producer_byte_rate", rate)
				w.kafka.SetGroupConfigs(one.name, configs)
			}
		}
		configure(1e6, map[string]string{"consumer.session.timeout.ms": "50000"})
		w.do("mirror --config quota.sync.enable=true")
		c.moveGroup(c.teams[0])
		c.moveTopic("shop")
		configure(0, nil)
		for _, one := range c.teams { // Kafka had these users, and lists none now
			w.put(meta.PutScram(&meta.Scram{User: one.name, Mechanism: "SCRAM-SHA-256", Iterations: 4096, Origin: api.OriginKRaft, ImportedMs: 1,
				Link: w.image().LinkIDs[linkName]}))
		}
		w.do("pass 1m")
		img := w.image()
		for name, moved := range map[string]bool{"shop": true, "audit": false} {
			has := []bool{!img.Scrams[meta.ScramKey{User: name, Mechanism: "SCRAM-SHA-256"}].Disabled, img.Quotas[meta.QuotaEntity{User: name}] != nil,
				len(img.Configs["group:"+name]) > 0}
			if slices.Contains(has, !moved) {
				w.fail("%s has its user, quota and group configs: %v", name, has)
			}
		}
	})
}
