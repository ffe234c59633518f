"""Writes and reads records with Confluent's serializers.

    schemas.py write BOOTSTRAP REGISTRY N   writes to avro, proto and json, with schemas that have the fields f1 to fN
    schemas.py read BOOTSTRAP REGISTRY      prints each different value of these topics, in order
"""
import json
import sys

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

command, bootstrap, url = sys.argv[1:4]
registry = SchemaRegistryClient({"url": url, "basic.auth.user.info": "reader:secret"})


def order_class(fields):
    """Returns a message whose file imports another one. Both change with the fields, so both subjects get new versions."""
    pool, kinds = descriptor_pool.DescriptorPool(), descriptor_pb2.FieldDescriptorProto
    common = descriptor_pb2.FileDescriptorProto(name="shop/common.proto", package="shop", syntax="proto3")
    detail = common.message_type.add(name="Detail")
    for name in fields:
        detail.field.add(name=name, number=int(name[1:]), type=kinds.TYPE_STRING, label=kinds.LABEL_OPTIONAL)
    order = descriptor_pb2.FileDescriptorProto(name="order.proto", package="shop", syntax="proto3", dependency=[common.name])
    order.message_type.add(name="Order").field.add(name="detail", number=1, type=kinds.TYPE_MESSAGE, type_name=".shop.Detail",
                                                    label=kinds.LABEL_OPTIONAL)
    for file in common, order:
        pool.AddSerializedFile(file.SerializeToString())
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order"))


def write(n):
    fields = [f"f{i}" for i in range(1, n + 1)]
    value, order = {fields[-1]: "x"}, order_class(fields)
    avro = {"type": "record", "name": "Order", "fields": [{"name": name, "type": ["null", "string"], "default": None} for name in fields]}
    schema = {"title": "Order", "type": "object", "properties": {name: {"type": "string"} for name in fields}, "additionalProperties": False}
    failures = []
    producer = Producer({"bootstrap.servers": bootstrap, "on_delivery": lambda error, _: error and failures.append(error)})
    for topic, serializer, one in [("avro", AvroSerializer(registry, json.dumps(avro)), value),
                                   ("proto", ProtobufSerializer(order, registry), order(detail=value)),
                                   ("json", JSONSerializer(json.dumps(schema), registry), value)]:
        for _ in range(3):
            producer.produce(topic, serializer(one, SerializationContext(topic, MessageField.VALUE)))
    if producer.flush(120) or failures:
        sys.exit(f"not all records were written: {failures}")


def read():
    proto = ProtobufDeserializer(order_class([f"f{i}" for i in range(1, 10)]), schema_registry_client=registry)
    readers = {"avro": AvroDeserializer(registry), "json": JSONDeserializer(None, schema_registry_client=registry),
               "proto": lambda data, context: json_format.MessageToDict(proto(data, context))["detail"]}
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "unused", "enable.auto.commit": False, "enable.partition.eof": True,
                         "fetch.wait.max.ms": 50})
    consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING) for topic in readers])
    seen, unfinished = {topic: {} for topic in readers}, set(readers)
    while unfinished:
        record = consumer.poll(120)
        if record.error() and record.error().code() == KafkaError._PARTITION_EOF:
            unfinished.discard(record.topic())
        elif record.error():
            sys.exit(str(record.error()))
        else:
            value = readers[record.topic()](record.value(), SerializationContext(record.topic(), MessageField.VALUE))
            seen[record.topic()].update({name: True for name, text in value.items() if text == "x"})
    for topic, fields in seen.items():
        print(topic, *fields)


if command == "write":
    write(int(sys.argv[4]))
else:
    read()
