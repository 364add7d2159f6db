"""The soak's client in librdkafka. load.ts describes its lines. It has the library's default settings."""

import os
import sys
import threading

from confluent_kafka import Consumer, Producer

servers, topic = sys.argv[1:]
login = {
    "bootstrap.servers": servers,
    "security.protocol": "SASL_SSL",
    "ssl.ca.location": os.environ["STREAMBUS_TLS_CA"],
    "sasl.mechanism": "SCRAM-SHA-256",
    "sasl.username": "shop",
    "sasl.password": os.environ["STREAMBUS_TOKEN"],
    "enable.metrics.push": False,
}
producer = Producer(login)


def say(*words):
    os.write(1, (" ".join(map(str, words)) + "\n").encode())


def report(line, error, record):
    if error is None:
        say("stored", line, record.partition(), record.offset())
    else:
        say("failed", line, error.name())


def consume():
    consumer = Consumer({**login, "group.id": topic, "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    while True:
        record = consumer.poll()
        if record.error() is None:
            say("end", topic, record.partition(), record.offset(), 1, record.value().decode())
        else:
            print(record.error(), file=sys.stderr)


def deliver():
    while True:
        producer.poll(1)


for work in (consume, deliver):
    threading.Thread(target=work, daemon=True).start()
for number, text in enumerate(sys.stdin):
    key, value = text.split()
    producer.produce(topic, value, key, on_delivery=lambda error, record, line=number: report(line, error, record))
