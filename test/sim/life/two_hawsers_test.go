package life

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/cli"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/rest/api"
)

// site is one of two hawser clusters with a bidirectional link. The world's own hawser and Kafka stay idle.
type site struct {
	*machine
	name, address string
	other         *site
}

// roles is what the test knows of a topic. If both sites accept writes, live has taken it over last, or is nil if both were forced open.
type roles struct {
	live      *site
	contested bool
}

type twoSites struct {
	*world
	east, west *site
	roles      map[string]*roles
}

// idleTopic never gets a record, so no leader epoch shows who has mirrored whom.
const idleTopic = "idle"

func newTwoSites(w *world) *twoSites {
	p := &twoSites{world: w, east: &site{name: "east"}, west: &site{name: "west"}}
	p.east.other, p.west.other = p.west, p.east
	p.roles = map[string]*roles{"orders": {live: p.east}, idleTopic: {live: p.east}}
	for _, s := range []*site{p.east, p.west} {
		s.machine = newMachine(w)
		s.settings = map[string]string{"listeners": "PLAINTEXT://127.0.0.1:0", "hawser.cluster.name": s.name, "offsets.topic.num.partitions": "1",
			"hawser.sync.delay.ms": "0"}
		s.start()
		s.address = s.broker.KafkaAddress()
		s.settings["listeners"] = "PLAINTEXT://" + s.address // for a restart
	}
	return p
}

func (p *twoSites) link() {
	for _, s := range []*site{p.east, p.west} {
		s.do("link create prod --remote-bootstrap-server %s --config remote.cluster.name=%s,failover.offset.gap=100", s.other.address, s.other.name)
	}
	for _, topic := range p.names(nil) {
		p.east.do("topic create %s --partitions 1", topic)
		p.west.do("mirror create %s --link prod --wait", topic)
	}
}

func (s *site) try(format string, args ...any) (string, bool) {
	line := fmt.Sprintf(format, args...)
	ctx, cancel := context.WithTimeout(s.w.t.Context(), commandMax)
	defer cancel()
	var out strings.Builder
	code := cli.Main(ctx, append(strings.Fields(line), "--url", "http://"+s.broker.HTTPAddress()), &out, &out, cli.Hooks{In: strings.NewReader(""), HTTP: s.http})
	s.w.note("%s: %s\n%.1500s", s.name, line, out.String())
	return out.String(), code == 0
}

func (s *site) do(format string, args ...any) string {
	s.w.t.Helper()
	shown, ok := s.try(format, args...)
	if !ok {
		s.w.t.Fatalf("%s has failed on %s:\n%s", fmt.Sprintf(format, args...), s.name, shown)
	}
	return shown
}

func (s *site) ask(rq kmsg.Request) kmsg.Response {
	conn, err := s.w.network.Dial(s.w.t.Context(), "tcp", s.address)
	s.w.must(err)
	defer conn.Close()
	resp, err := exchange(conn, rq)
	s.w.must(err)
	return resp
}

func (s *site) put(topic string) error {
	b, err := batch.Build(batch.Spec{ProducerID: kafka.NoProducerID, ProducerEpoch: -1, BaseSequence: -1}, []batch.Record{{Value: []byte(s.name)}})
	s.w.must(err)
	return refusal(s.ask(&kmsg.ProduceRequest{Version: 8, Acks: -1, TimeoutMillis: 30_000, Topics: []kmsg.ProduceRequestTopic{{Topic: topic,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b}}}}}).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
}

func (s *site) end(topic string) int64 { return s.offset(topic, -1) }

func (s *site) offset(topic string, timestamp int64) int64 {
	return s.ask(&kmsg.ListOffsetsRequest{Version: 2, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{{Topic: topic,
		Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: timestamp}}}}}).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].Offset
}

func (s *site) status() (status api.LinkStatus) {
	shown, _ := s.try("link status prod -o json")
	s.w.must(json.NewDecoder(strings.NewReader(shown)).Decode(&status))
	return status
}

// names lists the topics that pass a test, or all.
func (p *twoSites) names(test func(*roles) bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(p.roles)), func(name string) bool { return test != nil && !test(p.roles[name]) })
}

// takeOver has the mirror of a topic take it over, or those of all topics.
func (p *twoSites) takeOver(topic string) {
	r := p.roles[topic]
	old, next := r.live, r.live.other
	whole := len(p.names(func(other *roles) bool { return *other == *r })) == len(p.roles) && p.chance(2)
	after := roles{live: next}
	switch way := pick(p.world, "reversal", "reversal", "failover", "disaster", "disaster", "force"); {
	case way == "reversal" && whole:
		next.do("link failover prod --yes")
	case way == "reversal":
		next.do("mirror reverse-and-start %s --link prod --wait", topic)
	case way == "force" && topic != idleTopic: // the reversal waits for a record
		whole, after = false, roles{contested: true}
		next.do("link update prod --config cluster.link.paused=true")
		time.Sleep(time.Second)
		p.must(old.put(topic))
		next.do("mirror reverse-and-start %s --link prod", topic)
		time.Sleep(3 * time.Second)
		next.do("mirror failover %s --link prod --wait", topic)
		old.do("mirror failover %s --link prod --wait", topic)
		next.do("link update prod --config cluster.link.paused=false")
	default:
		after.contested = true
		if way == "disaster" {
			old.crash()
			old.stop()
			defer old.start()
		}
		if whole {
			next.do("link failover prod --yes --accept-loss")
		} else {
			next.do("mirror failover %s --link prod --wait", topic)
		}
	}
	for name, other := range p.roles {
		if whole || name == topic {
			*other = after
		}
	}
}

