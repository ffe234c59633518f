//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/rest/api"
)

const (
	// trialCommandsMax is how many commands of hawser an operator may need for one disaster.
	trialCommandsMax = 8
	trialPatience    = 6 * time.Minute
)

// An operator takes a Kafka with three brokers, logins and ACLs through two disasters, with Kafka Streams and Kafka Connect.
// These tests do not run in parallel, because each has five JVMs.
func TestTrial_OneHawser(t *testing.T) {
	tier.Nightly(t, "it starts three Kafka brokers three times")
	newTrial(t, 1, false).run()
}

func TestTrial_ThreeHawsers(t *testing.T) {
	tier.Nightly(t, "it starts three Kafka brokers three times")
	newTrial(t, 3, false).run()
}

// Kafka comes back empty: first with its cluster ID, then with another one.
func TestTrial_KafkaIsRebuilt(t *testing.T) {
	tier.Nightly(t, "it starts three Kafka brokers three times")
	newTrial(t, 1, true).run()
}

// trial is both clusters, and what the operator has typed and read.
type trial struct {
	t       *testing.T
	k       *Kafka
	h       *Hawser
	rebuilt bool     // Kafka loses its disks in each disaster
	wire    []*Proxy // between the link and each broker of Kafka
	shell   *shell
	began   time.Time

	// The clients of the test are super users. Applications log in at the other addresses.
	kafka, hawser             *kgo.Client
	kafkaLogins, hawserLogins string
	front                     string // the link's bootstrap address, if it has one

	passwords map[string]string
	apps      *trialApps

	cycle, commands int
	printed         string       // in this cycle
	before          clusterState // of Kafka, at the last disaster
}

func newTrial(t *testing.T, hawsers int, rebuilt bool) *trial {
	r := &trial{t: t, rebuilt: rebuilt, shell: newShell(t), began: time.Now(), passwords: map[string]string{}}
	r.k = NewKafka(t, KafkaOptions{Brokers: 3, Guarded: []plainUser{}, Properties: []string{"broker.session.timeout.ms=18000",
		"replica.lag.time.max.ms=30000", "offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3", "log.cleaner.backoff.ms=15000",
		"log.retention.check.interval.ms=300000", "replica.fetch.wait.max.ms=2000"}})
	var logins []string
	for _, node := range r.k.nodes {
		logins = append(logins, fmt.Sprint("127.0.0.1:", node.guarded))
		r.wire = append(r.wire, NewProxy(t, logins[len(logins)-1]))
	}
	r.kafkaLogins = strings.Join(logins, ",")
	r.startHawsers(hawsers)
	r.kafka, r.hawser = Client(t, r.k.Bootstrap()), Client(t, r.h.Kafka)
	r.apps = newTrialApps(r)
	return r
}

func (r *trial) startHawsers(n int) {
	ports, err := freePorts(2*n + 1)
	fatal(r.t, err)
	store := onDisk
	if n > 1 {
		store = bucketArgs(startEtcd(r.t), startS3(r.t))
	} else if !r.rebuilt {
		r.front = fmt.Sprint("127.0.0.1:", ports[2*n])
	}
	var lines [][]string
	var logins []string
	for i := range n {
		line := append([]string{"--node-id", fmt.Sprint(i + 1)}, store...)
		logins = append(logins, fmt.Sprint("127.0.0.1:", ports[2*i+1]))
		for _, config := range []string{fmt.Sprintf("listeners=PLAINTEXT://127.0.0.1:%d,SASL_PLAINTEXT://%s", ports[2*i], logins[i]),
			"sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512", "super.users=User:ANONYMOUS", "offsets.topic.num.partitions=3",
			"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "transaction.state.log.num.partitions=3"} {
			line = append(line, "--set", config)
		}
		lines = append(lines, line)
	}
	r.h, r.hawserLogins = newHawserOf(r.t, nil, lines), strings.Join(logins, ",")
	r.h.Start()
}

func (r *trial) run() {
	r.fillKafka()
	r.apps.start(r.kafka, r.kafkaLogins)
	for r.cycle = 1; r.cycle <= 2; r.cycle++ {
		r.commands, r.printed = 0, ""
		r.protect()
		r.disaster()
		r.failOver()
		r.changeHawser()
		r.kafkaReturns()
		r.failBack()
		r.t.Logf("cycle %d has taken %d commands", r.cycle, r.commands)
		if r.commands > trialCommandsMax {
			r.t.Errorf("that is more than %d", trialCommandsMax)
		}
		r.apps.start(r.kafka, r.kafkaLogins)
		r.apps.work()
	}
	r.apps.stop()
	r.sameOnBoth("the standby is equal at the end", true)
	log, err := os.ReadFile(r.h.logPath())
	fatal(r.t, err)
	r.hasNoPassword("the log", string(log))
}

