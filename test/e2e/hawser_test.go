//go:build e2e

package e2e

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/resttest"
)

// binary is the hawser under test, built once by TestMain.
var binary string

func TestMain(m *testing.M) {
	os.Exit(run(m))
}

func run(m *testing.M) int {
	dir, err := os.MkdirTemp("", "hawser-bin-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	// The brokers and commands of the tests share this part of a home, as those of one user do.
	if err := os.Setenv("XDG_STATE_HOME", dir); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	binary = os.Getenv("HAWSER_BIN")
	if binary == "" {
		binary = filepath.Join(dir, "bin", "hawser") // the keys of the brokers are in dir/hawser
		build := exec.Command("go", "build", "-trimpath", "-o", binary, "../../cmd/hawser")
		if out, err := build.CombinedOutput(); err != nil {
			fmt.Fprintf(os.Stderr, "build hawser: %v\n%s", err, out)
			return 1
		}
	}
	if err := shareJavaClasses(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	go watchHeap()
	code := m.Run()
	for _, k := range []*Kafka{shared.kafka, guarded.kafka, newest.kafka} {
		if k != nil {
			k.Close()
			os.RemoveAll(k.dir)
		}
	}
	return code
}

// Hawser is one broker process. With HAWSER_E2E_STORE=cluster, it is the first of three, which start and stop together.
type Hawser struct {
	t       *testing.T
	dir     string
	args    []string
	env     []string // beside the test's own
	wrap    []string // command that runs the program; empty for none
	process *process
	Kafka   string // host:port
	HTTP    string // base URL
	Cluster string
	Pid     int
	others  []*Hawser // the other brokers of its cluster
	log     string    // the file that all of them log to
	node    string    // its ID, if there are several

	forAgents []string // the flags with which an agent logs in
}

// readyLine is the line that serve prints on stderr when it is ready.
var readyLine = regexp.MustCompile(`hawser ready kafka=(\S+) http=(\S+) cluster=(\S+)(?: node=(\d+))?`)

// StartHawser starts a broker on an empty directory and ports of its own.
func StartHawser(t *testing.T, args ...string) *Hawser {
	t.Helper()
	return startHawserIn(t, nil, args...)
}

// startHawserIn is StartHawser with more in its environment.
func startHawserIn(t *testing.T, env []string, args ...string) *Hawser {
	t.Helper()
	h := newHawser(t, env, args...)
	h.Start()
	return h
}

// newHawser is a broker that has not been started.
func newHawser(t *testing.T, env []string, args ...string) *Hawser {
	t.Helper()
	return newHawserOf(t, env, brokerArgs(t, args))
}

// newHawserOf is newHawser with the arguments of each broker.
func newHawserOf(t *testing.T, env []string, lines [][]string) *Hawser {
	t.Helper()
	h := newBroker(t, env, lines[0])
	for i, line := range lines[1:] {
		other := newBroker(t, env, line)
		h.node, other.node, other.log = "1", fmt.Sprint(i+2), h.log
		h.others = append(h.others, other)
	}
	t.Cleanup(func() {
		_ = h.end(syscall.SIGTERM)
		if t.Failed() {
			h.printLog()
		}
	})
	return h
}

// newBroker chooses the directory and the ports of one process.
func newBroker(t *testing.T, env, args []string) *Hawser {
	t.Helper()
	ports, err := freePorts(2)
	if err != nil {
		t.Fatal(err)
	}
	h := &Hawser{t: t, dir: t.TempDir(), env: append(slices.Clip(env), s3Login...)}
	h.args = append([]string{"serve", "--data", h.data(),
		"--kafka", fmt.Sprintf("127.0.0.1:%d", ports[0]), "--http", fmt.Sprintf("127.0.0.1:%d", ports[1]),
		"--set", "group.initial.rebalance.delay.ms=0"}, args...)
	h.log = filepath.Join(h.dir, "log")
	if os.Getenv("HAWSER_E2E_AGENT") != "" {
		h.listenForAgents(ports[0])
	}
	return h
}

// brokers lists this broker and the others of its cluster.
func (h *Hawser) brokers() []*Hawser { return append([]*Hawser{h}, h.others...) }

// data is its data directory.
func (h *Hawser) data() string { return filepath.Join(h.dir, "data") }

// Token returns what the broker has written into its data directory. An earlier release has none.
func (h *Hawser) Token() string {
	for _, b := range h.brokers() {
		if text, err := os.ReadFile(filepath.Join(b.data(), "token")); err == nil {
			return strings.TrimSpace(string(text))
		}
	}
	return ""
}

// send sends an HTTP request with the token.
func (h *Hawser) send(rq *http.Request) (*http.Response, error) {
	rq.Header.Set(api.TokenHeader, h.Token())
	return http.DefaultClient.Do(rq)
}

// console returns the URL that logs a person in with the token.
func (h *Hawser) console() string { return api.ConsoleURL(h.HTTP, h.Token()) }

// asOwner lets a Kafka client do what a link with a login closes, such as reading __consumer_offsets or changing quotas.
func (h *Hawser) asOwner() kgo.Opt {
	return kgo.ClientID(fmt.Sprint(h.Must("GET", h.path("/token"), nil)["kafka_client_id"]))
}

// allowAnonymous opens the copies of a new link with a login, because the clients of most tests have no login on hawser.
func (h *Hawser) allowAnonymous(link string, configs map[string]string) {
	h.t.Helper()
	if config.LogsIn(configs) {
		h.says(0, "link update "+link+" --allow-anonymous *")
	}
}

func (h *Hawser) logPath() string { return h.log }

func (h *Hawser) printLog() {
	text, _ := os.ReadFile(h.logPath())
	if len(text) > 20000 {
		text = text[len(text)-20000:]
	}
	h.t.Logf("log of hawser in %s:\n%s", h.dir, text)
}

// Start starts the process again on the same directory and ports, and waits until it is ready.
func (h *Hawser) Start() {
	h.t.Helper()
	before, _ := os.ReadFile(h.logPath())
	for _, b := range h.brokers() {
		b.launch()
	}
	for _, b := range h.brokers() {
		b.waitReady(len(before))
	}
	h.waitForOthers()
}

func (h *Hawser) launch() {
	h.t.Helper()
	line := slices.Concat(h.wrap, []string{binary}, h.args)
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Env = append(os.Environ(), h.env...)
	p, err := startProcess(cmd, h.logPath())
	if err != nil {
		h.t.Fatal(err)
	}
	h.process, h.Pid = p, p.cmd.Process.Pid
}

// waitReady waits for the ready line, after a position in the log.
func (h *Hawser) waitReady(from int) {
	h.t.Helper()
	eventually.Progress(h.t, "hawser is ready", func() (bool, int, string) {
		text, _ := os.ReadFile(h.logPath())
		for _, found := range readyLine.FindAllSubmatch(text[from:], -1) {
			if h.node == "" || h.node == string(found[4]) {
				h.Kafka, h.HTTP, h.Cluster = string(found[1]), "http://"+string(found[2]), string(found[3])
				return true, 0, ""
			}
		}
		if h.process.ended() {
			h.t.Fatalf("hawser ended: %v\n%s", h.process.err, text[from:])
		}
		return false, h.process.work(), string(text[from:])
	})
}

// end sends a signal to all brokers at the same time, and waits until they have ended.
func (h *Hawser) end(signal syscall.Signal) error {
	var g errgroup.Group
	for _, b := range h.brokers() {
		if b.process != nil {
			g.Go(func() error { return b.process.end(signal, time.Minute) })
		}
	}
	return g.Wait()
}

// Signal sends a signal to all brokers.
func (h *Hawser) Signal(signal syscall.Signal) (err error) {
	for _, b := range h.brokers() {
		err = errors.Join(err, syscall.Kill(b.Pid, signal))
	}
	return err
}

// Kill ends it with SIGKILL; Stop asks it to end and expects exit code 0.
func (h *Hawser) Kill() {
	h.t.Helper()
	fatal(h.t, h.end(syscall.SIGKILL))
}

func (h *Hawser) Stop() {
	h.t.Helper()
	fatal(h.t, h.end(syscall.SIGTERM))
	for _, b := range h.brokers() {
		if b.process.err != nil {
			h.t.Fatalf("hawser ended with %v after SIGTERM", b.process.err)
		}
	}
}

// Call sends a REST request and returns status and body.
func (h *Hawser) Call(method, path string, body any) (int, map[string]any) {
	h.t.Helper()
	var reader io.Reader
	if body != nil {
		text, err := json.Marshal(body)
		if err != nil {
			h.t.Fatal(err)
		}
		reader = bytes.NewReader(text)
	}
	rq, err := http.NewRequestWithContext(h.t.Context(), method, h.HTTP+path, reader)
	if err != nil {
		h.t.Fatal(err)
	}
	rq.Header.Set("Content-Type", "application/json")
	rs, err := h.send(rq)
	if err != nil {
		h.t.Fatal(err)
	}
	if err := resttest.NewChecker(h.t).CheckResponse(rs); err != nil {
		h.t.Error(err)
	}
	defer rs.Body.Close()
	text, err := io.ReadAll(rs.Body)
	if err != nil {
		h.t.Fatal(err)
	}
	var decoded map[string]any
	if len(bytes.TrimSpace(text)) > 0 {
		if err := json.Unmarshal(text, &decoded); err != nil {
			h.t.Fatalf("%s %s: status %d, not JSON: %s", method, path, rs.StatusCode, text)
		}
	}
	return rs.StatusCode, decoded
}

// Must is Call that fails the test unless the status is a good one.
func (h *Hawser) Must(method, path string, body any) map[string]any {
	h.t.Helper()
	status, decoded := h.Call(method, path, body)
	if status/100 != 2 {
		h.t.Fatalf("%s %s: status %d: %v", method, path, status, decoded)
	}
	return decoded
}

// path is a REST path below the cluster.
func (h *Hawser) path(format string, args ...any) string {
	return "/kafka/v3/clusters/" + h.Cluster + fmt.Sprintf(format, args...)
}

// fastLink is configs that make a link's tasks quick, as the behaviour cases want.
var fastLink = map[string]string{
	"consumer.offset.sync.ms":               "1000",
	"acl.sync.ms":                           "1000",
	"topic.config.sync.ms":                  "1000",
	"metadata.max.age.ms":                   "1000",
	"auto.create.mirror.topics.interval.ms": "1000",
	"availability.check.ms":                 "5000",
}

// CreateLink makes a link to the bootstrap addresses.
func (h *Hawser) CreateLink(name, bootstrap string, configs map[string]string) {
	h.t.Helper()
	if os.Getenv("HAWSER_E2E_AGENT") != "" {
		h.linkThroughAgents(name, bootstrap, configs)
		return
	}
	var list []map[string]string
	add := func(all map[string]string) {
		for key, value := range all {
			list = append(list, map[string]string{"name": key, "value": value})
		}
	}
	add(map[string]string{"bootstrap.servers": bootstrap})
	for key, value := range fastLink {
		if _, ok := configs[key]; !ok {
			add(map[string]string{key: value})
		}
	}
	add(configs)
	h.Must("POST", h.path("/links?link_name=%s", name), map[string]any{"configs": list})
	h.allowAnonymous(name, configs)
}

// CreateMirror makes a mirror of a topic of the same name.
func (h *Hawser) CreateMirror(link, topic string) {
	h.t.Helper()
	h.Must("POST", h.path("/links/%s/mirrors", link), map[string]any{"source_topic_name": topic})
}

// Mirror is a mirror as REST shows it.
type Mirror struct {
	Status string
	Error  string
	Lag    int64 // of the partition furthest behind; -1 if that of any is unknown
	Raw    map[string]any
}

// Mirror describes a mirror topic.
func (h *Hawser) Mirror(link, topic string) Mirror {
	h.t.Helper()
	return mirrorFromJSON(h.Must("GET", h.mirrorPath(link, topic), nil))
}

func (h *Hawser) mirrorPath(link, topic string) string {
	return h.path("/links/%s/mirrors/%s?include_state_transition_errors=true", link, topic)
}

func mirrorFromJSON(raw map[string]any) Mirror {
	m := Mirror{Raw: raw}
	m.Status, _ = raw["mirror_status"].(string)
	m.Error, _ = raw["mirror_topic_error"].(string)
	lags, _ := raw["mirror_lags"].([]any)
	for _, entry := range lags {
		lag, _ := entry.(map[string]any)["lag"].(float64)
		m.Lag = max(m.Lag, int64(lag))
		if lag < 0 {
			m.Lag = -1
			break
		}
	}
	return m
}

// Command runs a command on mirror topics, and fails the test if it is rejected for one of them.
func (h *Hawser) Command(link, verb string, topics ...string) {
	h.t.Helper()
	answer := h.Must("POST", h.path("/links/%s/mirrors:%s", link, verb), map[string]any{"mirror_topic_names": topics})
	for _, entry := range answer["data"].([]any) {
		if text, _ := entry.(map[string]any)["error_message"].(string); text != "" {
			h.t.Fatalf("%s %v: %s", verb, topics, text)
		}
	}
}

// WaitStatus waits until the mirror exists and shows a status. A link creates automatic mirror topics in the background.
func (h *Hawser) WaitStatus(link, topic, status string, within time.Duration) {
	h.t.Helper()
	eventually.Within(h.t, within, topic+" is "+status, func() (bool, string) {
		code, raw := h.Call("GET", h.mirrorPath(link, topic), nil)
		if code == http.StatusNotFound {
			return false, fmt.Sprint(raw)
		}
		if code != http.StatusOK {
			h.t.Fatalf("describe mirror topic %s: status %d: %v", topic, code, raw)
		}
		m := mirrorFromJSON(raw)
		return m.Status == status, fmt.Sprintf("%s, error %s, lag %d", m.Status, m.Error, m.Lag)
	})
}

// CLI runs the command line against this broker.
func (h *Hawser) CLI(args ...string) (string, int) {
	h.t.Helper()
	cmd := exec.CommandContext(testContext(h.t), binary, args...)
	cmd.Env = append(os.Environ(), "HAWSER_REST_URL="+h.HTTP)
	out, err := cmd.CombinedOutput()
	code := 0
	if err != nil {
		code = cmd.ProcessState.ExitCode()
	}
	return strings.TrimSpace(string(out)), code
}
