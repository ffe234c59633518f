package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"
)

// quietMax is how long a run may show nothing.
const quietMax = 30 * time.Second

// progress shows a run of go test while it lasts. Its lines differ from go test's own, which the summary has.
type progress struct {
	out     io.Writer
	running map[string]bool     // packages
	said    map[string][]string // by the tests that have not ended
}

// follow reads events until their end. ticks say when to check for a quiet time.
func follow(in io.Reader, out io.Writer, ticks <-chan time.Time) error {
	p := progress{out: out, running: map[string]bool{}, said: map[string][]string{}}
	events, lines := make(chan event), bufio.NewScanner(in)
	lines.Buffer(nil, 64<<20)
	go func() {
		defer close(events)
		for lines.Scan() {
			var e event
			if json.Unmarshal(lines.Bytes(), &e) == nil {
				events <- e
			}
		}
	}()
	for shown := false; ; {
		select {
		case e, more := <-events:
			if !more {
				return lines.Err()
			}
			shown = p.note(e) || shown
		case <-ticks:
			if !shown {
				p.showWork()
			}
			shown = false
		}
	}
}

// note reports whether it has shown something.
func (p progress) note(e event) bool {
	name := short(e.Package)
	key := name + " " + e.Test
	switch ended := e.Action == "pass" || e.Action == "fail" || e.Action == "skip"; {
	case e.Action == "build-output":
		fmt.Fprint(p.out, "  "+e.Output)
		return true
	case e.Action == "run":
		p.running[name] = true
	case e.Action == "output" && isMessage(e.Output):
		p.said[key] = append(lastMessages(p.said[key]), e.Output)
	case ended:
		said := p.said[key]
		delete(p.said, key)
		if e.Test == "" {
			delete(p.running, name)
		}
		if e.Action == "fail" {
			fmt.Fprintf(p.out, "  failed: %s\n", strings.TrimSpace(key))
			printMessages(p.out, said)
			return true
		}
		if e.Action == "pass" && e.Test == "" {
			fmt.Fprintf(p.out, "  passed: %s, %.0f s\n", name, e.Elapsed)
			return true
		}
	}
	return false
}

func (p progress) showWork() {
	if len(p.running) == 0 {
		fmt.Fprintln(p.out, "  compiling the tests")
		return
	}
	fmt.Fprintln(p.out, "  running:", strings.Join(slices.Sorted(maps.Keys(p.running)), ", "))
}
