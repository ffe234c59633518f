//go:build e2e

package e2e

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/rest/api"
	rest "github.com/hawserio/hawser/rest/client"
)

// switchRelease is the first release that fails a whole link over and back.
const switchRelease = "73f0e852"

// leftLink is a link that a released version leaves in the middle of a switch.
type leftLink struct {
	t        *testing.T
	h, other *Hawser // h is upgraded
	written  []string
}

var leftTopics = []string{"one", "two", "three"}

// TestLives_UpgradeAtEachStepOfALink kills a released version in each stored step. This version must finish, and switch again.
func TestLives_UpgradeAtEachStepOfALink(t *testing.T) {
	tier.Nightly(t, "builds a released version")
	t.Parallel()
	old := releasedBinary(t, switchRelease)
	for _, point := range []string{"FENCING failover", "PROMOTING failover", "STOPPING failover --accept-loss", "HERE failover",
		"HERE failover --accept-loss", "COPYING failback", "COPYING failback --prepare", "SWITCHING failback", "OPENING failback", "ENDED failback",
		"RESTORING failback", "REVERSING failback"} {
		t.Run(point, func(t *testing.T) {
			t.Parallel()
			step, command, _ := strings.Cut(point, " ")
			for range 5 { // a short step can end before the kill
				if upgradeAt(t, old, step, command) {
					return
				}
			}
			t.Error("no kill has hit the step")
		})
	}
}

// upgradeAt reports whether the released version was killed in the step.
func upgradeAt(t *testing.T, old, step, command string) bool {
	l := &leftLink{t: t, h: newHawser(t, nil)}
	l.other, _ = startSecured(t)
	for _, b := range l.h.brokers() {
		b.wrap = []string{"sh", "-c", "exec '" + old + `' "$@"`}
	}
	l.h.Start()
	twoWay, returns := step == "RESTORING" || step == "REVERSING", strings.HasPrefix(command, "failback")
	source, standby, create := l.other, l.h, "link create prod --protect --source-bootstrap-server "
	if twoWay {
		source, standby, create = l.h, l.other, "link create prod --protect --remote-bootstrap-server "
		source.says(0, "link create prod --remote-bootstrap-server "+standby.Kafka+quickLink)
	}
	for _, topic := range leftTopics {
		CreateTopic(t, Client(t, source.Kafka), topic, 1, 1, nil)
	}
	l.write(source)
	standby.says(0, create+source.Kafka+quickLink)
	l.awaitEqual()
	if returns {
		standby.says(0, "link failover prod --yes --accept-loss"+map[bool]string{true: " --no-fence"}[twoWay])
		l.write(standby)
	}
	hit := l.killAt(old, step, "link "+command+" prod --yes")
	for _, b := range l.h.brokers() {
		b.wrap = nil
	}
	l.h.Start()
	if twoWay {
		l.awaitLive(api.LiveHere)
	} else {
		if !returns || strings.HasSuffix(command, "--prepare") {
			l.awaitLive(api.LiveHere)
			l.write(standby)
			l.h.says(0, "link failback prod --yes")
		}
		l.awaitLive(api.LiveSource)
	}
	l.write(source)
	l.awaitEqual()
	for _, topic := range leftTopics {
		sameText(t, "[]", fmt.Sprint(topicACLs(t, Client(t, l.other.Kafka), topic)))
	}
	standby.says(0, "link failover prod --yes")
	l.write(standby)
	return hit
}

func (l *leftLink) write(to *Hawser) {
	n, producer := len(l.written), producerFor(l.t, to.Kafka)
	for _, topic := range leftTopics {
		produce(l.t, producer, texts(topic, "record", n, n+1)...)
	}
	l.written = append(l.written, fmt.Sprint("record-", n))
}

func (l *leftLink) awaitEqual() {
	for _, topic := range leftTopics {
		WaitCaughtUp(l.t, Client(l.t, l.other.Kafka), Client(l.t, l.h.Kafka), topic, 1, pushPatience)
		for _, h := range []*Hawser{l.h, l.other} {
			sameText(l.t, fmt.Sprint(l.written), fmt.Sprint(valuesOf(visible(l.t, h.Kafka, topic, 0))))
		}
	}
}

var loggedStep = regexp.MustCompile(`link=prod from=\S+ to=(FENCING|PROMOTING|STOPPING|HERE|COPYING|SWITCHING|OPENING|RESTORING|REVERSING|ENDED)`)

func (l *leftLink) steps() (list []string) {
	log, err := os.ReadFile(l.h.logPath())
	fatal(l.t, err)
	for _, found := range loggedStep.FindAllSubmatch(log, -1) {
		list = append(list, string(found[1]))
	}
	return list
}

// killAt gives a command with the released command line. It follows the log, which shows a step sooner than the status does.
func (l *leftLink) killAt(old, step, command string) (hit bool) {
	var out bytes.Buffer
	cli := exec.CommandContext(testContext(l.t), old, append(strings.Fields(command), "--url", l.h.HTTP)...)
	cli.Stdout, cli.Stderr = &out, &out
	fatal(l.t, cli.Start())
	if strings.Contains(command, "--prepare") {
		l.h.waitSays("link status prod", "PREPARED")
	}
	for end := time.Now().Add(pushPatience); !slices.Contains(l.steps(), step) && time.Now().Before(end); {
		time.Sleep(time.Millisecond)
	}
	l.h.Kill()
	cli.Process.Kill()
	cli.Wait()
	steps := l.steps()
	if !slices.Contains(steps, step) {
		l.t.Fatalf("the link has had only the steps %v:\n%s", steps, &out)
	}
	return steps[len(steps)-1] == step
}

// awaitLive gives no command, so the link must finish by itself.
func (l *leftLink) awaitLive(live string) {
	c, err := rest.New(l.h.HTTP, rest.Options{})
	fatal(l.t, err)
	eventually.Within(l.t, pushPatience, "the live side is "+live, func() (bool, string) {
		s, err := c.LinkStatus(testContext(l.t), "prod", false)
		return err == nil && !s.Switching && s.Live == live && s.TopicsHere*s.TopicsOnSource == 0, fmt.Sprintf("%+v, %v", s, err)
	})
}
