package life

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
	rest "github.com/hawserio/hawser/rest/client"
	"github.com/hawserio/hawser/test/stubtest"
)

// asideVerbs show what a protecting link keeps.
func asideVerbs(w *world) {
	w.verbs["finds"] = func(want []string) (string, error) {
		if got := w.findings(); !slices.Equal(got, want) {
			return "", fmt.Errorf("the link finds %s", got)
		}
		return "", nil
	}
	w.verbs["metric"] = func(args []string) (string, error) { return w.metric(args[0]), nil }
	w.verbs["readers"] = func(args []string) (string, error) { return fmt.Sprint(w.readersOfCopy(args[0])), nil }
	w.act("kafka restore", func(args []string) {
		tp := w.partition(args[0])
		w.damage(tp.Topic, false)
		w.kafka.Partition(tp).Cut(kafka.Offset(w.number(args, 1)))
	})
}

// findings returns the codes of damage in the status. Errors have an exclamation mark.
func (w *world) findings() (codes []string) {
	for _, c := range w.status().Causes {
		if slices.Contains(loss.Kinds(), loss.Kind(c.Code)) {
			codes = append(codes, c.Code+map[string]string{api.SeverityError: "!"}[c.Severity])
		}
	}
	return codes
}

func (w *world) metric(name string) (samples string) {
	rq, err := http.NewRequest(http.MethodGet, "http://"+w.hawser.broker.HTTPAddress()+"/metrics", nil)
	w.must(err)
	rq.SetBasicAuth(stubtest.Admin, password)
	resp, err := w.hawser.RoundTrip(rq)
	w.must(err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	w.must(err)
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, name) {
			samples += line
		}
	}
	return samples
}

func (w *world) restClient() *rest.Client {
	c, err := rest.New("http://"+w.hawser.broker.HTTPAddress(), rest.Options{HTTP: &http.Client{Transport: w.hawser.process}, User: stubtest.Admin, Password: password})
	w.must(err)
	return c
}

func (w *world) setAside() []stored.Aside {
	return stored.SetAside(w.image(), w.image().LinkIDs[linkName])
}

// readersOfCopy returns the applications that get records from the quarantine topic of a topic.
func (w *world) readersOfCopy(topic string) (users []string) {
	for _, a := range w.setAside() {
		for _, user := range []string{app, "other"} {
			got := ask[*kmsg.FetchResponse](here{w}, user, &kmsg.FetchRequest{Version: 6, ReplicaID: -1, MaxBytes: 1 << 20,
				Topics: []kmsg.FetchRequestTopic{{Topic: a.Topic.Name, Partitions: []kmsg.FetchRequestTopicPartition{{PartitionMaxBytes: 1 << 20}}}}})
			if a.Name == topic && len(got.Topics[0].Partitions[0].RecordBatches) > 0 {
				users = append(users, user)
			}
		}
	}
	return users
}

func (w *world) protectThree() {
	for _, topic := range []string{"a", "b", "c"} {
		w.script("kafka create "+topic+" 1", "kafka write "+topic+" #=v #=v #=v", "kafka commit "+topic+" g 2")
	}
	w.script("protect --config failover.offset.gap=20", "pass 6s")
}

// crashEverywhere runs a story once for each write that hawser makes between its calls of begin and end.
func crashEverywhere(t *testing.T, story func(w *world, begin, end func())) {
	stride := tier.Size("HAWSER_CRASH_STRIDE", 7, 1)
	for writes, crashed := 1, true; crashed && !t.Failed(); writes += stride {
		crashed = false
		t.Run(fmt.Sprint(writes), func(t *testing.T) {
			simulate(t, uint64(writes), func(w *world) {
				w.protectThree()
				story(w, func() { w.do("crash in %d", writes) }, func() { crashed = w.hawser.planCrash(0) == 0 })
			})
		})
	}
}

func TestALostTailSurvivesACrash(t *testing.T) {
	t.Parallel()
	crashEverywhere(t, func(w *world, begin, end func()) {
		begin()
		w.script("kafka lose a 1", "kafka write a x=1", "pass 3s")
		end()
		w.script("pass 5s", "finds SOURCE_LOST_RECORDS!", "judge copies")
		w.shows("here read a", "[1=v x=1]")
		w.shows("hawser link status prod", "lost 2 records")
	})
}

func TestAMassDeletionReturnsDespiteACrash(t *testing.T) {
	t.Parallel()
	crashEverywhere(t, func(w *world, begin, end func()) {
		begin()
		w.script("kafka delete a", "kafka delete b", "kafka create b 1", "pass 15s", "try hawser link failover prod --yes --accept-loss --no-wait", "pass 1s")
		end()
		w.script("hawser link failover prod --yes --accept-loss", "finds", "here write a x=1", "here write b x=2")
		w.shows("here read b", "[4=v 5=v 6=v x=2]")
		w.shows("here offset a g", "2")
		w.shows("here offset b g", "2")
	})
}

func TestTopicsThatKafkaFindsAgainContinue(t *testing.T) {
	t.Parallel()
	simulate(t, 0, func(w *world) {
		w.protectThree()
		before := w.image().TopicIDs["a"]
		w.kafka.Lie(func(resp kmsg.Response) {
			if all, is := resp.(*kmsg.MetadataResponse); is {
				for i, topic := range all.Topics {
					all.Topics[i] = kmsg.MetadataResponseTopic{Topic: topic.Topic, ErrorCode: int16(kafka.UnknownTopicOrPartition)}
				}
			}
		})
		w.script("pass 15s", "finds SOURCE_MASS_DELETION! SOURCE_TOPIC_DELETED!")
		w.kafka.Lie(nil)
		w.script("pass 30s", "kafka write a x=1", "pass 5s", "finds", "judge")
		if w.image().TopicIDs["a"] != before {
			t.Error("the topic has not returned")
		}
	})
}

func TestWhatFeatureLevel4HasKeptWaitsForACommand(t *testing.T) {
	t.Parallel()
	simulate(t, 0, func(w *world) {
		w.protectThree()
		link := *w.image().LinkByName(linkName)
		link.SetsAside = false
		w.do("kafka delete a")
		w.put(meta.PutLink(&link))
		w.script("pass 15s", "skip 1h", "kafka delete b", "pass 15s")
		w.shows("hawser link status prod", "PROTECTED. The", "Those of a stay until you decide")
		w.script("skip 1000h", "pass 15s")
		w.shows("here aside", "[1=v 2=v 3=v]")
		w.do("hawser link follow prod --all --yes")
		w.shows("here aside", "[]")
	})
}

func TestFollowDeletesOnlyWhatItsPlanHas(t *testing.T) {
	t.Parallel()
	simulate(t, 0, func(w *world) {
		w.protectThree()
		c := w.restClient()
		w.script("kafka trim a 1", "pass 5s")
		p, err := c.FollowSource(w.t.Context(), linkName, api.FollowRequest{}, rest.ValidateOnly)
		w.must(err)
		w.do("kafka delete b")
		if _, err := c.FollowSource(w.t.Context(), linkName, api.FollowRequest{PlanID: p.ID}, rest.Do); err == nil {
			t.Error("an outdated plan deletes")
		}
		w.do("judge copies")
	})
}
