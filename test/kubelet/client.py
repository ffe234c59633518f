"""An application outside of Kubernetes. A ledger is a file with the values that were acknowledged.

usage: client.py COMMAND ADDRESS TOPIC LEDGER [CONFIG=VALUE...]

  grant   gives the users of the suite their ACLs on Kafka
  create  creates the topic
  write   writes until SIGTERM, and appends to the ledger
  read    fails unless the topic has each value of the ledger once
  lacks   fails if the topic has a value of the ledger
"""
import collections
import signal
import sys
import time
import uuid

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import (AclBinding, AclOperation, AclPermissionType, AdminClient, NewTopic, ResourcePatternType,
                                   ResourceType)

PARTITIONS = 6
PATIENCE = 300  # seconds

command, address, topic, ledger = sys.argv[1:5]
config = {"bootstrap.servers": address, **dict(pair.split("=", 1) for pair in sys.argv[5:])}


def grant():
    topics, groups, cluster = (ResourceType.TOPIC, "*"), (ResourceType.GROUP, "*"), (ResourceType.BROKER, "kafka-cluster")
    rows = [
        ("app", (ResourceType.TOPIC, topic), "READ WRITE"),
        ("app", groups, "READ"),
        ("hawser-reader", topics, "READ DESCRIBE_CONFIGS"),
        ("hawser-reader", groups, "DESCRIBE DESCRIBE_CONFIGS"),
        ("hawser-reader", cluster, "DESCRIBE DESCRIBE_CONFIGS"),
        ("hawser-admin", topics, "ALL"),
        ("hawser-admin", groups, "READ DESCRIBE_CONFIGS ALTER_CONFIGS"),
        ("hawser-admin", cluster, "ALTER DESCRIBE DESCRIBE_CONFIGS ALTER_CONFIGS"),
    ]
    acls = [AclBinding(kind, name, ResourcePatternType.LITERAL, "User:" + user, "*", AclOperation[operation], AclPermissionType.ALLOW)
            for user, (kind, name), operations in rows for operation in operations.split()]
    admin = AdminClient(config)
    for future in admin.create_acls(acls, request_timeout=PATIENCE).values():
        future.result()


def create():
    admin = AdminClient(config)
    admin.create_topics([NewTopic(topic, PARTITIONS)], request_timeout=PATIENCE)[topic].result()


def write():
    stopped = []
    signal.signal(signal.SIGTERM, lambda *_: stopped.append(True))
    producer = Producer({**config, "enable.idempotence": True, "message.timeout.ms": 1800000, "sticky.partitioning.linger.ms": 0})
    with open(ledger, "a", buffering=1) as acknowledged:
        def delivered(error, message):
            if error:
                print("not acknowledged:", error, flush=True)
            else:
                print(message.value().decode(), file=acknowledged)

        while not stopped:
            try:
                producer.produce(topic, uuid.uuid4().hex, on_delivery=delivered)
            except KafkaException as error:  # a fenced topic refuses at once
                print("not acknowledged:", error, flush=True)
            time.sleep(0.1)
            producer.poll(0)
        producer.flush(30)


def values():
    consumer = Consumer({**config, "group.id": "reader", "enable.auto.commit": False, "enable.partition.eof": True})
    consumer.assign([TopicPartition(topic, n, OFFSET_BEGINNING) for n in range(PARTITIONS)])
    found, ended, deadline = collections.Counter(), set(), time.time() + PATIENCE
    while len(ended) < PARTITIONS:
        if time.time() > deadline:
            sys.exit(f"only the partitions {ended} of {topic} were read to their end")
        message = consumer.poll(1)
        if message is None:
            continue
        if not message.error():
            found[message.value().decode()] += 1
        elif message.error().code() == KafkaError._PARTITION_EOF:
            ended.add(message.partition())
        else:
            print(message.error())
    consumer.close()
    return found


def expect(times):
    with open(ledger) as lines:
        wanted = lines.read().split()
    found = values()
    counts = collections.Counter(found[value] for value in wanted)
    if set(counts) != {times}:
        sys.exit(f"{topic} at {address} must have each of {len(wanted)} records {times} times. Records by their count: {dict(counts)}")
    print(f"{topic} at {address} has {'each' if times else 'none'} of {len(wanted)} acknowledged records")


{"grant": grant, "create": create, "write": write, "read": lambda: expect(1), "lacks": lambda: expect(0)}[command]()
