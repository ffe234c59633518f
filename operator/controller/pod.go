package controller

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/hawserio/hawser/operator/api/v1alpha1"
)

const (
	kafkaPort = 9092
	httpPort  = 8090
	user      = 65532 // of the container image
	dataDir   = "/var/lib/hawser"
	configDir = "/etc/hawser"
	// stopTime is how long a broker may take to sync its data when it ends, in seconds.
	stopTime = 120
)

func labelsOf(h *v1alpha1.Hawser) map[string]string {
	return map[string]string{"app.kubernetes.io/name": "hawser", "app.kubernetes.io/instance": h.Name}
}

func metaOf(h *v1alpha1.Hawser) metav1.ObjectMeta {
	return metav1.ObjectMeta{Name: h.Name, Namespace: h.Namespace, Labels: labelsOf(h)}
}

func advertised(h *v1alpha1.Hawser) string {
	if h.Spec.Advertise != "" {
		return h.Spec.Advertise
	}
	return fmt.Sprintf("%s.%s.svc:%d", h.Name, h.Namespace, kafkaPort)
}

func serviceOf(h *v1alpha1.Hawser) *corev1.Service {
	port := func(name string, number int32) corev1.ServicePort {
		return corev1.ServicePort{Name: name, Port: number, TargetPort: intstr.FromString(name), Protocol: corev1.ProtocolTCP}
	}
	kind := h.Spec.ServiceType
	if kind == "" {
		kind = corev1.ServiceTypeClusterIP
	}
	return &corev1.Service{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Service"}, ObjectMeta: metaOf(h),
		Spec: corev1.ServiceSpec{Type: kind, Selector: labelsOf(h), Ports: []corev1.ServicePort{port("kafka", kafkaPort), port("http", httpPort)}},
	}
}

// podOf is the pod of the broker without its disk. Another configVersion restarts it.
func podOf(h *v1alpha1.Hawser, configVersion string) corev1.PodTemplateSpec {
	yes, id, stop := true, int64(user), int64(stopTime)
	pod := corev1.PodSpec{
		TerminationGracePeriodSeconds: &stop, Containers: []corev1.Container{containerOf(h)}, EnableServiceLinks: new(bool),
		AutomountServiceAccountToken: new(bool),
		SecurityContext: &corev1.PodSecurityContext{RunAsNonRoot: &yes, RunAsUser: &id, RunAsGroup: &id, FSGroup: &id,
			FSGroupChangePolicy: new(corev1.FSGroupChangeOnRootMismatch), // otherwise, each start changes the mode of every file
			SeccompProfile:      &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault}},
	}
	annotations := map[string]string{}
	if h.Spec.ConfigSecret != "" {
		pod.Volumes = []corev1.Volume{{Name: "config", VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{SecretName: h.Spec.ConfigSecret}}}}
		annotations["hawser.io/config"] = configVersion // another one restarts the broker
	}
	return corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labelsOf(h), Annotations: annotations}, Spec: pod}
}

func sizeOr(size resource.Quantity, otherwise string) resource.Quantity {
	if size.IsZero() {
		return resource.MustParse(otherwise)
	}
	return size
}

func statefulSetOf(h *v1alpha1.Hawser, configVersion string) *appsv1.StatefulSet {
	one := int32(1)
	return &appsv1.StatefulSet{
		TypeMeta: metav1.TypeMeta{APIVersion: "apps/v1", Kind: "StatefulSet"}, ObjectMeta: metaOf(h),
		Spec: appsv1.StatefulSetSpec{
			Replicas: &one, ServiceName: h.Name, Selector: &metav1.LabelSelector{MatchLabels: labelsOf(h)}, Template: podOf(h, configVersion),
			VolumeClaimTemplates: []corev1.PersistentVolumeClaim{{
				TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "PersistentVolumeClaim"}, ObjectMeta: metav1.ObjectMeta{Name: "data"},
				Spec: corev1.PersistentVolumeClaimSpec{AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}, StorageClassName: h.Spec.Storage.ClassName,
					Resources: corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: sizeOr(h.Spec.Storage.Size, "10Gi")}}},
			}},
		},
	}
}

