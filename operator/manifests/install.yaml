---
# Source: hawser-operator/crds/hawser.io_clusterlinks.yaml
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: clusterlinks.hawser.io
spec:
  group: hawser.io
  names:
    kind: ClusterLink
    listKind: ClusterLinkList
    plural: clusterlinks
    singular: clusterlink
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.hawser
      name: Hawser
      type: string
    - jsonPath: .status.state
      name: State
      type: string
    - jsonPath: .status.mirrorTopics
      name: Mirrors
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          ClusterLink is a link from a Hawser to another Kafka cluster. When it is deleted, its active mirror topics fail over first, and stay as
          regular topics.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          spec:
            description: ClusterLinkSpec is the desired link.
            properties:
              clusterID:
                description: 'ClusterID is the expected id of the other cluster. Default:
                  the cluster that answers first.'
                type: string
              config:
                additionalProperties:
                  type: string
                description: Config has the configs of the link, such as bootstrap.servers.
                type: object
              configSecret:
                description: ConfigSecret names a Secret whose keys are configs of
                  the link, such as sasl.jaas.config.
                type: string
              hawser:
                description: Hawser is the name of the Hawser that gets the mirror
                  topics, in the same namespace.
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: hawser cannot be changed. Create a new ClusterLink
                  rule: self == oldSelf
              name:
                description: 'Name of the link on the Hawser. Default: the name of
                  this resource.'
                type: string
                x-kubernetes-validations:
                - message: name cannot be changed. Create a new ClusterLink
                  rule: self == oldSelf
            required:
            - hawser
            type: object
          status:
            description: ClusterLinkStatus is the link as it is.
            properties:
              clusterID:
                description: ClusterID is the id of the other cluster.
                type: string
              conditions:
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: |-
                        lastTransitionTime is the last time the condition transitioned from one status to another.
                        This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: |-
                        message is a human readable message indicating details about the transition.
                        This may be an empty string.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: |-
                        observedGeneration represents the .metadata.generation that the condition was set based upon.
                        For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date
                        with respect to the current state of the instance.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: |-
                        reason contains a programmatic identifier indicating the reason for the condition's last transition.
                        Producers of specific condition types may define expected values and meanings for this field,
                        and whether the values are considered a guaranteed API.
                        The value should be a CamelCase string.
                        This field may not be empty.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      maxLength: 316
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              configs:
                description: Configs are the names that were set from this resource.
                  One that is removed goes back to its default.
                items:
                  type: string
                type: array
              mirrorTopics:
                description: MirrorTopics is the number of mirror topics that are
                  not stopped.
                format: int32
                type: integer
              state:
                description: State is ACTIVE, PAUSED, UNAVAILABLE, FAILED or UNKNOWN.
                type: string
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}

