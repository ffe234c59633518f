package board

import (
	"slices"
	"testing"
	"time"

	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/rest/api"
)

// readyToMove has the topics a and b, which the stopped group g has read.
func readyToMove() Facts {
	now := time.Unix(10_000, 0)
	f := Facts{Now: now, ReadersAt: now, SourceAnswers: true, Quiet: 5 * time.Second, Readers: map[string]promoteplan.Readers{},
		Target: &moveplan.TargetState{Topics: map[string]moveplan.TargetCopy{}}}
	for _, name := range []string{"a", "b"} {
		f.Topics = append(f.Topics, Topic{Name: name, Mirror: Mirror{At: now, QuietFor: time.Hour, GrewAfter: now.Add(-time.Hour), RPO: new(time.Second)}})
		f.Readers[name] = promoteplan.Readers{Idle: []string{"g"}, Arrived: []string{"g"}}
		f.Target.Topics[name] = moveplan.TargetCopy{KeepsUp: true, Lag: new(int64), Behind: new(time.Duration)}
	}
	return f
}

// The source had 300 offsets 5 s ago, when the target had 100. That the target has 120 now says nothing about the lag, because the source may have grown.
func TestTheLagTakesBothClustersFromOneTime(t *testing.T) {
	f := readyToMove()
	f.Topics[0].Mirror = Mirror{At: f.Now.Add(-5 * time.Second), Lag: 180, Fetched: 120}
	f.Target.Topics["a"] = moveplan.TargetCopy{Lag: new(int64), History: []moveplan.Confirmed{
		{Age: 9 * time.Second, Offsets: 80}, {Age: 6 * time.Second, Offsets: 100}, {Age: 4 * time.Second, Offsets: 120}}}
	if row := Make(f).Topics[0]; row.Lag == nil || *row.Lag != 200 {
		t.Errorf("got %+v", row)
	}
}

// The source had 46 offsets 1.5 s ago, when the target had 38. The target has caught up with those, but a quota may be holding back newer ones.
func TestALeapOfTheTargetDoesNotLowerTheLag(t *testing.T) {
	f := readyToMove()
	f.Topics[0].Mirror = Mirror{At: f.Now.Add(-1500 * time.Millisecond), Fetched: 46, RPO: new(1500 * time.Millisecond)}
	c := f.Target.Topics["a"]
	c.History = []moveplan.Confirmed{{Age: 6 * time.Second, Offsets: 38}, {Age: 250 * time.Millisecond, Offsets: 46}}
	f.Target.Topics["a"] = c
	if got := Make(f); *got.Topics[0].Lag != 8 || *got.Target.Lag != 8 {
		t.Errorf("a lacks %d, and all topics %d", *got.Topics[0].Lag, *got.Target.Lag)
	}
}

// Topic a was complete 5 s ago, and b is now. But 5 s ago, b lacked records, and a may lack some now.
func TestTheTotalTakesAllTopicsFromOneTime(t *testing.T) {
	f := readyToMove()
	f.Topics[0].Mirror.At = f.Now.Add(-5 * time.Second)
	f.Topics[1].Mirror.Fetched = 7
	b := f.Target.Topics["b"]
	b.History = []moveplan.Confirmed{{Age: 6 * time.Second, Offsets: 4}, {Age: time.Second, Offsets: 7}}
	f.Target.Topics["b"] = b
	if got := Make(f); *got.Topics[1].Lag != 0 || *got.Target.Lag != 3 {
		t.Errorf("b lacks %d, and all topics %d", *got.Topics[1].Lag, *got.Target.Lag)
	}
}

func TestLateRecordsCountUntilTheTargetHasSeenThem(t *testing.T) {
	for age, wantsLag := range map[time.Duration]int64{2 * time.Second: 7, 0: 0} {
		f := readyToMove()
		m := &f.Topics[0].Mirror
		m.Fetched = 7
		m.Late = m.Late.With(f.Now.Add(-16*time.Second), f.Now.Add(-1500*time.Millisecond), f.Now)
		c := f.Target.Topics["a"]
		c.Age = age
		c.History = []moveplan.Confirmed{{Age: time.Minute}}
		f.Target.Topics["a"] = c
		if row := Make(f).Topics[0]; *row.Lag != wantsLag || row.CaughtUp != (wantsLag == 0) {
			t.Errorf("with figures of the target that are %v old: %d offsets and %d ms behind", age, *row.Lag, *row.RPOMs)
		}
	}
}

func TestOldFactsAreUnknownOrShowTheirAge(t *testing.T) {
	for name, c := range map[string]struct {
		change   func(*Facts)
		state    string
		knowsLag bool
		ageMs    int64
	}{
		"all are new":                       {func(*Facts) {}, api.TopicCanMove, true, 0},
		"the source is slow":                {func(f *Facts) { f.Topics[0].Mirror.At = f.Now.Add(-20 * time.Second) }, api.TopicCanMove, false, 20_000},
		"the groups are old":                {func(f *Facts) { f.ReadersAt = f.Now.Add(-time.Minute) }, api.TopicCanMove, true, 60_000},
		"records came later":                {func(f *Facts) { f.ReadersAt = f.Now.Add(-2 * time.Hour) }, api.TopicInUse, true, 7_200_000},
		"hawser has restarted":              {func(f *Facts) { f.Topics[0].Mirror.QuietFor = time.Second }, api.TopicUnknown, true, 0},
		"the last records are on their way": {func(f *Facts) { *f.Target.Topics["a"].Lag = 2 }, api.TopicCopying, true, 0},
		"the groups are unread":             {func(f *Facts) { f.Readers = nil }, api.TopicUnknown, true, 0},
		"the copy is unmeasured": {func(f *Facts) {
			f.Target.Topics["a"] = moveplan.TargetCopy{KeepsUp: true, Lag: new(int64(4)), Age: time.Minute}
		},
			api.TopicUnknown, false, 0},
	} {
		f := readyToMove()
		c.change(&f)
		b := Make(f)
		if row := b.Topics[0]; row.State != c.state || row.AgeMs != c.ageMs || (row.Lag != nil) != c.knowsLag || (b.Target.Lag != nil) != c.knowsLag {
			t.Errorf("%s: got %+v and %+v", name, row, b.Target)
		}
	}
}

