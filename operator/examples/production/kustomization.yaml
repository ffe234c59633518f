# A standby for a whole Kafka: three brokers, etcd, TLS, logins, backups, a protecting link, monitors and alert rules.
# docs/kubernetes.md has the steps. Run ./make-secrets first.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: streaming
resources:
  - etcd.yaml
  - hawser.yaml
  - link.yaml
  # These need the Prometheus Operator, as serviceMonitor in hawser.yaml does.
  - etcd-monitor.yaml
  - rules.yaml
generatorOptions: {disableNameSuffixHash: true}
secretGenerator:
  - {name: main-bucket, envs: [secrets/bucket.env]}
  - {name: main-admin, literals: [username=admin], files: [password=secrets/admin-password]}
  - {name: main-config, files: [secrets/server.properties]}
  - {name: main-key, files: [secrets/hawser.key]}
  - {name: main-tls, files: [tls.crt=secrets/brokers.crt, tls.key=secrets/brokers.key, ca.crt=secrets/ca.crt]}
  - {name: main-external-tls, files: [tls.crt=secrets/external.crt, tls.key=secrets/external.key]}
  - {name: main-etcd, files: [client.pem=secrets/etcd-client.pem, ca.crt=secrets/etcd-ca.crt]}
  - {name: etcd-tls, files: [tls.crt=secrets/etcd.crt, tls.key=secrets/etcd.key, ca.crt=secrets/etcd-ca.crt]}
  - {name: prod-reader, files: [sasl.jaas.config=secrets/kafka-reader.jaas, ssl.truststore.certificates=secrets/kafka-ca.crt]}
  - {name: prod-admin, files: [sasl.jaas.config=secrets/kafka-admin.jaas]}
