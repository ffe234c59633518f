// Package controller keeps Hawser, ClusterLink and MirrorTopic resources and their clusters alike. It compares and plans with package
// manifest, as `hawser apply` does. Every reconciliation begins with what is there, so it may end between any two steps.
package controller

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/events"
	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/hawserio/hawser/manifest"
	"github.com/hawserio/hawser/operator/api/v1alpha1"
	rest "github.com/hawserio/hawser/rest/client"
)

const (
	// finalizer keeps a resource until its part on the cluster is dealt with.
	finalizer = "hawser.io/cluster"
	// ready is the condition that all resources have.
	ready     = "Ready"
	userAgent = "hawser-operator"
	// requestTime bounds one request to a cluster. To create a link, the cluster reaches the other cluster first.
	requestTime = time.Minute
)

// Operator is what the three reconcilers share.
type Operator struct {
	client.Client
	// Uncached reads what the operator must not watch, such as Secrets, and what must not be outdated, such as pods.
	Uncached client.Reader
	Recorder events.EventRecorder
	// Transport reaches the REST API of a Hawser. Its argument is nil for plain HTTP.
	Transport func(*tls.Config) http.RoundTripper
	// Poll is the time between two looks at a cluster, which does not say when something changes. Soon is the same while a change is on its way.
	Poll, Soon time.Duration
}

// Direct is the Transport of an operator that runs in Kubernetes.
func Direct(secured *tls.Config) http.RoundTripper {
	if secured == nil {
		return http.DefaultTransport
	}
	return &http.Transport{TLSClientConfig: secured, DisableKeepAlives: true} // it is used for one reconciliation
}

// Setup starts the reconcilers with a manager.
func (o *Operator) Setup(mgr ctrl.Manager) error {
	return errors.Join((&hawserReconciler{o}).setup(mgr), (&linkReconciler{o}).setup(mgr), (&mirrorReconciler{o}).setup(mgr))
}

// watch begins the controller of a kind of resource. It ignores changes of the status: a lag or an error text that differs each time would
// make it reconcile without a pause.
func (o *Operator) watch(mgr ctrl.Manager, name string, kind client.Object) *builder.Builder {
	edited := predicate.Or[client.Object](predicate.GenerationChangedPredicate{}, predicate.AnnotationChangedPredicate{},
		predicate.LabelChangedPredicate{})
	retries := workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](o.Soon, o.retryMax())
	return ctrl.NewControllerManagedBy(mgr).Named(name).For(kind, builder.WithPredicates(edited)).
		WithOptions(controller.Options{RateLimiter: retries})
}

// retryMax is the longest wait after an error. With the library's default, a failover could begin 16 minutes after the end of an outage.
func (o *Operator) retryMax() time.Duration { return min(o.Poll, 10*o.Soon) }

// Reconcilers are the three reconcilers, for a caller that has no manager.
func (o *Operator) Reconcilers() (hawsers, links, mirrors reconcile.Reconciler) {
	return &hawserReconciler{o}, &linkReconciler{o}, &mirrorReconciler{o}
}

// problem is a state that people have to know of. The reconciler tries again later.
type problem struct {
	reason string // in CamelCase, for the condition
	text   string
}

// Error implements error.
func (p *problem) Error() string { return p.text }

func problemf(reason, format string, args ...any) error {
	return &problem{reason, fmt.Sprintf(format, args...)}
}

// hawser finds a Hawser of a namespace; nil where there is none, or it is being deleted.
func (o *Operator) hawser(ctx context.Context, namespace, name string) (*v1alpha1.Hawser, error) {
	var h v1alpha1.Hawser
	err := o.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, &h)
	if apierrors.IsNotFound(err) || err == nil && !h.DeletionTimestamp.IsZero() {
		return nil, nil
	}
	return &h, err
}

// connect makes a client of the REST API of a Hawser.
func (o *Operator) connect(ctx context.Context, h *v1alpha1.Hawser) (*rest.Client, error) {
	if h.Spec.Stopped {
		return nil, problemf(stoppedReason, "Hawser %q is stopped. To start it, remove its field stopped", h.Name)
	}
	secured, err := o.trust(ctx, h)
	if err != nil {
		return nil, err
	}
	opts := rest.Options{UserAgent: userAgent, HTTP: &http.Client{Timeout: requestTime, Transport: o.Transport(secured)}}
	if h.Spec.CredentialsSecret != "" {
		secret, err := o.secret(ctx, h.Namespace, h.Spec.CredentialsSecret)
		if err != nil {
			return nil, err
		}
		opts.User, opts.Password = string(secret["username"]), string(secret["password"])
		if opts.User == "" {
			return nil, problemf("WrongSecret", "Secret %q has no key username. Add username and password", h.Spec.CredentialsSecret)
		}
	} else if opts.Token, err = o.token(ctx, h); err != nil {
		return nil, err
	}
	return rest.New(httpURL(h), opts)
}

