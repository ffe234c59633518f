package tree_test

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// TestKubernetesHasTheAlertRules compares the rules of the production example with their source. Kustomize cannot include that file.
func TestKubernetesHasTheAlertRules(t *testing.T) {
	t.Chdir(root)
	const source, file = "deploy/prometheus/alerts.yml", "operator/examples/production/rules.yaml"
	rules, err := os.ReadFile(source)
	if err != nil {
		t.Fatal(err)
	}
	var want strings.Builder
	want.WriteString("# Generated from " + source + ". Add the labels by which your Prometheus selects rules in kustomization.yaml.\n" +
		"apiVersion: monitoring.coreos.com/v1\nkind: PrometheusRule\nmetadata:\n  name: hawser\nspec:\n")
	for line := range strings.Lines(string(rules)) {
		if !strings.HasPrefix(line, "#") {
			want.WriteString("  " + line)
		}
	}
	if os.Getenv("HAWSER_UPDATE") != "" {
		if err := os.WriteFile(file, []byte(want.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(file); err != nil || string(got) != want.String() {
		t.Errorf("%s is outdated (%v). Run: HAWSER_UPDATE=1 go test ./test/tree -run KubernetesHasTheAlertRules", file, err)
	}
}

// TestEveryAlertIsInTheManual checks that someone who gets an alert can look up what to do.
func TestEveryAlertIsInTheManual(t *testing.T) {
	t.Chdir(root)
	rules, err := os.ReadFile("deploy/prometheus/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	alerts := regexp.MustCompile(`- alert: (\w+)`).FindAllStringSubmatch(string(rules), -1)
	if len(alerts) == 0 {
		t.Fatal("the rules have no alert")
	}
	page := pages(t)["docs/monitoring.md"]
	for _, alert := range alerts {
		if !strings.Contains(page, "| `"+alert[1]+"` |") {
			t.Errorf("docs/monitoring.md has no row for the alert %s", alert[1])
		}
	}
}
