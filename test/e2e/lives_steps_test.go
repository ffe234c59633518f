//go:build e2e

package e2e

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
)

// lifePhase is a set of the parts of a round trip.
type lifePhase int

const (
	mirroring  lifePhase = 1 << iota
	sourceDown           // the applications use hawser. After a promotion, Kafka stays reachable
	sourceBack           // they still use hawser
	unlinked             // as sourceDown, after the link was deleted
	failedOver = sourceDown | sourceBack
	anyPhase   = mirroring | failedOver
)

// lifeSteps is what can happen between failovers and failbacks. A step tells the ledger what it gives up, and leaves the live side writable.
var lifeSteps = []struct {
	name   string
	when   lifePhase
	weight int
	do     func(*life)
}{
	{"write", anyPhase | unlinked, 8, (*life).write},
	{"read some", anyPhase | unlinked, 4, func(l *life) { l.read(1 + l.random.IntN(30)) }},
	{"read all", anyPhase, 4, (*life).readAll},
	{"kill", anyPhase | unlinked, 2, func(l *life) { l.maybeBusy(l.kill) }},
	{"compact", anyPhase | unlinked, 2, (*life).compact},
	{"delete records", mirroring | sourceDown, 2, (*life).deleteRecords},
	{"retention", mirroring | sourceDown, 1, (*life).expire},
	{"retention on the lost Kafka", sourceDown | unlinked, 2, (*life).expireOnLostKafka},
	{"add a partition", anyPhase, 1, (*life).grow},
	{"config on Kafka", mirroring | sourceDown, 1, (*life).configureKafka},
	{"config on hawser", failedOver | unlinked, 1, (*life).configureHawser},
	{"ACL on Kafka", mirroring | sourceDown | unlinked, 4, (*life).changeACL},
	{"ACL and user on hawser", anyPhase, 1, (*life).addLocalUser},
	{"passwords", mirroring | sourceBack, 2, (*life).rotatePasswords},
	{"look", anyPhase, 1, (*life).look},
	{"change nothing", anyPhase, 2, (*life).changeNothing},
	{"back up and restore", anyPhase, 1, (*life).restoreBackup},
	{"back up for later", anyPhase, 1, func(l *life) { l.backup = l.backUp("old") }},
	{"push", anyPhase, 1, (*life).push},
	{"pause a topic", mirroring, 1, func(l *life) {
		which := pick(l, l.here(l.debits), everyTopic)
		l.paused("mirror pause "+which, "mirror resume "+which)
	}},
	{"pause the link", mirroring, 1, func(l *life) {
		l.paused("link update dr --config cluster.link.paused=true", "link update dr --remove cluster.link.paused")
	}},
	{"verify", mirroring, 1, (*life).verify},
	{"mirror anew", mirroring, 1, (*life).mirrorAnew},
	{"fence", failedOver, 3, (*life).fence},
	{"resume the sync", sourceBack, 1, (*life).resumeSync},
	{"Kafka loses a topic", sourceDown, 1, (*life).loseTopic},
	{"Kafka loses groups", sourceDown, 1, (*life).loseGroups},
	{"link anew", sourceBack, 2, (*life).linkAnew},
	{"prepare a failback", sourceBack, 5, (*life).prepareFailback},
	{"lose connections", sourceBack, 2, (*life).loseConnections},
	{"second outage", sourceBack, 3, (*life).interruptFailback},
}

// steps takes some random steps. HAWSER_LIVES_SKIP has the names of steps to leave out, to find those that a failure needs.
func (l *life) steps(phase lifePhase, most int) {
	if l.trip.unlinked {
		phase = unlinked
	}
	var lots []int
	for i, s := range lifeSteps {
		if s.when&phase != 0 {
			lots = append(lots, slices.Repeat([]int{i}, s.weight)...)
		}
	}
	for range 1 + l.fate.IntN(most) {
		l.nextRandom()
		s := lifeSteps[pick(l, lots...)]
		if !slices.Contains(strings.Split(os.Getenv("HAWSER_LIVES_SKIP"), ","), s.name) {
			l.note("step: %s", s.name)
			s.do(l)
		}
	}
}

// ownsKafka reports whether the life may kill its Kafka.
func (l *life) ownsKafka() bool { return l.source != l.kafka }

func (l *life) killKafka() {
	l.note("Kafka is killed")
	l.source.KillAll()
}

func (l *life) reviveKafka() {
	if l.source.running() == 0 {
		l.note("Kafka starts again")
		l.source.Start(l.t, 1)
	}
}

