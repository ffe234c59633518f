//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/browser"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// person uses a page with a mouse and a keyboard, or with the keyboard alone.
type person struct {
	t        *testing.T
	page     *browser.Page
	width    int
	keyboard bool
	// clicked counts what the person has pressed. Once home is set, none of that may lead to another page.
	clicked int
	home    string
}

// atPage opens a page of a console for a person who only clicks and types.
func atPage(t *testing.T, url string) *person {
	t.Helper()
	if _, err := exec.LookPath("chromium"); err != nil {
		tier.CannotRun(t, "this machine has no chromium")
	}
	page, err := browser.Open(testContext(t), url, 1240, 900)
	fatal(t, err)
	t.Cleanup(page.Close)
	return &person{t: t, page: page, width: 1240}
}

func (p *person) does(act func(context.Context) error) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(testContext(p.t), 2*time.Minute)
	defer cancel()
	fatal(p.t, act(ctx))
}

func evaluate[T any](p *person, script string) (result T) {
	p.t.Helper()
	fatal(p.t, p.page.Eval(script, &result))
	return result
}

// clicks presses the button, link or field with a name. A name that ends with * is a prefix.
func (p *person) clicks(name string) {
	p.t.Helper()
	p.clicked++
	if p.keyboard {
		p.does(func(ctx context.Context) error { return p.page.Operate(ctx, name) })
	} else {
		p.does(func(ctx context.Context) error { return p.page.Click(ctx, name) })
	}
	if p.home == "" {
		return
	}
	if at := evaluate[string](p, "location.hash"); at != p.home {
		p.t.Fatalf("%s leads from %s to %s", name, p.home, at)
	}
}

// follows waits until an action is the highlighted one, and presses it.
func (p *person) follows(name string) {
	p.t.Helper()
	p.highlights(name)
	p.clicks(name)
}

func (p *person) highlights(name string) {
	p.t.Helper()
	eventually.Within(p.t, 2*time.Minute, name+" is highlighted", func() (bool, string) {
		return evaluate[string](p, `document.querySelector("#page .main")?.textContent ?? ""`) == name, evaluate[string](p, "document.body?.innerText ?? ''")
	})
}

func (p *person) sees(texts ...string) {
	p.t.Helper()
	for _, text := range texts {
		p.does(func(ctx context.Context) error { return p.page.WaitFor(ctx, text) })
	}
}

func (p *person) seesNot(text string) {
	p.t.Helper()
	if now, err := p.page.Text(); err != nil || strings.Contains(now, text) {
		p.t.Errorf("the page says %q, %v:\n%s", text, err, now)
	}
}

// seesLive waits until the page marks these clusters as those that take writes.
func (p *person) seesLive(names string) {
	p.t.Helper()
	eventually.Within(p.t, 2*time.Minute, "writes go to "+names, func() (bool, string) {
		now := evaluate[string](p, `[...document.querySelectorAll(".cluster")].filter((box) => box.innerText.includes("Takes writes"))
			.map((box) => box.querySelector(".name").textContent).sort().join()`)
		return now == names, now + "\n" + evaluate[string](p, "document.body?.innerText ?? ''")
	})
}

// green lists what the browser paints in green, whichever style does that.
func (p *person) green(within string) string {
	p.t.Helper()
	return evaluate[string](p, fmt.Sprintf(`[...document.querySelectorAll(%q)].filter((node) => node.checkVisibility() && [null, "::before"].some((part) =>
		["color", "backgroundColor", "borderTopColor"].some((name) => {
			const [r, g, b] = getComputedStyle(node, part)[name].match(/[\d.]+/g).map(Number);
			return g > r + 8 && g > b + 4;
		}))).map((node) => node.className).join()`, within+" *"))
}

// seesGreen checks whether the state of the link is good news.
func (p *person) seesGreen(want bool) {
	p.t.Helper()
	look := func() (bool, string) {
		text, _ := p.page.Text()
		return p.green(".headline") != "", text
	}
	if want { // a page is not green while its broker answers too slowly
		eventually.Within(p.t, time.Minute, "the page is green", look)
	} else if green, text := look(); green {
		p.t.Errorf("the page is green:\n%s", text)
	}
}

func (p *person) types(text string) {
	p.t.Helper()
	fatal(p.t, p.page.Type(text))
}

// fills replaces the text of a field.
func (p *person) fills(label, text string) {
	p.t.Helper()
	p.clicks(label)
	fatal(p.t, p.page.Run(`document.activeElement.select()`))
	p.types(text)
}

// pastes fills a field with the text of a file.
func (p *person) pastes(label, file string) {
	p.t.Helper()
	text, err := os.ReadFile(file)
	fatal(p.t, err)
	p.fills(label, string(text))
}

