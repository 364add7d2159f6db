"""Reads its share of `orders`, and writes a receipt for each."""
import os
import signal
import sys
import threading

from kafka import KafkaConsumer, KafkaProducer
from kafka.errors import KafkaConnectionError

brokers = os.environ.get("KAFKA_BROKERS", "127.0.0.1:9092").split(",")
group = os.environ.get("KAFKA_GROUP", "billing")
stop = threading.Event()
for number in (signal.SIGINT, signal.SIGTERM):
    signal.signal(number, lambda *_: stop.set())

producer = KafkaProducer(bootstrap_servers=brokers)
consumer = KafkaConsumer("orders", bootstrap_servers=brokers, group_id=group, auto_offset_reset="earliest")
while not stop.is_set():
    try:
        consumer.partitions_for_topic("orders")  # Version 3.0 can hang if it joins before it knows the partitions.
        batches = consumer.poll(timeout_ms=1000)
    except KafkaConnectionError as error:  # Raised if a broker is down while the client looks something up.
        print(f"trying again: {error}", file=sys.stderr)
        stop.wait(0.5)
        continue
    for orders in batches.values():
        for order in orders:
            producer.send("receipts", key=group.encode(), value=order.value).get()
            print(f"partition {order.partition}: {order.value.decode()}", flush=True)
consumer.close()
producer.close()
