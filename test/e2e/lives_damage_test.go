//go:build e2e

package e2e

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/rest/api"
	rest "github.com/hawserio/hawser/rest/client"
)

// TestDamagedLives damages a Kafka in each state of its protecting link. A record that hawser has had must stay readable on one of the clusters,
// until the operator gives it up. HAWSER_OLD_BIN runs another version.
func TestDamagedLives(t *testing.T) {
	tier.Nightly(t, "starts Kafka several times in each life")
	t.Parallel()
	shared := &lifeServices{s3: startS3(t)}
	var g errgroup.Group
	g.SetLimit(tier.Size("HAWSER_LIVES_AT_ONCE", 2, 2))
	for seed := range tier.Seeds(t, "HAWSER_LIVES", 1, 12) {
		g.Go(func() error {
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				k := NewKafka(t, KafkaOptions{Brokers: 1, Guarded: []plainUser{{"admin", "secret"}},
					Properties: []string{"super.users=User:ANONYMOUS;User:admin", "log.initial.task.delay.ms=1000", "offsets.topic.num.partitions=2"}})
				l := &damagedLife{life: newLife(t, shared, k, seed, seed%4 == 3), seed: seed}
				l.repeat = fmt.Sprintf("HAWSER_TIER=nightly HAWSER_SEED=%d HAWSER_LIVES=1 go test -tags e2e ./test/e2e -run TestDamagedLives", seed)
				l.protect()
				l.outage()
			})
			return nil
		})
	}
	fatal(t, g.Wait())
}

// damagedLife is a life with a Kafka of its own. Its records are not in transactions, which a damaged Kafka never ends.
type damagedLife struct {
	*life
	seed  uint64
	names []string // of its topics, which have two partitions
}

type lifeDamage struct {
	name string
	cure cure
	do   func(*damagedLife)
}

// cure is what gives Kafka all records back.
type cure int

const (
	byFailback cure = iota
	byReplay        // or by a failback
	byRecreate      // only if the operator asks for it
)

// damages leave a Kafka that answers. Their number and that of damageStates have no common factor, so consecutive seeds reach each pair.
var damages = []lifeDamage{
	{"empty disk", byReplay, func(l *damagedLife) {
		l.whileDown(`rm -rf data-1/life* data-1/__consumer_offsets-* data-1/*offset-checkpoint`)
	}},
	{"power cut", byReplay, func(l *damagedLife) {
		l.whileDown(`for f in data-1/life*/*.log; do truncate -s $(($(stat -c %s $f) * 2 / 3)) $f; done`)
	}},
	{"older snapshot", byFailback, func(l *damagedLife) { l.whileDown(`rm -rf data-1; cp -a snapshot data-1`) }},
	{"formatted with the same ID", byFailback, func(l *damagedLife) { l.whileDown(`rm -rf data-1`) }},
	{"retention.ms=1", byRecreate, func(l *damagedLife) {
		alterTopic(l.t, l.home.client, l.plain, "retention.ms", "1")
		l.until("retention empties the topic", func() bool {
			return len(l.on(l.home, l.plain)) == 0 || describedConfig(l.t, l.home.client, l.plain, "retention.ms") != "1" // a failback resets it
		})
		alterTopic(l.t, l.home.client, l.plain, "retention.ms", "604800000")
	}},
	{"records deleted", byRecreate, func(l *damagedLife) {
		var ends kadm.Offsets
		ends.AddOffset(l.plain, 0, -1, -1)
		done, err := kadm.NewClient(l.home.client).DeleteRecords(l.t.Context(), ends)
		fatal(l.t, cmp.Or(err, done.Error()))
	}},
	{"all topics deleted", byFailback, func(l *damagedLife) {
		_, err := kadm.NewClient(l.home.client).DeleteTopics(l.t.Context(), l.names...)
		fatal(l.t, err)
	}},
	{"the application's ACLs deleted", byFailback, func(l *damagedLife) { acl(l.t, kadm.NewClient(l.home.client), "remove", l.application()) }},
}

var damageStates = []string{"mirroring", "paused", "failing over", "failed over", "prepared", "returning", "returned"}

func (l *damagedLife) application() *kadm.ACLBuilder {
	return may("app", "*", kadm.OpRead, kadm.OpWrite)
}

func (l *damagedLife) shell(script string) error {
	cmd := exec.CommandContext(l.t.Context(), "sh", "-ec", script)
	cmd.Dir = l.source.dir
	return cmd.Run()
}

func (l *damagedLife) whileDown(script string) {
	l.killKafka()
	fatal(l.t, l.shell(script))
	if _, err := os.Stat(filepath.Join(l.source.dir, "data-1")); err != nil {
		fatal(l.t, l.source.format())
	}
	l.reviveKafka()
}