---
# Source: hawser-operator/crds/hawser.io_hawsers.yaml
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: hawsers.hawser.io
spec:
  group: hawser.io
  names:
    kind: Hawser
    listKind: HawserList
    plural: hawsers
    singular: hawser
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.bootstrapServers
      name: Bootstrap
      type: string
    - jsonPath: .spec.image
      name: Image
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: Hawser is a broker with a disk, or with a bucket.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          spec:
            description: HawserSpec is the desired broker.
            properties:
              advertise:
                description: 'Advertise is the HOST:PORT that Kafka clients connect
                  to. Default: the name of the Service.'
                type: string
              bucket:
                description: Bucket keeps all records in an S3-compatible bucket instead
                  of on a disk. Storage is not used then.
                properties:
                  cacheSize:
                    anyOf:
                    - type: integer
                    - type: string
                    default: 10Gi
                    description: CacheSize is the size of the local cache.
                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                    x-kubernetes-int-or-string: true
                  credentialsSecret:
                    description: 'CredentialsSecret names a Secret with the keys AWS_ACCESS_KEY_ID
                      and AWS_SECRET_ACCESS_KEY. Default: the role of the pod.'
                    type: string
                  etcd:
                    description: Etcd has the HOST:PORT of each member of the etcd.
                    items:
                      type: string
                    minItems: 1
                    type: array
                  url:
                    description: URL of the bucket, as s3://BUCKET/PREFIX?endpoint=https://HOST:PORT.
                    pattern: ^s3://
                    type: string
                required:
                - etcd
                - url
                type: object
              config:
                additionalProperties:
                  type: string
                description: Config has broker configs, such as log.retention.hours.
                type: object
              configSecret:
                description: ConfigSecret names a Secret with the key server.properties,
                  for broker configs that are secret. Config wins over it.
                type: string
              credentialsSecret:
                description: |-
                  CredentialsSecret names a Secret with the keys username and password: a SASL user that the operator logs in with. It needs ALTER and
                  ALTER_CONFIGS on the cluster, and CREATE, DELETE, ALTER and ALTER_CONFIGS on the mirror topics.
                type: string
              image:
                description: Image is the container image. A change restarts the broker.
                minLength: 1
                type: string
              resources:
                description: Resources are the CPU and memory of the broker.
                properties:
                  claims:
                    description: |-
                      Claims lists the names of resources, defined in spec.resourceClaims,
                      that are used by this container.

                      This field depends on the
                      DynamicResourceAllocation feature gate.

                      This field is immutable. It can only be set for containers.
                    items:
                      description: ResourceClaim references one entry in PodSpec.ResourceClaims.
                      properties:
                        name:
                          description: |-
                            Name must match the name of one entry in pod.spec.resourceClaims of
                            the Pod where this field is used. It makes that resource available
                            inside a container.
                          type: string
                        request:
                          description: |-
                            Request is the name chosen for a request in the referenced claim.
                            If empty, everything from the claim is made available, otherwise
                            only the result of this request.
                          type: string
                      required:
                      - name
                      type: object
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  limits:
                    additionalProperties:
                      anyOf:
                      - type: integer
                      - type: string
                      pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                      x-kubernetes-int-or-string: true
                    description: |-
                      Limits describes the maximum amount of compute resources allowed.
                      More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/
                    type: object
                  requests:
                    additionalProperties:
                      anyOf:
                      - type: integer
                      - type: string
                      pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                      x-kubernetes-int-or-string: true
                    description: |-
                      Requests describes the minimum amount of compute resources required.
                      If Requests is omitted for a container, it defaults to Limits if that is explicitly specified,
                      otherwise to an implementation-defined value. Requests cannot exceed Limits.
                      More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/
                    type: object
                type: object
              serviceType:
                default: ClusterIP
                description: ServiceType is the type of the Service.
                enum:
                - ClusterIP
                - NodePort
                - LoadBalancer
                type: string
              storage:
                description: Storage is the disk for all data. It is kept when the
                  Hawser is deleted.
                properties:
                  className:
                    description: 'ClassName is the StorageClass. Default: that of
                      the Kubernetes cluster.'
                    type: string
                  size:
                    anyOf:
                    - type: integer
                    - type: string
                    default: 10Gi
                    description: 'Size of the disk. It cannot be changed here: resize
                      the PersistentVolumeClaim. Default: 10Gi.'
                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                    x-kubernetes-int-or-string: true
                type: object
            required:
            - image
            type: object
            x-kubernetes-validations:
            - message: a broker cannot move between a disk and a bucket. Create a
                new Hawser, and mirror the topics to it
              rule: has(self.bucket) == has(oldSelf.bucket)
          status:
            description: HawserStatus is the broker as it is.
            properties:
              bootstrapServers:
                description: BootstrapServers is where Kafka clients in this Kubernetes
                  cluster connect.
                type: string
              clusterID:
                description: ClusterID is the Kafka cluster id.
                type: string
              conditions:
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: |-
                        lastTransitionTime is the last time the condition transitioned from one status to another.
                        This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: |-
                        message is a human readable message indicating details about the transition.
                        This may be an empty string.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: |-
                        observedGeneration represents the .metadata.generation that the condition was set based upon.
                        For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date
                        with respect to the current state of the instance.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: |-
                        reason contains a programmatic identifier indicating the reason for the condition's last transition.
                        Producers of specific condition types may define expected values and meanings for this field,
                        and whether the values are considered a guaranteed API.
                        The value should be a CamelCase string.
                        This field may not be empty.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      maxLength: 316
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}

