//go:build e2e

package e2e

import (
	"bytes"
	endian "encoding/binary"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/schema/schematest"
)

// registries are those of the two sites.
type registries struct {
	t              *testing.T
	source, target *schematest.Server
}

func startRegistries(t *testing.T) registries {
	return registries{t, schematest.StartServer(t, schematest.Quirks{}), schematest.StartServer(t, schematest.Quirks{})}
}

func (r registries) flags() string {
	return fmt.Sprintf(" --config schema.sync.enable=true,schema.sync.ms=200,schema.sync.source.url=%s,schema.sync.target.url=%s,"+
		"schema.sync.source.basic.auth.user.info=%s,schema.sync.target.basic.auth.user.info=%[3]s", r.source.URL, r.target.URL, schematest.UserInfo)
}

func (r registries) waitModes(s *schematest.Server, want string) {
	r.t.Helper()
	eventually.Within(r.t, 2*time.Minute, "the modes are "+want, func() (bool, string) {
		return fmt.Sprint(s.Modes()) == want, fmt.Sprint(s.Modes())
	})
}

// waitSynced waits until the target has every ID of the source's users.
func (r registries) waitSynced() {
	r.t.Helper()
	eventually.Within(r.t, 2*time.Minute, "the target has all schemas", func() (bool, string) {
		for _, e := range r.source.Entries() {
			if status, _ := r.target.Call("GET", fmt.Sprint("/schemas/ids/", e.ID), ""); status != http.StatusOK && !strings.HasPrefix(e.Subject, "hawser.") {
				return false, fmt.Sprint(e)
			}
		}
		return true, ""
	})
}

func (r registries) untouched(s *schematest.Server) {
	r.t.Helper()
	_, writes := s.Requests()
	sameText(r.t, "[]", fmt.Sprint(writes))
}

// python runs testdata/schemas.py.
func (r registries) python(command, bootstrap string, s *schematest.Server, args ...string) string {
	r.t.Helper()
	var errs bytes.Buffer
	cmd := exec.CommandContext(testContext(r.t), tool(r.t, "HAWSER_PYTHON_SCHEMAS"), append([]string{"testdata/schemas.py", command, bootstrap, s.URL}, args...)...)
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		r.t.Fatalf("%v: %v\n%s%s", cmd.Args, err, out, &errs)
	}
	return string(out)
}

func (r registries) decodes(bootstrap string, s *schematest.Server, fields string) {
	r.t.Helper()
	sameText(r.t, fmt.Sprintf("avro %s\njson %[1]s\nproto %[1]s\n", fields), r.python("read", bootstrap, s))
}

func registryIsDown(*http.Request) int { return http.StatusServiceUnavailable }

