//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/rest/api"
)

// moveSize is what the forms of the move differ in.
type moveSize struct {
	topics  int           // at least 10
	start   int64         // of the log of the orders, a multiple of 100,000
	brokers int           // of the target
	hawsers int           // several have etcd and a bucket
	pause   time.Duration // between two steps of an application
	flags   string        // of the link
}

const (
	refusesNothing = "What the target refuses: nothing"
	moveQuickly    = " --config promote.quiet.ms=3000,consumer.offset.sync.ms=1000,auto.create.mirror.topics.interval.ms=1000"
)

// Each form has its own Kafkas, because it moves all topics and ACLs, and turns the source off.
func TestMove_Small(t *testing.T) {
	t.Parallel()
	runMove(t, moveSize{topics: 11, start: 200_000, brokers: 1, hawsers: 1, pause: time.Second / 2, flags: moveQuickly})
}

func TestMove_ThroughACluster(t *testing.T) {
	tier.Nightly(t, "the small form has the same steps")
	t.Parallel()
	runMove(t, moveSize{topics: 11, start: 200_000, brokers: 1, hawsers: 3, pause: 2 * time.Second})
}

// realMove takes running applications from Kafka 3.9 with ZooKeeper to the newest Kafka. Its operator knows which application writes which
// topic, and learns all else from the status.
type realMove struct {
	moveLedger
	t        *testing.T
	size     moveSize
	began    time.Time
	old, new moveKafka
	hawsers  []*Hawser // commands go to the first
	shell    *shell
	sums     *watched
	shown    string // the last status
	filter   string // of the link
	// accepted has the errors of a check that the operator acknowledges, and expected has parts of the warnings that a status may have.
	accepted, expected []string
}

func newMove(t *testing.T, size moveSize) *realMove {
	m := &realMove{t: t, size: size, began: time.Now(), shell: newShell(t), filter: "*"}
	m.written, m.read = map[string][]*kgo.Record{}, map[string][]*kgo.Record{}
	m.accepted = []string{"CONFIG_DIFFERS:log.retention.ms"} // the target's default is shorter, and no tool removes configs there
	return m
}

func runMove(t *testing.T, size moveSize) {
	m := newMove(t, size)
	m.startKafkas(KafkaOptions{})
	m.admitHawser()
	m.admitTenant()
	m.admitApplications()
	m.createTopics()
	before := m.new.setup(t)
	archive, billing, dashboard, sums := m.archive(), m.service("billing", moveOrders, moveInvoices), m.service("dashboard", moveClicks, ""), m.streams()
	producers := []*moveApp{m.producer("billing", false), m.producer("web", false), m.producer("web", true), m.producer("shop", false)}
	readers := []*moveApp{archive, billing, dashboard, sums}
	startOn(m.old, slices.Concat(producers, readers))
	m.startHawser()
	m.awaitWork()

	m.beginMove(refusesNothing)
	m.awaitCopy(size.topics - 1)
	m.wave([]string{"billing"}, nil, archive, billing, producers[0])
	m.createFed(moveLate, nil)
	m.wave([]string{"sums", "web"}, m.killHawser, sums, dashboard, producers[1], producers[2])
	m.wave([]string{"shop"}, nil, producers[3])
	source := m.finish(producers, readers)
	m.judgeSetup(source, before)
	m.judgeRecords(source)
	m.judgeResults()
}

// finish deletes the link, turns off all but the target, and lets the applications end there. It returns what the source had last.
func (m *realMove) finish(producers, readers []*moveApp) moveSetup {
	m.follow("the link can be deleted", func(s api.LinkStatus) bool { return s.NextCommand == "hawser link delete move" })
	m.must("hawser link delete move")
	source := m.old.setup(m.t)
	if len(source.configs) != m.size.topics {
		m.t.Errorf("the source has %d topics, want %d", len(source.configs), m.size.topics)
	}
	m.old.Close()
	for _, h := range m.hawsers {
		h.Kill()
	}
	m.note("the source and hawser are off")
	m.awaitWork()
	stopAll(producers)
	m.awaitResults()
	stopAll(readers)
	return source
}

func (m *realMove) patience() time.Duration {
	return time.Duration(m.size.brokers+m.size.hawsers) * pushPatience
}

func (m *realMove) note(format string, args ...any) {
	m.t.Helper()
	m.t.Logf("%3.0f s: %s", time.Since(m.began).Seconds(), fmt.Sprintf(format, args...))
}

func (m *realMove) until(what string, test func() error) {
	m.t.Helper()
	eventually.Within(m.t, m.patience(), what, func() (bool, error) {
		err := test()
		if err != nil {
			backoff.Sleep(m.t.Context(), m.size.pause)
		}
		return err == nil, err
	})
}

