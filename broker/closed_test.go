package broker_test

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/cli"
	"github.com/hawserio/hawser/cluster/peers"
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/ports"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
)

// names are those of a link, its mirror topic, and the group that reads it.
type names struct{ link, topic, group string }

var (
	closedNames = names{"vault", "salaries", "payroll"}
	openNames   = names{"public", "news", "readers"}
)

const (
	plainModule = "org.apache.kafka.common.security.plain.PlainLoginModule required"
	linkLogin   = "--config security.protocol=SASL_PLAINTEXT --source-api-key link --source-api-secret link-secret"
)

// twoLinks is a hawser with default settings. Its link vault logs in to its source, and its link public does not.
type twoLinks struct {
	t        *testing.T
	b        *broker.Broker
	cfg      broker.Config
	log      *everything
	loginsAt string // the listener of the source for vault
}

// guardedSource starts a broker with a topic and a group, and returns the address of its listener with logins.
func guardedSource(t *testing.T, of names) (source *broker.Broker, loginsAt string) {
	t.Helper()
	source = start(t, t.TempDir(), map[string]string{"listeners": "PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0", "offsets.topic.num.partitions": "1",
		"sasl.jaas.config": plainModule + ` user_link="link-secret";`})
	c := client(t, source)
	create(t, c, of.topic, 1)
	must(t, c.ProduceSync(within(t), &kgo.Record{Topic: of.topic, Value: []byte("of " + of.topic)}).FirstErr())
	var offsets kadm.Offsets
	offsets.AddOffset(of.topic, 0, 1, -1)
	must(t, kadm.NewClient(c).CommitAllOffsets(within(t), of.group, offsets))
	return source, source.ListenerAddress("SASL_PLAINTEXT")
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newTwoLinks(t *testing.T) *twoLinks {
	t.Helper()
	w := &twoLinks{t: t, log: &everything{}}
	w.cfg = broker.Config{Dir: t.TempDir(), KeyDir: t.TempDir(), Kafka: ports.Address(t), HTTP: ports.Address(t), NodeID: 1,
		Logger: slog.New(slog.NewTextHandler(w.log, &slog.HandlerOptions{Level: config.LevelTrace})),
		Settings: map[string]string{"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1",
			"share.coordinator.state.topic.num.partitions": "1", "group.initial.rebalance.delay.ms": "0", "hawser.http.profiles.enable": "true"}}
	w.start()
	_, w.loginsAt = guardedSource(t, closedNames)
	open, _ := guardedSource(t, openNames)
	const syncs = " --config consumer.offset.sync.ms=200 --sync-groups "
	w.owner("link create vault --source-bootstrap-server " + w.loginsAt + " " + linkLogin + syncs + closedNames.group)
	w.stranger(0, "link create public --source-bootstrap-server "+open.KafkaAddress()+syncs+openNames.group)
	w.owner("mirror create salaries --link vault --wait")
	w.stranger(0, "mirror create news --link public --wait")
	w.awaitOffsets(closedNames, openNames)
	return w
}

func (w *twoLinks) awaitOffsets(of ...names) {
	w.t.Helper()
	for _, n := range of {
		eventually.Within(w.t, time.Minute, "the offsets of "+n.group+" are synced", func() (bool, string) {
			status, lags := w.http("GET", atCluster+"/consumer-groups/"+n.group+"/lags", "", api.TokenHeader, w.b.Token())
			return status == 200 && strings.Contains(lags, n.topic), lags
		})
	}
}

func (w *twoLinks) start() {
	b, err := broker.Start(w.t.Context(), w.cfg)
	must(w.t, err)
	w.t.Cleanup(func() { stop(w.t, b) })
	w.b = b
}

func (w *twoLinks) run(keyDir string, want int, line string) string {
	w.t.Helper()
	var out strings.Builder
	args := append(strings.Fields(line), "--url", "http://"+w.b.HTTPAddress())
	if code := cli.Main(within(w.t), args, &out, &out, cli.Hooks{KeyDir: keyDir, In: strings.NewReader("")}); code != want {
		w.t.Fatalf("hawser %s exits %d: %s", line, code, &out)
	}
	return out.String()
}

// owner runs a command as the system user of the broker, and stranger as another user of the machine.
func (w *twoLinks) owner(line string) string {
	w.t.Helper()
	return w.run(w.cfg.KeyDir, 0, line)
}

func (w *twoLinks) stranger(want int, line string) string {
	w.t.Helper()
	return w.run(w.t.TempDir(), want, line)
}

// http sends a request. {cluster_id} in its path is replaced, and headers has names and values.
func (w *twoLinks) http(method, path, body string, headers ...string) (int, string) {
	w.t.Helper()
	url := "http://" + w.b.HTTPAddress() + strings.ReplaceAll(path, "{cluster_id}", w.b.ClusterID())
	rq, err := http.NewRequestWithContext(within(w.t), method, url, strings.NewReader(body))
	must(w.t, err)
	for pair := range slices.Chunk(headers, 2) {
		rq.Header.Set(pair[0], pair[1])
	}
	rs, err := http.DefaultClient.Do(rq)
	must(w.t, err)
	defer rs.Body.Close()
	text, err := io.ReadAll(rs.Body)
	must(w.t, err)
	return rs.StatusCode, string(text)
}

func has(t *testing.T, text string, wanted ...string) {
	t.Helper()
	for _, want := range wanted {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in: %.2000s", want, text)
		}
	}
}

