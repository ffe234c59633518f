package controller

import (
	"cmp"
	"context"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/hawserio/hawser/operator/api/v1alpha1"
)

// httpLabel marks the Service through which the operator and Prometheus reach the HTTP port.
const httpLabel = "hawser.io/http"

func serviceHost(h *v1alpha1.Hawser, service string) string {
	return service + "." + h.Namespace + ".svc"
}

// brokersService gives each pod of a cluster its name in DNS.
func brokersService(h *v1alpha1.Hawser) string { return h.Name + "-brokers" }

// externalService is the Service outside of Kubernetes for the broker with this ID, or for bootstrap.
func externalService(h *v1alpha1.Hawser, id string) string { return h.Name + "-" + id }

const bootstrap = "bootstrap"

// httpService is the Service with the HTTP port. The port has no login by default, so it leaves Kubernetes only on request.
func httpService(h *v1alpha1.Hawser) string {
	if cmp.Or(h.Spec.ServiceType, corev1.ServiceTypeClusterIP) == corev1.ServiceTypeClusterIP || h.Spec.ExposeHTTP {
		return h.Name
	}
	return h.Name + "-http"
}

func httpScheme(h *v1alpha1.Hawser) string {
	if h.Spec.TLS != nil {
		return "https"
	}
	return "http"
}

func httpURL(h *v1alpha1.Hawser) string {
	return httpScheme(h) + "://" + hostPort(serviceHost(h, httpService(h)), httpPort)
}

func hostPort(host string, port int32) string { return net.JoinHostPort(host, strconv.Itoa(int(port))) }

// advertised is where Kafka clients connect first.
func advertised(h *v1alpha1.Hawser) string {
	return cmp.Or(h.Spec.Advertise, hostPort(serviceHost(h, h.Name), kafkaPort))
}

func serviceOf(h *v1alpha1.Hawser, name string, kind corev1.ServiceType, ports ...corev1.ServicePort) *corev1.Service {
	return &corev1.Service{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Service"}, ObjectMeta: metaOf(h, name),
		Spec: corev1.ServiceSpec{Type: kind, Selector: labelsOf(h), Ports: ports}}
}

func servicePort(name string, number int32) corev1.ServicePort {
	return corev1.ServicePort{Name: name, Port: number, TargetPort: intstr.FromString(name), Protocol: corev1.ProtocolTCP}
}

// clientsService has the bootstrap addresses of the links of a Hawser.
func clientsService(hawser string) string { return hawser + "-clients" }

// bootstrapPort returns the port of a link's bootstrap address, or 0. It leaves out ports that the broker refuses, because they would make
// the Services invalid.
func bootstrapPort(l *v1alpha1.ClusterLink) int32 {
	_, text, _ := net.SplitHostPort(strings.TrimSpace(l.Spec.Config["client.bootstrap.listener"]))
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil || port == kafkaPort || port == httpPort {
		return 0
	}
	return int32(port)
}

// bootstrapPorts returns the ports of the bootstrap addresses of a Hawser: all of them, and those that may leave Kubernetes.
func bootstrapPorts(h *v1alpha1.Hawser, links []v1alpha1.ClusterLink) (all, exposed []corev1.ServicePort) {
	exposes, nodePorts := map[int32]bool{}, map[int32]int32{}
	for i := range links {
		l := &links[i]
		if number := bootstrapPort(l); number != 0 && l.Spec.Hawser == h.Name && (number != externalPort || h.Spec.External == nil) {
			exposes[number] = exposes[number] || l.Spec.ExposeBootstrap
			nodePorts[number] = max(nodePorts[number], l.Spec.BootstrapNodePort)
		}
	}
	for _, number := range slices.Sorted(maps.Keys(exposes)) {
		// The pods do not name the port, so that a new link restarts no broker.
		port := corev1.ServicePort{Name: "clients-" + strconv.Itoa(int(number)), Port: number, TargetPort: intstr.FromInt32(number), Protocol: corev1.ProtocolTCP}
		all = append(all, port)
		if exposes[number] {
			port.NodePort = nodePorts[number]
			exposed = append(exposed, port)
		}
	}
	return all, exposed
}

