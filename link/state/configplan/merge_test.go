package configplan

import (
	"strings"
	"testing"
)

func TestMergeConfigsCarriesOnlyWhatChangedHere(t *testing.T) {
	for _, c := range []struct {
		name, then, here, there string // then is empty if it is unknown
		own                     bool
		carried, note           string
	}{
		{RetentionMs, "7", "9", "7", false, "9", ""},
		{RetentionMs, "7", "1", "7", false, "1", ""},
		{RetentionMs, "7", "7", "30", false, "", "keeps that"},
		{RetentionMs, "7", "7", "1", false, "", "keeps that"},
		{RetentionMs, "7", "30", "30", false, "", ""},
		{RetentionMs, "7", "9", "30", false, "", "It will be 30"},
		{RetentionMs, "7", "-1", "30", false, "-1", "It will be -1"},
		{RetentionMs, "", "7", "-1", false, "", "Conflict"},
		{RetentionMs, "7", "7", "1", true, "7", "Conflict"},
		{CleanupPolicy, "delete", "delete", "compact", false, "", "keeps that"},
		{CleanupPolicy, "", "delete", "compact", false, "", "Conflict"},
		{CleanupPolicy, "", "compact", "delete", false, "compact", "Conflict"},
		{CleanupPolicy, "compact", "compact", "delete", true, "compact", "Conflict"},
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
