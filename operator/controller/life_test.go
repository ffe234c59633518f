package controller_test

import (
	"bytes"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/manifest/livetest"
	"github.com/hawserio/hawser/operator/kubetest"
)

// TestFromYAMLToAMirror follows the docs through the life of a broker with a disk: install, mirror, change, upgrade, and delete the link.
func TestFromYAMLToAMirror(t *testing.T) {
	t.Parallel()
	k := withPods(t, "disk")
	cert, key := k.public.files(t)
	source := livetest.Start(t, "--set", "listeners=PLAINTEXT://127.0.0.1:0,SASL_SSL://"+kubetest.Host+":9094",
		"--set", "advertised.listeners=SASL_SSL://broker-1.example:9094", "--set", "hawser.http.authentication=none",
		"--set", "ssl.keystore.location="+cert, "--set", "hawser.ssl.key.location="+key,
		"--set", `sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_link="change-me";`)
	source.Hawser("topic", "create", "orders", "--partitions", "2")
	source.Produce("orders", "one")
	k.install(t)
	k.documented(t, "kubectl apply -n streaming -f operator/examples/mirror.yaml")
	k.settled(t, "dr")
	k.until(t, "mirrortopic/orders", "{.status.status}"+isReady, "ACTIVETrue")
	got := strings.Join(strings.Fields(k.documented(t, "kubectl get -n streaming hawsers,")), " ")
	for _, columns := range []string{"READY BROKERS BOOTSTRAP IMAGE", "HAWSER STATE MIRRORS READY", "LINK WANTED STATUS LAG READY"} {
		if !strings.Contains(got, columns) {
			t.Errorf("kubectl get shows %s", got)
		}
	}

	// A change of the resource, and drift.
	dr := k.outside(t, "dr", "http://dr.disk.svc:8090")
	k.documented(t, `kubectl patch -n streaming mirrortopic orders --type=merge -p '{"spec":{"status":"Paused"`)
	k.until(t, "mirrortopic/orders", "{.status.status}", "PAUSED")
	k.patch(t, "mirrortopic/orders", `{"status":"Active"}`)
	k.until(t, "mirrortopic/orders", "{.status.status}", "ACTIVE")
	dr.hawser("", "mirror", "pause", "orders")
	dr.until("ACTIVE", "mirror", "list")

	// A corrected image replaces the broken pod. Without a policy, kubelet opens the key file to the group for the next pod.
	k.patch(t, "hawser/dr", `{"image":"registry.example/hawser:typo"}`)
	k.until(t, "hawser/dr", says, "pod dr-0 is not ready: ErrImagePull")
	k.patch(t, "hawser/dr", `{"image":"registry.example/hawser:0.1.0","config":{"log.retention.hours":"soon"}}`)
	k.until(t, "hawser/dr", says, "log.retention.hours")
	k.patch(t, "hawser/dr", `{"config":{"log.retention.hours":"24","broker.rack":"$(KUBERNETES_SERVICE_PORT)$$"},"serviceType":"LoadBalancer",
		"serviceMonitor":{"interval":"10s"},"pod":{"securityContext":{"runAsNonRoot":true,"runAsUser":65532,"fsGroup":65532,"seccompProfile":{"type":"RuntimeDefault"}}}}`)
	k.settled(t, "dr")
	dr.url = "http://dr-http.disk.svc:8090"
	dr.until("$(KUBERNETES_SERVICE_PORT)$$", "broker", "list")
	k.until(t, "servicemonitors.monitoring.coreos.com/dr", "{.spec.selector.matchLabels}", "hawser.io/http")

	reaches := func(port string) bool {
		conn, err := net.Dial("tcp", "dr.disk.lb.example:"+port)
		return err == nil && conn.Close() == nil
	}
	if !reaches("9092") || reaches("8090") {
		t.Errorf("the load balancer has the ports %s", k.get(t, "services/dr", "{.spec.ports[*].port}"))
	}

	// The tools pod has the disk while the broker is stopped.
	k.patch(t, "hawser/dr", `{"stopped":true}`)
	k.until(t, "hawser/dr", says, "Stopped: the brokers are stopped")
	k.until(t, "clusterlink/prod", says, `Hawser "dr" is stopped`)
	k.patch(t, "hawser/dr", `{"stopped":false}`)
	k.settled(t, "dr")
	k.until(t, "deployments.apps/dr-tools", "", "gone")

	// The source is gone, and the link is deleted: the mirror topic fails over first.
	dr.until("one", "consume", "orders", "--from-beginning", "--exit-at-end")
	source.Kill()
	k.kubectl(t, "", "delete", "clusterlink", "prod", "--timeout=180s")
	if got := dr.hawser("", "link", "list"); strings.Contains(got, "prod") {
		t.Errorf("the link is still there: %s", got)
	}
	dr.hawser("two\n", "produce", "orders")
	dr.until("two", "consume", "orders", "--from-beginning", "--exit-at-end")
	for _, want := range []string{"Created create link", "Created create mirror topic", `FailedOver failover mirror topic "orders"`, "Deleted delete link"} {
		if events := k.eventsWith(t, want); strings.Contains(events, "change-me") {
			t.Errorf("an event has a secret:\n%s", events)
		}
	}

	k.patch(t, "hawser/dr", `{"exposeHTTP":true,"serviceMonitor":null}`)
	k.until(t, "services/dr", "{.spec.ports[*].port}", "9092 8090")
	k.until(t, "services/dr-http", "", "gone")
	k.until(t, "servicemonitors.monitoring.coreos.com/dr", "", "gone")

	// Without an operator, only the command of the docs releases a resource.
	k.documented(t, "kubectl apply --server-side --force-conflicts -f operator/chart")
	k.documented(t, "helm upgrade")
	k.documented(t, "helm uninstall")
	k.documented(t, "kubectl patch -n streaming mirrortopic orders --type=json")
	k.kubectl(t, "", "delete", "mirrortopic/orders", "hawser/dr", "--timeout=180s")
}

// TestManifests compares the plain manifests with the chart that they are rendered from.
func TestManifests(t *testing.T) {
	helm := os.Getenv("HAWSER_KUBERNETES")
	if helm == "" {
		tier.CannotRun(t, "HAWSER_KUBERNETES does not name a directory with helm; scripts/tools installs one")
	}
	want, err := exec.Command(helm+"/helm", "template", "hawser-operator", "../chart/hawser-operator", "--include-crds", "--namespace", namespace).Output()
	if err != nil {
		t.Fatal(err)
	}
	const file = "../manifests/install.yaml"
	if os.Getenv("HAWSER_UPDATE") != "" {
		if err := os.WriteFile(file, want, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(file); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%s is outdated (%v). Run: HAWSER_UPDATE=1 go test ./controller -run Manifests", file, err)
	}
}
