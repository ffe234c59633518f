package controller

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/hawserio/hawser/operator/api/v1alpha1"
)

// Roles of the pods that are no brokers.
const (
	toolsRole   = "tools"
	migrateRole = "migrate"
)

// sizeAnnotation has the number of brokers of a stopped StatefulSet. Without it, a start with fewer replicas would leave the others registered.
const sizeAnnotation = "hawser.io/brokers"

// sizeOf returns the number of brokers that a StatefulSet runs, or ran before it was stopped.
func sizeOf(set *appsv1.StatefulSet) int32 {
	before, _ := strconv.ParseInt(set.Annotations[sizeAnnotation], 10, 32) // 0 unless it is stopped
	return max(valueOf(set.Spec.Replicas), int32(before))
}

// roleLabels are those of a pod that is no broker. No Service selects them.
func roleLabels(h *v1alpha1.Hawser, role string) map[string]string {
	return merged(labelsOf(h), map[string]string{"app.kubernetes.io/name": "hawser-" + role})
}

func roleMeta(h *v1alpha1.Hawser, role string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Name: h.Name + "-" + role, Namespace: h.Namespace, Labels: roleLabels(h, role)}
}

// commandPodOf is a pod with the image, the identity, the files and the configs of a broker, which runs another command. It has no data volume.
func commandPodOf(h *v1alpha1.Hawser, g given, role string, args []string) corev1.PodTemplateSpec {
	pod := podOf(alone(h), g)
	pod.Labels = merged(pod.Labels, roleLabels(h, role))
	c := &pod.Spec.Containers[0]
	c.Args, c.Ports, c.StartupProbe, c.ReadinessProbe, c.LivenessProbe = args, nil, nil, nil, nil
	return pod
}

// alone returns the Hawser without the fields that only its running brokers need.
func alone(h *v1alpha1.Hawser) *v1alpha1.Hawser {
	one := h.DeepCopy()
	one.Spec.Replicas, one.Spec.External, one.Spec.RackLabel = nil, nil, ""
	return one
}

// toolsOf runs the pod in which people restore and repair a stopped Hawser.
func toolsOf(h *v1alpha1.Hawser, g given) *appsv1.Deployment {
	pod := commandPodOf(h, g, toolsRole, []string{"idle"})
	if h.Spec.Bucket == nil {
		pod = withClaim(h, pod)
	} else {
		pod = withCache(h, pod)
	}
	return &appsv1.Deployment{TypeMeta: metav1.TypeMeta{APIVersion: "apps/v1", Kind: "Deployment"}, ObjectMeta: roleMeta(h, toolsRole),
		Spec: appsv1.DeploymentSpec{Replicas: new(int32(1)), Selector: &metav1.LabelSelector{MatchLabels: roleLabels(h, toolsRole)}, Template: pod,
			Strategy: appsv1.DeploymentStrategy{Type: appsv1.RecreateDeploymentStrategyType}}}
}

// stop ends the brokers, and then starts the tools pod. Its last result is the problem Stopped, because the Hawser serves nothing.
func (r *hawserReconciler) stop(ctx context.Context, h *v1alpha1.Hawser, g given) (working string, err error) {
	if working, err = r.stopBrokers(ctx, h, g); err != nil || working != "" {
		return working, err
	}
	if h.Spec.Bucket == nil {
		if err := r.createClaim(ctx, h); err != nil {
			return "", err
		}
	}
	tools := toolsOf(h, g)
	if err := r.apply(ctx, h, tools); err != nil {
		return "", err
	}
	if now := tools.Status; now.ObservedGeneration < tools.Generation || now.UpdatedReplicas == 0 || now.ReadyReplicas == 0 {
		last, err := r.lastPod(ctx, h, toolsRole)
		return fmt.Sprintf("the brokers are stopped, and the pod of Deployment %s is not ready: %s", tools.Name, troubleOf(last, "it")), err
	}
	if err := r.resize(ctx, h); err != nil {
		return "", err
	}
	return "", problemf(stoppedReason, "the brokers are stopped. Run commands with 'kubectl exec deploy/%s -- hawser'. To start the brokers, "+
		"remove stopped", tools.Name)
}

// lastPod returns the newest pod of a role, which is empty if there is none.
func (r *hawserReconciler) lastPod(ctx context.Context, h *v1alpha1.Hawser, role string) (*corev1.Pod, error) {
	var pods corev1.PodList
	err := r.Uncached.List(ctx, &pods, client.InNamespace(h.Namespace), client.MatchingLabels(roleLabels(h, role)))
	if err != nil || len(pods.Items) == 0 {
		return &corev1.Pod{}, err
	}
	return new(slices.MaxFunc(pods.Items, func(a, b corev1.Pod) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) })), nil
}

// Reasons of states that the user has asked for.
const (
	stoppedReason  = "Stopped"
	migratedReason = "Migrated"
)

// stopBrokers scales the workload to 0. working is empty when all its pods are gone.
func (r *hawserReconciler) stopBrokers(ctx context.Context, h *v1alpha1.Hawser, g given) (working string, err error) {
	switch {
	case h.Status.Storage != v1alpha1.InBucket:
		disk := alone(h)
		disk.Spec.Bucket = nil
		_, err = r.applyDiskSet(ctx, h, podOf(disk, g), 0)
	case isCluster(h):
		err = r.stopCluster(ctx, h, podOf(h, g))
	default:
		deployment := deploymentOf(h, podOf(h, g))
		deployment.Spec.Replicas = new(int32(0))
		err = r.apply(ctx, h, deployment)
	}
	if err != nil {
		return "", err
	}
	working, err = r.awaitEnd(ctx, h, labelsOf(h))
	if err == nil && working == "" {
		h.Status.Brokers, h.Status.ReadyBrokers = new(int32(0)), new(int32(0))
	}
	return working, err
}

func (r *hawserReconciler) stopCluster(ctx context.Context, h *v1alpha1.Hawser, pod corev1.PodTemplateSpec) error {
	now, err := r.statefulSet(ctx, h)
	if err != nil {
		return err
	}
	set := clusterSetOf(h, pod, 0)
	set.Annotations = map[string]string{sizeAnnotation: strconv.Itoa(int(sizeOf(now)))}
	if err := r.remove(ctx, h, deploymentOf(h, pod)); err != nil {
		return err
	}
	return r.apply(ctx, h, set)
}

// endTools deletes the tools pod. No broker starts while a command in it can still change the data.
func (r *hawserReconciler) endTools(ctx context.Context, h *v1alpha1.Hawser, g given) (working string, err error) {
	if err := r.remove(ctx, h, toolsOf(h, g)); err != nil {
		return "", err
	}
	return r.awaitEnd(ctx, h, roleLabels(h, toolsRole))
}

// awaitEnd names a pod with these labels that has not ended, or returns "".
func (r *hawserReconciler) awaitEnd(ctx context.Context, h *v1alpha1.Hawser, labels map[string]string) (working string, err error) {
	var pods corev1.PodList
	if err := r.Uncached.List(ctx, &pods, client.InNamespace(h.Namespace), client.MatchingLabels(labels)); err != nil {
		return "", err
	}
	for i := range pods.Items {
		if pod := &pods.Items[i]; pod.Status.Phase != corev1.PodFailed && pod.Status.Phase != corev1.PodSucceeded {
			return "pod " + pod.Name + " is stopping", nil
		}
	}
	return "", nil
}
