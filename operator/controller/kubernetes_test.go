package controller_test

import (
	"context"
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
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/hawserio/hawser/manifest/livetest"
	"github.com/hawserio/hawser/operator/api/v1alpha1"
)

// namespace is where the test installs the operator and its resources.
const namespace = "streaming"

// kubernetes is a real API server and controller manager. The test starts broker processes in place of pods.
type kubernetes struct {
	client.Client
	config     *rest.Config
	kubeconfig string
	bin        string
	stop       func()

	mu      sync.Mutex
	brokers map[string]*livetest.Broker // by Hawser; guarded by mu
	pods    map[string]string           // uid of the pod that each broker runs for; guarded by mu
}

var (
	shared     *kubernetes
	sharedOnce sync.Once
)

func TestMain(m *testing.M) {
	ctrl.SetLogger(logr.Discard()) // events and conditions say what matters
	code := m.Run()
	if shared != nil {
		shared.stop()
	}
	os.Exit(code)
}

// start gives all tests the same API server.
func start(t *testing.T) *kubernetes {
	t.Helper()
	bin := os.Getenv("HAWSER_KUBERNETES")
	if bin == "" {
		t.Skip("HAWSER_KUBERNETES does not name a directory with kube-apiserver; scripts/tools installs one")
	}
	sharedOnce.Do(func() { shared = boot(t, bin) })
	if shared == nil {
		t.Fatal("the API server did not start; see the first test")
	}
	return shared
}

func boot(t *testing.T, bin string) *kubernetes {
	t.Helper()
	environment := &envtest.Environment{BinaryAssetsDirectory: bin, ControlPlaneStopTimeout: 20 * time.Second, ControlPlaneStartTimeout: 3 * time.Minute}
	config, err := environment.Start()
	if err != nil {
		t.Fatal(err)
	}
	scheme := runtime.NewScheme()
	if err := clientgoscheme.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	if err := v1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	c, err := client.New(config, client.Options{Scheme: scheme})
	if err != nil {
		t.Fatal(err)
	}
	dir, err := os.MkdirTemp("", "hawser-operator")
	if err != nil {
		t.Fatal(err)
	}
	k := &kubernetes{Client: c, config: config, bin: bin, kubeconfig: filepath.Join(dir, "kubeconfig"), brokers: map[string]*livetest.Broker{}, pods: map[string]string{}}
	if err := os.WriteFile(k.kubeconfig, environment.KubeConfig, 0o600); err != nil {
		t.Fatal(err)
	}
	manager := exec.Command(filepath.Join(bin, "kube-controller-manager"), "--kubeconfig="+k.kubeconfig, "--leader-elect=false", "--secure-port=0",
		"--controllers=statefulset,garbage-collector-controller,namespace-controller")
	if err := manager.Start(); err != nil {
		t.Fatal(err)
	}
	k.stop = func() {
		_ = manager.Process.Kill()
		_ = manager.Wait()
		_ = environment.Stop()
		_ = os.RemoveAll(dir)
	}
	if err := k.Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}}); err != nil {
		t.Fatal(err)
	}
	k.install(t)
	return k
}

// install renders the chart and applies it, as users do.
func (k *kubernetes) install(t *testing.T) {
	t.Helper()
	chart := exec.Command(filepath.Join(k.bin, "helm"), "template", "hawser-operator", "../chart/hawser-operator", "--include-crds", "--namespace", namespace)
	rendered, err := chart.Output()
	if err != nil {
		t.Fatalf("render the chart: %v", err)
	}
	k.kubectl(t, string(rendered), "apply", "--server-side", "-f", "-")
	k.kubectl(t, "", "wait", "--for=condition=Established", "--timeout=60s", "crd/hawsers.hawser.io", "crd/clusterlinks.hawser.io", "crd/mirrortopics.hawser.io")
}

