package schemas

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/schemas/merge"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/meta/metatest"
	"github.com/hawserio/hawser/schema/schematest"
)

// world is a link with two mirror topics and two registries. The test moves the topics and starts each run.
type world struct {
	*Syncer
	t              testing.TB
	source, target *schematest.Server
	verbs          []string // of the audit log
	clock          atomic.Int64
}

var linkID, topicIDs = kafka.TopicID{1}, []kafka.TopicID{{2}, {3}}

func newWorld(t testing.TB, source, target schematest.Quirks) *world {
	w := &world{t: t, source: schematest.StartServer(t, source), target: schematest.StartServer(t, target)}
	broker := &local.Broker{Metadata: metatest.NewMemory(t), Logger: slog.New(slog.DiscardHandler),
		Now: func() time.Time { return time.UnixMilli(w.clock.Add(1)) }, Audit: func(list ...event.AuditEntry) { w.verbs = append(w.verbs, list[0].Verb) }}
	w.Syncer = &Syncer{Broker: broker}
	w.restart()
	w.update(meta.PutLink(&meta.Link{ID: linkID, Name: "prod"}))
	w.configure(map[string]string{"schema.sync.enable": "true", "schema.sync.source.url": w.source.URL, "schema.sync.target.url": w.target.URL,
		"schema.sync.source.basic.auth.user.info": schematest.UserInfo, "schema.sync.target.basic.auth.user.info": schematest.UserInfo})
	for _, id := range topicIDs {
		w.update(meta.PutTopic(&meta.Topic{ID: id, Name: fmt.Sprint("t", id[0]), Partitions: 1}))
	}
	w.topics(mirror.Active, mirror.Active)
	return w
}

func plainWorld(t testing.TB) *world { return newWorld(t, schematest.Quirks{}, schematest.Quirks{}) }

func (w *world) restart() {
	w.Syncer = &Syncer{Broker: w.Broker, Link: linkID, Name: "prod", CheckFiles: func(map[string]string) error { return nil }, Poke: func() {}}
}

func (w *world) update(changes ...meta.Change) {
	w.t.Helper()
	if err := w.Broker.Metadata.Update(context.Background(), func(*meta.Image) ([]meta.Change, error) { return changes, nil }); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) configure(configs map[string]string) {
	link := *w.Broker.Metadata.Image().Links[linkID]
	all := settings.All(&link)
	maps.Copy(all, configs)
	link.Configs, link.Secrets = settings.Split(all)
	w.update(meta.PutLink(&link))
}

func (w *world) topics(states ...mirror.State) {
	for i, state := range states {
		w.update(meta.PutMirror(&meta.Mirror{Topic: topicIDs[i], Link: linkID, SourceTopic: fmt.Sprint("t", i), State: state.String()}))
	}
}

func (w *world) step(step pushplan.Step) {
	w.update(meta.PutSwitchover(meta.Switchover{Link: linkID, Step: string(step)}))
}

// sync runs often enough to pass a phase, and checks the problems of the last run.
func (w *world) sync(want ...string) {
	w.t.Helper()
	w.Run(context.Background())
	got := fmt.Sprint(w.Run(context.Background()))
	if len(want) == 0 && got != "[]" || slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(got, text) }) {
		w.t.Fatalf("the problems are %s, want %q", got, want)
	}
}

func (w *world) failOver() {
	w.t.Helper()
	w.topics(mirror.Stopped, mirror.Stopped)
	w.step(pushplan.StepHere)
	w.sync()
}

func (w *world) equal(got, want any) {
	w.t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		w.t.Fatalf("got  %v\nwant %v", got, want)
	}
}

func (w *world) call(s *schematest.Server, method, path, body string) string {
	w.t.Helper()
	status, answer := s.Call(method, path, body)
	if status != http.StatusOK {
		w.t.Fatalf("%s %s: %s", method, path, answer)
	}
	return answer
}

// register does what a producer does, and returns the ID.
func (w *world) register(s *schematest.Server, subject, text string, references ...schematest.Reference) (id int) {
	w.t.Helper()
	body, _ := json.Marshal(schematest.Entry{Schema: text, References: references})
	fmt.Sscanf(w.call(s, "POST", versionsPath(subject), string(body)), `{"id":%d}`, &id)
	return id
}

