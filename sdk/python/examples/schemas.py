"""Writes and reads an Avro record with Confluent's serializer and the broker's registry."""

import json
import os

from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.serialization import MessageField, SerializationContext

import streambus

SERVER = os.environ.get("STREAMBUS_TEST_SERVER", "localhost:10400")
REGISTRY = os.environ.get("STREAMBUS_TEST_REGISTRY", "http://127.0.0.1:9400/v1/registry")
FIELDS = [{"name": "id", "type": "string"}, {"name": "cents", "type": "long"}]

registry = SchemaRegistryClient({"url": REGISTRY})
encode = AvroSerializer(registry, json.dumps({"type": "record", "name": "Order", "fields": FIELDS}))
decode = AvroDeserializer(registry)
context = SerializationContext("orders-avro", MessageField.VALUE)

with streambus.connect(SERVER) as client:
    client.admin.create_topic("orders-avro", exist_ok=True)
    # The first call registers the schema as orders-avro-value.
    partition, offset = client.send("orders-avro", encode({"id": "a-1", "cents": 1250}, context))
    with client.subscribe("orders-avro", partitions=[partition], start={partition: offset}) as records:
        order = decode(next(records).value, context)
        print(order["id"], order["cents"])
