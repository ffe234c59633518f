package moveplan

import (
	"strings"
	"testing"

	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/pushplan"
)

func configsIn(text string) map[string]string {
	configs := map[string]string{}
	for word := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(word, "=")
		configs[name] = value
	}
	return configs
}

func TestAnInheritedMinimumWeakensTheTargetOnlyAsFarAsARestartNeeds(t *testing.T) {
	for _, c := range []struct {
		inherited, fallback string
		replicas            int16
		set                 string
	}{{"1", "2", 3, ""}, {"1", "2", 2, "1"}, {"1", "2", 1, "1"}, {"1", "3", 3, "2"}, {"2", "3", 2, "2"}, {"2", "1", 3, "2"}, {"2", "2", 2, ""}} {
		o := OriginalConfigs{Values: map[string]string{configplan.MinInSync: c.inherited}}
		begins := pushplan.Target{Replicas: c.replicas, Configs: map[string]string{configplan.MinInSync: c.fallback}}
		ends := begins.With(o.Changes(begins, nil))
		if ends.Set[configplan.MinInSync] != c.set || len(o.Changes(ends, nil))+len(o.Changes(ends, begins.Configs)) > 0 {
			t.Errorf("%+v: the topic gets %v, or does not keep that", c, ends.Set)
		}
		if named := strings.Join(o.Differences(ends), "") + o.Weakens(begins, ends); (len(named) > 0) != (c.inherited < c.fallback) {
			t.Errorf("%+v: the plan says %q", c, named)
		}
	}
}

func TestWhichDefaultsDeleteMore(t *testing.T) {
	const usual = "cleanup.policy=delete retention.ms=7 retention.bytes=-1 delete.retention.ms=5 min.compaction.lag.ms=0 "
	for _, c := range []struct{ inherited, set, defaults, want string }{
		{"", "", "retention.ms=-1 delete.retention.ms=1", ""},
		{"retention.ms=-1", "", "retention.ms=7 retention.bytes=9", "retention.bytes retention.ms"},
		{"", "retention.ms=7", "retention.ms=1", ""},
		{"", "cleanup.policy=compact", "retention.ms=1 delete.retention.ms=1", "delete.retention.ms"},
		{"", "", "cleanup.policy=compact retention.ms=1", "cleanup.policy retention.ms"},
		{"cleanup.policy=compact", "", "cleanup.policy=delete", "cleanup.policy"},
		{"cleanup.policy=compact", "", "cleanup.policy=delete retention.ms=-1", ""},
	} {
		o := OriginalConfigs{Values: configsIn(usual + c.inherited + " " + c.set), Set: configsIn(c.set)}
		if got := strings.Join(o.DeletingDefaults(configsIn(c.defaults)), " "); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