// kill ends a broker of either cluster, and starts it again.
func (l *life) kill() {
	if l.ownsKafka() && !l.chance(3) {
		l.killKafka()
		l.reviveKafka()
		return
	}
	b := pick(l, l.h.brokers()...)
	l.note("broker %s is killed, and starts again", cmp.Or(b.node, "1"))
	fatal(l.t, b.process.end(syscall.SIGKILL, time.Minute))
	logged, err := os.Stat(b.logPath())
	fatal(l.t, err)
	b.launch()
	b.waitReady(int(logged.Size()))
	l.h.waitForOthers()
}

func (l *life) paused(pause, resume string) {
	l.maybeBusy(func() { l.insist("%s", pause) })
	l.write()
	l.insist("%s", resume)
}

// compact gives the cleaner closed segments with old values, and time. It may have to wait for a push or a window, so nothing is expected of it.
func (l *life) compact() {
	for range 3 {
		l.write()
		backoff.Sleep(l.t.Context(), 700*time.Millisecond)
	}
}

// giveUpPlain tells the ledger that the live side is about to delete the records of the plain topic. The groups read them first.
func (l *life) giveUpPlain() {
	l.readAll()
	if l.live == l.home {
		l.catchUp()
	}
	there, here := l.snapshot(l.live, l.plain).places(), l.snapshot(l.away, l.plain).places()
	l.ledger.each(func(e *entry) {
		if len(there[e.id]) > 0 {
			e.gone, e.history = true, l.ownLimits && l.live == l.home && len(here[e.id]) > 0
		}
	})
}

func (l *life) deleteRecords() {
	l.giveUpPlain()
	var ends kadm.Offsets
	for p := range l.partitions {
		ends.AddOffset(l.live.topicPrefix+l.plain, p, -1, -1)
	}
	done, err := kadm.NewClient(l.live.client).DeleteRecords(l.t.Context(), ends)
	fatal(l.t, cmp.Or(err, done.Error()))
}

func (l *life) expire() {
	l.giveUpPlain()
	l.expireAt(l.live)
}

// expireAt lets retention empty the plain topic.
func (l *life) expireAt(at *place) {
	before := describedConfig(l.t, at.client, at.topicPrefix+l.plain, "retention.ms")
	set := func(value string) {
		alterTopic(l.t, at.client, at.topicPrefix+l.plain, "retention.ms", value)
		l.until("the mirror topic has the retention of Kafka", func() bool {
			// A window holds back a lower retention.
			return l.live == l.away || l.ownLimits || l.window || describedConfig(l.t, l.away.client, l.here(l.plain), "retention.ms") == value
		})
	}
	set("1")
	l.until("retention empties the topic", func() bool { return len(l.snapshot(at, l.plain)) == 0 })
	set(before)
	backoff.Sleep(l.t.Context(), 2*time.Second) // nothing shows when a round of retention with the old value has ended
}

// expireOnLostKafka is an outage that lasts longer than the retention on Kafka.
func (l *life) expireOnLostKafka() {
	if l.trip.topicLost {
		return
	}
	l.reviveKafka()
	there := l.snapshot(l.home, l.plain).places()
	l.ledger.each(func(e *entry) { e.gone = e.gone || len(there[e.id]) > 0 })
	l.expireAt(l.home)
}

func (l *life) grow() {
	done, err := kadm.NewClient(l.live.client).UpdatePartitions(l.t.Context(), int(l.partitions+1), l.live.topicPrefix+l.plain)
	fatal(l.t, cmp.Or(err, done.Error()))
	Ends(l.t, l.live.client, l.live.topicPrefix+l.plain, l.partitions)
	l.startGroups(l.plain, l.partitions)
	l.partitions++
}

func (l *life) configureKafka() {
	l.reviveKafka()
	value := fmt.Sprint(100_000_000 + l.random.IntN(1000))
	alterTopic(l.t, l.home.client, l.debits, "retention.ms", value)
	l.configs[l.debits]["retention.ms"] = value
}

func (l *life) configureHawser() {
	l.trip.configs["max.message.bytes"] = fmt.Sprint(2_000_000 + l.random.IntN(1000))
	alterTopic(l.t, l.away.client, l.here(l.plain), "max.message.bytes", l.trip.configs["max.message.bytes"])
}

