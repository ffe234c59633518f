package cli_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/hawserio/hawser/cli"
	"github.com/hawserio/hawser/link"
)

// typing runs a command at a terminal, at which a person types an answer.
func typing(t *testing.T, url, answer, command string) (shown string, code int) {
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer keyboard.Close()
	n, err := unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	terminal, err := os.OpenFile(fmt.Sprint("/dev/pts/", n), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer terminal.Close()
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
