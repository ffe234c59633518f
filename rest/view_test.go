package rest_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/resttest"
)

func TestAPreviewNamesSecretsAndCreatesNothing(t *testing.T) {
	c := resttest.New(t)
	const body = `{"configs":[{"name":"bootstrap.servers","value":"b:1"},{"name":"sasl.jaas.config","value":"p"}]}`
	mustDo(t, c, 400, "POST", base+"/links?link_name=l&preview=true", body)
	got := must[api.LinkPreview](t, c, 200, "POST", base+"/links?link_name=l&preview=true&validate_only=true", body)
	if !slices.Equal(got.SecretConfigs, []string{"sasl.jaas.config"}) {
		t.Errorf("got %+v", got)
	}
	mustDo(t, c, 404, "GET", base+"/links/l", "")
}

func TestSizesOfSomeTopics(t *testing.T) {
	c := resttest.New(t)
	const quarantine = "hawser.cut.a.20260101T000000.000Z"
	for _, name := range []string{"a", "b", quarantine} {
		mustDo(t, c, 201, "POST", base+"/topics", `{"topic_name":"`+name+`"}`)
	}
	got := must[api.List[api.Topic]](t, c, 200, "GET", base+"/topics?size_of=a,gone,"+quarantine, "").Data
	if len(got) != 2 || got[0].IsQuarantine || !got[1].IsQuarantine {
		t.Errorf("got %+v", got)
	}
	mustDo(t, c, 400, "GET", base+"/topics?size_of="+strings.Repeat("a,", 100)+"a", "")
}
