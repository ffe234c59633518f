//go:build e2e

package e2e

import (
	"regexp"
	"strings"

	"github.com/hawserio/hawser/rest/api"
)

// The commands for a whole link. A life mixes them with those for topics.

const confirmed = "--yes --admin-config admin.properties"

// failOverLink is a failover of the whole link, without loss if Kafka answers.
func (l *life) failOverLink(answers bool) {
	flags := pick(l, "", "", "--no-fence", "--keep-torn", "--max-rpo 1h", "--accept-loss")
	if answers {
		flags = pick(l, "", "", "--no-fence")
		l.write()
	} else {
		l.loseSource()
	}
	l.try("link failover dr --dry-run %s", flags)
	if answers && l.chance(4) { // it may be too late for that
		l.try("link failover dr %s --no-wait", confirmed)
		l.try("link failover dr --cancel %s", confirmed)
	}
	l.trip.fenced = true
	if l.chance(2) || l.ownsKafka() {
		l.insist("link failover dr %s %s --no-wait", confirmed, flags)
		l.crashInSwitch()
	}
	l.insist("link failover dr %s %s", confirmed, flags)
	// A Kafka that is starting does not answer, and the failover does not wait for it.
	if answers && !l.ownsKafka() {
		l.ledger.mirrored()
	}
	l.trip.whole = !strings.Contains(l.trip.told, "in only some partitions") && !strings.Contains(l.trip.told, "cannot prove")
}

// crashInSwitch kills a broker of either cluster. Without another command, all topics must then end on one side.
func (l *life) crashInSwitch() {
	l.moment()
	l.kill()
	var last api.LinkStatus
	defer func() {
		l.note("the link is %s, with %d topics here and %d on Kafka: %+v", last.State, last.TopicsHere, last.TopicsOnSource, last.Causes)
	}()
	l.until("the link is not split", func() bool {
		s, err := l.rest.LinkStatus(l.t.Context(), "dr", false)
		last = s
		return err == nil && !s.Switching && s.TopicsHere*s.TopicsOnSource == 0
	})
}

var (
	nextFailback  = regexp.MustCompile(`(?m)^(?:Next|If you choose that, run): hawser link failback dr (--.*) --admin-config=admin\.properties$`)
	recreateFlag  = regexp.MustCompile(`--recreate=[\w.,-]+`)
	translateFlag = regexp.MustCompile(`--translate-offsets=\S+`)
)

// askLinkFailback gives the command once. After a refusal, it follows the advice for the next attempt.
func (l *life) askLinkFailback(more string) bool {
	l.trip.byLink, l.trip.granted = true, nil // its plan names users, and not each ACL
	l.letLiveWin()
	if strings.Contains(l.trip.linkFlags, "--translate-offsets") {
		l.endResidents()
	}
	l.trip.accepted = l.trip.accepted || strings.Contains(l.trip.linkFlags, "--accept-difference")
	out, ok := l.try("link failback dr %s %s %s", confirmed, l.trip.linkFlags, more)
	// No shell removes the quotes.
	recreate := strings.TrimRight(recreateFlag.FindString(strings.ReplaceAll(out, "'", "")), ".,")
	switch next := nextFailback.FindStringSubmatch(strings.ReplaceAll(out, "'", "")); {
	case ok:
	case strings.Contains(out, "Cancel it first"):
		l.cancelFailback()
	case next != nil && !sameWords(next[1], l.trip.linkFlags+" "+strings.ReplaceAll(more, "--no-wait", "")):
		l.trip.linkFlags = strings.ReplaceAll(next[1], "--prepare", "")
		if recreate != "" && !strings.Contains(l.trip.linkFlags, "--recreate=") && !l.chance(3) {
			l.trip.linkFlags = strings.ReplaceAll(l.trip.linkFlags, "--translate-offsets=", "--recreate=")
		}
		l.trip.told += l.trip.linkFlags
	case recreate != "" && !strings.Contains(l.trip.linkFlags, recreate): // it deletes data, so it is never the next command
		l.trip.linkFlags = translateFlag.ReplaceAllString(l.trip.linkFlags, "") + " " + recreate
	case strings.Contains(out, "--accept-difference") && !strings.Contains(l.trip.linkFlags, "--accept-difference"):
		l.trip.linkFlags += " --accept-difference"
	}
	return ok
}

func sameWords(a, b string) bool {
	return strings.Join(strings.Fields(a), " ") == strings.Join(strings.Fields(b), " ")
}

// beginLinkFailback returns once the link has accepted the command.
func (l *life) beginLinkFailback(more string) {
	l.checkACLsStay()
	l.trip.acls, l.trip.copied = nil, true
	l.until("begin the failback of the link", func() bool { return l.askLinkFailback(more) })
}

func (l *life) failBackLink() {
	finish := func() {
		l.until("fail the link back", func() bool { return l.askLinkFailback("") && l.allAre("ACTIVE") })
	}
	if (l.chance(2) || l.ownsKafka()) && !l.isSplit() {
		l.beginLinkFailback("--no-wait")
		l.moment()
		l.crashInSwitch()
		finish()
	} else {
		l.maybeBusy(finish)
	}
	l.insist("link report dr --report outage.jws --page outage.html")
	l.insist("mirror check-report outage.jws")
}

func (l *life) isSplit() bool {
	s, err := l.rest.LinkStatus(l.t.Context(), "dr", false)
	return err != nil || s.TopicsHere*s.TopicsOnSource > 0
}
