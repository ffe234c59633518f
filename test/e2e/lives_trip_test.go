//go:build e2e

package e2e

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/rest/api"
)

// lifeTrip is what the operator remembers from one failover until its failback.
type lifeTrip struct {
	whole     bool // transactions were promised to stay whole
	fenced    bool
	recovered bool              // the failover had --as-of
	cut       bool              // the link cannot reach Kafka
	streamed  bool              // the streams group has had a member on hawser
	unlinked  bool              // the link is deleted
	copied    bool              // an unfinished failback may have left records on Kafka
	topicLost bool              // Kafka has lost the plain topic
	discarded bool              // a failback with --discard-writes has begun
	accepted  bool              // one with --accept-difference has
	configs   map[string]string // of the plain topic, set on hawser
	acls      []string          // of the plain topic on hawser, while the link must not sync them
	granted   []string          // users who got an ACL on hawser
	flags     []string          // of the failback that is running
	byLink    bool              // a failback of the whole link has begun
	linkFlags string            // of that
	told      string            // all that the commands have printed
}

// warnedOfPassing reports whether a command has said that groups do not read the unmirrored records.
func (t lifeTrip) warnedOfPassing() bool {
	return strings.Contains(t.told, "do not read them") || strings.Contains(t.told, "do not read those") ||
		strings.Contains(t.told, "read further on this cluster skip them")
}

func (l *life) roundTrip() {
	l.steps(mirroring, 4)
	l.nextRandom()
	if l.chance(2) {
		l.startResidents()
	}
	l.failOver()
	l.steps(sourceDown, 4)
	l.regainSource()
	l.steps(sourceBack, 3)
	l.nextRandom()
	l.failBack()
	l.checkResidents()
	if l.backup != "" {
		l.restoreOldBackup()
	}
}

const everyTopic = "--link dr --pattern (eu.)?life.*"

// failOver moves the applications to hawser in one of the possible ways.
func (l *life) failOver() {
	l.catchUp()
	l.trip = lifeTrip{configs: map[string]string{}}
	ways := []string{"promote", "", "", "--offset-gap 100", pick(l, "--allow-two-writers", "--release-from-restore"), "--at-offset", "link delete",
		"link switch", "link switch", "link failover", "link failover", "link failover"}
	if l.window {
		ways = append(ways, "--consistent", "--consistent", "--consistent --as-of", "--as-of", "--discard-tail --as-of")
	}
	way := pick(l, ways...)
	l.trip.whole = way == "promote" || strings.Contains(way, "--consistent")
	var torn string // the ledger expects the other ways to keep all that was mirrored
	if l.window && !l.trip.whole {
		torn = "--keep-torn"
	}
	if strings.HasSuffix(way, "--as-of") {
		way += " " + l.checkpointed()
		l.trip.recovered = true
	}
	_, end := Ends(l.t, l.home.client, l.plain, 0)
	switch way {
	case "promote":
		l.write()
		l.insist("mirror promote %s --wait", everyTopic)
		l.ledger.mirrored()
	case "link switch", "link failover":
		l.failOverLink(way == "link switch")
	case "link delete":
		l.loseSource()
		l.until("delete the link", func() bool {
			out, ok := l.try("link delete dr --with-live-mirrors")
			return ok || strings.Contains(out, "does not exist")
		})
		l.trip.unlinked, l.relinked = true, true
	case "--at-offset":
		l.loseSource()
		l.insist("mirror failover %s --at-offset 0=%d --wait", l.here(l.plain), end)
		l.insist("mirror failover %s %s --wait", everyTopic, torn)
	default:
		l.loseSource()
		way += " " + torn
		plan, _ := l.try("mirror failover %s %s --dry-run", everyTopic, way)
		l.until("fail over", func() bool {
			out, ok := l.try("mirror failover %s %s %s", everyTopic, way, pick(l, "", "--wait"))
			l.stopNamedConsumers(out)
			l.trip.whole = l.trip.whole && !doubtsTransactions(plan+out)
			return ok
		})
		if l.chance(5) {
			l.kill()
		}
	}
	l.arriveAway()
	if way == "promote" || way == "link switch" {
		return
	}
	// A source that answers right after the failover is not taken for lost.
	l.until("the link knows that its source is lost", func() bool {
		out, _ := l.try("link describe dr")
		return l.trip.unlinked || strings.Contains(out, "resume-sync")
	})
	l.trip.acls = topicACLs(l.t, l.away.client, l.here(l.plain))
}