var confirmation = regexp.MustCompile(`--confirm-truncated=\d+`)

// mistake gives the commands of the old source to a site that is not. It returns the option that makes it restore the topic anyway, if any does.
func (p *twoSites) mistake(s *site, topic string) string {
	if topic != idleTopic {
		p.must(s.put(topic))
	}
	before := s.end(topic)
	shown, ok := s.try("mirror truncate-and-restore %s --link prod --wait", topic)
	option := confirmation.FindString(shown)
	if ok || option == "" && !strings.Contains(shown, "was never a mirror topic") {
		p.t.Fatalf("%s has not refused to restore %s:\n%s", s.name, topic, shown)
	}
	if _, ok := s.try("mirror truncate-and-restore %s --link prod %s1", topic, cmp.Or(option, "--confirm-truncated=")); ok {
		p.t.Fatal("another number confirms the restore")
	}
	if len(p.names(func(r *roles) bool { return r.live == s.other })) == 0 { // otherwise, a failback there is no mistake
		s.try("link failback prod --yes --timeout 20s")
	}
	time.Sleep(2 * time.Second)
	if s.end(topic) != before {
		p.t.Fatalf("%s ends at %d on %s, and has ended at %d", topic, s.end(topic), s.name, before)
	}
	return option
}

// reunite leaves a topic writable on one site.
func (p *twoSites) reunite(topic string) {
	r := p.roles[topic]
	wrong := r.live
	if wrong == nil {
		wrong = pick(p.world, p.east, p.west)
	}
	confirmed := p.mistake(wrong, topic)
	whole := len(p.names(func(other *roles) bool { return *other == *r })) == len(p.roles)
	switch {
	case r.live == nil && confirmed == "":
		wrong = wrong.other
		confirmed = p.mistake(wrong, topic)
		fallthrough
	case r.live == nil || confirmed != "" && p.chance(4):
		wrong.do("mirror truncate-and-restore %s --link prod --wait %s", topic, confirmed)
		*r = roles{live: wrong.other}
	case whole && p.chance(2):
		if next := wrong.other.status().NextCommand; next != "hawser link failback prod --dry-run" {
			p.t.Fatalf("the next command of the old source is %q", next)
		}
		wrong.other.do("link failback prod --yes")
		for _, other := range p.roles {
			*other = roles{live: wrong.other}
		}
	default:
		wrong.other.do("mirror truncate-and-restore %s --link prod --wait", topic)
		r.contested = false
	}
}

// compare checks what both sites say, and that the live one accepts writes.
func (p *twoSites) compare() {
	time.Sleep(20 * time.Second) // a link notices that the other cluster is back
	for _, s := range []*site{p.east, p.west} {
		on := func(live *site) []string { return p.names(func(r *roles) bool { return r.live == live }) }
		want := api.LiveTopics{Here: on(s), There: on(s.other), Both: on(nil)}
		status := s.status()
		if fmt.Sprint(status.LiveTopics) != fmt.Sprint(&want) {
			p.t.Fatalf("%s says %+v, want %+v", s.name, status.LiveTopics, want)
		}
		for topic, r := range p.roles {
			code := map[*site]string{s: "OLD_SOURCE_OPEN", s.other: "TAKEN_OVER", nil: "BOTH_FORCED_OPEN"}[r.live]
			says := slices.ContainsFunc(status.Causes, func(c api.Cause) bool { return c.Code == code && strings.Contains(c.Message, topic) })
			if says != r.contested {
				p.t.Fatalf("%s of %s on %s is %v: %+v", code, topic, s.name, says, status.Causes)
			}
			if topic != idleTopic && (r.live == s || r.contested) && p.chance(2) {
				p.must(s.put(topic))
			}
		}
	}
	time.Sleep(time.Second)
}

// TestTwoHawsersNameTheSameLiveCluster checks rule T11.
func TestTwoHawsersNameTheSameLiveCluster(t *testing.T) {
	t.Parallel()
	tier.Search(t, tier.Seeds(t, "HAWSER_SIM_PAIRS", 4, 300), func(t *testing.T, seed uint64) {
		t.Logf("HAWSER_SEED=%d HAWSER_SIM_PAIRS=1 go test ./test/sim/life -run TestTwoHawsers", seed)
		simulate(t, seed, func(w *world) {
			p := newTwoSites(w)
			defer p.east.stop()
			defer p.west.stop()
			p.link()
			for range 14 {
				if topic := pick(w, p.names(nil)...); p.roles[topic].contested {
					p.reunite(topic)
				} else {
					p.takeOver(topic)
				}
				p.compare()
			}
		})
	})
}

// The other cluster never had this offset, so its absence there is no deletion (rule G8).
func TestAPromotionKeepsAnOffsetFromBeforeARestore(t *testing.T) {
	t.Parallel()
	simulate(t, 0, func(w *world) {
		p := newTwoSites(w)
		defer p.east.stop()
		defer p.west.stop()
		p.link()
		w.must(p.east.put("orders"))
		time.Sleep(2 * time.Second)
		p.east.do("group reset-offsets billing --topic orders --to-latest")
		p.west.do("mirror failover orders --wait")
		p.east.do("mirror truncate-and-restore orders --link prod --wait")
		p.east.do("link update prod --sync-groups billing")
		time.Sleep(10 * time.Second)
		p.east.do("mirror promote orders --wait")
		if shown := p.east.do("group describe billing"); !strings.Contains(shown, "orders") {
			t.Errorf("the group has lost its offset:\n%s", shown)
		}
	})
}