// try runs kubectl.
func (k *kubernetes) try(input string, args ...string) (string, error) {
	cmd := exec.Command(filepath.Join(k.bin, "kubectl"), append([]string{"--kubeconfig", k.kubeconfig, "--namespace", namespace}, args...)...)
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

// runPods is the kubelet of the test: it runs a broker for each pod, with the flags of the pod at addresses of this machine.
func (k *kubernetes) runPods(ctx context.Context, t *testing.T) {
	for ctx.Err() == nil {
		var pods corev1.PodList
		if err := k.List(ctx, &pods, client.InNamespace(namespace), client.MatchingLabels{"app.kubernetes.io/name": "hawser"}); err == nil {
			for i := range pods.Items {
				k.runPod(ctx, t, &pods.Items[i])
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(100 * time.Millisecond):
		}
	}
}

func (k *kubernetes) runPod(ctx context.Context, t *testing.T, pod *corev1.Pod) {
	name := pod.Labels["app.kubernetes.io/instance"]
	k.mu.Lock()
	defer k.mu.Unlock()
	if !pod.DeletionTimestamp.IsZero() || k.pods[name] == string(pod.UID) {
		return
	}
	var args []string
	for i, arg := range pod.Spec.Containers[0].Args {
		if arg == "--set" {
			args = append(args, arg, pod.Spec.Containers[0].Args[i+1])
		}
		if arg == "--config" {
			args = append(args, arg, k.mounted(ctx, t, pod, pod.Spec.Containers[0].Args[i+1]))
		}
	}
	if b := k.brokers[name]; b != nil {
		b.Stop()
		b.SetArgs(args...)
		b.Restart()
	} else {
		k.brokers[name] = livetest.Start(t, args...)
	}
	k.pods[name] = string(pod.UID)
	pod.Status = corev1.PodStatus{Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue,
		LastTransitionTime: metav1.Now()}}}
	if err := k.Status().Update(ctx, pod); err != nil {
		k.pods[name] = "" // it changed meanwhile: look again
	}
}

// mounted writes the file that a pod has from a Secret, and returns its name on this machine.
func (k *kubernetes) mounted(ctx context.Context, t *testing.T, pod *corev1.Pod, file string) string {
	var secret corev1.Secret
	for _, mount := range pod.Spec.Containers[0].VolumeMounts {
		for _, volume := range pod.Spec.Volumes {
			if mount.MountPath != filepath.Dir(file) || volume.Name != mount.Name || volume.Secret == nil {
				continue
			}
			if err := k.Get(ctx, client.ObjectKey{Namespace: namespace, Name: volume.Secret.SecretName}, &secret); err != nil {
				t.Error(err)
			}
		}
	}
	name := filepath.Join(t.TempDir(), filepath.Base(file))
	if err := os.WriteFile(name, secret.Data[filepath.Base(file)], 0o600); err != nil {
		t.Error(err)
	}
	return name
}

// transport is the network of the test: the name of a Service leads to the broker of its Hawser.
func (k *kubernetes) transport() http.RoundTripper {
	return &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
		name, _, _ := strings.Cut(address, ".")
		b := k.broker(name)
		if b == nil {
			return nil, fmt.Errorf("no pod runs for %s", address)
		}
		return (&net.Dialer{}).DialContext(ctx, network, strings.TrimPrefix(b.URL, "http://"))
	}}
}

func (k *kubernetes) broker(name string) *livetest.Broker {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.brokers[name]
}

// put makes a broker the one of a Hawser without a pod, and deletes the Hawser when the test ends. Otherwise, the operator of a later
// test would create its pod, and runPod would restart a broker that nobody stops.
func (k *kubernetes) put(t *testing.T, name string, b *livetest.Broker) {
	t.Cleanup(func() {
		k.kubectl(t, "", "delete", "hawser", name, "--ignore-not-found", "--timeout=60s")
		k.mu.Lock()
		defer k.mu.Unlock()
		delete(k.brokers, name)
	})
	k.mu.Lock()
	defer k.mu.Unlock()
	k.brokers[name] = b
}

// until waits for a JSONPath of a resource.
func (k *kubernetes) until(t *testing.T, resource, path, want string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	got := ""
	for got != want {
		got, _ = k.try("", "get", resource, "-o", "jsonpath="+path)
		select {
		case <-ctx.Done():
			described, _ := k.try("", "describe", resource)
			t.Fatalf("%s of %s is %q, not %q:\n%s", path, resource, got, want, described)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

const isReady = `{.status.conditions[?(@.type=="Ready")].status}`

func hawserYAML(name, image string) string {
	return fmt.Sprintf("apiVersion: hawser.io/v1alpha1\nkind: Hawser\nmetadata: {name: %s}\nspec: {image: '%s', config: {log.retention.hours: '24'}}\n", name, image)
}
