package life

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/test/market"
)

// targetOwner gives the target of a move defaults, policies, declared topics and a tool, and judges the plan. Its topics have no applications, because
// those must see the same configs in both twins.
type targetOwner struct {
	*moveTwin
	dice     *rand.Rand
	topics   []string
	declared map[string]pushplan.Target // as they must end
	exempt   sync.Map                   // the topics for which the policy was lifted
	accepted []string                   // for check.acknowledged
	defaults map[string]string          // of the target
	planned  []string                   // the topics that existed at the time of the plan
	screen   string                     // the plan
	isPaused bool                       // the tool
}

// planCounts has the topics in the first plans of all seeds, and the refused ones. The index is 0 for a stock target.
var planCounts [2]struct{ topics, refused atomic.Int64 }

func logPlanCounts(t *testing.T) {
	for i, kind := range []string{"stock targets", "targets with an owner"} {
		t.Logf("the plans for %s have refused %d of %d topics", kind, planCounts[i].refused.Load(), planCounts[i].topics.Load())
	}
}

const uncleanElection = "unclean.leader.election.enable"

func isOwners(topic string) bool { return strings.HasPrefix(topic, "dept") }

func ownerPart(m *moveTwin, dice *rand.Rand) movePart {
	o := &targetOwner{moveTwin: m, dice: dice, declared: map[string]pushplan.Target{}}
	return movePart{furnish: o.equip, pause: o.applyDefinitions, status: o.promoteOwn, atTheEnd: o.judgePlan}
}

func (o *targetOwner) oneOf(list ...string) string { return list[o.dice.IntN(len(list))] }

func (o *targetOwner) equip() (flags []string) {
	o.do("kafka broker-config %s %s", uncleanElection, o.oneOf("false", "true"))
	o.do("kafka broker-config remote.log.storage.system.enable true")
	counts := &planCounts[0]
	if o.plot.OtherDefaults {
		counts = &planCounts[1]
		o.do("target broker-config min.insync.replicas %s", o.oneOf("1", "2"))
		o.do("target broker-config remote.log.storage.system.enable %s", o.oneOf("true", "false"))
	}
	o.defaults = (&moveJudge{world: o.world}).defaultsOf(o.to.Cluster)
	for n := range 2 {
		o.addTopic(fmt.Sprint("dept", n))
	}
	if o.plot.OtherDefaults {
		o.govern()
	}
	o.planned = o.kafka.Topics()
	refused := o.readPlan(nil)
	counts.topics.Add(int64(len(o.planned)))
	counts.refused.Add(int64(len(refused)))
	for tries := 0; len(refused) > 0; tries++ {
		if !o.plot.OtherDefaults || tries == 3 {
			o.t.Fatalf("the plan refuses a stock target, or its remedies do not help:\n%s", o.screen)
		}
		for _, name := range refused {
			o.remedy(name, o.said("Stops", name))
		}
		if len(o.accepted) > 0 {
			flags = []string{"--config check.acknowledged=" + strings.Join(o.accepted, ",")}
		}
		refused = o.readPlan(flags)
	}
	return flags
}

func (o *targetOwner) addTopic(name string) {
	const table = "cleanup.policy=compact segment.ms=1000 min.cleanable.dirty.ratio=0.01"
	kind := o.oneOf("", "retention.ms=7776000000", "retention.ms=-1 max.message.bytes=3000000", "segment.ms=86400000 compression.type=lz4", table, table,
		"cleanup.policy=delete remote.storage.enable=true local.retention.ms=3600000")
	o.must(o.kafka.CreateTopic(name, 1, pairs(strings.Fields(kind))))
	o.note("%s has %s", name, kind)
	o.topics = append(o.topics, name)
	if o.dice.IntN(3) == 0 {
		o.do("kafka trim %s %d", name, 1+o.dice.IntN(500))
	}
	for age := 14; age > 0; age-- {
		r := market.Record{Key: fmt.Sprint("k", o.dice.IntN(8)), Value: fmt.Sprint(name, "-", age)}
		o.must(toolsOf(o.kafka).Write(kafka.TopicPartition{Topic: name}, r, time.Duration(age)*time.Minute))
	}
	o.kafka.Maintain()
	if !o.plot.OtherDefaults || o.dice.IntN(2) == 0 {
		return
	}
	// A tool that brings LogAppendTime back changes timestamps, which a warning says.
	definition := pairs(strings.Fields("message.timestamp.type=CreateTime " + o.oneOf(kind, kind, "") + " " +
		o.oneOf("", "", "retention.ms=31536000000", "retention.ms=7200000", "max.message.bytes=5000000", "max.message.bytes=9000")))
	delete(definition, "remote.storage.enable")
	o.must(o.to.CreateTopic(name, 1, definition))
	o.declared[name] = o.to.Topic(name)
	o.to.declared.Store(name, true)
	o.note("the target declares %s with %v", name, definition)
}