// trust returns how to check the certificate of a Hawser, or nil if it has none.
func (o *Operator) trust(ctx context.Context, h *v1alpha1.Hawser) (*tls.Config, error) {
	if h.Spec.TLS == nil {
		return nil, nil
	}
	secret, err := o.secret(ctx, h.Namespace, h.Spec.TLS.Secret)
	if err != nil {
		return nil, err
	}
	secured := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: serviceHost(h, h.Name)}
	if authority := secret[caKey]; len(authority) > 0 {
		secured.RootCAs = x509.NewCertPool()
		if !secured.RootCAs.AppendCertsFromPEM(authority) {
			return nil, problemf("WrongSecret", "%s of Secret %q has no PEM certificate. Correct or remove it", caKey, h.Spec.TLS.Secret)
		}
	}
	return secured, nil
}

func (o *Operator) secret(ctx context.Context, namespace, name string) (map[string][]byte, error) {
	secret, err := o.wholeSecret(ctx, namespace, name)
	return secret.Data, err
}

func (o *Operator) wholeSecret(ctx context.Context, namespace, name string) (corev1.Secret, error) {
	var secret corev1.Secret
	err := o.Uncached.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, &secret)
	if apierrors.IsNotFound(err) {
		return secret, problemf("MissingSecret", "Secret %q does not exist in the namespace %s. Create it", name, namespace)
	}
	return secret, err
}

// condition says how a resource is.
func condition(conditions *[]metav1.Condition, generation int64, err error, working string) {
	now := metav1.Condition{Type: ready, Status: metav1.ConditionTrue, Reason: "Ready", ObservedGeneration: generation}
	var known *problem
	var gone *rest.Unreachable
	var refused *rest.Error
	var impossible manifest.Impossible
	switch {
	case err == nil && working != "":
		now.Status, now.Reason, now.Message = metav1.ConditionFalse, "Progressing", working
	case err == nil:
	case errors.As(err, &known):
		now.Status, now.Reason, now.Message = metav1.ConditionFalse, known.reason, known.text
	case errors.As(err, &impossible):
		now.Status, now.Reason, now.Message = metav1.ConditionFalse, "Impossible", err.Error()
	case errors.As(err, &gone):
		now.Status, now.Reason, now.Message = metav1.ConditionFalse, "Unreachable", err.Error()
	case errors.As(err, &refused):
		now.Status, now.Reason, now.Message = metav1.ConditionFalse, "Refused", err.Error()
	default:
		now.Status, now.Reason, now.Message = metav1.ConditionFalse, "Error", err.Error()
	}
	meta.SetStatusCondition(conditions, now)
}

// say records an event: Normal for what was done, Warning for what failed.
func (o *Operator) say(about runtime.Object, reason, format string, args ...any) {
	o.Recorder.Eventf(about, nil, corev1.EventTypeNormal, reason, reason, "%s", fmt.Sprintf(format, args...))
}

// warn records a warning. Kubernetes rejects events with long texts.
func (o *Operator) warn(about runtime.Object, reason, text string) {
	o.Recorder.Eventf(about, nil, corev1.EventTypeWarning, reason, reason, "%.1000s", text)
}

// outcome ends a reconciliation. What people have to correct is in the condition and in an event, and is looked at again after a while;
// other errors are tried again sooner, with waits that grow to the same time.
func (o *Operator) outcome(about runtime.Object, err error, working string) (ctrl.Result, error) {
	var known *problem
	var refused *rest.Error
	var impossible manifest.Impossible
	switch {
	case err == nil && working != "":
		return ctrl.Result{RequeueAfter: o.Soon}, nil
	case err == nil:
		return ctrl.Result{RequeueAfter: o.Poll}, nil
	case apierrors.IsConflict(err):
		return ctrl.Result{RequeueAfter: o.Soon}, nil
	case errors.As(err, &known) && (known.reason == stoppedReason || known.reason == migratedReason):
		return ctrl.Result{RequeueAfter: o.retryMax()}, nil // nothing has failed
	}
	o.Recorder.Eventf(about, nil, corev1.EventTypeWarning, "Failed", "Reconcile", "%s", err.Error())
	if errors.As(err, &known) || errors.As(err, &refused) || errors.As(err, &impossible) {
		return ctrl.Result{RequeueAfter: o.retryMax()}, nil
	}
	return ctrl.Result{}, err
}