func lacks(t *testing.T, what, text string, unwanted ...string) {
	t.Helper()
	for _, word := range unwanted {
		if at := strings.Index(text, word); at >= 0 {
			t.Errorf("%s has %q: %.400s", what, word, text[max(at-200, 0):])
		}
	}
}

const atCluster = "/kafka/v3/clusters/{cluster_id}"

func TestTheTokenOpensAClosedLink(t *testing.T) {
	w := newTwoLinks(t)
	token := strings.TrimSpace(w.owner("token"))
	file := filepath.Join(w.cfg.Dir, "token")
	written, err := os.ReadFile(file)
	must(t, err)
	if info, _ := os.Stat(file); string(written) != token+"\n" || info.Mode().Perm() != 0o600 {
		t.Errorf("the file has the mode %v, or another token", info.Mode())
	}
	has(t, w.owner("token --console"), w.b.ConsoleURL(), "/#token="+token)
	has(t, w.stranger(1, "token"), "system user")
	has(t, w.owner("consume salaries --from-beginning --exit-at-end"), "of salaries")
	lacks(t, "a stranger's consumer", w.stranger(1, "consume salaries --from-beginning --exit-at-end"), "of salaries")
	has(t, w.stranger(1, "link failover vault --yes"), "hawser token", "HAWSER_REST_TOKEN", "'Upgrade from 0.11' in CHANGELOG.md")
	has(t, w.stranger(0, "link list"), "public", "the list is incomplete")

	basic := &http.Request{Header: http.Header{}}
	basic.SetBasicAuth("any", token)
	for _, row := range []struct {
		status  int
		headers []string
	}{
		{200, []string{api.TokenHeader, token}},
		{200, []string{"Authorization", "Bearer " + token}},
		{200, []string{"Authorization", basic.Header.Get("Authorization")}},
		{401, []string{api.TokenHeader, token + "0"}},
		{401, []string{"Authorization", "Bearer " + token[1:]}},
		{401, []string{"Cookie", "token=" + token}},
	} {
		if status, body := w.http("GET", atCluster+"/links/vault", "", row.headers...); status != row.status {
			t.Errorf("with the header %s, the status is %d, and not %d: %s", row.headers[0], status, row.status, body)
		}
	}
	if status, _ := w.http("DELETE", atCluster+"/links/vault?force=true", "", api.TokenHeader, token, "Sec-Fetch-Site", "cross-site"); status != 403 {
		t.Errorf("a page on another origin gets %d", status)
	}

	// The token outlives a restart, but the key that the command line has found does not.
	keys, _ := filepath.Glob(filepath.Join(w.cfg.KeyDir, "*"))
	key, err := os.ReadFile(keys[0])
	must(t, err)
	stop(t, w.b)
	if _, err := os.Stat(keys[0]); err == nil {
		t.Error("the key is left after a stop")
	}
	w.start()
	has(t, w.owner("token"), token)
	if status, _ := w.http("GET", atCluster+"/links/vault", "", api.TokenHeader, strings.TrimSpace(string(key))); status != 401 {
		t.Errorf("the key of an earlier run gets %d", status)
	}

	audit, err := os.ReadFile(filepath.Join(w.cfg.Dir, "audit.log"))
	must(t, err)
	has(t, string(audit), "Token:owner")
	_, owner := w.http("GET", atCluster+"/token", "", api.TokenHeader, token)
	_, pass, _ := strings.Cut(owner, api.CLIClientID+"/")
	lacks(t, "a log", w.log.String()+string(audit), token, strings.TrimSpace(string(key)), pass[:20])
}

