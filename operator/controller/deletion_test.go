package controller_test

import (
	"strings"
	"testing"

	"github.com/hawserio/hawser/manifest/livetest"
)

// TestDeletingAMirrorTopic deletes MirrorTopic resources, also those that people delete because they have a mistake.
func TestDeletingAMirrorTopic(t *testing.T) {
	const name = "deleting"
	k := start(t)
	source, here := livetest.Start(t), livetest.Start(t, "--set", "hawser.http.hosts=deleting.streaming.svc")
	source.Hawser("topic", "create", "orders")
	source.Hawser("topic", "create", "payments")
	here.Hawser("topic", "create", "plain")
	k.put(name, here)
	apply := func(kind, spec string) {
		k.kubectl(t, "apiVersion: hawser.io/v1alpha1\nkind: "+kind+"\nmetadata: {name: "+name+"}\nspec: "+spec+"\n", "apply", "-f", "-")
	}
	operator, f := k.process(t, 1<<30)
	mirror := func(spec, reason string) {
		apply("MirrorTopic", spec)
		k.reconcile(t, operator, f, name, func() bool {
			return k.get(t, "mirrortopic/"+name, "{.status.conditions[0].reason}") == reason
		})
	}
	remove := func(kind string) {
		k.kubectl(t, "", "delete", kind, name, "--wait=false")
		k.reconcile(t, operator, f, name, func() bool {
			return k.get(t, kind+"/"+name, "") == "gone"
		})
	}
	k.kubectl(t, hawserYAML(name, "hawser:1"), "apply", "-f", "-")
	apply("ClusterLink", "{hawser: deleting, config: {bootstrap.servers: '"+source.Kafka+"'}}")

	mirror("{link: deleting, topic: orders, deletionPolicy: Delete}", "Ready")
	remove("mirrortopic")
	if got := here.Hawser("topic", "list"); strings.Contains(got, "orders") {
		t.Errorf("the mirror topic was not deleted: %s", got)
	}

	mirror("{link: deleting, topic: plain, deletionPolicy: Delete}", "Impossible")
	remove("mirrortopic")
	if got := here.Hawser("topic", "list"); !strings.Contains(got, "plain") {
		t.Errorf("a topic that never was a mirror topic was deleted: %s", got)
	}

	mirror("{link: deleting, topic: payments}", "Ready")
	mirror("{link: deleting, topic: payments, sourceTopic: other}", "Impossible")
	remove("mirrortopic")
	here.Produce("payments", "it accepts writes")
	remove("clusterlink")
}
