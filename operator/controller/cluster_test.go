package controller_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/operator/kubetest"
	"github.com/hawserio/hawser/rest/api"
	rest "github.com/hawserio/hawser/rest/client"
)

func kafkaClient(t *testing.T, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	// A load balancer without a pod accepts a connection and closes it. By default, franz-go takes that for a missing login, and fails its records.
	c, err := kgo.NewClient(append(options, kgo.AlwaysRetryEOF(), kgo.MetadataMinAge(100*time.Millisecond), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))...)
	must(t, err)
	t.Cleanup(c.Close)
	return c
}

// load writes the numbers from 0 on to a topic. stop returns how many were acknowledged, which must be all.
func load(t *testing.T, c *kgo.Client, topic string) (stop func() int) {
	ctx, cancel := context.WithCancel(t.Context())
	count, failed := make(chan int, 1), &kgo.FirstErrPromise{}
	go func() {
		n := 0
		for ; ctx.Err() == nil; n++ {
			c.Produce(t.Context(), &kgo.Record{Topic: topic, Value: []byte(strconv.Itoa(n))}, failed.Promise())
			time.Sleep(100 * time.Millisecond)
		}
		count <- n
	}()
	return func() int {
		cancel()
		n := <-count
		wait, done := context.WithTimeout(t.Context(), 3*time.Minute)
		defer done()
		must(t, c.Flush(wait))
		must(t, failed.Err())
		return n
	}
}

// readAll expects each number below count once.
func readAll(t *testing.T, c *kgo.Client, topic string, count int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	c.AddConsumeTopics(topic)
	for seen := map[string]bool{}; len(seen) < count; {
		for _, r := range c.PollFetches(ctx).Records() {
			if seen[string(r.Value)] {
				t.Fatalf("%s has record %s twice", topic, r.Value)
			}
			seen[string(r.Value)] = true
		}
		if ctx.Err() != nil {
			t.Fatalf("%s has %d of %d records", topic, len(seen), count)
		}
	}
}

// brokersAre waits until the brokers, as "ID:RACK:STATE", are these.
func brokersAre(t *testing.T, c *rest.Client, want string) {
	t.Helper()
	eventually(t, "the brokers are "+want, func() bool {
		brokers, _ := c.Brokers(t.Context())
		var got []string
		for _, b := range brokers {
			if b.Rack == nil {
				b.Rack = new("")
			}
			got = append(got, fmt.Sprintf("%d:%s:%s", b.BrokerID, *b.Rack, b.State))
		}
		return strings.Join(got, " ") == want
	})
}

// TestThreeBrokers runs the example with TLS and a login. It upgrades and shrinks the cluster while a client outside of Kubernetes writes
// to it, and while it mirrors a topic. Then it deletes the namespace with the operator.
func TestThreeBrokers(t *testing.T) {
	t.Parallel()
	k := withPods(t, "three")
	k.startStorage(t, kubetest.Host+":2379", kubetest.Host+":443")
	source := startSource(t)
	source.Hawser("topic", "create", "orders", "--partitions", "3")
	k.install(t)
	own := newCertificate(t, "main.three.svc", "*.main-brokers.three.svc", "*.three.lb.example")
	k.putSecret(t, "main-tls", map[string]string{"tls.crt": string(own.cert), "tls.key": string(own.key), "ca.crt": string(own.cert)})
	k.documented(t, "kubectl apply -n streaming -f operator/examples/cluster.yaml")
	k.settled(t, "main")
	k.kubectl(t, `apiVersion: hawser.io/v1alpha1
kind: ClusterLink
metadata: {name: prod}
spec: {hawser: main, config: {bootstrap.servers: '`+source.Kafka+`'}}
---
apiVersion: hawser.io/v1alpha1
kind: MirrorTopic
metadata: {name: orders}
spec: {link: prod}
`, "apply", "-f", "-")
	k.until(t, "mirrortopic/orders", "{.status.status}", "ACTIVE")
	k.until(t, "poddisruptionbudgets.policy/main", "{.status.disruptionsAllowed}/{.status.expectedPods}", "1/3")

	trust := &tls.Config{RootCAs: x509.NewCertPool()}
	trust.RootCAs.AppendCertsFromPEM(own.cert)
	admin, err := rest.New("https://main.three.svc:8090", rest.Options{User: "admin", Password: "change-me", HTTP: &http.Client{Transport: k.transport(trust)}})
	must(t, err)
	brokersAre(t, admin, "1:a:RUNNING 2:b:RUNNING 3:c:RUNNING")
	_, err = admin.CreateTopic(t.Context(), api.CreateTopicRequest{TopicName: "payments", PartitionsCount: new(int32(6))})
	must(t, err)
	external := []kgo.Opt{kgo.SeedBrokers(k.get(t, "hawser/main", "{.status.externalBootstrapServers}")), kgo.SASL(plain.Auth{User: "admin", Pass: "change-me"}.AsMechanism()),
		kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
			if !strings.HasSuffix(address, ".three.lb.example:9094") {
				return nil, fmt.Errorf("%s cannot be reached from outside", address)
			}
			return (&tls.Dialer{Config: trust}).DialContext(ctx, network, address)
		})}
	payments, orders := load(t, kafkaClient(t, external...), "payments"), load(t, kafkaClient(t, kgo.SeedBrokers(source.Kafka)), "orders")

	oneAtATime := func() {
		var pods corev1.PodList
		must(t, k.List(t.Context(), &pods, client.InNamespace(k.namespace), client.MatchingLabels{"app.kubernetes.io/instance": "main"}))
		running := 0
		for _, pod := range pods.Items {
			if now := pod.Status.ContainerStatuses; pod.DeletionTimestamp.IsZero() && len(now) == 1 && now[0].State.Running != nil {
				running++
			}
		}
		if running < 2 {
			t.Fatalf("only %d brokers run", running)
		}
	}
	k.patch(t, "hawser/main", `{"image":"registry.example/hawser:typo"}`)
	k.until(t, "hawser/main", says, "pod main-3 is not ready: ErrImagePull", oneAtATime)
	k.documented(t, `kubectl patch -n streaming hawser main --type=merge -p '{"spec":{"image"`)
	k.settled(t, "main", oneAtATime)
	for _, pod := range []string{"main-1", "main-2", "main-3"} {
		if got := k.get(t, "pods/"+pod, "{.spec.containers[0].image}"); got != "registry.example/hawser:0.2.0" {
			t.Errorf("%s runs %s", pod, got)
		}
	}

	k.documented(t, "kubectl scale")
	k.settled(t, "main")
	k.eventsWith(t, "Draining broker 3")
	k.eventsWith(t, "Removed removed broker 3")
	k.until(t, "services/main-3", "", "gone")
	brokersAre(t, admin, "1:a:RUNNING 2:b:RUNNING")
	readAll(t, kafkaClient(t, external...), "payments", payments())
	readAll(t, kafkaClient(t, external...), "orders", orders())

	k.documented(t, `kubectl patch -n streaming mirrortopic orders --type=merge -p '{"spec":{"status":"Stopped"}`)
	k.until(t, "mirrortopic/orders", "{.status.status}"+isReady, "STOPPEDTrue")
	k.documented(t, `kubectl patch -n streaming mirrortopic orders --type=merge -p '{"spec":{"status":"Stopped","stopWith"`)
	k.kubectl(t, "", "delete", "namespace", k.namespace, "--wait=false")
	k.until(t, "namespaces/"+k.namespace, "", "gone")
}

