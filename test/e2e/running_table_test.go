//go:build e2e

package e2e

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// The table of running clients in the docs. A cell names the roles that need a restart.
const (
	runningPage   = "../../docs/switch-clients.md"
	runningBegins = "<!-- made by TestClients_KeepRunning -->\n"
	runningEnds   = "<!-- end -->\n"
	runningHead   = "| Client | Needs | Source killed, failover | Source silent, failover | Reversal | `mirror failback` |\n|---|---|---|---|---|---|\n"
	allContinue   = "continues"
	restartThese  = "restart: "
)

const (
	columnKilled = iota
	columnSilent
	columnReversal
	columnFailback
	runningColumns
)

// readRunningTable returns the cells of each client by its title, and the text around the table.
func readRunningTable(t *testing.T) (cells map[string][]string, before, after string) {
	t.Helper()
	text, err := os.ReadFile(runningPage)
	fatal(t, err)
	before, rest, _ := strings.Cut(string(text), runningBegins)
	table, after, found := strings.Cut(rest, runningEnds)
	if !found {
		t.Fatalf("%s has no place for the table", runningPage)
	}
	cells = map[string][]string{}
	for line := range strings.Lines(strings.TrimPrefix(table, runningHead)) {
		row := strings.Split(strings.Trim(line, "| \n"), " | ")
		cells[row[0]] = row[2:]
	}
	return cells, before, after
}

func documented(t *testing.T, kind appKind, column int) (roles []string) {
	t.Helper()
	cells, _, _ := readRunningTable(t)
	if len(cells[kind.title]) != runningColumns {
		t.Fatalf("%s has no row for %s. Run TestClients_KeepRunning with HAWSER_UPDATE=1", runningPage, kind.title)
	}
	if list, is := strings.CutPrefix(cells[kind.title][column], restartThese); is {
		return strings.Split(list, ", ")
	}
	return nil
}

// documentedToContinue leaves out the roles that a test would wait for in vain.
func documentedToContinue(t *testing.T, kinds []appKind, column int) []appKind {
	for i := range kinds {
		stuck := documented(t, kinds[i], column)
		kinds[i].roles = slices.DeleteFunc(slices.Clone(kinds[i].roles), func(role string) bool { return slices.Contains(stuck, role) })
	}
	return kinds
}

// expectDocumented fails for a role that needs a restart although the table does not say so. Some need one only if the move hits a certain request.
func expectDocumented(t *testing.T, kinds []appKind, column int, stuck map[string][]string) {
	t.Helper()
	for _, kind := range kinds {
		known := documented(t, kind, column)
		for _, role := range stuck[kind.name] {
			if !slices.Contains(known, role) && !slices.Contains(known, role+" skips") {
				t.Errorf("%s: %q is not in %s", kind.title, role, runningPage)
			}
		}
	}
}

func writeColumn(t *testing.T, kinds []appKind, column int, stuck map[string][]string) {
	t.Helper()
	cells, before, after := readRunningTable(t)
	table := runningHead
	for _, kind := range slices.Concat(javaApps(t), quickApps(t), newestApps(t)) {
		row := cells[kind.title]
		if len(row) != runningColumns {
			row = slices.Repeat([]string{"not measured"}, runningColumns)
		}
		if slices.ContainsFunc(kinds, func(ran appKind) bool { return ran.name == kind.name }) {
			row[column] = allContinue
		}
		if len(stuck[kind.name]) > 0 {
			row[column] = restartThese + strings.Join(stuck[kind.name], ", ")
		}
		table += "| " + strings.Join(append([]string{kind.title, kind.needs}, row...), " | ") + " |\n"
	}
	fatal(t, os.WriteFile(runningPage, []byte(before+runningBegins+table+runningEnds+after), 0o644))
}
