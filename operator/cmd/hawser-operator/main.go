// Command hawser-operator manages hawser clusters, links and mirror topics as Kubernetes resources.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/hawserio/hawser/operator/api/v1alpha1"
	"github.com/hawserio/hawser/operator/controller"
)

type options struct {
	namespace, metrics, probes string
	leader                     bool
	poll                       time.Duration
}

func main() {
	var o options
	flag.StringVar(&o.namespace, "namespace", "", "manage only the resources of this namespace; empty for all namespaces")
	flag.StringVar(&o.metrics, "metrics-address", "0", "HOST:PORT for /metrics; 0 for none")
	flag.StringVar(&o.probes, "health-address", ":8081", "HOST:PORT for /healthz and /readyz")
	flag.BoolVar(&o.leader, "leader-elect", true, "let only one of several operators work")
	flag.DurationVar(&o.poll, "poll", 30*time.Second, "time between two looks at a cluster")
	flag.Parse()
	if err := run(o); err != nil {
		fmt.Fprintln(os.Stderr, "Error:", err)
		os.Exit(1)
	}
}

func run(o options) error {
	if o.poll < time.Second {
		return fmt.Errorf("--poll is %v. Use at least 1s", o.poll)
	}
	ctrl.SetLogger(logr.FromSlogHandler(slog.NewTextHandler(os.Stderr, nil)))
	config, err := ctrl.GetConfig()
	if err != nil {
		return fmt.Errorf("find the Kubernetes API: %w. Run the operator in a pod, or set KUBECONFIG", err)
	}
	scheme := runtime.NewScheme()
	if err := errors.Join(clientgoscheme.AddToScheme(scheme), v1alpha1.AddToScheme(scheme)); err != nil {
		return err
	}
	only := map[string]cache.Config{}
	if o.namespace != "" {
		only[o.namespace] = cache.Config{}
	}
	mgr, err := ctrl.NewManager(config, ctrl.Options{
		Scheme: scheme, Cache: cache.Options{DefaultNamespaces: only}, Metrics: server.Options{BindAddress: o.metrics}, HealthProbeBindAddress: o.probes,
		LeaderElection: o.leader, LeaderElectionID: "hawser-operator", LeaderElectionReleaseOnCancel: true, GracefulShutdownTimeout: new(stopTime),
	})
	if err != nil {
		return fmt.Errorf("connect to Kubernetes: %w", err)
	}
	operator := &controller.Operator{Client: mgr.GetClient(), Uncached: mgr.GetAPIReader(), Recorder: mgr.GetEventRecorder("hawser-operator"),
		Transport: controller.Direct, Poll: o.poll, Soon: time.Second}
	if err := errors.Join(operator.Setup(mgr), mgr.AddHealthzCheck("ping", healthz.Ping), mgr.AddReadyzCheck("ping", healthz.Ping)); err != nil {
		return err
	}
	return errors.Join(mgr.Start(ctrl.SetupSignalHandler()), release(mgr))
}

// stopTime is the time for each of the two steps of a shutdown. Kubernetes waits 30 s for both.
const stopTime = 10 * time.Second

// release lets Kubernetes finish the deletion of the operator's own namespace.
func release(mgr ctrl.Manager) error {
	own := os.Getenv("POD_NAMESPACE")
	if own == "" {
		return nil
	}
	uncached, err := client.New(mgr.GetConfig(), client.Options{Scheme: mgr.GetScheme(), Mapper: mgr.GetRESTMapper()})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), stopTime)
	defer cancel()
	if err := controller.ReleaseNamespace(ctx, uncached, own); err != nil {
		return fmt.Errorf("release the resources of namespace %s: %w", own, err)
	}
	return nil
}
