package loss

import (
	"fmt"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/plan"
)

func TestALargePartitionIsNotCopied(t *testing.T) {
	const gib = 1 << 30
	if !Copies(1000, 1000) || !Copies(gib, 100*gib) || Copies(gib, gib) || Copies(10*gib, 100*gib) {
		t.Error("only small tails, and moderate ones of large partitions, are copied")
	}
}

func TestExplains(t *testing.T) {
	bySize, compacted := Retention{Deletes: true, Ms: -1, Bytes: 300}, Retention{Compacts: true, Ms: 1, Bytes: -1}
	for name, c := range map[string]struct {
		Retention
		deleted, sourceEnd, young kafka.Offset
		want                      bool
	}{
		"old records":                  {Retention{Deletes: true, Ms: 1, Bytes: -1}, 90, 100, 90, true},
		"young records":                {Retention{Deletes: true, Ms: 1, Bytes: -1}, 90, 100, 10, false},
		"about retention.bytes remain": {bySize, 80, 100, 0, true},
		"far less remains":             {bySize, 95, 100, 0, false},
		"the mirror is behind":         {bySize, 170, 200, 0, true},
		"a cleaner":                    {compacted, 90, 100, 0, true},
		"an emptied compacted topic":   {compacted, 100, 100, 0, false},
	} {
		if got := c.Explains(Log{End: 100, Bytes: 1000, Deleted: c.deleted, SourceEnd: c.sourceEnd}, c.young, false); got >= c.deleted != c.want {
			t.Errorf("%s: it explains up to %d", name, got)
		}
	}
}

func TestJudgeDeletion(t *testing.T) {
	all, few, none := Early{Deleted: 10, Due: 10, End: 10}, Early{Deleted: 2, Due: 2, End: 10}, Early{End: 10}
	for name, c := range map[string]struct {
		Deletion
		hold, severe bool
	}{
		"a few records":            {Deletion{Parts: []Early{few}}, false, false},
		"a few unread ones":        {Deletion{Parts: []Early{few}, Readers: []Reader{{"g", 0, 1}}}, true, true},
		"all":                      {Deletion{Parts: []Early{all}}, true, true},
		"the first of the brokers": {Deletion{Parts: []Early{all, none, none}}, true, false},
		"all, after reading them":  {Deletion{Parts: []Early{all}, Readers: []Reader{{"g", 0, 10}}}, true, false},
		"all, by a new retention":  {Deletion{Parts: []Early{all}, Readers: []Reader{{"g", 0, 10}}, Changed: true}, true, true},
		"a foreign-key join":       {Deletion{Topic: "a-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-0000000014-topic", Parts: []Early{all}}, false, false},
	} {
		if v := JudgeDeletion(c.Deletion); v.Hold != c.hold || v.Severe != c.severe {
			t.Errorf("%s: %+v", name, v)
		}
	}
}

func TestJudgeRemovals(t *testing.T) {
	of := func(permission, user string, n int) (list []plan.ACL) {
		for i := range n {
			list = append(list, plan.ACL{Principal: user, Permission: permission, Resource: fmt.Sprint(i)})
		}
		return list
	}
	for name, c := range map[string]struct {
		removed, left []plan.ACL
		named         int
		severe        bool
	}{
		"one revoked ACL":               {of("ALLOW", "app", 1), nil, 0, false},
		"many replaced by a prefix":     {of("ALLOW", "app", 50), of("ALLOW", "app", 1), 0, false},
		"one of many users":             {of("ALLOW", "app", 4), of("ALLOW", "other", 100), 4, false},
		"the application, and its DENY": {append(of("ALLOW", "app", 4), of("DENY", "app", 1)...), of("ALLOW", "link", 9), 5, true},
	} {
		var removed []Removal
		for _, a := range c.removed {
			removed = append(removed, Removal{a, time.Unix(1, 0)})
		}
		if got := SumAll(JudgeRemovals(removed, c.left, time.Hour)); len(got.ACLs) != c.named || got.Severe != c.severe {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
