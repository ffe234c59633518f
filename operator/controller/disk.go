package controller

import (
	"context"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/hawserio/hawser/operator/api/v1alpha1"
)

// claimName is the name that the StatefulSet gives the disk of its pod.
func claimName(h *v1alpha1.Hawser) string { return dataVolume + "-" + h.Name + "-0" }

// withClaim gives the disk of the broker to another pod.
func withClaim(h *v1alpha1.Hawser, pod corev1.PodTemplateSpec) corev1.PodTemplateSpec {
	return withData(pod, corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claimName(h)}})
}

// statefulSet returns the stored StatefulSet of a Hawser, which is empty if there is none.
func (r *hawserReconciler) statefulSet(ctx context.Context, h *v1alpha1.Hawser) (*appsv1.StatefulSet, error) {
	var now appsv1.StatefulSet
	return &now, client.IgnoreNotFound(r.Uncached.Get(ctx, client.ObjectKeyFromObject(h), &now))
}

func hasDisk(set *appsv1.StatefulSet) bool { return len(set.Spec.VolumeClaimTemplates) > 0 }

// applyDiskSet applies the StatefulSet of a broker with a disk.
func (r *hawserReconciler) applyDiskSet(ctx context.Context, h *v1alpha1.Hawser, pod corev1.PodTemplateSpec, replicas int32) (*appsv1.StatefulSet, error) {
	now, err := r.statefulSet(ctx, h)
	if err != nil {
		return nil, err
	}
	set := diskSetOf(h, pod, replicas)
	if hasDisk(now) {
		// Kubernetes refuses another template, and with it every other change. resize changes the claim instead.
		set.Spec.VolumeClaimTemplates[0].Spec = now.Spec.VolumeClaimTemplates[0].Spec
	}
	return set, r.apply(ctx, h, set)
}

// createClaim gives a stopped Hawser an empty disk if it has none, as the destination of a restore. The claim has no owner, so it outlives
// the Hawser.
func (r *hawserReconciler) createClaim(ctx context.Context, h *v1alpha1.Hawser) error {
	claim := claimOf(h)
	claim.ObjectMeta = metaOf(h, claimName(h))
	if err := r.Uncached.Get(ctx, client.ObjectKeyFromObject(&claim), &corev1.PersistentVolumeClaim{}); !apierrors.IsNotFound(err) {
		return err
	}
	return client.IgnoreAlreadyExists(r.Create(ctx, &claim))
}

// resize enlarges the disk to the size of the spec. A claim that is larger already stays as it is. So does one that was made by hand, if the
// spec has no size.
func (r *hawserReconciler) resize(ctx context.Context, h *v1alpha1.Hawser) error {
	if h.Spec.Bucket != nil {
		return nil
	}
	var claim corev1.PersistentVolumeClaim
	if err := r.Uncached.Get(ctx, client.ObjectKey{Namespace: h.Namespace, Name: claimName(h)}, &claim); err != nil {
		return client.IgnoreNotFound(err)
	}
	if want := h.Spec.Storage.Size; claim.Spec.Resources.Requests.Storage().Cmp(want) < 0 {
		before := claim.DeepCopy()
		claim.Spec.Resources.Requests = corev1.ResourceList{corev1.ResourceStorage: want}
		err := r.Patch(ctx, &claim, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
		switch refused := apierrors.IsForbidden(err) || apierrors.IsInvalid(err); {
		case refused && before.Status.Capacity.Storage().Cmp(want) >= 0: // a volume that an administrator has provided can exceed its claim
		case refused:
			return problemf("NotResized", "Kubernetes does not enlarge the claim %s: %v. Set allowVolumeExpansion in its StorageClass, or set "+
				"storage.size back to %s", claim.Name, err, before.Spec.Resources.Requests.Storage())
		case err != nil:
			return err
		default:
			r.say(h, "Resized", "the claim %s now asks for %s", claim.Name, &want)
		}
	}
	if want, have := h.Spec.Storage.ClassName, claim.Spec.StorageClassName; want != nil && have != nil && *want != *have {
		return problemf("OtherClass", "the claim %s has the class %q, which cannot be changed. Set storage.className to that, or restore a "+
			"backup into a new Hawser", claim.Name, *have)
	}
	return nil
}
