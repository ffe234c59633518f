# Three members for hawser alone. Clients and members need a certificate of etcd's own CA. Hawser compacts it.
apiVersion: v1
kind: Service
metadata:
  name: etcd
  labels: {app.kubernetes.io/name: etcd}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # no member is ready before it has found another one
  selector: {app.kubernetes.io/name: etcd}
  ports:
    - {name: client, port: 2379}
    - {name: peer, port: 2380}
    - {name: metrics, port: 2381}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: etcd
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: etcd}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: etcd
spec:
  replicas: 3
  serviceName: etcd
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: etcd}
  template:
    metadata:
      labels: {app.kubernetes.io/name: etcd}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false # etcd would read ETCD_PORT and the like as flags
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - {maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app.kubernetes.io/name: etcd}}}
        - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app.kubernetes.io/name: etcd}}}
      containers:
        - name: etcd
          image: quay.io/coreos/etcd:v3.5.21
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: DOMAIN, value: etcd.$(NAMESPACE).svc}
          command:
            - etcd
            - --name=$(POD)
            - --data-dir=/var/lib/etcd/data
            - --initial-cluster=etcd-0=https://etcd-0.$(DOMAIN):2380,etcd-1=https://etcd-1.$(DOMAIN):2380,etcd-2=https://etcd-2.$(DOMAIN):2380
            - --initial-advertise-peer-urls=https://$(POD).$(DOMAIN):2380
            - --advertise-client-urls=https://$(POD).$(DOMAIN):2379
            - --listen-peer-urls=https://0.0.0.0:2380
            - --listen-client-urls=https://0.0.0.0:2379
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --client-cert-auth
            - --cert-file=/etc/etcd-tls/tls.crt
            - --key-file=/etc/etcd-tls/tls.key
            - --trusted-ca-file=/etc/etcd-tls/ca.crt
            - --peer-client-cert-auth
            - --peer-cert-file=/etc/etcd-tls/tls.crt
            - --peer-key-file=/etc/etcd-tls/tls.key
            - --peer-trusted-ca-file=/etc/etcd-tls/ca.crt
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: metrics, containerPort: 2381}
          readinessProbe: {httpGet: {path: /readyz, port: metrics}, periodSeconds: 5, timeoutSeconds: 5}
          resources:
            requests: {cpu: 200m, memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/etcd}
            - {name: tls, mountPath: /etc/etcd-tls, readOnly: true}
      volumes:
        - {name: tls, secret: {secretName: etcd-tls}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: # name a class with SSDs in storageClassName
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
