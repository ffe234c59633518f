package controller_test

import (
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/hawserio/hawser/manifest/livetest"
)

// Kubernetes refuses resources that do not match their schemas. For other mistakes, a condition says what to do.
func TestMistakesInResources(t *testing.T) {
	k := start(t)
	source := livetest.Start(t)
	here := livetest.Start(t, "--set", "hawser.http.hosts=wrong.streaming.svc")
	source.Hawser("topic", "create", "orders")
	here.Hawser("topic", "create", "plain")
	k.put("wrong", here)
	head := func(kind, spec string) string {
		return "apiVersion: hawser.io/v1alpha1\nkind: " + kind + "\nmetadata: {name: mistake}\nspec: " + spec + "\n"
	}
	k.kubectl(t, hawserYAML("wrong", "hawser:1")+"---\napiVersion: v1\nkind: Secret\nmetadata: {name: empty}\nstringData: {nonsense: 'x'}\n", "apply", "-f", "-")

	for _, row := range []struct{ kind, spec, says, todo string }{
		{"Hawser", "{}", "spec.image", "Required value"},
		{"Hawser", "{image: x, serviceType: Public}", "Unsupported value", "LoadBalancer"},
		{"Hawser", "{image: x, storage: {size: big}}", "spec.storage.size", "should match"},
		{"Hawser", "{image: x, replicas: 3}", "several brokers need a bucket", "Set bucket"},
		{"Hawser", "{image: x, external: {type: NodePort}}", "external needs bucket and replicas", "serviceType"},
		{"Hawser", "{image: x, securityProtocol: SASL_SSL}", "needs a certificate", "Set tls"},
		{"Hawser", "{image: x, replicas: 2, advertise: 'a:1', bucket: {url: 's3://b', etcd: [e]}}", "its own address", "Use external"},
		{"Hawser", "{image: x, bucket: {url: 'https://b', etcd: [e]}}", "spec.bucket.url", "s3|azblob|gs"},
		{"Hawser", "{image: x, nodePort: 30092}", "need the serviceType", "NodePort or LoadBalancer"},
		{"Hawser", "{image: x, tls: {secret: a, externalSecret: b}}", "needs an address outside", "Set external or advertise"},
		{"ClusterLink", "{}", "spec.hawser", "Required value"},
		{"ClusterLink", "{hawser: ''}", "spec.hawser", "at least 1 chars long"},
		{"ClusterLink", "{hawser: wrong, config: {a: 1}}", "config.a", "must be of type string"},
		{"MirrorTopic", "{}", "spec.link", "Required value"},
		{"MirrorTopic", "{link: l, status: ACTIVE}", "Unsupported value", `"Active", "Paused", "Stopped"`},
		{"MirrorTopic", "{link: l, stopWith: Force}", "Unsupported value", `"Promote", "Failover", "Reverse"`},
		{"MirrorTopic", "{link: l, deletionPolicy: Drop}", "Unsupported value", `"Failover", "Delete", "Keep"`},
	} {
		out, err := k.try(head(row.kind, row.spec), "create", "--dry-run=server", "--validate=strict", "-f", "-")
		if err == nil || !strings.Contains(out, row.says) || !strings.Contains(out, row.todo) {
			t.Errorf("%s %s: %v: %s", row.kind, row.spec, err, out)
		}
	}
	for _, url := range []string{"azblob://records/dr?account=main", "gs://records/dr"} {
		k.kubectl(t, head("Hawser", "{image: x, bucket: {url: '"+url+"', etcd: [e]}}"), "create", "--dry-run=server", "-f", "-")
	}

	bootstrap := "bootstrap.servers: '" + source.Kafka + "'"
	const wrongJaas = "{hawser: wrong, config: {sasl.jaas.config: x}}"
	operator, _ := k.process(t, 1<<30)
	_, links, mirrors := operator.Reconcilers()
	key := reconcile.Request{NamespacedName: client.ObjectKey{Namespace: namespace, Name: "mistake"}}
	for _, row := range []struct{ link, mirror, says, todo string }{
		{"{hawser: none}", "", `Hawser "none" does not exist`, "Create it"},
		{"{hawser: wrong, configSecret: none}", "", `Secret "none" does not exist`, "Create it"},
		{wrongJaas, "", "sasl.jaas.config is a secret", "Move it from config to a Secret"},
		{"{hawser: wrong}", "", "bootstrap.servers is missing", "Set it to host:port"},
		{"{hawser: wrong, config: {bootstrap.servers: '127.0.0.1:1'}}", "", "127.0.0.1:1", "Check"},
		{"{hawser: wrong, config: {" + bootstrap + ", consumer.offset.sync.m: '5'}}", "", "consumer.offset.sync.m", "consumer.offset.sync.ms"},
		{"{hawser: wrong, configSecret: empty, config: {" + bootstrap + "}}", "", "Unknown link config name: nonsense", "docs/config.md"},
		{"{hawser: wrong, clusterID: other, config: {" + bootstrap + "}}", "", "other", "cluster"},
		{"", "{link: none}", `ClusterLink "none" does not exist`, "Create it"},
		{"{hawser: wrong, config: {" + bootstrap + "}}", "{link: mistake, topic: plain}", `"plain" exists and is not a mirror topic`, "restore"},
		{"{hawser: wrong, config: {" + bootstrap + "}}", "{link: mistake, topic: gone}", "gone", "source"},
		{"{hawser: wrong, config: {" + bootstrap + "}}", "{link: mistake, topic: gone, status: Stopped}", "does not exist, so it cannot be stopped", "status active first"},
	} {
		kind := "clusterlink"
		if row.link != "" {
			k.kubectl(t, head("ClusterLink", row.link), "create", "-f", "-")
			_, _ = links.Reconcile(t.Context(), key)
		}
		if row.mirror != "" {
			kind = "mirrortopic"
			k.kubectl(t, head("MirrorTopic", row.mirror), "create", "-f", "-")
			_, _ = mirrors.Reconcile(t.Context(), key)
		}
		got := k.get(t, kind+"/mistake", says)
		if !strings.Contains(got, row.says) || !strings.Contains(got, row.todo) {
			t.Errorf("%s%s: the condition says %q", row.link, row.mirror, got)
		}
		for _, r := range []struct {
			kind string
			do   reconcile.Reconciler
		}{{"mirrortopic", mirrors}, {"clusterlink", links}} {
			k.kubectl(t, "", "delete", r.kind, "mistake", "--ignore-not-found", "--wait=false")
			for deadline := time.Now().Add(30 * time.Second); time.Now().Before(deadline); {
				if k.get(t, r.kind+"/mistake", "") == "gone" {
					break
				}
				_, _ = r.do.Reconcile(t.Context(), key)
			}
		}
	}
}

