package wayback

import (
	"maps"
	"slices"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

func inStage(name, stage string) Topic {
	return Topic{Name: name, TopicReturn: &meta.TopicReturn{Stage: stage, Finish: true, LocksTarget: true}, HasTarget: true, Back: &meta.Mirror{},
		ToSource: &meta.Push{Stage: string(pushplan.Copying)}}
}

func TestNext(t *testing.T) {
	fenced := &meta.Fence{State: string(aclplan.Fenced)}
	opened := &meta.Move{Opened: true}
	for name, c := range map[string]struct {
		stage  string
		change func(*Topic)
		want   Step
	}{
		"a fence stays until the lock stands": {stored.ReturnCopying, func(t *Topic) {
			t.SourceFence = fenced
			t.ToSource.Stage = string(pushplan.Locking)
		}, Wait},
		"then it goes":                    {stored.ReturnCopying, func(t *Topic) { t.SourceFence = fenced }, LiftSourceFence},
		"a prepared return only copies":   {stored.ReturnCopying, func(t *Topic) { t.Finish = false }, Wait},
		"the copy has no deadline":        {stored.ReturnCopying, func(t *Topic) { t.Overdue = true }, AwaitQuiet},
		"the last read awaits the fence":  {stored.ReturnLocking, func(t *Topic) { t.TargetFence = &meta.Fence{State: string(aclplan.FencePending)} }, Wait},
		"a closed target has a deadline":  {stored.ReturnOpening, func(t *Topic) { t.Overdue = true }, Cancel},
		"a running push could still open": {stored.ReturnCanceling, func(t *Topic) { t.TargetFence = fenced }, Wait},
		"a late cancellation":             {stored.ReturnCanceling, func(t *Topic) { t.Back.Move = opened }, Resume},
		"an open source has no deadline": {stored.ReturnOpening, func(t *Topic) {
			t.Overdue = true
			t.Back.Move = opened
		}, Wait},
	} {
		topic := inStage("orders", c.stage)
		c.change(&topic)
		if got := Next(topic); got != c.want {
			t.Errorf("%s: step %d, want %d", name, got, c.want)
		}
	}
}

func TestAWaveSwitchesTogether(t *testing.T) {
	ready, late := inStage("orders", stored.ReturnCopying), inStage("rows", stored.ReturnSaving)
	if got := Steps([]Topic{ready, late})[AwaitQuiet]; len(got) != 0 {
		t.Errorf("%s switches without the rest of its wave", got[0].Name)
	}
	late.Wave = kafka.TopicID{1}
	if got := Steps([]Topic{ready, late})[AwaitQuiet]; len(got) != 1 {
		t.Error("a topic waits for another wave")
	}
}

func TestOnlyAComparedHistoryIsLeftOut(t *testing.T) {
	known := Partition{Source: pushplan.Bounds{End: 120}, Target: pushplan.Bounds{High: 200}, Stop: 100, Last: 98}
	unknown, trimmed := known, known
	unknown.Stop = kafka.NoOffset
	trimmed.Target.Start = 50
	if got := Starts([]Partition{known}, false); !slices.Equal(got, []kafka.Offset{98}) {
		t.Errorf("the target is read from %v", got)
	}
	if Starts([]Partition{known}, true) != nil || Starts([]Partition{known, unknown}, false) != nil {
		t.Error("a table or an unknown log is not read whole")
	}
	torn := known
	torn.Kept = []meta.KeptRange{{From: 90, To: 120}}
	for p, from := range map[*Partition]kafka.Offset{&known: 100, &unknown: 0, &trimmed: 0, &torn: 90} {
		if got := p.OnlyOnSource(); got != (meta.OffsetRange{From: from, To: 120}) {
			t.Errorf("%+v saves %v", p, got)
		}
	}
}

func TestPasses(t *testing.T) {
	kept := meta.KeptRange{From: 100, To: 150}
	for name, c := range map[string]struct {
		repaired        kafka.Offset
		hasTransactions bool
		group, want     kafka.Offset
	}{
		"without a repair, the group reads the records in place": {0, false, 99, 99},
		"it passes what a repair has decided":                    {150, false, 99, 150},
		"but not what a repair has not reached":                  {120, false, 100, 120},
		"it passes transactions in any case":                     {0, true, 99, 150},
		"a group that is further behind skips nothing":           {150, true, 98, 98},
		"a group beyond the gap stays":                           {150, true, 1200, 1200},
	} {
		kept.Passes = Passes(kept, 99, c.repaired, c.hasTransactions)
		if got := stored.PassKept([]meta.KeptRange{kept}, c.group); got != c.want {
			t.Errorf("%s: offset %d, want %d", name, got, c.want)
		}
	}
}

func TestKeptRangesAreLimited(t *testing.T) {
	var all []meta.KeptRange
	for n := range kafka.Offset(2 * keptMax) {
		all = WithKept(all, meta.KeptRange{From: 100 * n, To: 100*n + 1})
	}
	for n := range kafka.Offset(2 * keptMax) {
		if len(all) != keptMax || !stored.IsKept(all, 100*n) {
			t.Fatalf("offset %d is not in %v, or those are not %d ranges", 100*n, all, keptMax)
		}
	}
}

func TestTorn(t *testing.T) {
	topics := []Transactions{{"stock", []kafka.ProducerID{1}, false}, {"orders", []kafka.ProducerID{1, 2}, true},
		{"mails", []kafka.ProducerID{2}, true}, {"clicks", []kafka.ProducerID{3}, true}}
	want := map[string]Tear{"orders": {"orders", "stock"}, "mails": {"mails", "stock"}}
	if got := Torn(topics, nil); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	earlier := map[string]*meta.TopicReturn{"orders": {Stage: stored.ReturnComplete, Producers: []kafka.ProducerID{1}}}
	if got := Torn(topics[:1], earlier); got["stock"] != (Tear{"orders", "stock"}) {
		t.Errorf("after orders has returned, got %v", got)
	}
	earlier["orders"].Stage = stored.ReturnCanceled
	if got := Torn(topics[:1], earlier); len(got) > 0 {
		t.Errorf("after a cancellation, got %v", got)
	}
}