// checkpointed returns a time for which the recovery window has the present state.
func (l *life) checkpointed() (asOf string) {
	l.until("a checkpoint has the present state", func() bool {
		asOf = time.Now().UTC().Format(time.RFC3339Nano)
		out, ok := l.try("mirror failover %s --dry-run --keep-torn --as-of %s", everyTopic, asOf)
		l.stopNamedConsumers(out)
		return ok && !strings.Contains(out, "would go")
	})
	return asOf
}

// loseSource cuts the link while the applications are still writing to Kafka.
func (l *life) loseSource() {
	if l.chance(3) {
		l.insist("mirror pause %s", l.here(pick(l, l.topics()...)))
	}
	pick(l, l.maybeBusy, l.maybeBusy, l.inTransaction)(func() {
		l.note("Kafka is unreachable")
		l.proxy.Refuse()
	})
	l.trip.cut = true
	if l.chance(3) {
		l.write()
	}
	if l.ownsKafka() && l.chance(2) {
		l.killKafka()
	}
}

func (l *life) regainSource() {
	l.reviveKafka()
	l.note("Kafka is reachable")
	l.proxy.Allow()
	l.trip.cut = false
	if l.trip.unlinked {
		l.createLink()
		l.trip.unlinked = false
	}
}

func (l *life) arriveAway() {
	l.until("all topics are STOPPED", func() bool { return l.trip.unlinked || l.allAre("STOPPED") })
	l.live = l.away
	l.checkRecords()
}

var failbackMethods = []string{"--translate-offsets", "--recreate", "--discard-writes"}

// failbackAdvice matches the lines that are no warning and no planned change.
var failbackAdvice = regexp.MustCompile(`(?m)^[^W ].*`)

// askFailback gives the command once. After a refusal, it follows the advice for the next attempt.
func (l *life) askFailback(more string) bool {
	if slices.Contains(l.trip.flags, "--translate-offsets") || slices.Contains(l.trip.flags, "--discard-writes") {
		l.endResidents() // as the manual says
	}
	out, ok := l.try("mirror failback %s --admin-config admin.properties --force %s %s", everyTopic, strings.Join(l.trip.flags, " "), more)
	if ok || slices.ContainsFunc(l.failbacks(), func(p api.Push) bool { return p.Method == api.DiscardWrites }) {
		l.trip.discarded = l.trip.discarded || slices.Contains(l.trip.flags, "--discard-writes")
	}
	l.trip.accepted = l.trip.accepted || slices.Contains(l.trip.flags, "--accept-difference")
	if ok {
		return true
	}
	if strings.Contains(out, "Cancel it first") && more == "--wait" { // some topics have accepted other flags, so let those finish
		l.try("mirror failback %s --admin-config admin.properties --wait", everyTopic)
		return false
	}
	if strings.Contains(out, "Cancel it first") {
		l.cancelFailback()
		return false
	}
	out = strings.Join(failbackAdvice.FindAllString(out, -1), "\n")
	advised := slices.DeleteFunc(append([]string{"--accept-difference", "--no-lock"}, failbackMethods...), func(flag string) bool {
		return !strings.Contains(out, flag) || slices.Contains(l.trip.flags, flag) || flag == "--discard-writes" && more != "--wait"
	})
	if len(advised) > 0 {
		flag := pick(l, advised...)
		if slices.Contains(failbackMethods, flag) {
			l.trip.flags = slices.DeleteFunc(l.trip.flags, func(old string) bool { return slices.Contains(failbackMethods, old) || old == "--live-wins" })
		}
		l.trip.flags = append(l.trip.flags, flag)
	}
	return false
}

func (l *life) failbacks() (list []api.Push) {
	eventually.Within(l.t, lifePatience, "the failbacks are listed", func() (_ bool, err error) {
		list, err = l.rest.Pushes(l.t.Context(), "dr")
		return err == nil, err
	})
	return list
}

