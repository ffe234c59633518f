package broker_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/handler"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/twmb/franz-go/pkg/kadm"
)

// TestEveryCommandByAnAdminClient makes a mirror with CreateTopics and takes it through its life with IncrementalAlterConfigs alone.
func TestEveryCommandByAnAdminClient(t *testing.T) {
	t.Parallel()
	a, b := twoSites(t)
	a.create("t", 2)
	a.must(a.put("t", 2, 5, "first"))
	over := "ab"
	made, err := kadm.NewClient(b.kgo).CreateTopic(within(t), -1, -1, map[string]*string{handler.MirrorLinkConfig: &over}, "t")
	b.must(err)
	b.must(made.Err)
	b.ends("t", 2, 5)
	command := func(s *site, word string) error {
		t.Helper()
		done, err := kadm.NewClient(s.kgo).AlterTopicConfigs(within(t), []kadm.AlterConfig{{Op: kadm.SetConfig, Name: handler.MirrorCommandConfig, Value: &word}}, "t")
		s.must(err)
		if done[0].Err != nil {
			return fmt.Errorf("%w: %s", done[0].Err, done[0].ErrMessage)
		}
		return nil
	}
	for _, step := range []struct {
		at   *site
		word string
		a, b string // the states of the topic on both clusters afterwards
	}{
		{b, "pause", "", "PAUSED"},
		{b, "resume", "", "ACTIVE"},
		{b, "reverse-and-start", "ACTIVE", "STOPPED"},
		{a, "reverse-and-pause", "STOPPED", "PAUSED"},
		{b, "resume", "", "ACTIVE"},
		{b, "promote", "", "STOPPED"},
		{b, "truncate-and-restore", "", "ACTIVE"},
		{b, "failover", "", "STOPPED"},
	} {
		if step.word == "failover" { // unlike promote, it does not wait for the paused link
			b.alter("cluster.link.paused", "true")
			b.status("t", "LINK_PAUSED")
			a.must(a.put("t", 2, 1, "late"))
		}
		// A state is shown a moment before it is stored, and a topic is released from a restore a moment after.
		eventually.Within(t, 20*time.Second, step.word+" is accepted", func() (bool, error) {
			err := command(step.at, step.word)
			return err == nil, err
		})
		for s, want := range map[*site]string{a: step.a, b: step.b} {
			if want != "" {
				s.status("t", want)
			}
		}
	}
	b.must(b.put("t", 2, 1, "own"))
	if err := command(b, "fly"); err == nil || !strings.Contains(err.Error(), "fly is not valid") || !strings.Contains(err.Error(), "truncate-and-restore") {
		t.Errorf("a word that is no order: %v", err)
	}
}
