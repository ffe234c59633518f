package controller_test

import (
	"fmt"
	"strings"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/hawserio/hawser/manifest/livetest"
)

// inNamespace gives a test a namespace without an operator.
func inNamespace(t *testing.T, name string) *kubernetes {
	t.Helper()
	k := *start(t)
	k.namespace = name
	k.kubectl(t, "", "create", "namespace", name)
	return &k
}

func TestALargerDiskStopsNoChange(t *testing.T) {
	t.Parallel()
	k := inNamespace(t, "larger")
	k.kubectl(t, `apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: growing}
provisioner: example.com/none
allowVolumeExpansion: true
---
apiVersion: hawser.io/v1alpha1
kind: Hawser
metadata: {name: dr}
spec: {image: 'hawser:1', storage: {size: 10Gi, className: growing}}
`, "create", "-f", "-")
	step := k.reconciler(t, "dr")
	const claim, size = "persistentvolumeclaims/data-dr-0", "{.spec.resources.requests.storage}"
	k.until(t, claim, size, "10Gi", step)

	// Kubernetes resizes only a claim that is bound.
	k.patch(t, "hawser/dr", `{"storage":{"size":"20Gi"},"image":"hawser:2"}`)
	k.until(t, "statefulsets.apps/dr", "{..image}", "hawser:2", step)
	k.kubectl(t, "", "patch", claim, "--subresource=status", "--type=merge", "-p", `{"status":{"phase":"Bound"}}`)
	k.until(t, claim, size, "20Gi", step)
	k.patch(t, "hawser/dr", `{"storage":{"size":"5Gi"},"image":"hawser:3"}`)
	k.until(t, "statefulsets.apps/dr", "{..image}", "hawser:3", step)
	k.until(t, claim, size, "20Gi")
	k.kubectl(t, "", "delete", "hawser", "dr")
}

// TestAClaimMadeByHandStays has a Hawser without a size, which is no wish for the default size.
func TestAClaimMadeByHandStays(t *testing.T) {
	t.Parallel()
	k := inNamespace(t, "by-hand")
	k.kubectl(t, `apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: by-hand}
provisioner: example.com/none
allowVolumeExpansion: true
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data-dr-0}
spec: {accessModes: [ReadWriteOnce], storageClassName: by-hand, resources: {requests: {storage: 1Gi}}}
---
`+hawserYAML("dr", "hawser:1"), "create", "-f", "-")
	const claim, size = "persistentvolumeclaims/data-dr-0", "{.spec.resources.requests.storage}."
	k.kubectl(t, "", "patch", claim, "--subresource=status", "--type=merge", "-p", `{"status":{"phase":"Bound"}}`)
	k.until(t, "hawser/dr", says, "Progressing", k.reconciler(t, "dr"))
	if got := k.get(t, claim, size); got != "1Gi." {
		t.Errorf("the claim asks for %s", got)
	}
	k.kubectl(t, "", "delete", "hawser", "dr")
}

// TestNoBrokerStartsOnAnIncompleteCopy plays the controller of Jobs. The suite in test/kubelet runs the real copy.
func TestNoBrokerStartsOnAnIncompleteCopy(t *testing.T) {
	t.Parallel()
	k := inNamespace(t, "moving")
	k.kubectl(t, hawserYAML("dr", "hawser:1"), "create", "-f", "-")
	k.patch(t, "hawser/dr", `{"serviceType":"NodePort","advertise":"dr.example:9092"}`)
	step := k.reconciler(t, "dr")
	const job, set, shape = "jobs.batch/dr-migrate", "statefulsets.apps/dr", "{.spec.replicas} {.spec.serviceName}."
	until := func(resource, path, want string) {
		t.Helper()
		k.until(t, resource, path, want, step)
	}
	refused := func(spec, why string) {
		t.Helper()
		if out, err := k.try("", "patch", "hawser/dr", "--type=merge", "-p", `{"spec":`+spec+`}`); err == nil || !strings.Contains(out, why) {
			t.Fatalf("%s: %v: %s", spec, err, out)
		}
	}
	end := func(first, last, more string) {
		k.kubectl(t, "", "patch", job, "--subresource=status", "--type=merge", "-p", fmt.Sprintf(
			`{"status":{"startTime":"2026-01-01T00:00:00Z",%s"conditions":[{"type":%q,"status":"True"},{"type":%q,"status":"True"}]}}`, more, first, last))
	}
	complete := func() { end("SuccessCriteriaMet", "Complete", `"completionTime":"2026-01-01T00:00:01Z",`) }
	const add = `"replicas":3,"external":{"type":"NodePort"},"bucket":{"url":"s3://b/first","etcd":["e:2379"]}}`
	const back = `{"stopped":false,"replicas":null,"external":null,"bucket":null}`
	until(set, shape, "1 dr.")
	port := k.get(t, "services/dr", "{.spec.ports[0].nodePort}")

	refused("{"+add, "Set stopped: true")
	k.patch(t, "hawser/dr", `{"stopped":true,`+add)
	until("hawser/dr", says, "is copying the disk")
	k.until(t, "pods/dr-0", "", "gone")
	complete()
	until("hawser/dr", says, "Migrated")
	k.patch(t, "hawser/dr", back)
	until(set, shape, "1 dr.")

	// The broker has run since, so the first copy does not count.
	k.patch(t, "hawser/dr", `{"stopped":true,`+add)
	k.patch(t, "hawser/dr", `{"stopped":false}`)
	until("hawser/dr", says, "is copying the disk")
	end("FailureTarget", "Failed", "")
	until("hawser/dr", says, "MigrationFailed")
	k.patch(t, "hawser/dr", `{"stopped":true,"bucket":{"url":"s3://b/second"}}`)
	until(job, "{..args}", "s3://b/second")
	complete()

	// Nor does a copy in another bucket.
	k.patch(t, "hawser/dr", `{"stopped":false,"bucket":{"url":"s3://b/third"}}`)
	until(job, "{..args}", "s3://b/third")
	until(set, shape, "0 dr.")
	complete()
	until(set, shape, "3 dr-brokers.")
	refused(back, "bucket cannot be removed")
	until("services/dr", "{.spec.ports[0].nodePort} {.spec.ports[0].targetPort}", port+" external")
	until("persistentvolumeclaims/data-dr-0", "{.metadata.name}{.metadata.deletionTimestamp}.", "data-dr-0.")

	// Brokers that leave while all are stopped are still removed from the cluster.
	k.patch(t, "hawser/dr", `{"stopped":true,"replicas":2}`)
	until("deployments.apps/dr-tools", "{..args}", "idle")
	k.patch(t, "hawser/dr", `{"stopped":false}`)
	until("hawser/dr", "{.status.leaving}", "[3]")
	k.kubectl(t, "", "delete", "hawser", "dr")
}

