//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

var (
	journeyNext = regexp.MustCompile(`(?m)^Next: hawser (.*)$`)
	// journeyAlarm matches what a healthy link with a purpose must never say.
	journeyAlarm = regexp.MustCompile(`(?i)Error: |fail(ed| it)? ?(back|over)|SPLIT|PROTECTED`)
)

// journey is a hawser whose user only reads statuses. Each look is also a scrape, which the alert rules count as 15 s.
type journey struct {
	*Hawser
	scrapes []map[string]float64
}

func (j *journey) scrape() { j.scrapes = append(j.scrapes, scrapeAll([]string{j.HTTP + "/metrics"})) }

// await returns the first status with these texts. No status before it may raise an alarm.
func (j *journey) await(link string, texts ...string) (out string) {
	j.t.Helper()
	eventually.Within(j.t, 2*time.Minute, fmt.Sprint("the status says ", texts), func() (bool, string) {
		var code int
		out, code = j.CLI("link", "status", link)
		if code != 0 || journeyAlarm.MatchString(out) {
			j.t.Fatalf("the exit code is %d:\n%s", code, out)
		}
		for _, text := range texts {
			if !strings.Contains(out, text) {
				return false, out
			}
		}
		return true, out
	})
	j.t.Logf("hawser link status %s\n%s", link, out)
	j.scrape()
	return out
}

// obey types the Next: line of the first status with a text.
func (j *journey) obey(link, text string) {
	j.t.Helper()
	j.says(0, strings.ReplaceAll(journeyNext.FindStringSubmatch(j.await(link, text, "Next: "))[1], "'", ""))
}

// isQuiet fails if a check has an error, or if an alert has fired so far, or would fire if nothing changed.
func (j *journey) isQuiet(links ...string) {
	j.t.Helper()
	for _, link := range links {
		if out := j.says(0, "link check "+link); strings.Contains(strings.ToLower(out), "failback") {
			j.t.Error("the check mentions a failback")
		}
	}
	j.scrape()
	if firing := firingAlerts(j.t, j.scrapes, scrapeInterval); firing != "" {
		j.t.Errorf("a healthy link fires %s", firing)
	}
}

// alerts waits for the error of a broken link, which must page.
func (j *journey) alerts(link string) {
	j.t.Helper()
	j.waitSays("link list", "UNAVAILABLE")
	if out := j.says(1, "link status "+link, "SOURCE DOWN"); strings.Contains(out, "link fail") {
		j.t.Error("the status advises a switch")
	}
	if firing := firingAlerts(j.t, append(j.scrapes, scrapeAll([]string{j.HTTP + "/metrics"})), scrapeInterval); !strings.Contains(firing, "critical HawserLinkNotActive") {
		j.t.Errorf("a broken link fires only %q", firing)
	}
}

