package controller

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/hawserio/hawser/operator/api/v1alpha1"
)

func hawserWith(spec v1alpha1.HawserSpec) *v1alpha1.Hawser {
	return &v1alpha1.Hawser{ObjectMeta: metav1.ObjectMeta{Name: "dr", Namespace: "ns"}, Spec: spec}
}

func TestEachPodCanRunCommands(t *testing.T) {
	h, g := hawserWith(v1alpha1.HawserSpec{Bucket: &v1alpha1.Bucket{URL: "s3://b/$(P)"}, TLS: &v1alpha1.TLS{Secret: "tls"}, ConfigSecret: "config",
		Resources: corev1.ResourceRequirements{Limits: corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("1G")}},
		Pod:       v1alpha1.Pod{Env: []corev1.EnvVar{{Name: "HAWSER_REST_CA_PATH", Value: "/own"}}}}), given{hasCA: true, getsStoreKey: true}
	for role, pod := range map[string]corev1.PodTemplateSpec{"broker": podOf(h, g), toolsRole: toolsOf(h, g).Spec.Template, migrateRole: migrationOf(h, g).Spec.Template} {
		c := pod.Spec.Containers[0]
		if !slices.ContainsFunc(c.VolumeMounts, func(m corev1.VolumeMount) bool { return m.MountPath == "/tmp" && !m.ReadOnly }) {
			t.Errorf("%s cannot write to /tmp", role)
		}
		var env string
		for _, one := range c.Env {
			env += one.Name + "=" + one.Value + "\n"
		}
		for _, want := range []string{"URL=https://127.0.0.1:8090\n", "SERVER_NAME=dr.ns.svc\n", "CA_PATH=", "CA_PATH=/own\n", "GOMEMLIMIT=900000000\n",
			"CONFIG=/etc/hawser/server.properties\n", `"hawser.store.url":"s3://b/$$(P)"`, "/etc/hawser-store-key/hawser.key"} {
			if strings.Count(env, want) != 1 {
				t.Errorf("%s must have %q once:\n%s", role, want, env)
			}
		}
		if labels.SelectorFromSet(labelsOf(h)).Matches(labels.Set(pod.Labels)) != (role == "broker") {
			t.Errorf("%s has the labels %v", role, pod.Labels)
		}
	}
}

func TestTheSecondCertificateIsForTheExternalAddress(t *testing.T) {
	for listener, external := range map[string]*v1alpha1.External{"internal": nil, "external": {}} {
		set := settings(hawserWith(v1alpha1.HawserSpec{TLS: &v1alpha1.TLS{Secret: "a", ExternalSecret: "b"}, External: external}), given{})
		if set["listener.name."+listener+".ssl.keystore.location"] != externalDir+"/tls.crt" || set["ssl.keystore.location"] != tlsDir+"/tls.crt" {
			t.Errorf("%s: %v", listener, set)
		}
	}
}

func TestFixedNodePorts(t *testing.T) {
	links := []v1alpha1.ClusterLink{{Spec: v1alpha1.ClusterLinkSpec{Hawser: "dr", ExposeBootstrap: true, BootstrapNodePort: 30099,
		Config: map[string]string{"client.bootstrap.listener": ":9099"}}}}
	several := v1alpha1.HawserSpec{Bucket: &v1alpha1.Bucket{}, Replicas: new(int32(2)),
		External: &v1alpha1.External{Type: corev1.ServiceTypeNodePort, NodePort: 30000, ExternalTrafficPolicy: "Local"}}
	grown := several
	grown.ServiceType, grown.NodePort, grown.Advertise = corev1.ServiceTypeNodePort, 30092, "a:30092"
	const brokers = "dr-1:30001>external Local, dr-2:30002>external Local"
	for want, spec := range map[string]v1alpha1.HawserSpec{
		"dr-bootstrap:30000>external Local, dr-bootstrap:30099>9099 Local, " + brokers:      several,
		"dr:30092>external , dr:30099>9099 , dr-bootstrap:30000>external Local, " + brokers: grown,
	} {
		var got []string
		for _, s := range servicesOf(hawserWith(spec), links) {
			for _, port := range s.Spec.Ports {
				if port.NodePort != 0 {
					got = append(got, fmt.Sprintf("%s:%d>%s %s", s.Name, port.NodePort, &port.TargetPort, s.Spec.ExternalTrafficPolicy))
				}
			}
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("got %q, want %s", got, want)
		}
	}
}

func TestJudge(t *testing.T) {
	for want, brokers := range map[string][]health{
		"Ready: ":                    {{pod: "a"}, {pod: "b"}},
		"Degraded: pod b: it's full": {{pod: "a"}, {pod: "b", failing: "it's full"}},
		"NotServing: 1 of 2 brokers serve nothing. Pod b: no etcd": {{pod: "a", failing: "slow"}, {pod: "b", stalled: "no etcd", failing: "slow"}},
	} {
		var conditions []metav1.Condition
		condition(&conditions, 1, judge(brokers), "")
		if got := conditions[0].Reason + ": " + conditions[0].Message; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
