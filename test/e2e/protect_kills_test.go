//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/rest/api"
	rest "github.com/hawserio/hawser/rest/client"
)

func TestProtect_KillsOfHawserAtEachStep(t *testing.T) {
	t.Parallel()
	a, _ := startSecured(t)
	b := StartHawser(t)
	killAtEachStep(t, a.Kafka, b, func() {
		b.Kill()
		b.Start()
	})
}

func TestProtect_KillsOfKafkaAtEachStep(t *testing.T) {
	tier.Nightly(t, "it starts a stock Kafka six times")
	k := NewKafka(t, KafkaOptions{Brokers: 1, Guarded: []plainUser{{"unused", "unused-secret"}}})
	killAtEachStep(t, k.Bootstrap(), StartHawser(t), func() {
		k.KillAll()
		k.Start(t, 1)
	})
}

// killAtEachStep moves a link there and back. After each crash, the link must finish by itself, or with the command that it names.
func killAtEachStep(t *testing.T, source string, h *Hawser, crash func()) {
	t.Helper()
	topics := []string{"one", "two", "three"}
	for _, topic := range topics {
		CreateTopic(t, Client(t, source), topic, 1, 1, nil)
	}
	h.says(0, "link create prod --protect --source-bootstrap-server "+source+quickLink)
	c, err := rest.New(h.HTTP, rest.Options{Token: h.Token()})
	fatal(t, err)
	var want []string
	move := func(from, command, step, live string) {
		t.Helper()
		for _, topic := range topics {
			produce(t, producerFor(t, from), texts(topic, "record", len(want), len(want)+1)...)
		}
		want = append(want, fmt.Sprint("record-", len(want)))
		eventually.Within(t, pushPatience, "the plan has no obstacle", func() (bool, string) {
			out, code := h.CLI(strings.Fields(command + " --dry-run")...)
			return code == 0, out
		})
		h.says(0, command+" --yes --no-wait")
		for end := time.Now().Add(pushPatience); time.Now().Before(end); time.Sleep(2 * time.Millisecond) { // some steps take a moment
			if s, err := c.LinkStatus(testContext(t), "prod", false); err == nil && (s.Progress == nil || s.Progress.Step == step) {
				t.Logf("the crash is meant for step %s, and comes in %s %+v", step, s.State, s.Progress)
				break
			}
		}
		crash()
		eventually.Within(t, pushPatience, "all topics are on one side", func() (bool, string) {
			s, err := c.LinkStatus(testContext(t), "prod", false)
			if err == nil && !s.Switching && s.Live != live && s.NextAction == api.ActionFailback {
				h.CLI(append(strings.Fields(s.NextCommand)[1:], "--yes", "--no-wait")...)
			}
			return err == nil && s.Progress == nil && s.Live == live && s.TopicsHere*s.TopicsOnSource == 0, fmt.Sprintf("%+v, %v", s, err)
		})
	}
	for i, step := range []string{"COPYING", "SWITCHING", "OPENING"} {
		move(source, []string{"link failover prod", "link failover prod", "link failover prod --accept-loss"}[i], []string{"FENCING", "PROMOTING", "STOPPING"}[i],
			api.LiveHere)
		if i == 2 { // the last record may have stayed on the source, where it keeps its place
			h.waitSays("link status prod", "The source has the ACLs of the fence") // the link is a super user
		}
		move(h.Kafka, "link failback prod", step, api.LiveSource)
		for _, topic := range topics {
			sameText(t, fmt.Sprint(want), fmt.Sprint(valuesOf(visible(t, source, topic, 0))))
			sameText(t, "[]", fmt.Sprint(topicACLs(t, Client(t, source), topic)))
		}
	}
}
