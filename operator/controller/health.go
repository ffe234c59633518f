package controller

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/hawserio/hawser/operator/api/v1alpha1"
	rest "github.com/hawserio/hawser/rest/client"
)

// healthTime bounds the question to a broker, which answers from memory.
const healthTime = 5 * time.Second

// health is what a broker says about itself. Its pod stays ready without etcd or the bucket, so that the bootstrap addresses keep working.
type health struct {
	pod     string
	stalled string // why it serves nothing
	failing string
}

// judge returns the worst problem of the brokers, or nil.
func judge(brokers []health) error {
	var stalled int
	var first string
	var degraded error
	for _, b := range brokers {
		if b.stalled != "" {
			stalled++
			first = cmp.Or(first, b.pod+": "+b.stalled)
		} else if b.failing != "" {
			degraded = cmp.Or(degraded, problemf("Degraded", "pod %s: %.2000s", b.pod, b.failing))
		}
	}
	if stalled > 0 {
		return problemf("NotServing", "%d of %d brokers serve nothing. Pod %s", stalled, len(brokers), first)
	}
	return degraded
}

// checkHealth asks each broker, because a Service would hide the one that fails.
func (r *hawserReconciler) checkHealth(ctx context.Context, h *v1alpha1.Hawser) error {
	var pods corev1.PodList
	if err := r.Uncached.List(ctx, &pods, client.InNamespace(h.Namespace), client.MatchingLabels(labelsOf(h))); err != nil {
		return err
	}
	secured, err := r.trust(ctx, h)
	if err != nil {
		return err
	}
	var brokers []health
	var mu sync.Mutex
	var asking sync.WaitGroup
	for i := range pods.Items {
		if pod := &pods.Items[i]; isReady(pod) && metav1.GetControllerOf(pod) != nil && pod.Status.PodIP != "" {
			asking.Go(func() {
				got := askHealth(ctx, r.Transport(secured.Clone()), httpScheme(h), pod)
				mu.Lock()
				defer mu.Unlock()
				brokers = append(brokers, got)
			})
		}
	}
	asking.Wait()
	slices.SortFunc(brokers, func(a, b health) int { return cmp.Compare(a.pod, b.pod) })
	return judge(brokers)
}

func askHealth(ctx context.Context, transport http.RoundTripper, scheme string, pod *corev1.Pod) health {
	got := health{pod: pod.Name}
	c, err := rest.New(scheme+"://"+hostPort(pod.Status.PodIP, httpPort), rest.Options{UserAgent: userAgent,
		HTTP: &http.Client{Timeout: healthTime, Transport: transport}, Stalled: func(why string) { got.stalled = why }})
	if err != nil {
		got.failing = err.Error()
		return got
	}
	now, err := c.Health(ctx)
	got.failing = now.Message
	if err != nil {
		got.failing = "its health is unknown: " + err.Error()
	}
	return got
}
