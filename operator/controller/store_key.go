package controller

import (
	"context"
	"crypto/rand"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/hawserio/hawser/operator/api/v1alpha1"
)

// A new cluster in a bucket needs a store key. If its owner sets none, the operator creates one in a Secret. The Hawser does not own that Secret,
// because the data in the bucket outlives the Hawser, and cannot be opened without the key.

const (
	storeKeyDir  = "/etc/hawser-store-key"
	storeKeyFile = "hawser.key"
)

func storeKeySecret(h *v1alpha1.Hawser) string { return h.Name + "-store-key" }

// provideStoreKey reports whether the brokers get the key of that Secret. A cluster that already runs in a bucket without one gets none, because
// its owner would not know that it must be kept.
func (r *hawserReconciler) provideStoreKey(ctx context.Context, h *v1alpha1.Hawser, g given) (bool, error) {
	hasOwnKey := g.configs["hawser.store.key.file"] != "" || g.configs["hawser.store.passphrase"] != ""
	if h.Spec.Bucket == nil || hasOwnKey {
		return false, nil
	}
	secret := &corev1.Secret{ObjectMeta: metaOf(h, storeKeySecret(h)), StringData: map[string]string{storeKeyFile: rand.Text() + rand.Text()}}
	if err := r.Uncached.Get(ctx, client.ObjectKeyFromObject(secret), &corev1.Secret{}); !apierrors.IsNotFound(err) {
		return err == nil, err
	}
	if h.Status.Storage == v1alpha1.InBucket {
		return false, nil
	}
	return true, client.IgnoreAlreadyExists(r.Create(ctx, secret))
}
