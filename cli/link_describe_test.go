package cli_test

import (
	"regexp"
	"strings"
	"testing"
)

func TestLinkDescribeShowsTheAddress(t *testing.T) {
	_, url := aCluster(t)
	if got := ok(t, url, "link", "describe", "my-link"); !regexp.MustCompile(`(?m)^Bootstrap Servers: +a:9092$`).MatchString(got) {
		t.Errorf("for people:\n%s", got)
	}
	if got := ok(t, url, "link", "describe", "my-link", "-o", "json"); !strings.Contains(got, `"bootstrap_servers": "a:9092"`) {
		t.Errorf("as JSON:\n%s", got)
	}
}