// content shows the versions of users.
func content(s *schematest.Server) string {
	var words []string
	for _, e := range s.Entries() {
		if !merge.IsReserved(e.Subject) {
			words = append(words, fmt.Sprintf("%s%s/%d=%d", map[bool]string{true: "-"}[e.Deleted], e.Subject, e.Version, e.ID))
		}
	}
	return strings.Join(words, " ")
}

func (w *world) untouched(s *schematest.Server) {
	w.t.Helper()
	_, writes := s.Requests()
	w.equal(writes, "[]")
}

func down(*http.Request) int { return http.StatusServiceUnavailable }

func TestTheTargetFollows(t *testing.T) {
	w := plainWorld(t)
	rules := `{"encodingRules":[{"name":"x","kind":"NEW"}]}`
	w.source.Put(schematest.Entry{Subject: "ruled", Version: 4, ID: 40, Type: "JSON", Schema: "{}", RuleSet: json.RawMessage(rules)})
	w.register(w.source, "z/common.proto", "common")
	w.register(w.source, "orders", "one", schematest.Reference{Name: "c", Subject: "z/common.proto", Version: 1})
	w.register(w.source, "orders", "two")
	w.register(w.source, ":.test:orders", "other")
	w.register(w.source, "..", "dots")
	w.call(w.source, "PUT", "/config", `{"compatibility":"FULL"}`)
	w.call(w.source, "PUT", "/config/orders", `{"compatibility":"NONE"}`)
	w.call(w.source, "PUT", "/config/:.test:", `{"compatibility":"FORWARD"}`)
	w.source.Requests()
	w.sync()
	w.untouched(w.source)
	w.equal(slices.DeleteFunc(w.target.Entries(), func(e schematest.Entry) bool { return merge.IsReserved(e.Subject) }), w.source.Entries())
	w.equal(w.target.Levels(), w.source.Levels())
	w.equal(w.target.Modes(), "map[:IMPORT :.test::IMPORT]")
	w.equal(w.verbs, "[close-schema-registry close-schema-registry sync-schemas sync-delete-schemas sync-schema-compatibility]")

	w.call(w.source, "DELETE", "/subjects/orders/versions/1", "")
	w.call(w.source, "DELETE", "/subjects/z%2Fcommon.proto", "")
	w.call(w.source, "DELETE", "/config/orders", "")
	w.sync()
	w.equal(content(w.target), content(w.source))
	w.equal(w.target.Levels(), w.source.Levels())
	w.target.Requests()
	w.sync()
	w.untouched(w.target)
	w.equal(*w.Info().Missing, 0)
}

func TestOneRefusalDoesNotStopTheOthers(t *testing.T) {
	w := plainWorld(t)
	w.register(w.source, "a", "one")
	w.register(w.source, "b", "two")
	w.target.Intercept(func(rq *http.Request) int {
		return map[bool]int{true: http.StatusUnprocessableEntity}[rq.URL.Path == "/subjects/a/versions"]
	})
	w.sync("SCHEMA_REFUSED", "register 'a' version 1 (ID 1)")
	w.equal(content(w.target), "b/1=2")
	w.equal(fmt.Sprint(*w.Info().Missing, w.Info().SyncedAt.IsZero()), "1 true")
}

func TestEveryReturnedIDIsCompared(t *testing.T) {
	w := plainWorld(t)
	w.sync()
	w.register(w.source, "a", "one")
	w.target.Intercept(func(rq *http.Request) int {
		if rq.Method == http.MethodPost {
			w.target.Put(schematest.Entry{Subject: "a", Version: 1, ID: 9, Schema: "other"})
		}
		return 0
	})
	w.equal(strings.Contains(fmt.Sprint(w.Run(t.Context())), "has answered with ID 9"), true)
}

