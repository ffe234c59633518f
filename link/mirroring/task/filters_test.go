package task

import (
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/state/aclplan"
)

func noPrefix() string { return "" }

// A run over thousands of topics takes minutes. Turning the task off clears its filters.
func TestAutoCreateEndsWhenItIsTurnedOff(t *testing.T) {
	all, err := config.ParseTopicFilters(`{"topicFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}`)
	if err != nil {
		t.Fatal(err)
	}
	h, s := &fakeHere{}, newSource(t, strings.Split("abcdefghijklmnopqrst", "")...)
	untilTheFirst := func() config.Filters {
		h.mu.Lock()
		defer h.mu.Unlock()
		if len(h.created) > 0 {
			return config.Filters{}
		}
		return all
	}
	res := (&AutoCreate{Source: s.get, Here: h, Prefix: noPrefix, Filters: untilTheFirst}).Run(t.Context())
	if len(h.created) > createsAtOnce || res.Changed != len(h.created) || len(res.Problems) > 0 {
		t.Errorf("created %v: %+v", h.created, res)
	}
}

// ACL sync is turned off before the ACLs of the source are deleted, so that the copies stay.
func TestACLsStayWhenTheSyncIsTurnedOffDuringARun(t *testing.T) {
	h := &fakeHere{copied: []aclplan.ACL{{ResourceType: "TOPIC", PatternType: "LITERAL", Resource: "t", Operation: "READ", Permission: "DENY"}}}
	on := true
	match := func() func(aclplan.ACL) bool {
		now := on
		return func(aclplan.ACL) bool { return now }
	}
	s := newSource(t)
	s.Authorize("ANONYMOUS")
	s.after(kmsg.DescribeACLs, func() { on = false })
	(&ACLs{Source: s.get, Here: h, Match: match, TopicPrefix: noPrefix, GroupPrefix: noPrefix}).Run(t.Context())
	if len(h.acls) > 0 {
		t.Errorf("changes %v", h.acls)
	}
}

// A group is excluded before it moves to this cluster. A late response must not replace the offsets that it has here.
func TestGroupThatIsExcludedDuringARunIsNotSynced(t *testing.T) {
	h := &fakeHere{end: 90, mirrors: []Mirror{{Topic: "t", Source: "t", Partitions: 1}}}
	excluded := ""
	matches := func() func(string) bool {
		now := excluded
		return func(group string) bool { return group != now }
	}
	s := newSource(t, "t")
	s.commit("t", 5, "moved", "other")
	s.after(kmsg.OffsetFetch, sync.OnceFunc(func() { excluded = "moved" }))
	(&Offsets{Source: s.get, Here: h, Matches: matches, Prefix: noPrefix}).Run(t.Context())
	if len(h.commits) != 1 || h.commits["other"] == nil {
		t.Errorf("commits %v", h.commits)
	}
}
