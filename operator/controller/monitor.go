package controller

import (
	"context"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/hawserio/hawser/operator/api/v1alpha1"
)

// applyMonitor applies or deletes the ServiceMonitor.
func (r *hawserReconciler) applyMonitor(ctx context.Context, h *v1alpha1.Hawser, g given) error {
	monitor := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "monitoring.coreos.com/v1", "kind": "ServiceMonitor"}}
	monitor.SetNamespace(h.Namespace)
	monitor.SetName(h.Name)
	want := h.Spec.ServiceMonitor
	if want == nil {
		if err := r.remove(ctx, h, monitor); !meta.IsNoMatchError(err) {
			return err
		}
		return nil
	}
	endpoint := map[string]any{"port": "http", "path": "/metrics", "scheme": httpScheme(h)}
	if want.Interval != "" {
		endpoint["interval"] = want.Interval
	}
	if h.Spec.TLS != nil {
		secured := map[string]any{"serverName": serviceHost(h, h.Name)}
		if g.hasCA {
			secured["ca"] = map[string]any{"secret": map[string]any{"name": h.Spec.TLS.Secret, "key": caKey}}
		}
		endpoint["tlsConfig"] = secured
	}
	monitor.SetLabels(merged(want.Labels, labelsOf(h)))
	monitor.Object["spec"] = map[string]any{
		"jobLabel":  "app.kubernetes.io/name", // the alert rules expect job="hawser"
		"selector":  map[string]any{"matchLabels": map[string]any{"app.kubernetes.io/instance": h.Name, httpLabel: "true"}},
		"endpoints": []any{endpoint},
	}
	err := r.apply(ctx, h, monitor)
	if meta.IsNoMatchError(err) {
		return problemf("MissingPrometheus", "the brokers run, but Kubernetes does not know ServiceMonitors. Install the Prometheus Operator, or remove serviceMonitor")
	}
	return err
}