func (r *trial) note(format string, args ...any) {
	r.t.Helper()
	r.t.Logf("[%v] %s", time.Since(r.began).Round(time.Second), fmt.Sprintf(format, args...))
}

// until waits for a condition that is costly to test.
func (r *trial) until(what string, test func() error) {
	r.t.Helper()
	noted := time.Now()
	eventually.Within(r.t, trialPatience, what, func() (bool, error) {
		err := test()
		if err != nil && time.Since(noted) > time.Minute {
			r.note("waiting until %s: %v", what, err)
			noted = time.Now()
		}
		if err != nil {
			backoff.Sleep(r.t.Context(), 2*time.Second)
		}
		return err == nil, err
	})
}

// operator types a command line. Each goes to the next broker, so most arrive at one that does not coordinate the link.
func (r *trial) operator(line string) (out string, code int) {
	r.t.Helper()
	cmd := exec.CommandContext(testContext(r.t), "bash", "-c", line)
	cmd.Dir, cmd.Env = r.shell.dir, append(slices.Clip(r.shell.env), "HAWSER_REST_URL="+r.h.brokers()[r.commands%len(r.h.brokers())].HTTP)
	began := time.Now()
	text, _ := cmd.CombinedOutput()
	out, code = string(text), cmd.ProcessState.ExitCode()
	r.commands, r.printed = r.commands+1, r.printed+out
	r.note("$ %s\n%sexit %d after %v", line, out, code, time.Since(began).Round(100*time.Millisecond))
	r.hasNoPassword("the output", out)
	return out, code
}

func (r *trial) must(line string, texts ...string) string {
	r.t.Helper()
	out, code := r.operator(line)
	if code != 0 {
		r.t.Fatalf("the exit code is %d", code)
	}
	for _, text := range texts {
		if !strings.Contains(out, text) {
			r.t.Errorf("the output lacks %q", text)
		}
	}
	return out
}

func (r *trial) hasNoPassword(where, text string) {
	r.t.Helper()
	for user, password := range r.passwords {
		if strings.Contains(text, password) {
			r.t.Errorf("%s has the password of %s", where, user)
		}
	}
}

// awaitStatus watches the link as the operator's monitoring would.
func (r *trial) awaitStatus(state, summary string) {
	r.t.Helper()
	last := ""
	r.until("the link is "+state, func() error {
		code, answer := r.h.Call("GET", r.h.path("/links/prod/status"), nil)
		if seen := fmt.Sprint(code, " ", answer["state"], " ", answer["causes"]); seen != last {
			last = seen
			r.note("status: %s %v", seen, answer["summary"])
		}
		if answer["state"] != state || !strings.Contains(fmt.Sprint(answer["summary"]), summary) {
			return fmt.Errorf("%v", answer)
		}
		return nil
	})
}

func (r *trial) protect() {
	if r.cycle == 1 {
		var servers, mapping []string
		for i, address := range splitComma(r.kafkaLogins) {
			servers, mapping = append(servers, r.wire[i].Addr()), append(mapping, address+"="+r.wire[i].Addr())
		}
		// The failback writes a marker for each offset of the gap, and the comparison reads them all.
		more := "failover.offset.gap=1000\nbootstrap.address.map=" + strings.Join(mapping, ",") + "\n"
		if r.front != "" {
			more += "client.bootstrap.listener=" + r.front + "\n"
		}
		r.write("link.properties", r.login("link", "")+more)
		r.write("admin.properties", r.login("admin", ""))
		r.apps.work()
		r.must("hawser link create prod --source-bootstrap-server "+strings.Join(servers, ",")+
			" --config link.properties --protect --admin-config admin.properties", "NOT PROTECTED")
	} else {
		// What the outage has created must follow Kafka from now on.
		acl(r.t, kadm.NewClient(r.kafka), "remove", may("loyal-1", "loyalty-1", kadm.OpWrite))
		r.setQuota(r.kafka, "shop", 7e6)
		r.setPassword(r.kafka, "shop")
	}
	r.apps.awaitLogin(r.kafkaLogins, "shop")
	r.must("hawser user import " + filepath.Join(r.k.dir, "data-1", "__cluster_metadata-0"))
	r.apps.awaitLogin(r.hawserLogins, "shop")
	r.sameOnBoth("the standby has the topics, ACLs, quotas and users", false)
	r.awaitStatus(api.Protected, "")
	r.must("hawser link status prod", "PROTECTED. ")
}

// disaster kills Kafka some seconds after the link has lost its connection.
func (r *trial) disaster() {
	r.apps.awaitMirrored()
	r.before = r.describe(r.kafka, false)
	r.apps.feed(10) // so that transactions are under way
	for _, p := range r.wire {
		p.Refuse()
	}
	r.apps.workUnmirrored()
	r.k.KillAll()
	r.apps.kill()
	r.note("Kafka is dead")
}

