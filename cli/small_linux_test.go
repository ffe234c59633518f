package cli_test

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/hawserio/hawser/cli"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/link"
)

func openTerminal(t *testing.T) (keyboard, terminal *os.File) {
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { keyboard.Close() })
	n, err := unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	terminal, err = os.OpenFile(fmt.Sprint("/dev/pts/", n), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { terminal.Close() })
	return keyboard, terminal
}

// typing runs a command at a terminal, at which a person types an answer.
func typing(t *testing.T, url, answer, command string) (shown string, code int) {
	keyboard, terminal := openTerminal(t)
	fmt.Fprintln(keyboard, answer)
	var out strings.Builder
	code = cli.Main(t.Context(), append(strings.Fields(command), "--url", url), &out, &out, cli.Hooks{In: terminal})
	return out.String(), code
}

func TestOnlyAPersonIsAskedBeforeAPromotedTopicIsDeleted(t *testing.T) {
	c, url := aCluster(t)
	c.Links.PutMirror(link.MirrorInfo{Link: "my-link", Topic: "moved", SourceTopic: "moved", Partitions: 1, Status: "STOPPED"})
	ok(t, url, "topic", "create", "moved")
	if shown, code := typing(t, url, "no", "topic delete moved"); code != 1 || !strings.Contains(shown, "only copy") {
		t.Errorf("exit %d: %s", code, shown)
	}
	if shown, code := typing(t, url, "moved", "topic delete moved"); code != 0 {
		t.Errorf("exit %d: %s", code, shown)
	}
	ok(t, url, "topic", "create", "moved")
	ok(t, url, "topic", "delete", "moved")
}

func TestATerminalHidesOnlyThePassword(t *testing.T) {
	_, url := aCluster(t)
	for _, interrupted := range []bool{false, true} {
		keyboard, terminal := openTerminal(t)
		echoes := func() bool {
			state, err := unix.IoctlGetTermios(int(terminal.Fd()), unix.TCGETS)
			return err == nil && state.Lflag&unix.ECHO != 0
		}
		ctx, interrupt := context.WithCancel(t.Context())
		defer interrupt()
		var out strings.Builder
		ended := make(chan int, 1)
		go func() {
			ended <- cli.Main(ctx, []string{"user", "add", "alice", "--url", url}, &out, &out, cli.Hooks{In: terminal})
		}()
		eventually.Within(t, time.Minute, "the terminal hides the input", func() (bool, any) { return !echoes(), nil })
		if interrupted {
			interrupt()
		} else {
			fmt.Fprintln(keyboard, "secret")
		}
		if code := <-ended; (code != 0) != interrupted || !echoes() {
			t.Errorf("interrupted %v: exit %d, echo %v: %s", interrupted, code, echoes(), out.String())
		}
	}
}
