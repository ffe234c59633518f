package controller_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/jsonpath"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/manifest/livetest"
	"github.com/hawserio/hawser/operator/api/v1alpha1"
	"github.com/hawserio/hawser/operator/kubetest"
)

// namespace is that of the docs. No operator runs there: its tests call the reconcilers.
const namespace = "streaming"

// kubernetes is a namespace of a real API server with a controller manager.
type kubernetes struct {
	env []string // for the commands of the docs
	client.Client
	namespace  string
	config     *rest.Config
	kubeconfig string
	bin        string
	nodes      *kubetest.Nodes // nil if this machine cannot run pods
	public     certificate     // of servers under .example. Pods trust it
	brokers    *sync.Map       // *livetest.Broker by Hawser, for those without a pod
}

var (
	shared     *kubernetes
	sharedOnce sync.Once
	stops      []func()
	isolated   bool
)

func TestMain(m *testing.M) {
	ctrl.SetLogger(logr.Discard()) // events and conditions say what matters
	isolated = os.Getenv("HAWSER_KUBERNETES") != "" && kubetest.Isolate(buildImages)
	code := m.Run()
	for i := len(stops) - 1; i >= 0; i-- {
		stops[i]()
	}
	os.Exit(code)
}

// buildImages builds the programs of both images, while Go can still download modules.
func buildImages() error {
	if err := os.Setenv("CGO_ENABLED", "0"); err != nil { // the images have no C library
		return err
	}
	broker, err := livetest.Build()
	if err != nil {
		return err
	}
	operator, err := filepath.Abs("../../bin/hawser-operator")
	if err != nil {
		return err
	}
	if out, err := exec.Command("go", "build", "-ldflags=-s -w", "-o", operator, "../cmd/hawser-operator").CombinedOutput(); err != nil {
		return fmt.Errorf("build the operator: %w: %s", err, out)
	}
	return errors.Join(os.Setenv("HAWSER_BINARY", broker), os.Setenv("HAWSER_OPERATOR", operator))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// start gives all tests the same API server.
func start(t *testing.T) *kubernetes {
	t.Helper()
	bin := os.Getenv("HAWSER_KUBERNETES")
	if bin == "" {
		tier.CannotRun(t, "HAWSER_KUBERNETES does not name a directory with kube-apiserver; scripts/tools installs one")
	}
	sharedOnce.Do(func() { shared = boot(t, bin) })
	if shared == nil {
		t.Fatal("the API server did not start; see the first test")
	}
	return shared
}

func boot(t *testing.T, bin string) *kubernetes {
	t.Helper()
	environment := &envtest.Environment{BinaryAssetsDirectory: bin, ControlPlaneStopTimeout: 20 * time.Second, ControlPlaneStartTimeout: 3 * time.Minute,
		UseExistingCluster: new(false), CRDDirectoryPaths: []string{"testdata"}, CRDInstallOptions: envtest.CRDInstallOptions{MaxTime: time.Minute}}
	if server := environment.ControlPlane.GetAPIServer(); isolated {
		server.Address, server.Port = kubetest.Host, kubetest.APIPort
	}
	config, err := environment.Start()
	must(t, err)
	dir, err := os.MkdirTemp("", "hawser-operator")
	stops = append(stops, func() { _, _ = environment.Stop(), os.RemoveAll(dir) })
	must(t, err)
	scheme := runtime.NewScheme()
	must(t, errors.Join(clientgoscheme.AddToScheme(scheme), v1alpha1.AddToScheme(scheme)))
	c, err := client.New(config, client.Options{Scheme: scheme})
	must(t, err)
	k := &kubernetes{Client: c, namespace: namespace, config: config, bin: bin, kubeconfig: filepath.Join(dir, "kubeconfig"), brokers: &sync.Map{}}
	must(t, os.WriteFile(k.kubeconfig, environment.KubeConfig, 0o600))
	// The image of these manifests cannot be pulled.
	k.documented(t, "kubectl create namespace")
	k.documented(t, "kubectl apply --server-side -f operator/manifests")
	k.kubectl(t, "", "wait", "--for=condition=Established", "--timeout=60s", "crd/hawsers.hawser.io", "crd/clusterlinks.hawser.io", "crd/mirrortopics.hawser.io")
	manager := exec.Command(filepath.Join(bin, "kube-controller-manager"), "--kubeconfig="+k.kubeconfig, "--leader-elect=false", "--secure-port=0",
		"--controllers=statefulset,deployment,replicaset,disruption,garbagecollector,namespace,pvc-protection")
	must(t, manager.Start())
	stops = append(stops, func() { _, _ = manager.Process.Kill(), manager.Wait() })
	if isolated {
		broker := os.Getenv("HAWSER_BINARY")
		k.public = newCertificate(t, "*.example")
		k.nodes = &kubetest.Nodes{Dir: dir, Roots: k.public.cert, Images: map[string]string{"registry.example/hawser:0.1.0": broker,
			"registry.example/hawser:0.2.0": broker, "registry.example/hawser-operator:0.1.0": os.Getenv("HAWSER_OPERATOR")}}
		stop, err := k.nodes.Start(config)
		must(t, err)
		stops = append(stops, stop)
	}
	return k
}

// withPods is start for a test that runs pods in a namespace.
func withPods(t *testing.T, name string) *kubernetes {
	t.Helper()
	k := *start(t)
	if k.nodes == nil {
		tier.CannotRun(t, "pods need Linux, root, and the programs unshare and ip")
	}
	k.namespace = name
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(k.nodes.Logs(name))
		}
	})
	return &k
}

