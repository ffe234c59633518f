package task

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/link/state/aclplan"
)

// bothAnswer is a number of runs in which each of two brokers gets the first request, because they take turns.
const bothAnswer = 4

// applying is a fakeHere whose mirror topics get their configs.
type applying struct{ *fakeHere }

func (h applying) SetConfigs(_ context.Context, changes []ConfigChange) error {
	for _, c := range changes {
		maps.Copy(c.Mirror.Configs, c.Set)
	}
	return nil
}

func laggingConfigs(t *testing.T, before map[string]string) (testSource, *Configs, Mirror) {
	s, m := newSource(t, "t"), Mirror{Topic: "t", Source: "t", Partitions: 1, Configs: map[string]string{}}
	for name, value := range before {
		if err := s.SetConfig("t", name, value); err != nil {
			t.Fatal(err)
		}
	}
	c := &Configs{Source: s.get, Here: applying{&fakeHere{mirrors: []Mirror{m}}}, Include: func() []string { return nil }}
	c.Run(t.Context())
	s.Broker(2).Lag()
	return s, c, m
}

func TestADisputedConfigDeletesNoRecords(t *testing.T) {
	for _, one := range []struct{ name, before, after, meanwhile string }{
		{"cleanup.policy", "delete", "compact", "delete"},
		{"cleanup.policy", "compact", "delete", "delete"}, // the mirror topic then deletes only what its source deletes
		{"retention.ms", "2000", "1000", "2000"},
		{"retention.ms", "1000", "-1", "-1"},
		{"max.message.bytes", "1000", "2000", "1000"},
	} {
		bubble.Alone(t, func(t *testing.T) {
			s, c, m := laggingConfigs(t, map[string]string{one.name: one.before})
			if err := s.SetConfig("t", one.name, one.after); err != nil {
				t.Fatal(err)
			}
			for run := range 2 * bothAnswer {
				if res := c.Run(t.Context()); len(res.Problems) > 0 || run >= bothAnswer && m.Configs[one.name] != one.meanwhile {
					t.Fatalf("%+v: run %d leaves %q: %+v", one, run, m.Configs[one.name], res)
				}
			}
			s.Broker(2).CatchUp()
			c.Run(t.Context())
			if m.Configs[one.name] != one.after {
				t.Errorf("%+v: ends with %q", one, m.Configs[one.name])
			}
		})
	}
}

func TestTheLastSyncNamesTheBrokerThatIsBehind(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s, c, m := laggingConfigs(t, nil)
		if err := s.SetConfig("t", "cleanup.policy", "compact"); err != nil {
			t.Fatal(err)
		}
		for range bothAnswer {
			found, err := c.SyncLast(t.Context(), []Mirror{m})
			if p := found["t"].Problems; err != nil || len(p) != 1 || !strings.Contains(p[0].Text, "until broker 2 has") {
				t.Fatalf("%+v, %v", found, err)
			}
		}
		s.Broker(2).Delay(time.Hour)
		found, err := c.SyncLast(t.Context(), []Mirror{m})
		if err != nil || len(found["t"].Problems) != 1 {
			t.Errorf("one missing answer ends the disagreement: %+v, %v", found, err)
		}
		time.Sleep(dissentMemory)
		begun := time.Now()
		found, err = c.SyncLast(t.Context(), []Mirror{m})
		if err != nil || len(found["t"].Problems) > 0 || m.Configs["cleanup.policy"] != "compact" || time.Since(begun) > 5*time.Second {
			t.Errorf("beside a broker that hangs: %+v, %v after %v", found, err, time.Since(begun))
		}
	})
}

