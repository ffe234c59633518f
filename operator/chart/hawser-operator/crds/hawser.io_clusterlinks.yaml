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
    - jsonPath: .status.protection
      name: Protection
      priority: 1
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
              adminSecret:
                description: AdminSecret names a Secret whose keys are the credentials
                  for fences and failbacks, such as sasl.jaas.config.
                type: string
              allowUnfenced:
                description: AllowUnfenced lets a link with liveFrom fail over from
                  a source that cannot be fenced. Both clusters then accept writes.
                type: boolean
              bootstrapNodePort:
                description: 'BootstrapNodePort is the node port of the port that
                  ExposeBootstrap adds. Default: Kubernetes chooses one.'
                format: int32
                maximum: 65535
                minimum: 1
                type: integer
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
              exposeBootstrap:
                description: |-
                  ExposeBootstrap adds the port of client.bootstrap.listener to the Services that are reachable from outside of Kubernetes. Everybody
                  who reaches it can connect to the source.
                type: boolean
              hawser:
                description: Hawser is the name of the Hawser that gets the mirror
                  topics, in the same namespace.
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: hawser cannot be changed. Create a new ClusterLink
                  rule: self == oldSelf
              live:
                description: |-
                  Live is the cluster that applications use: Source, Here for the Hawser, or Target for a standby with target.link.
                  A change from Source is a planned failover without loss, and a change back is the failback.
                  If a command has moved the link, the resource is not ready until this says the same.
                enum:
                - Source
                - Here
                - Target
                type: string
              liveFrom:
                description: |-
                  LiveFrom is the value of status.liveFrom when you change live. Each switch changes that, so an older resource cannot move the link.
                  The link moves only with it.
                type: string
              name:
                description: 'Name of the link on the Hawser. Default: the name of
                  this resource.'
                type: string
                x-kubernetes-validations:
                - message: name cannot be changed. Create a new ClusterLink
                  rule: self == oldSelf
              purpose:
                description: Purpose is what the link is for. It chooses the defaults
                  of a new link, and how its status and alerts judge it.
                enum:
                - Standby
                - Migration
                - Sharing
                type: string
              protect:
                description: |-
                  Protect makes the Hawser, or the target, the standby of the whole source, as --protect does. Config wins over the configs that it sets.
                  They stay if you remove this field.
                type: boolean
            required:
            - hawser
            type: object
          status:
            description: ClusterLinkStatus is the link as it is.
            properties:
              adminSecret:
                description: AdminSecret is the Secret whose credentials the link
                  has stored. They are deleted when the spec names none.
                type: string
              bootstrapServers:
                description: BootstrapServers is where Kafka clients in this Kubernetes
                  cluster connect to reach the live cluster.
                type: string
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
              liveFrom:
                description: LiveFrom is the value that spec.liveFrom needs for the
                  next move.
                type: string
              mirrorTopics:
                description: MirrorTopics is the number of mirror topics that are
                  not stopped.
                format: int32
                type: integer
              protectVersion:
                description: ProtectVersion identifies the spec and the Secret with
                  which protect and adminSecret were last applied.
                type: string
              protection:
                description: Protection is the state that hawser link status shows,
                  such as PROTECTED or FAILED_OVER.
                type: string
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
