apiVersion: hawser.io/v1alpha1
kind: ClusterLink
metadata:
  name: prod
spec:
  hawser: main
  protect: true
  # To fail over or back, change live, and set liveFrom to the present status.liveFrom.
  live: Source
  liveFrom: source-0
  config:
    bootstrap.servers: broker-1.example:9094
    security.protocol: SASL_SSL
    sasl.mechanism: SCRAM-SHA-512
  configSecret: prod-reader
  adminSecret: prod-admin
