//go:build e2e

package e2e

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/servers"
	"github.com/hawserio/hawser/internal/tier"
)

// onBucket checks that records survive the loss of the disk.
func onBucket(t *testing.T, store string, env ...string) {
	t.Helper()
	keepsRecords(t, startHawserIn(t, env, "--set", storeKey, "--set", "hawser.metadata.endpoints="+startEtcd(t).Address,
		"--set", "hawser.store.flush.interval.ms=20", "--store", store))
}

func keepsRecords(t *testing.T, h *Hawser) {
	t.Helper()
	client := Client(t, h.Kafka, kgo.ProducerBatchCompression(kgo.NoCompression())) // large uploads have another checksum
	CreateTopic(t, client, "kept", 2, 1, nil)
	for p := range int32(2) {
		write(t, client, "kept", p, 5000, strings.Repeat("kept ", 100))
	}
	commit(t, client, "readers", "kept", 7)
	h.LoseDisk()
	client = Client(t, h.Kafka)
	if found := readCommitted(t, h.Kafka, "kept", 2); len(found) != 10_000 {
		t.Errorf("%d records are there, want 10000", len(found))
	}
	if at := committed(t, client, "readers", "kept"); at != 7 {
		t.Errorf("the group is at %d, want 7", at)
	}
}

// TestBucket_TLSAndVirtualHosts reaches the server over TLS, by URLs that have the bucket in the host name.
func TestBucket_TLSAndVirtualHosts(t *testing.T) {
	t.Parallel()
	const domain = "s3.test"
	cert, key := certificateFor(t, domain, "*."+domain)
	s3 := newS3(t, "--cert", cert, "--key", key, "--virtual-domain", domain)
	p := s3.run()
	eventually.Within(t, time.Minute, "the server accepts connections", func() (bool, string) {
		conn, err := net.Dial("tcp", strings.TrimPrefix(s3.URL, "http://"))
		if err != nil {
			return p.ended(), err.Error()
		}
		return conn.Close() == nil, ""
	})
	names := nameProxy(t, strings.TrimPrefix(s3.URL, "http://"))
	proxied := []string{"HTTPS_PROXY=" + names, "NO_PROXY=127.0.0.1"}
	store := "s3://hawser/tls?path-style=false&endpoint=https://" + domain
	text, err := os.ReadFile(cert)
	fatal(t, err)
	marked := filepath.Join(t.TempDir(), "ca.pem") // as Notepad saves it
	fatal(t, os.WriteFile(marked, append([]byte("\ufeff"), text...), 0o600))
	onBucket(t, store+"&ca-file="+marked, proxied...)

	other, _ := certificateFor(t, domain)
	for file, want := range map[string]string{other: "certificate signed by unknown authority", key: "has no PEM certificate"} {
		out, code := runBroker(t, []string{"serve", "--data", t.TempDir(), "--kafka", "127.0.0.1:0", "--http", "127.0.0.1:0",
			"--set", "hawser.metadata.endpoints=127.0.0.1:1", "--store", store + "&ca-file=" + file}, proxied...)
		if code == 0 || !strings.Contains(out, want) {
			t.Errorf("exit %d, want %q:\n%s", code, want, out)
		}
	}
}

// certificateFor makes a certificate that signs itself.
func certificateFor(t *testing.T, names ...string) (certFile, keyFile string) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	fatal(t, err)
	template := &x509.Certificate{SerialNumber: big.NewInt(time.Now().UnixNano()), Subject: pkix.Name{CommonName: names[0]}, DNSNames: names,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true}
	raw, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	fatal(t, err)
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	fatal(t, err)
	dir := t.TempDir()
	certFile, keyFile = filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	fatal(t, os.WriteFile(certFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: raw}), 0o600))
	fatal(t, os.WriteFile(keyFile, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret}), 0o600))
	return certFile, keyFile
}

