//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/rest/api"
)

// TestObedientLives types only Next: lines after an accident, and judges the results of three applications: a log of events, a table, and an
// exactly-once copy of topic in to topic out. Every fourth life has three brokers. HAWSER_OLD_BIN runs another version.
func TestObedientLives(t *testing.T) {
	tier.Nightly(t, "starts Kafka in each life")
	t.Parallel()
	shared := &lifeServices{s3: startS3(t)}
	var g errgroup.Group
	g.SetLimit(tier.Size("HAWSER_LIVES_AT_ONCE", 2, 2))
	for seed := range tier.Seeds(t, "HAWSER_LIVES", 1, 20) {
		g.Go(func() error {
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				k := NewKafka(t, KafkaOptions{Brokers: 1, Guarded: []plainUser{{"admin", "secret"}},
					Properties: []string{"super.users=User:ANONYMOUS;User:admin", "offsets.topic.num.partitions=2"}})
				l := &obedientLife{damagedLife: damagedLife{life: newLife(t, shared, k, seed, seed%4 == 3)}, rows: map[string]string{}}
				l.repeat = fmt.Sprintf("HAWSER_TIER=nightly HAWSER_SEED=%d HAWSER_LIVES=1 go test -tags e2e ./test/e2e -run TestObedientLives", seed)
				l.open()
				obedientAccidents[seed%uint64(len(obedientAccidents))](l)
				l.obeyUntil(api.Protected)
				l.judge()
			})
			return nil
		})
	}
	fatal(t, g.Wait())
}

type obedientLife struct {
	damagedLife
	login     string
	sent      []string          // each is an event, and an input
	rows      map[string]string // as last acknowledged
	typed     int
	compacted bool // rows
}

var obedientTopics = []string{"events", "rows", "in", "out"}

// Their number has no common factor with 4, so each also meets three brokers.
var obedientAccidents = []func(*obedientLife){
	func(l *obedientLife) { l.powerCut("{events,rows,in,out,__consumer_offsets,__transaction_state}") },
	func(l *obedientLife) { l.powerCut("{events,rows}") },
	func(l *obedientLife) { // an outage
		l.h.Kill()
		l.produce(l.source.Bootstrap())
		l.killKafka()
		l.h.Start()
		l.obeyUntil(api.FailedOver)
		l.work(l.h.Kafka)
		l.reviveKafka()
	},
	func(l *obedientLife) { // a mass deletion
		_, err := kadm.NewClient(Client(l.t, l.source.Bootstrap())).DeleteTopics(l.t.Context(), obedientTopics...)
		fatal(l.t, err)
		l.awaitDamage(obedientTopics...)
	},
	func(l *obedientLife) { // a lost hawser
		l.insist("link failover dr --yes")
		l.work(l.h.Kafka)
		l.h.Kill()
		l.insist("link release dr --source-bootstrap-server %s --admin-config %s --yes", l.source.Logins(), l.login)
		l.work(l.source.Bootstrap())
		l.h.Start()
		l.until("hawser learns of the release", func() bool { return l.status().Live == api.LiveSource })
	},
}

func (l *obedientLife) open() {
	for _, b := range l.h.brokers() {
		if os.Getenv("HAWSER_OLD_BIN") != "" {
			b.wrap = []string{"sh", "-c", `exec "$HAWSER_OLD_BIN" "$@"`}
		}
	}
	l.h.Start()
	client := Client(l.t, l.source.Bootstrap())
	configs := map[string]map[string]string{"rows": {"cleanup.policy": pick(l.life, "compact", "delete")}}
	l.compacted = configs["rows"]["cleanup.policy"] == "compact"
	for _, topic := range obedientTopics {
		CreateTopic(l.t, client, topic, 1, 1, configs[topic])
	}
	l.work(l.source.Bootstrap())
	l.login = l.file("admin", loginConfigs("PLAIN", "admin", "secret"))
	l.create("link create dr --protect --source-bootstrap-server %s%s --config-file %s --admin-config %s", l.source.Logins(), quickLink, l.login, l.login)
	l.insist("link status dr")
	l.awaitMirrors()
}

func (l *obedientLife) produce(bootstrap string) {
	client := producerFor(l.t, bootstrap)
	defer client.Close()
	for range 3 + l.random.IntN(5) {
		value := fmt.Append(nil, "r", len(l.sent))
		row := &kgo.Record{Topic: "rows", Key: fmt.Append(nil, l.random.IntN(8)), Value: pick(l.life, nil, value, value)}
		produce(l.t, client, row, &kgo.Record{Topic: "events", Key: pick(l.life, nil, row.Key), Value: value}, &kgo.Record{Topic: "in", Value: value})
		l.sent = append(l.sent, string(value))
		l.rows[string(row.Key)] = string(row.Value)
	}
}

