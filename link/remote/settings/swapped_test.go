package settings

import (
	"maps"
	"testing"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

func TestASwappedPairKeepsItsConfigsAsTyped(t *testing.T) {
	link := &meta.Link{ID: kafka.TopicID{1}, Name: "prod", RemoteClusterID: "a", Secrets: map[string]meta.Secret{keyJAAS: meta.NewSecret("of a")},
		Configs: map[string]string{KeyBootstrap: "a:9092", KeyAgents: "User:near-a", config.TargetLink: "prod-target", config.LinkPurpose: api.PurposeStandby}}
	target := &meta.Link{ID: kafka.TopicID{2}, Name: "prod-target", RemoteClusterID: "b",
		Configs: map[string]string{KeyBootstrap: "b:9092", "security.protocol": "SSL", KeyMode: config.ModePush}}
	swapped := WithConnectionOf(link, target)
	swapped.Swapped = true
	img, err := (&meta.Image{Links: map[kafka.TopicID]*meta.Link{}}).With([]meta.Change{meta.PutLink(swapped), meta.PutLink(WithConnectionOf(target, link))})
	if err != nil {
		t.Fatal(err)
	}
	if _, has := swapped.Secrets[keyJAAS]; has || swapped.RemoteClusterID != "b" || swapped.Configs[KeyAgents] != "" || ModeOf(swapped.Configs) == config.ModePush {
		t.Errorf("the link that mirrors b has %+v", swapped)
	}
	for _, want := range []*meta.Link{link, target} {
		if got := AsTyped(img, img.Links[want.ID]); !maps.Equal(All(got), All(want)) || got.RemoteClusterID != want.RemoteClusterID {
			t.Errorf("%s shows %v", want.Name, got.Configs)
		}
	}

	updated := AsTyped(img, swapped)
	updated.Secrets[keyJAAS], updated.Configs[KeyPromoteQuiet] = meta.NewSecret("new"), "1"
	if img, err = img.With(PutTyped(img, updated)); err != nil {
		t.Fatal(err)
	}
	toA, toB := All(img.Links[target.ID]), All(img.Links[link.ID])
	if toA[keyJAAS] != "new" || toA[KeyPromoteQuiet] != "" || toB[keyJAAS] != "" || toB[KeyPromoteQuiet] != "1" || toB[KeyBootstrap] != "b:9092" {
		t.Errorf("an update has left %v and %v", toA, toB)
	}
}