// deploymentOf runs a broker whose records are in a bucket: any machine will do, and its disk is only a cache. One broker uses a bucket at
// a time, so the old pod ends before the new one starts.
func deploymentOf(h *v1alpha1.Hawser, configVersion string) *appsv1.Deployment {
	one, cache, pod := int32(1), sizeOr(h.Spec.Bucket.CacheSize, "10Gi"), podOf(h, configVersion)
	pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: "data", VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{SizeLimit: &cache}}})
	if name := h.Spec.Bucket.CredentialsSecret; name != "" {
		pod.Spec.Containers[0].EnvFrom = []corev1.EnvFromSource{{SecretRef: &corev1.SecretEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: name}}}}
	}
	return &appsv1.Deployment{
		TypeMeta: metav1.TypeMeta{APIVersion: "apps/v1", Kind: "Deployment"}, ObjectMeta: metaOf(h),
		Spec: appsv1.DeploymentSpec{Replicas: &one, Selector: &metav1.LabelSelector{MatchLabels: labelsOf(h)}, Template: pod,
			Strategy: appsv1.DeploymentStrategy{Type: appsv1.RecreateDeploymentStrategyType}},
	}
}

// settings are the broker configs that the pod gets as flags.
func settings(h *v1alpha1.Hawser) map[string]string {
	set := map[string]string{}
	maps.Copy(set, h.Spec.Config)
	set[httpHosts] = strings.Trim(set[httpHosts]+","+strings.Join(serviceHosts(h), ","), ",")
	if b := h.Spec.Bucket; b != nil {
		set["hawser.store.url"], set["hawser.metadata.endpoints"] = b.URL, strings.Join(b.Etcd, ",")
		// A part of the volume stays free for the rest of the data directory.
		size := sizeOr(b.CacheSize, "10Gi")
		set["hawser.store.cache.bytes"] = strconv.FormatInt(size.Value()*8/10, 10)
	}
	return set
}

// httpHosts is the broker config with the names under which clients may use the HTTP port without authentication.
const httpHosts = "hawser.http.hosts"

// serviceHosts are the names of the Service, as pods of its own and of other namespaces use them.
func serviceHosts(h *v1alpha1.Hawser) []string {
	return []string{h.Name, h.Name + "." + h.Namespace, h.Name + "." + h.Namespace + ".svc"}
}

func containerOf(h *v1alpha1.Hawser) corev1.Container {
	args := []string{"serve", "--data", dataDir, "--kafka", fmt.Sprintf("0.0.0.0:%d", kafkaPort), "--http", fmt.Sprintf("0.0.0.0:%d", httpPort),
		"--advertise", advertised(h)}
	mounts := []corev1.VolumeMount{{Name: "data", MountPath: dataDir}}
	if h.Spec.ConfigSecret != "" {
		args = append(args, "--config", configDir+"/"+configFile)
		mounts = append(mounts, corev1.VolumeMount{Name: "config", MountPath: configDir, ReadOnly: true})
	}
	set := settings(h)
	for _, name := range slices.Sorted(maps.Keys(set)) {
		args = append(args, "--set", name+"="+set[name])
	}
	probe := func(path string, failures int32) *corev1.Probe {
		return &corev1.Probe{ProbeHandler: corev1.ProbeHandler{HTTPGet: &corev1.HTTPGetAction{Path: path, Port: intstr.FromString("http")}},
			PeriodSeconds: 5, TimeoutSeconds: 3, FailureThreshold: failures}
	}
	yes := true
	return corev1.Container{
		Name: "hawser", Image: h.Spec.Image, Args: args, VolumeMounts: mounts, Resources: h.Spec.Resources,
		Ports:          []corev1.ContainerPort{{Name: "kafka", ContainerPort: kafkaPort, Protocol: corev1.ProtocolTCP}, {Name: "http", ContainerPort: httpPort, Protocol: corev1.ProtocolTCP}},
		ReadinessProbe: probe("/health/ready", 3), LivenessProbe: probe("/health/live", 12),
		SecurityContext: &corev1.SecurityContext{AllowPrivilegeEscalation: new(bool), ReadOnlyRootFilesystem: &yes,
			Capabilities: &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}}},
	}
}
