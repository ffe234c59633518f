//go:build e2e

package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// largeCluster makes the page see 1,000 links and 10,000 topics. It repeats the first entry of the broker's responses under new names.
const largeCluster = `{
	const real = window.fetch;
	window.fetch = async (path, options) => {
		const response = await real(path.replace(/link-\d+/, "east"), options), list = path.split("?")[0].split("/").pop();
		const length = { links: 1000, mirrors: 10000, topics: 10000 }[list];
		if (!length || path.includes("size_of")) return response;
		const first = (await response.json()).data.find((one) => !one.is_internal); // the page would hide all
		return Response.json({ data: Array.from({ length }, (_, i) =>
			({ ...first, link_name: "link-" + i % 1000, mirror_topic_name: "topic-" + i, topic_name: "topic-" + i })) });
	};
}`

// requests counts the different requests that the page has sent since an earlier call.
func (p *person) requests() int {
	p.t.Helper()
	return evaluate[int](p, `((names) => (performance.clearResourceTimings(), new Set(names).size))(
		performance.getEntriesByType("resource").filter((one) => one.initiatorType === "fetch").map((one) => one.name))`)
}

// linkRequestsMax is what the page of a link asks for, with any number of topics.
const linkRequestsMax = 12

// TestConsole_DrawsLittleOfALargeCluster counts elements and requests, because the time to draw them depends on the machine.
func TestConsole_DrawsLittleOfALargeCluster(t *testing.T) {
	t.Parallel()
	src, h := StartHawser(t), StartHawser(t, "--set", "hawser.cluster.name=west")
	CreateTopics(t, byHand(t, src.Kafka), "orders", "prices")
	h.CreateLink("east", src.Kafka, map[string]string{"link.purpose": "sharing", "remote.cluster.name": "east"})
	h.CreateMirror("east", "orders")
	lost := StartHawser(t)
	CreateTopics(t, byHand(t, lost.Kafka), "clicks")
	h.CreateLink("prices", src.Kafka, map[string]string{"link.purpose": "sharing", "remote.cluster.name": "east"})
	h.CreateMirror("prices", "prices")
	h.CreateLink("clicks", lost.Kafka, map[string]string{"link.purpose": "sharing", "remote.cluster.name": "south"})
	h.CreateMirror("clicks", "clicks")
	lost.Kill()
	p := atPage(t, h.HTTP)
	p.sees("3 links", "1 link needs attention", "Interrupted")
	if boxes := evaluate[int](p, `document.querySelectorAll(".cluster").length`); boxes != 3 {
		t.Errorf("the map has %d boxes for 3 clusters", boxes)
	}
	p.inspects("map-three")
	p.clicks("New link")
	p.clicks("Share topics*")
	p.inspects("new-purpose")
	p.clicks("Links")

	fatal(t, p.page.Run(largeCluster))
	isSmall := func(name string, requests int) {
		t.Helper()
		elements, sent := evaluate[int](p, `document.querySelectorAll("*").length`), p.requests()
		if elements > 2000 || sent > requests {
			t.Errorf("the page of %s has %d elements, and has sent %d different requests", name, elements, sent)
		}
	}
	p.sees("1,000 links", "1 to 50 of 1,000")
	p.photographs("table")
	p.clicks("link-7")
	p.sees("1 to 25 of 10,000")
	p.requests()
	p.refreshes()
	isSmall("a link", linkRequestsMax)
	p.clicks("Topics")
	p.sees("Create a topic", "topic-0", "unknown")
	isSmall("topics", linkRequestsMax+3)
}

// growingStandby starts a standby with the link prod. grow gives its source the topics with the numbers from and to, exclusive, and waits for their copies.
func growingStandby(t *testing.T) (h *Hawser, grow func(from, to int)) {
	src, h := StartHawser(t), StartHawser(t)
	h.says(0, "link create prod --protect --source-bootstrap-server "+src.Kafka+" --config auto.create.mirror.topics.interval.ms=1000,check.interval.ms=5000")
	source := byHand(t, src.Kafka)
	return h, func(from, to int) {
		var names []string
		for i := from; i < to; i++ {
			names = append(names, fmt.Sprintf("topic-%04d", i))
		}
		for some := range slices.Chunk(names, 100) { // a larger request can time out on a busy machine
			CreateTopics(t, source, some...)
		}
		eventually.Within(t, 15*time.Minute, "the link has all topics", func() (bool, any) {
			status := h.Must("GET", h.path("/links/prod/status"), nil)
			return status["topics_on_source"] == float64(to) && status["state"] == "PROTECTED", status["summary"]
		})
	}
}

