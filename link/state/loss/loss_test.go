package loss

import (
	"fmt"
	"slices"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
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
		"a compacted topic":            {compacted, 90, 100, 0, false},
		"an emptied compacted topic":   {compacted, 100, 100, 0, false},
	} {
		if got := c.Explains(Log{End: 100, Bytes: 1000, Deleted: c.deleted, SourceEnd: c.sourceEnd}, c.young, false); got >= c.deleted != c.want {
			t.Errorf("%s: it explains up to %d", name, got)
		}
	}
}

func TestMeasure(t *testing.T) {
	all, few, none := Early{Deleted: 10, Due: 10, End: 10}, Early{Deleted: 2, Due: 2, End: 10}, Early{End: 10}
	for name, c := range map[string]struct {
		Deletion
		hold, emptied bool
	}{
		"nothing":                  {Deletion{Parts: []Early{none}}, false, false},
		"a few records":            {Deletion{Parts: []Early{few}}, true, false},
		"all":                      {Deletion{Parts: []Early{all}}, true, true},
		"all but the newest":       {Deletion{Parts: []Early{{Deleted: 9, Due: 9, Recent: 8, End: 10}}}, true, true},
		"from a year to a week":    {Deletion{Parts: []Early{{Deleted: 358, Due: 358, Recent: 365, End: 365}}}, true, false},
		"the first of the brokers": {Deletion{Parts: []Early{all, none, none}}, true, false},
		"compaction begins":        {Deletion{Parts: []Early{none}, Compacts: true}, true, false},
		"a foreign-key join":       {Deletion{Topic: "a-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-0000000014-topic", Parts: []Early{all}}, false, false},
	} {
		if v := Measure(c.Deletion); v.Hold != c.hold || v.Emptied != c.emptied {
			t.Errorf("%s: %+v", name, v)
		}
	}
}

func TestMassOfTopics(t *testing.T) {
	const minute, nowMs = 60_000, 100 * 60_000
	stays, goes := Life{Exists: true}, Life{LostMs: nowMs, Noticed: true}
	recent, old := Life{LostMs: nowMs - 9*minute}, Life{LostMs: nowMs - 11*minute}
	successor := Life{CreatedMs: nowMs - minute, Exists: true}
	for name, c := range map[string]struct {
		topics  []Life
		sinceMs int64
	}{
		"the only topic":                 {[]Life{goes}, nowMs},
		"the only one, without records":  {[]Life{{LostMs: nowMs, Noticed: true, Unused: true}}, 0},
		"one of two":                     {[]Life{goes, stays}, 0},
		"two of three":                   {[]Life{goes, recent, stays}, recent.LostMs},
		"two of three, slowly":           {[]Life{goes, old, stays}, 0},
		"successors do not hide it":      {[]Life{goes, recent, stays, successor}, recent.LostMs},
		"an earlier one":                 {[]Life{old, old, old, goes, stays}, 0},
		"scratch topics in turn":         {[]Life{recent, {CreatedMs: nowMs - minute, LostMs: nowMs, Noticed: true}, stays}, 0},
		"the other was emptied long ago": {[]Life{goes, {LostMs: old.LostMs, Exists: true}}, 0},
	} {
		if got, is := MassOfTopics(c.topics); got != c.sinceMs || is != (got != 0) {
			t.Errorf("%s: %d, %t", name, got, is)
		}
	}
}

func TestMassOfACLs(t *testing.T) {
	of := func(permission string, n int) (list []aclplan.ACL) {
		for i := range n {
			list = append(list, aclplan.ACL{Permission: permission, Principal: fmt.Sprint("User:", i)})
		}
		return list
	}
	if MassOfACLs(of("ALLOW", 1), nil) || MassOfACLs(of("ALLOW", 4), of("ALLOW", 4)) || MassOfACLs(of("DENY", 9), of("ALLOW", 1)) {
		t.Error("a revocation counts as a mass deletion")
	}
	if MassOfACLs(slices.Repeat(of("ALLOW", 1), 9), of("ALLOW", 2)) {
		t.Error("the revocation of one user counts, because that user has had most ACLs")
	}
	if !MassOfACLs(of("ALLOW", 5), append(of("ALLOW", 4), of("DENY", 9)...)) {
		t.Error("five of nine ALLOWs do not count")
	}
}

func TestATotalHasTheValueOfEachTopic(t *testing.T) {
	total := SumAll([]Finding{{Configs: map[string]string{"retention.ms": "1"}}, {Configs: map[string]string{"retention.ms": "2"}}})
	if got := Configs(total.Configs); got != "retention.ms=1 or 2" {
		t.Errorf("got %q", got)
	}
}