func TestOnlyACredentialStoresALoginOrUsesAFile(t *testing.T) {
	w := newTwoLinks(t)
	const other = "link create other --no-validate --source-bootstrap-server 127.0.0.1:1 "
	for _, line := range []string{
		other + linkLogin,
		other + "--config security.protocol=SASL_SSL,sasl.mechanism=AWS_MSK_IAM",
		other + "--config security.protocol=SSL,ssl.truststore.location=/etc/hosts",
		other + "--config target.link=vault",
		"link update public --no-validate " + linkLogin,
		"link update public --config schema.sync.source.url=http://user:secret@127.0.0.1:1",
		"link update public --admin-config security.protocol=SASL_PLAINTEXT,sasl.mechanism=PLAIN,sasl.username=link,sasl.password=link-secret",
		"link update public --allow-anonymous *",
	} {
		has(t, w.stranger(1, line), "credential", "CHANGELOG.md")
	}
}

func TestOtherUsersGetOnlyTheListedFilesAndIdentities(t *testing.T) {
	listed := t.TempDir()
	for files, wantListed := range map[string]int{"": 403, listed: 400} { // 400: the broker has tried to open the file
		settings := map[string]string{"authorizer.class.name": config.StandardAuthorizer, "super.users": "User:root", "allow.everyone.if.no.acl.found": "true",
			"sasl.jaas.config": plainModule + ` user_root="secret" user_bob="secret";`}
		if files != "" {
			settings["hawser.link.files"] = files
		}
		w := &twoLinks{t: t, b: start(t, t.TempDir(), settings)}
		send := func(user, method, path, body string) int {
			login := &http.Request{Header: http.Header{}}
			login.SetBasicAuth(user, "secret")
			status, _ := w.http(method, atCluster+path, body, "Authorization", login.Header.Get("Authorization"))
			return status
		}
		create := func(user, name, configs string) int {
			return send(user, "POST", "/links?validate_link=false&link_name="+name, `{"configs":[{"name":"bootstrap.servers","value":"127.0.0.1:1"},`+configs+`]}`)
		}
		store := fmt.Sprintf(`{"name":"security.protocol","value":"SSL"},{"name":"ssl.keystore.location","value":%q}`, filepath.Join(listed, "missing"))
		const iam = `{"name":"security.protocol","value":"SASL_SSL"},{"name":"sasl.mechanism","value":"AWS_MSK_IAM"},{"name":"cluster.link.paused","value":"true"}`
		got := []int{create("bob", "a", store), create("root", "b", store), create("bob", "c", iam), create("root", "d", iam),
			send("bob", "PUT", "/links/d/configs/consumer.offset.sync.ms", `{"value":"1000"}`),
			send("bob", "PUT", "/links/d/configs/bootstrap.servers", `{"value":"127.0.0.1:2"}`)}
		if want := []int{wantListed, 400, 403, 201, 204, 403}; !slices.Equal(got, want) {
			t.Errorf("with hawser.link.files=%s, the statuses are %v, and not %v", files, got, want)
		}
	}
}

func TestMetricsHideClosedNames(t *testing.T) {
	w := newTwoLinks(t)
	_, all := w.http("GET", "/metrics", "", "Authorization", "Bearer "+w.b.Token())
	_, public := w.http("GET", "/metrics", "")
	has(t, all, `group="payroll",topic="salaries"`)
	has(t, public, `group="readers",topic="news"`, `hawser_mirror_rpo_seconds{link="vault",partition="0",topic="closed-`, `{group="closed-`)
	lacks(t, "the metrics", public, closedNames.topic, closedNames.group)
	for _, metric := range []string{"\nhawser_mirror_", "\nhawser_group_", "\nhawser_topic_"} { // the alerts need each series
		if strings.Count(all, metric) != strings.Count(public, metric) {
			t.Errorf("there are %d series of %s, but %d without the token", strings.Count(all, metric), metric, strings.Count(public, metric))
		}
	}
}

