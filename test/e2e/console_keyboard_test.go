//go:build e2e

package e2e

import (
	"fmt"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/eventually"
)

// focus names the element that has the focus, after the title of its card. It is empty if the focus is lost.
func (p *person) focus() string {
	p.t.Helper()
	return evaluate[string](p, `((node) => node === document.body ? "" : (node.closest(".card, dialog")?.querySelector("h2")?.textContent ?? "page") +
		": " + (node.getAttribute("aria-label") || node.textContent))(document.activeElement)`)
}

// tabsTo presses Tab until an element has the focus.
func (p *person) tabsTo(name string) {
	p.t.Helper()
	var passed []string
	for range 100 {
		passed = append(passed, p.focus())
		if passed[len(passed)-1] == name {
			return
		}
		p.presses("Tab")
	}
	p.t.Fatalf("Tab does not reach %q, only %q", name, passed)
}

// isAt waits until an element has the focus.
func (p *person) isAt(name string) {
	p.t.Helper()
	eventually.Within(p.t, time.Minute, "the focus is on "+name, func() (bool, string) {
		now := p.focus()
		return now == name, fmt.Sprintf("it is on %q", now)
	})
}

// TestConsole_KeyboardAlone uses no mouse. Every refresh draws the page of a link again, which must not move the focus or the page.
func TestConsole_KeyboardAlone(t *testing.T) {
	t.Parallel()
	src, h := StartHawser(t), StartHawser(t)
	h.CreateLink("east", src.Kafka, nil)
	for _, topic := range []string{"orders", "payments"} {
		CreateTopic(t, byHand(t, src.Kafka), topic, 1, 1, nil)
		h.CreateMirror("east", topic)
	}
	user := atPage(t, h.HTTP+"/#link/east")
	step := func(name string, do func(p *person)) {
		t.Run(name, func(t *testing.T) { do(&person{t: t, page: user.page}) })
	}
	user.sees("payments")

	step("sort", func(p *person) {
		p.tabsTo("Topics: Lag")
		p.presses("Enter")
		p.refreshes()
		p.isAt("Topics: Lag")
		p.tabsTo("Topics: Topic")
		p.presses("Enter")
	})
	step("scroll away from the focus", func(p *person) {
		fatal(p.t, p.page.Resize(1240, 300))
		p.tabsTo("Topics: Select orders")
		fatal(p.t, p.page.Run("scrollTo(0, 0)"))
		p.refreshes()
		p.isAt("Topics: Select orders")
		if scrolled := evaluate[float64](p, "scrollY"); scrolled != 0 {
			p.t.Errorf("a refresh scrolled the page by %v pixels", scrolled)
		}
	})
	step("close a plan", func(p *person) {
		p.presses(" ")
		p.tabsTo("Topics: Fail over")
		p.presses("Enter")
		p.isAt("Fail over orders: Fail over orders")
		p.refreshes()
		p.presses("Escape")
		p.isAt("Topics: Fail over")
	})
	step("confirm a plan", func(p *person) {
		p.tabsTo("Topics: Pause")
		p.presses("Enter")
		p.sees("Confirm: pause")
		p.tabsTo("Pause orders: Confirm: pause")
		p.presses("Enter")
		p.sees("PAUSED")
		p.isAt("Mirroring, with 1 paused topic: Mirroring, with 1 paused topic") // its button is gone
	})
	h.WaitStatus("east", "orders", "PAUSED", time.Minute)
	step("edit a config", func(p *person) {
		fatal(p.t, p.page.Run(`location.hash = "topics/orders"`))
		p.sees("min.insync.replicas")
		const edit = "Configs: Edit min.insync.replicas"
		p.tabsTo(edit)
		p.presses("Enter")
		p.presses("Escape")
		p.isAt(edit)
		p.presses("Enter")
		p.types("1")
		p.presses("Enter")
		p.sees("min.insync.replicas is now 1.")
		p.isAt(edit)
	})
}
