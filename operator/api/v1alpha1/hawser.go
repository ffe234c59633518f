package v1alpha1

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Hawser is a cluster: one broker with a disk, or brokers with a bucket and etcd.
// +kubebuilder:object:root=true
// +kubebuilder:validation:XValidation:rule="has(self.spec.bucket) || !has(oldSelf.spec.bucket) || has(oldSelf.status) && has(oldSelf.status.storage) && oldSelf.status.storage != 'Bucket'",message="bucket cannot be removed, because the data is in it. Create a new Hawser with stopped: true, and restore a backup into it"
// +kubebuilder:subresource:status
// +kubebuilder:subresource:scale:specpath=.spec.replicas,statuspath=.status.brokers
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name="Brokers",type=integer,JSONPath=`.status.readyBrokers`
// +kubebuilder:printcolumn:name="Bootstrap",type=string,JSONPath=`.status.bootstrapServers`
// +kubebuilder:printcolumn:name="Image",type=string,JSONPath=`.spec.image`
// +kubebuilder:printcolumn:name="Message",type=string,priority=1,JSONPath=`.status.conditions[?(@.type=="Ready")].message`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type Hawser struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec   HawserSpec   `json:"spec"`
	Status HawserStatus `json:"status,omitempty"`
}

// HawserSpec is the desired cluster.
// +kubebuilder:validation:XValidation:rule="!has(self.replicas) || has(self.bucket) || self.replicas == 1",message="several brokers need a bucket and etcd. Set bucket. For an existing broker, also set stopped: true"
// +kubebuilder:validation:XValidation:rule="has(self.replicas) || !has(oldSelf.replicas) || !has(self.bucket)",message="replicas cannot be removed. Set it to 1"
// +kubebuilder:validation:XValidation:rule="!has(self.external) || has(self.replicas) && has(self.bucket)",message="external needs bucket and replicas. For one broker, set serviceType and advertise"
// +kubebuilder:validation:XValidation:rule="!has(self.replicas) || !has(self.bucket) || !has(self.advertise) || has(self.external)",message="with replicas, each broker has its own address. Use external. Beside it, advertise stays an address for the first connection"
// +kubebuilder:validation:XValidation:rule="!has(self.securityProtocol) || has(self.tls) || !self.securityProtocol.endsWith('SSL')",message="this securityProtocol needs a certificate. Set tls"
// +kubebuilder:validation:XValidation:rule="!has(self.external) || !has(self.external.securityProtocol) || has(self.tls) || !self.external.securityProtocol.endsWith('SSL')",message="this external.securityProtocol needs a certificate. Set tls"
// +kubebuilder:validation:XValidation:rule="!has(self.bucket) || has(oldSelf.bucket) || has(self.stopped) && self.stopped",message="the broker is down while its disk is copied into the bucket. Set stopped: true together with bucket"
// +kubebuilder:validation:XValidation:rule="!has(self.nodePort) && !has(self.externalTrafficPolicy) || has(self.serviceType) && self.serviceType != 'ClusterIP'",message="nodePort and externalTrafficPolicy need the serviceType NodePort or LoadBalancer. For several brokers, set them in external"
// +kubebuilder:validation:XValidation:rule="!has(self.tls) || !has(self.tls.externalSecret) || has(self.external) || has(self.advertise)",message="tls.externalSecret needs an address outside of Kubernetes. Set external or advertise"
type HawserSpec struct {
	// Image is the container image. A change restarts the brokers, one at a time.
	// +kubebuilder:validation:MinLength=1
	Image string `json:"image"`
	// Replicas is the number of brokers. More than 1 needs a bucket. Brokers are drained before they are removed.
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	// +optional
	Replicas *int32 `json:"replicas,omitempty"`
	// Stopped ends the brokers, and keeps the Services and the data. The Deployment NAME-tools then runs a pod for restores and repairs.
	// +optional
	Stopped bool `json:"stopped,omitempty"`
	// RackLabel is the label of nodes whose value becomes broker.rack, usually topology.kubernetes.io/zone.
	// +optional
	RackLabel string `json:"rackLabel,omitempty"`
	// External gives each broker an address outside of Kubernetes.
	// +optional
	External *External `json:"external,omitempty"`
	// TLS is the certificate of the brokers. With it, the HTTP port uses HTTPS.
	// +optional
	TLS *TLS `json:"tls,omitempty"`
	// SecurityProtocol is that of port 9092, which brokers also use among themselves. Default: SSL with tls, otherwise PLAINTEXT.
	// +optional
	SecurityProtocol SecurityProtocol `json:"securityProtocol,omitempty"`
	// Storage is the disk for all data. It is kept when the Hawser is deleted.
	// +optional
	Storage Storage `json:"storage,omitempty"`
	// Bucket keeps all records in S3, Azure or Google Cloud instead of on a disk. Storage is not used then. If you add it to a
	// stopped Hawser, a Job copies the disk into it.
	// +optional
	Bucket *Bucket `json:"bucket,omitempty"`
	// Config has broker configs, such as log.retention.hours.
	// +optional
	Config map[string]string `json:"config,omitempty"`
	// ConfigSecret names a Secret with the key server.properties, for broker configs that are secret. Config wins over it.
	// +optional
	ConfigSecret string `json:"configSecret,omitempty"`
	// CredentialsSecret names a Secret with the keys username and password: a SASL user that the operator logs in with. It needs ALTER and
	// ALTER_CONFIGS on the cluster, and CREATE, DELETE, ALTER and ALTER_CONFIGS on the mirror topics.
	// +optional
	CredentialsSecret string `json:"credentialsSecret,omitempty"`
	// Advertise is the HOST:PORT that Kafka clients connect to. Default: the name of the Service. With external, it is only for their first
	// connection, and the Service NAME leads to the listener EXTERNAL.
	// +optional
	Advertise string `json:"advertise,omitempty"`
	// ServiceType is the type of the Service. NodePort and LoadBalancer expose only the Kafka port, unless ExposeHTTP is set.
	// +kubebuilder:validation:Enum=ClusterIP;NodePort;LoadBalancer
	// +kubebuilder:default=ClusterIP
	// +optional
	ServiceType corev1.ServiceType `json:"serviceType,omitempty"`
	// NodePort is the node port of the Kafka port. Default: Kubernetes chooses one.
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=65535
	// +optional
	NodePort int32 `json:"nodePort,omitempty"`
	// ExternalTrafficPolicy is that of the Service. With Local, the broker sees the addresses of its clients.
	// +kubebuilder:validation:Enum=Cluster;Local
	// +optional
	ExternalTrafficPolicy corev1.ServiceExternalTrafficPolicy `json:"externalTrafficPolicy,omitempty"`
	// ExposeHTTP adds the HTTP port to a Service of the type NodePort or LoadBalancer. Unless the brokers require a login, everybody who
	// reaches it can use all but the links with a login and their copies.
	// +optional
	ExposeHTTP bool `json:"exposeHTTP,omitempty"`
	// ServiceAnnotations are added to the Service.
	// +optional
	ServiceAnnotations map[string]string `json:"serviceAnnotations,omitempty"`
	// ServiceMonitor lets the Prometheus Operator scrape the brokers.
	// +optional
	ServiceMonitor *ServiceMonitor `json:"serviceMonitor,omitempty"`
	// Resources are the CPU and memory of each broker.
	// +optional
	Resources corev1.ResourceRequirements `json:"resources,omitempty"`
	// Pod has more settings of the pods.
	// +optional
	Pod Pod `json:"pod,omitzero"`
}

