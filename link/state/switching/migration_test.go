package switching

import (
	"testing"
	"time"

	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/purpose"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

func TestAMigrationKeepsALinkThatSomebodyNeeds(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*State, *Facts)
		next   obstacle.Remedy
	}{
		"nobody does":                 {func(*State, *Facts) {}, obstacle.DeleteLink},
		"it has a bootstrap address":  {func(s *State, _ *Facts) { s.Settings.HasAddress = true }, ""},
		"a group is left":             {func(_ *State, f *Facts) { f.Readers["a"] = promoteplan.Readers{Running: []string{"g"}} }, ""},
		"the source was not compared": {func(_ *State, f *Facts) { f.Seen["a"] = Seen{} }, ""},
		"records are left":            {func(_ *State, f *Facts) { f.Seen["a"] = Seen{Stranded: 1, StrandedKnown: true} }, obstacle.Repair},
		"the other cluster mirrors":   {func(s *State, f *Facts) { s.Settings.TwoWay, f.MirroredThere = true, map[string]bool{"a": true} }, ""},
	} {
		never := func(string) bool { return false }
		s := Read(Records{Image: &meta.Image{}, Link: &meta.Link{Name: "prod"},
			Settings: Settings{Purpose: purpose.Of(api.PurposeMigration, false), SplitOff: never, MayStrand: never, MayBeUncounted: never}}, time.Unix(1000, 0))
		s.Topics = []Topic{{Name: "a", Side: apps.SideHere, Place: stored.Place{Live: stored.Here},
			Mirror: stored.Mirror{Rec: &meta.Mirror{Promoted: true}, Topic: &meta.Topic{Name: "a"}, State: mirror.Stopped}}}
		f := NewFacts()
		f.Observed = Observed{Health: mirror.LinkActive, CheckedMs: 1, Seen: map[string]Seen{"a": {StrandedKnown: true}}, Readers: map[string]promoteplan.Readers{"a": {}}}
		c.change(&s, f)
		if got := Judge(s, Wait{}, f); got.State != api.Migrated || got.Next.Remedy != c.next || len(got.Details)+len(got.Errors) == 0 {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}
