# The part of prometheus.yml that scrapes hawser.
rule_files: [alerts.yml]
scrape_configs:
  - job_name: hawser
    scrape_interval: 15s
    static_configs:
      - targets: ['localhost:8090']
        labels: {cluster: dr} # the same for all brokers of a cluster
