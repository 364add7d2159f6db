import itertools
import os

from confluent_kafka import Consumer, Producer, TopicPartition

name = os.environ["KAFKA_GROUP"]
common = {"bootstrap.servers": os.environ["KAFKA_BROKERS"]}
producer = Producer({**common, "transactional.id": name})
producer.init_transactions()
consumer = Consumer({**common, "group.id": name, "group.instance.id": name,
                     "auto.offset.reset": "earliest", "enable.auto.commit": False})
consumer.subscribe(["orders"])
for count in itertools.count():
    orders = [order for order in consumer.consume(100, 0.1) if not order.error()]
    if not orders:
        continue
    ends = {order.partition(): TopicPartition("orders", order.partition(), order.offset() + 1) for order in orders}
    for end in [producer.abort_transaction] * (count % 3 == 0) + [producer.commit_transaction]:
        producer.begin_transaction()
        for order in orders:
            producer.produce(name, order.value())
        producer.send_offsets_to_transaction(list(ends.values()), consumer.consumer_group_metadata())
        producer.flush()
        end()