func (r *trial) failOver() {
	r.must("hawser link failover prod --yes --timeout 5m", "The source does not answer", "transactions whole", "FAILED OVER")
	r.apps.hasAcknowledged(r.hawser)
	r.apps.start(r.hawser, r.hawserLogins)
	r.apps.work()
}

// numbered is the name of something that only one cycle has.
func (r *trial) numbered(name string) string { return fmt.Sprint(name, "-", r.cycle) }

// changeHawser does what a team does during the days of an outage.
func (r *trial) changeHawser() {
	t, ctx, admin := r.t, testContext(r.t), kadm.NewClient(r.hawser)
	loyalty, loyal := r.numbered("loyalty"), r.numbered("loyal")
	CreateTopic(t, r.hawser, loyalty, 2, -1, map[string]string{"retention.ms": "864000000"})
	r.setPassword(r.hawser, loyal)
	acl(t, admin, "add", may(loyal, loyalty, kadm.OpRead, kadm.OpWrite))
	acl(t, admin, "remove", may("intern", []string{"orders", "invoices"}[r.cycle-1], kadm.OpRead))
	for _, topic := range []string{r.numbered("legacy"), "carts"} {
		_, err := admin.DeleteTopic(ctx, topic)
		fatal(t, err)
		r.apps.forget(topic)
	}
	createAgain(t, r.hawser, "carts", -1)
	widened, err := admin.UpdatePartitions(ctx, 2+r.cycle, "orders")
	fatal(t, err)
	fatal(t, widened.Error())
	altered, err := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: new(fmt.Sprint((7 + r.cycle) * 86400000))}}, "invoices")
	fatal(t, err)
	fatal(t, altered[0].Err)
	r.setQuota(r.hawser, "shop", float64(2+r.cycle)*1e6)
	r.setPassword(r.hawser, "shop")
	r.apps.send(loyal, loyalty)
	commit(t, r.hawser, "points", loyalty, 1)
	r.apps.relabel(r.numbered("outage"))
	r.apps.work()
}

func (r *trial) kafkaReturns() {
	if r.rebuilt {
		for _, node := range r.k.nodes {
			fatal(r.t, os.RemoveAll(filepath.Join(r.k.dir, fmt.Sprint("data-", node.id))))
		}
		if r.cycle == 2 {
			r.k.ID = randomClusterID()
		}
		fatal(r.t, r.k.format())
	}
	for _, node := range r.k.nodes {
		fatal(r.t, r.k.start(node))
	}
	fatal(r.t, r.k.waitForBrokers(len(r.k.nodes)))
	r.kafka.Close()
	r.kafka = Client(r.t, r.k.Bootstrap())
	r.note("Kafka is back")
	if r.rebuilt {
		r.admitHawser()
	} else {
		r.until("the forgotten producer writes", r.apps.forgottenWrite)
	}
	for _, p := range r.wire {
		p.Allow()
	}
	if r.rebuilt || r.cycle == 2 { // this operator does not wait for the fence
		return
	}
	r.awaitStatus(api.FailedOver, "The source is fenced")
	if err := r.apps.forgottenWrite(); err == nil || !strings.Contains(err.Error(), "AUTHORIZATION_FAILED") {
		r.t.Errorf("behind the fence, the forgotten producer gets the error %v", err)
	}
}

var (
	offeredFlag = regexp.MustCompile(`add( --(?:recreate|new-cluster-id|passwords-set)\S*)[,.]\s`)
	namedUsers  = regexp.MustCompile(`the source lacks the changes of \d+ users?: (.*?)\. `)
)

// offeredFlags returns those remedies of a blocked plan that keep all offsets.
func offeredFlags(out string) (flags string) {
	for _, found := range offeredFlag.FindAllStringSubmatch(out, -1) {
		flags += strings.ReplaceAll(found[1], "'", "")
	}
	return flags
}

// failBack does only what the commands say. In the first cycle, applications work on hawser during the copy.
func (r *trial) failBack() {
	const unattended = " --yes --timeout 6m"
	line, live := "hawser link failback prod", clusterState{}
	if r.cycle == 1 {
		line += " --prepare"
	} else {
		r.apps.stop()
		live = r.describe(r.hawser, true)
		if !r.rebuilt {
			line += " --delete " + r.numbered("legacy")
		}
	}
	out, code := r.operator(line + unattended)
	if named := namedUsers.FindStringSubmatch(out); named != nil {
		for _, user := range regexp.MustCompile(`, | and `).Split(named[1], -1) {
			scramUser(r.t, kadm.NewClient(r.kafka), user, r.passwords[user])
		}
	}
	if offers := offeredFlags(out); code != 0 && offers != "" {
		r.must(line + offers + unattended)
	} else if code != 0 {
		r.t.Fatal("the command has failed, and suggests no other")
	}
	if r.cycle == 1 {
		r.apps.work()
		r.apps.stop()
		live = r.describe(r.hawser, true)
		r.must("hawser link failback prod --passwords-set" + unattended)
	}
	r.must("hawser link report prod --report outage.jws", "The outage ended")
	r.compareReturn(live, r.describe(r.kafka, true), r.savedReport())
	r.apps.hasAcknowledged(r.kafka)
	r.sameOnBoth("the standby is equal again", true)
	r.awaitStatus(api.Protected, "")
}

