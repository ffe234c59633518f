//go:build e2e

package e2e

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// moveSetup is what a Kafka has beside records.
type moveSetup struct {
	configs map[string]map[string]string // that apply, by topic
	acls    []string
	quotas  string
}

func (k moveKafka) setup(t *testing.T) moveSetup {
	t.Helper()
	ctx, s := testContext(t), moveSetup{configs: map[string]map[string]string{}}
	topics, err := k.admin.ListTopics(ctx)
	fatal(t, err)
	described, err := k.admin.DescribeTopicConfigs(ctx, topics.Names()...)
	fatal(t, err)
	for _, topic := range described {
		fatal(t, topic.Err)
		s.configs[topic.Name] = map[string]string{"partitions": fmt.Sprint(len(topics[topic.Name].Partitions))}
		for _, c := range topic.Configs {
			s.configs[topic.Name][c.Key] = c.MaybeValue()
		}
	}
	acls, err := k.admin.DescribeACLs(ctx, kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Operations().Allow().AllowHosts().Deny().DenyHosts())
	fatal(t, err)
	for _, found := range acls {
		fatal(t, found.Err)
		for _, a := range found.Described {
			s.acls = append(s.acls, fmt.Sprint(a.Principal, " ", a.Permission, a.Operation, a.Type, a.Pattern, " ", a.Name, " ", a.Host))
		}
	}
	slices.Sort(s.acls)
	quotas, err := k.admin.DescribeClientQuotas(ctx, false, nil)
	fatal(t, err)
	for _, q := range quotas {
		s.quotas += fmt.Sprintln(q.Entity, q.Values)
	}
	return s
}

func missingIn(list, wanted []string) []string {
	return slices.DeleteFunc(slices.Clone(wanted), func(one string) bool { return slices.Contains(list, one) })
}

// judgeSetup expects that the target has what it had before the move, what the source had, and nothing else.
func (m *realMove) judgeSetup(source, before moveSetup) {
	t, after := m.t, m.new.setup(m.t)
	// Hawser's users of the source have the only ACLs that reach beyond the link's topics, which the tenant must be spared.
	ofHawser := regexp.MustCompile(`^User:(reader ALLOW |returner ALLOW (DESCRIBE |\w+ CLUSTER ))`).MatchString
	reachesTenant := regexp.MustCompile(` CLUSTER | TOPIC LITERAL \* |tenant`).MatchString
	for _, acl := range after.acls {
		if ofHawser(acl) && reachesTenant(acl) {
			t.Errorf("the target has got the ACL %s", acl)
		}
	}
	want := slices.DeleteFunc(slices.Concat(before.acls, source.acls), ofHawser)
	after.acls = slices.DeleteFunc(after.acls, ofHawser)
	if lost, gained := missingIn(after.acls, want), missingIn(want, after.acls); len(lost)+len(gained) > 0 {
		t.Errorf("the target lacks the ACLs %q, and has %q of neither Kafka", lost, gained)
	}
	if after.quotas != source.quotas {
		t.Errorf("the target has the quotas %q, want %q", after.quotas, source.quotas)
	}
	topics := maps.Clone(before.configs)
	maps.Copy(topics, source.configs)
	if got, want := slices.Sorted(maps.Keys(after.configs)), slices.Sorted(maps.Keys(topics)); !slices.Equal(got, want) {
		t.Errorf("the target has the topics %v, want %v", got, want)
	}
	for topic, configs := range topics {
		for name, value := range configs {
			if got, exists := after.configs[topic][name]; exists && got != value { // Kafka 4 has removed some
				t.Errorf("%s has %s=%s, want %s", topic, name, got, value)
			}
		}
	}
	m.note("the target has the configs of %d topics, its own %d ACLs, and %d more", len(source.configs), len(before.acls), len(after.acls)-len(before.acls))
}

func (m *realMove) onTarget(topic string) []*kgo.Record { return m.new.records(m.t, topic) }

