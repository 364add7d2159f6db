"""Does what each job's value says, and prints each delivery and each acceptance that the broker has confirmed."""

import os

from confluent_kafka import AcknowledgeType, ShareConsumer

name = os.environ["KAFKA_GROUP"]
consumer = ShareConsumer({"bootstrap.servers": os.environ["KAFKA_BROKERS"], "group.id": name,
                          "share.acknowledgement.mode": "explicit"})
consumer.subscribe([name])
while True:
    accepted = []
    for job in consumer.poll(0.1):
        value, count = job.value().decode(), job.delivery_count()
        print("got", value, count, flush=True)
        if value.startswith("bad"):
            consumer.acknowledge(job, AcknowledgeType.REJECT)
        elif value.startswith("poison") or (value.startswith("flaky") and count == 1):
            consumer.acknowledge(job, AcknowledgeType.RELEASE)
        else:
            consumer.acknowledge(job, AcknowledgeType.ACCEPT)
            accepted.append((job.partition(), value, count))
    confirmed = {place.partition for place, error in consumer.commit_sync().items() if error is None}
    for partition, value, count in accepted:
        if partition in confirmed:
            print("done", value, count, flush=True)
