package controller

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/hawserio/hawser/operator/api/v1alpha1"
)

// placementAnnotation has the configs that depend on where a pod runs. The pod sees it as a file, and its broker waits for it.
const placementAnnotation = "hawser.io/placement"

func needsPlacement(h *v1alpha1.Hawser) bool { return h.Spec.RackLabel != "" || h.Spec.External != nil }

// place tells each new pod its rack and its external address. A pod whose rack or address has changed becomes outdated.
func (r *hawserReconciler) place(ctx context.Context, h *v1alpha1.Hawser, brokers []broker) error {
	h.Status.ExternalBootstrapServers = ""
	if !needsPlacement(h) {
		return nil
	}
	for i := range brokers {
		b := &brokers[i]
		configs, missing, err := r.placementOf(ctx, h, b)
		if err != nil {
			return err
		}
		switch has := b.pod.Annotations[placementAnnotation]; {
		case missing != "":
			if has == "" && b.pod.Spec.NodeName != "" {
				b.trouble = missing
			}
		case has == "":
			before := b.pod.DeepCopy()
			metav1.SetMetaDataAnnotation(&b.pod.ObjectMeta, placementAnnotation, configs)
			// The lock keeps a successor with the same name from getting the rack of this pod.
			if err := r.Patch(ctx, b.pod, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})); client.IgnoreNotFound(err) != nil {
				return err
			}
		case has != configs:
			b.outdated = true
		}
	}
	if h.Spec.External == nil || len(brokers) == 0 {
		return nil
	}
	var err error
	h.Status.ExternalBootstrapServers, err = r.externalAddress(ctx, h, bootstrap, brokers[0].pod)
	return err
}

// placementOf returns the configs of a pod as a properties file, or what is still missing for them.
func (r *hawserReconciler) placementOf(ctx context.Context, h *v1alpha1.Hawser, b *broker) (configs, missing string, err error) {
	if b.pod.Spec.NodeName == "" {
		return "", "it has no node yet", nil
	}
	if label := h.Spec.RackLabel; label != "" {
		var node corev1.Node
		err := r.Uncached.Get(ctx, client.ObjectKey{Name: b.pod.Spec.NodeName}, &node)
		if apierrors.IsForbidden(err) {
			return "", "", problemf("Forbidden", "rackLabel needs permission to read nodes. Install the operator with --set readNodes=true, or remove rackLabel")
		}
		if client.IgnoreNotFound(err) != nil {
			return "", "", err
		}
		if node.Labels[label] == "" {
			return "", fmt.Sprintf("its node %s has no label %s. Add the label, or correct rackLabel", b.pod.Spec.NodeName, label), nil
		}
		configs = "broker.rack=" + node.Labels[label] + "\n"
	}
	if h.Spec.External != nil {
		id := strconv.Itoa(int(b.id))
		address, err := r.externalAddress(ctx, h, id, b.pod)
		if err != nil || address == "" {
			return "", fmt.Sprintf("Service %s has no external address yet", externalService(h, id)), err
		}
		configs += "advertised.listeners=" + internalListener(h, b.pod.Name) + ",EXTERNAL://" + address + "\n"
	}
	return configs, "", nil
}

// externalAddress returns the HOST:PORT of an external Service, or "" while it has none. A node port is that on the node of the pod.
func (r *hawserReconciler) externalAddress(ctx context.Context, h *v1alpha1.Hawser, id string, pod *corev1.Pod) (string, error) {
	var s corev1.Service
	if err := r.Uncached.Get(ctx, client.ObjectKey{Namespace: h.Namespace, Name: externalService(h, id)}, &s); err != nil || len(s.Spec.Ports) == 0 {
		return "", client.IgnoreNotFound(err)
	}
	host, port := strings.ReplaceAll(h.Spec.External.Host, "{id}", id), s.Spec.Ports[0].Port
	if s.Spec.Type == corev1.ServiceTypeNodePort {
		host, port = cmp.Or(host, pod.Status.HostIP), s.Spec.Ports[0].NodePort
	} else if ingress := s.Status.LoadBalancer.Ingress; len(ingress) > 0 {
		host = cmp.Or(host, ingress[0].Hostname, ingress[0].IP)
	}
	if host == "" {
		return "", nil
	}
	return hostPort(host, port), nil
}