func (k moveKafka) records(t *testing.T, topic string) (records []*kgo.Record) {
	for p := range int32(movePartitions) {
		records = append(records, visible(t, k.Bootstrap(), topic, p)...)
	}
	return records
}

// recordLines describes records by partition, in their order.
func recordLines(records []*kgo.Record, offsets bool) (lines []string) {
	byPartition := func(a, b *kgo.Record) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	}
	for _, r := range slices.SortedStableFunc(slices.Values(records), byPartition) {
		line := fmt.Sprintf("%s-%d %q=%q %q", r.Topic, r.Partition, r.Key, r.Value, r.Headers)
		if offsets {
			line += fmt.Sprint(" at offset ", r.Offset)
		}
		lines = append(lines, line)
	}
	return lines
}

func (m *realMove) same(what string, got, want []string) {
	m.t.Helper()
	if len(want) == 0 || !slices.Equal(got, want) {
		m.t.Errorf("%s: %d instead of %d. Missing: %.2000s. Unexpected: %.2000s", what, len(got), len(want), fmt.Sprint(missingIn(got, want)),
			fmt.Sprint(missingIn(want, got)))
	}
}

// judgeRecords expects each acknowledged record once, at the offset that its producer was told.
func (m *realMove) judgeRecords(source moveSetup) {
	total := 0
	for topic, written := range m.written {
		got, keepsOffsets := m.onTarget(topic), topic != moveClicks
		have, want := recordLines(got, keepsOffsets), recordLines(written, keepsOffsets)
		if strings.Contains(source.configs[topic]["cleanup.policy"], "compact") {
			want = missingIn(missingIn(have, want), want)
			if !maps.Equal(lastValues(got), lastValues(written)) {
				m.t.Errorf("the table %s is %v, want %v", topic, lastValues(got), lastValues(written))
			}
		}
		m.same("the records of "+topic, have, want)
		total += len(written)
	}
	m.note("the target has the %d records that producers have written", total)
}

// awaitResults waits until the readers have got to the end of their input.
func (m *realMove) awaitResults() {
	m.until("the applications have finished", func() error {
		numbers := len(m.get(m.written, moveNumbers))
		want := map[string]int{"billing": len(m.get(m.written, moveOrders)), "dashboard": len(m.get(m.written, moveClicks))}
		want["archive"] = 2*want["billing"] + numbers + len(m.get(m.written, movePayments))
		for name, n := range want {
			if got := len(m.get(m.read, name)); got < n {
				return fmt.Errorf("%s has read %d of %d records. Streams: %s", name, got, n, m.sums.lastLines())
			}
		}
		return nil
	})
}

// judgeResults expects each result once.
func (m *realMove) judgeResults() {
	sorted := func(list []string) []string { return slices.Sorted(slices.Values(list)) }
	invoices, totals := m.onTarget(moveInvoices), m.onTarget(moveTotals)
	m.same("the invoices", sorted(valuesOf(invoices)), sorted(valuesOf(m.written[moveOrders])))
	m.same("the clicks on the dashboard", recordLines(m.read["dashboard"], false), recordLines(m.written[moveClicks], false))

	var got, want []string
	sums := map[string]int{}
	for _, r := range m.written[moveNumbers] {
		n, err := strconv.Atoi(string(r.Value))
		fatal(m.t, err)
		sums[string(r.Key)] += n
		want = append(want, fmt.Sprintf("sum-%s=%d", r.Key, sums[string(r.Key)]))
	}
	for _, r := range totals {
		got = append(got, fmt.Sprintf("%s=%s", r.Key, r.Value))
	}
	m.same("the totals of Streams", sorted(got), sorted(want))

	var archived []*kgo.Record
	for _, topic := range moveArchived {
		archived = append(archived, m.onTarget(topic)...)
	}
	m.same("the archive", recordLines(m.read["archive"], true), recordLines(archived, true))
	m.note("once each: %d invoices, %d totals, %d clicks, %d archived records", len(invoices), len(totals), len(m.read["dashboard"]), len(archived))
}
