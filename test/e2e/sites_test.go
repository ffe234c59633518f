//go:build e2e

package e2e

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/distance"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/rest/api"
)

// The users of both Kafkas, whose password is "secret". Hawser may do everything, and the applications only what they need.
const sitesHawserUser, sitesAppUser = "mover", "app"

// sites are two Apache Kafkas with logins and ACLs, for a link "prod" that makes B the standby of A.
type sites struct {
	t     *testing.T
	a, b  *kafkaSite
	h     *Hawser // the broker that gets the commands. The test starts it
	began time.Time
	shown string // the last status
}

// kafkaSite is one of the two Kafkas.
type kafkaSite struct {
	moveKafka
	name string
	// lines lead to the brokers, in their order. Only hawser uses them, and only if its client properties are viaLines.
	lines []*distance.Line
	// These are files with client properties. The first two are for hawser's user.
	direct, viaLines, forApps string
}

// startSites starts both Kafkas at the same time. Only A has the ACLs of the applications, because hawser must copy them.
func startSites(t *testing.T, options KafkaOptions) *sites {
	t.Helper()
	s := &sites{t: t, a: &kafkaSite{name: "A"}, b: &kafkaSite{name: "B"}, began: time.Now()}
	options.Brokers, options.Guarded = cmp.Or(options.Brokers, 1), []plainUser{{"unused", "secret"}}
	options.Java = []string{"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"}
	options.Properties = append([]string{"replica.lag.time.max.ms=20000", "broker.session.timeout.ms=20000", "offsets.topic.num.partitions=3",
		"transaction.state.log.num.partitions=3", "log.retention.check.interval.ms=10000", "log.cleaner.backoff.ms=5000",
		"controller.quorum.request.timeout.ms=15000", fmt.Sprint("default.replication.factor=", options.Brokers)}, options.Properties...)
	var starts errgroup.Group
	for _, site := range s.both() {
		dir := t.TempDir()
		t.Cleanup(func() {
			if site.Kafka != nil {
				site.Close()
			}
		})
		starts.Go(func() (err error) {
			site.Kafka, err = startKafka(dir, options)
			return err
		})
	}
	fatal(t, starts.Wait())
	for _, site := range s.both() {
		site.connect(t)
		site.admitHawser(t)
	}
	allowOn(t, s.a.root, kadm.NewACLs().Topics("*"), sitesAppUser, kadm.OpRead, kadm.OpWrite)
	allowOn(t, s.a.root, kadm.NewACLs().Groups("*"), sitesAppUser, kadm.OpRead)
	allowOn(t, s.a.root, kadm.NewACLs().TransactionalIDs("*"), sitesAppUser, kadm.OpWrite)
	s.a.grant(t, sitesAppUser, kadm.NewACLs().Topics("sums-"), kadm.OpAll) // the internal topics of Kafka Streams
	for _, site := range s.both() {
		site.createUsers(t)
	}
	s.note("both Kafkas run")
	return s
}

func (s *sites) both() []*kafkaSite { return []*kafkaSite{s.a, s.b} }

func (k *kafkaSite) connect(t *testing.T) {
	var addresses, mapped []string
	for _, node := range k.nodes {
		address := fmt.Sprint("127.0.0.1:", node.guarded)
		line, err := distance.New(address, 0, farWindow)
		fatal(t, err)
		t.Cleanup(line.Close)
		k.lines, addresses, mapped = append(k.lines, line), append(addresses, address), append(mapped, address+"="+line.Addr())
	}
	k.root, k.logins = Client(t, k.Bootstrap(), kgo.MetadataMaxAge(time.Minute)), strings.Join(addresses, ",")
	k.admin = kadm.NewClient(k.root)
	dir := t.TempDir()
	k.direct = saved(t, dir, "direct.properties", sitesLogin(sitesHawserUser))
	k.viaLines = saved(t, dir, "lines.properties", sitesLogin(sitesHawserUser)+"bootstrap.address.map="+strings.Join(mapped, ",")+"\n")
	k.forApps = saved(t, dir, "app.properties", sitesLogin(sitesAppUser)+fmt.Sprintf("replication.factor=%d\n", len(k.nodes))+
		"commit.interval.ms=500\nconsumer.session.timeout.ms=15000\nproducer.transaction.timeout.ms=60000\nrepartition.purge.interval.ms=10000\n")
}

func sitesLogin(user string) (properties string) {
	for name, value := range loginConfigs("SCRAM-SHA-512", user, "secret") {
		properties += name + "=" + value + "\n"
	}
	return properties
}

func (k *kafkaSite) admitHawser(t *testing.T) {
	allowOn(t, k.root, kadm.NewACLs().Topics("*").Groups("*").TransactionalIDs("*").Clusters(), sitesHawserUser, kadm.OpAll)
}

