package controller

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/hawserio/hawser/operator/api/v1alpha1"
)

// owner is the name under which the operator applies fields.
const owner = "hawser-operator"

// apply has the API server merge an object with what is there, as `kubectl apply --server-side` does. The object then has the result.
func (r *hawserReconciler) apply(ctx context.Context, h *v1alpha1.Hawser, object client.Object) error {
	kind := object.GetObjectKind().GroupVersionKind().Kind
	now, err := r.find(ctx, object)
	if err != nil {
		return err
	}
	// The Service of broker 1 of "dr" has the same name as that of a Hawser "dr-1".
	if now != nil && metav1.GetControllerOf(now) != nil && metav1.GetControllerOf(now).Name != h.Name {
		return problemf("NameTaken", "%s %q belongs to %q. Create the Hawser with another name", kind, now.GetName(), metav1.GetControllerOf(now).Name)
	}
	if err := ctrl.SetControllerReference(h, object, r.Scheme()); err != nil {
		return fmt.Errorf("own the %s: %w", kind, err)
	}
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(object)
	if err != nil {
		return fmt.Errorf("write the %s: %w", kind, err)
	}
	delete(fields, "status")
	u := &unstructured.Unstructured{Object: fields}
	err = r.Apply(ctx, client.ApplyConfigurationFromUnstructured(u), client.FieldOwner(owner), client.ForceOwnership)
	if apierrors.IsInvalid(err) {
		return problemf("Invalid", "Kubernetes refuses the %s of this Hawser: %v. Correct the spec", kind, err)
	}
	if _, untyped := object.(runtime.Unstructured); err != nil || untyped {
		return err
	}
	return runtime.DefaultUnstructuredConverter.FromUnstructured(u.Object, object)
}

// find returns the stored object of this kind and name, or nil.
func (r *hawserReconciler) find(ctx context.Context, like client.Object) (*unstructured.Unstructured, error) {
	now := &unstructured.Unstructured{}
	now.SetGroupVersionKind(like.GetObjectKind().GroupVersionKind())
	if err := r.Uncached.Get(ctx, client.ObjectKeyFromObject(like), now); err != nil {
		return nil, client.IgnoreNotFound(err)
	}
	return now, nil
}

// remove deletes an object if it belongs to the Hawser.
func (r *hawserReconciler) remove(ctx context.Context, h *v1alpha1.Hawser, like client.Object) error {
	now, err := r.find(ctx, like)
	if now == nil || !metav1.IsControlledBy(now, h) {
		return err
	}
	return client.IgnoreNotFound(r.Delete(ctx, now, client.PropagationPolicy(metav1.DeletePropagationBackground)))
}