func TestOneSettingOpensTopics(t *testing.T) {
	w := newTwoLinks(t)
	const consume = "consume salaries --from-beginning --exit-at-end"
	has(t, w.run(w.cfg.KeyDir, 1, "link check vault"), "ERROR NO_WAY_TO_LOG_IN: salaries")
	stop(t, w.b)
	w.cfg.Settings[config.AnonymousTopicsKey] = "sal*"
	w.start()
	has(t, w.stranger(0, consume), "of salaries")
	has(t, w.stranger(0, "group list"), closedNames.group)
	has(t, w.stranger(1, "topic delete salaries --force"), "credential")
	has(t, w.stranger(1, "mirror failover salaries --link vault"), "credential")
	lacks(t, "the check", w.owner("link check vault"), "NO_WAY_TO_LOG_IN", "TOKEN_NEEDED")

	w.owner("link update vault --allow-anonymous other")
	has(t, w.owner("config describe --broker 1 -o json"), "sal*,vault/other")
	has(t, w.run(w.cfg.KeyDir, 1, "link update vault --allow-anonymous a*b"), "only at the end")
}

func TestNobodyOpensTheTopicsOfALaterLink(t *testing.T) {
	w := &twoLinks{t: t, cfg: broker.Config{Dir: t.TempDir(), KeyDir: t.TempDir(), Kafka: ports.Address(t), HTTP: ports.Address(t), NodeID: 1}}
	w.start()
	has(t, w.stranger(1, "config alter --broker 1 --config hawser.anonymous.topics=*"), "credential")
	admin := kadm.NewClient(client(t, w.b))
	for name, isRefused := range map[string]bool{config.AnonymousTopicsKey: true, "log.retention.ms": false} {
		done, err := admin.AlterBrokerConfigs(within(t), []kadm.AlterConfig{{Name: name, Value: new("100000000")}})
		if err == nil {
			err = done[0].Err
		}
		if (err != nil) != isRefused {
			t.Errorf("an anonymous Kafka client changes %s: %v", name, err)
		}
	}
	w.owner("config alter --broker 1 --config hawser.anonymous.topics=*")
}

func TestAFailoverLocksNobodyOut(t *testing.T) {
	w := newTwoLinks(t)
	_, loginsAt := guardedSource(t, names{topic: "orders", group: "billing"})
	create := "link create prod --source-bootstrap-server " + loginsAt + " " + linkLogin
	for _, flag := range []string{" --protect", " --purpose migration"} {
		has(t, w.run(w.cfg.KeyDir, 1, create+flag), "was not created", "--allow-anonymous '*'")
	}
	has(t, w.owner(create+" --purpose sharing --dry-run"), "no client can read them")
	w.owner(create + " --purpose migration --allow-anonymous *")
	w.owner("mirror create orders --link prod --wait")
	has(t, w.stranger(0, "consume orders --from-beginning --exit-at-end"), "of orders")

	// Nobody has made that choice for vault, as for a link of an earlier release.
	w.owner("mirror failover salaries --link vault --wait")
	has(t, w.stranger(0, "consume salaries --from-beginning --exit-at-end"), "of salaries")
	c := client(t, w.b)
	must(t, c.ProduceSync(within(t), &kgo.Record{Topic: closedNames.topic}).FirstErr())
	var offsets kadm.Offsets
	offsets.AddOffset(closedNames.topic, 0, 2, -1)
	must(t, kadm.NewClient(c).CommitAllOffsets(within(t), closedNames.group, offsets))
}

func TestTheCheckWarnsOfTheTokenAfterAnUpgrade(t *testing.T) {
	w := newTwoLinks(t)
	must(t, w.b.ForgetFirstStart(t.Context()))
	stop(t, w.b)
	w.start()
	has(t, w.log.String(), "now need a credential")
	has(t, w.run(w.cfg.KeyDir, 1, "link check vault"), "WARNING TOKEN_NEEDED", "a failover")
	lacks(t, "the check of an open link", w.stranger(0, "link check public"), "TOKEN_NEEDED")
	lacks(t, "the check", w.run(w.cfg.KeyDir, 1, "link check vault --acknowledge TOKEN_NEEDED"), "WARNING TOKEN_NEEDED")
}

