package demo

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/shellword"
)

// typed is a command that the demo has run on west, as a user would.
type typed struct {
	line, output string
}

// hawser runs a command on west.
func (t *tour) hawser(ctx context.Context, args ...string) (typed, error) {
	cmd := exec.CommandContext(ctx, t.o.Program, append(args, "--url", "http://"+t.west.http)...)
	cmd.Env = append(os.Environ(), "HAWSER_REST_TOKEN="+t.west.token)
	// The user's variables can have the login or the ID of another cluster.
	cmd.Env = slices.DeleteFunc(os.Environ(), func(entry string) bool { return strings.HasPrefix(entry, "HAWSER_") })
	cmd.SysProcAttr = childAttributes()
	out, err := cmd.CombinedOutput()
	done := typed{line: "hawser", output: strings.TrimRight(string(out), " \n")}
	for _, arg := range args {
		done.line += " " + shellword.Quote(arg)
	}
	if err != nil {
		return done, fmt.Errorf("'%s' failed (%w): %s", done.line, err, strings.ReplaceAll(done.output, "\n", " "))
	}
	return done, nil
}

// show prints a command and its output.
func (t *tour) show(done typed) {
	t.say("$ %s", done.line)
	for line := range strings.SplitSeq(done.output, "\n") {
		t.say("  %s", line)
	}
}

func (t *tour) typeAndShow(ctx context.Context, args ...string) error {
	done, err := t.hawser(ctx, args...)
	if err == nil {
		t.show(done)
	}
	return err
}

// protected waits until `hawser link status` says that east has a standby.
func (t *tour) protected(ctx context.Context) error {
	err := t.until(ctx, 30*time.Second, "the link to protect east", func(ctx context.Context) (bool, string, error) {
		s, err := t.west.rest.LinkStatus(ctx, linkName, true)
		return s.HasStandby, fmt.Sprint(s.State, ": ", s.Summary, " ", s.Causes), err
	})
	if err != nil {
		return err
	}
	return t.typeAndShow(ctx, "link", "status", linkName)
}
