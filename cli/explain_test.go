package cli_test

import (
	"bytes"
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/hawserio/hawser/cli"
)

// withoutBroker runs a command line that has the manual, and nothing to connect to.
func withoutBroker(t *testing.T, args ...string) (out string, exit int) {
	var printed bytes.Buffer
	exit = cli.Main(t.Context(), args, &printed, &printed, cli.Hooks{Pages: os.DirFS("../docs")})
	return printed.String(), exit
}

func TestExplainNeedsNoBroker(t *testing.T) {
	for _, c := range []struct {
		args string
		exit int
		want []string
	}{
		{"NEEDS_METHOD", 0, []string{"NEEDS_METHOD\n\nA failback", "\nWhat to do: ", "\nCost: With `--recreate`", "`hawser explain docs/failback.md`"}},
		{"NOT PROTECTED", 0, []string{"NOT_PROTECTED\n", "`hawser link check LINK`"}},
		{"docs/offline.md#a-partition-is-offline", 0, []string{"# A partition is offline\n"}},
		{"STRANDED", 1, []string{"Did you mean", "RECORDS_STRANDED", "OFFSETS_STRANDED"}},
		{"", 1, []string{"<code-or-page> is missing"}},
	} {
		out, exit := withoutBroker(t, strings.Fields("explain "+c.args)...)
		for _, want := range c.want {
			if exit != c.exit || !strings.Contains(out, want) {
				t.Errorf("explain %s: exit %d, want %q in:\n%s", c.args, exit, want, out)
			}
		}
	}
	out, _ := withoutBroker(t, "explain", "no_room", "-o", "json")
	var data struct{ Name, Markdown string }
	if err := json.Unmarshal([]byte(out), &data); err != nil || data.Name != "NO_ROOM" || !strings.Contains(data.Markdown, "What to do: ") {
		t.Errorf("got %s, %v", out, err)
	}
}

func TestTheCommandsInEntriesExist(t *testing.T) {
	page, err := os.ReadFile("../docs/codes.md")
	if err != nil {
		t.Fatal(err)
	}
	root, quoted := cli.Command(), regexp.MustCompile("`hawser ([^`]+)`").FindAllStringSubmatch(string(page), -1)
	if len(quoted) < 100 {
		t.Fatalf("only %d commands were found", len(quoted))
	}
	for _, m := range quoted {
		cmd, rest, err := root.Find(strings.Fields(m[1]))
		if err != nil || cmd.HasSubCommands() {
			t.Errorf("%s is no command (%v)", m[0], err)
			continue
		}
		for _, word := range rest {
			flag, isFlag := strings.CutPrefix(strings.Split(word, "=")[0], "--")
			if isFlag && cmd.Flag(flag) == nil {
				t.Errorf("%s has no flag --%s", m[0], flag)
			}
			if cmd.Name() == "explain" && word != "CODE" {
				if out, exit := withoutBroker(t, "explain", word); exit != 0 {
					t.Errorf("%s: %s", m[0], out)
				}
			}
		}
	}
}

func TestHelpIsGroupedByJob(t *testing.T) {
	for command, c := range map[string]struct{ has, lacks []string }{
		"":              {[]string{"--url URL", "--client-key-path", "Get help:\n  explain ", "\n  completion "}, nil},
		"link":          {[]string{"Set up and watch a link:\n  create ", "Move to another Kafka"}, []string{"Available Commands", "--client-key-path"}},
		"mirror":        {[]string{"Move topics:\n  promote ", "Between two hawser clusters:"}, []string{"Available Commands"}},
		"topic":         {[]string{"Available Commands:\n"}, nil},
		"link failover": {[]string{"--yes  ", "--output", "'hawser --help'"}, []string{"--client-key-path", "(default false)"}},
	} {
		out, _ := withoutBroker(t, strings.Fields(command+" --help")...)
		for _, text := range c.has {
			if !strings.Contains(out, text) {
				t.Errorf("the help of %q lacks %q:\n%s", command, text, out)
			}
		}
		for _, text := range append(c.lacks, "true|false") {
			if strings.Contains(out, text) {
				t.Errorf("the help of %q has %q:\n%s", command, text, out)
			}
		}
	}
}