// SecurityProtocol says how clients connect to a listener.
// +kubebuilder:validation:Enum=PLAINTEXT;SSL;SASL_PLAINTEXT;SASL_SSL
// +kubebuilder:validation:MaxLength=16
type SecurityProtocol string

// External is a second listener, on port 9094. It has a Service for each broker, and one for the first connection of a client.
type External struct {
	// Type of the Services.
	// +kubebuilder:validation:Enum=NodePort;LoadBalancer
	Type corev1.ServiceType `json:"type"`
	// Host is the name that a broker advertises, with {id} for its ID. Default: the address of its load balancer, or of its node.
	// +kubebuilder:validation:Pattern=`^[a-z0-9.-]*\{id\}[a-z0-9.-]*$`
	// +optional
	Host string `json:"host,omitempty"`
	// SecurityProtocol of the listener. Default: that of port 9092.
	// +optional
	SecurityProtocol SecurityProtocol `json:"securityProtocol,omitempty"`
	// Annotations are added to the Services. {id} in a value is the ID of the broker, or "bootstrap".
	// +optional
	Annotations map[string]string `json:"annotations,omitempty"`
	// NodePort is the node port of NAME-bootstrap. Broker N has this port plus N. Default: Kubernetes chooses them.
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=65435
	// +optional
	NodePort int32 `json:"nodePort,omitempty"`
	// ExternalTrafficPolicy is that of the Services. With Local, the brokers see the addresses of their clients.
	// +kubebuilder:validation:Enum=Cluster;Local
	// +optional
	ExternalTrafficPolicy corev1.ServiceExternalTrafficPolicy `json:"externalTrafficPolicy,omitempty"`
	// SourceRanges are the networks that may connect to the load balancers. Default: all.
	// +optional
	SourceRanges []string `json:"sourceRanges,omitempty"`
}

// TLS is a certificate.
type TLS struct {
	// Secret has the keys tls.crt and tls.key, and ca.crt if the certificate is from a private authority. Brokers load a renewed
	// certificate without a restart.
	// +kubebuilder:validation:MinLength=1
	Secret string `json:"secret"`
	// ExternalSecret has tls.crt and tls.key for the addresses of external or advertise, such as from a public authority.
	// +optional
	ExternalSecret string `json:"externalSecret,omitempty"`
}