// awaitWork returns when the last reader has got new records from each of its topics.
func (m *realMove) awaitWork() {
	before := len(m.get(m.read, "archive"))
	m.until("the applications work", func() error {
		m.sums.mustRun()
		records := m.get(m.read, "archive")[before:]
		for _, topic := range moveArchived {
			if !slices.ContainsFunc(records, func(r *kgo.Record) bool { return r.Topic == topic }) {
				return fmt.Errorf("%s has no new record. Streams: %s", topic, m.sums.lastLines())
			}
		}
		return nil
	})
	m.note("the applications work")
}

func (m *realMove) startHawser() {
	if m.size.hawsers > 1 {
		m.hawsers = startCluster(m.t, m.size.hawsers).brokers
	} else {
		m.hawsers = []*Hawser{StartHawser(m.t)}
	}
}

// command prepares a line as the operator types it.
func (m *realMove) command(line string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(testContext(m.t), m.patience())
	m.t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, "bash", "-c", line)
	cmd.Dir, cmd.Env = m.shell.dir, append(slices.Clip(m.shell.env), "HAWSER_REST_URL="+m.hawsers[0].HTTP)
	return cmd
}

func (m *realMove) try(line string) (string, error) {
	m.note("$ %s", line)
	out, err := m.command(line).CombinedOutput()
	m.note("%s", out)
	return string(out), err
}

func (m *realMove) must(line string) string {
	m.t.Helper()
	out, err := m.try(line)
	if err != nil {
		m.try("hawser link status move")
		m.t.Fatalf("%s: %v", line, err)
	}
	return out
}

func (m *realMove) ask(line string, answer any) error {
	out, err := m.command(line + " -o json").Output() // the exit code is a part of the answer
	if unreadable := json.Unmarshal(out, answer); unreadable != nil {
		return errors.Join(err, unreadable)
	}
	return nil
}

// createLink returns the plan.
func (m *realMove) createLink() string {
	plan := m.must(fmt.Sprintf("hawser link create move --source-bootstrap-server %s --config %s --target-bootstrap-server %s --target-config %s "+
		"--auto-mirror '%s' --config target.translated.topics=%s --steps --yes%s", m.old.logins, m.loginFile("reader", ""), m.new.logins, m.loginFile("mover", ""),
		m.filter, moveClicks, m.size.flags))
	m.try("hawser link check move --acknowledge " + strings.Join(m.accepted, ","))
	return plan
}

// beginMove creates the link, and expects some more texts in its plan.
func (m *realMove) beginMove(texts ...string) {
	plan := m.createLink()
	for _, text := range append(texts, fmt.Sprintf("Move %d topics", len(m.topicsOf(moveWriters...))), "below the log starts", moveClicks) {
		if !strings.Contains(plan, text) {
			m.t.Errorf("the plan lacks %q", text)
		}
	}
}

func (m *realMove) awaitCopy(topics int) {
	m.follow("the target has caught up", func(s api.LinkStatus) bool { return s.Migration.Topics == topics && m.keepsUp(s) })
	m.until("the check passes", func() error {
		_, err := m.try("hawser link check move")
		return err
	})
}

// keepsUp reports whether a status names no topic that is behind, and no problem.
func (m *realMove) keepsUp(s api.LinkStatus) bool {
	isProblem := func(c api.Cause) bool {
		isExpected := c.Severity == "WARNING" && slices.ContainsFunc(m.expected, func(text string) bool { return strings.Contains(c.Message, text) })
		return c.Code != "CHECK_RUNNING" && !isExpected
	}
	return !slices.ContainsFunc(s.Causes, isProblem) && !strings.Contains(strings.Join(s.Details, " "), "caught up yet")
}

// follow reads the status until it says that something is done.
func (m *realMove) follow(what string, done func(api.LinkStatus) bool) {
	m.t.Helper()
	m.followLink("move", what, done)
}

func (m *realMove) awaitText(link, text string) {
	m.t.Helper()
	m.followLink(link, "the status says: "+text, func(api.LinkStatus) bool { return strings.Contains(m.shown, text) })
}

func (m *realMove) followLink(link, what string, done func(api.LinkStatus) bool) {
	m.t.Helper()
	m.until(what, func() error {
		var s api.LinkStatus
		if err := m.ask("hawser link status "+link, &s); err != nil {
			return err
		}
		lines := append([]string{s.State + ". " + s.Summary}, s.Details...)
		for _, cause := range s.Causes {
			lines = append(lines, cause.Code+": "+cause.Message)
		}
		if text := strings.Join(append(lines, "Next: "+s.NextCommand), "\n"); text != m.shown {
			m.shown = text
			m.note("%s", text)
		}
		if s.Migration == nil || !done(s) {
			return errors.New(m.shown)
		}
		return nil
	})
}

