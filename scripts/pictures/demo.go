package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/browser"
)

const (
	demoWidth = 1240 // pixels
	demoTime  = 5 * time.Minute
	// watched is how long the page is open before its picture is taken, so that its graphs have a shape.
	watched = 40 * time.Second
)

var westConsole = regexp.MustCompile(`west: .* console at (http://[^,]+),`)

// photographDemo does what a new user does: it starts the demo, opens the console that this names, and clicks on the link.
func photographDemo(ctx context.Context, file string) error {
	ctx, cancel := context.WithTimeout(ctx, demoTime)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, "demo")
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // it then stops its clusters, and removes their data
	cmd.WaitDelay = time.Minute
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start the demo ('make build' makes it): %w", err)
	}
	defer func() {
		cancel()
		_ = cmd.Wait() // it was interrupted
	}()
	url, err := awaitTraffic(out)
	if err != nil {
		return err
	}
	p, err := browser.Open(ctx, url, demoWidth, 900)
	if err != nil {
		return err
	}
	defer p.Close()
	var link string
	if err := errors.Join(p.WaitFor(ctx, "B/s"), p.Eval(`document.querySelector(".arrow a").textContent`, &link)); err != nil {
		return err
	}
	if err := p.Click(ctx, link); err != nil {
		return err
	}
	if !backoff.Sleep(ctx, watched) {
		return ctx.Err()
	}
	var height int
	if err := p.Eval(`Math.round(document.querySelector(".topics").getBoundingClientRect().bottom + scrollY) + 16`, &height); err != nil {
		return err
	}
	return p.Picture(file, demoWidth, height)
}

// awaitTraffic reads the output of the demo up to its last step, and returns the console of the standby.
func awaitTraffic(out io.Reader) (url string, err error) {
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if found := westConsole.FindStringSubmatch(lines.Text()); found != nil {
			url = found[1]
		}
		if url != "" && strings.Contains(lines.Text(), "Keep traffic flowing") {
			return url, nil
		}
	}
	return "", errors.New("the demo has ended before its last step")
}
