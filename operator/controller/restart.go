package controller

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/hawserio/hawser/operator/api/v1alpha1"
)

// broker is the pod of a broker.
type broker struct {
	pod             *corev1.Pod
	id              int32 // the number of a pod of a StatefulSet
	ready, stopping bool
	running         bool   // its process runs, ready or not
	outdated        bool   // it does not match the spec
	trouble         string // why it is not ready
}

// nextRestart decides which pods to delete now, and says what the cluster waits for. brokers are sorted by ID.
func nextRestart(brokers []broker, want int) (restart []broker, working string) {
	restart = brokenToReplace(brokers, want)
	for _, b := range brokers {
		switch {
		case b.stopping:
			return restart, "pod " + b.pod.Name + " is stopping"
		case !b.ready:
			return restart, "pod " + b.pod.Name + " is not ready: " + b.trouble
		}
	}
	if len(brokers) != want {
		return nil, fmt.Sprintf("%d of %d pods exist. If that takes long, 'kubectl get events' shows why", len(brokers), want)
	}
	for _, b := range slices.Backward(brokers) {
		if b.outdated {
			return []broker{b}, "pod " + b.pod.Name + " is being replaced"
		}
	}
	return nil, ""
}

// brokenToReplace returns the outdated pods to delete although they are not ready: they may never be ready with their old spec.
// A broker that runs may only wait for etcd at its start, and the new spec may be wrong. So those go one at a time, each once the one before is ready.
func brokenToReplace(brokers []broker, want int) (restart []broker) {
	var waiting []broker
	replacing := len(brokers) < want
	for _, b := range brokers {
		switch {
		case b.ready:
		case b.stopping || !b.outdated:
			replacing = true
		case b.running:
			waiting = append(waiting, b)
		default:
			restart = append(restart, b)
		}
	}
	if replacing || len(restart) > 0 || len(waiting) == 0 {
		return restart
	}
	return waiting[len(waiting)-1:]
}

// tend places the pods of a StatefulSet, and replaces those that are outdated.
func (r *hawserReconciler) tend(ctx context.Context, h *v1alpha1.Hawser, set *appsv1.StatefulSet) (working string, err error) {
	if set.Status.ObservedGeneration < set.Generation {
		return "Kubernetes has not seen the change yet", nil
	}
	brokers, err := r.brokers(ctx, h, set.Status.UpdateRevision)
	if err != nil {
		return "", err
	}
	if err := r.place(ctx, h, brokers); err != nil {
		return "", err
	}
	restart, working := nextRestart(brokers, int(*set.Spec.Replicas))
	for _, b := range restart {
		if err := r.Delete(ctx, b.pod, client.Preconditions{UID: &b.pod.UID}); client.IgnoreNotFound(err) != nil {
			return "", err
		}
		r.say(h, "Restarted", "deleted pod %s, because it does not match the spec", b.pod.Name)
	}
	return working, nil
}

// brokers lists the pods of a Hawser, and counts them in its status. revision is the current one of its StatefulSet, or "" for the
// pods of its Deployment.
func (r *hawserReconciler) brokers(ctx context.Context, h *v1alpha1.Hawser, revision string) ([]broker, error) {
	var pods corev1.PodList
	if err := r.Uncached.List(ctx, &pods, client.InNamespace(h.Namespace), client.MatchingLabels(labelsOf(h))); err != nil {
		return nil, err
	}
	var brokers []broker
	var ready int32
	for i := range pods.Items {
		pod := &pods.Items[i]
		made := pod.Labels[appsv1.StatefulSetRevisionLabel]
		// A Deployment leaves its evicted pods behind. Users can start other pods with the same labels, such as a migration.
		if (made == "") != (revision == "") || metav1.GetControllerOf(pod) == nil || revision == "" && pod.Status.Phase == corev1.PodFailed {
			continue
		}
		id, _ := strconv.ParseInt(pod.Labels[appsv1.PodIndexLabel], 10, 32) // only pods of a cluster need it
		b := broker{pod: pod, id: int32(id), stopping: !pod.DeletionTimestamp.IsZero(), outdated: made != revision, trouble: troubleOf(pod, "the broker")}
		b.ready = isReady(pod)
		b.running = slices.ContainsFunc(pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool { return c.Name == brokerContainer && c.State.Running != nil })
		brokers = append(brokers, b)
		if b.ready {
			ready++
		}
	}
	slices.SortFunc(brokers, func(a, b broker) int { return cmp.Compare(a.id, b.id) })
	h.Status.Brokers, h.Status.ReadyBrokers = new(int32(len(brokers))), &ready
	return brokers, nil
}

func isReady(pod *corev1.Pod) bool {
	return pod.DeletionTimestamp.IsZero() && slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

// troubleOf says why a pod is not ready. program is what it runs.
func troubleOf(pod *corev1.Pod, program string) string {
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			return "it has no node. " + c.Message
		}
	}
	for _, c := range pod.Status.ContainerStatuses {
		if ended := cmp.Or(c.State.Terminated, c.LastTerminationState.Terminated); ended != nil && c.State.Running == nil {
			log := strings.TrimSpace(ended.Message)
			return fmt.Sprintf("%s ended with code %d (%s). %s", program, ended.ExitCode, ended.Reason, log[strings.LastIndexByte(log, '\n')+1:])
		}
		if waiting := c.State.Waiting; waiting != nil {
			return strings.TrimSuffix(waiting.Reason+": "+waiting.Message, ": ")
		}
	}
	return program + " is starting"
}