func TestTwoOutages(t *testing.T) {
	w := plainWorld(t)
	w.register(w.source, "orders", "one")
	w.register(w.source, "old", "old")
	w.call(w.source, "PUT", "/mode/old", `{"mode":"READWRITE"}`)
	w.sync()
	w.register(w.source, "orders", "unmirrored")
	w.source.Intercept(down)
	w.failOver()
	w.equal(w.register(w.target, "orders", "two"), 200_001)
	w.register(w.target, "refunds", "three", schematest.Reference{Name: "o", Subject: "orders", Version: 2})
	w.register(w.target, "old", "new")
	w.call(w.target, "DELETE", "/subjects/old/versions/1", "")
	w.call(w.target, "PUT", "/config/refunds", `{"compatibility":"FULL"}`)
	_, err := w.Preview(t.Context())
	w.equal(failureOf(err).reason, mirror.RegistryUnavailable)

	w.source.Intercept(nil)
	w.source.Requests()
	w.sync()
	w.equal(content(w.target), "-old/1=2 old/2=200003 orders/1=1 orders/2=200001 -orders/3=3 refunds/1=200002")
	lines, err := w.Preview(t.Context())
	for _, want := range []string{"3 schema versions in " + w.source.URL, "'orders' version 3 (ID 200001) instead of version 2", "hawser.reserved.400000",
		"softly: 'old' version 1", "FULL for refunds"} {
		if !strings.Contains(fmt.Sprint(lines), want) || err != nil {
			t.Fatalf("the plan lacks %q: %v %v", want, lines, err)
		}
	}
	w.untouched(w.source)

	w.step(pushplan.StepCopying)
	since := w.clock.Load()
	w.equal(fmt.Sprint(w.Returned(since)), "false <nil>")
	w.sync()
	w.equal(fmt.Sprint(w.Returned(since)), "true <nil>")
	w.equal(w.source.Modes(), "map[:READWRITE old:READWRITE]")
	w.equal(w.register(w.source, "foreign", "four"), 400_001)
	w.equal(w.register(w.target, "late", "five"), 200_004)
	w.topics(mirror.Active, mirror.Active)
	w.step(pushplan.StepEnded)
	w.equal(w.Unfinished(), "The target registry is not synced from the source registry again yet.")
	w.sync()
	w.equal(content(w.source), "foreign/1=400001 late/1=200004 -old/1=2 old/2=200003 orders/1=1 orders/2=3 orders/3=200001 refunds/1=200002")
	w.equal(w.source.Levels(), "map[:BACKWARD refunds:FULL]")
	w.equal(w.target.Modes(), "map[:IMPORT]")
	w.equal(w.Unfinished(), "")

	// The source answers, so its last schema arrives with its version before the target opens.
	id := w.register(w.source, "orders", "six")
	w.failOver()
	w.equal(strings.Contains(content(w.target), fmt.Sprint(" orders/4=", id)), true)
	w.equal(w.register(w.target, "orders", "seven"), 600_001)
}

func TestAFailoverOutlastsBothRegistriesAndARestart(t *testing.T) {
	w := plainWorld(t)
	w.sync()
	w.source.Put(schematest.Entry{Subject: "a", Version: 1, ID: 250_000, Schema: "one"})
	w.target.Intercept(down)
	w.sync("SCHEMA_REGISTRY_UNAVAILABLE")

	// A run hangs in a request to the lost source. The failover ends it.
	hangs, ended := make(chan struct{}, 1), make(chan struct{})
	w.source.Intercept(func(rq *http.Request) int {
		select {
		case hangs <- struct{}{}:
		default:
		}
		<-rq.Context().Done()
		return http.StatusServiceUnavailable
	})
	go func() {
		w.Run(t.Context())
		close(ended)
	}()
	<-hangs
	w.topics(mirror.Stopping)
	w.Notice()
	select {
	case <-ended:
	case <-time.After(requestMax - 5*time.Second):
		t.Fatal("the run still waits for the source")
	}
	w.sync("target registry")
	w.equal(strings.Contains(w.Unfinished(), "does not accept new schemas yet"), true)

	w.restart()
	w.configure(map[string]string{"cluster.link.paused": "true"})
	w.target.Intercept(nil)
	w.sync()
	w.equal(w.register(w.target, "b", "two"), 400_001)
}

func TestTheSyncGoesOnAfterOneTopicHasMoved(t *testing.T) {
	w := plainWorld(t)
	w.sync()
	w.topics(mirror.Stopped)
	w.sync()
	w.register(w.target, "moved", "one")
	w.call(w.target, "PUT", "/config/moved", `{"compatibility":"FULL"}`)
	w.register(w.source, "stayed", "two")
	w.source.Requests()
	w.sync()
	w.equal(content(w.target), "moved/1=200001 stayed/1=1")
	w.equal(w.target.Modes(), "map[:READWRITE]")

	// Without a failback, nothing is written to the source.
	w.update(meta.DeleteMirror(topicIDs[0]))
	w.sync()
	w.equal(w.target.Modes(), "map[:IMPORT]")
	w.untouched(w.source)
}

