"""Sends and reads a record in each format with Confluent's serializers at their defaults."""

import json
import sys
from decimal import Decimal

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.longrunning.operations_proto_pb2 import Operation
from google.rpc.error_details_pb2 import QuotaFailure

servers, url, token = sys.argv[1:]
kafka = {
    "bootstrap.servers": servers,
    "security.protocol": "SASL_PLAINTEXT",
    "sasl.mechanism": "PLAIN",
    "sasl.username": "root",
    "sasl.password": token,
    "enable.metrics.push": False,
}
writing, reading = (SchemaRegistryClient({"url": url, "basic.auth.user.info": f"root:{token}"}) for _ in range(2))
money = {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}
avro = json.dumps({"type": "record", "name": "Order", "fields": [{"name": "total", "type": ["null", money]}]})
in_header = {"schema.id.serializer": header_schema_id_serializer}
Violation = QuotaFailure.Violation
cases = {
    "avro": (AvroSerializer(writing, avro), AvroDeserializer(reading), {"total": Decimal("120.50")}),
    "bytes": (AvroSerializer(writing, '"bytes"'), AvroDeserializer(reading), b"abc"),
    "json": (
        JSONSerializer('{"title": "Order", "required": ["total"]}', writing),
        JSONDeserializer(None, schema_registry_client=reading),
        {"total": 120.5},
    ),
    "imports": (
        ProtobufSerializer(Operation, writing),
        ProtobufDeserializer(Operation, schema_registry_client=reading),
        Operation(name="a", error={"code": 5}),
    ),
    "header": (
        ProtobufSerializer(Violation, writing, in_header),
        ProtobufDeserializer(Violation, schema_registry_client=reading),
        Violation(quota_value=120),
    ),
}

producer = Producer(kafka)
consumer = Consumer({**kafka, "group.id": "python"})
for name, (serialize, deserialize, value) in cases.items():
    topic, headers, errors = f"python-{name}", {}, []
    data = serialize(value, SerializationContext(topic, MessageField.VALUE, headers))
    producer.produce(topic, data, headers=headers, on_delivery=lambda error, _, errors=errors: errors.append(error))
    producer.flush(30)
    assert errors == [None], (name, errors)
    consumer.assign([TopicPartition(topic, 0, 0)])
    record = consumer.poll(30)
    assert deserialize(record.value(), SerializationContext(topic, MessageField.VALUE, record.headers())) == value
consumer.close()
