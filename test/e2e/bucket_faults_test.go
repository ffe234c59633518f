//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// front stands before an S3 server and decides what becomes of each request.
type front struct {
	*httptest.Server
	fault    atomic.Pointer[func(pass http.Handler, w http.ResponseWriter, r *http.Request)]
	requests atomic.Int64 // that met a fault
}

func newFront(t *testing.T, s3 *bucketServer) *front {
	t.Helper()
	target, err := url.Parse(s3.URL)
	fatal(t, err)
	pass := &httputil.ReverseProxy{
		Rewrite:      func(r *httputil.ProxyRequest) { r.SetURL(target); r.Out.Host = r.In.Host }, // the signature covers the host
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { hangUp(w) },
	}
	f := &front{}
	f.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if fault := f.fault.Load(); fault != nil {
			f.requests.Add(1)
			(*fault)(pass, w, r)
			return
		}
		pass.ServeHTTP(w, r)
	}))
	t.Cleanup(f.Close)
	return f
}

// hangUp closes the connection without an answer.
func hangUp(w http.ResponseWriter) {
	if conn, _, err := w.(http.Hijacker).Hijack(); err == nil {
		_ = conn.Close()
	}
}

func (f *front) set(fault func(pass http.Handler, w http.ResponseWriter, r *http.Request)) {
	if fault == nil {
		f.fault.Store(nil)
		return
	}
	f.fault.Store(&fault)
}

// Faults of a store.
var storeFaults = map[string]func(pass http.Handler, w http.ResponseWriter, r *http.Request){
	"unreachable": func(_ http.Handler, w http.ResponseWriter, _ *http.Request) { hangUp(w) },
	"silent": func(_ http.Handler, _ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		<-r.Context().Done()
	},
	"503": func(_ http.Handler, w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.WriteHeader(http.StatusServiceUnavailable)
		_, _ = io.WriteString(w, `<?xml version="1.0" encoding="UTF-8"?><Error><Code>SlowDown</Code><Message>Please reduce your request rate.</Message></Error>`)
	},
	"answers lost": func(pass http.Handler, w http.ResponseWriter, r *http.Request) {
		pass.ServeHTTP(httptest.NewRecorder(), r)
		hangUp(w)
	},
	"slow": func(pass http.Handler, w http.ResponseWriter, r *http.Request) {
		backoff.Sleep(r.Context(), 1500*time.Millisecond)
		pass.ServeHTTP(w, r)
	},
}

// outage is a broker on a bucket with faults, and its clients.
type outage struct {
	t     *testing.T
	h     *Hawser
	etcd  *etcdServer
	front *front
	plain *kgo.Client
	pairs *pairs
}

// TestBucket_Outages breaks the bucket and etcd in several ways under an idempotent and a transactional producer. Clients get errors that they
// can retry, hawser reports the cause, keeps its memory small and recovers by itself, and no acknowledged record is lost or doubled.
func TestBucket_Outages(t *testing.T) {
	t.Parallel()
	outages(t, startEtcd(t), startS3(t).URL, "")
}

