package controller

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/hawserio/hawser/manifest"
	"github.com/hawserio/hawser/manifest/live"
	"github.com/hawserio/hawser/operator/api/v1alpha1"
	"github.com/hawserio/hawser/rest/api"
	rest "github.com/hawserio/hawser/rest/client"
)

type linkReconciler struct{ *Operator }

func (r *linkReconciler) setup(mgr ctrl.Manager) error {
	return r.watch(mgr, "clusterlink", &v1alpha1.ClusterLink{}).Complete(r)
}

func linkName(l *v1alpha1.ClusterLink) string {
	if l.Spec.Name != "" {
		return l.Spec.Name
	}
	return l.Name
}

// Reconcile implements reconcile.Reconciler.
func (r *linkReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var l v1alpha1.ClusterLink
	if err := r.Get(ctx, req.NamespacedName, &l); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if l.DeletionTimestamp.IsZero() && controllerutil.AddFinalizer(&l, finalizer) {
		if err := r.Update(ctx, &l); err != nil {
			return r.outcome(&l, err, "")
		}
	}
	before := l.DeepCopy()
	var working string
	var err error
	if l.DeletionTimestamp.IsZero() {
		working, err = r.follow(ctx, &l)
	} else if working, err = r.remove(ctx, &l); err == nil && working == "" {
		controllerutil.RemoveFinalizer(&l, finalizer)
		return ctrl.Result{}, client.IgnoreNotFound(r.Update(ctx, &l))
	}
	condition(&l.Status.Conditions, l.Generation, err, working)
	if changed := r.Status().Patch(ctx, &l, client.MergeFrom(before)); changed != nil {
		return ctrl.Result{}, client.IgnoreNotFound(changed)
	}
	return r.outcome(&l, err, working)
}

// cluster connects to the Hawser of a link.
func (r *linkReconciler) cluster(ctx context.Context, l *v1alpha1.ClusterLink) (*rest.Client, error) {
	h, err := r.hawser(ctx, l.Namespace, l.Spec.Hawser)
	if err != nil {
		return nil, err
	}
	if h == nil {
		return nil, problemf("MissingHawser", "Hawser %q does not exist in the namespace %s. Create it, or create a ClusterLink with another one",
			l.Spec.Hawser, l.Namespace)
	}
	return r.connect(ctx, h)
}

// wanted is the link as package manifest knows it, with its secrets.
func (r *linkReconciler) wanted(ctx context.Context, l *v1alpha1.ClusterLink) (manifest.Link, error) {
	want := manifest.Link{Name: linkName(l), ClusterID: l.Spec.ClusterID, Live: manifest.Side(strings.ToLower(l.Spec.Live)),
		LiveFrom: l.Spec.LiveFrom, AllowUnfenced: l.Spec.AllowUnfenced, Configs: manifest.Configs{}}
	if l.Spec.ConfigSecret != "" {
		secret, err := r.secret(ctx, l.Namespace, l.Spec.ConfigSecret)
		if err != nil {
			return want, err
		}
		for name, value := range secret {
			want.Configs[name] = string(value)
		}
	}
	for name, value := range l.Spec.Config {
		if manifest.SecretLinkConfig(name) {
			return want, problemf("SecretInSpec", "%s is a secret. Move it from config to a Secret, and name that in configSecret", name)
		}
		want.Configs[name] = value
	}
	want.Purpose = strings.ToLower(l.Spec.Purpose)
	if l.Spec.Protect && want.Target() != "" && want.Configs[manifest.PurposeConfig] == "" {
		want.Purpose = cmp.Or(want.Purpose, api.PurposeStandby) // a link with a target needs its purpose from the first moment
	}
	want.Configs = want.AllConfigs()
	return want, nil
}

// follow makes the link as the resource wants it. working says what it waits for.
func (r *linkReconciler) follow(ctx context.Context, l *v1alpha1.ClusterLink) (working string, err error) {
	want, err := r.wanted(ctx, l)
	if err != nil {
		return "", err
	}
	c, err := r.cluster(ctx, l)
	if err != nil {
		return "", err
	}
	have, err := live.Link(ctx, c, want)
	if err != nil {
		return "", err
	}
	if have != nil && have.Status != nil {
		l.Status.Protection = have.Status.State
		l.Status.LiveFrom = have.Status.LiveFrom
	}
	steps, held := manifest.PlanLink(want, have)
	if held != nil && !errors.As(held, new(manifest.Held)) {
		return "", held
	}
	var removed []manifest.Change
	for _, name := range l.Status.Configs {
		if _, kept := want.Configs[name]; !kept && have != nil && have.Configs[name].Set {
			removed = append(removed, manifest.Change{Name: name, Reset: true})
		}
	}
	if len(removed) > 0 {
		steps = append(steps, manifest.Step{Action: manifest.ChangeIt, Kind: manifest.KindLink, Name: want.Name, Changes: removed})
	}
	for _, step := range steps {
		if step.Switches() {
			continue // it comes last, so that it blocks nothing else
		}
		if err := live.Run(ctx, c, step, rest.Do); err != nil {
			return "", fmt.Errorf("%s: %w", step, err)
		}
		r.say(l, reasons[step.Action], "%s", done(step))
		if step.Action == manifest.RecordIt {
			working = "the cluster is working on: " + step.String()
		}
	}
	l.Status.Configs, l.Status.BootstrapServers = slices.Sorted(maps.Keys(want.Configs)), ""
	if port := bootstrapPort(l); port != 0 {
		l.Status.BootstrapServers = hostPort(clientsService(l.Spec.Hawser)+"."+l.Namespace+".svc", port)
	}
	unprotected := r.protect(ctx, c, l, want, have) // it must not keep the link from moving
	if i := slices.IndexFunc(steps, manifest.Step.Switches); i >= 0 {
		working = "the cluster is working on: " + steps[i].String()
		held = r.move(ctx, c, l, steps[i])
	}
	// After a failover, the link is as the resource wants it although the old live cluster is down.
	mayBeDown := want.Live == manifest.Here || want.Live != "" && have != nil && have.IsPair() && have.FailedOver()
	err = r.see(ctx, c, l, mayBeDown)
	switch {
	case errors.As(held, new(manifest.Switching)):
		return held.Error(), nil
	case errors.As(held, new(manifest.Impossible)):
		return "", manifest.Impossible(fieldNames.Replace(held.Error()))
	}
	return working, cmp.Or(held, unprotected, err)
}

