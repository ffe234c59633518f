package browser

import (
	"context"
	"fmt"
)

// keys are the codes of the keys that Press knows, and the characters that they type. A button reacts to the character.
var keys = map[string]struct {
	code int
	text string
}{"Backspace": {8, ""}, "Tab": {9, ""}, "Enter": {13, "\r"}, "Escape": {27, ""}, " ": {32, " "}, "ArrowDown": {40, ""}, "Delete": {46, ""}}

// Press presses a key.
func (p *Page) Press(key string) error {
	for _, kind := range []string{"keyDown", "keyUp"} {
		event := map[string]any{"type": kind, "key": key, "windowsVirtualKeyCode": keys[key].code}
		if kind == "keyDown" {
			event["text"] = keys[key].text
		}
		if err := p.Call("Input.dispatchKeyEvent", event, nil); err != nil {
			return err
		}
	}
	return nil
}

// keysMax is how many keys Operate presses before it looks at the time again.
const keysMax = 100

// Operate does with the keyboard alone what Click does with a mouse. A text field only gets the focus.
func (p *Page) Operate(ctx context.Context, name string) error {
	return p.until(ctx, "the keyboard reaches "+name, func() (bool, error) {
		for range keysMax {
			var next struct {
				Key   string
				Found bool
			}
			if err := p.Eval(fmt.Sprintf(nextKey, name), &next); err != nil || next.Key == "" {
				return next.Found, err
			}
			if err := p.Press(next.Key); err != nil || next.Found {
				return next.Found, err
			}
		}
		return false, nil
	})
}

// nextKey returns the key that leads to the element with a name, or that operates it if it has the focus.
const nextKey = `(() => {
  const name = %q, fits = (text) => name.endsWith("*") ? text.startsWith(name.slice(0, -1)) : text === name, at = document.activeElement;
  const node = [...document.querySelectorAll("a, button, summary, label")]
    .find((one) => fits(one.getAttribute("aria-label") || one.textContent.trim()) && one.checkVisibility());
  const target = node?.control || node;
  if (!target) return {};
  if (target !== at) return { Key: target.type === "radio" && at.name === target.name ? "ArrowDown" : "Tab" };
  return { Found: true, Key: target.matches("[type=checkbox], [type=radio]") ? " " : target.matches("a, button, summary") ? "Enter" : "" };
})()`
