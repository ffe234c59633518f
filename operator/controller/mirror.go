package controller

import (
	"context"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/hawserio/hawser/manifest"
	"github.com/hawserio/hawser/manifest/live"
	"github.com/hawserio/hawser/operator/api/v1alpha1"
	rest "github.com/hawserio/hawser/rest/client"
)

type mirrorReconciler struct{ *Operator }

func (r *mirrorReconciler) setup(mgr ctrl.Manager) error {
	return r.watch(mgr, "mirrortopic", &v1alpha1.MirrorTopic{}).Complete(r)
}

// Reconcile implements reconcile.Reconciler.
func (r *mirrorReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var m v1alpha1.MirrorTopic
	if err := r.Get(ctx, req.NamespacedName, &m); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if m.DeletionTimestamp.IsZero() && controllerutil.AddFinalizer(&m, finalizer) {
		if err := r.Update(ctx, &m); err != nil {
			return r.outcome(&m, err, "")
		}
	}
	before := m.DeepCopy()
	working, err := r.reconcile(ctx, &m)
	if !m.DeletionTimestamp.IsZero() && err == nil && working == "" {
		controllerutil.RemoveFinalizer(&m, finalizer)
		return ctrl.Result{}, client.IgnoreNotFound(r.Update(ctx, &m))
	}
	condition(&m.Status.Conditions, m.Generation, err, working)
	if changed := r.Status().Patch(ctx, &m, client.MergeFrom(before)); changed != nil {
		return ctrl.Result{}, client.IgnoreNotFound(changed)
	}
	return r.outcome(&m, err, working)
}

// wanted is the mirror topic as package manifest knows it.
func wanted(m *v1alpha1.MirrorTopic, link string) manifest.Mirror {
	topic := m.Spec.Topic
	if topic == "" {
		topic = m.Name
	}
	return manifest.Mirror{Topic: topic, Link: link, SourceTopic: m.Spec.SourceTopic, Status: manifest.Status(strings.ToLower(m.Spec.Status)),
		StopWith: manifest.Stop(strings.ToLower(m.Spec.StopWith)), StartWith: manifest.Start(strings.ToLower(m.Spec.StartWith)), Configs: m.Spec.Config}
}

func (r *mirrorReconciler) reconcile(ctx context.Context, m *v1alpha1.MirrorTopic) (working string, err error) {
	deleted := !m.DeletionTimestamp.IsZero()
	if deleted && m.Spec.DeletionPolicy == "Keep" {
		return "", nil
	}
	var l v1alpha1.ClusterLink
	err = r.Get(ctx, client.ObjectKey{Namespace: m.Namespace, Name: m.Spec.Link}, &l)
	gone := apierrors.IsNotFound(err)
	switch {
	case gone && deleted:
		return "", nil // its topic failed over with the link, and is a regular topic
	case gone:
		m.Status.Status, m.Status.Lag = "", nil
		return "", problemf("MissingLink", "ClusterLink %q does not exist in the namespace %s. Create it. If it was deleted, the topic is a regular topic now",
			m.Spec.Link, m.Namespace)
	case err != nil:
		return "", err
	case !l.DeletionTimestamp.IsZero() && !deleted:
		return "", problemf("LinkDeleted", "ClusterLink %q is being deleted, so the mirror topic fails over to a regular topic", m.Spec.Link)
	}
	h, err := r.hawser(ctx, m.Namespace, l.Spec.Hawser)
	if err != nil || h == nil && deleted {
		return "", err
	}
	if h == nil {
		return "", problemf("MissingHawser", "Hawser %q of ClusterLink %q does not exist. Create it", l.Spec.Hawser, l.Name)
	}
	c, err := r.connect(ctx, h)
	if err != nil {
		return "", err
	}
	want := wanted(m, linkName(&l))
	if deleted {
		return r.remove(ctx, c, m, want)
	}
	return r.follow(ctx, c, m, want)
}

// follow takes the next steps to the wanted status.
func (r *mirrorReconciler) follow(ctx context.Context, c *rest.Client, m *v1alpha1.MirrorTopic, want manifest.Mirror) (working string, err error) {
	steps, err := live.PlanMirror(ctx, c, want)
	if err != nil {
		return "", err
	}
	for _, step := range steps {
		if err := live.Run(ctx, c, step, rest.Do); err != nil {
			return "", fmt.Errorf("%s: %w", step, err)
		}
		working = step.Note
		if step.Action != manifest.WaitIt {
			r.say(m, reasons[step.Action], "%s", done(step))
			working = "the cluster is working on: " + step.String()
		}
	}
	err = r.see(ctx, c, m, want)
	if err == nil && len(steps) == 0 && m.Status.Status == "" && want.Status != manifest.Stopped {
		err = problemf("FailedOver", "link %q is failed over. The mirror topic is created after the failback", want.Link)
	}
	return working, err
}

// see reads the state of the mirror topic.
func (r *mirrorReconciler) see(ctx context.Context, c *rest.Client, m *v1alpha1.MirrorTopic, want manifest.Mirror) error {
	now, err := c.Mirror(ctx, want.Link, want.Topic)
	if rest.NotFound(err) {
		m.Status.Status, m.Status.Lag = "", nil
		return nil
	}
	if err != nil {
		return err
	}
	m.Status.Status, m.Status.Lag = now.MirrorStatus, new(int64)
	for _, one := range now.MirrorLags {
		if one.Lag < 0 {
			m.Status.Lag = nil
			break
		}
		*m.Status.Lag += one.Lag
	}
	switch now.MirrorStatus {
	case "SOURCE_UNAVAILABLE", "LINK_FAILED", "FAILED":
		m.Status.Lag = nil
		return problemf("NotMirroring", "the mirror topic is %s. %s", now.MirrorStatus, strings.TrimSpace(now.MirrorTopicErrorMessage+
			" The status of the ClusterLink says more"))
	}
	return nil
}

// remove does to the topic what the deletion policy says.
func (r *mirrorReconciler) remove(ctx context.Context, c *rest.Client, m *v1alpha1.MirrorTopic, want manifest.Mirror) (working string, err error) {
	have, err := live.Mirror(ctx, c, want.Link, want.Topic)
	if err != nil || have == nil {
		return "", err // a topic of this name that the link has not mirrored belongs to somebody else
	}
	if m.Spec.DeletionPolicy == "Delete" {
		if err := live.CheckTopicDeletion(ctx, c, want.Topic); err != nil {
			return "", err
		}
		if err := live.DeleteTopic(ctx, c, want.Topic); err != nil {
			return "", err
		}
		r.say(m, "Deleted", "deleted topic %q with its records", want.Topic)
		return "", nil
	}
	if have.Status == stopped {
		return "", nil
	}
	// The error about a wrong sourceTopic advises to delete the resource, so it must not block the deletion.
	want.Status, want.StopWith, want.SourceTopic = manifest.Stopped, manifest.Failover, have.SourceTopic
	return r.follow(ctx, c, m, want)
}