---
# Source: hawser-operator/crds/hawser.io_mirrortopics.yaml
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: mirrortopics.hawser.io
spec:
  group: hawser.io
  names:
    kind: MirrorTopic
    listKind: MirrorTopicList
    plural: mirrortopics
    singular: mirrortopic
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.link
      name: Link
      type: string
    - jsonPath: .spec.status
      name: Wanted
      type: string
    - jsonPath: .status.status
      name: Status
      type: string
    - jsonPath: .status.lag
      name: Lag
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: MirrorTopic is a read-only copy of a topic of another cluster.
          Stopped, it is a regular topic that accepts writes.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          spec:
            description: MirrorTopicSpec is the desired mirror topic.
            properties:
              config:
                additionalProperties:
                  type: string
                description: Config overrides configs that do not follow the source
                  topic.
                type: object
              deletionPolicy:
                default: Failover
                description: |-
                  DeletionPolicy is what happens to the topic when this resource is deleted. Failover keeps it as a regular topic. Delete deletes it with its
                  records. Keep changes nothing.
                enum:
                - Failover
                - Delete
                - Keep
                type: string
              link:
                description: Link is the name of the ClusterLink resource, in the
                  same namespace.
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: link cannot be changed. Create a new MirrorTopic
                  rule: self == oldSelf
              sourceTopic:
                description: 'SourceTopic is the name of the topic on the source cluster.
                  Default: topic without the prefix of the link.'
                type: string
              startWith:
                default: Create
                description: |-
                  StartWith is how a regular topic becomes the mirror topic. Create fails if the topic exists. Restore moves records that the source does not
                  have to a quarantine topic. Reverse waits until the other cluster reverses its mirror topic.
                enum:
                - Create
                - Restore
                - Reverse
                type: string
              status:
                default: Active
                description: Status is what the mirror topic should do. Stopped makes
                  it a regular topic that accepts writes.
                enum:
                - Active
                - Paused
                - Stopped
                type: string
              stopWith:
                default: Promote
                description: |-
                  StopWith is how it is stopped. Promote copies everything first, and needs the source cluster. Failover stops at once, for a disaster.
                  Reverse makes the source topic the mirror topic, and needs a bidirectional link.
                enum:
                - Promote
                - Failover
                - Reverse
                type: string
              topic:
                description: 'Topic is the name of the mirror topic. Default: the
                  name of this resource.'
                maxLength: 249
                type: string
                x-kubernetes-validations:
                - message: topic cannot be changed. Create a new MirrorTopic
                  rule: self == oldSelf
            required:
            - link
            type: object
          status:
            description: MirrorTopicStatus is the mirror topic as it is.
            properties:
              conditions:
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: |-
                        lastTransitionTime is the last time the condition transitioned from one status to another.
                        This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: |-
                        message is a human readable message indicating details about the transition.
                        This may be an empty string.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: |-
                        observedGeneration represents the .metadata.generation that the condition was set based upon.
                        For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date
                        with respect to the current state of the instance.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: |-
                        reason contains a programmatic identifier indicating the reason for the condition's last transition.
                        Producers of specific condition types may define expected values and meanings for this field,
                        and whether the values are considered a guaranteed API.
                        The value should be a CamelCase string.
                        This field may not be empty.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      maxLength: 316
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              lag:
                description: Lag is the number of records that are not copied yet.
                  It is absent while it is not known.
                format: int64
                type: integer
              status:
                description: Status is the state that the cluster reports, such as
                  ACTIVE or PENDING_STOPPED.
                type: string
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}

---
# Source: hawser-operator/templates/rbac.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: hawser-operator
  namespace: streaming
---
# Source: hawser-operator/templates/rbac.yaml
# What the operator needs in each namespace that it manages. Secrets are read by name, and never listed.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: hawser-operator
  namespace: streaming
rules:
  - apiGroups: [hawser.io]
    resources: [hawsers, clusterlinks, mirrortopics]
    verbs: [get, list, watch]
  - apiGroups: [hawser.io]
    resources: [clusterlinks, mirrortopics]
    verbs: [update]
  - apiGroups: [hawser.io]
    resources: [hawsers/status, clusterlinks/status, mirrortopics/status]
    verbs: [patch]
  - apiGroups: [hawser.io]
    resources: [hawsers/finalizers]
    verbs: [update]
  - apiGroups: [apps]
    resources: [statefulsets, deployments]
    verbs: [get, list, watch, create, patch]
  - apiGroups: [""]
    resources: [services]
    verbs: [create, patch]
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, patch]
---
# Source: hawser-operator/templates/rbac.yaml
# The lease with which one of several operators is chosen.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: hawser-operator-lease
  namespace: streaming
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [hawser-operator]
    verbs: [get, update]
  - apiGroups: ["", events.k8s.io]
    resources: [events]
    verbs: [create, patch]
---
# Source: hawser-operator/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: hawser-operator
  namespace: streaming
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: hawser-operator
subjects:
  - kind: ServiceAccount
    name: hawser-operator
    namespace: streaming
---
# Source: hawser-operator/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: hawser-operator-lease
  namespace: streaming
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: hawser-operator-lease
subjects:
  - kind: ServiceAccount
    name: hawser-operator
    namespace: streaming

---
# Source: hawser-operator/templates/deployment.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: hawser-operator
  namespace: streaming
  labels: {app.kubernetes.io/name: hawser-operator, app.kubernetes.io/instance: hawser-operator}
spec:
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: hawser-operator, app.kubernetes.io/instance: hawser-operator}
  template:
    metadata:
      labels: {app.kubernetes.io/name: hawser-operator, app.kubernetes.io/instance: hawser-operator}
    spec:
      serviceAccountName: hawser-operator
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: operator
          image: hawser-operator:0.1.0
          imagePullPolicy: IfNotPresent
          args:
            - --poll=30s
            - --namespace=streaming
          ports: [{name: health, containerPort: 8081}]
          livenessProbe: {httpGet: {path: /healthz, port: health}}
          readinessProbe: {httpGet: {path: /readyz, port: health}}
          resources: {"limits":{"memory":"256Mi"},"requests":{"cpu":"10m","memory":"64Mi"}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
