//go:build e2e

package e2e

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/rest/api"
)

// footprintRelease is the last release in which each procedure sends its own changes.
const footprintRelease = "86c49bd7"

// TestLives_UpgradeWithAFootprint lets that release fence or lock its source. This version must remove all of it, however the switch ends.
func TestLives_UpgradeWithAFootprint(t *testing.T) {
	tier.Nightly(t, "builds a released version")
	t.Parallel()
	old := releasedBinary(t, footprintRelease)
	for _, begun := range []string{"failover", "failback"} {
		for _, end := range []string{"finish", "cancel", "release"} {
			t.Run(begun+" "+end, func(t *testing.T) {
				t.Parallel()
				upgradeWithAFootprint(t, old, begun, end)
			})
		}
	}
}

func upgradeWithAFootprint(t *testing.T, old, begun, end string) {
	l := &leftLink{t: t, h: newHawser(t, nil)}
	l.other, _ = startSecured(t)
	for _, b := range l.h.brokers() {
		b.wrap = []string{"sh", "-c", "exec '" + old + `' "$@"`}
	}
	l.h.Start()
	there := Client(t, l.other.Kafka)
	for _, topic := range leftTopics {
		CreateTopic(t, there, topic, 1, 1, nil)
	}
	l.other.says(0, "acl create --allow --principal User:app --operations WRITE --topic *")
	l.other.says(0, "acl create --allow --principal User:team --operations WRITE --topic one")
	footprint := func() string {
		acls, _ := l.other.CLI("acl", "list")
		topics, err := kadm.NewClient(Client(t, l.other.Kafka)).ListTopics(testContext(t))
		fatal(t, err)
		configs, _ := l.other.CLI("topic", "configuration", "list", "one")
		var kept []string
		for line := range strings.Lines(acls) {
			if !strings.Contains(line, ".is-released") && !strings.HasPrefix(line, "--") {
				kept = append(kept, strings.Join(strings.Fields(line), " "))
			}
		}
		undone := slices.ContainsFunc(topics.Names(), func(name string) bool {
			return strings.HasPrefix(name, topicplan.UndoPrefix) && !strings.HasSuffix(name, ".released")
		})
		return fmt.Sprint(kept, undone, strings.Count(configs, "message.timestamp.after.max.ms"), strings.Count(configs, "9223372036854775807"))
	}
	own := footprint()
	released := func(command string) {
		runProgram(t, exec.CommandContext(testContext(t), old, strings.Fields(command+" --url "+l.h.HTTP)...))
	}
	l.write(l.other)
	l.h.says(0, "link create prod --protect --source-bootstrap-server "+l.other.Kafka+quickLink)
	l.awaitEqual()
	open := producerFor(t, l.other.Kafka, kgo.TransactionalID("open"), kgo.TransactionTimeout(pushPatience))
	if begun == "failover" {
		transact(t, open, nil, texts("one", "aborted", 0, 1)...) // the drain waits for it
		released("link failover prod --yes --no-wait --max-pause 5m")
		l.h.waitSays("link fences prod", "FENCED")
	} else {
		released("link failover prod --yes")
		l.write(l.h)
		released("link failback prod --prepare --yes")
	}
	l.h.Kill()
	if footprint() == own {
		t.Fatal("the released version has left nothing")
	}
	if end == "release" {
		l.h.says(0, "link release prod --yes --source-bootstrap-server "+l.other.Kafka, "The source is live")
	}
	for _, b := range l.h.brokers() {
		b.wrap = nil
	}
	l.h.Start()
	if begun == "failover" && end == "cancel" {
		l.h.says(0, "link failover prod --cancel")
	}
	if begun == "failover" {
		fatal(t, open.EndTransaction(testContext(t), kgo.TryAbort))
	}
	switch {
	case end == "release":
		l.h.waitSays("link status prod -o json", `"live": "`+api.LiveSource)
	case end == "finish":
		l.awaitLive(api.LiveHere)
		l.h.says(0, "link failback prod --yes")
		l.write(l.other)
		l.awaitEqual()
	case begun == "failback":
		l.h.says(0, "link failback prod --cancel")
		l.h.waitSays("link fences prod", "FENCED")
		l.h.says(0, "link unfence prod --wait")
	}
	l.h.waitSays("link fences prod --all", "Hawser has nothing on the source")
	eventually.Within(t, pushPatience, "the source is as it was: "+own, func() (bool, string) {
		now := footprint()
		return now == own, now
	})
}
