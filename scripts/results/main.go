// Command results reads go test -json events: it prints go test's own summary
// lines, or the output of what failed, or the slowest tests, or the progress of a run.
package main

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"
)

type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

type timed struct {
	name    string
	seconds float64
}

func main() {
	fail := flag.Bool("fail", false, "print the output of failed tests and the summary")
	summary := flag.Bool("summary", false, "print the packages' closing lines, and the last messages of failed tests")
	top := flag.Int("top", 0, "print the n slowest tests")
	live := flag.Bool("progress", false, "show the events of the standard input as they come")
	flag.Parse()
	if *live {
		if err := follow(os.Stdin, os.Stdout, time.Tick(quietMax/2)); err != nil {
			fmt.Fprintln(os.Stderr, "results:", err)
			os.Exit(1)
		}
	}
	var tests []timed
	for _, path := range flag.Args() {
		found, err := read(path, *fail, *summary)
		if err != nil {
			fmt.Fprintln(os.Stderr, "results:", err)
			os.Exit(1)
		}
		tests = append(tests, found...)
	}
	slices.SortFunc(tests, func(a, b timed) int { return int(1000 * (b.seconds - a.seconds)) })
	for _, t := range tests[:min(*top, len(tests))] {
		fmt.Printf("%8.2f s  %s\n", t.seconds, t.name)
	}
}

// read walks one file. A test's output is kept until it is known whether it failed.
func read(path string, fail, summary bool) ([]timed, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	var tests []timed
	output := map[string][]string{}
	defer func() {
		if fail {
			printUnended(output)
		}
	}()
	lines := bufio.NewScanner(file)
	lines.Buffer(nil, 64<<20)
	for lines.Scan() {
		var e event
		if json.Unmarshal(lines.Bytes(), &e) != nil {
			fmt.Println(lines.Text())
			continue
		}
		key := e.Package + "." + e.Test
		switch {
		case e.Action == "build-output" && fail:
			fmt.Print(e.Output)
		case e.Action == "output":
			output[key] = append(output[key], e.Output)
			isSummary := e.Test == "" && (strings.HasPrefix(e.Output, "ok ") || strings.HasPrefix(e.Output, "FAIL") ||
				strings.HasPrefix(e.Output, "---"))
			if (summary || fail) && isSummary {
				fmt.Print(e.Output)
			}
		case e.Action == "fail" && summary && e.Test != "":
			printReasons(e.Test, output[key])
		case e.Action == "fail" && fail:
			fmt.Print(strings.Join(output[key], ""))
		}
		if e.Action == "pass" || e.Action == "fail" || e.Action == "skip" {
			delete(output, key)
			if e.Test != "" && e.Action != "skip" {
				tests = append(tests, timed{short(e.Package) + "." + e.Test, e.Elapsed})
			}
		}
	}
	return tests, lines.Err()
}

// message matches a line that a test has logged.
var message = regexp.MustCompile(`^\s+\w+_test\.go:\d+: `)

// printReasons repeats the last messages of a failed test in short. Its whole output is far above, and mostly the logs of brokers.
func printReasons(test string, said []string) {
	fmt.Println("--- FAIL:", test)
	printMessages(os.Stdout, slices.DeleteFunc(said, func(line string) bool { return !isMessage(line) }))
}

func isMessage(line string) bool {
	return message.MatchString(line) && !strings.Contains(line, ": log of ")
}

func lastMessages(said []string) []string { return said[max(0, len(said)-12):] }

func printMessages(out io.Writer, said []string) {
	for _, line := range lastMessages(said) {
		fmt.Fprintf(out, "    %.400s\n", strings.TrimSpace(line))
	}
}

func short(pkg string) string { return strings.TrimPrefix(pkg, "github.com/hawserio/hawser/") }

// printUnended prints what the tests said that never ended, for what ended their process is often found there only:
// a panic of another goroutine belongs to whichever test ran. Those that had not begun have nothing to say.
func printUnended(output map[string][]string) {
	for _, key := range slices.Sorted(maps.Keys(output)) {
		said := slices.DeleteFunc(output[key], func(line string) bool { return strings.HasPrefix(line, "=== ") })
		if len(said) == 0 {
			continue
		}
		fmt.Printf("%s did not end; it said:\n%s\n", key, strings.Join(said[max(0, len(said)-400):], ""))
	}
}