// fieldNames gives the fields of a manifest their names in a ClusterLink.
var fieldNames = strings.NewReplacer("live_from", "liveFrom", "allow_unfenced", "allowUnfenced")

// move begins a failover or failback, and records the warnings of its plan as events.
func (r *linkReconciler) move(ctx context.Context, c *rest.Client, l *v1alpha1.ClusterLink, step manifest.Step) error {
	step, err := live.Preview(ctx, c, step)
	if err == nil {
		err = live.Run(ctx, c, step, rest.Do)
	}
	if errors.As(err, new(*live.Blocked)) {
		text := fieldNames.Replace(err.Error())
		if strings.Contains(text, "--admin-config") {
			text += "\nIn a ClusterLink, adminSecret replaces --admin-config."
		}
		return problemf("Blocked", "%s: %s", step, text)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", step, err)
	}
	r.say(l, reasons[step.Action], "%s", done(step))
	for i, text := range step.Shown.Warnings {
		r.warn(l, fmt.Sprint("PlanWarning", i+1), text) // Kubernetes joins events with the same reason
	}
	return nil
}

// see reads the state of the link. A link that does not work is an error, unless it mayBeDown.
func (r *linkReconciler) see(ctx context.Context, c *rest.Client, l *v1alpha1.ClusterLink, mayBeDown bool) error {
	now, err := c.Link(ctx, linkName(l))
	if err != nil {
		return err
	}
	l.Status.State, l.Status.ClusterID, l.Status.MirrorTopics = now.LinkState, "", 0
	if now.RemoteClusterID != nil {
		l.Status.ClusterID = *now.RemoteClusterID
	}
	mirrors, err := c.Mirrors(ctx, now.LinkName, "")
	for _, m := range mirrors {
		if m.MirrorStatus != stopped {
			l.Status.MirrorTopics++
		}
	}
	if err == nil && now.LinkState != "ACTIVE" && now.LinkState != "PAUSED" && !mayBeDown {
		text := "the link is " + now.LinkState
		if now.LinkErrorMessage != nil && *now.LinkErrorMessage != "" {
			text += ": " + *now.LinkErrorMessage
		}
		return problemf("LinkNotActive", "%s", text)
	}
	return err
}

const stopped = "STOPPED"

// remove fails over the mirror topics of the link that are still active, then deletes it.
func (r *linkReconciler) remove(ctx context.Context, l *v1alpha1.ClusterLink) (working string, err error) {
	h, err := r.hawser(ctx, l.Namespace, l.Spec.Hawser)
	if err != nil || h == nil {
		return "", err // the link went with its cluster
	}
	c, err := r.connect(ctx, h)
	if err != nil {
		return "", err
	}
	name := linkName(l)
	states, err := live.MirrorsOf(ctx, c, name)
	if rest.NotFound(err) {
		return "", nil // the operator asks for no cluster id, so this is about the link
	}
	if err != nil {
		return "", err
	}
	have, err := live.Link(ctx, c, manifest.Link{Name: name})
	if err == nil && have != nil {
		err = manifest.CheckLinkDeletion(name, *have)
	}
	if err != nil {
		return "", err
	}
	for _, step := range manifest.PlanLinkDeletion(name, states) {
		if step.Kind == manifest.KindLink && l.Status.MirrorTopics > 0 {
			working = stillStopping(ctx, c, name)
			if working != "" {
				return working, nil
			}
		}
		if err := live.Run(ctx, c, step, rest.Do); err != nil {
			return "", fmt.Errorf("%s: %w", step, err)
		}
		r.say(l, reasons[step.Action], "%s", done(step))
	}
	return "", nil
}

// stillStopping names the mirror topics that the link has to wait for.
func stillStopping(ctx context.Context, c *rest.Client, link string) string {
	states, err := live.MirrorsOf(ctx, c, link)
	if err != nil {
		return "the mirror topics are failing over"
	}
	for _, topic := range slices.Sorted(maps.Keys(states)) {
		if states[topic].Status != stopped {
			return fmt.Sprintf("mirror topic %q is failing over (%s)", topic, states[topic].Status)
		}
	}
	return ""
}
