"""Writes an Avro, a Protobuf and a JSON Schema record with the serialisers of confluent-kafka.

    produce.py BOOTSTRAP REGISTRY TOPIC prefix|header

Each value's schema refers to another schema. The script prints the key and the value of each record in JSON.
The working directory receives the generated code.
"""

import decimal
import importlib
import json
import pathlib
import subprocess
import sys

from confluent_kafka import Producer, schema_registry
from confluent_kafka.schema_registry import Schema, SchemaReference
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import json_format

bootstrap, url, topic, place = sys.argv[1:]
registry = schema_registry.SchemaRegistryClient({"url": url})


def settings(kind):
    return {
        "schema.id.serializer": getattr(schema_registry, f"{place}_schema_id_serializer"),
        "subject.name.strategy": lambda context, _: f"{topic}-{kind}-{context.field}",
    }


def referring(kind, schema, name, referenced):
    subject = f"{topic}/{kind} customer"  # The name must be escaped in a URL.
    registry.register_schema(subject, Schema(json.dumps(referenced), kind))
    return Schema(json.dumps(schema), kind, [SchemaReference(name, subject, 1)])


def record(name, /, **fields):
    return {"type": "record", "name": name, "fields": [{"name": n, "type": t} for n, t in fields.items()]}


def avro():
    order = record(
        "shop.Order",
        id="long",
        customer="crm.Customer",
        total={"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2},
        state={"type": "enum", "name": "State", "symbols": ["NEW", "PAID"]},
        items={"type": "array", "items": {"type": "map", "values": "double"}},
        note=["null", "string"],
    )
    schema = referring("AVRO", order, "crm.Customer", record("crm.Customer", name="string", vip="boolean"))
    value = {
        "id": 2**53 + 1,
        "customer": {"name": 'Zoë "<b>"', "vip": True},
        "total": decimal.Decimal("-12.50"),
        "state": "PAID",
        "items": [{"tea": 2.5}, {}],
        "note": None,
    }
    return [
        (AvroSerializer(registry, '"string"', conf=settings("avro")), "alice", "alice"),
        (AvroSerializer(registry, schema, conf=settings("avro")), value, {**value, "total": "-12.50"}),
    ]


def protobuf():
    protoc = [sys.executable, "-m", "grpc_tools.protoc", f"-I{pathlib.Path(__file__).parent}"]
    subprocess.run([*protoc, "--python_out=.", "customer.proto", "order.proto"], check=True)
    sys.path.append(".")
    order = importlib.import_module("order_pb2")
    value = {
        "order_id": str(-(2**53) - 1),
        "customer": {"name": "Zoë"},
        "state": "PAID",
        "changes": [1, -300],
        "prices": {"tea": 2.5, "": 0},
        "token": "AP8=",
        "kilograms": 0.1,
        "placed_at": "2026-01-31T12:00:00.500Z",
        "valid_for": "-1.500s",
        "extra": {"tags": ["a", None, {"b": 1}]},
        "rating": 0,
        "mask": "a.bC,d",
        "details": [
            {"@type": "type.googleapis.com/crm.Customer", "name": "Bob"},
            {"@type": "type.googleapis.com/google.protobuf.Duration", "value": "3s"},
        ],
    }
    return [
        (ProtobufSerializer(kind, registry, settings("protobuf")), json_format.ParseDict(data, kind()), data)
        for kind, data in ((order.Key, {"id": -7}), (order.Events.Placed, value))
    ]


def json_schema():
    draft = {"$schema": "http://json-schema.org/draft-07/schema#"}  # Apicurio Registry requires it.
    order = {**draft, "type": "object", "properties": {"customer": {"$ref": "customer.json"}}}
    schema = referring("JSON", order, "customer.json", {**draft, "type": "string"})
    value = {"customer": "Zoë", "items": [1, 2]}
    return [
        (JSONSerializer(json.dumps({**draft, "type": "integer"}), registry, conf=settings("json")), 7, 7),
        (JSONSerializer(schema, registry, conf=settings("json")), value, value),
    ]


producer = Producer({"bootstrap.servers": bootstrap})
for parts in (avro(), protobuf(), json_schema()):
    headers = []
    key, value = (
        serialize(data, SerializationContext(topic, field, headers))
        for (serialize, data, _), field in zip(parts, (MessageField.KEY, MessageField.VALUE))
    )
    producer.produce(topic, key=key, value=value, headers=headers)
    print(json.dumps([expected for _, _, expected in parts]))
sys.exit(producer.flush(60))
