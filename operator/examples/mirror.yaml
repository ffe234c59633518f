# A broker, a link to the Kafka cluster that you have, and a mirror topic.
apiVersion: hawser.io/v1alpha1
kind: Hawser
metadata:
  name: dr
spec:
  image: registry.example/hawser:0.1.0
  # Between two Kafkas, take four times what your producers write during the longest outage of the standby that hawser must bridge.
  storage: {size: 100Gi}
---
apiVersion: v1
kind: Secret
metadata:
  name: prod
stringData:
  sasl.jaas.config: org.apache.kafka.common.security.plain.PlainLoginModule required username="link" password="change-me";
---
apiVersion: hawser.io/v1alpha1
kind: ClusterLink
metadata:
  name: prod
spec:
  hawser: dr
  config:
    bootstrap.servers: broker-1.example:9094
    security.protocol: SASL_SSL
    sasl.mechanism: PLAIN
    consumer.offset.sync.enable: "true"
    consumer.offset.group.filters: '{"groupFilters": [{"name": "*", "patternType": "LITERAL", "filterType": "INCLUDE"}]}'
  configSecret: prod
---
apiVersion: hawser.io/v1alpha1
kind: MirrorTopic
metadata:
  name: orders
spec:
  link: prod
