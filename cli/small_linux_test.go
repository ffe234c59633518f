package cli_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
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
			ended <- cli.Main(ctx, []string{"user", "add", fmt.Sprint("alice-", interrupted), "--url", url}, &out, &out, cli.Hooks{In: terminal})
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
func TestOnlyAPersonIsAskedBeforeAPasswordIsReplaced(t *testing.T) {
	_, url := aCluster(t)
	for _, try := range []struct {
		command, typed string
		code           int
		isAsked        bool
	}{{"add", "first", 0, false}, {"add", "no", 1, true}, {"add", "yes\nsecond", 0, true}, {"update", "third", 0, false}} {
		if shown, code := typing(t, url, try.typed, "user "+try.command+" eve"); code != try.code || strings.Contains(shown, "already exists") != try.isAsked {
			t.Errorf("%+v: exit %d: %s", try, code, shown)
		}
	}
}

func TestAnACLThatCannotMatchIsQuestioned(t *testing.T) {
	_, url := aCluster(t)
	if shown, code := typing(t, url, "no", "acl create --deny --principal User:eve --operations READ --topic ord*"); code != 1 ||
		!strings.Contains(shown, "no wildcard") || !strings.Contains(shown, "nothing was changed") {
		t.Errorf("exit %d: %s", code, shown)
	}
}

func TestAPatternChangesOnlyTheTopicsOfItsPlan(t *testing.T) {
	c, _ := aCluster(t)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c.Handler.ServeHTTP(w, r)
		if r.URL.Query().Get("validate_only") == "true" {
			c.Links.PutMirror(link.MirrorInfo{Link: "my-link", Topic: "late", SourceTopic: "late", Partitions: 1, Status: "ACTIVE"})
		}
	}))
	defer server.Close()
	c.Links.PutMirror(link.MirrorInfo{Link: "my-link", Topic: "launch", SourceTopic: "launch", Partitions: 1, Status: "ACTIVE"})
	if shown, code := typing(t, server.URL, "yes", "mirror promote --link my-link --pattern la.*"); code != 0 || !strings.Contains(shown, "launch") {
		t.Errorf("exit %d: %s", code, shown)
	}
	if late, err := c.Links.Mirror("my-link", "late"); err != nil || late.Status != "ACTIVE" {
		t.Errorf("the topic that has appeared after the plan is %s, %v", late.Status, err)
	}
}