func (r *trial) savedReport() (report api.OutageReport) {
	signed, err := os.ReadFile(filepath.Join(r.shell.dir, "outage.jws"))
	fatal(r.t, err)
	payload, _, err := api.CheckReport(strings.TrimSpace(string(signed)))
	fatal(r.t, err)
	fatal(r.t, json.Unmarshal(payload, &report))
	return report
}

func (r *trial) write(name, text string) string {
	path := filepath.Join(r.shell.dir, name)
	fatal(r.t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// login returns the properties of a Java client, each with a prefix.
func (r *trial) login(user, prefix string) (text string) {
	for name, value := range loginConfigs("SCRAM-SHA-512", user, r.passwords[user]) {
		text += prefix + name + "=" + value + "\n"
	}
	return text
}

// setPassword creates a user, or gives it a new password.
func (r *trial) setPassword(cluster *kgo.Client, user string) {
	r.passwords[user] = "secret-" + randomClusterID()
	scramUser(r.t, kadm.NewClient(cluster), user, r.passwords[user])
}

func (r *trial) setQuota(cluster *kgo.Client, user string, bytesPerSecond float64) {
	altered, err := kadm.NewClient(cluster).AlterClientQuotas(testContext(r.t), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &user}}, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: bytesPerSecond}}}})
	fatal(r.t, err)
	fatal(r.t, altered[0].Err)
}

// admitHawser creates the link's read-only user on Kafka, and the one for fences and failbacks.
func (r *trial) admitHawser() {
	admin := kadm.NewClient(r.kafka)
	allow := func(user string, on *kadm.ACLBuilder, operations ...kadm.ACLOperation) {
		acl(r.t, admin, "add", on.Operations(operations...).ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:"+user).AllowHosts("*"))
	}
	allow("link", kadm.NewACLs().Topics("*"), kadm.OpRead, kadm.OpDescribeConfigs)
	allow("link", kadm.NewACLs().Groups("*"), kadm.OpDescribe)
	allow("link", kadm.NewACLs().Clusters(), kadm.OpDescribe, kadm.OpDescribeConfigs)
	allow("admin", kadm.NewACLs().Topics("*").Groups("*").Clusters(), kadm.OpAll)
	for _, user := range []string{"link", "admin"} {
		r.passwords[user] = "secret-of-" + user
		scramUser(r.t, admin, user, r.passwords[user])
		r.apps.awaitLogin(r.kafkaLogins, user)
	}
}

func (r *trial) fillKafka() {
	t, admin := r.t, kadm.NewClient(r.kafka)
	r.admitHawser()
	for topic, partitions := range map[string]int32{"orders": 2, "invoices": 1, "carts": 1, "legacy-1": 1, "legacy-2": 1, "sums-numbers": 2, "sums-sums": 2,
		"connect-ticks": 1} {
		CreateTopic(t, r.kafka, topic, partitions, 3, nil)
	}
	CreateTopic(t, r.kafka, "products", 1, 3, map[string]string{"cleanup.policy": "compact"})
	for _, user := range []string{"shop", "forgotten", "intern", "sums", "connect"} {
		r.setPassword(r.kafka, user)
	}
	for _, topic := range []string{"orders", "invoices", "carts", "products", "legacy-1", "legacy-2", "sums-numbers"} {
		acl(t, admin, "add", may("shop", topic, kadm.OpWrite))
	}
	acl(t, admin, "add", may("forgotten", "invoices", kadm.OpWrite))
	acl(t, admin, "add", may("intern", "orders", kadm.OpRead))
	acl(t, admin, "add", may("intern", "invoices", kadm.OpRead))
	for _, user := range []string{"sums", "connect"} {
		acl(t, admin, "add", kadm.NewACLs().Topics(user).Groups(user).TransactionalIDs(user).Operations(kadm.OpAll).
			ResourcePatternType(kadm.ACLPatternPrefixed).Allow("User:"+user).AllowHosts("*"))
	}
	r.setQuota(r.kafka, "shop", 1e6)
	r.setQuota(r.kafka, "intern", 1e5)
}
