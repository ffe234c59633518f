// Package browser drives a headless Chromium, for pictures of the console and for tests that use it as a person does.
package browser

import (
	"bufio"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"time"
)

// answerMax limits one message of the browser, in bytes. The largest is a picture in base64.
const answerMax = 64 << 20

// Page is a headless Chromium that shows one page. Commands go over a pipe, so that no port is opened.
type Page struct {
	cmd     *exec.Cmd
	out     *os.File
	in      *bufio.Reader
	session string
	n       int
	profile string
}

// Open shows a page of a size in pixels.
func Open(ctx context.Context, url string, width, height int) (*Page, error) {
	theirIn, ourOut, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	ourIn, theirOut, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	profile, err := os.MkdirTemp("", "hawser-chromium-")
	if err != nil {
		return nil, err
	}
	args := []string{"--headless=new", "--disable-gpu", "--hide-scrollbars", "--remote-debugging-pipe", "--no-first-run", "--disable-background-networking",
		"--disable-component-update", "--disable-sync", "--user-data-dir=" + profile, fmt.Sprintf("--window-size=%d,%d", width, height), "about:blank"}
	if os.Geteuid() == 0 {
		args = append([]string{"--no-sandbox"}, args...) // Chromium does not start as root without it
	}
	cmd := exec.CommandContext(ctx, "chromium", args...)
	cmd.ExtraFiles = []*os.File{theirIn, theirOut}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start chromium (Debian's package of that name): %w", err)
	}
	theirIn.Close()
	theirOut.Close()
	p := &Page{cmd: cmd, out: ourOut, in: bufio.NewReaderSize(ourIn, 1<<16), profile: profile}
	if err := p.open(url, width, height); err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}

func (p *Page) open(url string, width, height int) error {
	var made struct {
		TargetID string `json:"targetId"`
	}
	if err := p.Call("Target.createTarget", map[string]any{"url": "about:blank"}, &made); err != nil {
		return err
	}
	var attached struct {
		SessionID string `json:"sessionId"`
	}
	if err := p.Call("Target.attachToTarget", map[string]any{"targetId": made.TargetID, "flatten": true}, &attached); err != nil {
		return err
	}
	p.session = attached.SessionID
	if err := p.Resize(width, height); err != nil {
		return err
	}
	return p.Call("Page.navigate", map[string]any{"url": url}, nil)
}

// Resize changes the size of the screen, in pixels.
func (p *Page) Resize(width, height int) error {
	size := map[string]any{"width": width, "height": height, "deviceScaleFactor": 1, "mobile": false}
	return p.Call("Emulation.setDeviceMetricsOverride", size, nil)
}

// Prefer shows the page as to a person who prefers a color scheme, dark or light.
func (p *Page) Prefer(scheme string) error {
	features := []map[string]string{{"name": "prefers-color-scheme", "value": scheme}}
	return p.Call("Emulation.setEmulatedMedia", map[string]any{"features": features}, nil)
}

// ErrNavigated says that the page has loaded another document during a command.
var ErrNavigated = errors.New("the page has loaded another document")

// navigationErrors are Chromium's texts for that. Which one it sends depends on how far the command had got.
var navigationErrors = []string{"Inspected target navigated or closed", "Execution context was destroyed.", "Cannot find default execution context"}

// Call sends a command and waits for its answer; events on the way are passed over.
func (p *Page) Call(method string, params map[string]any, out any) error {
	p.n++
	message := map[string]any{"id": p.n, "method": method, "params": params}
	if p.session != "" {
		message["sessionId"] = p.session
	}
	raw, err := json.Marshal(message)
	if err != nil {
		return err
	}
	if _, err := p.out.Write(append(raw, 0)); err != nil {
		return fmt.Errorf("tell chromium %s: %w", method, err)
	}
	for {
		raw, err := p.in.ReadBytes(0)
		if err != nil || len(raw) > answerMax {
			return fmt.Errorf("hear what chromium says to %s: %w", method, errors.Join(err, p.cmd.Err))
		}
		var answer struct {
			ID     int             `json:"id"`
			Result json.RawMessage `json:"result"`
			Error  *struct {
				Message string `json:"message"`
			} `json:"error"`
		}
		if err := json.Unmarshal(raw[:len(raw)-1], &answer); err != nil {
			return fmt.Errorf("read what chromium says to %s: %w", method, err)
		}
		switch {
		case answer.ID != p.n:
			continue
		case answer.Error != nil && slices.Contains(navigationErrors, answer.Error.Message):
			return fmt.Errorf("chromium refuses %s: %w", method, ErrNavigated)
		case answer.Error != nil:
			return fmt.Errorf("chromium refuses %s: %s", method, answer.Error.Message)
		case out == nil:
			return nil
		}
		return json.Unmarshal(answer.Result, out)
	}
}

// Run evaluates a script in the page.
func (p *Page) Run(script string) error {
	return p.Call("Runtime.evaluate", map[string]any{"expression": script, "awaitPromise": true}, nil)
}

// Picture writes the page as PNG, at most height pixels of it.
func (p *Page) Picture(file string, width, height int) error {
	clip := map[string]any{"x": 0, "y": 0, "width": width, "height": height, "scale": 1}
	var shot struct {
		Data string `json:"data"`
	}
	if err := p.Call("Page.captureScreenshot", map[string]any{"format": "png", "captureBeyondViewport": true, "clip": clip}, &shot); err != nil {
		return err
	}
	raw, err := base64.StdEncoding.DecodeString(shot.Data)
	if err != nil {
		return fmt.Errorf("decode the picture: %w", err)
	}
	return os.WriteFile(file, raw, 0o644)
}

// Close ends the browser and removes its profile.
func (p *Page) Close() {
	_ = p.Call("Browser.close", map[string]any{}, nil)
	p.out.Close()
	ended := make(chan struct{})
	go func() {
		_ = p.cmd.Wait()
		close(ended)
	}()
	select {
	case <-ended:
	case <-time.After(10 * time.Second):
		_ = p.cmd.Process.Kill()
		<-ended
	}
	_ = os.RemoveAll(p.profile)
}
