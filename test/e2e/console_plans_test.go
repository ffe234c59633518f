//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/eventually"
)

// TestConsole_ALinkLeavesTheTopicsOfAnotherAlone has two links between the same clusters.
func TestConsole_ALinkLeavesTheTopicsOfAnotherAlone(t *testing.T) {
	t.Parallel()
	a, b := StartHawser(t), StartHawser(t)
	a.mustCreateLink("both", b.Cluster, map[string]string{"link.mode": "BIDIRECTIONAL", "bootstrap.servers": b.Kafka, "link.purpose": "sharing"})
	b.mustCreateLink("both", a.Cluster, map[string]string{"link.mode": "BIDIRECTIONAL", "bootstrap.servers": a.Kafka, "link.purpose": "sharing"})
	b.CreateLink("feed", a.Kafka, nil)
	source := byHand(t, a.Kafka)
	linkOf := map[string]string{"own": "both", "second": "both", "foreign": "feed"}
	for topic, link := range linkOf {
		CreateTopic(t, source, topic, 1, 1, nil)
		b.CreateMirror(link, topic)
	}
	p := atPage(t, a.HTTP+"/#link/both")
	p.sees("Read-only copy", "Copying")
	p.seesNot("no longer live")
	for topic, link := range linkOf {
		b.Command(link, "failover", topic)
		b.WaitStatus(link, topic, "STOPPED", time.Minute)
		write(t, source, topic, 0, 10, "only here")
		a.eventuallyOrder("both", "truncate-and-restore?validate_only=true", topic) // by its name, a topic can change its link
	}
	leavesForeign := func() {
		t.Helper()
		for _, command := range []string{"mirror truncate-and-restore --pattern .* --link both --dry-run", "link status both"} {
			if out, _ := a.CLI(strings.Fields(command)...); strings.Contains(out, "foreign") || !strings.Contains(out, "second") {
				t.Errorf("hawser %s:\n%s", command, out)
			}
		}
	}
	leavesForeign()
	b.says(0, "link delete feed")
	leavesForeign()
	if out, _ := b.CLI("link", "status", "both"); strings.Contains(out, "foreign") {
		t.Errorf("the cluster that has deleted the other link says:\n%s", out)
	}

	p.clicks("Restore topics")
	p.sees("20 records removed from this cluster")
	p.seesNot("foreign")
	p.clicks("second")
	p.sees("10 records removed from this cluster")
	CreateTopic(t, source, "late", 1, 1, nil)
	b.CreateMirror("both", "late")
	b.Command("both", "failover", "late")
	a.eventuallyOrder("both", "truncate-and-restore?validate_only=true", "late")
	write(t, source, "own", 0, 5, "after the plan")
	p.follows("Confirm: restore")
	p.sees("This is the new plan.", "25 records removed from this cluster")
	p.clicks("second")
	p.clicks("late")
	p.follows("Confirm: restore")
	a.WaitStatus("both", "own", "ACTIVE", time.Minute)
	for _, topic := range []string{"second", "foreign", "late"} {
		write(t, source, topic, 0, 1, "it is still writable")
	}
}

