package controller_test

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/hawserio/hawser/manifest/livetest"
	"github.com/hawserio/hawser/rest/api"
)

// TestAStandbyOnAnotherCluster has a drill by command, which the operator leaves alone, and then one with the field live.
func TestAStandbyOnAnotherCluster(t *testing.T) {
	t.Parallel()
	k := *start(t)
	k.namespace = "pair"
	k.kubectl(t, "", "create", "namespace", k.namespace)
	pair := livetest.StartPair(t, "--set", "hawser.http.hosts=between.pair.svc")
	k.put("between", pair.Here)
	k.kubectl(t, hawserYAML("between", "hawser:1")+fmt.Sprintf(`---
apiVersion: hawser.io/v1alpha1
kind: ClusterLink
metadata: {name: second}
spec: {hawser: between, config: {link.mode: PUSH, bootstrap.servers: '%s'}}
---
apiVersion: hawser.io/v1alpha1
kind: ClusterLink
metadata: {name: prod}
spec: {hawser: between, protect: true, config: {bootstrap.servers: '%s', target.link: second}}
`, pair.Target.Kafka, pair.Source.Kafka), "apply", "-f", "-")
	o, _ := k.process(t, 1<<30)
	recorder := events.NewFakeRecorder(100_000)
	o.Recorder = recorder
	_, links, _ := o.Reconcilers()
	reconcileBoth := func() {
		for _, name := range []string{"second", "prod"} {
			if _, err := links.Reconcile(t.Context(), reconcile.Request{NamespacedName: client.ObjectKey{Namespace: k.namespace, Name: name}}); err != nil {
				t.Log(err)
			}
		}
	}
	const link = "clusterlink/prod"
	settles := func(side string) (mark string) {
		t.Helper()
		k.until(t, link, "{.status.protection}"+isReady+" {.status.liveFrom}", "PROTECTEDTrue "+strings.ToLower(side), reconcileBoth)
		mark = pair.AwaitLive(side)
		k.until(t, link, "{.status.liveFrom}", mark, reconcileBoth)
		k.until(t, "clusterlink/second", isReady, "True", reconcileBoth)
		return mark
	}
	// The operator records each change that it makes as a normal event.
	changes := func() (list []string) {
		for len(recorder.Events) > 0 {
			if event := <-recorder.Events; strings.HasPrefix(event, "Normal") {
				list = append(list, event)
			}
		}
		return list
	}
	settles(api.LiveSource)
	before := changes()
	pair.Here.Hawser("link", "failover", "prod", "--yes", "--no-wait")
	settles(api.LiveTarget)
	pair.Here.Hawser("link", "failback", "prod", "--yes", "--no-wait")
	first := settles(api.LiveSource)
	if after := changes(); len(before) == 0 || len(after) > 0 {
		t.Errorf("before the drill, the operator has made the changes %q, and during it %q", before, after)
	}

	order := func(live, mark string) { k.patch(t, link, fmt.Sprintf(`{"live":%q,"liveFrom":%q}`, live, mark)) }
	order("Target", first)
	second := settles(api.LiveTarget)
	pair.Target.Produce("orders", "during the drill")
	order("Source", first)
	k.until(t, link, says, "is not moved to source", reconcileBoth)
	order("Source", second)
	last := settles(api.LiveSource)
	order("Target", first)
	k.until(t, link, says, "is not moved to target", reconcileBoth)
	k.kubectl(t, "", "delete", link, "--wait=false")
	k.until(t, link, says, "hawser link delete prod", reconcileBoth)
	if now := pair.AwaitLive(api.LiveSource); now != last {
		t.Errorf("an outdated resource has moved the link from %s to %s", last, now)
	}
	if got := pair.Source.Hawser("consume", "orders", "--from-beginning", "--exit-at-end"); !strings.Contains(got, "during the drill") {
		t.Errorf("after the failback, the source has %q", got)
	}
}