func (l *damagedLife) protect() {
	for _, b := range l.h.brokers() {
		if os.Getenv("HAWSER_OLD_BIN") != "" {
			b.wrap = []string{"sh", "-c", `exec "$HAWSER_OLD_BIN" "$@"`}
		}
	}
	l.h.Start()
	var err error
	l.rest, err = rest.New(l.h.HTTP, rest.Options{Token: l.h.Token()})
	fatal(l.t, err)
	l.home = l.placeAt("Kafka", l.source.Bootstrap(), lifePrefixes{})
	l.away = l.placeAt("hawser", l.h.Kafka, lifePrefixes{})
	l.live = l.home
	l.addTopic(l.plain)
	l.addTopic(l.debits)
	l.send()
	l.until("Kafka's disk has a snapshot", func() bool { return l.shell("rm -rf snapshot; cp -a data-1 snapshot") == nil })
	acl(l.t, kadm.NewClient(l.home.client), "add", l.application())
	commit(l.t, l.home.client, "billing", l.plain, 1)
	login := l.file("admin", loginConfigs("PLAIN", "admin", "secret"))
	l.create("link create dr --protect --source-bootstrap-server %s%s --config-file %s --admin-config %s", l.source.Logins(), quickLink, login, login)
	l.send()
	l.mirrored()
	l.hasApplication(l.away)
}

func (l *damagedLife) addTopic(name string) {
	CreateTopic(l.t, l.live.client, name, 2, 1, nil)
	l.names = append(l.names, name)
}

// existing returns those of some topics that a cluster has.
func (l *damagedLife) existing(at *place, topics ...string) []string {
	var found kadm.TopicDetails
	at.client = l.placeAt(at.name, at.address, lifePrefixes{}).client // the last one may know topics that are gone
	l.until(at.name+" lists its topics", func() bool {
		var err error
		found, err = kadm.NewClient(at.client).ListTopics(l.t.Context())
		return err == nil
	})
	return slices.DeleteFunc(slices.Clone(topics), func(name string) bool { return !found.Has(name) })
}

func (l *damagedLife) on(at *place, topics ...string) map[string][]string {
	topics = l.existing(at, topics...)
	if len(topics) == 0 {
		return nil
	}
	return l.snapshot(at, topics...).places()
}

// send writes some batches to each partition of the live cluster.
func (l *damagedLife) send() {
	producer, topics := producerFor(l.t, l.live.address), l.existing(l.live, l.names...)
	defer producer.Close()
	defer time.AfterFunc(lifePatience, producer.Close).Stop()
	for range 2 + l.random.IntN(3) {
		var entries []*entry
		for _, topic := range topics {
			entries = append(entries, &entry{topic: topic}, &entry{topic: topic, partition: 1})
		}
		fatal(l.t, producer.ProduceSync(l.t.Context(), l.ledger.add("", l.live == l.home, entries...)...).FirstErr())
	}
	l.note("%s gets records up to r%d", l.live.name, len(l.ledger.entries)-1)
}

// hasAll reports whether hawser has each record of Kafka at its offset.
func (l *damagedLife) hasAll() bool {
	here := l.on(l.away, l.names...)
	l.ledger.each(func(e *entry) { e.unmirrored = e.unmirrored && len(here[e.id]) == 0 })
	for id, places := range l.on(l.home, l.names...) {
		if !slices.Contains(here[id], places[0]) {
			return false
		}
	}
	return true
}

func (l *damagedLife) mirrored() { l.until("the mirror topics catch up", l.hasAll) }

func (l *damagedLife) hasApplication(at *place) {
	l.until(at.name+" has the ACLs of the application", func() bool { return slices.Contains(topicACLs(l.t, at.client, "*"), "ALLOW User:app WRITE") })
}

// checkRule reads the quarantine topics last, because records move there.
func (l *damagedLife) checkRule() {
	l.t.Helper()
	here, there, saved := l.on(l.away, l.names...), l.on(l.home, l.names...), l.quarantined()
	var faults []string
	l.ledger.each(func(e *entry) {
		if !e.unmirrored && !e.gone && len(here[e.id])+len(there[e.id])+len(saved[e.id]) == 0 {
			faults = append(faults, e.id+" of "+e.topic+" is on neither cluster")
		}
	})
	l.report(faults)
}

func (l *damagedLife) damage() lifeDamage { return damages[l.seed%uint64(len(damages))] }

// strikes damages Kafka if this is the state for it.
func (l *damagedLife) strikes(state string) bool {
	l.nextRandom()
	if damageStates[l.seed%uint64(len(damageStates))] != state {
		return false
	}
	damage := l.damage()
	l.note("damage while %s: %s", state, damage.name)
	damage.do(l)
	if l.chance(3) {
		l.note("hawser is killed, and starts again")
		l.h.Kill()
		l.h.Start()
	}
	return true
}

// noticed lets the applications go on, until the status tells of the damage.
func (l *damagedLife) noticed() {
	if l.chance(2) {
		l.send()
	}
	l.until("the status names the damage", func() bool {
		out, _ := l.try("link status dr")
		l.checkRule()
		return strings.HasPrefix(out, "SOURCE DAMAGED") || l.damage().cure == byRecreate && strings.Contains(out, "before their time")
	})
}

