"""idle.py BOOTSTRAP TOPIC: for each line of stdin, an idempotent producer reads the metadata, writes the line, and prints the result."""
import sys

from confluent_kafka import Producer

client = Producer({"bootstrap.servers": sys.argv[1], "enable.idempotence": True, "client.id": "idle", "message.timeout.ms": 120000})
for line in sys.stdin:
    client.list_topics(sys.argv[2], 120)
    client.produce(sys.argv[2], line.strip(), partition=0, on_delivery=lambda error, _: print(error or "written", flush=True))
    client.flush()