// The copies of a move stay on hawser after the link is deleted, and no application uses them there.
func TestCopiesStayClosedAfterTheirMove(t *testing.T) {
	for name, end := range map[string][]string{
		"finished":  {"mirror promote orders --link move --wait", "link delete move --force"},
		"given up":  {"link delete move --force --with-live-mirrors"},
		"no target": {"link update move --remove target.link", "link delete move --force --with-live-mirrors"},
	} {
		t.Run(name, func(t *testing.T) {
			w := &twoLinks{t: t, cfg: broker.Config{Dir: t.TempDir(), KeyDir: t.TempDir(), Kafka: ports.Address(t), HTTP: ports.Address(t), NodeID: 1}}
			w.start()
			_, loginsAt := guardedSource(t, names{topic: "orders", group: "billing"})
			w.owner("link create move --yes --config promote.quiet.ms=0 --source-bootstrap-server " + loginsAt + " " + linkLogin +
				" --target-bootstrap-server " + start(t, t.TempDir(), nil).KafkaAddress())
			has(t, w.stranger(1, "link describe move-target"), "credential")
			w.owner("mirror create orders --link move --wait")
			for _, line := range end {
				w.owner(line)
			}
			has(t, w.owner("consume orders --from-beginning --exit-at-end"), "of orders")
			lacks(t, "a stranger's consumer", w.stranger(1, "consume orders --from-beginning --exit-at-end"), "of orders")
			has(t, w.stranger(1, "config alter --broker 1 --config hawser.anonymous.topics=*"), "credential")
			w.owner("topic delete orders --force")
			w.stranger(0, "config alter --broker 1 --config log.retention.ms=100000000")
		})
	}
}

func TestDeletingAStandbyOpensNoCopy(t *testing.T) {
	for flag, isOpen := range map[string]bool{"": false, " --allow-anonymous other": false, " --allow-anonymous *": true} {
		t.Run(flag, func(t *testing.T) {
			w := &twoLinks{t: t, cfg: broker.Config{Dir: t.TempDir(), KeyDir: t.TempDir(), Kafka: ports.Address(t), HTTP: ports.Address(t), NodeID: 1,
				Settings: map[string]string{"listeners": "PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0",
					"sasl.jaas.config": plainModule + ` user_app="app-secret";`}}}
			w.start()
			_, loginsAt := guardedSource(t, names{topic: "orders", group: "billing"})
			w.owner("link create prod --protect --yes --source-bootstrap-server " + loginsAt + " " + linkLogin + flag)
			eventually.Within(t, time.Minute, "orders is mirrored", func() (bool, string) {
				list := w.owner("mirror list")
				return strings.Contains(list, "ACTIVE"), list
			})
			w.owner("link delete prod --force --with-live-mirrors")
			has(t, w.owner("topic list"), "orders")
			err := client(t, w.b).ProduceSync(within(t), &kgo.Record{Topic: "orders"}).FirstErr()
			if isRefused := errors.Is(err, kerr.TopicAuthorizationFailed); isRefused == isOpen || !isRefused && err != nil {
				t.Errorf("a producer without a login gets: %v", err)
			}
		})
	}
}

// The brokers of this cluster have no logins, so they reach each other as anonymous clients.
func TestSeveralBrokersShareTheToken(t *testing.T) {
	s := startSeveral(t, 2, nil)
	_, loginsAt := guardedSource(t, closedNames)
	t.Setenv("HAWSER_REST_TOKEN", s.brokers[0].Token())
	first, second := &twoLinks{t: t, b: s.brokers[0]}, &twoLinks{t: t, b: s.brokers[1]}
	second.owner("link create vault --sync-groups * --config consumer.offset.sync.ms=200 --source-bootstrap-server " + loginsAt + " " + linkLogin)
	first.owner("mirror create salaries --link vault --wait")
	for _, w := range []*twoLinks{first, second} {
		w.awaitOffsets(closedNames)
		for _, path := range []string{"/links/vault/status", "/topics/salaries/partitions/0/records", "/consumer-groups/payroll/lags"} {
			with, _ := w.http("GET", atCluster+path, "", api.TokenHeader, s.brokers[0].Token())
			without, _ := w.http("GET", atCluster+path, "")
			if with != 200 || without != 401 {
				t.Errorf("%s has the status %d with the token, and %d without", path, with, without)
			}
		}
		for _, id := range []string{"test", peers.ClientID, peers.ClientID + "/guess"} {
			call := &peers.Request{Cluster: w.b.ClusterID(), Method: "any"}
			if answer := w.kafka(id, call).(*peers.Response); answer.Code != kafka.ClusterAuthorizationFailed {
				t.Errorf("a call of the client %s returns %v", id, answer.Code)
			}
		}
	}
	second.owner("mirror failover salaries --link vault --wait")
}
