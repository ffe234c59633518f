links:
  - name: prod
    purpose: migration
    configs:
      bootstrap.servers: KAFKA
      security.protocol: SASL_PLAINTEXT
      sasl.mechanism: PLAIN
      sasl.jaas.config: ${file:testdata/admin.properties:sasl.jaas.config}
      target.link: new
      auto.create.mirror.topics.enable: true
      auto.create.mirror.topics.filters:
        topicFilters: [{name: "*", patternType: LITERAL, filterType: INCLUDE}]
  - name: new
    configs:
      bootstrap.servers: TARGET
      security.protocol: SASL_PLAINTEXT
      sasl.mechanism: PLAIN
      sasl.jaas.config: ${file:testdata/target.properties:sasl.jaas.config}
