package life

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/cli"
)

// printed is a command as a page has it.
type printed struct {
	text string
	line int
	// screen is the output that the page shows in the lines after the command. Only commands of a console block have one.
	screen    []string
	hasScreen bool
	indent    string
	// section is the title above a command of an sh block. Those need a shell, so test/e2e runs them.
	section string
	done    bool
	written []string // the screen for -rewrite
}

type page struct {
	path     string
	lines    []string
	commands []*printed
}

var (
	noCommands  = []string{"```text", "```mermaid", "```properties", "```yaml", "```json"}
	commandSpan = regexp.MustCompile("`((?:hawser|confluent|kafka-[a-z.-]+|make|curl) [^`]+)`")
	flagSpan    = regexp.MustCompile("`--([a-z-]+)")
	comment     = regexp.MustCompile(` +# .*`)
	shellWord   = regexp.MustCompile(`(?:'[^']*'|[^\s'])+`)
)

// readPage finds the commands in code blocks and in the text. A block that is no command needs one of the languages in noCommands.
func readPage(path, text string) *page {
	p := &page{path: path, lines: strings.Split(text, "\n")}
	var block, indent, section string
	for i, line := range p.lines {
		trimmed := strings.TrimSpace(line)
		switch command, typed := strings.CutPrefix(trimmed, "$ "); {
		case strings.HasPrefix(trimmed, "```") && block == "":
			block, indent = trimmed, line[:strings.Index(line, "`")]
		case trimmed == "```":
			block = ""
		case block == "```console" && typed:
			p.commands = append(p.commands, &printed{text: command, line: i + 1, hasScreen: true, indent: indent})
		case block == "```console":
			last := p.commands[len(p.commands)-1]
			last.screen = append(last.screen, strings.TrimPrefix(line, indent))
		case block == "```sh" && trimmed != "":
			p.commands = append(p.commands, &printed{text: trimmed, line: i + 1, section: section})
		case block != "" && trimmed != "" && !slices.Contains(noCommands, block):
			p.commands = append(p.commands, &printed{text: comment.ReplaceAllString(trimmed, ""), line: i + 1})
		case block != "":
		case strings.HasPrefix(line, "## "):
			section = line[3:]
		default:
			for _, span := range commandSpan.FindAllStringSubmatch(line, -1) {
				if !onlyNames(span[1]) {
					p.commands = append(p.commands, &printed{text: span[1], line: i + 1})
				}
			}
		}
	}
	return p
}

// onlyNames reports whether a text names a command of hawser and perhaps some of its flags, without any argument or value.
func onlyNames(text string) bool {
	words := strings.Fields(text)
	if words[0] != "hawser" && words[0] != "confluent" {
		return false
	}
	cmd, rest, err := cli.Command().Find(words[1:])
	return err == nil && !slices.ContainsFunc(rest, func(word string) bool {
		name, isFlag := strings.CutPrefix(word, "--")
		return !isFlag || cmd.Flag(name) == nil
	})
}

// unknownFlags checks the flags that a text names without their command.
func unknownFlags(text string) (names []string) {
	all := cli.Command()
	for line := range strings.Lines(text) {
		for _, span := range flagSpan.FindAllStringSubmatch(line, -1) {
			if !hasFlag(all, span[1]) && !strings.Contains(line, ".sh`") { // that is a tool of Kafka
				names = append(names, span[1])
			}
		}
	}
	return names
}

func hasFlag(cmd *cobra.Command, name string) bool {
	return cmd.Flag(name) != nil || slices.ContainsFunc(cmd.Commands(), func(sub *cobra.Command) bool { return hasFlag(sub, name) })
}

// wordsOf splits a command as a shell does, as far as the pages need it.
func wordsOf(command string) []string {
	words := shellWord.FindAllString(command, -1)
	for i := range words {
		words[i] = strings.ReplaceAll(words[i], "'", "")
	}
	return words
}

// mark notes that a command has run, wherever the page has it without a screen.
func (p *page) mark(text string) (found bool) {
	for _, c := range p.commands {
		if c.text == text {
			found = true
			c.done = c.done || !c.hasScreen
		}
	}
	return found
}

// nextScreen returns the first place that shows the output of a command, and that has not been compared.
func (p *page) nextScreen(text string) *printed {
	for _, c := range p.commands {
		if c.text == text && c.hasScreen && !c.done {
			return c
		}
	}
	return nil
}

func (p *page) write() error {
	lines := slices.Clone(p.lines)
	for _, c := range slices.Backward(p.commands) {
		if c.written == nil {
			continue
		}
		var screen []string
		for _, line := range c.written {
			screen = append(screen, strings.TrimRight(c.indent+line, " "))
		}
		lines = slices.Replace(lines, c.line, c.line+len(c.screen), screen...)
	}
	return os.WriteFile(p.path, []byte(strings.Join(lines, "\n")), 0o644)
}

func TestAPageHidesNoCommand(t *testing.T) {
	const text = "Run `hawser link status prod`, which `hawser link status` is, or `hawser link nothing`.\n" +
		"Not `hawser link repair`, but `hawser link repair --nothing`.\n## Steps\n" +
		"1. Look.\n   ```console\n   $ hawser mirror list\n   a\n     b\n   ```\n```\nmake demo   # why\n```\n```text\nno command\n```\n```sh\nsleep 1\n```\n"
	var got []string
	for _, c := range readPage("", text).commands {
		got = append(got, strings.Join(append([]string{c.text, c.section}, c.screen...), "|"))
	}
	want := []string{"hawser link status prod|", "hawser link nothing|", "hawser link repair --nothing|", "hawser mirror list||a|  b", "make demo|", "sleep 1|Steps"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := unknownFlags("Add `--accept-loss`, or `--accept-all 5`."); !slices.Equal(got, []string{"accept-all"}) {
		t.Errorf("the unknown flags are %q", got)
	}
}