func TestAGroupHasItsOffsetsOnlyIfEachTopicHas(t *testing.T) {
	g := []string{"g"}
	for want, onB := range map[string]promoteplan.Readers{
		api.OffsetsSame:      {Idle: g, Arrived: g},
		api.OffsetsArriving:  {Idle: g, Arriving: g},
		api.OffsetsUnknown:   {Idle: g},
		api.OffsetsDifferent: {Idle: g, Arrived: g, Target: offsetplan.TargetGroups{Own: []offsetplan.GroupOffset{{Group: "g", Offset: 294}}}},
	} {
		f := readyToMove()
		f.Readers["b"] = onB
		if rows := Make(f).Groups; len(rows) != 1 || rows[0].Offsets != want {
			t.Errorf("got %+v, want %s", rows, want)
		}
	}
}

func TestABrokerThatHangsBlocksNoTopicOfAnother(t *testing.T) {
	hangs := mirror.Problem{Code: string(mirror.Timeout)}
	for name, c := range map[string]struct {
		change          func(*Facts)
		state, waitsFor string
	}{
		"it could move":    {func(*Facts) {}, api.TopicCopying, api.WaitsForTarget},
		"it has producers": {func(f *Facts) { f.Topics[0].Mirror.QuietFor, f.Topics[0].Mirror.GrewAfter = 0, f.Now }, api.TopicInUse, api.WaitsForProducers},
		"its groups lack that broker": {func(f *Facts) {
			f.Target.Problem, f.Error, f.Topics[0].Error = mirror.Problem{}, "", problemOnTarget
			f.Target.Topics["a"] = moveplan.TargetCopy{KeepsUp: true, Lag: new(int64), Behind: new(time.Duration), Problem: hangs}
		}, api.TopicCopying, api.WaitsForTarget},
		"it has another error": {func(f *Facts) { f.Topics[0].Error = "OFFSETS_LOST" }, api.TopicBlocked, api.WaitsForError},
		"the ACLs are refused": {func(f *Facts) { f.Target.Problem.Code = string(mirror.Authorization) }, api.TopicBlocked, api.WaitsForError},
	} {
		f := readyToMove()
		f.Target.Problem, f.Target.OnlyACLsFail, f.Error = hangs, true, "TARGET_DOWN"
		c.change(&f)
		if row := Make(f).Topics[0]; row.State != c.state || !slices.Equal(row.WaitsFor, []string{c.waitsFor}) || !row.CaughtUp {
			t.Errorf("%s: got %+v", name, row)
		}
	}
}

func TestAFirstCopyHidesNoTopicThatIsBehind(t *testing.T) {
	f := readyToMove()
	f.Target.Topics["a"] = moveplan.TargetCopy{Done: 7}
	if total := Make(f).Target; total.RPOMs != nil || total.FirstCopyOffsets != 7 {
		t.Errorf("during a first copy, got %+v", total)
	}
	f.Topics[0].WasCopied = true
	if total := Make(f).Target; total.FirstCopyOffsets != 0 {
		t.Errorf("after a restart, got %+v", total)
	}
	f.Topics[0].WasCopied = false
	f.Topics[1].Mirror.RPO = new(time.Hour)
	if total := Make(f).Target; total.FirstCopyOffsets != 0 {
		t.Errorf("beside a topic that is behind, got %+v", total)
	}
}

func TestTheRPOCountsFromTheSource(t *testing.T) {
	for name, c := range map[string]struct {
		behind, late *time.Duration
		wantMs       int64
	}{
		"records flow":             {new(time.Second), new(4 * time.Second), 2000},
		"the records came late":    {new(time.Second), new(time.Minute), 60_000},
		"hawser has restarted":     {nil, new(time.Minute), 60_000},
		"only the mirror has lags": {nil, new(time.Duration), 1000},
	} {
		f := readyToMove()
		f.Target.Topics["a"] = moveplan.TargetCopy{Lag: new(int64(5)), Behind: c.behind, Late: c.late}
		if rpo := Make(f).Topics[0].RPOMs; rpo == nil || *rpo != c.wantMs {
			t.Errorf("%s: got %v, want %d ms", name, rpo, c.wantMs)
		}
	}
}

// A new hawser has continued a standby. Topic a has all that it may have, because its transactions wait for b, which is still being compared.
func TestATopicWithAnUnknownRPOHasNotCaughtUp(t *testing.T) {
	f := readyToMove()
	f.Target.Topics["a"] = moveplan.TargetCopy{KeepsUp: true, Lag: new(int64(54))}
	if row := Make(f).Topics[0]; row.RPOMs != nil || row.CaughtUp {
		t.Errorf("got %+v", row)
	}
}

func TestAGroupRunsOnBothAlsoWithDifferentTopics(t *testing.T) {
	f := readyToMove()
	f.Readers["a"] = promoteplan.Readers{Running: []string{"g"}}
	f.Readers["b"] = promoteplan.Readers{Target: offsetplan.TargetGroups{Running: []string{"g"}}}
	if rows := Make(f).Groups; len(rows) != 1 || rows[0].RunsOn != api.RunsOnBoth {
		t.Errorf("got %+v", rows)
	}
}
