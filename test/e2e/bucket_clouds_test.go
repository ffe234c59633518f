//go:build e2e

package e2e

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/metalog"
	"github.com/hawserio/hawser/store/storetest"
)

// cloud has the emulator of a service, and the errors that only the real one sends.
type cloud struct {
	start              func(*testing.T) *bucketServer
	throttled, revoked cloudError
}

type cloudError struct {
	status      int
	form, cause string
}

var otherClouds = map[string]cloud{
	"azure": {startAzurite,
		cloudError{503, "<Error><Code>ServerBusy</Code><Message>%s.</Message></Error>", "Ingress is over the account limit"},
		cloudError{403, "<Error><Code>AuthenticationFailed</Code><Message>%s.</Message></Error>", "Server failed to authenticate the request"}},
	"google": {startFakeGCS,
		cloudError{429, `{"error":{"code":429,"message":"%s."}}`, "The bucket exceeds the rate limit"},
		cloudError{401, `{"error":{"code":401,"message":"%s"}}`, "Invalid Credentials"}},
}

func onOtherClouds(t *testing.T, test func(*testing.T, cloud)) {
	for name, c := range otherClouds {
		t.Run(name, func(t *testing.T) { test(t, c) })
	}
}

// startEmulator starts a program that gets its port as the last argument.
func startEmulator(t *testing.T, scheme string, cmd *exec.Cmd) *bucketServer {
	t.Helper()
	ports, err := freePorts(1)
	fatal(t, err)
	cmd.Dir, cmd.Args = t.TempDir(), append(cmd.Args, fmt.Sprint(ports[0]))
	p, err := startProcess(cmd, filepath.Join(cmd.Dir, "log"))
	if err != nil {
		t.Fatalf("start the emulator, which scripts/tools installs: %v", err)
	}
	t.Cleanup(func() { _ = p.cmd.Process.Kill() })
	s := &bucketServer{URL: fmt.Sprint("http://127.0.0.1:", ports[0]), scheme: scheme}
	waitForHTTP(t, s.URL, p)
	return s
}

const azuriteKey = "the key of the tests"

var encodedAzuriteKey = base64.StdEncoding.EncodeToString([]byte(azuriteKey))

// azureLogin returns the parameter for a file with a connection string.
func azureLogin(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "connection")
	fatal(t, os.WriteFile(path, []byte(text), 0o600))
	return "&credentials-file=" + path
}

// azuriteSAS allows everything in the account.
func azuriteSAS() string {
	mac := hmac.New(sha256.New, []byte(azuriteKey))
	mac.Write([]byte("tests\nrwdlc\nb\nsco\n\n2100-01-01T00:00:00Z\n\n\n2019-12-12\n"))
	return "sv=2019-12-12&ss=b&srt=sco&sp=rwdlc&se=2100-01-01T00:00:00Z&sig=" + url.QueryEscape(base64.StdEncoding.EncodeToString(mac.Sum(nil)))
}

func startAzurite(t *testing.T) *bucketServer {
	cmd := exec.Command(cachedTool("../azurite/node_modules/.bin/azurite-blob", "HAWSER_AZURITE"), "--disableTelemetry", "--inMemoryPersistence",
		"--silent", "--blobHost", "127.0.0.1", "--blobPort")
	cmd.Env = append(os.Environ(), "AZURITE_ACCOUNTS=tests:"+encodedAzuriteKey)
	s := startEmulator(t, "azblob", cmd)
	s.more = "/tests" + azureLogin(t, "AccountName=tests;AccountKey="+encodedAzuriteKey)
	createBucket(t, http.MethodPut, s.URL+"/tests/hawser?restype=container&"+azuriteSAS(), "")
	return s
}

func startFakeGCS(t *testing.T) *bucketServer {
	s := startEmulator(t, "gs", exec.Command(cachedTool("fake-gcs-server", "HAWSER_FAKE_GCS"), "-host", "127.0.0.1", "-scheme", "http",
		"-backend", "memory", "-log-level", "error", "-port"))
	createBucket(t, http.MethodPost, s.URL+"/storage/v1/b", `{"name":"hawser"}`)
	return s
}

func createBucket(t *testing.T, method, url, body string) {
	rq, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	fatal(t, err)
	rs, err := http.DefaultClient.Do(rq)
	fatal(t, err)
	defer rs.Body.Close()
	if rs.StatusCode/100 != 2 {
		t.Fatalf("create the bucket: %s", rs.Status)
	}
}

