# Three brokers with etcd and a bucket, with TLS, a login, racks, and addresses outside of Kubernetes.
apiVersion: hawser.io/v1alpha1
kind: Hawser
metadata:
  name: main
spec:
  image: registry.example/hawser:0.1.0
  replicas: 3
  bucket:
    url: s3://hawser/main?endpoint=https://s3.example
    etcd: [etcd-1.example:2379, etcd-2.example:2379, etcd-3.example:2379]
    credentialsSecret: main-bucket
  rackLabel: topology.kubernetes.io/zone
  # For main.NAMESPACE.svc, *.main-brokers.NAMESPACE.svc and the external addresses. cert-manager writes such a Secret.
  tls: {secret: main-tls}
  securityProtocol: SASL_SSL
  configSecret: main-config
  credentialsSecret: main-admin
  external: {type: LoadBalancer}
  resources:
    requests: {cpu: "1", memory: 1Gi}
---
apiVersion: v1
kind: Secret
metadata:
  name: main-bucket
stringData: {AWS_ACCESS_KEY_ID: hawser, AWS_SECRET_ACCESS_KEY: change-me}
---
apiVersion: v1
kind: Secret
metadata:
  name: main-admin
stringData: {username: admin, password: change-me}
---
apiVersion: v1
kind: Secret
metadata:
  name: main-config
stringData:
  # The brokers log in to each other as "broker". The operator logs in as "admin", and can add more users.
  server.properties: |
    sasl.mechanism.inter.broker.protocol=PLAIN
    sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
      username="broker" password="change-me-too" user_broker="change-me-too" user_admin="change-me";
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
    super.users=User:broker;User:admin