// Each write has new schemas, with one more field. The source is a hawser, which costs less than a Kafka that is killed.
func TestSchemas_RecordsDecodeThroughTwoOutages(t *testing.T) {
	t.Parallel()
	a, h, r := StartHawser(t), StartHawser(t), startRegistries(t)
	for _, topic := range []string{"avro", "proto", "json", "_schemas"} {
		CreateTopic(t, producerFor(t, a.Kafka), topic, 1, 1, nil)
	}
	r.python("write", a.Kafka, r.source, "1")
	h.says(0, "link create prod --protect --source-bootstrap-server "+a.Kafka+quickLink+r.flags())
	h.waitSays("link status prod", "PROTECTED. The source is live. This cluster mirrors 3 topics")
	r.waitSynced()
	if out := h.says(0, "link describe prod -o json") + h.says(0, "export") + h.says(0, "link task list prod", "SchemaSync"); strings.Contains(out, schematest.UserInfo) {
		t.Fatal("the login of a registry is shown")
	}

	// The source gets records and schemas that the standby misses. At the failover, neither registry answers.
	h.Stop()
	r.python("write", a.Kafka, r.source, "2")
	a.Kill()
	r.source.Intercept(registryIsDown)
	r.target.Intercept(registryIsDown)
	h.Start()
	if strings.Contains(h.says(0, "link failover prod --yes", "the schema registry "+r.target.URL, "FAILED OVER"), "_schemas") {
		t.Fatal("the topic of the source registry counts as missing")
	}
	h.says(1, "link status prod", "does not accept new schemas yet")
	r.target.Intercept(nil)
	r.waitModes(r.target, "map[:READWRITE]")
	r.python("write", h.Kafka, r.target, "3")
	r.decodes(h.Kafka, r.target, "f1 f3")

	a.Start()
	h.waitSays("link failback prod --dry-run", "The schemas must return before the records")
	r.source.Requests()
	r.source.Intercept(nil)
	h.waitSays("link failback prod --dry-run", "'avro-value' version 3 (ID 200001) instead of version 2")
	r.untouched(r.source)

	// Hawser is killed while a subject of the source has the mode IMPORT. No record has returned by then.
	importing := make(chan struct{})
	reached := sync.OnceFunc(func() { close(importing) })
	r.source.Intercept(func(rq *http.Request) int {
		if rq.Method != http.MethodPost || rq.URL.Path != "/subjects/json-value/versions" {
			return 0
		}
		reached()
		return http.StatusServiceUnavailable
	})
	h.Must("POST", h.path("/links/prod/switchover:failback"), map[string]any{"prepare": true})
	select {
	case <-importing:
	case <-time.After(2 * time.Minute):
		t.Fatal("the failback returns no schema")
	}
	h.waitSays("link status prod", "The schemas must return before the records")
	sameText(t, "6", fmt.Sprint(len(visible(t, a.Kafka, "avro", 0))))
	stuck := make(chan struct{})
	hangs := sync.OnceFunc(func() { close(stuck) })
	r.source.Intercept(func(rq *http.Request) int {
		if r.source.Modes()["json-value"] != "IMPORT" {
			return 0
		}
		hangs()
		return http.StatusServiceUnavailable
	})
	select {
	case <-stuck:
	case <-time.After(2 * time.Minute):
		t.Fatal("the failback does not try again")
	}
	h.Kill()
	h.Start()
	h.waitSays("link status prod", "may still be in the mode IMPORT")
	h.says(0, "link failback prod --cancel")
	r.source.Intercept(nil)
	r.waitModes(r.source, "map[:READWRITE]")
	h.waitSays("link failback prod --prepare --yes", "PREPARED")

	r.python("write", h.Kafka, r.target, "4")
	h.says(0, "link failback prod --yes")
	r.decodes(a.Kafka, r.source, "f1 f2 f3 f4")
	r.waitModes(r.target, "map[:IMPORT]")
	r.waitModes(r.source, "map[:READWRITE]")
	r.python("write", a.Kafka, r.source, "5")
	r.waitSynced()
	h.waitSays("link status prod", "PROTECTED. The source is live. This cluster mirrors 3 topics")

	h.says(0, "link failover prod --yes", "no record is lost")
	r.waitModes(r.target, "map[:READWRITE]")
	r.python("write", h.Kafka, r.target, "6")
	r.decodes(h.Kafka, r.target, "f1 f2 f3 f4 f5 f6")
	h.says(0, "link failback prod --yes")
	r.decodes(a.Kafka, r.source, "f1 f2 f3 f4 f5 f6")
}