// TestConsole_ConfirmsOnlyWhatItHasShown changes a link between each plan and its confirmation.
func TestConsole_ConfirmsOnlyWhatItHasShown(t *testing.T) {
	t.Parallel()
	src, h := StartHawser(t), StartHawser(t)
	CreateTopics(t, byHand(t, src.Kafka), "orders", "pay-eu", "pay-us", "late", "_schemas")
	CreateTopics(t, byHand(t, h.Kafka), "pay-us")
	h.CreateLink("east", src.Kafka, map[string]string{"link.purpose": "sharing"})
	h.CreateMirror("east", "orders")
	const topicFilters, syncMs = "auto.create.mirror.topics.filters", "consumer.offset.sync.ms"
	set := func(name, value string) {
		h.Must("PUT", h.path("/links/east/configs/%s", name), map[string]any{"value": value})
	}
	has := func(name, want string) {
		t.Helper()
		if got := fmt.Sprint(h.Must("GET", h.path("/links/east/configs/%s", name), nil)["value"]); !strings.Contains(got, want) {
			t.Errorf("%s is %s, without %s", name, got, want)
		}
	}
	p := atPage(t, checkedConsole(t, h)+"/#link/east")
	p.clicks("Settings")
	p.sees("Filter by name")

	p.clicks("Add topics")
	p.clicks("Topics by prefix*")
	p.fills("Topics that start with", "pay-, _")
	p.sees("Selects 1 of 5 current topics: pay-eu.", "No copy of pay-us: the name is taken", "No copy of _schemas")
	p.fills("Topics that start with", "pay.*x")
	p.clicks("Mirror these topics")
	p.sees("No topic can start with pay.*x")
	if beside := evaluate[string](p, `document.activeElement.closest(".field").innerText`); !strings.Contains(beside, "No topic can start") {
		t.Errorf("the field with the focus says %q", beside)
	}
	p.inspectsOnAPhoneToo("mistake")
	p.fills("Topics that start with", "pay-e")
	p.clicks("Mirror these topics")
	p.sees("The link now creates these mirror topics")
	p.fills("Filter by name", topicFilters)
	p.sees(`"name":"pay-e"`)
	p.clicks("Edit " + topicFilters)
	// After a change, the page reads the configs twice: for their list, and then for the form of the connection.
	// The second read is held up, so that it ends between a click into that form and the first key.
	evaluate[any](p, `{
		const plain = fetch;
		let reads = -Infinity;
		window.fetch = async (url, options) => {
			if (options?.method === "PUT") reads = 0;
			const isForForm = String(url).endsWith("/configs") && document.body.innerText.includes("`+topicFilters+` is now") && reads++ === 0;
			const response = await plain(url, options);
			if (isForForm) await new Promise((resolve) => window.endRead = () => (window.fetch = plain, resolve()));
			return response;
		};
	}`)
	p.clicks("Save")
	p.sees(topicFilters + " is now")
	has(topicFilters, "pay-e")
	p.clicks("Source brokers")
	eventually.Within(t, time.Minute, "the form reads the configs", func() (bool, string) { return evaluate[bool](p, `"endRead" in window`), "" })
	evaluate[any](p, `endRead(); new Promise((resolve) => setTimeout(resolve, 200))`)
	if !evaluate[bool](p, `document.activeElement.matches("input")`) {
		t.Error("saving a config has taken the focus out of the form of the connection")
	}

	p.fills("Source brokers", "typed:1")
	p.fills("Filter by name", syncMs)
	p.fills("Edit "+syncMs, "7000")
	set(syncMs, "9000")
	p.clicks("Save")
	p.sees("It is now 9000.")
	p.inspectsOnAPhoneToo("config-changed")
	has(syncMs, "9000")
	p.clicks("Save")
	p.sees(syncMs + " is now 7000.")
	if !evaluate[bool](p, `[...document.querySelectorAll("input")].some((one) => one.value === "typed:1")`) {
		t.Error("saving a config has cleared the form of the connection")
	}
	p.fills("Filter by name", "acl.sync.enable")
	p.fills("Edit acl.sync.enable", "true")
	p.presses("Enter")
	p.sees("no ACLs are synced until acl.filters")

	p.clicks("Change what is copied")
	p.clicks("Sync the committed offsets of consumer groups")
	p.fills("Groups to sync", "billing, !test*")
	p.presses("Enter")
	p.highlights("Confirm: apply")
	set("consumer.offset.group.filters", `{"groupFilters":[{"name":"other","patternType":"LITERAL","filterType":"INCLUDE"}]}`)
	p.clicks("Confirm: apply")
	p.sees("This is the new plan.", "Since you opened this form")
	p.inspectsOnAPhoneToo("sync")
	p.clicks("Confirm: apply")
	p.sees("The configs of the link are changed.")
	has("consumer.offset.group.filters", `{"name":"test","patternType":"PREFIXED","filterType":"EXCLUDE"}`)

	p.clicks("Select pay-eu")
	p.clicks("Delete topics")
	p.sees("the link creates it again")
	p.clicks("Exclude from the filters of the link")
	p.inspectsOnAPhoneToo("delete-mirror")
	p.clicks("Delete")
	p.sees("Deleted 1 topic.")
	has(topicFilters, `{"name":"pay-eu","patternType":"LITERAL","filterType":"EXCLUDE"}`)

	p.clicks("Delete this link")
	p.sees("1 mirror topic is failed over first.")
	h.CreateMirror("east", "late")
	p.clicks("Confirm: fail over and delete")
	p.sees("This is the new plan.", "2 mirror topics are failed over first.", "late: lag")
	h.WaitStatus("east", "late", "ACTIVE", time.Minute)
	p.clicks("Confirm: fail over and delete")
	p.sees("No cluster links yet")
}

// TestConsole_TheWizardKeepsItsInput goes back with the browser, and loses the answer to its last step.
func TestConsole_TheWizardKeepsItsInput(t *testing.T) {
	t.Parallel()
	src, h := StartHawser(t), StartHawser(t)
	CreateTopics(t, byHand(t, src.Kafka), "orders")
	p := atPage(t, h.HTTP+"/#new/sharing")
	p.fills("Source brokers", src.Kafka)
	p.presses("Enter")
	p.clicks("orders")
	p.clicks("Next: summary")
	for _, step := range []string{"Check, and create the link", "Which topics do you want"} {
		p.sees(step)
		fatal(t, p.page.Run("history.back()"))
	}
	p.clicks("Next: topics")
	p.sees("1 selected")
	p.clicks("Next: summary")
	p.sees("Create link")
	fatal(t, p.page.Run(`{
		const real = window.fetch;
		window.fetch = async (path, options) => {
			const response = await real(path, options);
			if (response.status === 201 && path.includes("link_name=")) throw new TypeError("Failed to fetch");
			return response;
		};
	}`))
	p.clicks("Create link")
	p.sees("The link may exist already")
	p.clicks("Create link")
	p.sees("Link prod\n", "ACTIVE mirroring")
}