func TestAClusterLinkProtects(t *testing.T) {
	t.Parallel()
	k := inNamespace(t, "protecting")
	source := livetest.Start(t, "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "--set", "super.users=User:ANONYMOUS")
	here := livetest.Start(t)
	source.Hawser("topic", "create", "orders")
	k.put("protector", here)
	k.kubectl(t, hawserYAML("protector", "hawser:1")+fmt.Sprintf(`---
apiVersion: hawser.io/v1alpha1
kind: ClusterLink
metadata: {name: prod}
spec: {hawser: protector, protect: true, adminSecret: admin, config: {bootstrap.servers: '%s', consumer.offset.sync.ms: '20000'}}
`, source.Kafka), "apply", "-f", "-")
	o, _ := k.process(t, 1<<30)
	_, links, _ := o.Reconcilers()
	step := func() {
		_, _ = links.Reconcile(t.Context(), reconcile.Request{NamespacedName: client.ObjectKey{Namespace: k.namespace, Name: "prod"}}) // the condition has it
	}
	has := func(admin bool) {
		t.Helper()
		eventually(t, fmt.Sprint("the link protects, and has admin credentials: ", admin), func() bool {
			step()
			now, err := here.Client().LinkStatus(t.Context(), "prod", false)
			return err == nil && now.Protects && now.HasAdmin == admin
		})
	}
	k.until(t, "clusterlink/prod", says, `Secret "admin" does not exist`, step)
	k.putSecret(t, "admin", map[string]string{"security.protocol": "PLAINTEXT"})
	has(true)
	if got := here.Hawser("link", "configuration", "list", "prod"); !strings.Contains(got, "20000") {
		t.Errorf("the config of the resource was replaced:\n%s", got)
	}
	here.Hawser("link", "update", "prod", "--config", "auto.create.mirror.topics.enable=false", "--remove-admin-config")
	has(true)
	k.patch(t, "clusterlink/prod", `{"adminSecret":null}`)
	has(false)

	// The purpose of the resource wins over that of protect, and ends no protection.
	for _, c := range [][2]string{{`"Migration"`, "migration"}, {"null", "standby"}} {
		k.patch(t, "clusterlink/prod", `{"purpose":`+c[0]+`}`)
		step()
		k.until(t, "clusterlink/prod", isReady, "True", step)
		if now, err := here.Client().LinkStatus(t.Context(), "prod", false); err != nil || now.Purpose != c[1] || !now.Protects {
			t.Errorf("with the purpose %s, the link has %q, and protects: %v (%v)", c[0], now.Purpose, now.Protects, err)
		}
	}

	// In a disaster, the resource does not need the source.
	k.until(t, "clusterlink/prod", "{.status.mirrorTopics}", "1", step)
	source.Kill()
	here.Hawser("link", "failover", "prod", "--yes")
	k.patch(t, "clusterlink/prod", `{"live":"Here"}`)
	k.until(t, "clusterlink/prod", "{.status.protection}"+isReady, "FAILED_OVERTrue", step)
}
