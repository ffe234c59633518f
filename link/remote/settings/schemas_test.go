package settings

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/meta"
)

func TestConfigsOfSchemaSync(t *testing.T) {
	good := map[string]string{KeyBootstrap: "kafka:9092", KeySchemaSync: "true", "schema.sync.source.url": "https://a.example/",
		"schema.sync.target.url": "http://b.example:8081", "schema.sync.source.basic.auth.user.info": "me:hidden"}
	for _, c := range []struct{ key, value, want string }{
		{"schema.sync.ms", "1000", "<nil>"},
		{"schema.sync.target.url", "", "so set schema.sync.source.url and schema.sync.target.url"},
		{"schema.sync.target.url", "b.example:8081", "use http://host:port"},
		{"schema.sync.target.url", "https://a.example", "must be another registry"},
		{"schema.sync.target.url", "https://b.example/apis/ccompat/v7", "Apicurio"},
		{"schema.sync.source.url", "https://me:hidden@a.example", "cannot have a user"},
		{"schema.sync.source.url", "https://me:1/hidden@a.example", "cannot have a user"},
		{"schema.sync.source.url", "https://me:s/e+cret@a.example", "Invalid value ("},
		{"schema.sync.source.bearer.auth.token", "hidden", "only one of"},
		{"schema.sync.source.basic.auth.user.info", "hidden", "USER:PASSWORD"},
		{"schema.sync.target.ssl.truststore.certificates", "hidden", "schema.sync.target.ssl.*"},
		{KeyMode, "BIDIRECTIONAL", "needs a link with the mode DESTINATION"},
	} {
		set := maps.Clone(good)
		set[c.key] = c.value
		if _, err := CheckNew("prod", set); !strings.Contains(fmt.Sprint(err), c.want) ||
			strings.Contains(strings.ReplaceAll(fmt.Sprint(err), "(hidden)", ""), "hidden") {
			t.Errorf("%s=%s: %v, want %q", c.key, c.value, err, c.want)
		}
	}
	if plain, _ := Split(good); strings.Contains(fmt.Sprint(plain), "hidden") {
		t.Error("the login is not a secret")
	}
	limits := &source.Limits{Files: []string{"/etc/hawser/links"}}
	if limits.CheckConfigs(map[string]string{"schema.sync.target.ssl.keystore.location": "/etc/hawser/broker.pem"}) == nil {
		t.Error("a registry may use a file that is not listed")
	}
}

func TestRegistriesCannotBeSwappedInAnOutage(t *testing.T) {
	link := &meta.Link{Name: "prod", Configs: map[string]string{KeyBootstrap: "kafka:9092", KeySchemaSync: "true",
		"schema.sync.source.url": "http://a.example", "schema.sync.target.url": "http://b.example"}}
	swap := []Change{{"schema.sync.source.url", new("http://b.example")}, {"schema.sync.target.url", new("http://a.example/")}}
	if _, err := Alter(link, swap); err != nil {
		t.Errorf("a mistake cannot be corrected: %v", err)
	}
	link.Schemas = &meta.SchemaSync{Phase: "OPEN"}
	if _, err := Alter(link, swap); !strings.Contains(fmt.Sprint(err), "Keep both URLs") {
		t.Errorf("the swap gives %v", err)
	}
	if _, err := Alter(link, []Change{{"schema.sync.target.url", new("http://c.example")}}); err != nil {
		t.Errorf("the target cannot be replaced: %v", err)
	}
}