// ServiceMonitor is the resource of the Prometheus Operator.
type ServiceMonitor struct {
	// Labels are those by which your Prometheus selects ServiceMonitors.
	// +optional
	Labels map[string]string `json:"labels,omitempty"`
	// Interval between two scrapes, such as 30s. Default: that of your Prometheus.
	// +optional
	Interval string `json:"interval,omitempty"`
}

// Pod has settings of the pods. Most are those of a PodSpec.
type Pod struct {
	// +optional
	Labels map[string]string `json:"labels,omitempty"`
	// +optional
	Annotations map[string]string `json:"annotations,omitempty"`
	// +optional
	ServiceAccountName string `json:"serviceAccountName,omitempty"`
	// +optional
	ImagePullSecrets []corev1.LocalObjectReference `json:"imagePullSecrets,omitempty"`
	// +kubebuilder:validation:Enum=Always;IfNotPresent;Never
	// +optional
	ImagePullPolicy corev1.PullPolicy `json:"imagePullPolicy,omitempty"`
	// +optional
	NodeSelector map[string]string `json:"nodeSelector,omitempty"`
	// +optional
	Tolerations []corev1.Toleration `json:"tolerations,omitempty"`
	// +optional
	Affinity *corev1.Affinity `json:"affinity,omitempty"`
	// TopologySpreadConstraints replace the default, which spreads several brokers over zones and nodes where that is possible.
	// +optional
	TopologySpreadConstraints []corev1.TopologySpreadConstraint `json:"topologySpreadConstraints,omitempty"`
	// +optional
	PriorityClassName string `json:"priorityClassName,omitempty"`
	// SecurityContext replaces the default, which has the user and group 65532.
	// +optional
	SecurityContext *corev1.PodSecurityContext `json:"securityContext,omitempty"`
	// +optional
	Env []corev1.EnvVar `json:"env,omitempty"`
	// Secrets are mounted at /etc/hawser-secrets/NAME, for configs that name a file.
	// +listType=set
	// +optional
	Secrets []string `json:"secrets,omitempty"`
}

// Storage is a disk.
type Storage struct {
	// Size of the disk. A larger size enlarges the PersistentVolumeClaim, if its StorageClass allows that. Default: 10Gi.
	// +kubebuilder:default="10Gi"
	// +optional
	Size resource.Quantity `json:"size,omitempty"`
	// ClassName is the StorageClass. Default: that of the Kubernetes cluster.
	// +optional
	ClassName *string `json:"className,omitempty"`
}

// Bucket is a store for all records. The metadata is in an external etcd.
type Bucket struct {
	// URL of the bucket, as s3://BUCKET/PREFIX?endpoint=https://HOST:PORT, azblob://CONTAINER/PREFIX?account=NAME or gs://BUCKET/PREFIX.
	// +kubebuilder:validation:Pattern=`^(s3|azblob|gs)://`
	URL string `json:"url"`
	// Etcd has the HOST:PORT of each member of the etcd.
	// +kubebuilder:validation:MinItems=1
	Etcd []string `json:"etcd"`
	// CredentialsSecret names a Secret with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AZURE_STORAGE_KEY. Default: the identity of the pod.
	// +optional
	CredentialsSecret string `json:"credentialsSecret,omitempty"`
	// CacheSize is the size of the local cache.
	// +kubebuilder:default="10Gi"
	// +optional
	CacheSize resource.Quantity `json:"cacheSize,omitempty"`
}

// Place is where the data of a Hawser is.
// +kubebuilder:validation:Enum=Disk;Migrating;Bucket
// +kubebuilder:validation:MaxLength=16
type Place string

// The places.
const (
	OnDisk    Place = "Disk"
	Migrating Place = "Migrating" // the disk has the data, and the bucket gets a copy
	InBucket  Place = "Bucket"
)

// HawserStatus is the cluster as it is.
type HawserStatus struct {
	// Storage is where the data is. Until it is Bucket, you can remove bucket, and the broker continues on its disk.
	// +optional
	Storage Place `json:"storage,omitempty"`
	// ClusterID is the Kafka cluster id.
	// +optional
	ClusterID string `json:"clusterID,omitempty"`
	// BootstrapServers is where Kafka clients in this Kubernetes cluster connect.
	// +optional
	BootstrapServers string `json:"bootstrapServers,omitempty"`
	// ExternalBootstrapServers is where Kafka clients outside of Kubernetes connect.
	// +optional
	ExternalBootstrapServers string `json:"externalBootstrapServers,omitempty"`
	// Brokers is the number of pods.
	// +optional
	Brokers *int32 `json:"brokers,omitempty"`
	// ReadyBrokers is the number of pods that are ready.
	// +optional
	ReadyBrokers *int32 `json:"readyBrokers,omitempty"`
	// Leaving has the IDs of the brokers that the operator is draining and removing.
	// +optional
	Leaving []int32 `json:"leaving,omitempty"`
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// HawserList is several of them.
// +kubebuilder:object:root=true
type HawserList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Hawser `json:"items"`
}
