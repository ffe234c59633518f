package broker_test

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/broker/routing"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// duringMoves repeats each request on all brokers in turn, while all partitions move from broker to broker.
func (s *site) duringMoves(requests ...func(b *broker.Broker, round int)) {
	s.t.Helper()
	moves := tier.Rounds(s.t, "HAWSER_MOVES", 3, 30)
	var done atomic.Bool
	var running sync.WaitGroup
	defer running.Wait()
	defer done.Store(true)
	rounds := make([]atomic.Int64, len(requests))
	for i, request := range requests {
		running.Go(func() {
			for ; !done.Load() && !s.t.Failed(); rounds[i].Add(1) {
				round := int(rounds[i].Load())
				request(s.all.brokers[round%3], round)
			}
		})
	}
	for range moves {
		s.rotate(everyPartition)
		// A request waits only for a few seconds, so it must get through before the next move.
		for i := range rounds {
			before := rounds[i].Load()
			eventually.Within(s.t, time.Minute, "a request has ended", func() (bool, int) { return rounds[i].Load() > before || s.t.Failed(), i })
		}
	}
}

// failedPart finds the errors of single topics, groups and offsets in a successful response.
var failedPart = regexp.MustCompile(`error_code:[1-9]|missing:|source_error:|link is moving`)

// expect sends a request that must have this status and no error in its body. It returns the body as text.
//
// A request may give up after it has waited for the whole routing.MoveTime, as it does if the machine is busy. It is then sent again.
func (s *several) expect(b *broker.Broker, status int, method, path, body string) string {
	s.t.Helper()
	for deadline := time.Now().Add(time.Minute); ; {
		begun := time.Now()
		got, answer := s.call(b, method, path, body)
		text := fmt.Sprint(answer)
		switch {
		case got == status && (status >= 300 || !failedPart.MatchString(text)):
			return text
		case time.Since(begun) < routing.MoveTime || begun.After(deadline):
			s.t.Errorf("%s %s: %d %s", method, path, got, text)
			return text
		}
		tier.TooSlow(s.t, "%s %s gave up after %v: %d %s", method, path, time.Since(begun), got, text)
	}
}

// A new cluster has no offsets topic, and so no coordinators.
func TestSeveralBrokersSetTheOffsetsOfTheFirstGroup(t *testing.T) {
	t.Parallel()
	s := newSite(t, "A")
	s.create("t", 1)
	for _, b := range s.all.brokers {
		s.all.expect(b, 404, "GET", "/consumer-groups/g", "")
		s.all.expect(b, 404, "DELETE", "/consumer-groups/g", "")
		s.all.expect(b, 404, "POST", "/consumer-groups/g/offsets:delete", `{"topics":[{"topic_name":"t"}]}`)
	}
	s.all.expect(s.b, 200, "POST", "/consumer-groups/g/offsets:reset", `{"to":"EARLIEST","topics":[{"topic_name":"t"}]}`)
	s.all.same("/consumer-groups/g/lags")
}

func TestSeveralBrokersChangeGroupsDuringMoves(t *testing.T) {
	t.Parallel()
	s := newSite(t, "A")
	s.create("t", 2)
	s.must(s.put("t", 2, 3, "x"))
	const topic = `"topics":[{"topic_name":"t"}]`
	s.all.expect(s.b, 200, "POST", "/consumer-groups/stays/offsets:reset", `{"to":"EARLIEST",`+topic+`}`)
	change := func(group string) func(*broker.Broker, int) {
		at := "/consumer-groups/" + group
		return func(b *broker.Broker, _ int) {
			s.all.expect(b, 200, "POST", at+"/offsets:reset", `{"to":"LATEST",`+topic+`}`)
			s.all.expect(b, 200, "POST", at+"/offsets:reset", `{"to":"SHIFT","value":-1,`+topic+`}`)
			s.all.expect(b, 200, "POST", at+"/offsets:delete", `{"topics":[{"topic_name":"t","partitions":[1]}]}`)
			if text := s.all.expect(b, 200, "GET", at+"/lag-summary", ""); !strings.Contains(text, "total_lag:1") {
				t.Errorf("the lag of group %s is not 1: %s", group, text)
			}
			s.all.expect(b, 204, "DELETE", at, "")
			s.all.expect(b, 404, "DELETE", at, "")
		}
	}
	s.duringMoves(change("g0"), change("g1"), change("g2"), func(b *broker.Broker, _ int) {
		if text := s.all.expect(b, 200, "GET", "/consumer-groups/-/lag-summary", ""); !strings.Contains(text, "total_lag:6") {
			t.Errorf("no group has a lag of 6: %s", text)
		}
	})
}

