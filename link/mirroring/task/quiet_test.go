package task

import (
	"fmt"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/mirror"
)

func TestALargeLinkReadsConfigsInTurn(t *testing.T) {
	h, s := &fakeHere{}, newSource(t)
	s.Lie(withoutDefaults)
	for n := range 600 {
		m := Mirror{ID: kafka.NewTopicID(), Topic: fmt.Sprint(n), Source: fmt.Sprint(n), SourceID: kafka.NewTopicID(), Partitions: 1}
		h.mirrors = append(h.mirrors, m)
		s.Create(m.Source, m.SourceID, 1)
	}
	var include []string
	read := map[string]int{}
	c := &Configs{Source: s.get, Here: h, Include: func() []string { return include }, InTurn: func() bool { return true },
		Seen: func(m Mirror, _ map[string]string) { read[m.Topic]++ }}
	reads := func(what string, runs, want int) (last Result) {
		t.Helper()
		clear(read)
		for range runs {
			last = c.Run(t.Context())
		}
		if len(read) != want {
			t.Errorf("%s: the configs of %d topics were read, want %d", what, len(read), want)
		}
		return last
	}
	reads("the first run", 1, 600)
	reads("the second one", 1, 50)
	reads("a minute", 12, 600)
	include = []string{"retention.ms"}
	reads("other synced configs", 1, 600)
	h.mirrors[597].Configs = map[string]string{"cleanup.policy": "compact"}
	reads("a source topic is no longer compacted", 1, 51)
	h.mirrors[597].Configs = nil
	s.Create("598", h.mirrors[598].SourceID, 2)
	s.Create("599", kafka.NewTopicID(), 1)
	if res := reads("more partitions, and another ID", 1, 51); res.Changed != 1 || len(res.Problems) != 1 {
		t.Errorf("the run finds %+v", res)
	}
	if res := c.Run(t.Context()); len(res.Problems) != 1 {
		t.Errorf("the next run finds %+v", res)
	}
}

func TestOffsetSyncRestsOnlyWhileNothingNeedsIt(t *testing.T) {
	watched := restBasis{watch: 1}
	for name, c := range map[string]struct {
		res            Result
		equal, lowered int
		then           restBasis
		after          time.Duration
		followed       error
		rests          bool
	}{
		"idle":                       {equal: 1000, then: watched, rests: true},
		"for long enough":            {equal: 1000, then: watched, after: restMost},
		"few offsets":                {equal: 10, then: watched},
		"a commit was missed":        {equal: 1000, then: watched, res: Result{Changed: 1}},
		"a commit was not synced":    {equal: 1000, then: watched, followed: kafka.NotCoordinator},
		"a group fails":              {equal: 1000, then: watched, res: Result{Problems: []mirror.Problem{{}}}},
		"records are still missing":  {equal: 1000, then: watched, lowered: 1},
		"commits are no longer read": {equal: 1000},
		"commits are read again":     {equal: 1000, then: restBasis{watch: 2}},
		"a new mirror topic":         {equal: 1000, then: restBasis{watch: 1, partitions: map[kafka.TopicID]int32{{1}: 1}}},
	} {
		var r offsetsRest
		now := time.Unix(1000, 0)
		for range 2 {
			if r.rests(watched, now) {
				t.Fatalf("%s: it rests before its second run", name)
			}
			r.note(c.res, c.equal, c.lowered, now)
		}
		r.followed(c.followed)
		if got := r.rests(c.then, now.Add(c.after)); got != c.rests {
			t.Errorf("%s: rests is %v", name, got)
		}
	}
}
