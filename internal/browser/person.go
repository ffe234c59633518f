package browser

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// Text is the text that the page shows.
func (p *Page) Text() (string, error) {
	var text string
	return text, p.Eval(`document.body ? document.body.innerText : ""`, &text) // there is no body while the page loads
}

// WaitFor waits until the page shows a text. The error has the text that it shows instead.
func (p *Page) WaitFor(ctx context.Context, text string) error {
	return p.until(ctx, "the page shows "+text, func() (bool, error) {
		shown, err := p.Text()
		return strings.Contains(shown, text), err
	})
}

// Click clicks the middle of the visible button, link, field or label with a name, as a person does with a mouse. The name is the text, or
// the aria-label if there is one. A name that ends with * is a prefix.
//
// The page can move the element while the mouse is on its way. Such a click has no effect, and Click aims again.
func (p *Page) Click(ctx context.Context, name string) error {
	return p.until(ctx, "there is "+name+" to click", func() (bool, error) {
		var at struct {
			X, Y  float64
			Found bool
		}
		if err := p.Eval(fmt.Sprintf(aim, name), &at); err != nil || !at.Found {
			return false, err
		}
		for _, kind := range []string{"mouseMoved", "mousePressed", "mouseReleased"} {
			event := map[string]any{"type": kind, "x": at.X, "y": at.Y, "button": "left", "clickCount": 1}
			if err := p.Call("Input.dispatchMouseEvent", event, nil); err != nil {
				return false, err
			}
		}
		// A click that loads another document ends this script, or finds no guard there.
		missed := false
		_ = p.Eval(`window.endClickGuard?.() ?? false`, &missed)
		return !missed, nil
	})
}

// Type types a text into the field that has the focus.
func (p *Page) Type(text string) error {
	return p.Call("Input.insertText", map[string]any{"text": text}, nil)
}

// aim returns where the element with a name is. It scrolls there, and finds nothing that another element covers. Until endClickGuard is
// called, clicks on other elements are dropped. That function reports whether the click has missed.
const aim = `(() => {
  const name = %q, fits = (text) => name.endsWith("*") ? text.startsWith(name.slice(0, -1)) : text === name;
  for (const node of document.querySelectorAll("a, button, summary, label")) {
    if (!fits(node.getAttribute("aria-label") || node.textContent.trim()) || !node.checkVisibility()) continue;
    const target = node.control || node;
    target.scrollIntoView({ block: "center" });
    const box = target.getBoundingClientRect(), X = box.x + box.width / 2, Y = box.y + box.height / 2;
    const hit = document.elementFromPoint(X, Y);
    const isIt = (other) => target.contains(other) || node.contains(other);
    if (!isIt(hit)) continue;
    const guard = new AbortController(), last = target.matches("select") ? "mousedown" : "click";
    let missed = true;
    addEventListener(last, (event) => {
      if (isIt(event.target)) {
        missed = false;
        guard.abort(); // the page may click something in turn, such as a link that downloads a file
        return;
      }
      event.preventDefault();
      event.stopImmediatePropagation();
    }, { capture: true, signal: guard.signal });
    window.endClickGuard = () => (guard.abort(), missed);
    return { X, Y, Found: true };
  }
  return { Found: false };
})()`

// Eval evaluates a script in the page, and waits for its result if that is a promise.
func (p *Page) Eval(script string, out any) error {
	var answer struct {
		Result struct {
			Value any `json:"value"`
		} `json:"result"`
		Exception *struct {
			Text string `json:"text"`
		} `json:"exceptionDetails"`
	}
	answer.Result.Value = out
	if err := p.Call("Runtime.evaluate", map[string]any{"expression": script, "returnByValue": true, "awaitPromise": true}, &answer); err != nil {
		return err
	}
	if answer.Exception != nil {
		return errors.New("the script fails in the page: " + answer.Exception.Text)
	}
	return nil
}

func (p *Page) until(ctx context.Context, what string, holds func() (bool, error)) error {
	for {
		ok, err := holds()
		if isLoading := errors.Is(err, ErrNavigated); !isLoading && (ok || err != nil) {
			return err
		}
		select {
		case <-ctx.Done():
			shown, _ := p.Text()
			return fmt.Errorf("wait until %s: %w. The page shows: %s", what, ctx.Err(), shown)
		case <-time.After(100 * time.Millisecond):
		}
	}
}
