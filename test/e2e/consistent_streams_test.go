//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// summing is the application Sums with its topics. The input is the numbers below sumsInput.
type summing struct {
	t    *testing.T
	name string
}

const sumsInput, sumsKeys = 3000, 7

func (s summing) start(bootstrap string) *watched {
	return startWatched(s.t, javaProgram(s.t, "Sums", bootstrap, s.name+"-numbers", s.name+"-sums", s.t.TempDir(), s.name))
}

func (s summing) number(n int) *kgo.Record {
	return &kgo.Record{Topic: s.name + "-numbers", Key: fmt.Append(nil, "k", n%sumsKeys), Value: fmt.Append(nil, n)}
}

// run mirrors the application's topics, and runs it on a Kafka while the first half of its input arrives. It returns when sums are mirrored.
func (s summing) run(k *Kafka) (h *Hawser, app *watched, stopInput func()) {
	t, source := s.t, Client(s.t, k.Bootstrap())
	CreateTopic(t, source, s.name+"-numbers", 3, 1, nil)
	CreateTopic(t, source, s.name+"-sums", 3, 1, nil)
	configs := consistentConfigs(s.name)
	delete(configs, "source.clock.skew.max.ms")
	maps.Copy(configs, map[string]string{"auto.create.mirror.topics.enable": "true", "auto.create.mirror.topics.interval.ms": "200",
		"auto.create.mirror.topics.filters": `{"topicFilters":[{"name":"` + s.name + `-","patternType":"PREFIXED","filterType":"INCLUDE"}]}`})
	h = StartHawser(t, eagerCleaner...)
	h.CreateLink("east", k.Bootstrap(), configs)
	app, mirror := s.start(k.Bootstrap()), Client(t, h.Kafka)
	ctx, cancel := context.WithCancel(testContext(t))
	var feeding sync.WaitGroup
	feeding.Go(func() {
		for n := 0; n < sumsInput/2 && ctx.Err() == nil; n++ {
			source.Produce(ctx, s.number(n), nil)
			backoff.Sleep(ctx, 60*time.Millisecond)
		}
	})
	stopInput = sync.OnceFunc(func() { cancel(); feeding.Wait(); source.Close() })
	t.Cleanup(stopInput)
	eventually.Within(t, 5*time.Minute, "sums are mirrored", func() (bool, string) {
		stable, err := kadm.NewClient(mirror).ListCommittedOffsets(ctx, s.name+"-sums")
		var sum int64
		stable.Each(func(o kadm.ListedOffset) { sum += o.Offset })
		return err == nil && sum > 100 && len(topicNames(t, mirror)) >= 4, app.String()
	})
	return h, app, stopInput
}

// finish writes the input that a cluster lacks, runs the application there without its local state, and expects each number to count once.
func (s summing) finish(bootstrap string) {
	t, has := s.t, map[string]bool{}
	for _, r := range readCommitted(t, bootstrap, s.name+"-numbers", 3) {
		has[string(r.Value)] = true
	}
	var rest []*kgo.Record
	for n := range sumsInput {
		if r := s.number(n); !has[string(r.Value)] {
			rest = append(rest, r)
		}
	}
	produce(t, Client(t, bootstrap), rest...)
	app := s.start(bootstrap)
	defer app.stop()
	s.expect(bootstrap, app)
}

// expect waits for the sums of the whole input, in which each number counts once.
func (s summing) expect(bootstrap string, app *watched) {
	t, sums, want := s.t, map[string]int{}, map[string]string{}
	for n := range sumsInput {
		key := "sum-" + string(s.number(n).Key)
		sums[key] += n
		want[key] = fmt.Sprint(sums[key])
	}
	consumer := Client(t, bootstrap, kgo.ConsumeTopics(s.name+"-sums"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	got, updates := map[string]string{}, 0
	ctx, cancel := context.WithTimeout(testContext(t), 4*time.Minute)
	defer cancel()
	for updates < sumsInput && ctx.Err() == nil {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got[string(r.Key)], updates = string(r.Value), updates+1 })
	}
	if updates != sumsInput || !maps.Equal(got, want) {
		t.Fatalf("%d numbers gave %d updates and the sums %v, want %v. The application: %s", sumsInput, updates, got, want, app)
	}
}

// setTransactionVersion turns KIP-890 on with level 2, and off with level 1.
func setTransactionVersion(t *testing.T, k *Kafka, level int16) {
	rq := kmsg.NewPtrUpdateFeaturesRequest()
	rq.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: "transaction.version", MaxVersionLevel: level, UpgradeType: int8(3 - level)}}
	resp, err := rq.RequestWith(testContext(t), Client(t, k.Bootstrap()))
	fatal(t, err)
	fatal(t, kerr.ErrorForCode(resp.ErrorCode))
}

// Three Kafka brokers are killed under Kafka Streams, while some mirror topics lag. After the failover, its result is exact.
func TestConsistent_StreamsSurvivesKills(t *testing.T) {
	t.Parallel()
	k, rng := NewKafka(t, KafkaOptions{Brokers: 3}), tier.Rand(t)
	for round := range tier.Rounds(t, "HAWSER_STREAMS_KILLS", 5, 20) {
		passed := t.Run(fmt.Sprint(round), func(t *testing.T) {
			for _, node := range k.nodes {
				if round > 0 {
					fatal(t, k.start(node))
				}
			}
			fatal(t, k.waitForBrokers(len(k.nodes)))
			setTransactionVersion(t, k, int16(1+round%2))
			s := summing{t, fmt.Sprint("sums", round)}
			h, app, stopInput := s.run(k)
			for _, topic := range topicNames(t, Client(t, h.Kafka)) {
				backoff.Sleep(testContext(t), time.Duration(rng.IntN(1000))*time.Millisecond)
				if rng.IntN(2) == 0 && strings.HasPrefix(topic, s.name) {
					h.says(0, "mirror pause "+topic)
				}
			}
			backoff.Sleep(testContext(t), time.Duration(rng.IntN(2000))*time.Millisecond)
			k.KillAll()
			stopInput()
			_ = app.process.end(syscall.SIGKILL, time.Minute) // it cannot close without its brokers
			h.says(0, "mirror failover --pattern .* --link east --wait")
			s.finish(h.Kafka)
		})
		if !passed {
			return
		}
	}
}

// Kafka Streams runs on a clone and on the source at the same time, and the mirror restarts.
func TestRehearsal_Streams(t *testing.T) {
	tier.Nightly(t, "it starts Kafka Streams twice")
	t.Parallel()
	s := summing{t, again("drill-sums")}
	h, app, stopInput := s.run(SharedKafka(t))
	d := h.rehearse("--consistent")
	h.Stop()
	h.Start()
	s.finish(d.kafka)
	if observed := d.finish(h).Observed; observed.Failure != "" || !slices.Contains(observed.Groups, s.name) {
		t.Errorf("the report says %+v", observed)
	}
	stopInput()
	app.stop()
	source, mirror := Client(t, SharedKafka(t).Bootstrap()), Client(t, h.Kafka)
	for p := range int32(3) {
		waitCommittedAt(t, kadm.NewClient(mirror), s.name, s.name+"-numbers", p, committedAt(t, kadm.NewClient(source), s.name, s.name+"-numbers", p).At)
	}
	for _, topic := range []string{s.name + "-numbers", s.name + "-sums"} {
		h.says(0, "mirror verify "+topic, "IDENTICAL")
	}
}
