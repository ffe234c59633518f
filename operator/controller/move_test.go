package controller_test

import (
	"strings"
	"testing"

	"github.com/hawserio/hawser/manifest/livetest"
)

// TestMoveToAnotherCluster declares a move before its target, and deletes it before its topic has moved.
func TestMoveToAnotherCluster(t *testing.T) {
	const name = "moving"
	k := start(t)
	source, target := livetest.Start(t), livetest.Start(t)
	here := livetest.Start(t, "--set", "hawser.http.hosts=moving.streaming.svc")
	source.Hawser("topic", "create", "orders", "--partitions", "1")
	source.Produce("orders", "one")
	k.put(name, here)
	operator, f := k.process(t, 1<<30)
	until := func(link, want string) {
		k.reconcile(t, operator, f, link, func() bool { return strings.Contains(k.get(t, "clusterlink/"+link, says), want) })
	}
	apply := func(link, config string) {
		k.kubectl(t, "apiVersion: hawser.io/v1alpha1\nkind: ClusterLink\nmetadata: {name: "+link+"}\nspec: {hawser: moving, config: {"+config+"}}\n", "apply", "-f", "-")
	}
	k.kubectl(t, hawserYAML(name, "hawser:1"), "apply", "-f", "-")
	apply(name, "link.purpose: migration, target.link: onward, promote.quiet.ms: '0', bootstrap.servers: '"+source.Kafka+"'")
	until(name, "names the link 'onward', which does not exist")
	apply("onward", "link.mode: PUSH, bootstrap.servers: '"+target.Kafka+"'")
	until("onward", "Ready")
	until(name, "Ready")
	here.Hawser("mirror", "create", "orders", "--link", name, "--wait")

	k.kubectl(t, "", "delete", "clusterlink", name, "--wait=false")
	until(name, "have not moved")
	here.Hawser("mirror", "promote", "orders", "--link", name, "--wait")
	until(name, "gone")
	k.kubectl(t, "", "delete", "clusterlink", "onward", "--wait=false")
	until("onward", "gone")
	if got := target.Hawser("consume", "orders", "--from-beginning", "--exit-at-end"); !strings.Contains(got, "one") {
		t.Errorf("the target has %q", got)
	}
}