func TestDisputedACLsGrantNoAccess(t *testing.T) {
	entry := func(permission, user string) aclplan.ACL {
		return aclplan.ACL{ResourceType: "TOPIC", PatternType: "LITERAL", Resource: "t", Principal: "User:" + user, Host: "*", Operation: "READ", Permission: permission}
	}
	stays, revoked, granted := entry("ALLOW", "stays"), entry("ALLOW", "revoked"), entry("ALLOW", "granted")
	lifted, denied := entry("DENY", "lifted"), entry("DENY", "denied")
	bubble.Test(t, func(t *testing.T) {
		h, s := &fakeHere{}, newSource(t)
		none := func() string { return "" }
		acls := &ACLs{Source: s.get, Here: h, Match: func() func(aclplan.ACL) bool { return func(aclplan.ACL) bool { return true } }, TopicPrefix: none, GroupPrefix: none}
		runs := func(n int, want ...aclplan.ACL) {
			t.Helper()
			for range n {
				acls.Run(t.Context())
			}
			if !maps.Equal(aclplan.ACLSet(h.copied, true), aclplan.ACLSet(want, true)) {
				t.Fatalf("has %v, want %v", h.copied, want)
			}
		}
		s.Authorize("ANONYMOUS")
		s.Grant(stays, revoked, lifted)
		runs(1, stays, revoked, lifted)
		before := s.Requests(kmsg.DescribeACLs.Int16())
		runs(10, stays, revoked, lifted)
		if n := s.Requests(kmsg.DescribeACLs.Int16()) - before; n != 10 {
			t.Errorf("10 calm runs have sent %d requests", n)
		}

		s.Broker(2).Lag()
		s.Revoke(revoked, lifted)
		s.Grant(granted, denied)
		h.acls = nil
		runs(2*bothAnswer, stays, lifted, denied)
		if want := []aclplan.ACLChange{{ACL: revoked, Remove: true}, {ACL: denied}}; len(h.acls) != 2 || !slices.Contains(h.acls, want[0]) || !slices.Contains(h.acls, want[1]) {
			t.Errorf("has changed %v", h.acls)
		}
		s.Broker(2).CatchUp()
		runs(1, stays, granted, denied)

		// A broker that has never listed an ALLOW may be behind its creation.
		s.Broker(2).Lag()
		s.Broker(2).Stop()
		s.Grant(revoked)
		acls.listers = aclplan.Listers{}
		runs(1, stays, granted, denied, revoked)
		s.Broker(2).Up()
		runs(2*bothAnswer, stays, granted, denied, revoked)
	})
}

func TestASwitchGetsARevocationFromABrokerThatCatchesUpMeanwhile(t *testing.T) {
	revoked := aclplan.ACL{ResourceType: "TOPIC", PatternType: "LITERAL", Resource: "t", Principal: "User:gone", Host: "*", Operation: "READ",
		Permission: "ALLOW"}
	for turn := range bothAnswer {
		bubble.Alone(t, func(t *testing.T) {
			h, s := &fakeHere{}, newSource(t)
			none := func() string { return "" }
			all := func() func(aclplan.ACL) bool { return func(aclplan.ACL) bool { return true } }
			acls := &ACLs{Source: s.get, Here: h, Match: all, TopicPrefix: none, GroupPrefix: none}
			s.Authorize("ANONYMOUS")
			s.Grant(revoked)
			for range 1 + turn {
				acls.Run(t.Context())
			}
			s.Broker(2).Lag()
			s.Revoke(revoked)
			acls.Match = func() func(aclplan.ACL) bool { // a run calls it after its first answer
				s.Broker(2).CatchUp()
				return all()
			}
			if _, err := (&Tasks{acls: acls}).copyAgreedACLs(t.Context()); err != nil || len(h.copied) > 0 {
				t.Errorf("turn %d: still has %v: %v", turn, h.copied, err)
			}
		})
	}
}

func TestTheLastSyncCopiesAnACLOfABrokerThatCatchesUpMeanwhile(t *testing.T) {
	granted := aclplan.ACL{ResourceType: "TOPIC", PatternType: "LITERAL", Resource: "*", Principal: "User:late", Host: "*", Operation: "WRITE", Permission: "ALLOW"}
	for turn := range bothAnswer {
		bubble.Alone(t, func(t *testing.T) {
			h, s := &fakeHere{}, newSource(t)
			none := func() string { return "" }
			all := func() func(aclplan.ACL) bool { return func(aclplan.ACL) bool { return true } }
			acls := &ACLs{Source: s.get, Here: h, Match: all, TopicPrefix: none, GroupPrefix: none}
			s.Authorize("ANONYMOUS")
			for range turn {
				acls.Run(t.Context())
			}
			s.Broker(2).Lag()
			s.Grant(granted)
			acls.Match = func() func(aclplan.ACL) bool { // a run calls it after its first answer
				s.Broker(2).CatchUp()
				return all()
			}
			acls.runLast(t.Context(), true)
			if !slices.Contains(h.copied, granted) {
				t.Errorf("turn %d: has only %v", turn, h.copied)
			}
		})
	}
}