// reloadsUntil loads the page again, and returns the ms from the navigation until the browser has drawn a text.
func (p *person) reloadsUntil(text string) (ms float64) {
	p.t.Helper()
	var script map[string]any
	fatal(p.t, p.page.Call("Page.enable", map[string]any{}, nil))
	fatal(p.t, p.page.Call("Page.addScriptToEvaluateOnNewDocument", map[string]any{"source": fmt.Sprintf(`new MutationObserver((_, observer) => {
		if (!document.getElementById("page")?.textContent.includes(%q)) return;
		observer.disconnect();
		requestAnimationFrame(() => setTimeout(() => window.usable = performance.now()));
	}).observe(document, { childList: true, subtree: true })`, text)}, &script))
	fatal(p.t, p.page.Run(`window.usable = 0; setTimeout(() => location.reload())`))
	eventually.Within(p.t, time.Minute, "the page has "+text, func() (bool, error) {
		err := p.page.Eval("window.usable || 0", &ms)
		return ms > 0, err
	})
	fatal(p.t, p.page.Call("Page.removeScriptToEvaluateOnNewDocument", script, nil))
	return ms
}

// TestConsole_EachPageWithManyTopics measures how long each page takes to load, if a link mirrors 10,000 topics.
func TestConsole_EachPageWithManyTopics(t *testing.T) {
	tier.Bench(t) // it measures, so it runs alone
	n := tier.Size("HAWSER_CONSOLE_TOPICS", 10_000, 10_000)
	h, grow := growingStandby(t)
	grow(0, n)
	var committed kadm.Offsets
	for i := range n {
		committed.AddOffset(fmt.Sprintf("topic-%04d", i), 0, 0, -1)
	}
	fatal(t, kadm.NewClient(Client(t, h.Kafka)).CommitAllOffsets(testContext(t), "billing", committed))
	p := atPage(t, h.HTTP)
	p.sees("1 link")
	for _, at := range []struct{ page, shows string }{
		{"", "1 link"}, {"link/prod", "Select topics to"}, {"new", "Where will the applications run?"}, {"topics", "topic-0003"}, {"topics/topic-0003", "Show records"},
		{"groups", "billing"}, {"groups/billing", "Preview the reset"}, {"trends", "Time"}, {"permissions", "Save user"}, {"brokers", "Rack"}, {"brokers/1", "Configs of broker 1"},
	} {
		p.opens(at.page)
		p.sees(at.shows)
		times := []float64{p.reloadsUntil(at.shows), p.reloadsUntil(at.shows), p.reloadsUntil(at.shows)}
		slices.Sort(times)
		t.Logf("#%s with %d topics: %.0f ms", at.page, n, times)
		if times[1] > 2000 {
			tier.TooSlow(t, "#%s is usable after %.0f ms, want 2,000 at most", at.page, times[1])
		}
	}
}

// TestConsole_ManyMirrorTopics measures the time from the navigation until the page of a link shows its state and its topics.
func TestConsole_ManyMirrorTopics(t *testing.T) {
	tier.Bench(t) // it measures, so it runs alone
	n := tier.Size("HAWSER_CONSOLE_TOPICS", 5000, 5000)
	h, create := growingStandby(t)
	p := atPage(t, h.HTTP+"/#link/prod")
	load := func() (ms float64, requests int) {
		ms = p.reloadsUntil("Select topics to")
		p.sees("No group has committed", "Link prod")
		p.refreshes()
		return ms, p.requests()
	}
	create(0, 5)
	_, few := load()
	fatal(t, p.page.Run(`location.hash = "brokers"`)) // so that the page does not slow the creation down
	create(5, n)
	fatal(t, p.page.Run(`location.hash = "link/prod"`))
	var times []float64
	for range 5 {
		ms, many := load()
		if many > few || many > linkRequestsMax {
			t.Errorf("the page sends %d different requests with %d topics, and %d with 5", many, n, few)
		}
		times = append(times, ms)
	}
	search := evaluate[float64](p, `((field, begun) => (field.value = "-0003", field.dispatchEvent(new Event("input")), document.body.offsetHeight, performance.now() - begun))(
		document.querySelector(".tools input"), performance.now())`)
	slices.Sort(times)
	t.Logf("%d mirror topics: usable after %.0f ms in five loads, a search takes %.0f ms, %d different requests as with 5 topics", n, times, search, few)
	if times[2] > 1000 {
		tier.TooSlow(t, "the page is usable after %.0f ms, want 1,000 at most", times[2])
	}
}
