links:
  - name: prod
    purpose: standby
    configs:
      bootstrap.servers: KAFKA
      security.protocol: SASL_PLAINTEXT
      sasl.mechanism: PLAIN
      sasl.jaas.config: ${file:testdata/admin.properties:sasl.jaas.config}
      target.link: new
  - name: new
    configs:
      link.mode: PUSH
      bootstrap.servers: TARGET
      security.protocol: SASL_PLAINTEXT
      sasl.mechanism: PLAIN
      sasl.jaas.config: ${file:testdata/target.properties:sasl.jaas.config}
