//go:build e2e

package e2e

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/eventually"
)

// ledger knows each record of a life, and why it may be missing.
type ledger struct {
	entries []*entry
	read    map[string]bool // by "GROUP ID"
	// rewritten says that --live-wins has written values and tombstones to the compacted topic.
	rewritten bool
}

// entry is a record. If it is neither acknowledged nor aborted, its producer has crashed, and it may exist.
type entry struct {
	id, topic, key        string
	partition             int32
	tombstone             bool
	partner               *entry // in its transaction, until a failover that promises nothing tears that
	acknowledged, aborted bool

	unmirrored bool // it was written to Kafka after hawser was last seen caught up
	gone       bool // the operator, or retention, has deleted it
	history    bool // only Kafka has deleted it, and hawser has its own retention
	passed     bool // a command has warned that groups do not read it
	late       bool // it has reached hawser only with a failback
}

func (g *ledger) add(prefix string, onKafka bool, entries ...*entry) (records []*kgo.Record) {
	for _, e := range entries {
		e.id, e.unmirrored = fmt.Sprint("r", len(g.entries)), onKafka
		r := &kgo.Record{Topic: prefix + e.topic, Partition: e.partition, Key: []byte(e.key), Headers: []kgo.RecordHeader{{Key: e.id}}}
		if !e.tombstone {
			r.Value = []byte(e.id)
		}
		g.entries, records = append(g.entries, e), append(records, r)
	}
	return records
}

func (g *ledger) each(change func(*entry)) {
	for _, e := range g.entries {
		change(e)
	}
}

// byID returns the entry of a record. A tombstone of --live-wins has none, and counts as late.
func (g *ledger) byID(id string) *entry {
	if n, err := strconv.Atoi(strings.TrimPrefix(id, "r")); err == nil {
		return g.entries[n]
	}
	return &entry{late: true}
}

func (g *ledger) mirrored() { g.each(func(e *entry) { e.unmirrored = false }) }

// lifeRecords is what a cluster has. Only the records of the compacted topic have keys.
type lifeRecords []*kgo.Record

func recordID(r *kgo.Record) string {
	if len(r.Headers) == 0 {
		return "foreign"
	}
	return r.Headers[0].Key
}

func recordPlace(r *kgo.Record) string {
	return fmt.Sprintf("%s-%d@%d", r.Topic, r.Partition, r.Offset)
}

// places says where each record is, by ID.
func (rs lifeRecords) places() map[string][]string {
	all := map[string][]string{}
	for _, r := range rs {
		all[recordID(r)] = append(all[recordID(r)], recordPlace(r))
	}
	return all
}

// newest returns the last record of each key.
func (rs lifeRecords) newest() map[string]*kgo.Record {
	all := map[string]*kgo.Record{}
	for _, r := range rs {
		all[string(r.Key)] = r
	}
	return all
}

// content lists what compaction does not change.
func (rs lifeRecords) content(withPlaces bool) (list []string) {
	newest := rs.newest()
	for _, r := range rs {
		switch {
		case len(r.Key) > 0 && newest[string(r.Key)] != r:
		case withPlaces:
			list = append(list, recordID(r)+" at "+recordPlace(r))
		default:
			list = append(list, recordID(r))
		}
	}
	return list
}

func (l *life) report(faults []string) {
	l.t.Helper()
	if len(faults) > 0 {
		l.t.Fatalf("%d faults on %s: %s", len(faults), l.live.name, strings.Join(faults[:min(len(faults), 8)], "; "))
	}
}

func (l *life) quarantined() (all map[string][]string) {
	// A failback deletes its staging topics at any time.
	eventually.Within(l.t, lifePatience, "the quarantine topics can be read", func() (bool, error) {
		var saved lifeRecords
		admin := kadm.NewClient(l.away.client)
		topics, err := admin.ListTopicsWithInternal(l.t.Context())
		if err != nil {
			return false, err
		}
		starts, err := admin.ListStartOffsets(l.t.Context(), topics.Names()...)
		starts.Each(func(o kadm.ListedOffset) {
			if isQuarantine(o.Topic) {
				records, failed := fetchAll(l.t.Context(), l.away.client, o.Topic, o.Partition, o.Offset)
				saved, err = append(saved, records...), cmp.Or(err, failed)
			}
		})
		all = saved.places()
		return err == nil, err
	})
	return all
}