// grant adds a writer on Kafka, which locks and fences must then shut out.
func (l *life) grant(topic, user string) {
	allowOn(l.t, l.home.client, kadm.NewACLs().Topics(topic), user, kadm.OpWrite)
	l.acls[topic] = append(l.acls[topic], "ALLOW User:"+user+" WRITE")
	slices.Sort(l.acls[topic])
}

// changeACL adds a writer on Kafka, or removes one.
func (l *life) changeACL() {
	l.reviveKafka()
	list := l.acls[l.plain]
	if len(list) == 1 || l.chance(2) {
		l.grant(l.plain, fmt.Sprint("app", l.random.Int32()))
		return
	}
	acl(l.t, kadm.NewClient(l.home.client), "remove", may(strings.TrimPrefix(strings.Fields(list[0])[1], "User:"), l.plain, kadm.OpWrite))
	l.acls[l.plain] = list[1:]
}

func (l *life) resumeSync() {
	l.try("link resume-sync dr --dry-run")
	if l.chance(2) {
		l.checkACLsStay()
		l.insist("link resume-sync dr")
		l.trip.acls = nil
	}
}

func (l *life) addLocalUser() {
	user := fmt.Sprint("local", l.random.Int32())
	scramUser(l.t, kadm.NewClient(l.away.client), user, "secret")
	allowOn(l.t, l.away.client, kadm.NewACLs().Topics(l.here(l.debits)), user, kadm.OpRead)
	if l.live == l.away {
		l.trip.granted = append(l.trip.granted, "User:"+user)
	}
}

func (l *life) rotatePasswords() {
	l.newPassword("admin")
	l.newPassword("link")
	l.proxy.Cut()
	l.insist("link update dr --config link.properties")
}

func (l *life) look() {
	for _, command := range []string{"link list --include-topics", "link describe dr", "link task list dr", "link configuration list dr",
		"link fences dr", "mirror list", "mirror top --iterations 1", "push list", "cluster restore-status"} {
		l.insist("%s", command)
	}
	// These exit 1 if they have findings or no report, or for the topics of a deleted link.
	for _, command := range []string{"link check dr", "link status dr", "link report dr", "mirror describe " + l.here(l.plain), "mirror state-transition-error list " + l.here(l.plain)} {
		l.try("%s", command)
	}
}

// changeNothing gives dry runs, and commands that need a hawser on the other side.
func (l *life) changeNothing() {
	plain := l.here(l.plain)
	commands := []string{"mirror reverse-and-start " + plain, "mirror reverse-and-pause " + plain, "mirror truncate-and-restore --link dr " + plain,
		"mirror truncate-and-restore --paused --include-partitions " + everyTopic}
	for _, command := range []string{"mirror pause " + everyTopic, "mirror resume " + everyTopic, "mirror promote " + everyTopic,
		"mirror failover " + everyTopic, "mirror failback --recreate --force --admin-config admin.properties " + everyTopic,
		"mirror failback --discard-writes " + everyTopic, "mirror failback --cancel " + everyTopic, "mirror update --remove segment.ms " + plain,
		"link fence dr --admin-config admin.properties", "link unfence dr --admin-config admin.properties", "link switch dr --to here",
		"link failover dr --accept-loss", "link failback dr --admin-config admin.properties --verbose",
		"link update dr --sync-acls --auto-mirror *", "link delete dr --with-live-mirrors", "topic delete --force " + plain} {
		commands = append(commands, command+" --dry-run")
	}
	states := func() (list []string) {
		eventually.Within(l.t, lifePatience, "the mirror topics are listed", func() (bool, error) {
			mirrors, err := l.rest.Mirrors(l.t.Context(), "dr", "")
			for _, m := range mirrors {
				list = append(list, fmt.Sprint(m.MirrorTopicName, " ", m.MirrorStatus == "STOPPED"))
			}
			return err == nil, err
		})
		return list
	}
	before := states()
	for range 4 {
		l.try("%s", pick(l, commands...))
	}
	if now := states(); !slices.Equal(now, before) {
		l.t.Fatalf("the STOPPED topics have changed from %v to %v", before, now)
	}
	l.write()
}

func (l *life) verify() {
	l.insist("mirror verify %s --link dr --report report.json", l.here(pick(l, l.topics()...)))
	l.insist("mirror check-report report.json")
}

func (l *life) mirrorAnew() {
	l.insist("topic delete --force %s", l.here(l.credits))
	if l.chance(2) {
		l.createMirrors(l.credits)
		return
	}
	l.insist("link update dr --auto-mirror %s", l.credits)
	l.catchUp()
	l.insist("link update dr --config auto.create.mirror.topics.enable=false")
}

