# Three brokers with an etcd and a bucket on one Linux machine, to try a cluster:
#   docker compose -f deploy/compose/cluster.yaml up --build
# Kafka clients connect to 127.0.0.1:9092, 9093 and 9094. The consoles are at ports 8090, 8091 and 8092.
# In production, use an etcd with three members, a bucket that is not on the same machine, and one machine for each broker.
x-broker: &broker
  image: hawser
  pull_policy: never
  network_mode: host
  restart: unless-stopped
  stop_grace_period: 2m # to hand over partitions and upload the last records
  depends_on: [etcd, bucket]
  environment: {AWS_ACCESS_KEY_ID: hawser, AWS_SECRET_ACCESS_KEY: hawser-secret}
services:
  broker1:
    <<: *broker
    build: {context: ../.., dockerfile: deploy/Dockerfile} # only here, because parallel builds of one tag can fail
    command: [serve, --node-id, '1', --data, /var/lib/hawser, --kafka, '127.0.0.1:9092', --http, '127.0.0.1:8090',
      --set, 'hawser.metadata.endpoints=127.0.0.1:2379', --set, hawser.store.fast.acks.enable=true,
      --set, hawser.store.passphrase=only-for-trying-hawser,
      --store, 's3://hawser/cluster?endpoint=http://127.0.0.1:7070']
  broker2:
    <<: *broker
    command: [serve, --node-id, '2', --data, /var/lib/hawser, --kafka, '127.0.0.1:9093', --http, '127.0.0.1:8091',
      --set, 'hawser.metadata.endpoints=127.0.0.1:2379', --set, hawser.store.fast.acks.enable=true,
      --set, hawser.store.passphrase=only-for-trying-hawser,
      --store, 's3://hawser/cluster?endpoint=http://127.0.0.1:7070']
  broker3:
    <<: *broker
    command: [serve, --node-id, '3', --data, /var/lib/hawser, --kafka, '127.0.0.1:9094', --http, '127.0.0.1:8092',
      --set, 'hawser.metadata.endpoints=127.0.0.1:2379', --set, hawser.store.fast.acks.enable=true,
      --set, hawser.store.passphrase=only-for-trying-hawser,
      --store, 's3://hawser/cluster?endpoint=http://127.0.0.1:7070']
  etcd:
    image: quay.io/coreos/etcd:v3.5.21
    network_mode: host
    restart: unless-stopped
    volumes: ['etcd:/data']
    command: [etcd, --data-dir, /data, --listen-client-urls, 'http://127.0.0.1:2379', --advertise-client-urls, 'http://127.0.0.1:2379']
  bucket:
    image: versity/versitygw:v1.8.0
    network_mode: host
    restart: unless-stopped
    volumes: ['records:/data/hawser'] # the directory is the bucket
    command: [--port, '127.0.0.1:7070', --access, hawser, --secret, hawser-secret, --keep-alive, posix, /data]
volumes: {etcd: {}, records: {}}