// createUsers returns when each broker knows the users, and so the ACLs that were created before.
func (k *kafkaSite) createUsers(t *testing.T) {
	scramUser(t, k.admin, sitesHawserUser, "secret")
	scramUser(t, k.admin, sitesAppUser, "secret")
	for _, address := range splitComma(k.logins) {
		eventually.Within(t, pushPatience, "the users can log in", func() (bool, error) {
			client := Client(t, address, asApplication)
			defer client.Close()
			err := client.Ping(testContext(t))
			return err == nil, err
		})
	}
}

// asApplication is the login of a client for the address logins.
var asApplication = kgo.SASL(scram.Auth{User: sitesAppUser, Pass: "secret"}.AsSha512Mechanism())

// setRoundTrip moves a Kafka away from hawser.
func (k *kafkaSite) setRoundTrip(d time.Duration) {
	for _, line := range k.lines {
		line.Set(d, farWindow)
	}
}

// revive starts all brokers of a Kafka that was killed.
func (k *kafkaSite) revive(t *testing.T) {
	t.Helper()
	for _, node := range k.nodes {
		fatal(t, k.start(node))
	}
	fatal(t, k.waitForBrokers(len(k.nodes)))
}

func (s *sites) note(format string, args ...any) {
	s.t.Helper()
	s.t.Logf("%3.0f s: %s", time.Since(s.began).Seconds(), fmt.Sprintf(format, args...))
}

// must runs a command that has to succeed, and returns its output.
func (s *sites) must(line string) string {
	s.t.Helper()
	s.note("$ hawser %s", line)
	out, code := s.h.CLI(strings.Fields(line)...)
	s.note("%s", out)
	if code != 0 {
		status, _ := s.h.CLI("link", "status", "prod")
		s.t.Fatalf("the exit code is %d. The status is:\n%s", code, status)
	}
	return out
}

// protect creates the link with more flags, and waits until a failover would work.
func (s *sites) protect(flags ...string) {
	s.t.Helper()
	s.create(flags...)
	s.awaitState(api.Protected)
}

func (s *sites) create(flags ...string) {
	s.t.Helper()
	s.must(fmt.Sprintf("link create prod --protect --yes --source-bootstrap-server %s --config %s --target-bootstrap-server %s --target-config %s %s",
		s.a.logins, s.a.viaLines, s.b.logins, s.b.viaLines, strings.Join(flags, " ")))
}

// awaitProtected returns when one Kafka is live, and the other one could take over.
func (s *sites) awaitProtected(live *kafkaSite) {
	s.t.Helper()
	typedAs := map[*kafkaSite]string{s.a: api.OnSource, s.b: api.OnTarget}[live]
	s.follow(live.name+" is live and protected", func(status api.LinkStatus) bool { return status.State == api.Protected && status.LiveOn == typedAs })
}

func (s *sites) otherThan(k *kafkaSite) *kafkaSite {
	if k == s.a {
		return s.b
	}
	return s.a
}

func (s *sites) awaitState(state string) api.LinkStatus {
	s.t.Helper()
	return s.follow("the link is "+state, func(status api.LinkStatus) bool { return status.State == state })
}

// follow reads the status each second until it says that something is done.
func (s *sites) follow(what string, done func(api.LinkStatus) bool) (status api.LinkStatus) {
	s.t.Helper()
	s.until(what, func() (err error) {
		if status, err = s.status(); err == nil && !done(status) {
			return errors.New(s.shown)
		}
		return err
	})
	return status
}

// status logs the status if it has changed.
func (s *sites) status() (status api.LinkStatus, err error) {
	s.t.Helper()
	cmd := exec.CommandContext(testContext(s.t), binary, "link", "status", "prod", "-o", "json")
	cmd.Env = append(os.Environ(), "HAWSER_REST_URL="+s.h.HTTP)
	out, failed := cmd.Output() // the exit code is a part of the answer
	if err := json.Unmarshal(out, &status); err != nil {
		return status, errors.Join(failed, err)
	}
	text := status.State + ". " + status.Summary
	for _, cause := range status.Causes {
		text += "\n" + cause.Code + ": " + cause.Message
	}
	text += "\nNext: " + status.NextCommand
	if text != s.shown {
		s.shown = text
		s.note("%s", text)
	}
	return status, nil
}

// until repeats a test each second until it passes.
func (s *sites) until(what string, test func() error) {
	s.t.Helper()
	eventually.Within(s.t, pushPatience, what, func() (bool, error) {
		err := test()
		if err != nil {
			backoff.Sleep(s.t.Context(), time.Second)
		}
		return err == nil, err
	})
}
