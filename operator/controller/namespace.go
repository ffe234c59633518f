package controller

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/hawserio/hawser/operator/api/v1alpha1"
)

// ReleaseNamespace removes the operator's finalizers in its own namespace, if that is being deleted. The operator calls it when it has
// stopped, because no other operator will start there, and the deletion would wait forever. The clusters go with the namespace, so
// nothing is left to do on them. c must not use a cache.
func ReleaseNamespace(ctx context.Context, c client.Client, name string) error {
	var namespace corev1.Namespace
	if err := c.Get(ctx, client.ObjectKey{Name: name}, &namespace); err != nil || namespace.DeletionTimestamp.IsZero() {
		return err
	}
	for _, list := range []client.ObjectList{&v1alpha1.MirrorTopicList{}, &v1alpha1.ClusterLinkList{}} {
		if err := c.List(ctx, list, client.InNamespace(name)); err != nil {
			return err
		}
		err := meta.EachListItem(list, func(item runtime.Object) error {
			object := item.(client.Object)
			return client.IgnoreNotFound(retry.RetryOnConflict(retry.DefaultRetry, func() error {
				if err := c.Get(ctx, client.ObjectKeyFromObject(object), object); err != nil || !controllerutil.RemoveFinalizer(object, finalizer) {
					return err
				}
				return c.Update(ctx, object)
			}))
		})
		if err != nil {
			return err
		}
	}
	return nil
}