// TestABucketNeedsNoDisk looks at the Deployment of a Hawser with a bucket.
func TestABucketNeedsNoDisk(t *testing.T) {
	k := start(t)
	k.kubectl(t, `apiVersion: hawser.io/v1alpha1
kind: Hawser
metadata: {name: cloud}
spec:
  image: hawser:1
  config: {hawser.http.hosts: proxy.example}
  bucket: {url: 's3://records/dr?endpoint=https://s3.example', etcd: ['etcd-0:2379', 'etcd-1:2379'], credentialsSecret: s3}
`, "create", "-f", "-")
	k.until(t, "deployments.apps/cloud", "{.metadata.name}", "cloud", k.reconciler(t, "cloud"))
	got := k.kubectl(t, "", "get", "deployment", "cloud", "-o", "jsonpath={.spec.strategy.type} {.spec.template.spec.containers[0].args} {.spec.template.spec.containers[0].envFrom} {.spec.template.spec.volumes}")
	for _, want := range []string{"Recreate", "hawser.store.key.file=/etc/hawser-store-key/hawser.key",
		"hawser.store.url=s3://records/dr?endpoint=https://s3.example", "hawser.metadata.endpoints=etcd-0:2379,etcd-1:2379",
		"hawser.store.cache.bytes=8589934592", "hawser.http.hosts=proxy.example,cloud,cloud.streaming,cloud.streaming.svc", `"name":"s3"`, "emptyDir"} {
		if !strings.Contains(got, want) {
			t.Errorf("the Deployment does not have %q: %s", want, got)
		}
	}
	out, err := k.try("", "patch", "hawser", "cloud", "--type=json", "-p", `[{"op":"remove","path":"/spec/bucket"}]`)
	if err == nil || !strings.Contains(out, "bucket cannot be removed, because the data is in it. Create a new Hawser") {
		t.Errorf("the bucket could be removed: %v: %s", err, out)
	}
	k.kubectl(t, "", "delete", "hawser", "cloud")
}