func (l *life) fence() {
	if l.failingBack() || l.trip.byLink { // it has its own lock
		l.try("link fence dr --admin-config admin.properties --dry-run")
		return
	}
	if l.trip.fenced && l.chance(2) {
		l.try("link unfence dr --admin-config admin.properties") // a failback may have lifted it
		return
	}
	l.insist("link fence dr %s --admin-config admin.properties", pick(l, "", l.here(l.plain), "--principal User:"+l.name+"link"))
	l.trip.fenced = true
}

// loseConnections expects that a command does not fail because its idle connections were closed, as by a restart of Kafka.
func (l *life) loseConnections() {
	dryRun := "mirror failback " + everyTopic + " --admin-config admin.properties --recreate --force --dry-run"
	if _, ok := l.try("%s", dryRun); !ok {
		return
	}
	l.proxy.Cut()
	if out, ok := l.try("%s", dryRun); !ok && (strings.Contains(out, "EOF") || strings.Contains(out, "connection reset")) {
		l.t.Fatal("the command fails with a connection that was closed before")
	}
}

func (l *life) loseTopic() {
	l.reviveKafka()
	_, err := kadm.NewClient(l.home.client).DeleteTopics(l.t.Context(), l.plain)
	fatal(l.t, err)
	l.trip.topicLost = true
	l.ledger.each(func(e *entry) { e.gone = e.gone || e.topic == l.plain && e.unmirrored })
}

func (l *life) linkAnew() {
	if l.trip.byLink {
		l.cancelFailback()
	}
	l.until("delete the link", func() bool {
		out, ok := l.try("link delete dr")
		switch {
		case !ok && strings.Contains(out, "have not ended"):
			l.cancelFailback()
		case !ok && strings.Contains(out, "unfence"):
			l.try("link unfence dr --admin-config admin.properties --wait")
		}
		return ok
	})
	l.relinked = true
	l.createLink()
}

func (l *life) prepareFailback() {
	l.maybeBusy(func() {
		if l.trip.byLink || l.chance(3) {
			l.beginLinkFailback("--prepare")
		} else {
			l.beginFailback("--prepare --wait")
		}
	})
	if l.chance(2) {
		l.cancelFailback()
	}
}

// interruptFailback loses Kafka again, at some stage of a failback.
func (l *life) interruptFailback() {
	again := "mirror failover --wait " + everyTopic
	if l.trip.byLink || l.chance(3) {
		l.beginLinkFailback("--no-wait")
		again = "link failover dr --yes"
	} else {
		l.beginFailback("")
	}
	l.moment()
	l.note("Kafka is unreachable")
	l.proxy.Refuse()
	if l.ownsKafka() && l.chance(2) {
		l.killKafka()
	}
	l.trip.whole = false // the failover is a plain one
	l.until("fail over again", func() bool {
		_, ok := l.try("%s", again)
		return ok && l.allAre("STOPPED")
	})
	l.checkRecords()
	l.write()
	l.regainSource()
	if !l.trip.byLink { // that of a link gives up only its switch, and keeps copying
		l.until("the failback undoes its changes", func() bool { return !l.failingBack() })
	}
}

// push copies two topics into a third cluster, once in a life.
func (l *life) push() {
	if l.pushed {
		return
	}
	l.pushed = true
	k, err := l.target()
	fatal(l.t, err)
	target, topics := l.placeAt("the target", k.Bootstrap(), l.prefixes), pick(l, l.here(l.keyed, l.debits), "--pattern (eu.)?life[0-9]+-(keyed|debits)")
	l.create("link create new --target-bootstrap-server %s --sync-groups * --config promote.quiet.ms=500", target.address)
	l.try("push create %s --link new --dry-run", topics)
	l.maybeBusy(func() {
		l.insist("push create %s --link new --wait %s", topics, pick(l, "", "--translate-offsets", "--no-lock --replication-factor 1"))
	})
	if l.chance(3) {
		l.kill()
	}
	if !l.chance(4) {
		l.write()
		l.insist("push complete %s --link new --wait", topics)
		want, got := l.snapshot(l.live, l.keyed, l.debits).content(false), l.snapshot(target, l.keyed, l.debits).content(false)
		if !slices.Equal(want, got) {
			l.t.Fatalf("the target of the push has %v, want %v", got, want)
		}
	}
	l.insist("push delete %s --link new --wait", topics)
	l.insist("link delete new")
}
