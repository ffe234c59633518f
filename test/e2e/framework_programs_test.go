//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/eventually"
)

// frameworkPatience allows for the start of a large JVM on a busy machine.
const frameworkPatience = 5 * time.Minute

// ask gives a program a command, and returns its answer.
func (w *watched) ask(command string) string {
	w.t.Helper()
	const mark = "answer "
	before := len(w.said(mark))
	_, err := fmt.Fprintln(w.input, command)
	fatal(w.t, err)
	eventually.Within(w.t, frameworkPatience, "the program answers "+command, func() (bool, string) {
		w.mustRun()
		return len(w.said(mark)) > before, w.lastLines()
	})
	return strings.TrimPrefix(w.said(mark)[before], mark)
}

func (w *watched) do(commands ...string) {
	w.t.Helper()
	for _, command := range commands {
		if answer := w.ask(command); answer != "ok" {
			w.t.Fatalf("%s: %s\n%s", command, answer, w.lastLines())
		}
	}
}

func (w *watched) mustRun() {
	w.t.Helper()
	if w.process.ended() {
		w.t.Fatalf("the program has ended: %s", w.lastLines())
	}
}
