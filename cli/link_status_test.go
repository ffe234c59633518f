package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hawserio/hawser/rest/api"
)

func TestTheStatusOfManyTopicsFitsOnAScreen(t *testing.T) {
	m := &api.Migration{}
	for i := range 999 {
		m.TopicRows = append(m.TopicRows, api.TopicRow{Topic: fmt.Sprint("t", i), State: []string{api.TopicMoved, api.TopicInUse, api.TopicCanMove}[i%3]})
	}
	m.TopicRows = append(m.TopicRows, api.TopicRow{Topic: "zoo", State: api.TopicBlocked})
	var short, long strings.Builder
	writeStatus(&short, api.LinkStatus{Migration: m}, false)
	writeStatus(&long, api.LinkStatus{Migration: m}, true)
	for _, want := range []string{"WAITS FOR\n  zoo    blocked   ?\n", "1000 topics: 1 blocked, 333 can move, 333 in use, 333 moved."} {
		if !strings.Contains(short.String(), want) || strings.Count(short.String(), "\n") > 20 {
			t.Errorf("the status is long, or lacks %q:\n%s", want, &short)
		}
	}
	if n := strings.Count(long.String(), "\n  t"); n != 999 {
		t.Errorf("--all lists %d topics", n)
	}
}