// checkRecords expects each acknowledged record once on the live side, unless it is in quarantine or has another reason to be missing.
func (l *life) checkRecords() {
	l.t.Helper()
	records, saved := l.snapshot(l.live, l.topics()...), l.quarantined()
	live, newest, replaced := records.places(), records.newest(), map[string]bool{}
	var faults []string
	for _, e := range slices.Backward(l.ledger.entries) {
		at, fault := live[e.id], ""
		switch {
		case len(at) > 1 && (e.key == "" || !l.ledger.rewritten):
			fault = "is there twice"
		case len(at) == 1 && e.aborted:
			fault = "was aborted"
		case len(at) == 1 && e.key != "" && !replaced[e.key] && !e.unmirrored && !e.gone && recordID(newest[e.key]) != e.id:
			fault = "is hidden by an older value of its key"
		case len(at) == 0 && e.acknowledged && !e.gone && !e.unmirrored && !replaced[e.key] && len(saved[e.id]) == 0:
			fault = "is lost"
		case e.partner != nil && len(at) != len(live[e.partner.id]) && l.trip.whole:
			fault = "is in a torn transaction"
		case e.partner != nil && len(at) != len(live[e.partner.id]):
			e.partner = nil
		}
		if fault != "" {
			faults = append(faults, fmt.Sprint(e.id, " of ", e.topic, " ", fault, " ", at))
		}
		if e.key != "" && (e.gone || len(at)+len(saved[e.id]) > 0) {
			replaced[e.key] = true
		}
	}
	for _, at := range live["foreign"] {
		if !l.ledger.rewritten || !strings.HasPrefix(at, l.keyed) {
			faults = append(faults, "no application has written "+at)
		}
	}
	l.report(faults)
}

// checkHistory expects hawser to keep the records that only it has.
func (l *life) checkHistory() {
	l.t.Helper()
	here, saved := l.snapshot(l.away, l.plain).places(), l.quarantined()
	var faults []string
	l.ledger.each(func(e *entry) {
		if e.history && len(here[e.id])+len(saved[e.id]) == 0 {
			faults = append(faults, e.id+", which only hawser had, is lost")
		}
	})
	l.report(faults)
}

// readAll lets the groups read to the end. They must then have read all records of the live side.
func (l *life) readAll() {
	l.t.Helper()
	records := l.snapshot(l.live, l.topics()...)
	due, live := records.content(false), records.places()
	l.read(math.MaxInt32)
	var faults []string
	l.ledger.each(func(e *entry) {
		// An interrupted failback can bring unmirrored records to hawser.
		warned := e.passed || l.live == l.away && e.unmirrored && l.trip.warnedOfPassing()
		if l.newGroups && !l.ledger.read[workers+" "+e.id] && !e.tombstone && !(warned && e.gone) && slices.Contains(due, e.id) {
			faults = append(faults, fmt.Sprint("the share group has skipped ", e.id, " ", live[e.id]))
		}
		for _, c := range l.committing() {
			if !l.ledger.read[c.name+" "+e.id] && !e.tombstone && !warned && slices.Contains(due, e.id) {
				faults = append(faults, fmt.Sprint("group ", c.name, " has skipped ", e.id, " ", live[e.id]))
			}
		}
	})
	l.report(faults)
}

