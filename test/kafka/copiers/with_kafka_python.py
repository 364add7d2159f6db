import itertools
import os

from kafka import KafkaConsumer, KafkaProducer, OffsetAndMetadata

name = os.environ["KAFKA_GROUP"]
brokers = os.environ["KAFKA_BROKERS"].split(",")
producer = KafkaProducer(bootstrap_servers=brokers, transactional_id=name)
producer.init_transactions()
consumer = KafkaConsumer("orders", bootstrap_servers=brokers, group_id=name, group_instance_id=name,
                         auto_offset_reset="earliest", enable_auto_commit=False, isolation_level="read_committed")
consumer.partitions_for_topic("orders")  # Version 3.0 can hang if it joins before it knows the partitions.
for count in itertools.count():
    polled = consumer.poll(timeout_ms=100)
    if not polled:
        continue
    ends = {partition: OffsetAndMetadata(orders[-1].offset + 1, "", -1) for partition, orders in polled.items()}
    for end in [producer.abort_transaction] * (count % 3 == 0) + [producer.commit_transaction]:
        producer.begin_transaction()
        for order in itertools.chain(*polled.values()):
            producer.send(name, order.value)
        producer.send_offsets_to_transaction(ends, name)
        producer.flush()
        end()
