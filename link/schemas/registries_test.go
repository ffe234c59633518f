package schemas

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/schemas/merge"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/schema/schematest"
)

func karapaceWorld(t *testing.T) *world {
	return newWorld(t, schematest.Quirks{Karapace: true}, schematest.Quirks{Karapace: true})
}

func (w *world) failBack() {
	w.t.Helper()
	w.step(pushplan.StepCopying)
	w.sync()
	w.topics(mirror.Active, mirror.Active)
	w.step(pushplan.StepEnded)
	w.sync()
}

func TestInheritedModesStayInherited(t *testing.T) {
	w := karapaceWorld(t)
	w.register(w.source, "a", "one")
	w.register(w.source, "b", "two")
	w.sync()
	w.failOver()
	w.register(w.source, "a", "three")
	w.register(w.target, "b", "four")
	w.sync()
	w.failBack()
	w.equal(w.source.Modes(), "map[:READWRITE]")
	w.equal(w.target.Modes(), "map[:IMPORT]")
	w.register(w.source, "a", "five")
	w.sync()
	w.equal(content(w.target), content(w.source))
}

func TestSwappedListsOfDeletedVersions(t *testing.T) {
	w := karapaceWorld(t)
	w.register(w.source, "a", "one")
	w.register(w.source, "a", "two")
	w.sync()
	w.call(w.source, "DELETE", "/subjects/a/versions/2", "")
	w.sync()
	w.equal(content(w.target), "a/1=1 -a/2=2")
	w.target.Requests()
	w.sync()
	w.untouched(w.target)
}

func TestAVersionBetweenTheListsIsNotDeleted(t *testing.T) {
	w := plainWorld(t)
	w.source.Intercept(func(rq *http.Request) int {
		if rq.URL.Path == "/schemas" && !rq.URL.Query().Has("deleted") {
			w.source.Put(schematest.Entry{Subject: "a", Version: 1, ID: 1, Schema: "one"})
		}
		return 0
	})
	r := w.newRun()
	defer r.close()
	c, err := r.source.list(t.Context())
	w.equal(fmt.Sprint(c.Subjects(), err), "[a] <nil>")
}

func TestAPlusInASubject(t *testing.T) {
	w := karapaceWorld(t)
	w.source.Put(schematest.Entry{Subject: "a+b", Version: 1, ID: 1, Schema: "one"})
	w.sync()
	w.equal(content(w.target), "a+b/1=1")
}

func TestModesThatCannotChange(t *testing.T) {
	old := schematest.Quirks{Karapace: true, FixedModes: true}
	newWorld(t, schematest.Quirks{}, old).sync("SCHEMA_REGISTRY_UNSUITABLE", "Use a registry with the mode IMPORT")

	w := newWorld(t, old, schematest.Quirks{})
	w.register(w.source, "a", "one")
	w.sync()
	w.failOver()
	w.register(w.target, "a", "two")
	w.step(pushplan.StepCopying)
	w.sync("SCHEMA_REGISTRY_UNSUITABLE", "Copy the new schemas with its own tools")
	w.equal(w.Unfinished(), "")
}

func TestARestoredClusterWritesToNoRegistry(t *testing.T) {
	w := plainWorld(t)
	w.sync()
	w.register(w.source, "a", "one")
	w.source.Requests()
	w.target.Requests()
	w.update(meta.PutRestore(&meta.Restore{Started: true, Links: []kafka.TopicID{linkID}}))
	w.sync("restore-status")
	w.topics(mirror.Stopped, mirror.Stopped)
	w.sync("restore-status")
	w.untouched(w.source)
	w.untouched(w.target)
	w.update(meta.DeleteRestore())
	w.sync()
	w.equal(w.register(w.target, "a", "two"), 200_001)
}

func TestATargetThatIsReplacedInAnOutage(t *testing.T) {
	w := plainWorld(t)
	w.register(w.source, "a", "one")
	w.sync()
	w.source.Intercept(down)
	w.failOver()
	w.target = schematest.StartServer(t, schematest.Quirks{})
	w.configure(map[string]string{"schema.sync.target.url": w.target.URL})
	w.sync()
	w.equal(w.register(w.target, "b", "two"), 200_001)
	w.equal(w.target.Modes(), "map[:READWRITE]")
}

// The target may lack the source's last schemas, and only the operator can change that.
func TestARefusedLoginShowsAfterAFailover(t *testing.T) {
	w := plainWorld(t)
	w.sync()
	w.failOver()
	w.source.Intercept(func(*http.Request) int { return http.StatusUnauthorized })
	w.sync("HTTP 401")
}