// outages runs that test with an S3 server and more parameters of its URL. Without an etcd, the metadata is in the bucket.
func outages(t *testing.T, etcd *etcdServer, server, parameters string) {
	lasts := time.Duration(tier.Size("HAWSER_OUTAGE_SECONDS", 2, 120)) * time.Second
	o := &outage{t: t, etcd: etcd, front: newFront(t, &bucketServer{URL: server})}
	s3 := &bucketServer{URL: o.front.URL + parameters}
	args := onlyBucketArgs(s3)
	if etcd != nil {
		args = bucketArgs(etcd, s3)
	}
	o.h = StartHawser(t, append(args, "--set", "transaction.max.timeout.ms=3600000")...)
	o.plain = Client(t, o.h.Kafka)
	CreateTopic(t, o.plain, "beside", 1, 1, nil)
	CreateTopic(t, o.plain, "pairs", 2, 1, nil)
	CreateTopic(t, o.plain, "probe", 1, 1, nil)
	CreateTopic(t, o.plain, "flood", 4, 1, nil)
	side, pairs := startSide(t, o.h), startPairs(t, o.h)
	o.pairs = pairs
	for _, name := range []string{"slow", "503", "answers lost", "unreachable", "silent"} {
		cause := map[string]string{"503": "reduce your request rate", "silent": "deadline exceeded"}[name]
		long := min(lasts, 10*time.Second)
		if name == "unreachable" {
			long = lasts
		}
		o.breaks(name, name != "slow", cause, long, func() { o.front.set(storeFaults[name]) }, func() { o.front.set(nil) })
	}
	if etcd != nil {
		o.breaks("etcd paused", true, "", lasts, func() { fatal(t, o.etcd.process.cmd.Process.Signal(syscall.SIGSTOP)) },
			func() { fatal(t, o.etcd.process.cmd.Process.Signal(syscall.SIGCONT)) })
		o.breaks("etcd restarted", true, "", min(lasts, 10*time.Second), func() { fatal(t, o.etcd.process.end(syscall.SIGKILL, 10*time.Second)) }, o.etcd.Start)
	}
	sent := side.stop()
	side.check(t, o.plain, sent)
	committed, unsure := pairs.stop()
	checkPairs(t, readCommitted(t, o.h.Kafka, "pairs", 2), committed, unsure)
	peak := statusKB(t, o.h.Pid, "VmHWM:") >> 10
	t.Logf("%d acknowledged records, %d committed transactions and %d without an answer, at most %d MiB of memory", sent, len(committed), len(unsure), peak)
	if peak > 800 {
		t.Errorf("hawser used %d MiB of memory", peak)
	}
}

// breaks keeps a fault for some time, and checks the broker during and after it.
func (o *outage) breaks(name string, fails bool, cause string, lasts time.Duration, begin, end func()) {
	o.t.Helper()
	begun := time.Now()
	begin()
	if fails {
		eventually.Within(o.t, time.Minute, name+": hawser reports it", func() (bool, string) {
			failing, _ := o.h.Metric("hawser_store_failing")
			health := o.health()
			return failing > 0 && strings.Contains(health, cause) && health != "", fmt.Sprintf("%v kinds of requests fail; health: %s", failing, health)
		})
		if err := o.probe(); !kerr.IsRetriable(err) {
			o.t.Errorf("%s: a producer gets %v, which it will not retry", name, err)
		}
		o.withAcks(kgo.NoAck()).flood(o.h)
	}
	backoff.Sleep(testContext(o.t), lasts-time.Since(begun))
	end()
	ended := time.Now()
	eventually.Within(o.t, time.Minute, name+" has ended: hawser works", func() (bool, string) {
		if err := o.probe(); err != nil {
			return false, err.Error()
		}
		failing, _ := o.h.Metric("hawser_store_failing")
		out, _ := o.h.Metric("hawser_partitions", `state="out of service"`)
		return failing == 0 && out == 0 && o.health() == "", fmt.Sprintf("%v kinds of requests fail, %v partitions are offline, health: %s", failing, out, o.health())
	})
	o.pairs.goesOn(o.t)
	o.t.Logf("%s for %v: works %v after the end", name, ended.Sub(begun).Round(time.Second), time.Since(ended).Round(100*time.Millisecond))
}

// health is the message of the health check, which must say that the broker is ready.
func (o *outage) health() string {
	o.t.Helper()
	rs, err := http.Get(o.h.HTTP + "/health/ready")
	fatal(o.t, err)
	defer rs.Body.Close()
	var health struct{ Status, Message string }
	if err := json.NewDecoder(rs.Body).Decode(&health); err != nil || rs.StatusCode != http.StatusOK || health.Status != "ok" {
		o.t.Fatalf("the health check says %d %+v, %v", rs.StatusCode, health, err)
	}
	return health.Message
}

