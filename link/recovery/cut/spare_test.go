package cut

import (
	"fmt"
	"testing"

	"github.com/hawserio/hawser/kafka"
)

// script writes the facts of a source whose slowest partition was mirrored up to 100 s.
type script struct {
	Facts
	epoch int16
}

func newScript(topics ...string) *script {
	s := &script{Facts: Facts{Logs: map[kafka.TopicPartition]Log{}, SettledMs: 90_000, SkewMs: testSkew, SpareHealthy: true}}
	for _, topic := range append(topics, kafka.ConsumerOffsetsTopic) {
		s.Logs[tp(topic, 0)] = Log{}
	}
	return s
}

// commit adds a transaction with one record in each topic. Those in the topic "dead" are not mirrored.
func (s *script) commit(id string, atMs int64, input []Consumed, topics ...string) {
	s.epoch++
	done := State{ID: id, Producer: kafka.ProducerID(id[0]), Epoch: s.epoch, AtMs: atMs, OwnEpoch: true}
	prepare := done
	prepare.Prepares = true
	if input != nil {
		topics = append(topics, kafka.ConsumerOffsetsTopic)
	}
	for _, topic := range topics {
		prepare.Partitions = append(prepare.Partitions, tp(topic, 0))
		log := s.Logs[tp(topic, 0)]
		run := Run{Producer: done.Producer, Epoch: s.epoch, First: log.End, Next: log.End + 1, Marker: log.End + 1, MarkerMs: atMs, Commit: true}
		if topic == kafka.ConsumerOffsetsTopic {
			run.Consumed = input
		}
		if topic != "dead" {
			log.Runs = append(log.Runs, run)
			log.End += 2
		}
		s.Logs[tp(topic, 0)] = log
	}
	s.States = append(s.States, prepare, done)
}

// write adds plain records, and says up to when the topic was mirrored.
func (s *script) write(topic string, records kafka.Offset, aheadMs int64) {
	log := s.Logs[tp(topic, 0)]
	log.End += records
	log.AheadMs = aheadMs
	s.Logs[tp(topic, 0)] = log
}

func TestTwoTornTransactionsDoNotCostAHealthyTopic(t *testing.T) {
	t.Parallel()
	repeat := func(n int64, id string, input []Consumed, topics ...string) func(*script) {
		return func(s *script) {
			for i := range n {
				s.commit(id, 101_000+i, input, topics...)
			}
			s.write("orders", 0, 400_000)
		}
	}
	input := []Consumed{{tp("in", 0), 0}}
	for name, c := range map[string]struct {
		then   func(*script)
		spared bool
	}{
		"minutes of records":        {func(s *script) { s.write("orders", 5000, 400_000) }, true},
		"all stop together":         {func(s *script) { s.write("orders", 5000, 0) }, false},
		"a quiet topic":             {func(s *script) { s.write("orders", 3, 400_000) }, false},
		"transactions of others":    {repeat(50, "other", nil, "orders"), true},
		"whole ones of the same ID": {repeat(50, "app", nil, "orders"), true},
		"only torn ones":            {repeat(500, "app", nil, "orders", "dead"), false},
		"some work to do again":     {repeat(50, "other", input, "orders"), false},
		"much work to do again":     {repeat(500, "other", input, "orders"), true},
	} {
		s := newScript("in")
		s.commit("app", 100_000, nil, "orders", "dead")
		s.commit("app", 100_100, nil, "orders", "dead")
		s.commit("billing", 100_000, nil, "bills", "dead")
		s.write("bills", 0, 400_000)
		c.then(s)
		got := Decide(s.Facts)
		to, torn := kafka.Offset(1), "[]"
		if c.spared {
			to, torn = s.Logs[tp("orders", 0)].End, "[{app 2 [dead orders]}]"
		}
		if got.Parts[tp("orders", 0)].To != to || fmt.Sprint(got.Torn) != torn || got.Spared != int64(to-1) || got.Parts[tp("bills", 0)].To != 1 {
			t.Errorf("%s: the cut is %+v", name, got)
		}
		s.SpareHealthy = false
		if strict := Decide(s.Facts); strict.Parts[tp("orders", 0)].To != 1 || strict.Torn != nil {
			t.Errorf("%s: the strict cut is %+v", name, strict)
		}
	}
}

func TestTheLastTransactionsOfAHealthyTopicStayWhole(t *testing.T) {
	t.Parallel()
	s := newScript()
	s.commit("app", 100_000, nil, "orders", "dead")
	s.write("orders", 5000, 400_000)
	s.commit("late", 399_000, nil, "orders", "dead")
	if got := Decide(s.Facts); got.Parts[tp("orders", 0)].To != 5003 || got.Dropped != 1 || len(got.Torn) != 1 {
		t.Errorf("the cut is %+v", got)
	}
}

// The source's logs still have the transactions of topics that were deleted and created again. Their input offsets mean other records.
func TestOffsetsOfADeletedTopicRemoveNothing(t *testing.T) {
	t.Parallel()
	for _, old := range []kafka.Offset{12, 9000} { // in a dropped transaction, and beyond the end
		s := newScript()
		s.commit("app", 1000, []Consumed{{tp("in", 0), old}}, "out")
		s.Logs[tp("out", 0)] = Log{}
		s.write("in", 10, 0)
		for i := range int64(10) {
			s.commit("app", 50_000+i, []Consumed{{tp("in", 0), kafka.Offset(i + 1)}}, "out")
		}
		s.commit("feed", 100_000, nil, "in", "dead")
		if got := Decide(s.Facts); got.Parts[tp("out", 0)].To != 20 || got.Dropped != 1 || len(got.Unproven) > 0 {
			t.Errorf("with the old offset %d, the cut is %+v", old, got)
		}
	}
}