// catchUp waits until the mirror topics have all that Kafka has.
func (l *life) catchUp() {
	l.t.Helper()
	l.until("all topics are ACTIVE", func() bool { return l.allAre("ACTIVE") })
	due := l.due()
	var lacks []string
	defer func() { l.note("the mirror topics lack %v", lacks[:min(len(lacks), 8)]) }()
	l.until("the mirror topics catch up", func() bool {
		lacks = l.lacking(due)
		return len(lacks) == 0
	})
	l.ledger.mirrored()
}

// due lists the records of Kafka that hawser must have at their offsets.
func (l *life) due() []string {
	return slices.DeleteFunc(l.snapshot(l.home, l.topics()...), func(r *kgo.Record) bool { // with its own retention, hawser keeps its deletions
		return l.ownLimits && r.Topic == l.plain && l.ledger.byID(recordID(r)).gone
	}).content(true)
}

// lacking returns the records, positions of groups and ACLs that hawser does not have yet.
func (l *life) lacking(due []string) (lacks []string) {
	got := l.snapshot(l.away, l.topics()...).content(true)
	lacks = slices.DeleteFunc(slices.Clone(due), func(record string) bool { return slices.Contains(got, record) })
	lacks = append(lacks, l.lackingShares()...)
	for _, c := range l.committing() {
		here := l.positions(l.away, l.group(l.away, c))
		for partition, at := range l.positions(l.home, l.group(l.home, c)) {
			if synced, has := here[partition]; !has || synced < at {
				lacks = append(lacks, fmt.Sprint("group ", c.name, " at ", partition, "@", at))
			}
		}
	}
	here, there := topicACLs(l.t, l.away.client, l.here(l.plain)), l.acls[l.plain]
	if l.relinked {
		here = slices.DeleteFunc(here, func(a string) bool { return strings.HasPrefix(a, "ALLOW User:") && !slices.Contains(there, a) })
	}
	if !slices.Equal(here, there) {
		lacks = append(lacks, fmt.Sprint("the ACLs ", there, " instead of ", here))
	}
	return lacks
}

// checkACLsStay expects that a Kafka which was lost has not changed the ACLs of hawser.
func (l *life) checkACLsStay() {
	l.t.Helper()
	if now := topicACLs(l.t, l.away.client, l.here(l.plain)); l.trip.acls != nil && !slices.Equal(now, l.trip.acls) {
		l.t.Fatalf("hawser has the ACLs %v, but had %v at the failover", now, l.trip.acls)
	}
}

// checkKafkaIsClean expects the configs and ACLs that the operator has set, and no others.
func (l *life) checkKafkaIsClean() {
	l.t.Helper()
	now := setConfigs(l.t, l.home.client, l.plain)
	if l.trip.topicLost && now["retention.ms"] != "-1" { // it has the configs of the mirror topic
		l.configs[l.plain] = maps.Clone(now)
	}
	for name, value := range l.trip.configs {
		if now[name] == value || !regexp.MustCompile(`Warning: .*`+name).MatchString(l.trip.told) {
			l.configs[l.plain][name] = value
		}
	}
	// A shorter retention may be what a recovery undoes, so the longer one wins.
	set := l.configs[l.debits]["retention.ms"]
	conflict := regexp.MustCompile(`Conflict: retention.ms is (\d{9}) on this cluster, and ` + set + ` on the source`).FindStringSubmatch(l.trip.told)
	if l.trip.recovered && conflict != nil {
		l.configs[l.debits]["retention.ms"] = max(set, conflict[1]) // configureKafka gives all values 9 digits
	}
	for _, topic := range l.topics() {
		eventually.Within(l.t, lifePatience, "Kafka has the operator's configs and ACLs", func() (bool, string) {
			acls := slices.DeleteFunc(topicACLs(l.t, l.home.client, topic), func(a string) bool { // a failback of the link carries these
				return strings.HasPrefix(a, "ALLOW User:local")
			})
			got, want := fmt.Sprint(setConfigs(l.t, l.home.client, topic), acls), fmt.Sprint(l.configs[topic], l.acls[topic])
			return got == want, fmt.Sprintf("%s has %s, want %s", topic, got, want)
		})
	}
}
