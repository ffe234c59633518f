package tree_test

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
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
	generated(t, file, want.String())
}

// generated checks that a file has the text that the test has made from its source. With HAWSER_UPDATE, it writes the file.
func generated(t *testing.T, file, want string) {
	t.Helper()
	if os.Getenv("HAWSER_UPDATE") != "" {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("%s is outdated (%v). Run: HAWSER_UPDATE=1 go test ./test/tree -run %s", file, err, t.Name())
	}
}

func readYAML(t *testing.T, file string, into any) {
	t.Helper()
	raw, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := yaml.Unmarshal(raw, into); err != nil {
		t.Fatalf("%s: %v", file, err)
	}
}

const alertsIntro = `# Alerts

<!-- Generated from deploy/prometheus/alerts.yml by TestAlertsPage. -->

This page lists [hawser's alert rules](../deploy/prometheus/alerts.yml), with the text that each one sends.
[Monitoring](monitoring.md) says how to load them. Prometheus replaces words such as LINK, TOPIC and N with names and numbers.
`

// alertHeadings has the heading for each group of rules.
var alertHeadings = map[string]string{
	"hawser-links":   "Links and standbys",
	"hawser-mirrors": "Mirror topics",
	"hawser-pushes":  "Copies into a Kafka",
	"hawser-cluster": "Several brokers",
	"hawser-broker":  "The broker and its storage",
}

var (
	alertLabel = regexp.MustCompile(`\{\{ \$labels\.(\w+) \}\}`)
	alertPage  = regexp.MustCompile(`docs/([a-z-]+\.md)`)
	alertValue = strings.NewReplacer("{{ $value }}", "N", "{{ $value | humanizeDuration }}", "DURATION",
		"{{ $value | humanizePercentage }}", "N %", "{{ $labels.of }}", "NAME", "{{ $labels.instance }}", "BROKER")
)

// readable replaces the templates in the text of an alert with placeholders, and the names of pages with links.
func readable(text string) string {
	text = alertLabel.ReplaceAllStringFunc(alertValue.Replace(text), func(label string) string {
		return strings.ToUpper(alertLabel.FindStringSubmatch(label)[1])
	})
	return alertPage.ReplaceAllString(text, "[$1]($1)")
}

// TestAlertsPage writes docs/alerts.md, and checks that someone who gets an alert also learns what to do.
func TestAlertsPage(t *testing.T) {
	t.Chdir(root)
	var file struct {
		Groups []struct {
			Name  string
			Rules []struct {
				Alert, Expr, For    string
				Labels, Annotations map[string]string
			}
		}
	}
	readYAML(t, "deploy/prometheus/alerts.yml", &file)
	var page strings.Builder
	page.WriteString(alertsIntro)
	for _, group := range file.Groups {
		if alertHeadings[group.Name] == "" {
			t.Errorf("add a heading for the group %s to alertHeadings", group.Name)
		}
		fmt.Fprintf(&page, "\n## %s\n", alertHeadings[group.Name])
		for _, rule := range group.Rules {
			summary, advice := readable(rule.Annotations["summary"]), readable(rule.Annotations["description"])
			if advice == "" || strings.Contains(summary+advice, "{{") {
				t.Errorf("%s needs a description, and only templates that alertValue knows: %s. %s", rule.Alert, summary, advice)
			}
			when := "at once"
			if rule.For != "" {
				when = "after " + rule.For
			}
			fmt.Fprintf(&page, "\n### %s\n\n%s. %s\n\n%s · fires %s · `%s`\n",
				rule.Alert, summary, advice, rule.Labels["severity"], when, rule.Expr)
		}
	}
	generated(t, "docs/alerts.md", page.String())
}
