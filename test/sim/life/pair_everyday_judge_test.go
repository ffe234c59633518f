package life

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/rest/api"
)

// The operator and the judge of the everyday stories.

// choiceOf matches the topics for which a repair has held back records.
var choiceOf = regexp.MustCompile(`(?m)^Choose for (\S+):`)

// markersMax is more than the gaps of a story's emergencies take in one partition.
const markersMax = expiredOffsets / 10

// recover follows the status of each link, until all are protected, and the judge has no objection.
func (s *everyday) recover() {
	s.await(func(p *everydayPair) string {
		if wrong := p.obeyOnce(); wrong != "" {
			return wrong
		}
		for _, name := range p.streams() {
			p.consume(name)
		}
		return p.difference()
	})
	for _, p := range s.pairs {
		p.judgeResults()
	}
}

// settle waits until the standbys have the chores, because an emergency lacks those that hawser has not seen.
func (s *everyday) settle() { s.await((*everydayPair).difference) }

func (s *everyday) await(objection func(*everydayPair) string) {
	for end, rest := time.Now().Add(obeyMax), 2*time.Second; ; rest += time.Second {
		wrong := ""
		for _, p := range s.pairs {
			wrong += objection(p)
		}
		if wrong == "" {
			return
		}
		if time.Now().After(end) {
			s.t.Fatalf("after %v: %s", obeyMax, wrong)
		}
		s.note("%s", wrong)
		s.do("pass %v", rest)
	}
}

func (p *everydayPair) glanceAtLink() api.LinkStatus {
	status, err := p.restClient().LinkStatus(p.t.Context(), p.link, false)
	p.must(err)
	return status
}

// obeyOnce types what the status advises, which must succeed. It returns what is still wrong.
func (p *everydayPair) obeyOnce() string {
	status := p.glanceAtLink()
	if status.State == api.Protected && !status.Switching && !hasCause(status, "RECORDS_STRANDED", "RECORDS_HELD_BACK") {
		return ""
	}
	if next := status.NextCommand; next != "" && !strings.HasPrefix(next, "hawser link fail") { // the operator decides where applications run
		p.typeAdvice(next)
	} else if hasCause(status, "RECORDS_HELD_BACK") {
		p.typeAdvice("hawser link repair " + p.link)
	}
	return fmt.Sprintf("%s is %s %v. ", p.link, status.State, status.Causes)
}

// typeAdvice also makes the choices of a repair: a table keeps its newer values, and other topics get the records that are unread.
func (p *everydayPair) typeAdvice(command string) {
	shown, ok := p.try("%s", confirmed(command))
	if !ok && !strings.Contains(command, "link check") { // a check fails if it finds something
		p.t.Fatalf("the status advises %s, which fails:\n%s", command, shown)
	}
	for _, choice := range choiceOf.FindAllStringSubmatch(shown, -1) {
		flag := "--deliver-unread"
		if choice[1] == p.stock {
			flag = "--discard"
			for _, key := range stockKeys {
				p.doubted[key] = p.doubted[key] || !p.setSinceSwitch[key]
			}
		}
		p.do("hawser link repair %s %s %s --yes", p.link, flag, choice[1])
	}
}

// difference says what either Kafka lacks, or returns "".
func (p *everydayPair) difference() string {
	for _, differs := range []func() string{p.topicsDiffer, p.recordsDiffer, p.tableDiffers, p.accessDiffers} {
		if how := differs(); how != "" {
			return how + ". "
		}
	}
	return ""
}

func (p *everydayPair) topicsDiffer() string {
	for _, name := range p.topics() {
		for _, k := range []*everydaySite{p.live, p.standby} {
			t := k.Topic(name)
			if !t.Exists {
				return fmt.Sprintf("%s lacks %s", k.name, name)
			}
			if want := p.retention[name]; want != "" && t.Configs["retention.ms"] != want {
				return fmt.Sprintf("on %s, %s has retention.ms=%s, and not %s", k.name, name, t.Configs["retention.ms"], want)
			}
		}
		if a, b := p.live.Partition(first(name)).Bounds().End, p.standby.Partition(first(name)).Bounds().End; a != b {
			return fmt.Sprintf("%s ends at %d on the live Kafka, and at %d on the standby", name, a, b)
		}
	}
	return ""
}

func (p *everydayPair) recordsDiffer() string {
	for _, name := range p.streams() {
		copied := map[placedRecord]bool{}
		for _, r := range read(there{p.standby.Cluster}, first(name)) {
			copied[placedRecord{offset: r.Offset, text: textOf(r)}] = true
		}
		for _, r := range read(there{p.live.Cluster}, first(name)) {
			if !copied[placedRecord{offset: r.Offset, text: textOf(r)}] && !p.keepsOwnRecords(name) {
				return fmt.Sprintf("the standby lacks %s at offset %d of %s", textOf(r), r.Offset, name)
			}
		}
		if a, b := p.live.Committed(groupOf(name)), p.standby.Committed(groupOf(name)); !maps.Equal(a, b) {
			return fmt.Sprintf("%s is at %v on the live Kafka, and at %v on the standby", groupOf(name), a, b)
		}
	}
	return ""
}

// keepsOwnRecords reports whether the status says that one Kafka has kept records of an emergency where the other one has its gap.
func (p *everydayPair) keepsOwnRecords(topic string) bool {
	return slices.ContainsFunc(p.glanceAtLink().Causes, func(c api.Cause) bool { return c.Code == "RECORDS_KEPT" && strings.Contains(c.Message, topic) })
}

func (p *everydayPair) tableDiffers() string {
	onLive, onStandby := table(read(there{p.live.Cluster}, first(p.stock))), table(read(there{p.standby.Cluster}, first(p.stock)))
	for _, key := range stockKeys {
		if onLive[key] != onStandby[key] || onLive[key] != p.values[key] && !p.doubted[key] {
			return fmt.Sprintf("%s has %v on the live Kafka, and %v on the standby. It should have %v", p.stock, onLive, onStandby, p.values)
		}
	}
	return ""
}

func (p *everydayPair) accessDiffers() string {
	for _, name := range p.topics() {
		if allows(p.standby.Cluster, []string{app, "WRITE", name}) {
			return "the standby accepts writes to " + name
		}
	}
	for _, k := range []*everydaySite{p.live, p.standby} {
		for _, user := range slices.Sorted(maps.Keys(p.readers)) {
			if !allows(k.Cluster, []string{user, "READ", p.orders}) {
				return fmt.Sprintf("on %s, %s cannot read %s", k.name, user, p.orders)
			}
		}
	}
	if !allows(p.live.Cluster, []string{app, "WRITE", "TRANSACTIONAL_ID", "pay"}) {
		return "the applications have lost their transactional ID on " + p.live.name
	}
	return ""
}

// judgeResults wants each record to be read, none to be written twice, and no marker for an expired offset.
func (p *everydayPair) judgeResults() {
	for _, name := range p.streams() {
		counts := countsOf(p.live.Cluster, name)
		for _, text := range p.written[name] {
			if !p.processed[text] || counts[text] > 1 && !p.keepsOwnRecords(name) {
				p.fail("the live Kafka has %s %d times in %s. Its group has read it: %t", text, counts[text], name, p.processed[text])
			}
		}
	}
	if bounds := p.standby.Partition(first(p.clicks)).Bounds(); bounds.End-bounds.Start > markersMax {
		p.fail("the standby has %s from offset %d to %d", p.clicks, bounds.Start, bounds.End)
	}
}