// probe produces one record and waits for a second.
func (o *outage) probe() error {
	return o.send("probe", -1, 1000, 10)
}

// flood sends as a producer that waits for nothing, until hawser holds it back or has closed the connection.
func (o *outage) flood(h *Hawser) {
	for range 400 {
		begun := time.Now()
		if o.send("flood", 0, 1000, 900_000) != nil || time.Since(begun) > 500*time.Millisecond {
			return
		}
	}
	if held, _ := h.Metric("hawser_unsynced_bytes"); held > 128<<20 { // such a producer does not see that its records are refused
		o.t.Errorf("hawser accepted %v bytes that it cannot store", held)
	}
}

// withAcks returns an outage with its own client, because a client replaces the acks of a request with its own.
func (o *outage) withAcks(acks kgo.Acks) *outage {
	return &outage{t: o.t, plain: Client(o.t, o.h.Kafka, kgo.DisableIdempotentWrite(), kgo.RequiredAcks(acks),
		kgo.ProduceRequestTimeout(time.Second), kgo.RequestTimeoutOverhead(2*time.Second))}
}

func (o *outage) send(topic string, acks int16, timeout int32, size int) error {
	ctx := testContext(o.t)
	broker, id, _, err := leader(ctx, o.plain, topic, 0)
	if err != nil { // a broker that cannot renew its registration leads nothing
		return err
	}
	rq := kmsg.NewPtrProduceRequest()
	rq.Acks, rq.TimeoutMillis = acks, timeout
	rt := kmsg.NewProduceRequestTopic()
	rt.Topic, rt.TopicID = topic, id
	rp := kmsg.NewProduceRequestTopicPartition()
	rp.Records = oneBatch(o.t, size)
	rt.Partitions = append(rt.Partitions, rp)
	rq.Topics = append(rq.Topics, rt)
	answer, err := o.plain.Broker(int(broker)).Request(ctx, rq)
	if err != nil || acks == 0 {
		return err
	}
	return kerr.ErrorForCode(answer.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
}

// TestBucket_StopsWithoutTheBucket stops hawser while records wait for a bucket that cannot be reached.
func TestBucket_StopsWithoutTheBucket(t *testing.T) {
	t.Parallel()
	tier.Nightly(t, "it waits for 20 s")
	o := &outage{t: t, front: newFront(t, startS3(t))}
	o.h = StartHawser(t, bucketArgs(startEtcd(t), &bucketServer{URL: o.front.URL})...)
	o.plain = Client(t, o.h.Kafka)
	CreateTopic(t, o.plain, "probe", 1, 1, nil)
	o.front.set(storeFaults["unreachable"])
	if err := o.probe(); !kerr.IsRetriable(err) {
		t.Errorf("a producer gets %v", err)
	}
	fatal(t, o.h.process.end(syscall.SIGTERM, 45*time.Second))
	if log, _ := os.ReadFile(o.h.logPath()); o.h.process.err == nil || !strings.Contains(string(log), "the last records are lost") {
		t.Errorf("hawser exits with %v, and must say that records are lost", o.h.process.err)
	}
}

// TestBucket_EtcdFromAnOldBackup puts etcd back to an earlier state. Hawser stops, and refuses to start, instead of losing acknowledged records.
func TestBucket_EtcdFromAnOldBackup(t *testing.T) {
	t.Parallel()
	etcd := startEtcd(t)
	args := bucketArgs(etcd, startS3(t))
	h := StartHawser(t, args...)
	client := Client(t, h.Kafka)
	CreateTopic(t, client, "some", 1, 1, nil)
	write(t, client, "some", 0, 10, "before")
	backup := t.TempDir()
	data := etcd.args[1]
	swap := func(from, to string) {
		t.Helper()
		fatal(t, etcd.process.end(syscall.SIGKILL, 10*time.Second))
		fatal(t, os.RemoveAll(to))
		fatal(t, os.CopyFS(to, os.DirFS(from)))
		etcd.Start()
	}
	swap(data, backup)
	write(t, client, "some", 0, 10, "after")
	swap(backup, data)
	go func() { _ = client.ProduceSync(t.Context(), kgo.StringRecord("late")).FirstErr() }() // hawser notices at its next commit
	select {
	case <-h.process.done:
	case <-time.After(time.Minute):
		t.Fatal("hawser goes on with an etcd that has forgotten its commits")
	}
	log, err := os.ReadFile(h.logPath())
	fatal(t, err)
	if !strings.Contains(string(log), "restored from a backup") {
		t.Errorf("the log does not name the cause")
	}
	out, code := runBroker(t, h.args)
	if code == 0 || !strings.Contains(out, "hawser recover") {
		t.Errorf("exit %d:\n%s", code, out)
	}
	if out, code := runBroker(t, append([]string{"recover"}, args...)); code != 0 {
		t.Fatalf("the recovery exits with %d:\n%s", code, out)
	}
	h.Start()
	if _, end := Ends(t, Client(t, h.Kafka), "some", 0); end < 20 {
		t.Errorf("the topic ends at %d, want at least 20", end)
	}
}

// TestBucket_FullCacheDisk gives hawser a disk that is smaller than its cache. It reads from the bucket then.
func TestBucket_FullCacheDisk(t *testing.T) {
	t.Parallel()
	h := newHawser(t, nil, bucketArgs(startEtcd(t), startS3(t))...)
	h.onSmallDisk(24)
	h.Start()
	client := Client(t, h.Kafka)
	CreateTopic(t, client, "large", 1, 1, nil)
	const records = 60
	large := Client(t, h.Kafka, kgo.DefaultProduceTopic("large"), kgo.ProducerBatchCompression(kgo.NoCompression()))
	for n := range records {
		fatal(t, large.ProduceSync(testContext(t), &kgo.Record{Value: append(make([]byte, 600_000), byte(n))}).FirstErr())
	}
	for range 2 {
		found := values(t, h.Kafka, "large", kgo.ReadUncommitted(), records)
		for n, value := range found {
			if len(value) != 600_001 || value[600_000] != byte(n) {
				t.Fatalf("record %d holds %d bytes", n, len(value))
			}
		}
	}
	log, err := os.ReadFile(h.logPath())
	fatal(t, err)
	if !strings.Contains(string(log), "no space left on device") {
		t.Error("the log does not say that the disk is full")
	}
}

// TestBucket_ClearErrors starts brokers that cannot work.
func TestBucket_ClearErrors(t *testing.T) {
	t.Parallel()
	etcd, s3 := startEtcd(t), startS3(t)
	args := bucketArgs(etcd, s3)
	first := StartHawser(t, args...)
	second := func(etcd *etcdServer, store string) []string {
		return []string{"serve", "--data", t.TempDir(), "--kafka", "127.0.0.1:0", "--http", "127.0.0.1:0",
			"--set", storeKey, "--set", "hawser.metadata.endpoints=" + etcd.Address, "--store", store}
	}
	refused := func(args []string, want string, env ...string) {
		t.Helper()
		out, code := runBroker(t, args, env...)
		if code == 0 || !strings.Contains(out, want) || strings.Contains(out, "panic") {
			t.Errorf("exit %d, want %q:\n%s", code, want, out)
		}
	}
	store := args[len(args)-1]
	free := startEtcd(t)
	refused(second(etcd, store), "the broker ID 1 is in use by")
	refused(second(free, store), "holds the records of another cluster")
	refused(second(free, strings.Replace(store, "hawser/", "missing/", 1)), `bucket "missing" does not exist`)
	refused(second(free, store), "were rejected", "AWS_SECRET_ACCESS_KEY=wrong")
	CreateTopic(t, Client(t, first.Kafka), "still-works", 1, 1, nil)
}