func TestBucket_CloudsKeepTheContract(t *testing.T) {
	t.Parallel()
	many := tier.Size("HAWSER_LISTED_OBJECTS", 20, 2100)
	onOtherClouds(t, func(t *testing.T, c cloud) {
		server := c.start(t)
		front := newFront(t, server)
		bucket, err := storetest.Connect(t.Context(), server.behind(front.URL).store("contract"))
		fatal(t, err)
		storetest.RunBucket(t, bucket, many)
		fatal(t, metalog.Probe(t.Context(), bucket))

		front.set(func(pass http.Handler, w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			r.Body = io.NopCloser(bytes.NewReader(bytes.ReplaceAll(body, []byte("intact"), []byte("broken"))))
			pass.ServeHTTP(w, r)
		})
		refused := bucket.Put(t.Context(), "k", []byte("intact"))
		if got, err := bucket.Get(t.Context(), "k", 0, 10); refused == nil || !errors.Is(err, object.ErrNoObject) {
			t.Errorf("an upload that changed on its way ends with %v, and leaves %q, %v", refused, got, err)
		}
	})
}

// TestBucket_CloudsNameTheCauseAndLoseNothing runs a broker without etcd, whose bucket is throttled, revokes its credentials, and is gone.
func TestBucket_CloudsNameTheCauseAndLoseNothing(t *testing.T) {
	t.Parallel()
	onOtherClouds(t, func(t *testing.T, c cloud) {
		server := c.start(t)
		o := &outage{t: t, front: newFront(t, server)}
		refused := func(store, want string) {
			t.Helper()
			if out, code := runBroker(t, newHawser(t, nil, onlyBucketAt(store)...).args); code == 0 || !strings.Contains(out, want) {
				t.Errorf("exit %d, want %q:\n%s", code, want, out)
			}
		}
		refused(strings.Replace(server.store("x"), "hawser/", "missing/", 1), `"missing" does not exist`)
		if server.scheme == "azblob" { // the other emulator checks no credentials
			refused(server.store("x")+azureLogin(t, "AccountName=tests;AccountKey=d3Jvbmc="), "were rejected")
			server.more += azureLogin(t, "SharedAccessSignature="+azuriteSAS())
		}
		o.h = StartHawser(t, onlyBucketArgs(server.behind(o.front.URL))...)
		client := Client(t, o.h.Kafka)
		CreateTopic(t, client, "beside", 1, 1, nil)
		side := startSide(t, o.h)
		for _, e := range []cloudError{c.throttled, c.revoked, {404, "%s", "The specified bucket does not exist"}} {
			o.front.set(func(_ http.Handler, w http.ResponseWriter, r *http.Request) {
				_, _ = io.Copy(io.Discard, r.Body)
				http.Error(w, fmt.Sprintf(e.form, e.cause), e.status)
			})
			eventually.True(t, "hawser reports: "+e.cause, func() bool { return strings.Contains(o.health(), e.cause) })
			o.front.set(nil)
			eventually.True(t, "hawser works again", func() bool { return o.health() == "" })
		}
		sent := side.stop()
		keepsRecords(t, o.h)
		side.check(t, Client(t, o.h.Kafka), sent)
	})
}

// TestBucket_CloudsTakeEachOthersData moves records from a disk to Azure, as a backup to Google, and from there to S3.
func TestBucket_CloudsTakeEachOthersData(t *testing.T) {
	t.Parallel()
	azure, s3 := bucketArgs(startEtcd(t), startAzurite(t)), bucketArgs(startEtcd(t), startS3(t))
	backups := []string{"--backups", startFakeGCS(t).store("backups")}
	run := func(command string, args ...[]string) string {
		t.Helper()
		out, code := runBroker(t, append(strings.Fields(command), slices.Concat(args...)...))
		if code != 0 {
			t.Fatalf("%s exits with %d:\n%s", command, code, out)
		}
		return out
	}
	h := StartHawser(t, onDisk...)
	CreateTopic(t, Client(t, h.Kafka), "orders", 1, 1, nil)
	write(t, Client(t, h.Kafka), "orders", 0, 100, "on the disk")
	h.Stop()
	migrated(t, "to-bucket", h.data(), azure)

	h = StartHawser(t, azure...)
	write(t, Client(t, h.Kafka), "orders", 0, 100, "at Azure")
	run("scrub --url " + h.HTTP)
	name := regexp.MustCompile(`\d{8}T[\d.]+Z`).FindString(run("backup create", backups, azure))
	h.Kill()

	run("backup restore "+name, backups, s3)
	if found := readCommitted(t, StartHawser(t, s3...).Kafka, "orders", 1); len(found) != 200 {
		t.Errorf("%d records have arrived, want 200", len(found))
	}
}

// It runs alone, because beside the other tests of load, the emulators need over 10 s for a request.
func TestChaos_OnOtherClouds(t *testing.T) {
	tier.Nightly(t, "it repeats a long test")
	onOtherClouds(t, func(t *testing.T, c cloud) {
		survivesChaos(t, c.start(t), envInt("HAWSER_CLOUD_CHAOS_SECONDS", 30), faultsPerRound)
	})
}

func TestCluster_RecoversOnOtherClouds(t *testing.T) {
	tier.Nightly(t, "it repeats a long test")
	t.Parallel()
	onOtherClouds(t, func(t *testing.T, c cloud) { recoversWithoutEtcd(t, c.start(t), slices.Values([]int{0, 1})) })
}
