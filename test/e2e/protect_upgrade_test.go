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
	"github.com/hawserio/hawser/link/state/pushplan"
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
	moves    *regexp.Regexp // finds the steps or stages in the log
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
	l := &leftLink{t: t, h: newHawser(t, nil), moves: loggedStep}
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

// stageRelease is the last release without a table of stages, and with a DENY for each topic and writer in its fence.
const stageRelease = "20123ce7"

// TestLives_UpgradeAtEachStageOfAFailback kills that release in each stage of a topic. This version must finish, and lift its fence and lock.
func TestLives_UpgradeAtEachStageOfAFailback(t *testing.T) {
	tier.Nightly(t, "builds a released version")
	t.Parallel()
	old := releasedBinary(t, stageRelease)
	for _, row := range pushplan.StageTable() {
		if row.Work == "" {
			continue
		}
		t.Run(string(row.Stage), func(t *testing.T) {
			t.Parallel()
			for range 10 { // a short stage can end before the kill
				if upgradeInStage(t, old, row.Stage) {
					return
				}
			}
			t.Error("no kill has hit the stage")
		})
	}
}

// upgradeInStage reports whether this version has found the stage.
func upgradeInStage(t *testing.T, old string, stage pushplan.Stage) bool {
	l := &leftLink{t: t, h: newHawser(t, nil), moves: regexp.MustCompile(`push_stage_changed.* topic=one .* to=(\w+)`)}
	l.other, _ = startSecured(t)
	for _, b := range l.h.brokers() {
		b.wrap = []string{"sh", "-c", "exec '" + old + `' "$@"`}
	}
	l.h.Start()
	for _, topic := range leftTopics {
		CreateTopic(t, Client(t, l.other.Kafka), topic, 1, 1, nil)
	}
	l.other.says(0, "acl create --allow --principal User:app --operations WRITE --topic *")
	acls, _ := l.other.CLI("acl", "list")
	l.write(l.other)
	l.h.says(0, "link create prod --protect --source-bootstrap-server "+l.other.Kafka+quickLink)
	l.awaitEqual()
	l.h.says(0, "link failover prod --yes")
	l.write(l.h)
	command := "link failback prod --yes"
	switch stage {
	case pushplan.Saving, pushplan.Deleting:
		command += " --recreate one"
	case pushplan.Canceling:
		runProgram(t, exec.CommandContext(testContext(t), old, strings.Fields(command+" --prepare --url "+l.h.HTTP)...))
		command = "link failback prod --cancel"
	}
	l.killAt(old, string(stage), command)
	for _, b := range l.h.brokers() {
		b.wrap = nil
	}
	l.h.Start()
	if stage == pushplan.Canceling {
		l.h.says(0, "link failback prod --yes")
	}
	l.awaitLive(api.LiveSource)
	l.write(l.other)
	l.awaitEqual()
	eventually.Within(t, pushPatience, "the source has only its own ACLs", func() (bool, string) {
		now, _ := l.other.CLI("acl", "list")
		return now == acls, now
	})
	log, err := os.ReadFile(l.h.logPath())
	fatal(t, err)
	first := regexp.MustCompile(`push_stage_changed.* topic=one .* from=(\w+) .*cause=`).FindSubmatch(log) // the release logs no cause
	return first != nil && string(first[1]) == string(stage)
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
	for _, found := range l.moves.FindAllSubmatch(log, -1) {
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
	c, err := rest.New(l.h.HTTP, rest.Options{Token: l.h.Token()})
	fatal(l.t, err)
	eventually.Within(l.t, pushPatience, "the live side is "+live, func() (bool, string) {
		s, err := c.LinkStatus(testContext(l.t), "prod", false)
		return err == nil && !s.Switching && s.Live == live && s.TopicsHere*s.TopicsOnSource == 0, fmt.Sprintf("%+v, %v", s, err)
	})
}