func (l *life) failingBack() bool {
	return slices.ContainsFunc(l.failbacks(), func(p api.Push) bool { return !hasEnded(p) })
}

// beginFailback returns once all topics have accepted the command.
func (l *life) beginFailback(more string) {
	l.checkACLsStay()
	l.trip.acls = nil // a failback that finishes ends the wait
	l.trip.flags, l.trip.copied = pick(l, nil, nil, []string{"--translate-offsets"}, []string{"--recreate"}), true
	l.until("find flags for a failback", func() bool { return l.askFailback(more + " --dry-run") })
	l.until("begin a failback", func() bool { return l.askFailback(more) })
}

func (l *life) cancelFailback() {
	if l.trip.byLink {
		l.insist("link failback dr --cancel %s", confirmed)
		l.trip.byLink = false
	}
	l.until("cancel the failback", func() bool {
		if out, _ := l.try("mirror failback %s --cancel --admin-config admin.properties --wait", everyTopic); strings.Contains(out, "fail the topic over") {
			l.try("mirror failover %s --wait", everyTopic)
		}
		return !l.failingBack()
	})
}

// failBack moves the applications to Kafka.
func (l *life) failBack() {
	l.checkRecords()
	l.checkACLsStay()
	if l.trip.byLink || l.chance(2) {
		l.failBackLink()
		l.arriveHome()
		return
	}
	if !l.failingBack() {
		l.trip.flags = strings.Fields(pick(l, "", "", "", "", "--live-wins", "--no-lock", "--principal=User:"+l.name+"admin", pick(l, failbackMethods...),
			pick(l, failbackMethods...)))
	}
	if slices.Contains(l.trip.flags, "--live-wins") {
		l.letLiveWin()
	}
	if l.chance(4) {
		l.try("mirror failback %s --admin-config admin.properties --dry-run", everyTopic)
	}
	if l.chance(4) || l.ownsKafka() && l.chance(2) {
		l.askFailback("") // some topics may begin although others are refused, so hawser gets no more records
		l.moment()
		l.kill()
		l.finishFailback()
	} else {
		l.maybeBusy(l.finishFailback)
	}
	l.arriveHome()
	for _, user := range l.trip.granted {
		if !strings.Contains(l.trip.told, user) {
			l.t.Fatalf("no command has said that the ACL of %s stays behind", user)
		}
	}
}

// letLiveWin tells the ledger that the unmirrored values of the compacted topic are replaced.
func (l *life) letLiveWin() {
	l.ledger.rewritten = true
	l.ledger.each(func(e *entry) { e.gone = e.gone || e.key != "" && e.unmirrored })
}

// moment lets a procedure get to some stage.
func (l *life) moment() {
	backoff.Sleep(l.t.Context(), time.Duration(l.random.IntN(1500))*time.Millisecond)
}

func (l *life) finishFailback() {
	l.until("fail back", func() bool { return l.allAre("ACTIVE") || l.askFailback("--wait") && l.allAre("ACTIVE") })
}

func (l *life) arriveHome() {
	l.live = l.home
	if l.trip.accepted || l.trip.copied && l.trip.discarded {
		l.trip.whole = false
	}
	if l.trip.warnedOfPassing() {
		l.ledger.each(func(e *entry) { e.passed = e.passed || e.unmirrored })
	}
	if l.trip.discarded || strings.Contains(l.trip.told, "have not read records that the source has deleted") {
		there := l.snapshot(l.home, l.plain).places()
		l.ledger.each(func(e *entry) { e.passed = e.passed || e.gone && len(there[e.id]) == 0 })
	}
	l.ledger.each(func(e *entry) { e.late = e.late || e.unmirrored })
	l.ledger.mirrored()
	l.checkRecords()
	for p := int32(2); p < l.partitions && l.trip.discarded; p++ { // the offsets on added partitions are discarded too
		l.startGroups(l.plain, p)
	}
	l.checkKafkaIsClean()
	l.checkKinds()
	l.catchUp()
	l.checkHistory()
}
