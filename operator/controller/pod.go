package controller

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/hawserio/hawser/operator/api/v1alpha1"
)

const (
	kafkaPort    = 9092
	externalPort = 9094
	httpPort     = 8090
	user         = 65532 // of the container image

	dataDir      = "/var/lib/hawser"
	configDir    = "/etc/hawser"
	tlsDir       = "/etc/hawser-tls"
	externalDir  = "/etc/hawser-tls-external"
	secretsDir   = "/etc/hawser-secrets"
	placementDir = "/etc/hawser-placement"

	brokerContainer = "hawser"
	dataVolume      = "data"

	podVariable = "POD_NAME"
	idVariable  = "BROKER_ID"

	// stopTime is how long a broker may take to sync its data when it ends, in seconds.
	stopTime = 120
	// startTime is how long it may take to recover its logs, in seconds. Its HTTP port answers only after that.
	startTime = 3600
)

func labelsOf(h *v1alpha1.Hawser) map[string]string {
	return map[string]string{"app.kubernetes.io/name": "hawser", "app.kubernetes.io/instance": h.Name}
}

func metaOf(h *v1alpha1.Hawser, name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Name: name, Namespace: h.Namespace, Labels: labelsOf(h)}
}

// merged returns the entries of both maps. Those of the operator win.
func merged(users, own map[string]string) map[string]string {
	all := map[string]string{}
	maps.Copy(all, users)
	maps.Copy(all, own)
	return all
}

// podOf is the pod of a broker without its data volume.
func podOf(h *v1alpha1.Hawser, g given) corev1.PodTemplateSpec {
	want := h.Spec.Pod
	pod := corev1.PodSpec{
		Containers: []corev1.Container{containerOf(h, g)}, TerminationGracePeriodSeconds: new(int64(stopTime)),
		EnableServiceLinks: new(false), AutomountServiceAccountToken: new(false), ServiceAccountName: want.ServiceAccountName,
		ImagePullSecrets: want.ImagePullSecrets, NodeSelector: want.NodeSelector, Tolerations: want.Tolerations, Affinity: want.Affinity,
		TopologySpreadConstraints: want.TopologySpreadConstraints, PriorityClassName: want.PriorityClassName, SecurityContext: want.SecurityContext,
	}
	if id := int64(user); pod.SecurityContext == nil {
		pod.SecurityContext = &corev1.PodSecurityContext{RunAsNonRoot: new(true), RunAsUser: &id, RunAsGroup: &id, FSGroup: &id,
			FSGroupChangePolicy: new(corev1.FSGroupChangeOnRootMismatch), // otherwise, each start changes the mode of every file
			SeccompProfile:      &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault}}
	}
	if isCluster(h) && pod.TopologySpreadConstraints == nil {
		for _, key := range []string{corev1.LabelTopologyZone, corev1.LabelHostname} {
			pod.TopologySpreadConstraints = append(pod.TopologySpreadConstraints, corev1.TopologySpreadConstraint{MaxSkew: 1, TopologyKey: key,
				WhenUnsatisfiable: corev1.ScheduleAnyway, LabelSelector: &metav1.LabelSelector{MatchLabels: labelsOf(h)}})
		}
	}
	mountFiles(h, g, &pod)
	// The root is read-only, and backups, restores and migrations need temporary files.
	pod.Volumes = append(pod.Volumes, corev1.Volume{Name: "tmp", VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}})
	pod.Containers[0].VolumeMounts = append(pod.Containers[0].VolumeMounts, corev1.VolumeMount{Name: "tmp", MountPath: "/tmp"})
	annotations := merged(want.Annotations, nil)
	delete(annotations, placementAnnotation)
	if h.Spec.ConfigSecret != "" {
		annotations["hawser.io/config"] = g.configVersion // another one restarts the broker
	}
	return corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: merged(want.Labels, labelsOf(h)), Annotations: annotations}, Spec: pod}
}

// mountFiles adds the volumes that a broker only reads.
func mountFiles(h *v1alpha1.Hawser, g given, pod *corev1.PodSpec) {
	mount := func(name, dir string, source corev1.VolumeSource) {
		pod.Volumes = append(pod.Volumes, corev1.Volume{Name: name, VolumeSource: source})
		pod.Containers[0].VolumeMounts = append(pod.Containers[0].VolumeMounts, corev1.VolumeMount{Name: name, MountPath: dir, ReadOnly: true})
	}
	secret := func(name string) corev1.VolumeSource {
		return corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{SecretName: name}}
	}
	if h.Spec.ConfigSecret != "" {
		mount("config", configDir, secret(h.Spec.ConfigSecret))
	}
	if h.Spec.TLS != nil {
		mount("tls", tlsDir, secret(h.Spec.TLS.Secret))
		if name := h.Spec.TLS.ExternalSecret; name != "" {
			mount("tls-external", externalDir, secret(name))
		}
	}
	if g.getsStoreKey {
		mount("store-key", storeKeyDir, secret(storeKeySecret(h)))
	}
	for i, name := range h.Spec.Pod.Secrets {
		mount("secret-"+strconv.Itoa(i), secretsDir+"/"+name, secret(name))
	}
	if needsPlacement(h) {
		mount("placement", placementDir, corev1.VolumeSource{DownwardAPI: &corev1.DownwardAPIVolumeSource{Items: []corev1.DownwardAPIVolumeFile{{
			Path: configFile, FieldRef: &corev1.ObjectFieldSelector{FieldPath: "metadata.annotations['" + placementAnnotation + "']"}}}}})
	}
}