func (o *targetOwner) govern() {
	rule := o.oneOf("none", "finite-retention", "year-at-most", "few-configs", "team-names")
	o.note("the target has the policy %s", rule)
	o.to.Policy(func(topic string, configs map[string]string) error {
		_, isExempt := o.exempt.Load(topic)
		if isExempt || !isOwners(topic) && !strings.HasPrefix(topic, topicplan.ScratchPrefix) {
			return nil
		}
		return policyOf(rule)(topic, configs)
	})
	for name, t := range o.declared {
		if policyOf(rule)(name, t.Set) != nil {
			o.exempt.Store(name, true)
		}
	}
}

// readPlan returns the topics that a dry run refuses.
func (o *targetOwner) readPlan(flags []string) (refused []string) {
	state := func() (text string) {
		for _, name := range o.to.Topics() {
			text += fmt.Sprint(o.to.Topic(name))
		}
		return text + fmt.Sprint(o.to.ACLs())
	}
	before := state()
	o.screen = o.do("move --auto-mirror * --dry-run %s", strings.Join(flags, " "))
	if state() != before {
		o.fail("the dry run has changed the target")
	}
	return slices.DeleteFunc(slices.Clone(o.planned), func(name string) bool { return o.said("Stops", name) == "" })
}

// said returns what the lines of the plan with a verb say about a topic.
func (o *targetOwner) said(verb, topic string) (text string) {
	for _, found := range regexp.MustCompile(`(?m)^  `+verb+` +(.*?): (.*)$`).FindAllStringSubmatch(o.screen, -1) {
		if slices.Contains(strings.Split(found[1], ", "), topic) {
			text += " " + found[2]
		}
	}
	return text
}

var neededByDefinition = regexp.MustCompile(`Its definition needs (.*)\. To accept`)

func (o *targetOwner) remedy(name, why string) {
	o.note("%s stops:%s", name, why)
	switch needs := neededByDefinition.FindStringSubmatch(why); {
	case needs != nil:
		for key, value := range pairs(strings.Split(needs[1], ", ")) {
			if key == configplan.MaxMessageBytes { // no record is that large
				o.accepted = append(o.accepted, moveplan.DefinitionLosesRecords+":"+name+"/"+key)
			} else {
				o.declared[name].Set[key] = value
			}
		}
		if toolsOf(o.to.Cluster).Define(name, o.declared[name].Set) != nil {
			o.exempt.Store(name, true)
			o.must(toolsOf(o.to.Cluster).Define(name, o.declared[name].Set))
		}
	case strings.Contains(why, "Allow that on the target"):
		o.exempt.Store(name, true)
	}
}

// applyDefinitions leaves moved topics alone, or it would hide a config that hawser has left.
func (o *targetOwner) applyDefinitions() {
	for _, name := range slices.Sorted(maps.Keys(o.declared)) {
		if o.dice.IntN(4) == 0 && !o.isPaused && o.judge.set[name] == nil {
			o.note("the tool applies the definition of %s", name)
			o.must(toolsOf(o.to.Cluster).Define(name, o.declared[name].Set))
		}
	}
}

// promoteOwn follows no remedy but one, so a topic that stops although the plan has accepted it keeps the move from ending.
func (o *targetOwner) promoteOwn(s api.LinkStatus) (busy bool) {
	for _, cause := range s.Causes {
		o.isPaused = o.isPaused || strings.Contains(cause.Message, "pause that tool")
	}
	ready := slices.DeleteFunc(slices.Clone(o.topics), func(name string) bool { return s.Migration == nil || !slices.Contains(s.Migration.CanMove, name) })
	if len(ready) == 0 || o.dice.IntN(3) > 0 {
		return false
	}
	o.Type("hawser mirror promote " + strings.Join(ready, " ") + " --link prod --wait")
	return true
}

func (o *targetOwner) judgePlan() {
	for _, name := range o.kafka.Topics() {
		from, to, named := o.kafka.Topic(name), o.to.Topic(name), o.said("Differs", name)
		if to.Configs[uncleanElection] == "true" {
			o.fail("%s allows unclean elections on the target", name)
		}
		if !slices.Contains(o.planned, name) {
			continue
		}
		const minimum = "min.insync.replicas"
		if to.Configs[minimum] < o.defaults[minimum] && (to.Replicas > 2 || !strings.Contains(named, minimum+"="+to.Configs[minimum])) {
			o.fail("%s weakens %s, and the plan says:%s", name, minimum, named)
		}
		for key, value := range to.Configs {
			isJudged := isOwners(name) || key == uncleanElection // moveJudge wants the others equal at the promotion
			isIdle := moveplan.IsTiering(key) && from.Set["remote.storage.enable"] == ""
			if isJudged && !isIdle && value != from.Configs[key] && !strings.Contains(named, " "+key+"="+value+" ") {
				o.fail("%s ends with %s=%s and not %s, and the plan says:%s", name, key, value, from.Configs[key], named)
			}
		}
	}
	for name, was := range o.declared {
		if now := o.to.Topic(name); now.ID != was.ID || !maps.Equal(now.Set, was.Set) || o.said("Use", name) == "" {
			o.fail("the declared topic %s was replaced, is not in the plan, or has %v and not %v", name, now.Set, was.Set)
		}
	}
}
