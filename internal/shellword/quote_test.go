package shellword

import (
	"os/exec"
	"strings"
	"testing"
)

func TestAShellReadsOneArgument(t *testing.T) {
	for _, name := range []string{"", "app", "x;echo y", "CN=billing,O=Example Corp", "it's", "$(echo y)`echo z`", "~", "*", "a\n'b\\\x1b1\xff", "Zoë"} {
		out, err := exec.Command("bash", "-c", "printf '<%s>' "+Quote(name)).Output()
		if err != nil || string(out) != "<"+name+">" || strings.ContainsAny(Quote(name), "\n\x1b") {
			t.Errorf("%q, quoted as %s, is read as %q: %v", name, Quote(name), out, err)
		}
	}
}

// Only single quotes keep an interactive bash from expanding its history.
func TestAnExclamationMarkIsInSingleQuotes(t *testing.T) {
	for name, want := range map[string]string{"!rm": `'!rm'`, "it's!rm": `'it'\''s!rm'`} {
		if got := Quote(name); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestANameIsNoFlag(t *testing.T) {
	for name, want := range map[string]string{"orders": "create orders --link l", "--wait": "create --link l -- --wait"} {
		if got := Command("create", name, "--link", "l"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
