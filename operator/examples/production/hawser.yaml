apiVersion: hawser.io/v1alpha1
kind: Hawser
metadata:
  name: main
spec:
  image: registry.example/hawser:0.1.0
  replicas: 3
  rackLabel: topology.kubernetes.io/zone
  bucket:
    url: s3://hawser/main?endpoint=https://s3.example
    etcd: [etcd-0.etcd.streaming.svc:2379, etcd-1.etcd.streaming.svc:2379, etcd-2.etcd.streaming.svc:2379]
    credentialsSecret: main-bucket
  tls: {secret: main-tls, externalSecret: main-external-tls}
  securityProtocol: SASL_SSL
  configSecret: main-config
  credentialsSecret: main-admin
  # Applications connect to broker-bootstrap.dr.example:30090, and then to broker-1.dr.example:30091 and so on.
  # Point these names at the nodes, or use the type LoadBalancer.
  external: {type: NodePort, nodePort: 30090, host: 'broker-{id}.dr.example'}
  config:
    authorizer.class.name: org.apache.kafka.metadata.authorizer.StandardAuthorizer
    super.users: User:broker;User:admin
    hawser.backup.url: s3://hawser-backups/main?endpoint=https://s3.example
    hawser.store.key.file: /etc/hawser-secrets/main-key/hawser.key
    hawser.metadata.security.protocol: SSL
    hawser.metadata.ssl.keystore.location: /etc/hawser-secrets/main-etcd/client.pem
    hawser.metadata.ssl.truststore.location: /etc/hawser-secrets/main-etcd/ca.crt
  pod:
    secrets: [main-key, main-etcd]
  serviceMonitor: {interval: 15s}
  resources:
    requests: {cpu: 250m, memory: 2Gi}
    limits: {memory: 2Gi}
