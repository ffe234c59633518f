package plan

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hawserio/hawser/kafka"
)

func TestMergeConfigsCarriesOnlyWhatChangedHere(t *testing.T) {
	for _, c := range []struct {
		name, then, here, there string // then is empty if it is unknown
		own                     bool
		carried, note           string
	}{
		{retentionMs, "7", "9", "7", false, "9", ""},
		{retentionMs, "7", "1", "7", false, "1", ""},
		{retentionMs, "7", "7", "30", false, "", "keeps that"},
		{retentionMs, "7", "7", "1", false, "", "keeps that"},
		{retentionMs, "7", "30", "30", false, "", ""},
		{retentionMs, "7", "9", "30", false, "", "It will be 30"},
		{retentionMs, "7", "-1", "30", false, "-1", "It will be -1"},
		{retentionMs, "", "7", "-1", false, "", "Conflict"},
		{retentionMs, "7", "7", "1", true, "7", "Conflict"},
		{cleanupPolicy, "delete", "delete", "compact", false, "", "keeps that"},
		{cleanupPolicy, "", "delete", "compact", false, "", "Conflict"},
		{cleanupPolicy, "", "compact", "delete", false, "compact", "Conflict"},
		{cleanupPolicy, "compact", "compact", "delete", true, "compact", "Conflict"},
		{"segment.ms", "5", "6", "5", false, "", "are not synced"},
	} {
		s := ConfigStates{Here: map[string]string{c.name: c.here}, There: map[string]string{c.name: c.there}, Own: c.own}
		if c.then != "" {
			s.Then = map[string]string{c.name: c.then}
		}
		carried, notes := MergeConfigs(s)
		if said := strings.Join(notes, ""); carried[c.name] != c.carried || !strings.Contains(said, c.note) || c.note == "" && said != "" {
			t.Errorf("%+v: got %v, %q", c, carried, notes)
		}
	}
}

func TestMergeOffsetSkipsNothing(t *testing.T) {
	const none = kafka.NoOffset
	for name, c := range map[string]struct {
		OffsetStates
		want OffsetVerdict
	}{
		"read here":                  {OffsetStates{Then: 10, Here: 50, There: 12, Live: true}, Carry},
		"new here":                   {OffsetStates{Then: none, Here: 50, There: none, Separate: true}, Carry},
		"read only there":            {OffsetStates{Then: 100, Here: 100, There: 600, Live: true}, Keep},
		"lost there":                 {OffsetStates{Then: 100, Here: 100, There: 600, Live: true, Lost: true}, CarryBack},
		"set back there":             {OffsetStates{Then: 100, Here: 100, There: 5, Live: true}, Keep},
		"set back here":              {OffsetStates{Then: 100, Here: 7, There: 100}, CarryBack},
		"both, and this one is live": {OffsetStates{Then: 10, Here: 20, There: 30, Live: true}, CarryBack},
		"both, in a false alarm":     {OffsetStates{Then: 10, Here: 20, There: 30}, Keep},
		"a drill":                    {OffsetStates{Then: 10, Here: 100, There: 10, Separate: true}, Leave},
		"its output is removed":      {OffsetStates{Then: 10, Here: 10, There: 30, Own: true}, CarryBack},
		"no record":                  {OffsetStates{Then: none, Here: 10, There: 30, Live: true}, CarryBack},
	} {
		if got := MergeOffset(c.OffsetStates); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestTopicsThatShareTransactionsGetOneDecision(t *testing.T) {
	topic := func(name string, producers ...kafka.ProducerID) Returning {
		return Returning{Topic: name, Producers: producers}
	}
	list := []Returning{topic("c", 2), topic("b", 1, 2), topic("a", 1), topic("other", 3), topic("plain")}
	list[2].Refused = true
	if got := fmt.Sprint(RefuseTogether(list, false)); got != "map[b:a c:a]" {
		t.Errorf("these wait: %s", got)
	}
	if got := RefuseTogether(list, true); len(got) != 4 {
		t.Errorf("with a bootstrap address, these wait: %s", got)
	}
	dropping := Returning{Topic: "d", Producers: []kafka.ProducerID{1}, Drops: true}
	list[2].Refused = false
	if dropping.Tears(list, nil).Reason == "" || dropping.Tears(list[:1], list[3:]).Reason != "" || dropping.Tears(list[:1], list[1:]).Reason == "" ||
		list[1].Tears(list, nil).Reason != "" || list[1].Tears([]Returning{dropping}, nil).Reason == "" {
		t.Error("only a topic with a common producer and another method tears transactions")
	}
}

func TestFitLeavesOutOnlyWhatTheTargetRefuses(t *testing.T) {
	configs, left := CopyOf(map[string]string{minInSync: "2", "segment.ms": "5", "remote.storage.enable": "true"},
		map[string]string{cleanupPolicy: "compact", timestampBefore: "1"})
	refuses := func(name string) func(NewTopic) error {
		return func(t NewTopic) error {
			if t.Replicas > 1 || t.Configs[name] != "" {
				return kafka.InvalidConfig
			}
			return nil
		}
	}
	want := NewTopic{Partitions: 1, Replicas: 3, Configs: configs}
	got, more, err := Fit(want, false, refuses(timestampBefore))
	if text := fmt.Sprint(got, left, more, err); text != "{1 -1 map[cleanup.policy:compact segment.ms:5]} [remote.storage.enable] "+
		"[3 replicas message.timestamp.before.max.ms=1 min.insync.replicas=2] <nil>" {
		t.Errorf("got %s", text)
	}
	if _, _, err := Fit(want, true, refuses("")); err == nil {
		t.Error("replicas that the user has asked for were left out")
	}
	if _, _, err := Fit(want, false, refuses(cleanupPolicy)); err == nil {
		t.Error("cleanup.policy was left out")
	}
}
