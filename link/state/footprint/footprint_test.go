package footprint

import (
	"fmt"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

func deny(principal, topic string) aclplan.ACL {
	a := aclplan.DenyAll(topic)
	a.Principal = principal
	return a
}

func short(c Change) (text string) {
	for sign, list := range [][]aclplan.ACL{c.Create, c.Delete} {
		for _, a := range list {
			text += fmt.Sprintf("%c%s/%s ", "+-"[sign], a.Principal, a.Resource)
		}
	}
	return text
}

func TestNext(t *testing.T) {
	all, app, wide, other := deny("*", "t"), deny("app", "t"), deny("app", "*"), deny("*", "u")
	fence, lock, patterns, away := Owner{OfFence, "t"}, Owner{OfLock, "t"}, Owner{Kind: OfPatterns}, Owner{OfLock, "away"}
	for name, c := range map[string]struct {
		wish []Entry
		seen []aclplan.ACL
		bare bool
		want string
	}{
		"a lock comes before its fence opens":      {[]Entry{{all, fence, Lift}, {app, lock, Set}}, []aclplan.ACL{all}, false, "|+app/t |-*/t "},
		"a fence closes before its lock goes":      {[]Entry{{all, fence, Set}, {app, lock, Drop}}, nil, false, "|+*/t |-app/t "},
		"a lock comes before its pattern goes":     {[]Entry{{wide, patterns, Drop}, {app, lock, Set}}, []aclplan.ACL{wide}, false, "|+app/t |-app/* "},
		"another topic does not wait":              {[]Entry{{other, Owner{OfFence, "u"}, Drop}, {all, fence, Set}}, nil, false, "-*/u |+*/t |"},
		"an ACL stays while any owner wants it":    {[]Entry{{app, lock, Drop}, {app, away, Set}}, []aclplan.ACL{app}, false, "||"},
		"an owner waits for its turn":              {[]Entry{{app, away, Set}, {all, away, Drop}}, []aclplan.ACL{all}, false, "||"},
		"the ACLs of the user are left alone":      {[]Entry{{all, fence, Drop}}, []aclplan.ACL{all, app}, false, "-*/t ||"},
		"a refused try does not keep a fence shut": {[]Entry{{all, fence, Lift}, {app, fence, Try}}, []aclplan.ACL{all}, true, "-*/t ||"},
	} {
		free, add, replaced := Next(c.wish, func(o Owner) bool { return o != away }, aclplan.ACLSet(c.seen, true), c.bare)
		if got := short(free) + "|" + short(add) + "|" + short(replaced); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestADoubtEndsWithItsCopiesOrItsTime(t *testing.T) {
	var d Doubts
	l, now, a, b := Link{Image: &meta.Image{}}, time.Unix(1, 0), deny("*", "t"), deny("*", "u")
	d.Sent(Change{Create: []aclplan.ACL{a, b}}, 2, now)
	if len(d.ACLs(l)) > 0 {
		t.Error("an ACL is late although hawser has never removed it")
	}
	d.Shown(map[aclplan.ACL]bool{a: false})
	for _, want := range []bool{true, false} {
		d.Removed([]aclplan.ACL{a})
		if d.ACLs(l)[a] != want {
			t.Errorf("doubted: %v", !want)
		}
	}
	if !d.Expire(now.Add(DoubtMax)) || d.Recent("u") || d.Expire(now.Add(DoubtMax+time.Second)) {
		t.Errorf("left: %+v", d)
	}
}

func TestOnlyALateConfigIsReverted(t *testing.T) {
	const name = "retention.ms"
	id := kafka.TopicID{1}
	for story, c := range map[string]struct {
		restored *string // nil after a release
		looks    []string
		want     string
	}{
		"late":                          {new("7"), []string{"-1"}, "7"},
		"after a change by the user":    {new("7"), []string{"8", "-1"}, "8"},
		"another value":                 {new("7"), []string{"8"}, ""},
		"the push has left it":          {new("-1"), []string{"-1"}, ""},
		"there since a release":         {nil, []string{"-1", "-1"}, ""},
		"after a look since a release":  {nil, []string{"7", "-1"}, "7"},
		"once more than it was sent":    {new("7"), []string{"-1", "7", "-1"}, "7"},
		"the topic was created again":   {new("7"), []string{"new"}, ""},
		"the user's value is unchanged": {new("7"), []string{"7", "7"}, ""},
	} {
		var d Doubts
		d.SentConfigs(Configs{Topic: "t", ID: id, Temporary: map[string][]string{name: {"-1"}}}, map[string]*string{name: new("-1")}, 1, time.Unix(1, 0))
		if c.restored != nil {
			d.Restored("t", map[string]*string{name: c.restored})
		}
		got := ""
		for _, value := range c.looks {
			seen := pushplan.Target{ID: id, Configs: map[string]string{name: value}, Set: map[string]string{name: value}}
			if value == "new" {
				seen.ID, seen.Set[name] = kafka.TopicID{2}, "-1"
			}
			if back := d.Revert("t", seen); back != nil {
				got += *back[name]
				d.Reverted("t", seen, back)
			}
		}
		if got != c.want {
			t.Errorf("%s: set %q, want %q", story, got, c.want)
		}
	}
}
