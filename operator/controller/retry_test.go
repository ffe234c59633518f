package controller_test

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/config"
	metrics "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/hawserio/hawser/operator/controller"
)

// resetting fails each request with another text, as the local port in the error of a connection does.
type resetting struct{ requests atomic.Int64 }

func (r *resetting) RoundTrip(*http.Request) (*http.Response, error) {
	return nil, fmt.Errorf("connection %d was reset", r.requests.Add(1))
}

// unreachable runs an operator in a new namespace, whose Hawser does not answer.
func unreachable(t *testing.T, name string, soon time.Duration) (*kubernetes, *resetting) {
	k, broker := *start(t), &resetting{}
	k.namespace = name
	k.kubectl(t, "", "create", "namespace", name)
	k.kubectl(t, hawserYAML("down", "hawser:1"), "apply", "-f", "-")
	mgr, err := ctrl.NewManager(k.config, ctrl.Options{Scheme: k.Scheme(), Metrics: metrics.Options{BindAddress: "0"},
		Cache: cache.Options{DefaultNamespaces: map[string]cache.Config{name: {}}}, Controller: config.Controller{SkipNameValidation: new(true)}})
	must(t, err)
	o := &controller.Operator{Client: mgr.GetClient(), Uncached: k.Client, Recorder: &events.FakeRecorder{}, Poll: time.Hour, Soon: soon,
		Transport: func(*tls.Config) http.RoundTripper { return broker }}
	must(t, o.Setup(mgr))
	ended := make(chan error)
	go func() { ended <- mgr.Start(t.Context()) }()
	t.Cleanup(func() { must(t, <-ended) })
	return &k, broker
}

// failingLink creates a link on that Hawser, and returns what its status says.
func (k *kubernetes) failingLink(t *testing.T, name string) string {
	k.kubectl(t, "apiVersion: hawser.io/v1alpha1\nkind: ClusterLink\nmetadata: {name: "+name+"}\n"+
		"spec: {hawser: down, config: {bootstrap.servers: 'source.example:9092'}}\n", "apply", "-f", "-")
	k.until(t, "clusterlink/"+name, says, "Unreachable")
	return k.get(t, "clusterlink/"+name, says)
}

func TestANewStatusStartsNoReconciliation(t *testing.T) {
	t.Parallel()
	k, _ := unreachable(t, "quiet", time.Hour)
	before := k.failingLink(t, "first")
	k.failingLink(t, "second") // its events come after those of the first
	if now := k.get(t, "clusterlink/first", says); now != before {
		t.Errorf("the status went from %q to %q", before, now)
	}
	k.kubectl(t, "", "annotate", "clusterlink/first", "example.com/retry=now")
	eventually(t, "an annotation starts one", func() bool { return k.get(t, "clusterlink/first", says) != before })
}

// A wait that doubles each time would be hours long before the last of these tries.
func TestRetriesStayFrequentInALongOutage(t *testing.T) {
	t.Parallel()
	k, broker := unreachable(t, "outage", 10*time.Millisecond)
	k.failingLink(t, "first")
	eventually(t, "the operator has tried 25 times", func() bool { return broker.requests.Load() >= 25 })
}