func TestSeveralBrokersStoreRecordsOnceDuringMoves(t *testing.T) {
	t.Parallel()
	s := newSite(t, "A")
	s.create("t", 3)
	const each = 50
	produce := func(partition int) func(*broker.Broker, int) {
		body := strings.Repeat(fmt.Sprintf(`{"partition_id":%d,"value":{"type":"STRING","data":"x"}}`, partition), each)
		var next int64
		return func(b *broker.Broker, _ int) {
			begun := time.Now()
			status, results := produceByREST(t, b, "t", strings.NewReader(body))
			if status != 200 || len(results) != each {
				t.Errorf("status %d, %d results", status, len(results))
			}
			for _, r := range results {
				switch {
				case r.ErrorCode == 200 && *r.Offset == next:
					next++
				case r.ErrorCode != 200 && time.Since(begun) >= routing.MoveTime: // the next offset shows that it was not stored
					tier.TooSlow(t, "partition %d: a record has not waited for the move: %s", partition, r.Message)
				default:
					t.Errorf("partition %d: %+v; want offset %d", partition, r, next)
					return
				}
			}
		}
	}
	s.duringMoves(produce(0), produce(1), produce(2), func(b *broker.Broker, round int) {
		s.all.expect(b, 200, "GET", fmt.Sprintf("/topics/t/partitions/%d/records?limit=5", round/3%3), "")
		begun := time.Now()
		switch text := s.all.expect(b, 200, "GET", "/topics/t/partitions", ""); {
		case !strings.Contains(text, "error_message"):
		case time.Since(begun) >= routing.MoveTime:
			tier.TooSlow(t, "the list has not waited for the move: %s", text)
		default:
			t.Errorf("partitions: %s", text)
		}
	})
}

func TestSeveralBrokersManageLinksDuringMoves(t *testing.T) {
	t.Parallel()
	a, b := twoSites(t)
	for _, topic := range []string{"t", "paused", "new"} {
		a.create(topic, 2)
		a.must(a.put(topic, 2, 3, "x"))
	}
	b.mirror("t")
	b.mirror("paused")
	b.status("t", "ACTIVE")
	list := func(path string) func(*broker.Broker, int) {
		return func(on *broker.Broker, _ int) { b.all.expect(on, 200, "GET", path, "") }
	}
	b.duringMoves(list("/links"), list("/links/ab"), list("/links/-/mirrors"), list("/links/ab/mirrors/t"), func(on *broker.Broker, round int) {
		b.all.expect(on, 200, "POST", "/links/ab/mirrors:pause", `{"mirror_topic_names":["paused"]}`)
		b.all.expect(on, 200, "POST", "/links/ab/mirrors:resume", `{"mirror_topic_names":["paused"]}`)
		b.all.expect(on, 204, "PUT", "/links/ab/configs/acl.sync.ms", fmt.Sprintf(`{"value":"%d"}`, 5000+round))
	}, func(on *broker.Broker, _ int) {
		b.all.expect(on, 201, "POST", "/links/ab/mirrors", `{"source_topic_name":"new"}`)
		b.all.expect(on, 204, "DELETE", "/topics/new", "")
	}, func(on *broker.Broker, _ int) {
		b.all.expect(on, 200, "POST", "/links/ab/mirrors:failover?validate_only=true", `{"mirror_topic_names":["t"]}`)
		b.all.expect(on, 200, "POST", "/links/ab/mirrors:promote?validate_only=true", `{"mirror_topic_names":["t"]}`)
	})
}

func TestSeveralBrokersPlanARestoreDuringMoves(t *testing.T) {
	t.Parallel()
	a, b := twoSites(t)
	a.create("t", 2)
	a.must(a.put("t", 2, 3, "both"))
	b.mirror("t")
	b.ends("t", 2, 3)
	b.mustCommand("failover", "t")
	b.status("t", "STOPPED")
	a.must(a.put("t", 2, 2, "tail"))
	plan := func(on *broker.Broker, _ int) {
		text := a.all.expect(on, 200, "POST", "/links/ab/mirrors:truncate-and-restore?validate_only=true", `{"mirror_topic_names":["t"]}`)
		if !strings.Contains(text, "messages_truncated:4") {
			t.Errorf("the restore would not remove 4 records: %s", text)
		}
	}
	a.duringMoves(plan)
	b.duringMoves(func(_ *broker.Broker, round int) { plan(a.all.brokers[round%3], round) })
}
