package controller

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/hawserio/hawser/operator/api/v1alpha1"
)

// isCluster reports whether the brokers have an ID and an address each, so that there can be several.
func isCluster(h *v1alpha1.Hawser) bool { return h.Spec.Bucket != nil && h.Spec.Replicas != nil }

// defaultSize is that of a disk or a cache.
const defaultSize = "10Gi"

func sizeOr(size resource.Quantity, otherwise string) resource.Quantity {
	if size.IsZero() {
		return resource.MustParse(otherwise)
	}
	return size
}

func statefulSetOf(h *v1alpha1.Hawser, spec appsv1.StatefulSetSpec) *appsv1.StatefulSet {
	spec.Selector = &metav1.LabelSelector{MatchLabels: labelsOf(h)}
	return &appsv1.StatefulSet{TypeMeta: metav1.TypeMeta{APIVersion: "apps/v1", Kind: "StatefulSet"}, ObjectMeta: metaOf(h, h.Name), Spec: spec}
}

// diskSetOf runs the one broker that has a disk.
func diskSetOf(h *v1alpha1.Hawser, pod corev1.PodTemplateSpec, replicas int32) *appsv1.StatefulSet {
	return statefulSetOf(h, appsv1.StatefulSetSpec{Replicas: &replicas, ServiceName: h.Name, Template: pod,
		VolumeClaimTemplates: []corev1.PersistentVolumeClaim{claimOf(h)}})
}

func claimOf(h *v1alpha1.Hawser) corev1.PersistentVolumeClaim {
	return corev1.PersistentVolumeClaim{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "PersistentVolumeClaim"}, ObjectMeta: metav1.ObjectMeta{Name: dataVolume},
		Spec: corev1.PersistentVolumeClaimSpec{AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}, StorageClassName: h.Spec.Storage.ClassName,
			Resources: corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: sizeOr(h.Spec.Storage.Size, defaultSize)}}},
	}
}

// clusterSetOf runs brokers that share a bucket. The number of a pod is the ID of its broker. The operator replaces the pods, because
// Kubernetes would stop a broker while another one is down.
func clusterSetOf(h *v1alpha1.Hawser, pod corev1.PodTemplateSpec, replicas int32) *appsv1.StatefulSet {
	return statefulSetOf(h, appsv1.StatefulSetSpec{
		Replicas: &replicas, ServiceName: brokersService(h), Template: withCache(h, pod), Ordinals: &appsv1.StatefulSetOrdinals{Start: 1},
		PodManagementPolicy: appsv1.ParallelPodManagement, UpdateStrategy: appsv1.StatefulSetUpdateStrategy{Type: appsv1.OnDeleteStatefulSetStrategyType},
	})
}

// deploymentOf runs a single broker with a bucket. Unlike a StatefulSet, a Deployment replaces a pod whose node does not answer. The
// old pod ends before the new one starts, because both have the same broker ID.
func deploymentOf(h *v1alpha1.Hawser, pod corev1.PodTemplateSpec) *appsv1.Deployment {
	return &appsv1.Deployment{
		TypeMeta: metav1.TypeMeta{APIVersion: "apps/v1", Kind: "Deployment"}, ObjectMeta: metaOf(h, h.Name),
		Spec: appsv1.DeploymentSpec{Replicas: new(int32(1)), Selector: &metav1.LabelSelector{MatchLabels: labelsOf(h)}, Template: withCache(h, pod),
			Strategy: appsv1.DeploymentStrategy{Type: appsv1.RecreateDeploymentStrategyType}},
	}
}

// withCache adds the data volume of a broker with a bucket.
func withCache(h *v1alpha1.Hawser, pod corev1.PodTemplateSpec) corev1.PodTemplateSpec {
	cache := &corev1.EmptyDirVolumeSource{SizeLimit: new(sizeOr(h.Spec.Bucket.CacheSize, defaultSize))}
	return withData(pod, corev1.VolumeSource{EmptyDir: cache})
}

func withData(pod corev1.PodTemplateSpec, source corev1.VolumeSource) corev1.PodTemplateSpec {
	pod.Spec.Volumes = append(slices.Clip(pod.Spec.Volumes), corev1.Volume{Name: dataVolume, VolumeSource: source})
	return pod
}

// budgetOf lets Kubernetes evict one broker at a time. A broken pod does not block the drain of its node.
func budgetOf(h *v1alpha1.Hawser) *policyv1.PodDisruptionBudget {
	return &policyv1.PodDisruptionBudget{
		TypeMeta: metav1.TypeMeta{APIVersion: "policy/v1", Kind: "PodDisruptionBudget"}, ObjectMeta: metaOf(h, h.Name),
		Spec: policyv1.PodDisruptionBudgetSpec{MaxUnavailable: new(intstr.FromInt32(1)), Selector: &metav1.LabelSelector{MatchLabels: labelsOf(h)},
			UnhealthyPodEvictionPolicy: new(policyv1.AlwaysAllow)},
	}
}
