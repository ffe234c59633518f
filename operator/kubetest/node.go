// Package kubetest plays the parts of Kubernetes that need a container runtime, for the operator's tests: scheduler, kubelet, kube-proxy,
// DNS and load balancers. A pod runs its real command in Linux namespaces, with its user, environment, volumes and probes. The package
// supports one container for each pod, and does not limit resources. It needs root.
package kubetest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Host is the address of all nodes, and of every name that ends in .example. Pods reach servers of the test there.
const Host = "10.244.0.1"

// APIPort is where the API server must listen on Host.
const APIPort = "6443"

// tick is the time between two looks at the cached resources.
const tick = 100 * time.Millisecond

var zones = []string{"a", "b", "c"}

// Nodes are three nodes in the zones a, b and c.
type Nodes struct {
	Dir    string            // for volumes and logs
	Images map[string]string // the entry point of each image that can be pulled. The image has nothing else but Roots
	Roots  []byte            // the CA certificates of the images

	api    client.Client
	cached client.Reader
	apiCA  []byte

	pods    map[types.UID]bool      // that were started
	proxies map[string]net.Listener // by address
	tasks   sync.WaitGroup
}

// Start registers the nodes, and runs their pods until stop is called.
func (n *Nodes) Start(config *rest.Config) (stop func(), err error) {
	if n.api, err = client.New(config, client.Options{}); err != nil {
		return nil, err
	}
	watched, err := cache.New(config, cache.Options{})
	if err != nil {
		return nil, err
	}
	dns, err := net.ListenPacket("udp", net.JoinHostPort(Host, "53"))
	if err != nil {
		return nil, err
	}
	n.cached, n.apiCA, n.pods, n.proxies = watched, config.CAData, map[types.UID]bool{}, map[string]net.Listener{}
	ctx, cancel := context.WithCancel(context.Background())
	for _, zone := range zones {
		labels := map[string]string{corev1.LabelTopologyZone: zone, corev1.LabelHostname: "node-" + zone}
		err = errors.Join(err, n.api.Create(ctx, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "node-" + zone, Labels: labels}}))
	}
	n.tasks.Go(func() { _ = watched.Start(ctx) }) // it fails only if it is started twice
	n.tasks.Go(func() { n.serveDNS(ctx, dns) })
	n.tasks.Go(func() {
		for pause(ctx) {
			n.startPods(ctx)
			n.openServices(ctx)
		}
	})
	return func() {
		cancel()
		_ = dns.Close()
		n.tasks.Wait()
	}, err
}

func pause(ctx context.Context) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(tick):
		return true
	}
}

// startPods puts pod N of a StatefulSet on node N. Whatever fails is tried again at the next tick.
func (n *Nodes) startPods(ctx context.Context) {
	var pods corev1.PodList
	if n.cached.List(ctx, &pods) != nil {
		return
	}
	for i := range pods.Items {
		pod := &pods.Items[i]
		if pod.Spec.NodeName == "" {
			index, _ := strconv.Atoi(pod.Labels[appsv1.PodIndexLabel])
			node := "node-" + zones[(index+len(zones)-1)%len(zones)]
			_ = n.api.SubResource("binding").Create(ctx, pod, &corev1.Binding{Target: corev1.ObjectReference{Kind: "Node", Name: node}})
		} else if !n.pods[pod.UID] {
			n.pods[pod.UID] = true
			number := len(n.pods) + 1
			p := &worker{Nodes: n, pod: pod, ip: fmt.Sprintf("10.244.%d.%d", number/256, number%256)}
			n.tasks.Go(func() { p.run(ctx) })
		}
	}
}