func TestLevelsDoNotRefuseAFailback(t *testing.T) {
	w := plainWorld(t)
	w.sync()
	w.failOver()
	w.source.Intercept(func(rq *http.Request) int { return map[bool]int{true: http.StatusForbidden}[rq.URL.Path == "/config"] })
	lines, err := w.Preview(t.Context())
	w.equal(fmt.Sprint(strings.Contains(fmt.Sprint(lines), "HTTP 403"), err), "true <nil>")
}

func TestResponsesAreBounded(t *testing.T) {
	empty := func(n int) string { return "[" + strings.Repeat("{},", n) + "{}]" }
	for _, c := range []struct{ path, body, want string }{
		{"/schemas", empty(versionsMax), "entries"},
		{"/schemas", `[{"references":` + empty(20*versionsMax) + `}]`, "values"},
		{"/schemas", `[{"subject":"` + strings.Repeat("x", 3000) + `","version":1,"id":1,"schema":"x"}]`, "more than 2000 bytes"},
		{"/contexts", `[".` + strings.Repeat("x", 300) + `"]`, "more than 255 bytes"},
		{"/contexts", "", "128 MiB"},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, rq *http.Request) {
			if rq.URL.Path != c.path {
				fmt.Fprint(out, "[]")
				return
			}
			_, err := fmt.Fprint(out, c.body)
			for spaces := bytes.Repeat([]byte(" "), 1<<20); c.body == "" && err == nil; {
				_, err = out.Write(spaces)
			}
		}))
		w := plainWorld(t)
		w.configure(map[string]string{"schema.sync.source.url": server.URL})
		if got := fmt.Sprint(w.Run(t.Context())); !strings.Contains(got, c.want) {
			t.Errorf("the problems are %.500s, want %q", got, c.want)
		}
		server.Close()
	}
}

func TestACheckNeedsNoRequestForEachTopic(t *testing.T) {
	w := largeWorld(t)
	w.configure(map[string]string{"schema.sync.enable": "false"})
	w.source.Put(schematest.Entry{Subject: "new", Version: 1, ID: 10_001, Schema: "new"})
	seen := map[string][]merge.Sighting{}
	for i := range 10_001 {
		seen[fmt.Sprintf("topic-%05d", i)] = []merge.Sighting{{ID: i + 1, Likely: true}}
	}
	r := w.newRun()
	defer r.close()
	w.equal(fmt.Sprint(r.unresolved(t.Context(), seen)), "map[{10001  true}:true] <nil>")
	requests, _ := w.target.Requests()
	w.equal(requests, 24)
}

func TestAFailbackWaitsForTheSourceOnlyWithNewSchemas(t *testing.T) {
	w := plainWorld(t)
	w.register(w.source, "orders", "one")
	w.sync()
	w.failOver()
	w.register(w.target, "orders", "two")
	w.step(pushplan.StepCopying)
	w.sync()
	waiting, slow, ended := make(chan struct{}, 1), make(chan struct{}), make(chan struct{})
	answer := sync.OnceFunc(func() { close(slow) })
	w.source.Intercept(func(*http.Request) int {
		wakeup.Send(waiting)
		<-slow
		return 0
	})
	go func() {
		defer close(ended)
		w.Run(t.Context())
	}()
	defer func() { answer(); <-ended }()
	<-waiting
	returned := func(since int64) bool {
		done, err := w.Returned(since)
		w.equal(err, nil)
		return done
	}
	since := w.clock.Load()
	eventually.True(t, "the failback continues without the source", func() bool { return returned(since) })

	w.register(w.target, "orders", "three")
	since = w.clock.Load()
	eventually.True(t, "the target was listed again", func() bool {
		w.equal(returned(since), false)
		w.mu.Lock()
		defer w.mu.Unlock()
		return w.comparedMs > since
	})
	w.equal(returned(since), false)
	answer()
	<-ended
	w.sync()
	w.equal(returned(since), true)
	w.equal(content(w.source), content(w.target))

	// A source that has failed may come back without them.
	w.source.Intercept(down)
	w.sync("503")
	since = w.clock.Load()
	for range 2 {
		done, err := w.Returned(since)
		w.equal(fmt.Sprint(done, " ", failureOf(err).reason), "false "+mirror.RegistryUnavailable)
		w.sync("503")
	}
}