// servicesOf returns all Services of a Hawser. links are those of its namespace.
func servicesOf(h *v1alpha1.Hawser, links []v1alpha1.ClusterLink) []*corev1.Service {
	main := serviceOf(h, h.Name, cmp.Or(h.Spec.ServiceType, corev1.ServiceTypeClusterIP), servicePort("kafka", kafkaPort))
	main.Annotations = h.Spec.ServiceAnnotations
	main.Spec.Ports[0].NodePort, main.Spec.ExternalTrafficPolicy = h.Spec.NodePort, h.Spec.ExternalTrafficPolicy
	if h.Spec.Advertise != "" && h.Spec.External != nil {
		// A single broker has become several. Its clients keep their address, and must get addresses that they reach too.
		main.Spec.Ports[0].TargetPort = intstr.FromString("external")
	}
	all := []*corev1.Service{main}
	if httpService(h) != h.Name {
		all = append(all, serviceOf(h, httpService(h), corev1.ServiceTypeClusterIP))
	}
	http := all[len(all)-1]
	http.Spec.Ports, http.Labels[httpLabel] = append(http.Spec.Ports, servicePort("http", httpPort)), "true"
	clients, exposed := bootstrapPorts(h, links)
	// Only one Service can have a fixed node port. That is the first one which leaves Kubernetes.
	onMain, onBootstrap := exposed, withoutNodePorts(exposed)
	if main.Spec.Type == corev1.ServiceTypeClusterIP {
		onMain, onBootstrap = onBootstrap, onMain
	}
	main.Spec.Ports = append(main.Spec.Ports, onMain...)
	if len(clients) > 0 {
		all = append(all, serviceOf(h, clientsService(h.Name), corev1.ServiceTypeClusterIP, clients...))
	}
	if isCluster(h) {
		// Brokers connect to a broker before it is ready, and while it stops.
		brokers := serviceOf(h, brokersService(h), corev1.ServiceTypeClusterIP, servicePort("kafka", kafkaPort))
		brokers.Spec.ClusterIP, brokers.Spec.PublishNotReadyAddresses = corev1.ClusterIPNone, true
		all = append(all, brokers)
	}
	if h.Spec.External == nil {
		return all
	}
	first := externalServiceOf(h, 0)
	first.Spec.Ports = append(first.Spec.Ports, onBootstrap...)
	all = append(all, first)
	// A broker keeps its address until it is removed, because clients need it while it is drained.
	last := max(*h.Spec.Replicas, valueOf(h.Status.Brokers), slices.Max(append([]int32{0}, h.Status.Leaving...)))
	for id := int32(1); id <= last; id++ {
		all = append(all, externalServiceOf(h, id))
	}
	return all
}

func withoutNodePorts(ports []corev1.ServicePort) []corev1.ServicePort {
	ports = slices.Clone(ports)
	for i := range ports {
		ports[i].NodePort = 0
	}
	return ports
}

func valueOf(count *int32) int32 {
	if count == nil {
		return 0
	}
	return *count
}

// externalServiceOf returns the Service of a broker, or for 0 that of the first connection.
func externalServiceOf(h *v1alpha1.Hawser, broker int32) *corev1.Service {
	e, id := h.Spec.External, bootstrap
	if broker > 0 {
		id = strconv.Itoa(int(broker))
	}
	s := serviceOf(h, externalService(h, id), e.Type, servicePort("external", externalPort))
	s.Spec.ExternalTrafficPolicy = e.ExternalTrafficPolicy
	if e.NodePort != 0 {
		s.Spec.Ports[0].NodePort = e.NodePort + broker
	}
	if id != bootstrap {
		s.Spec.Selector[appsv1.PodIndexLabel], s.Spec.PublishNotReadyAddresses = id, true
	}
	if e.Type == corev1.ServiceTypeLoadBalancer {
		s.Spec.LoadBalancerSourceRanges = e.SourceRanges
	}
	s.Annotations = map[string]string{}
	for name, value := range e.Annotations {
		s.Annotations[name] = strings.ReplaceAll(value, "{id}", id)
	}
	return s
}

// applyServices applies the Services of a Hawser, and deletes those that it does not need any more.
func (r *hawserReconciler) applyServices(ctx context.Context, h *v1alpha1.Hawser) error {
	var links v1alpha1.ClusterLinkList
	if err := r.List(ctx, &links, client.InNamespace(h.Namespace)); err != nil {
		return err
	}
	wanted := map[string]bool{}
	for _, s := range servicesOf(h, links.Items) {
		if err := r.apply(ctx, h, s); err != nil {
			return err
		}
		wanted[s.Name] = true
	}
	h.Status.BootstrapServers = advertised(h)
	var all corev1.ServiceList
	if err := r.Uncached.List(ctx, &all, client.InNamespace(h.Namespace), client.MatchingLabels(labelsOf(h))); err != nil {
		return err
	}
	for i := range all.Items {
		if s := &all.Items[i]; !wanted[s.Name] && metav1.IsControlledBy(s, h) {
			if err := client.IgnoreNotFound(r.Delete(ctx, s)); err != nil {
				return err
			}
		}
	}
	return nil
}
