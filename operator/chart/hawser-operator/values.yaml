# Container image of the operator.
image: hawser-operator:0.1.0
imagePullPolicy: IfNotPresent
imagePullSecrets: []

# false: manage only the namespace of the release, with a Role. true: manage all namespaces, with a ClusterRole.
allNamespaces: false

# true: the operator may read nodes, with a ClusterRole. A Hawser with rackLabel needs that.
readNodes: false

# Time between two looks at a hawser cluster.
poll: 30s

resources:
  requests: {cpu: 10m, memory: 64Mi}
  limits: {memory: 256Mi}

# Where the operator runs, as in a pod.
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