// TestOneBrokerBecomesSeveral gives replicas to a broker that runs as a Deployment, and takes back a scale-down.
func TestOneBrokerBecomesSeveral(t *testing.T) {
	tier.Nightly(t, "TestThreeBrokers runs a cluster")
	t.Parallel()
	k := withPods(t, "growing")
	etcd, s3 := onHost(t), onHost(t)
	k.startStorage(t, etcd, s3)
	k.kubectl(t, "", "create", "namespace", k.namespace)
	k.putSecret(t, "bucket", map[string]string{"AWS_ACCESS_KEY_ID": "hawser", "AWS_SECRET_ACCESS_KEY": "change-me"})
	k.kubectl(t, fmt.Sprintf(`apiVersion: hawser.io/v1alpha1
kind: Hawser
metadata: {name: one}
spec:
  image: registry.example/hawser:0.1.0
  bucket: {url: 's3://hawser/one?endpoint=https://%s', etcd: ['%s'], credentialsSecret: bucket}
  pod: {labels: {team: data}, annotations: {note: kept}, nodeSelector: {disk: fast}, tolerations: [{key: kafka, operator: Exists}], secrets: [bucket],
    serviceAccountName: broker, imagePullSecrets: [{name: registry}], env: [{name: GOMAXPROCS, value: '1'}],
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: host}]}}}
`, strings.Replace(s3, kubetest.Host, "s3.example", 1), etcd), "create", "-f", "-")
	step := k.reconciler(t, "one")
	k.settled(t, "one", step)
	one := k.outside(t, "one", "http://one.growing.svc:8090")
	one.hawser("", "topic", "create", "orders", "--partitions", "2")
	one.hawser("0\n", "produce", "orders")

	k.patch(t, "hawser/one", `{"replicas":2,"external":{"type":"NodePort","host":"broker-{id}.example"}}`)
	k.settled(t, "one", step)
	k.until(t, "deployments.apps/one", "", "gone")
	got := k.get(t, "pods/one-2", `{.metadata.labels.team} {.metadata.annotations.note} {.spec.nodeSelector.disk} {.spec.tolerations[0].key} `+
		`{.spec.serviceAccountName} {.spec.imagePullSecrets[0].name} {.spec.affinity..topologyKey} {.spec.containers[0].volumeMounts[1].mountPath}`)
	if got != "data kept fast kafka broker registry host /etc/hawser-secrets/bucket" {
		t.Errorf("the pod has %s", got)
	}
	readAll(t, kafkaClient(t, kgo.SeedBrokers(k.get(t, "hawser/one", "{.status.externalBootstrapServers}"))), "orders", 1)

	admin, err := rest.New(one.url, rest.Options{})
	must(t, err)
	k.patch(t, "hawser/one", `{"replicas":1}`)
	k.until(t, "hawser/one", says, "broker 2 is being drained", step)
	brokersAre(t, admin, "1::RUNNING 2::DRAINED")
	k.patch(t, "hawser/one", `{"replicas":2}`)
	k.settled(t, "one", step)
	brokersAre(t, admin, "1::RUNNING 2::RUNNING")

	// A broker that never ran can leave too.
	k.patch(t, "hawser/one", `{"replicas":3,"image":"registry.example/hawser:typo"}`)
	k.until(t, "hawser/one", says, "pod one-3 is not ready: ErrImagePull", step)
	k.patch(t, "hawser/one", `{"replicas":2,"image":"registry.example/hawser:0.1.0"}`)
	k.settled(t, "one", step)
	k.kubectl(t, "", "delete", "hawser", "one")
}
