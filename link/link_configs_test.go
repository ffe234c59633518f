package link

import (
	"maps"
	"strings"
	"testing"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// set changes one config of the link "l".
func (r *rig) set(name, value string) {
	r.t.Helper()
	if err := r.links.AlterConfigs(r.t.Context(), "l", []AlterConfig{{Name: name, Value: &value}}, false); err != nil {
		r.t.Fatal(err)
	}
}

// stalled ends the loops of the link "l". It then does not notice new configs, like a link that is busy.
func (r *rig) stalled() *runner {
	run := r.links.runner(r.meta.Image().LinkIDs["l"])
	run.cancel()
	run.duty.end()
	run.wait.Wait()
	return run
}

func TestNewMirrorUsesLinkConfigsThatWereJustChanged(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 1)
		r.source.end("t", 0, 50)
		r.link("l", settings.KeyStartSpec, "latest")
		r.stalled()
		r.set(settings.KeyStartSpec, "earliest")
		r.set(settings.KeyConfigInclude, strings.Join(config.AlwaysSynced(), ","))
		if _, err := r.links.CreateMirror(t.Context(), "l", MirrorSpec{SourceTopic: "t"}); err != nil {
			t.Fatal(err)
		}
		if start := r.part("t", 0).Offsets().LogStart; start != 0 {
			t.Errorf("the mirror begins at %d, want 0", start)
		}
		if value, is := r.meta.Image().TopicByName("t").Configs["retention.ms"]; is {
			t.Errorf("retention.ms=%s was synced", value)
		}
	})
}

// No later run would correct the value, and the mirror topic would delete records that it was told to keep.
func TestSyncKeepsAConfigThatWasJustExcluded(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 1)
		r.link("l")
		r.mirror("l", "t")
		run := r.stalled()
		r.set(settings.KeyConfigInclude, strings.Join(config.AlwaysSynced(), ","))
		err := r.meta.Update(t.Context(), func(img *meta.Image) ([]meta.Change, error) {
			topic := *img.TopicByName("t")
			topic.Configs = maps.Clone(topic.Configs)
			topic.Configs["retention.ms"] = "-1"
			return []meta.Change{meta.PutTopic(&topic)}, nil
		})
		if err != nil {
			t.Fatal(err)
		}
		if problems := run.tasks.SyncConfigs(t.Context(), stored.Mirrors(r.meta.Image(), run.id)[0]); len(problems) > 0 {
			t.Fatal(problems)
		}
		if value := r.meta.Image().TopicByName("t").Configs["retention.ms"]; value != "-1" {
			t.Errorf("retention.ms is %s, want -1", value)
		}
	})
}