// topicsOf lists the topics of the source that some users write.
func (m *realMove) topicsOf(users ...string) []string {
	return slices.DeleteFunc(topicNames(m.t, m.old.root), func(topic string) bool { return !slices.Contains(users, userOf(topic)) })
}

// wave moves applications together with the topics of some users. An accident happens during their first promotion.
func (m *realMove) wave(users []string, accident func(), apps ...*moveApp) {
	topics := m.topicsOf(users...)
	m.follow("the wave is on the target", func(s api.LinkStatus) bool {
		return len(missingIn(s.Migration.Incomplete, topics)) == 0 && m.keepsUp(s)
	})
	m.expectLocked(m.new, topics)
	m.note("%v stop on the source", users)
	paused := time.Now()
	stopAll(apps)
	m.follow("the offsets have arrived", func(s api.LinkStatus) bool {
		return !slices.ContainsFunc(apps, func(app *moveApp) bool {
			return app.group != "" && !slices.Contains(s.Migration.OffsetsArrived, app.group)
		})
	})
	m.follow("the wave has moved", func(s api.LinkStatus) bool {
		// The status asks to make sure that the producers have stopped. Those of other waves are only idle.
		idle := missingIn(topics, s.Migration.CanMove)
		ready, line := missingIn(idle, s.Migration.CanMove), strings.Join(missingIn(idle, strings.Fields(s.NextCommand)), " ")
		switch {
		case len(ready) == 0, !strings.HasPrefix(line, "hawser mirror promote"):
		case accident != nil:
			m.interrupt(line, ready[0], accident)
			accident = nil
		default:
			m.must(line)
		}
		return len(missingIn(s.Migration.Incomplete, topics)) == len(topics)
	})
	startOn(m.new, apps)
	m.note("%v start on the target with %d topics, after a pause of %v", users, len(topics), time.Since(paused).Round(time.Second))
	m.awaitWork()
	m.follow("the status no longer names the groups", func(s api.LinkStatus) bool {
		stopped := slices.Concat(s.Migration.OffsetsArrived, s.Migration.OffsetsArriving)
		return !slices.ContainsFunc(apps, func(app *moveApp) bool { return slices.Contains(stopped, app.group) })
	})
}

// expectLocked tries to write to a target too early.
func (m *realMove) expectLocked(k moveKafka, topics []string) {
	ctx, cancel := context.WithTimeout(testContext(m.t), pushPatience)
	defer cancel()
	for _, topic := range topics {
		client := m.client(k.logins, userOf(topic), kgo.DisableIdempotentWrite())
		if err := client.ProduceSync(ctx, &kgo.Record{Topic: topic, Key: []byte("early")}).FirstErr(); !errors.Is(err, kerr.TopicAuthorizationFailed) {
			m.t.Errorf("a write to %s before its promotion gets %v", topic, err)
		}
		client.Close()
	}
}

// interrupt has an accident as soon as the promotion of a topic has begun. The command may fail then.
func (m *realMove) interrupt(line, topic string, accident func()) {
	m.note("$ %s", line)
	cmd := m.command(line)
	var typed sync.WaitGroup
	typed.Go(func() {
		out, err := cmd.CombinedOutput()
		m.note("%s(error: %v)", out, err)
	})
	m.t.Cleanup(typed.Wait)
	eventually.Within(m.t, pushPatience, "the promotion has begun", func() (bool, string) {
		status := m.hawsers[0].Mirror("move", topic).Status
		return strings.HasSuffix(status, "STOPPED"), status
	})
	accident()
	typed.Wait()
}

// killHawser kills the broker that coordinates the link of the target. A cluster goes on without it.
func (m *realMove) killHawser() {
	if len(m.hawsers) == 1 {
		m.note("hawser is killed")
		m.hawsers[0].Kill()
		m.hawsers[0].Start()
		return
	}
	victim := m.coordinator("move-target")
	m.note("broker %d of hawser is killed. Broker %d coordinates the link of the source", victim, m.coordinator("move"))
	fatal(m.t, m.hawsers[victim-1].Signal(syscall.SIGKILL))
	m.hawsers = slices.Delete(slices.Clone(m.hawsers), victim-1, victim)
}

// coordinator returns the broker of a link, which is that of a group with the link's ID as its name.
func (m *realMove) coordinator(link string) int {
	h := m.hawsers[0]
	id := fmt.Sprint(h.Must("GET", h.path("/links/%s", link), nil)["cluster_link_id"])
	found := kadm.NewClient(Client(m.t, h.Kafka)).FindGroupCoordinators(testContext(m.t), id)[id]
	fatal(m.t, found.Err)
	return int(found.NodeID)
}
