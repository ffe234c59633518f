package controller_test

import (
	"crypto/rand"
	"fmt"
	"net"
	"strings"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/hawserio/hawser/internal/ports"
	"github.com/hawserio/hawser/manifest"
	"github.com/hawserio/hawser/manifest/live"
	"github.com/hawserio/hawser/manifest/livetest"
	"github.com/hawserio/hawser/rest/api"
)

// TestTheLiveSideAndTheBootstrapAddress moves a link with its field live. A disaster in between is no drift.
func TestTheLiveSideAndTheBootstrapAddress(t *testing.T) {
	t.Parallel()
	k := *start(t)
	k.namespace = "sides"
	k.kubectl(t, "", "create", "namespace", k.namespace)
	source := livetest.Start(t, "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "--set", "super.users=User:ANONYMOUS")
	token := rand.Text() // a pod would get it from the Secret
	k.putSecret(t, "standby-token", map[string]string{"token": token})
	here := livetest.Start(t, "--set", "hawser.http.hosts=standby.sides.svc,standby-http.sides.svc", "--set", "hawser.token="+token)
	address := ports.Address(t)
	source.Hawser("topic", "create", "orders")
	k.put("standby", here)
	k.put("standby-http", here) // its name with a node port
	k.kubectl(t, hawserYAML("standby", "hawser:1")+fmt.Sprintf(`---
apiVersion: hawser.io/v1alpha1
kind: ClusterLink
metadata: {name: prod}
spec: {hawser: standby, live: Source, config: {bootstrap.servers: '%s', client.bootstrap.listener: '%s', promote.quiet.ms: '0'}}
---
apiVersion: hawser.io/v1alpha1
kind: MirrorTopic
metadata: {name: orders}
spec: {link: prod}
`, source.Kafka, address), "apply", "-f", "-")
	o, _ := k.process(t, 1<<30)
	hawsers, links, mirrors := o.Reconcilers()
	run := func(r reconcile.Reconciler, name string) func() {
		return func() {
			if _, err := r.Reconcile(t.Context(), reconcile.Request{NamespacedName: client.ObjectKey{Namespace: k.namespace, Name: name}}); err != nil {
				t.Log(err)
			}
		}
	}
	until := func(resource, path, want string) {
		t.Helper()
		k.until(t, resource, path, want, run(links, "prod"), run(mirrors, "orders"))
	}
	const link, orders, protection = "clusterlink/prod", "mirrortopic/orders", "{.status.protection}" + isReady
	failOver := func() { k.patch(t, link, `{"live":"Here","liveFrom":"`+k.get(t, link, "{.status.liveFrom}")+`"}`) }
	until(orders, "{.status.status}"+isReady, "ACTIVETrue")

	_, port, err := net.SplitHostPort(address)
	must(t, err)
	until(link, "{.status.bootstrapServers}", "standby-clients.sides.svc:"+port)
	k.patch(t, "hawser/standby", `{"serviceType":"NodePort"}`)
	k.until(t, "services/standby-clients", "{.spec.type} {.spec.ports[*].targetPort}", "ClusterIP "+port, run(hawsers, "standby"))
	if got := k.get(t, "services/standby", "{.spec.ports[*].port}"); got != "9092" {
		t.Errorf("without exposeBootstrap, the ports %s leave Kubernetes", got)
	}
	k.patch(t, link, `{"exposeBootstrap":true}`)
	k.until(t, "services/standby", "{.spec.ports[*].port}", "9092 "+port, run(hawsers, "standby"))

	source.Kill()
	failOver()
	until(link, says, "Blocked") // it would lose records
	k.patch(t, link, `{"live":"Source"}`)
	here.Hawser("link", "failover", "prod", "--yes")
	here.Produce("orders", "during the outage")
	source.Restart()
	until(link, says, "Set live to here")
	until(orders, "{.status.status}"+isReady, "STOPPEDTrue")
	failOver()
	until(link, protection, "FAILED_OVERTrue")

	k.env = []string{"MARK=" + k.get(t, link, "{.status.liveFrom}")}
	k.documented(t, `kubectl patch -n streaming clusterlink prod --type=merge -p '{"spec":{"live":"Source"`)
	until(link, protection, "PROTECTEDTrue")
	if got := source.Hawser("consume", "orders", "--from-beginning", "--exit-at-end"); !strings.Contains(got, "during the outage") {
		t.Errorf("after the failback, the source has %q", got)
	}
	k.env = []string{"MARK=" + k.get(t, link, "{.status.liveFrom}")}
	k.documented(t, `kubectl patch -n streaming clusterlink prod --type=merge -p '{"spec":{"live":"Here"`)
	until(link, protection, "FAILED_OVERTrue")

	// An old resource moves nothing, and blocks nothing else.
	k.patch(t, link, `{"live":"Source","liveFrom":null,"config":{"promote.quiet.ms":"1"}}`)
	until(link, says, "liveFrom is missing")
	have, err := live.Link(t.Context(), here.Client(), manifest.Link{Name: "prod"})
	must(t, err)
	if have.Status.State != api.FailedOver || have.Configs["promote.quiet.ms"].Value != "1" {
		t.Errorf("the link is %s, with %+v", have.Status.State, have.Configs["promote.quiet.ms"])
	}

	k.patch(t, link, `{"config":{"client.bootstrap.listener":null}}`)
	k.until(t, "services/standby-clients", "", "gone", run(hawsers, "standby"))
}