// A hosted registry has no topic that the link could mirror. The check finds its IDs in the records.
func TestSchemas_TheCheckARehearsalAndOneTopic(t *testing.T) {
	t.Parallel()
	a, h, r := StartHawser(t), StartHawser(t), startRegistries(t)
	there := producerFor(t, a.Kafka)
	write := func(to *kgo.Client, topic string, prefix []byte, payload string) {
		for range 5 {
			produce(t, to, &kgo.Record{Topic: topic, Value: append(prefix[:len(prefix):len(prefix)], payload...)})
		}
	}
	framed := func(id uint32) []byte { return endian.BigEndian.AppendUint32([]byte{0}, id) }
	r.source.Put(schematest.Entry{Subject: "orders-value", Version: 1, ID: 100_001, Schema: `"string"`})
	CreateTopic(t, there, "orders", 1, 1, nil)
	CreateTopic(t, there, "counts", 1, 1, nil)
	write(there, "orders", framed(100_001), "\x0ahello")
	write(there, "counts", endian.BigEndian.AppendUint64(nil, 50_000_000), "")
	h.says(0, "link create east --protect --source-bootstrap-server "+a.Kafka+quickLink)
	h.waitSays("link check east", "Records name schema IDs, such as 100001. The link copies no schemas")
	if out := h.says(1, "link check east", "SCHEMAS_UNRESOLVED"); strings.Count(out, "Records name schema IDs") != 1 {
		t.Fatal("numbers count as schema IDs")
	}
	h.says(1, "link update east"+r.flags()+",schema.sync.target.url=http://127.0.0.1:1/apis/ccompat/v7", "Apicurio")
	h.says(1, "link update east --config schema.sync.target.url=http://me:secret@127.0.0.1:1", "basic.auth.user.info")
	r.target.Intercept(func(rq *http.Request) int {
		return map[bool]int{true: http.StatusInternalServerError}[rq.Method == http.MethodPost]
	})
	h.says(0, "link update east"+r.flags())
	h.waitSays("link check east", "such as 100001. The target registry lacks them")
	r.target.Intercept(nil)
	h.waitSays("link status east", "PROTECTED. The source is live. This cluster mirrors 2 topics")
	eventually.Within(t, time.Minute, "a run has found nothing to do", func() (bool, string) {
		_, writes := r.target.Requests()
		_, code := h.CLI("link", "check", "east")
		return len(writes) == 0 && code == 0 && len(r.target.Entries()) == 2 && r.target.Entries()[0].Deleted, fmt.Sprint(writes)
	})
	r.target.Requests()

	h.says(0, "rehearse --link east --kafka 127.0.0.1:0 --duration 1ms", "The clone worked")
	h.says(0, "link failover east --dry-run", r.target.URL)
	h.says(0, "link update east --config schema.sync.enable=false")
	h.says(0, "link failover east --dry-run", "may stay in the mode IMPORT")
	h.says(0, "link update east --config schema.sync.enable=true")
	r.untouched(r.target)
	r.untouched(r.source)

	h.Command("east", "promote", "orders")
	h.WaitStatus("east", "orders", "STOPPED", 2*time.Minute)
	r.waitModes(r.target, "map[:READWRITE]")
	_, answer := r.target.Call("POST", "/subjects/orders-value/versions", `{"schema":"\"bytes\""}`)
	sameText(t, `{"id":300001}`, answer)
	write(producerFor(t, h.Kafka), "orders", framed(300_001), "\x0aworld")
	r.source.Put(schematest.Entry{Subject: "other", Version: 1, ID: 300_001, Schema: `"int"`})
	h.says(1, "mirror failback orders --no-lock --dry-run", "ID 300001 means two schemas")
	h.says(1, "link failback east --yes", "ID 300001 means two schemas", "Nothing was changed")
	r.source.Call("DELETE", "/subjects/other", "")
	r.source.Call("DELETE", "/subjects/other?permanent=true", "")
	h.says(0, "mirror failback orders --no-lock --dry-run", "Register 1 schema version")
	h.says(0, "mirror failback orders --no-lock --wait")
	_, answer = r.source.Call("GET", "/schemas/ids/300001", "")
	sameText(t, "true", fmt.Sprint(strings.Contains(answer, "bytes")))
	r.waitModes(r.target, "map[:IMPORT]")

	// A forced deletion fails the topics over, so it also opens the registry.
	h.says(0, "link delete east --with-live-mirrors --force", "Check the modes of both registries")
	r.waitModes(r.target, "map[:READWRITE]")
}

// With schema sync, the failback writes to the source registry, which needs its topic for that. Without it, the topic itself returns.
func TestSchemas_TheTopicOfTheSourceRegistry(t *testing.T) {
	t.Parallel()
	a, _ := startSecured(t)
	h, _ := startSecured(t)
	r := startRegistries(t)
	r.source.Put(schematest.Entry{Subject: "synced", Version: 1, ID: 1, Schema: `"int"`})
	source := producerFor(t, a.Kafka)
	for _, name := range []string{"synced", "other"} {
		CreateTopic(t, source, name, 1, 1, map[string]string{"cleanup.policy": "compact"})
		produce(t, source, &kgo.Record{Topic: name, Key: []byte(`{"keytype":"SCHEMA","subject":"` + name + `","version":1,"magic":1}`), Value: []byte("{}")})
	}
	h.says(0, "link create prod --protect --source-bootstrap-server "+a.Kafka+quickLink+r.flags())
	h.waitSays("link failover prod --dry-run", "1 topic on the source, without a fence")
	h.says(0, "link failover prod --yes", "FAILED OVER")
	if acls := a.says(0, "acl list", "other"); strings.Contains(acls, "synced") {
		t.Errorf("the registry's topic is fenced: %s", acls)
	}
	h.waitSays("link failback prod --dry-run", "denied its topic 'other' serves")
}
