package controller

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/hawserio/hawser/operator/api/v1alpha1"
)

// A link with a login needs a credential. The operator cannot read the token that the brokers would make, so it gives them one in a Secret.

const tokenKey = "token"

func tokenSecret(h *v1alpha1.Hawser) string { return h.Name + "-token" }

// createToken leaves an existing Secret as it is, so that users can bring their own token.
func (r *hawserReconciler) createToken(ctx context.Context, h *v1alpha1.Hawser) error {
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: h.Namespace, Name: tokenSecret(h), Labels: labelsOf(h)},
		StringData: map[string]string{tokenKey: rand.Text()}}
	if err := r.Uncached.Get(ctx, client.ObjectKeyFromObject(secret), &corev1.Secret{}); !apierrors.IsNotFound(err) {
		return err
	}
	if err := ctrl.SetControllerReference(h, secret, r.Scheme()); err != nil {
		return fmt.Errorf("own the Secret with the token: %w", err)
	}
	return client.IgnoreAlreadyExists(r.Create(ctx, secret))
}

// token returns "" until the Secret exists. Links without a login need no token, so they do not wait for it.
func (o *Operator) token(ctx context.Context, h *v1alpha1.Hawser) (string, error) {
	var secret corev1.Secret
	err := o.Uncached.Get(ctx, client.ObjectKey{Namespace: h.Namespace, Name: tokenSecret(h)}, &secret)
	if apierrors.IsNotFound(err) {
		return "", nil
	}
	token := strings.TrimSpace(string(secret.Data[tokenKey]))
	if err == nil && token == "" {
		return "", problemf("WrongSecret", "Secret %q has no key %s. Add it, or delete the Secret", tokenSecret(h), tokenKey)
	}
	return token, err
}

// tokenEnv gives the token to the broker, and to the commands in its pod. These are variables, because a broker of the previous release
// would refuse a config that it does not know.
func tokenEnv(h *v1alpha1.Hawser) []corev1.EnvVar {
	from := &corev1.EnvVarSource{SecretKeyRef: &corev1.SecretKeySelector{LocalObjectReference: corev1.LocalObjectReference{Name: tokenSecret(h)}, Key: tokenKey}}
	return []corev1.EnvVar{{Name: "HAWSER_TOKEN", ValueFrom: from}, {Name: "HAWSER_REST_TOKEN", ValueFrom: from}}
}
