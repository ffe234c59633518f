package controller

import (
	"cmp"
	"context"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	"github.com/hawserio/hawser/operator/api/v1alpha1"
)

type hawserReconciler struct{ *Operator }

func (r *hawserReconciler) setup(mgr ctrl.Manager) error {
	return r.watch(mgr, "hawser", &v1alpha1.Hawser{}).Owns(&appsv1.StatefulSet{}).Owns(&appsv1.Deployment{}).
		Watches(&v1alpha1.ClusterLink{}, handler.EnqueueRequestsFromMapFunc(hawserOfLink), builder.WithPredicates(predicate.GenerationChangedPredicate{})).
		Complete(r)
}

// hawserOfLink names the Hawser whose Services have the bootstrap address of a link.
func hawserOfLink(_ context.Context, object client.Object) []ctrl.Request {
	l, is := object.(*v1alpha1.ClusterLink)
	if !is || bootstrapPort(l) == 0 {
		return nil
	}
	return []ctrl.Request{{NamespacedName: client.ObjectKey{Namespace: l.Namespace, Name: l.Spec.Hawser}}}
}

// Reconcile implements reconcile.Reconciler.
func (r *hawserReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var h v1alpha1.Hawser
	if err := r.Get(ctx, req.NamespacedName, &h); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if !h.DeletionTimestamp.IsZero() {
		return ctrl.Result{}, nil // Kubernetes deletes what it owns; the disk stays
	}
	before := h.DeepCopy()
	working, err := r.make(ctx, &h)
	condition(&h.Status.Conditions, h.Generation, err, working)
	// The lock keeps an outdated copy from overwriting the list of leaving brokers.
	changed := r.Status().Patch(ctx, &h, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
	if apierrors.IsConflict(changed) {
		return r.outcome(&h, changed, "")
	}
	if changed != nil {
		return ctrl.Result{}, client.IgnoreNotFound(changed)
	}
	return r.outcome(&h, err, working)
}

// make takes the next steps to the cluster of the spec. working says what it waits for.
func (r *hawserReconciler) make(ctx context.Context, h *v1alpha1.Hawser) (working string, err error) {
	given, err := r.readSecrets(ctx, h)
	if err != nil {
		return "", err
	}
	if err := r.createToken(ctx, h); err != nil {
		return "", err
	}
	if given.getsStoreKey, err = r.provideStoreKey(ctx, h, given); err != nil {
		return "", err
	}
	if err := r.applyServices(ctx, h); err != nil {
		return "", err
	}
	if working, err = r.locate(ctx, h, given); err != nil || working != "" {
		return working, err
	}
	if h.Spec.Stopped {
		return r.stop(ctx, h, given)
	}
	if working, err = r.endTools(ctx, h, given); err != nil || working != "" {
		return working, err
	}
	working, err = r.run(ctx, h, podOf(h, given))
	resized := r.resize(ctx, h) // a full disk may be why the broker is not ready
	if err != nil || working != "" {
		return working, err
	}
	c, err := r.connect(ctx, h)
	if err != nil {
		return "", err
	}
	if h.Status.ClusterID, err = c.ClusterID(ctx); err != nil {
		return "", err
	}
	return "", cmp.Or(r.checkHealth(ctx, h), r.applyMonitor(ctx, h, given), resized)
}

// run applies the StatefulSet or the Deployment, and looks after its pods.
func (r *hawserReconciler) run(ctx context.Context, h *v1alpha1.Hawser, pod corev1.PodTemplateSpec) (working string, err error) {
	switch {
	case isCluster(h):
		return r.runCluster(ctx, h, pod)
	case h.Spec.Bucket == nil:
		set, err := r.applyDiskSet(ctx, h, pod, 1)
		if err != nil {
			return "", err
		}
		return r.tend(ctx, h, set)
	}
	deployment := deploymentOf(h, pod)
	if err := r.apply(ctx, h, deployment); err != nil {
		return "", err
	}
	brokers, err := r.brokers(ctx, h, "")
	if err != nil {
		return "", err
	}
	if now := deployment.Status; now.ObservedGeneration < deployment.Generation || now.UpdatedReplicas == 0 {
		return "the broker is being replaced", nil
	}
	_, working = nextRestart(brokers, 1)
	return working, nil
}