func TestJourneys(t *testing.T) {
	tier.Nightly(t, "it stops two Kafkas, and the simulator has these statuses")
	t.Parallel()
	eu, us := NewKafka(t, KafkaOptions{Brokers: 1}), NewKafka(t, KafkaOptions{Brokers: 1})
	topics := []string{"prices"}
	for n := range 49 {
		topics = append(topics, fmt.Sprint("other", n))
	}
	CreateTopics(t, Client(t, eu.Bootstrap()), topics...)
	CreateTopics(t, Client(t, us.Bootstrap()), "prices")
	for _, k := range []*Kafka{eu, us} {
		produce(t, producerFor(t, k.Bootstrap()), texts("prices", "p", 0, 3)...)
	}
	reader := openShop(t) // a group that no link syncs
	reader.consumeWith(Client(t, eu.Bootstrap(), kgo.ConsumerGroup("pricing"), kgo.ConsumeTopics("prices"), kgo.DisableAutoCommit()))

	// The second hawser of the chain mirrors the first. The third aggregates.
	first, second, both := &journey{Hawser: StartHawser(t)}, &journey{Hawser: StartHawser(t)}, &journey{Hawser: StartHawser(t)}
	const sharing = " --purpose sharing --source-bootstrap-server "
	first.says(0, "link create one"+sharing+eu.Bootstrap())
	first.await("one", "hawser mirror create TOPIC --link one")
	first.says(0, "mirror create prices --link one")
	first.await("one", "SHARING", "mirrors 1 topic", "The lag is 0 records")
	second.says(0, "link create chain --auto-mirror *"+sharing+first.Kafka)
	second.await("chain", "mirrors 1 topic", "The lag is 0 records")
	for name, k := range map[string]*Kafka{"eu": eu, "us": us} {
		both.says(0, "link create "+name+" --auto-mirror prices --config cluster.link.prefix="+name+"."+sharing+k.Bootstrap())
		both.await(name, "mirrors 1 topic", "The lag is 0 records")
		sameText(t, seen(visible(t, k.Bootstrap(), "prices", 0)), seen(visible(t, both.Kafka, name+".prices", 0)))
	}
	sameText(t, seen(visible(t, eu.Bootstrap(), "prices", 0)), seen(visible(t, second.Kafka, "prices", 0)))
	first.isQuiet("one")
	second.isQuiet("chain")
	both.isQuiet("eu", "us")

	migrateInWaves(t, us, func() { both.alerts("us") })

	reader.stop["consumers"]()
	eu.Kill(t, 1)
	first.alerts("one")
	first.Kill()
	second.alerts("chain")
}

// wave is an application with a topic and a group of its name.
type wave struct {
	*shop
	name string
}

func (w wave) write(address string) {
	client := Client(w.t, address)
	w.run("producers", func(ctx context.Context) {
		for backoff.Sleep(ctx, 100*time.Millisecond) {
			value := fmt.Sprint(time.Now().UnixNano())
			if err := client.ProduceSync(w.t.Context(), &kgo.Record{Topic: w.name, Value: []byte(value)}).FirstErr(); err != nil {
				w.t.Errorf("cannot write to %s: %v", w.name, err)
				return
			}
			w.mu.Lock()
			w.written[value] = true
			w.mu.Unlock()
		}
	})
}

func (w wave) read(address string) {
	w.consumeWith(Client(w.t, address, kgo.ConsumerGroup(w.name), kgo.ConsumeTopics(w.name), kgo.DisableAutoCommit()))
	w.reads()
}

// migrateInWaves moves three applications while the others run. Before the last one, Kafka is down for a time.
func migrateInWaves(t *testing.T, k *Kafka, whileDown func()) {
	waves := []wave{{openShop(t), "a"}, {openShop(t), "b"}, {openShop(t), "c"}}
	for _, w := range waves {
		CreateTopic(t, Client(t, k.Bootstrap()), w.name, 2, 1, nil)
		w.write(k.Bootstrap())
		w.read(k.Bootstrap())
	}
	j := &journey{Hawser: StartHawser(t, "--set", "hawser.cluster.name=west")}
	j.says(0, "link create move --purpose migration --config remote.cluster.name=east --source-bootstrap-server "+k.Bootstrap())
	j.obey("move", "0 of 4 topics have moved from the source (east) to this cluster (west)")
	j.obey("move", "Can move now: prices.")
	for i, w := range waves {
		j.await("move", "the group "+w.name+", and its producers")
		w.stop["consumers"]()
		j.await("move", "Stopped groups whose offsets are copied: "+w.name, "bootstrap.servers="+j.Kafka)
		w.stop["producers"]()
		if i == len(waves)-1 {
			j.isQuiet("move")
			k.Kill(t, 1)
			j.alerts("move")
			whileDown()
			k.Start(t, 1)
			eventually.Within(t, 2*time.Minute, "the link works again", func() (bool, string) {
				out, code := j.CLI("link", "status", "move")
				return code == 0, out
			})
		}
		j.obey("move", "Can move now: "+w.name+".")
		w.write(j.Kafka)
		w.read(j.Kafka)
	}
	j.await("move", "MIGRATED. 4 of 4 topics have moved", "Next: ")
	j.isQuiet("move")
	j.obey("move", "Next: hawser link delete move")
	for _, w := range waves {
		w.stop["producers"]()
		w.settle(1)
	}
}