// nameProxy is an HTTP proxy that leads every host name to one address, as a name server for tests would.
func nameProxy(t *testing.T, target string) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		far, err := net.Dial("tcp", target)
		if err != nil || r.Method != http.MethodConnect {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		defer far.Close()
		near, buffered, err := w.(http.Hijacker).Hijack()
		if err != nil {
			return
		}
		defer near.Close()
		_, _ = io.WriteString(near, "HTTP/1.1 200 OK\r\n\r\n")
		go func() {
			_, _ = io.Copy(far, buffered)
			_ = far.Close()
		}()
		_, _ = io.Copy(near, far)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// TestBucket_MinIO and TestBucket_Garage run with other servers, which the nightly run installs.
func TestBucket_MinIO(t *testing.T) {
	tier.Nightly(t, "it needs another S3 server")
	t.Parallel()
	program := nightlyTool(t, "HAWSER_MINIO")
	ports, err := freePorts(2)
	fatal(t, err)
	dir := t.TempDir()
	fatal(t, os.MkdirAll(filepath.Join(dir, "data", "hawser"), 0o755))
	address := fmt.Sprintf("127.0.0.1:%d", ports[0])
	cmd := exec.Command(program, "server", "--quiet", "--address", address, "--console-address", fmt.Sprintf("127.0.0.1:%d", ports[1]), filepath.Join(dir, "data"))
	cmd.Env = append(os.Environ(), "MINIO_UPDATE=off", "MINIO_ROOT_USER=hawser", "MINIO_ROOT_PASSWORD=hawser-secret")
	p, err := startProcess(cmd, filepath.Join(dir, "log"))
	fatal(t, err)
	t.Cleanup(func() { _ = p.cmd.Process.Kill() })
	waitForHTTP(t, "http://"+address+"/minio/health/ready", p)
	onBucket(t, "s3://hawser/x?endpoint=http://"+address)
	keepsRecords(t, StartHawser(t, onlyBucketAt("s3://hawser/y?endpoint=http://"+address)...))
	outages(t, nil, "http://"+address, "")
}

func TestBucket_Garage(t *testing.T) {
	tier.Nightly(t, "it needs another S3 server")
	t.Parallel()
	program := nightlyTool(t, "HAWSER_GARAGE")
	ports, err := freePorts(2)
	fatal(t, err)
	dir := t.TempDir()
	address := fmt.Sprintf("127.0.0.1:%d", ports[0])
	config := filepath.Join(dir, "garage.toml")
	fatal(t, os.WriteFile(config, fmt.Appendf(nil, `metadata_dir = %q
data_dir = %q
db_engine = "sqlite"
replication_factor = 1
rpc_bind_addr = "127.0.0.1:%d"
rpc_public_addr = "127.0.0.1:%d"
rpc_secret = "%064x"
[s3_api]
s3_region = "garage"
api_bind_addr = %q
root_domain = ".s3.garage.test"
`, filepath.Join(dir, "meta"), filepath.Join(dir, "data"), ports[1], ports[1], 7, address), 0o600))
	p, err := startProcess(exec.Command(program, "-c", config, "server"), filepath.Join(dir, "log"))
	fatal(t, err)
	t.Cleanup(func() { _ = p.cmd.Process.Kill() })
	waitForHTTP(t, "http://"+address, p)
	say := func(args ...string) string {
		t.Helper()
		out, err := exec.CommandContext(testContext(t), program, append([]string{"-c", config}, args...)...).CombinedOutput()
		if err != nil {
			t.Fatalf("garage %v: %v\n%s", args, err, out)
		}
		return string(out)
	}
	node, _, _ := strings.Cut(strings.TrimSpace(say("node", "id", "-q")), "@")
	say("layout", "assign", "-z", "here", "-c", "1G", node)
	say("layout", "apply", "--version", "1")
	made := say("key", "create", "hawser")
	found := regexp.MustCompile(`(?m)^(?:Key ID|Secret key):\s+(\S+)`).FindAllStringSubmatch(made, -1)
	if len(found) != 2 {
		t.Fatalf("garage made the key\n%s", made)
	}
	say("bucket", "create", "hawser")
	say("bucket", "allow", "--read", "--write", "hawser", "--key", "hawser")
	credentials := filepath.Join(dir, "credentials")
	fatal(t, os.WriteFile(credentials, fmt.Appendf(nil, "[garage]\naws_access_key_id=%s\naws_secret_access_key=%s\n", found[0][1], found[1][1]), 0o600))
	login := "&region=garage&profile=garage&credentials-file=" + credentials
	onBucket(t, "s3://hawser/x?endpoint=http://"+address+login)
	out, code := runBroker(t, newHawser(t, nil, onlyBucketAt("s3://hawser/only?endpoint=http://"+address+login)...).args)
	if code == 0 || !strings.Contains(out, "does not support conditional writes") {
		t.Errorf("without an external etcd: exit %d\n%s", code, out)
	}
	outages(t, startEtcd(t), "http://"+address, login)
}

// nightlyTool is a program that only the nightly run installs.
func nightlyTool(t *testing.T, variable string) string {
	t.Helper()
	program := os.Getenv(variable)
	if program == "" {
		t.Skipf("%s is not set. scripts/tools installs the program if HAWSER_TIER is nightly", variable)
	}
	return program
}

// newS3 is an S3 server with more arguments that has not been started.
func newS3(t *testing.T, more ...string) *bucketServer {
	t.Helper()
	ports, err := freePorts(1)
	fatal(t, err)
	dir := t.TempDir()
	fatal(t, os.MkdirAll(filepath.Join(dir, "data", "hawser"), 0o755))
	address := fmt.Sprintf("127.0.0.1:%d", ports[0])
	return &bucketServer{t: t, URL: "http://" + address, log: filepath.Join(dir, "log"),
		args: servers.S3Args(address, "hawser-secret", filepath.Join(dir, "data"), more...)}
}