func (l *obedientLife) work(bootstrap string) {
	l.produce(bootstrap)
	copiesInput(l.t, bootstrap, l.sent[len(l.sent)-1])
	waitStable(l.t, Client(l.t, bootstrap), "out")
	l.note("the applications have got to r%d on %s", len(l.sent)-1, bootstrap)
}

func (l *obedientLife) awaitMirrors() {
	there, here := Client(l.t, l.source.Bootstrap()), Client(l.t, l.h.Kafka)
	for _, topic := range obedientTopics {
		WaitCaughtUp(l.t, there, here, topic, 1, time.Minute)
	}
	waitCommitted(l.t, here, "app", "in", int64(len(l.sent)))
}

// powerCut takes the last work out of the logs of some topics.
func (l *obedientLife) powerCut(topics string) {
	fatal(l.t, l.shell(`bash -c "stat -c 'truncate -s %s %n' data-1/`+topics+`-*/*.log" > cut`))
	l.work(l.source.Bootstrap())
	l.awaitMirrors()
	l.whileDown("sh cut")
	l.work(l.source.Bootstrap())
	l.awaitDamage("events", "rows")
	l.until("hawser has found all losses", func() bool {
		return slices.Equal(valuesOf(visible(l.t, l.h.Kafka, "in", 0)), valuesOf(visible(l.t, l.source.Bootstrap(), "in", 0)))
	})
}

func (l *obedientLife) status() (status api.LinkStatus) {
	out, _ := l.h.CLI("link", "status", "dr", "-o", "json")
	json.NewDecoder(strings.NewReader(out)).Decode(&status) // without a status, the operator looks again
	return status
}

func (l *obedientLife) awaitDamage(topics ...string) {
	l.until("the status tells of the damage", func() bool {
		out, _ := l.try("link status dr")
		return strings.HasPrefix(out, "SOURCE DAMAGED") && !slices.ContainsFunc(topics, func(topic string) bool { return !strings.Contains(out, topic) })
	})
}

func (l *obedientLife) obeyUntil(state string) {
	l.until("the Next: lines lead to "+state, func() bool {
		status := l.status()
		next, _ := strings.CutPrefix(strings.ReplaceAll(status.NextCommand, "'", ""), "hawser ")
		if status.State == state && (next == "" || state != api.Protected) {
			return true
		}
		looks := status.NextAction == api.ActionOther && !strings.Contains(next, "failback") // such as a check
		if next == "" || status.Switching || looks {
			return false
		}
		l.typed++
		if l.typed > 5 {
			l.t.Fatalf("%s is Next: line number %d", next, l.typed)
		}
		if strings.HasPrefix(next, "link") {
			next += " --yes"
		}
		l.try("%s", next)
		return false
	})
}

// held returns the values of a topic that the status names as held back.
func (l *obedientLife) held(topic string) (values []string) {
	for _, cause := range l.status().Causes {
		for word := range strings.FieldsSeq(cause.Message) {
			if cause.Code == "RECORDS_HELD_BACK" && strings.HasPrefix(word, "hawser.cut."+topic+".") {
				values = append(values, valuesOf(visible(l.t, l.h.Kafka, strings.TrimRight(word, ".,"), 0))...)
			}
		}
	}
	return values
}

func (l *obedientLife) judge() {
	kafka := l.source.Bootstrap()
	rows := map[string]string{}
	for _, r := range visible(l.t, kafka, "rows", 0) {
		rows[string(r.Key)] = string(r.Value)
	}
	for key, want := range l.rows { // only compaction says that a topic is a table
		if rows[key] != want && (l.compacted || !slices.Contains(l.held("rows"), want)) {
			l.t.Errorf("the table is %v, and not %v", rows, l.rows)
		}
	}
	l.work(kafka)
	events := append(valuesOf(visible(l.t, kafka, "events", 0)), l.held("events")...)
	for _, event := range l.sent {
		if !slices.Contains(events, event) {
			l.t.Errorf("event %s has not arrived, and is not held back", event)
		}
	}
	out, waiting := valuesOf(visible(l.t, kafka, "out", 0)), append(l.held("in"), l.held("out")...)
	want := slices.DeleteFunc(slices.Clone(l.sent), func(v string) bool { return !slices.Contains(out, v) && slices.Contains(waiting, v) })
	sameText(l.t, fmt.Sprint(slices.Sorted(slices.Values(want))), fmt.Sprint(slices.Sorted(slices.Values(out))))
	if status := l.status(); status.TopicsHere > 0 {
		l.t.Errorf("hawser accepts writes too: %+v", status)
	}
}