// The broker is killed before each request of a failback in turn. Whatever the operator does next, the source gets its modes back.
func TestModesAreRestored(t *testing.T) {
	for then, next := range map[string]func(*world){
		"goes on":  func(*world) {},
		"cancels":  func(w *world) { w.step(pushplan.StepHere) },
		"disables": func(w *world) { w.configure(map[string]string{"schema.sync.enable": "false"}) },
	} {
		left := 0
		for kill, finished := int64(1), false; !finished; kill++ {
			w := plainWorld(t)
			w.register(w.source, "a", "one")
			w.call(w.source, "PUT", "/mode/a", `{"mode":"READONLY"}`)
			w.sync()
			w.failOver()
			w.register(w.target, "a", "two")
			w.register(w.target, "b", "three")
			w.step(pushplan.StepCopying)
			var writes atomic.Int64
			w.source.Intercept(func(rq *http.Request) int {
				if rq.Method != http.MethodGet {
					writes.Add(1)
				}
				return map[bool]int{true: http.StatusServiceUnavailable}[writes.Load() >= kill]
			})
			finished = len(w.Run(t.Context())) == 0
			if strings.Contains(fmt.Sprint(w.source.Modes()), modeImport) {
				left++
				w.equal(strings.Contains(w.Unfinished(), "may still be in the mode IMPORT"), true)
			}
			w.source.Intercept(nil)
			w.restart()
			next(w)
			w.sync()
			w.equal(w.source.Modes(), "map[:READWRITE a:READONLY]")
			w.equal(w.Unfinished(), "")
			if then == "goes on" {
				w.equal(content(w.source), content(w.target))
				w.equal(w.register(w.source, "c", "four"), 400_001)
			}
		}
		if left == 0 {
			t.Fatal("no kill has left a mode behind")
		}
	}
}

func TestAnIDWithTwoSchemasStopsTheFailback(t *testing.T) {
	w := plainWorld(t)
	w.register(w.source, "a", "one")
	w.sync()
	w.failOver()
	w.source.Put(schematest.Entry{Subject: "a", Version: 1, ID: 1, Schema: "one // formatted by another registry"})
	w.sync()
	w.source.Put(schematest.Entry{Subject: "theirs", Version: 1, ID: w.register(w.target, "ours", "two"), Schema: "three"})
	w.source.Requests()
	_, err := w.Preview(t.Context())
	w.equal(failureOf(err).reason, mirror.SchemaIDConflict)
	w.step(pushplan.StepCopying)
	w.sync("ID 200001 means two schemas", "'ours'", "'theirs'")
	returned, err := w.Returned(0)
	w.equal(fmt.Sprint(returned, " ", failureOf(err).reason), "false SCHEMA_ID_CONFLICT")
	w.untouched(w.source)
}

func TestUnsuitableTargetsStayAsTheyWere(t *testing.T) {
	for want, build := range map[string]func() *world{
		"Apicurio: it has no modes": func() *world {
			return newWorld(t, schematest.Quirks{}, schematest.Quirks{NoModes: true, IgnoresIDs: true})
		},
		"Apicurio: it was asked for ID 200000, and has assigned 1": func() *world {
			return newWorld(t, schematest.Quirks{}, schematest.Quirks{IgnoresIDs: true})
		},
		"applications may be using it": func() *world {
			w := plainWorld(t)
			w.register(w.target, "production", "two")
			return w
		},
		"lead to the same registry": func() *world {
			w := plainWorld(t)
			w.configure(map[string]string{"schema.sync.source.url": w.target.URL + "/."})
			return w
		},
	} {
		w := build()
		w.register(w.source, "a", "one")
		before := fmt.Sprint(w.target.Entries(), w.target.Modes())
		w.sync("SCHEMA_REGISTRY_UNSUITABLE", want)
		w.equal(fmt.Sprint(w.target.Entries(), w.target.Modes()), before)
		w.target.Requests()
		w.sync(want)
		w.untouched(w.target)
	}
}

func TestASourceWithoutAListOrModes(t *testing.T) {
	w := newWorld(t, schematest.Quirks{NoListing: true, NoModes: true, IgnoresIDs: true}, schematest.Quirks{})
	w.register(w.source, "a", "one")
	w.register(w.source, "a", "two")
	w.register(w.source, "b", "three")
	w.call(w.source, "DELETE", "/subjects/b", "")
	w.sync()
	w.equal(content(w.target), "a/1=1 a/2=2 -b/1=3")
	w.failOver()
	w.register(w.target, "a", "four")
	_, err := w.Preview(t.Context())
	w.equal(failureOf(err).reason, mirror.RegistryUnsuitable)
}

