"""Writes records.json. Run it in this directory after

    pip install 'confluent-kafka[avro,json,protobuf]==2.16.2' grpcio-tools
"""
import base64
import json
import os
import sys
import tempfile

import grpc_tools
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from grpc_tools import protoc

registry = SchemaRegistryClient.new_client({"url": "mock://"})
responses, records = {}, []


def record(kind, serializer, value, shown, text):
    """Serializes a value. text returns a schema as a registry does, which turns Protobuf descriptors into source text."""
    raw = serializer(value, SerializationContext(f"topic-{len(records)}", MessageField.VALUE))
    number = int.from_bytes(raw[1:5], "big")
    responses[f"/schemas/ids/{number}"] = response(registry.get_schema(number), None, text)
    records.append({"type": kind, "value": base64.b64encode(raw).decode(), "json": shown})


def response(schema, name, text):
    body = {"schema": text(schema, name)}
    if schema.schema_type != "AVRO":  # a registry leaves out the default
        body["schemaType"] = schema.schema_type
    for one in schema.references or []:
        body.setdefault("references", []).append(one.to_dict())
        found = registry.get_version(one.subject, one.version)
        responses[f"/subjects/{one.subject}/versions/{one.version}"] = {
            "subject": one.subject, "version": one.version, "id": found.schema_id, **response(found.schema, one.name, text)}
    return body


def as_registered(schema, _):
    return schema.schema_str


address = {"type": "record", "name": "Address", "namespace": "shop", "fields": [{"name": "city", "type": "string"}]}
registry.register_schema("address", Schema(json.dumps(address), "AVRO"))
order = {"type": "record", "name": "Order", "namespace": "shop", "fields": [
    {"name": "id", "type": "long"}, {"name": "note", "type": ["null", "string"]}, {"name": "to", "type": "shop.Address"},
    {"name": "state", "type": {"type": "enum", "name": "State", "symbols": ["NEW", "SHIPPED"]}},
    {"name": "sizes", "type": {"type": "array", "items": "double"}}]}
value = {"id": 9007199254740993, "note": "fragile", "to": {"city": "Z\u00fcrich"}, "state": "SHIPPED", "sizes": [1.5]}
schema = Schema(json.dumps(order), "AVRO", [SchemaReference("shop.Address", "address", 1)])
record("AVRO", AvroSerializer(registry, schema), value, value, as_registered)

schema = {"title": "Order", "type": "object", "properties": {"id": {"type": "integer"}, "item": {"type": "string"}}}
value = {"id": 7, "item": "rope"}
record("JSON", JSONSerializer(json.dumps(schema), registry), value, value, as_registered)

files = {
    "money.proto": 'syntax = "proto3";\npackage shop;\nmessage Money { int32 cents = 1; }\n',
    "order.proto": 'syntax = "proto3";\npackage shop;\nimport "money.proto";\nimport "google/protobuf/timestamp.proto";\n'
                   'message Ping { string host = 1; }\n'
                   'message Order {\n  map<string, string> tags = 1;\n'
                   '  message Line { string item_name = 1; Money price = 2; google.protobuf.Timestamp at = 3; int32 count = 4; }\n}\n'}
with tempfile.TemporaryDirectory() as work:
    for name, text in files.items():
        with open(os.path.join(work, name), "w") as file:
            file.write(text)
    protoc.main(["protoc", "-I" + work, "-I" + os.path.join(grpc_tools.__path__[0], "_proto"), "--python_out=" + work, *files])
    sys.path.append(work)
    import order_pb2
for value, shown in [
        (order_pb2.Ping(host="quay"), {"host": "quay"}),
        (order_pb2.Order.Line(item_name="anchor", price={"cents": 250}, at={"seconds": 60}),
         {"item_name": "anchor", "price": {"cents": 250}, "at": "1970-01-01T00:01:00Z", "count": 0})]:
    record("PROTOBUF", ProtobufSerializer(type(value), registry), value, shown, lambda _, name: files[name or "order.proto"])

with open("records.json", "w") as file:
    json.dump({"responses": responses, "records": records}, file, indent=1)
    file.write("\n")