func (l *damagedLife) outage() {
	if l.strikes("mirroring") {
		l.noticed()
	}
	l.insist("link update dr --config cluster.link.paused=true")
	struck := l.strikes("paused")
	l.insist("link update dr --remove cluster.link.paused")
	if struck {
		l.noticed()
	}
	l.insist("link failover dr --yes --no-wait")
	l.strikes("failing over")
	l.follows("failover", "")
	l.live = l.away
	l.repair()
	l.checkLive()
	l.hasApplication(l.away)

	l.addTopic(l.name + "outage")
	l.send()
	l.strikes("failed over")
	l.follows("failback", "--prepare")
	l.addTopic(l.name + "prepared")
	l.send()
	l.strikes("prepared")
	l.follows("failback", "--no-wait")
	l.moment()
	struck = l.strikes("returning")
	l.follows("failback", "")
	l.live = l.home
	l.checkRule()
	if !struck && l.damage().cure != byRecreate {
		l.checkLive()
	}
	if l.strikes("returned") {
		l.noticed()
		l.replayRescued()
		struck = true
	}
	if struck {
		l.giveUp()
	}
	l.send()
	l.mirrored()
	l.checkRule()
}

// repair also makes the choices that the command offers. The records are events that share the empty key.
func (l *damagedLife) repair() {
	names := strings.Join(l.names, ",")
	out := l.insist("link repair dr --yes")
	if l.damage().name == "older snapshot" && strings.Contains(out, "name it with --topics") { // too few were deleted for a loss
		out += l.insist("link repair dr --yes --topics %s", names)
	}
	if l.damage().cure == byRecreate { // a failover hides purged records until a repair names their topic (rule K8)
		out += l.insist("link repair dr --yes --topics %s", l.plain)
	}
	if strings.Contains(out, "Hold back") {
		l.insist("link repair dr --yes --deliver-all %s", names)
	}
}

// replayRescued expects a replay to give Kafka each record in quarantine, once. That includes those which the failback had written there.
func (l *damagedLife) replayRescued() {
	all := l.damage().cure == byReplay
	l.until("a replay brings back the rescued records", func() bool {
		saved := l.quarantined()
		if l.damage().cure == byFailback { // Kafka may lack whole topics, which only a repair creates
			l.repair()
		} else {
			l.try("mirror replay --link dr")
			l.try("link repair dr --yes --deliver-all .*")
		}
		there := l.on(l.home, l.names...)
		l.note("%d records are in quarantine, and Kafka has %d of all %d", len(saved), len(there), len(l.ledger.entries))
		return !slices.ContainsFunc(l.ledger.entries, func(e *entry) bool { return (all || len(saved[e.id]) > 0) && len(there[e.id]) != 1 })
	})
}

// checkLive expects each record on the live cluster.
func (l *damagedLife) checkLive() {
	live := l.on(l.live, l.names...)
	var faults []string
	l.ledger.each(func(e *entry) {
		if n := len(live[e.id]); n > 1 || n == 0 && !e.unmirrored {
			faults = append(faults, fmt.Sprint(e.id, " of ", e.topic, " is at ", live[e.id]))
		}
	})
	l.report(faults)
}

// follows repeats a switch with the options that its plan names, until it succeeds. Only the operator chooses to create topics again.
func (l *damagedLife) follows(verb, mode string) {
	var flags string
	l.until(verb+" "+mode, func() bool {
		out, ok := l.try("link %s dr --yes --timeout 2m %s %s", verb, mode, flags)
		_, next, named := strings.Cut(strings.NewReplacer("'", "", "If you choose that, run:", "Next:").Replace(out), "Next: hawser link "+verb+" dr --")
		next, _, _ = strings.Cut(next, "\n")
		switch {
		case ok:
		case verb == "failback" && strings.Contains(out, "Next: hawser link failover dr --accept-loss"): // Kafka has lost what it had got back
			l.follows("failover", "--accept-loss")
		case strings.Contains(next, "recreate") || strings.Contains(next, "delete"):
			if !strings.Contains(flags, "--recreate") {
				l.t.Fatal("the next command deletes a topic on Kafka")
			}
		case strings.HasPrefix(next, "cancel"):
			l.try("link %s dr --yes --cancel", verb)
		case named && next != "prepare":
			flags = strings.ReplaceAll("--"+next, "--prepare", "")
		case verb == "failback":
			p, _ := l.rest.FailBackLink(l.t.Context(), "dr", api.FailbackRequest{}, rest.ValidateOnly)
			for _, o := range p.Obstacles {
				if strings.Contains(o.Message, "--recreate") {
					flags += " --recreate " + strings.Join(o.Names, ",")
				}
			}
		}
		return ok
	})
}

// giveUp replays what can be replayed, and then follows Kafka.
func (l *damagedLife) giveUp() {
	l.send()
	l.until("the link follows Kafka", func() bool {
		l.try("mirror replay --link dr")
		l.checkRule()
		out, _ := l.try("link follow dr --all --yes")
		there := l.on(l.home, l.names...)
		l.ledger.each(func(e *entry) { e.gone = e.gone || len(there[e.id]) == 0 && strings.Contains(out, e.topic) })
		status, _ := l.try("link status dr")
		return l.hasAll() && !strings.HasPrefix(status, "SOURCE DAMAGED")
	})
}
