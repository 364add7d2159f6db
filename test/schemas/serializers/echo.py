"""Reads each record of a file with Confluent's deserializer, and prints what its serializer makes of that value."""

import base64
import json
import sys

from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pool, message_factory

url, descriptor, path = sys.argv[1:]
registry = SchemaRegistryClient({"url": url})
file = descriptor_pool.DescriptorPool().AddSerializedFile(base64.b64decode(descriptor))
All = message_factory.GetMessageClass(file.message_types_by_name["All"])


def echoes(topic, records, schema=None):
    context = SerializationContext(topic, MessageField.VALUE)
    if schema is None:
        read, write = ProtobufDeserializer(All), ProtobufSerializer(All, registry)
    else:
        read, write = AvroDeserializer(registry, return_record_name=True), AvroSerializer(registry, schema)
    return [write(read(bytes.fromhex(record), context), context).hex() for record in records]


with open(path, encoding="utf-8") as cases:
    print(json.dumps([echoes(**case) for case in json.load(cases)]))
