package promoteplan

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/offsetplan"
)

func TestDiffer(t *testing.T) {
	t.Parallel()
	own := []offsetplan.OwnPosition{{TopicPartition: kafka.TopicPartition{Topic: "t"}, Offset: 9, Base: 5}}
	const equal = ""
	for name, c := range map[string]struct {
		change func(f *SwitchFacts, here, there *TopicValues)
		want   string
	}{
		"equal": {func(*SwitchFacts, *TopicValues, *TopicValues) {}, equal},
		"an unsynced config": {func(_ *SwitchFacts, _, there *TopicValues) {
			there.Configs["segment.ms"], there.Set["segment.ms"] = "1", "1"
		},
			"Configs [segment.ms is 7 on this cluster, and 1 on the source]"},
		"an added config": {func(f *SwitchFacts, _, there *TopicValues) {
			f.Include, there.Configs["segment.ms"], there.Set["segment.ms"] = []string{"*"}, "1", "1"
		}, equal},
		"an override": {func(f *SwitchFacts, here, _ *TopicValues) {
			f.Include, here.Configs["segment.ms"], here.Set["segment.ms"] = []string{"*"}, "1", "1"
		}, "Configs [segment.ms is 1 on this cluster, and 7 on the source]"},
		"a default of the brokers": {func(_ *SwitchFacts, _, there *TopicValues) { there.Configs["segment.ms"] = "1" }, equal},
		"its own retention": {func(f *SwitchFacts, _, there *TopicValues) {
			f.Include, there.Configs["retention.ms"] = []string{"cleanup.policy"}, "1"
		}, "Configs [retention.ms is 7 on this cluster, and 1 on the source]"},
		"a later start":          {func(_ *SwitchFacts, here, _ *TopicValues) { here.Starts[0] = 3 }, equal},
		"a start beyond a group": {func(_ *SwitchFacts, here, _ *TopicValues) { here.Starts[0] = 8 }, "Unread [{g t 3}]"},
		"half a table": {func(_ *SwitchFacts, here, _ *TopicValues) {
			here.Starts[0], here.Configs["cleanup.policy"] = 3, "compact"
		},
			"Incomplete [t]"},
		"an unsynced group": {func(f *SwitchFacts, _, _ *TopicValues) { f.Syncs = func(string) bool { return false } }, "Unsynced [{g t 0}]"},
		"an unsynced group that has moved": {func(f *SwitchFacts, _, _ *TopicValues) {
			f.Syncs, f.Uses["g"] = func(string) bool { return false }, offsetplan.GroupUse{Own: own}
		}, equal},
		"a deleted group":           {func(_ *SwitchFacts, _, there *TopicValues) { there.Groups = nil }, "Gone map[g:[{t-0 5 }]]"},
		"a group without an answer": {func(f *SwitchFacts, _, there *TopicValues) { there.Groups, f.Answered = nil, nil }, equal},
		"a deleted group that moved": {func(f *SwitchFacts, _, there *TopicValues) {
			there.Groups, f.Uses["g"] = nil, offsetplan.GroupUse{Own: own}
		}, equal},
		"a deleted group with members": {func(f *SwitchFacts, _, there *TopicValues) {
			there.Groups, f.Uses["g"] = nil, offsetplan.GroupUse{Members: true}
		}, equal},
	} {
		side := func() TopicValues {
			return TopicValues{Configs: map[string]string{"segment.ms": "7", "retention.ms": "7"}, Set: map[string]string{},
				Starts: map[int32]kafka.Offset{0: 0}, Groups: map[string]map[int32]kafka.Offset{"g": {0: 5}}}
		}
		f := SwitchFacts{Topics: []TopicSides{{"t", side(), side()}}, Syncs: func(string) bool { return true }, Uses: map[string]offsetplan.GroupUse{},
			Answered: map[string]bool{"g": true}}
		c.change(&f, &f.Topics[0].Here, &f.Topics[0].There)
		if got := filledFields(Differ(f)); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func filledFields(d Differences) string {
	var filled []string
	for field, value := range reflect.ValueOf(d).Fields() {
		if value.Len() > 0 {
			filled = append(filled, fmt.Sprint(field.Name, " ", value))
		}
	}
	return strings.Join(filled, ", ")
}
