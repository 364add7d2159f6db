"""Prints the descriptors that serializers expect a registry to have, in base64 by their paths."""

import base64
import importlib
import json
import pkgutil

import google.type

names = [f"google.type.{module.name}" for module in pkgutil.iter_modules(google.type.__path__)]
names += [f"confluent_kafka.schema_registry.confluent.{one}_pb2" for one in ["meta", "type.decimal", "type.variant"]]
files = [importlib.import_module(name).DESCRIPTOR for name in names]
print(json.dumps({file.name: base64.b64encode(file.serialized_pb).decode() for file in files}))
