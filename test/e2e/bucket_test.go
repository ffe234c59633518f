//go:build e2e

package e2e

import (
	"cmp"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/servers"
	"github.com/hawserio/hawser/internal/tier"
)

// toolCache is the folder into which scripts/tools installs.
func toolCache() string {
	home, _ := os.UserHomeDir() // without one the program is not found, which the test says
	return cmp.Or(os.Getenv("HAWSER_CACHE"), filepath.Join(home, ".cache", "hawser"))
}

// cachedTool is a program that scripts/tools installs.
func cachedTool(name, variable string) string {
	return cmp.Or(os.Getenv(variable), filepath.Join(toolCache(), "bin", name))
}

// etcdServer is an external etcd.
type etcdServer struct {
	t       *testing.T
	Address string
	args    []string
	log     string
	process *process
}

// startEtcd starts an etcd with an empty directory.
func startEtcd(t *testing.T) *etcdServer {
	t.Helper()
	e := newEtcd(t)
	e.Start()
	return e
}

// newEtcd is startEtcd without the start.
func newEtcd(t *testing.T) *etcdServer {
	t.Helper()
	ports, err := freePorts(2)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	client, peer := fmt.Sprintf("http://127.0.0.1:%d", ports[0]), fmt.Sprintf("http://127.0.0.1:%d", ports[1])
	return &etcdServer{t: t, Address: strings.TrimPrefix(client, "http://"), log: filepath.Join(dir, "log"),
		args: servers.Etcd{Dir: filepath.Join(dir, "data"), Client: client, Peer: peer}.Args()}
}

// Start starts it again on its directory.
func (e *etcdServer) Start() {
	e.t.Helper()
	p, err := startProcess(exec.Command(cachedTool("etcd", "HAWSER_ETCD"), e.args...), e.log)
	if err != nil {
		e.t.Fatalf("start etcd, which scripts/tools installs: %v", err)
	}
	e.process = p
	e.t.Cleanup(func() { _ = p.cmd.Process.Kill() })
	waitForHTTP(e.t, "http://"+e.Address+"/health", p)
}

// waitForHTTP waits until a server answers HTTP.
func waitForHTTP(t *testing.T, url string, p *process) {
	t.Helper()
	eventually.Progress(t, url+" answers", func() (bool, int, string) {
		if p.ended() {
			text, _ := os.ReadFile(p.log)
			t.Fatalf("the server ended: %s", text)
		}
		rs, err := http.Get(url)
		if err != nil {
			return false, p.work(), err.Error()
		}
		return rs.Body.Close() == nil, 0, rs.Status
	})
}

// bucketServer is a server with the bucket "hawser".
type bucketServer struct {
	t       *testing.T
	URL     string
	scheme  string // "" for S3
	more    string // follows the URL in the parameter endpoint
	args    []string
	log     string
	process *process
}

// store returns the value of --store for a prefix.
func (s *bucketServer) store(prefix string) string {
	return cmp.Or(s.scheme, "s3") + "://hawser/" + prefix + "?endpoint=" + s.URL + s.more
}

// behind returns the same bucket at the URL of a proxy.
func (s *bucketServer) behind(url string) *bucketServer {
	return &bucketServer{URL: url, scheme: s.scheme, more: s.more}
}

var s3Login = []string{"AWS_ACCESS_KEY_ID=hawser", "AWS_SECRET_ACCESS_KEY=hawser-secret"}

func startS3(t *testing.T) *bucketServer {
	t.Helper()
	s := newS3(t)
	s.Start()
	return s
}

// Start starts it again on its directory.
func (s *bucketServer) Start() {
	s.t.Helper()
	waitForHTTP(s.t, s.URL, s.run())
}

// run starts the process.
func (s *bucketServer) run() *process {
	s.t.Helper()
	p, err := startProcess(exec.Command(cachedTool("versitygw", "HAWSER_S3"), s.args...), s.log)
	if err != nil {
		s.t.Fatalf("start versitygw, which scripts/tools installs: %v", err)
	}
	s.process = p
	s.t.Cleanup(func() { _ = p.cmd.Process.Kill() })
	return p
}

// flushInterval is short, so that tests wait little. HAWSER_E2E_FLUSH_MS=250 runs them with the default.
var flushInterval = fmt.Sprint("hawser.store.flush.interval.ms=", envInt("HAWSER_E2E_FLUSH_MS", 20))

// storeKey is the config that a new cluster in a bucket needs.
const storeKey = "hawser.store.key.file=testdata/store.key"

// bucketArgs are the arguments of a broker that keeps all data in the bucket and an etcd of its own.
func bucketArgs(etcd *etcdServer, bucket *bucketServer) []string {
	return []string{"--set", "hawser.metadata.endpoints=" + etcd.Address, "--set", flushInterval, "--set", storeKey,
		"--store", bucket.store(strings.ReplaceAll(etcd.Address, ":", "-"))}
}

// LoseDisk kills the broker, deletes its directory and starts it again.
func (h *Hawser) LoseDisk() {
	h.t.Helper()
	h.Kill()
	for _, b := range h.brokers() {
		fatal(h.t, os.RemoveAll(b.data()))
	}
	h.Start()
}

// runBroker starts a broker that cannot work, and returns its output and exit code.
func runBroker(t *testing.T, args []string, env ...string) (string, int) {
	t.Helper()
	cmd := exec.CommandContext(testContext(t), binary, args...)
	cmd.Env = slices.Concat(os.Environ(), s3Login, env)
	p, err := startProcess(cmd, filepath.Join(t.TempDir(), "log"))
	fatal(t, err)
	var out []byte
	eventually.Progress(t, "hawser ends", func() (bool, int, string) {
		ended := p.ended()
		out, _ = os.ReadFile(p.log)
		return ended, p.work(), string(out)
	})
	return string(out), cmd.ProcessState.ExitCode()
}

// onSmallDisk gives the broker a file system of its own for its directory. It is gone with the process.
func (h *Hawser) onSmallDisk(mebibytes int) {
	h.t.Helper()
	if err := os.MkdirAll(h.data(), 0o755); err != nil {
		h.t.Fatal(err)
	}
	mount := fmt.Sprintf(`mount -t tmpfs -o size=%dm tmpfs "$0" && exec "$@"`, mebibytes)
	h.wrap = []string{"unshare", "--map-root-user", "--mount", "sh", "-c", mount, h.data()}
	if out, err := exec.Command(h.wrap[0], append(h.wrap[1:], "true")...).CombinedOutput(); err != nil {
		tier.CannotRun(h.t, fmt.Sprintf("this machine does not let us mount a small disk: %v %s", err, out))
	}
}