func TestConnections(t *testing.T) {
	w := plainWorld(t)
	w.register(w.source, "a", "one")
	secure := httptest.NewUnstartedServer(w.source.Handler())
	secure.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	secure.StartTLS()
	defer secure.Close()
	other := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, rq *http.Request) {
		if strings.HasPrefix(rq.URL.Path, "/moved") {
			http.Redirect(out, rq, w.source.URL+strings.TrimPrefix(rq.URL.Path, "/moved"), http.StatusFound)
			return
		}
		http.Error(out, "private page", http.StatusNotFound)
	}))
	defer other.Close()
	for url, want := range map[string]string{secure.URL: "certificate", other.URL: "is not a schema registry", other.URL + "/moved": "redirects"} {
		w.configure(map[string]string{"schema.sync.source.url": url})
		w.sync(want)
		w.equal(strings.Contains(w.Problem(), "private"), false)
	}
	w.configure(map[string]string{"schema.sync.source.url": secure.URL, "schema.sync.source.basic.auth.user.info": "reader:wrong",
		"schema.sync.source.ssl.truststore.certificates": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw}))})
	w.sync("HTTP 401", "schema.sync.source.basic.auth.user.info")
	w.untouched(w.target)
	w.configure(map[string]string{"schema.sync.source.basic.auth.user.info": schematest.UserInfo})
	w.sync()
	w.equal(content(w.target), "a/1=1")

	// A file that links may no longer use stops the sync, but not the failover.
	w.configure(map[string]string{"schema.sync.source.ssl.keystore.location": "/not/listed.pem"})
	w.CheckFiles = func(configs map[string]string) error {
		return map[bool]error{true: errors.New("not allowed")}[configs["ssl.keystore.location"] != ""]
	}
	w.sync("MISCONFIGURATION_ERROR", "not allowed")
	w.topics(mirror.Stopped)
	w.sync("not allowed")
	w.equal(w.target.Modes(), "map[:READWRITE]")
}

func TestUnresolved(t *testing.T) {
	w := plainWorld(t)
	w.register(w.source, ":.test:a", "one")
	w.sync()
	w.source.Put(schematest.Entry{Subject: "b", Version: 1, ID: 2, Schema: "two"})
	seen := map[string][]merge.Sighting{"t": {{ID: 1, Likely: true}, {ID: 2}, {ID: 3, Likely: true}, {ID: 4}}}
	w.configure(map[string]string{"schema.sync.enable": "false"})
	for _, c := range []struct {
		unset, want string
	}{{"", "map[{2  false}:true] <nil>"}, {"source", "map[{3  true}:true] <nil>"}, {"target", "map[{1  true}:true {3  true}:true] <nil>"}} {
		if c.unset != "" {
			w.configure(map[string]string{"schema.sync." + c.unset + ".url": ""})
		}
		r := w.newRun()
		w.equal(fmt.Sprint(r.unresolved(t.Context(), seen)), c.want)
		r.close()
	}
}

// largeWorld has 10,000 subjects that are in sync.
func largeWorld(tb testing.TB) *world {
	w := plainWorld(tb)
	w.sync()
	for i := range 10_000 {
		e := schematest.Entry{Subject: fmt.Sprint("topic-", i), Version: 1, ID: i + 1, Schema: fmt.Sprintf(`{"doc":"%0500d"}`, i)}
		w.source.Put(e)
		w.target.Put(e)
	}
	w.source.Requests()
	w.target.Requests()
	return w
}

func TestAnIdleSyncNeedsNoRequestForEachSchema(t *testing.T) {
	w := largeWorld(t)
	w.equal(w.Run(t.Context()), "[]")
	for s, want := range map[*schematest.Server]int{w.source: 48, w.target: 51} {
		all, writes := s.Requests()
		w.equal(fmt.Sprint(all, writes), fmt.Sprint(want, " []"))
	}
}

func BenchmarkIdleSync(b *testing.B) {
	w := largeWorld(b)
	for b.Loop() {
		w.equal(w.Run(b.Context()), "[]")
	}
	source, _ := w.source.Requests()
	target, _ := w.target.Requests()
	b.ReportMetric(float64(source+target)/float64(b.N), "requests/op")
}
