package schemas

import (
	"fmt"
	"testing"

	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/schemas/merge"
	"github.com/hawserio/hawser/schema/schematest"
)

func TestDroppedPartsAreNamed(t *testing.T) {
	for want, target := range map[string]schematest.Quirks{
		"[]": {},
		"[{pay the rules of version 1 (ID 1) false} {pay the config 'defaultRuleSet' false}]": {NoRules: true},
		"[{pay the metadata of version 1 (ID 1) false}]":                                      {AxonOps: true},
		"[{pay the config 'defaultRuleSet' false}]":                                           {Karapace: true},
	} {
		w := newWorld(t, schematest.Quirks{}, target)
		const rules = `{"domainRules":[{"type":"ENCRYPT"}]}`
		w.call(w.source, "POST", "/subjects/pay/versions", `{"schema":"one","metadata":{"tags":{"card":["PII"]}},"ruleSet":`+rules+`}`)
		w.call(w.source, "PUT", "/config/pay", `{"compatibility":"FULL","defaultRuleSet":`+rules+`}`)
		w.equal(w.Run(t.Context()), "[]")
		w.equal(w.Differences(), want)
		w.equal(w.target.Levels()["pay"], "FULL")
		w.target.Requests()
		w.sync()
		w.untouched(w.target)

		w.failOver()
		w.call(w.target, "PUT", "/config/pay", `{"compatibility":"NONE"}`)
		w.failBack()
		w.equal(w.call(w.source, "GET", "/config/pay", ""), `{"compatibilityLevel":"NONE","defaultRuleSet":`+rules+`}`)
		w.equal(w.Differences(), want)
	}
}

func TestDefaultsAreNoDifferenceButAGUIDIs(t *testing.T) {
	w := plainWorld(t)
	w.sync()
	w.source.Put(schematest.Entry{Subject: "a", Version: 1, ID: 1, Schema: "one", GUID: "x", RuleSet: []byte(`{"domainRules":[{"name":"n"}]}`)})
	w.target.Put(schematest.Entry{Subject: "a", Version: 1, ID: 1, Schema: "one", GUID: "y", Metadata: []byte(`{"properties":{"confluent:version":"1"}}`),
		RuleSet: []byte(`{"migrationRules":[],"domainRules":[{"disabled":false,"name":"n"}]}`)})
	w.sync()
	w.equal(w.Differences(), "[{a the GUID of version 1 (ID 1) true}]")
}

func TestSettingsAndAliasesFollow(t *testing.T) {
	for alias, source := range map[string]schematest.Quirks{"any-name": {}, "t0-value": {BareList: true}} {
		w := newWorld(t, source, schematest.Quirks{})
		w.register(w.source, "a", "one")
		configs := map[string]string{"/config": `{"normalize":true}`, "/config/a": `{"normalize":false}`, "/config/" + alias: `{"alias":"a"}`}
		for _, method := range []string{"PUT", "DELETE"} {
			for path, body := range configs {
				w.call(w.source, method, path, body)
			}
			w.sync()
			for path := range configs {
				w.equal(fmt.Sprint(w.target.Call("GET", path, "")), fmt.Sprint(w.source.Call("GET", path, "")))
			}
		}
		w.equal(content(w.target), "a/1=1")
	}
}

func TestContextsBelowTheirOwnRoute(t *testing.T) {
	w := newWorld(t, schematest.Quirks{AxonOps: true}, schematest.Quirks{AxonOps: true})
	w.register(w.source, ":.test:a", "one")
	w.sync()
	w.equal(content(w.target), ":.test:a/1=1")
	w.target.Requests()
	w.sync()
	w.untouched(w.target)
}

func TestTheTopicOfTheSourceRegistryIsKnownByItsKeys(t *testing.T) {
	source := merge.NewCatalog([]merge.Version{{Subject: "a", Number: 1}})
	for key, want := range map[string]bool{`{"keytype":"SCHEMA","subject":"a","version":1,"magic":1}`: true,
		`{"keytype":"SCHEMA","subject":"of another","version":1,"magic":1}`: false, `{"subject":"a","version":1}`: false} {
		var log merge.Log
		log.Add(batch.Record{Key: []byte(key), Value: []byte("{}")})
		if (log.OfRegistry() && log.Stores(source)) != want {
			t.Errorf("%s: want %t", key, want)
		}
	}
}
