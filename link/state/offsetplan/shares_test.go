package offsetplan

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/share/ranges"
)

// stateOf reads a state with one character for each offset: x is finished. "none" is no position.
func stateOf(text string) ranges.Snapshot {
	if text == "none" {
		return NoShare()
	}
	var all finished
	for i, c := range text {
		if c == 'x' {
			all = append(all, run{kafka.Offset(i), kafka.Offset(i + 1)})
		}
	}
	return all.plus(nil).snapshot()
}

func isFinished(s ranges.Snapshot, offset kafka.Offset) bool {
	return len(finishedOf(s).within(offset, offset+1)) > 0
}

func TestCopySharesStaysWithinTheMirror(t *testing.T) {
	tp := func(topic string, p int32) kafka.TopicPartition {
		return kafka.TopicPartition{Topic: topic, Partition: p}
	}
	bounds := func(topic string) (list []Bound) {
		for p := int32(0); topic == "jobs" && p < 4; p++ {
			list = append(list, Bound{Mirror: tp("eu.jobs", p), Start: 1, End: 5})
		}
		return list
	}
	copies, ahead := CopyShares([]Share{{tp("jobs", 0), stateOf("xx.xxxx")}, {tp("jobs", 1), NoShare()}, {tp("jobs", 3), stateOf("xxxxxxx")},
		{tp("other", 0), stateOf("x")}}, bounds)
	for p, want := range []string{"xx.xx", "x", "x", "xxxxx"} {
		if got := copies[p]; got.TopicPartition != tp("eu.jobs", int32(p)) || !got.Equal(stateOf(want)) {
			t.Errorf("got %v, want %s", got, want)
		}
	}
	if len(copies) != 4 || !ahead {
		t.Errorf("%d copies, ahead: %t", len(copies), ahead)
	}
}

func TestReturnShare(t *testing.T) {
	for name, c := range map[string]struct {
		here, there string
		verdict     OffsetVerdict
		tail        kafka.Offset // up to the base, which is 6
		want        string
	}{
		"both have worked":            {"xx.x..xx", "x.x", Carry, 6, "xxxx..xx"},
		"set back here":               {"x", "xxxx", CarryBack, 6, "x"},
		"set back there":              {"xxx...x", "x", Keep, 6, "x.....x"},
		"the source has lost records": {"xx", "xxxxxxxx", Keep, 6, "xxxxxx"},
		"unmirrored jobs wait":        {"xxxxxxxx.x", "xxxx.x", Carry, 3, "xxxx.xxx.x"},
		"unmirrored jobs are done":    {"xxxxxxxx", "xxxxxx", Carry, 3, "xxxxxxxx"},
		"no position there":           {"xxxxxxxx", "none", Carry, 3, "xxx...xx"},
	} {
		got := ReturnShare(ShareReturn{Here: stateOf(c.here), There: stateOf(c.there), Verdict: c.verdict, Base: 6, Tail: c.tail, TailEnd: 6})
		if !got.Equal(stateOf(c.want)) {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}

func TestJobsThatAGroupMayNotHaveHad(t *testing.T) {
	const none = kafka.NoOffset
	for name, c := range map[string]struct {
		ShareOrigin
		want kafka.Offset
	}{
		"synced":                      {ShareOrigin{Then: 5, There: 7, Placed: true, Start: 2, Shared: 9}, 0},
		"its workers came first":      {ShareOrigin{Then: none, There: 3, Placed: true, Start: 2, Shared: 9}, 0},
		"set back there":              {ShareOrigin{Then: 5, There: 3, Placed: true, Shared: 9}, 5},
		"not synced":                  {ShareOrigin{Then: none, There: 3, Shared: 9}, 9},
		"not synced, and no backlog":  {ShareOrigin{Then: none, There: 9, Shared: 9}, 0},
		"not synced, and recreated":   {ShareOrigin{Then: none, There: 3}, 0},
		"retention has passed it":     {ShareOrigin{Then: 3, There: 3, Placed: true, Start: 12, Shared: 9}, 9},
		"on both clusters":            {ShareOrigin{Then: 3, There: 3, Placed: true, Start: 6, StartThere: 6, Shared: 9}, 0},
		"a late mirror, and it works": {ShareOrigin{Then: 7, There: none, Placed: true, Subscribed: true, Start: 4, Shared: 9}, 4},
		"it exists only here":         {ShareOrigin{Then: 4, There: none, Placed: true, Start: 4, Shared: 9}, 0},
	} {
		if got := c.Unseen(); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

// A second attempt can find the result of the first one, or only its start offset.
func TestReturnShareSkipsNothing(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	some := func() ranges.Snapshot {
		text := strings.Repeat("x", random.IntN(16))
		for range random.IntN(8) {
			text += []string{"x", "."}[random.IntN(2)]
		}
		return stateOf(text)
	}
	for range 5000 {
		r := ShareReturn{Here: some(), There: some(), Verdict: OffsetVerdict(random.IntN(3)), Base: 10, Tail: kafka.Offset(5 + random.IntN(6)), TailEnd: 10,
			Unseen: kafka.Offset(random.IntN(4))}
		first, again, interrupted := ReturnShare(r), r, r
		again.There, interrupted.There = first, ranges.Snapshot{Start: first.Start}
		for _, got := range []ranges.Snapshot{first, ReturnShare(again), ReturnShare(interrupted)} {
			for o := range kafka.Offset(25) {
				here, there := isFinished(r.Here, o) && o >= r.Unseen && (o < r.Tail || o >= r.TailEnd), isFinished(r.There, o) && o < r.Base
				if isFinished(got, o) && !here && !there || !isFinished(got, o) && here && r.Verdict != Keep {
					t.Fatalf("offset %d is wrong in %v, for %+v", o, got, r)
				}
			}
		}
		if !ShareOfEdges(ShareEdges(first)).Equal(first) {
			t.Fatalf("the edges of %v are %v", first, ShareEdges(first))
		}
	}
}

func TestGroupConfigsFollowTheSideThatChanged(t *testing.T) {
	const key = "share.delivery.count.limit"
	set := func(value string) map[string]string {
		all := map[string]string{"share.isolation.level": "read_committed"}
		setConfig(all, key, strings.Trim(value, "-"))
		return all
	}
	// Here, there and common. Then the value here after a sync, the same in an outage, and what a failback does.
	for given, want := range map[string]string{
		"- 3 -": "3 3 nothing", "3 4 3": "4 4 nothing", "3 - 3": "- - nothing", "4 3 3": "4 4 4", "4 - -": "4 4 4",
		"- 3 3": "3 - removes", "4 5 3": "4 4 conflict", "4 5 -": "4 4 conflict", "3 many 3": "3 3 nothing",
	} {
		words := strings.Fields(given)
		g := GroupConfigs{set(words[0]), set(words[1]), set(words[2])}
		after := func(outage bool) string {
			if value := SyncGroupConfigs(g, outage).Here[key]; value != "" {
				return value
			}
			return "-"
		}
		changes, conflicts := CarryGroupConfigs(g)
		back := "nothing"
		switch value, changed := changes[key]; {
		case len(conflicts) > 0:
			back = "conflict"
		case value != nil:
			back = *value
		case changed:
			back = "removes"
		}
		if got := fmt.Sprint(after(false), " ", after(true), " ", back); got != want {
			t.Errorf("%s: got %s, want %s", given, got, want)
		}
	}
	if changes, _ := CarryGroupConfigs(GroupConfigs{Here: set("3"), Common: set("3")}); len(changes) != 2 {
		t.Errorf("a source that was built again gets %v", changes)
	}
}
