package v1alpha1

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Hawser is a broker with a disk, or with a bucket.
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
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

// HawserSpec is the desired broker.
// +kubebuilder:validation:XValidation:rule="has(self.bucket) == has(oldSelf.bucket)",message="a broker cannot move between a disk and a bucket. Create a new Hawser, and mirror the topics to it"
type HawserSpec struct {
	// Image is the container image. A change restarts the broker.
	// +kubebuilder:validation:MinLength=1
	Image string `json:"image"`
	// Storage is the disk for all data. It is kept when the Hawser is deleted.
	// +optional
	Storage Storage `json:"storage,omitempty"`
	// Bucket keeps all records in an S3-compatible bucket instead of on a disk. Storage is not used then.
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
	// Advertise is the HOST:PORT that Kafka clients connect to. Default: the name of the Service.
	// +optional
	Advertise string `json:"advertise,omitempty"`
	// ServiceType is the type of the Service.
	// +kubebuilder:validation:Enum=ClusterIP;NodePort;LoadBalancer
	// +kubebuilder:default=ClusterIP
	// +optional
	ServiceType corev1.ServiceType `json:"serviceType,omitempty"`
	// Resources are the CPU and memory of the broker.
	// +optional
	Resources corev1.ResourceRequirements `json:"resources,omitempty"`
}

// Storage is a disk.
type Storage struct {
	// Size of the disk. It cannot be changed here: resize the PersistentVolumeClaim. Default: 10Gi.
	// +kubebuilder:default="10Gi"
	// +optional
	Size resource.Quantity `json:"size,omitempty"`
	// ClassName is the StorageClass. Default: that of the Kubernetes cluster.
	// +optional
	ClassName *string `json:"className,omitempty"`
}

// Bucket is a store for all records. The metadata is in an external etcd.
type Bucket struct {
	// URL of the bucket, as s3://BUCKET/PREFIX?endpoint=https://HOST:PORT.
	// +kubebuilder:validation:Pattern=`^s3://`
	URL string `json:"url"`
	// Etcd has the HOST:PORT of each member of the etcd.
	// +kubebuilder:validation:MinItems=1
	Etcd []string `json:"etcd"`
	// CredentialsSecret names a Secret with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Default: the role of the pod.
	// +optional
	CredentialsSecret string `json:"credentialsSecret,omitempty"`
	// CacheSize is the size of the local cache.
	// +kubebuilder:default="10Gi"
	// +optional
	CacheSize resource.Quantity `json:"cacheSize,omitempty"`
}

// HawserStatus is the broker as it is.
type HawserStatus struct {
	// ClusterID is the Kafka cluster id.
	// +optional
	ClusterID string `json:"clusterID,omitempty"`
	// BootstrapServers is where Kafka clients in this Kubernetes cluster connect.
	// +optional
	BootstrapServers string `json:"bootstrapServers,omitempty"`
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
