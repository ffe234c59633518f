package life

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/test/stubtest"
)

// A fence stops producers, but consumers can still commit on Kafka. However often hawser reads the offsets, a commit can follow the last reading,
// so a planned failover owes only one reading behind the fence (rule G2). A group repeats what it has committed after that.

// offsetRead is what Kafka had when hawser asked about a group.
type offsetRead struct {
	fenced    bool
	committed map[kafka.TopicPartition]kafka.Offset
}

// offsetReads has the last reading of each group before the switch of a topic.
type offsetReads struct {
	byGroup map[string]offsetRead
	absent  offsetRead // of the groups that the last list has lacked
}

func (s *shaker) noteOffsetRead(r stubtest.Request, _ kmsg.Response) {
	var groups []string
	lists := false
	switch rq := r.Request.(type) {
	case *kmsg.ListGroupsRequest:
		groups, lists = s.kafka.Groups(), true
	case *kmsg.OffsetFetchRequest:
		groups = []string{rq.Group} // of old versions
		for _, g := range rq.Groups {
			groups = append(groups, g.Group)
		}
	default:
		return
	}
	img := s.image()
	for _, topic := range s.kafka.Topics() {
		if opensHere(img, topic) || stored.StepOf(img, img.LinkIDs[linkName]) == pushplan.StepPromoting { // no sync follows the decision
			continue
		}
		fenced := !s.kafka.Allows(app, "WRITE", "TOPIC", topic)
		if lists || s.asked[topic].byGroup == nil {
			s.asked[topic] = offsetReads{byGroup: map[string]offsetRead{}, absent: offsetRead{fenced: lists && fenced}}
		}
		for _, group := range groups {
			s.asked[topic].byGroup[group] = offsetRead{fenced: fenced, committed: s.kafka.Committed(group)}
		}
	}
}

func (s *shaker) lastRead(group, topic string) (last offsetRead) {
	s.watch(func() {
		var known bool
		last, known = s.asked[topic].byGroup[group]
		if !known {
			last = s.asked[topic].absent
		}
	})
	return last
}

// committedTooLate returns the records that a group has passed on Kafka since hawser last asked about it. It returns none if that was before the
// fence, because hawser then had to ask again.
func (s *shaker) committedTooLate(group string, tp kafka.TopicPartition) []string {
	last := s.lastRead(group, tp.Topic)
	if !last.fenced {
		return nil
	}
	now := s.there().position(group, tp)
	return texts(slices.DeleteFunc(recordsFrom(s.there(), tp, last.committed[tp]), func(r batch.Record) bool { return r.Offset >= now }))
}

func TestAGroupMayRepeatOnlyWhatItCommitsAfterTheLastSync(t *testing.T) {
	for name, c := range map[string]struct{ group, misplaced, verdict string }{
		"it commits late":          {"g", "pass 0s", ""},
		"its first commit is late": {"h", "pass 0s", ""},
		"an earlier one is lost":   {"g", "here commit t g 0", "group g gets [c=3] of t-0 on Kafka, and [a=1 b=2 c=3] here"},
		"it skips a record":        {"g", "here commit t g 3", "group g gets [c=3] of t-0 on Kafka, and [] here"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 0, func(w *world) {
				s, tp := newShaker(w, &positionCounts{}), kafka.TopicPartition{Topic: "t"}
				w.script("kafka hide-logs", "kafka create t 1", "kafka write t a=1 b=2 c=3", "kafka consume t g 1", "protect", "pass 7s",
					"network slow Metadata 50ms", "hawser link failover prod --yes --no-wait")
				for i := 0; i < 1000 && !s.lastRead("g", "t").fenced; i++ {
					w.do("pass 10ms")
				}
				w.script("pass 10ms", "kafka consume t "+c.group+" 1", "until link:HERE", c.misplaced)
				w.shows("here offset t h", "none")
				if c.verdict == "" {
					w.shows("here offset t g", "1")
				}
				var verdicts strings.Builder
				w.watch(func() { w.verdicts = &verdicts })
				s.judge(tp)
				if got := verdicts.String(); !strings.Contains(got, c.verdict) || c.verdict == "" && got != "" {
					w.t.Errorf("the judges say %q, and not %q", got, c.verdict)
				}
			})
		})
	}
}