// opens goes to the page with an address, which follows the #.
func (p *person) opens(page string) {
	p.t.Helper()
	fatal(p.t, p.page.Run(fmt.Sprintf("location.hash = %q", page)))
}

// chooses sets a list or a date. Their pop-ups are not part of the page, so the test cannot click in them.
func (p *person) chooses(label, value string) {
	p.t.Helper()
	evaluate[any](p, fmt.Sprintf(`{
		const field = [...document.querySelectorAll("label")].find((one) => one.textContent === %q && one.checkVisibility()).control;
		field.value = %q;
		for (const kind of ["input", "change"]) field.dispatchEvent(new Event(kind, { bubbles: true }));
	}`, label, value))
}

func (p *person) presses(key string) {
	p.t.Helper()
	fatal(p.t, p.page.Press(key))
}

// refreshes lets the page do at once what it does every 2 s.
func (p *person) refreshes() {
	p.t.Helper()
	evaluate[any](p, `import("/console/refresh.js").then((module) => module.once())`)
}

// checksUntil asks for the plan again until it has a text, as a person does while a link finds its source.
func (p *person) checksUntil(text string) {
	p.t.Helper()
	eventually.Within(p.t, 2*time.Minute, "the plan has "+text, func() (bool, string) {
		now, err := p.page.Text()
		fatal(p.t, err)
		if !strings.Contains(now, text) && !strings.Contains(now, "Checking. Nothing") {
			p.clicks("Check again")
		}
		return strings.Contains(now, text), now
	})
}

// inspects checks a state of the page, and takes its pictures.
func (p *person) inspects(name string) {
	p.t.Helper()
	p.photographs(name)
	axe, err := os.ReadFile(os.Getenv("HAWSER_AXE"))
	if err != nil {
		return // TestConsole_IsAccessible says that it is missing
	}
	if !evaluate[bool](p, `"axe" in window`) {
		fatal(p.t, p.page.Run(string(axe)))
	}
	if found := findings(p.t, p.page); found != "" {
		p.t.Errorf("%s:\n%s", name, found)
	}
}

// inspectsOnAPhoneToo is inspects in a wide and in a narrow window.
func (p *person) inspectsOnAPhoneToo(name string) {
	p.t.Helper()
	for _, width := range []int{390, p.width} {
		p.width = width
		fatal(p.t, p.page.Resize(width, 900))
		p.inspects(name)
	}
}

// findings lists what axe-core calls serious or critical, and what breaks the console's own rules.
func findings(t *testing.T, page *browser.Page) string {
	t.Helper()
	var raw string
	fatal(t, page.Eval(`axe.run({ resultTypes: ["violations"] }).then((result) => {
		const shown = (selector) => [...document.querySelectorAll(selector)].filter((node) => node.checkVisibility());
		return JSON.stringify([
			...result.violations.filter((v) => v.impact === "serious" || v.impact === "critical")
				.map((v) => v.id + ": " + v.nodes.map((n) => n.html.slice(0, 200) + " " + n.failureSummary).join("; ")),
			document.documentElement.scrollWidth > innerWidth && "the page is wider than the screen",
			...shown(".card").filter((card) => card.scrollWidth > card.clientWidth + 1).map((card) => "a card cuts its content off: " + card.innerText.slice(0, 40)),
			shown(".status").length > 0 && shown("#page .main").length > 1 && "more than one button is highlighted",
			...shown(".good, .wait, .bad, .live, .down").filter((node) => !node.textContent.trim()).map((node) => "only a color tells: " + node.className),
			...shown("div").filter((node) => [...node.childNodes].some((child) => ["null", "undefined", "false"].includes(child.data))).map(() => "a missing part is shown as a word"),
			...shown(".cut").filter((node) => !node.parentNode.textContent.includes("Interrupted")).map(() => "only a color says that a link is interrupted"),
			...shown(".status").filter((node) => /'hawser (link|mirror) (?!release)/.test(node.innerText)).map((node) => "the status quotes a command: " + node.innerText),
		].filter(Boolean));
	})`, &raw))
	var list []string
	fatal(t, json.Unmarshal([]byte(raw), &list))
	return strings.Join(list, "\n")
}

// photographs saves pictures of the page in the directory HAWSER_PICTURES, if that is set: light and dark.
func (p *person) photographs(name string) {
	p.t.Helper()
	dir := os.Getenv("HAWSER_PICTURES")
	if dir == "" {
		return
	}
	for _, scheme := range []string{"dark", "light"} {
		fatal(p.t, p.page.Prefer(scheme))
		height := min(evaluate[int](p, "document.documentElement.scrollHeight"), 2000)
		fatal(p.t, p.page.Picture(filepath.Join(dir, fmt.Sprintf("%s-%d-%s.png", name, p.width, scheme)), p.width, height))
	}
}