// try runs kubectl.
func (k *kubernetes) try(input string, args ...string) (string, error) {
	cmd := exec.Command(filepath.Join(k.bin, "kubectl"), append([]string{"--kubeconfig", k.kubeconfig, "--namespace", k.namespace, "--cache-dir", k.kubeconfig + ".cache"}, args...)...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (k *kubernetes) kubectl(t *testing.T, input string, args ...string) string {
	t.Helper()
	out, err := k.try(input, args...)
	if err != nil {
		t.Fatalf("kubectl %s: %v: %s", strings.Join(args, " "), err, out)
	}
	return out
}

// transport leads the name of a Service to the broker that was put there, if there is one.
func (k *kubernetes) transport(secured *tls.Config) http.RoundTripper {
	return &http.Transport{DisableKeepAlives: true, TLSClientConfig: secured, DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
		name, _, _ := strings.Cut(address, ".")
		if b, is := k.brokers.Load(name); is {
			address = strings.TrimPrefix(b.(*livetest.Broker).URL, "http://")
		} else if !isolated {
			return nil, fmt.Errorf("no pod runs for %s", address)
		}
		return (&net.Dialer{}).DialContext(ctx, network, address)
	}}
}

// put makes a broker the one of a Hawser without a pod.
func (k *kubernetes) put(name string, b *livetest.Broker) { k.brokers.Store(name, b) }

// get returns a JSONPath of KIND/NAME, or "gone". Unlike kubectl, it is cheap enough to be called in a loop.
func (k *kubernetes) get(t *testing.T, resource, path string) string {
	t.Helper()
	name, object, _ := strings.Cut(resource, "/")
	if ours := map[string]bool{"hawser": true, "clusterlink": true, "mirrortopic": true}; ours[name] {
		name += "s.hawser.io"
	}
	kind, err := k.RESTMapper().KindFor(schema.ParseGroupResource(name).WithVersion(""))
	must(t, err)
	found := &unstructured.Unstructured{}
	found.SetGroupVersionKind(kind)
	if err := k.Get(t.Context(), client.ObjectKey{Namespace: k.namespace, Name: object}, found); err != nil {
		must(t, client.IgnoreNotFound(err))
		return "gone"
	}
	query := jsonpath.New("").AllowMissingKeys(true)
	var out strings.Builder
	must(t, errors.Join(query.Parse(path), query.Execute(&out, found.Object)))
	return out.String()
}

// until waits until a JSONPath of a resource contains a text. It calls meanwhile before each look.
func (k *kubernetes) until(t *testing.T, resource, path, want string, meanwhile ...func()) {
	t.Helper()
	for deadline := time.Now().Add(4 * time.Minute); ; time.Sleep(200 * time.Millisecond) {
		for _, do := range meanwhile {
			do()
		}
		got := k.get(t, resource, path)
		if strings.Contains(got, want) {
			return
		}
		if time.Now().After(deadline) {
			described, _ := k.try("", "get", resource, "-o", "jsonpath={.status}")
			t.Fatalf("%s of %s is %q, not %q:\n%s", path, resource, got, want, described)
		}
	}
}

// settled waits until the operator has carried out the newest spec of a Hawser.
func (k *kubernetes) settled(t *testing.T, name string, meanwhile ...func()) {
	t.Helper()
	generation := k.get(t, "hawser/"+name, "{.metadata.generation}")
	k.until(t, "hawser/"+name, isReady+"{.status.conditions[0].observedGeneration}", "True"+generation, meanwhile...)
}

func (k *kubernetes) patch(t *testing.T, resource, spec string) {
	t.Helper()
	k.kubectl(t, "", "patch", resource, "--type=merge", "-p", `{"spec":`+spec+`}`)
}

const says = `{.status.conditions[0].reason}: {.status.conditions[0].message}`

const isReady = `{.status.conditions[?(@.type=="Ready")].status}`

func hawserYAML(name, image string) string {
	return fmt.Sprintf("apiVersion: hawser.io/v1alpha1\nkind: Hawser\nmetadata: {name: %s}\nspec: {image: '%s', config: {log.retention.hours: '24'}}\n", name, image)
}
