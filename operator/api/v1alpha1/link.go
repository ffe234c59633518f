package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// ClusterLink is a link from a Hawser to another Kafka cluster. When it is deleted, its active mirror topics fail over first, and stay as
// regular topics.
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name="Hawser",type=string,JSONPath=`.spec.hawser`
// +kubebuilder:printcolumn:name="State",type=string,JSONPath=`.status.state`
// +kubebuilder:printcolumn:name="Mirrors",type=integer,JSONPath=`.status.mirrorTopics`
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name="Protection",type=string,priority=1,JSONPath=`.status.protection`
// +kubebuilder:printcolumn:name="Message",type=string,priority=1,JSONPath=`.status.conditions[?(@.type=="Ready")].message`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type ClusterLink struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec   ClusterLinkSpec   `json:"spec"`
	Status ClusterLinkStatus `json:"status,omitempty"`
}

// ClusterLinkSpec is the desired link.
type ClusterLinkSpec struct {
	// Hawser is the name of the Hawser that gets the mirror topics, in the same namespace.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="hawser cannot be changed. Create a new ClusterLink"
	Hawser string `json:"hawser"`
	// Name of the link on the Hawser. Default: the name of this resource.
	// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="name cannot be changed. Create a new ClusterLink"
	// +optional
	Name string `json:"name,omitempty"`
	// ClusterID is the expected id of the other cluster. Default: the cluster that answers first.
	// +optional
	ClusterID string `json:"clusterID,omitempty"`
	// Purpose is what the link is for. It chooses the defaults of a new link, and how its status and alerts judge it.
	// +kubebuilder:validation:Enum=Standby;Migration;Sharing
	// +optional
	Purpose string `json:"purpose,omitempty"`
	// Live is the cluster that applications use: Source, Here for the Hawser, or Target for a standby with target.link.
	// A change from Source is a planned failover without loss, and a change back is the failback.
	// If a command has moved the link, the resource is not ready until this says the same.
	// +kubebuilder:validation:Enum=Source;Here;Target
	// +optional
	Live string `json:"live,omitempty"`
	// LiveFrom is the value of status.liveFrom when you change live. Each switch changes that, so an older resource cannot move the link.
	// The link moves only with it.
	// +optional
	LiveFrom string `json:"liveFrom,omitempty"`
	// AllowUnfenced lets a link with liveFrom fail over from a source that cannot be fenced. Both clusters then accept writes.
	// +optional
	AllowUnfenced bool `json:"allowUnfenced,omitempty"`
	// ExposeBootstrap adds the port of client.bootstrap.listener to the Services that are reachable from outside of Kubernetes. Everybody
	// who reaches it can connect to the source.
	// +optional
	ExposeBootstrap bool `json:"exposeBootstrap,omitempty"`
	// BootstrapNodePort is the node port of the port that ExposeBootstrap adds. Default: Kubernetes chooses one.
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=65535
	// +optional
	BootstrapNodePort int32 `json:"bootstrapNodePort,omitempty"`
	// Protect makes the Hawser, or the target, the standby of the whole source, as --protect does. Config wins over the configs that it sets.
	// They stay if you remove this field.
	// +optional
	Protect bool `json:"protect,omitempty"`
	// AdminSecret names a Secret whose keys are the credentials for fences and failbacks, such as sasl.jaas.config.
	// +optional
	AdminSecret string `json:"adminSecret,omitempty"`
	// Config has the configs of the link, such as bootstrap.servers.
	// +optional
	Config map[string]string `json:"config,omitempty"`
	// ConfigSecret names a Secret whose keys are configs of the link, such as sasl.jaas.config.
	// +optional
	ConfigSecret string `json:"configSecret,omitempty"`
}

// ClusterLinkStatus is the link as it is.
type ClusterLinkStatus struct {
	// State is ACTIVE, PAUSED, UNAVAILABLE, FAILED or UNKNOWN.
	// +optional
	State string `json:"state,omitempty"`
	// ClusterID is the id of the other cluster.
	// +optional
	ClusterID string `json:"clusterID,omitempty"`
	// Protection is the state that hawser link status shows, such as PROTECTED or FAILED_OVER.
	// +optional
	Protection string `json:"protection,omitempty"`
	// LiveFrom is the value that spec.liveFrom needs for the next move.
	// +optional
	LiveFrom string `json:"liveFrom,omitempty"`
	// BootstrapServers is where Kafka clients in this Kubernetes cluster connect to reach the live cluster.
	// +optional
	BootstrapServers string `json:"bootstrapServers,omitempty"`
	// MirrorTopics is the number of mirror topics that are not stopped.
	// +optional
	MirrorTopics int32 `json:"mirrorTopics"`
	// Configs are the names that were set from this resource. One that is removed goes back to its default.
	// +optional
	Configs []string `json:"configs,omitempty"`
	// ProtectVersion identifies the spec and the Secret with which protect and adminSecret were last applied.
	// +optional
	ProtectVersion string `json:"protectVersion,omitempty"`
	// AdminSecret is the Secret whose credentials the link has stored. They are deleted when the spec names none.
	// +optional
	AdminSecret string `json:"adminSecret,omitempty"`
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// ClusterLinkList is several of them.
// +kubebuilder:object:root=true
type ClusterLinkList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []ClusterLink `json:"items"`
}
