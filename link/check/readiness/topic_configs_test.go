package readiness

import (
	"strings"
	"testing"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/meta/metatest"
)

func TestAStandbyRefusesTheTopicConfigsThatAllSourcesRefuse(t *testing.T) {
	const (
		hawser  = "log.message.timestamp.after.max.ms=1 group.streams.max.standby.replicas=2"
		kafka41 = hawser + " controller.quorum.voters= remote.log.storage.system.enable=false"
		tiered  = "log.message.timestamp.after.max.ms=1 controller.quorum.voters= remote.log.storage.system.enable=true"
		kafka39 = kafka41 + " log.message.timestamp.difference.max.ms=1"
	)
	for _, c := range []struct {
		sources     []string
		onlyMirrors bool
		want        string
	}{
		{},
		{sources: []string{hawser}},
		{sources: []string{kafka41}, onlyMirrors: true},
		{sources: []string{kafka41}, want: "1000 2.8 true"},
		{sources: []string{tiered}, want: "2.8"},
		{sources: []string{kafka41, kafka39}, want: "true"},
	} {
		m := metatest.New(t)
		for _, text := range c.sources {
			s := Saved{Metadata: m, Link: kafka.NewTopicID()}
			if err := m.Update(t.Context(), func(*meta.Image) ([]meta.Change, error) {
				return []meta.Change{meta.PutLink(&meta.Link{ID: s.Link, Name: s.Link.String()})}, nil
			}); err != nil {
				t.Fatal(err)
			}
			_, there := withConfigs("", text)
			for _, read := range []config.Described{there.Brokers.Configs, nil} {
				if err := s.storeRefused(t.Context(), !c.onlyMirrors, read); err != nil {
					t.Fatal(err)
				}
			}
		}
		var got []string
		for _, one := range [][2]string{{keySegmentBytes, "1000"}, {keySegmentBytes, "1048576"}, {"message.format.version", "2.8"},
			{keyRemoteStorage, "true"}, {keyRemoteStorage, "false"}} {
			set := map[string]string{one[0]: one[1]}
			if CheckTopicConfigs(m.Image(), nil, set) != nil {
				got = append(got, one[1])
			}
			if err := CheckTopicConfigs(m.Image(), set, set); err != nil {
				t.Errorf("a topic cannot keep its config: %v", err)
			}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%+v: refused %q", c, got)
		}
	}
}
