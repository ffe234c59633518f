package controller

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/manifest"
	"github.com/hawserio/hawser/operator/api/v1alpha1"
	"github.com/hawserio/hawser/rest/api"
	rest "github.com/hawserio/hawser/rest/client"
)

// protect does what --protect and --admin-config do. Both need the source, so it repeats them only after a change of the resource, of its
// Secrets or of the link. Otherwise, the ClusterLink would fail throughout a disaster. have is the link before this reconciliation.
func (r *linkReconciler) protect(ctx context.Context, c *rest.Client, l *v1alpha1.ClusterLink, want manifest.Link, have *manifest.LinkState) error {
	rq := api.ProtectRequest{OnlyAdmin: !l.Spec.Protect, Keep: slices.Sorted(maps.Keys(want.Configs)),
		RemoveAdmin: l.Spec.AdminSecret == "" && l.Status.AdminSecret != ""}
	if rq.OnlyAdmin && !rq.RemoveAdmin && l.Spec.AdminSecret == "" {
		l.Status.ProtectVersion = ""
		return nil
	}
	// A digest of the passwords in the status would let its readers guess them.
	version := fmt.Sprint(l.Spec.Protect, l.Spec.Config, rq.Keep)
	if l.Spec.AdminSecret != "" {
		secret, err := r.wholeSecret(ctx, l.Namespace, l.Spec.AdminSecret)
		if err != nil {
			return err
		}
		admin := manifest.Configs{}
		for name, value := range secret.Data {
			admin[name] = string(value)
		}
		if len(admin) == 0 {
			return problemf("WrongSecret", "Secret %q has no keys. Add credentials, such as sasl.jaas.config", secret.Name)
		}
		rq.AdminConfigs, version = admin.Data(), version+string(secret.UID)+secret.ResourceVersion
	}
	version = digest([]byte(version))
	if version == l.Status.ProtectVersion {
		if lost, err := hasLost(ctx, c, want.Name, rq, have); err != nil || !lost {
			return err
		}
	}
	done, err := c.Protect(ctx, want.Name, rq, rest.Do)
	if err != nil {
		return problemf("NotProtected", "protect link %q: %s", want.Name, flagNames.Replace(err.Error()))
	}
	l.Status.ProtectVersion, l.Status.AdminSecret = version, l.Spec.AdminSecret
	if len(done.Set) > 0 {
		r.say(l, "Protected", "%.1000s", strings.Join(done.Set, " "))
	}
	for i, text := range slices.Concat(done.NotSet, done.Warnings) {
		r.warn(l, fmt.Sprint("ProtectWarning", i+1), flagNames.Replace(text)) // Kubernetes joins events with the same reason
	}
	return nil
}

// hasLost reports whether a link lacks what a request gave it earlier.
func hasLost(ctx context.Context, c *rest.Client, link string, rq api.ProtectRequest, have *manifest.LinkState) (bool, error) {
	switch {
	case have == nil:
		return true, nil
	case have.Status == nil:
		return false, nil
	case len(rq.AdminConfigs) > 0 && !have.Status.HasAdmin:
		return true, nil
	case rq.OnlyAdmin || have.Status.Protects:
		return false, nil
	}
	// The configs of the resource itself may be the reason. Then a request would change nothing.
	would, err := c.Protect(ctx, link, api.ProtectRequest{Keep: rq.Keep}, rest.ValidateOnly)
	return len(would.Configs) > 0, err
}

// flagNames gives the flags of the command line their names in a ClusterLink.
var flagNames = strings.NewReplacer("--admin-config", "adminSecret")