// envOf returns the variables of a container. Most of them let a command in the pod find its broker. Those of the user win.
func envOf(h *v1alpha1.Hawser, g given) []corev1.EnvVar {
	set := settings(h, g)
	if h.Spec.Bucket == nil {
		set["log.dirs"] = dataDir
	}
	text, _ := json.Marshal(set) //nolint:errchkjson // strings always encode
	own := map[string]string{"HAWSER_REST_URL": httpScheme(h) + "://" + hostPort("127.0.0.1", httpPort), "HAWSER_BROKER_SET": string(text),
		"XDG_STATE_HOME": dataDir + "/.local/state"} // with another user ID, the home would be read-only
	if h.Spec.ConfigSecret != "" {
		own["HAWSER_BROKER_CONFIG"] = configDir + "/" + configFile
	}
	if h.Spec.TLS != nil {
		own["HAWSER_REST_SERVER_NAME"] = serviceHost(h, h.Name)
	}
	if g.hasCA {
		own["HAWSER_REST_CA_PATH"] = tlsDir + "/" + caKey
	}
	if limit := h.Spec.Resources.Limits.Memory().Value(); limit > 0 {
		// Go does not read the limit, and would let garbage grow until the kernel kills the broker. A tenth stays for other memory.
		own["GOMEMLIMIT"] = strconv.FormatInt(limit/10*9, 10)
	}
	env := slices.Clone(h.Spec.Pod.Env)
	for _, users := range env {
		delete(own, users.Name)
	}
	own = escaped(own)
	for _, name := range slices.Sorted(maps.Keys(own)) {
		env = append(env, corev1.EnvVar{Name: name, Value: own[name]})
	}
	return env
}

func containerOf(h *v1alpha1.Hawser, g given) corev1.Container {
	probe := func(path string, period, failures int32) *corev1.Probe {
		get := &corev1.HTTPGetAction{Path: path, Port: intstr.FromString("http"), Scheme: corev1.URIScheme(strings.ToUpper(httpScheme(h)))}
		return &corev1.Probe{ProbeHandler: corev1.ProbeHandler{HTTPGet: get}, PeriodSeconds: period, TimeoutSeconds: 3, FailureThreshold: failures}
	}
	port := func(name string, number int32) corev1.ContainerPort {
		return corev1.ContainerPort{Name: name, ContainerPort: number, Protocol: corev1.ProtocolTCP}
	}
	field := func(name, path string) corev1.EnvVar {
		return corev1.EnvVar{Name: name, ValueFrom: &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{FieldPath: path}}}
	}
	c := corev1.Container{
		Name: brokerContainer, Image: h.Spec.Image, ImagePullPolicy: h.Spec.Pod.ImagePullPolicy, Args: argsOf(h, g), Resources: h.Spec.Resources,
		Env: append(envOf(h, g), tokenEnv(h)...), VolumeMounts: []corev1.VolumeMount{{Name: dataVolume, MountPath: dataDir}},
		Ports:        []corev1.ContainerPort{port("kafka", kafkaPort), port("http", httpPort)},
		StartupProbe: probe("/health/live", 1, startTime), ReadinessProbe: probe("/health/ready", 5, 3), LivenessProbe: probe("/health/live", 5, 12),
		TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError, // the condition of the Hawser shows it
		SecurityContext: &corev1.SecurityContext{AllowPrivilegeEscalation: new(false), ReadOnlyRootFilesystem: new(true),
			Capabilities: &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}}},
	}
	if isCluster(h) {
		c.Env = append(c.Env, field(podVariable, "metadata.name"), field(idVariable, "metadata.labels['"+appsv1.PodIndexLabel+"']"))
	}
	if h.Spec.External != nil {
		c.Ports = append(c.Ports, port("external", externalPort))
	}
	if b := h.Spec.Bucket; b != nil && b.CredentialsSecret != "" {
		c.EnvFrom = []corev1.EnvFromSource{{SecretRef: &corev1.SecretEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: b.CredentialsSecret}}}}
	}
	return c
}
