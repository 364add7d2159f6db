"""The driver of the shared behaviour test and the benchmark; see test/sdk/README.md."""

import asyncio
import logging
import os
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path

import streambus
from streambus import Client, Record, StreamBusError


def say(*words: object) -> None:
    print(" ".join(map(str, words)) + "\n", end="", flush=True)


def start() -> str | datetime:
    from_ms = os.environ.get("DRIVER_FROM_MS")
    return datetime.fromtimestamp(0, UTC) + timedelta(milliseconds=int(from_ms)) if from_ms else "earliest"


def seconds(variable: str) -> float | None:
    return int(os.environ[variable]) / 1000 if variable in os.environ else None


def hook(word: str) -> Callable[[streambus.TopicPartition], None] | None:
    return (lambda partition: say(word, *partition)) if os.environ.get("DRIVER_HOOKS") == "on" else None


def describe(record: Record) -> tuple[object, ...]:
    return record.topic, record.partition, record.offset, record.attempt, record.text


def at_end_of_input(action: Callable[[], None]) -> None:
    def watch() -> None:
        # Reading sys.stdin would hold a lock that the interpreter needs to exit.
        while os.read(0, 4096):
            pass
        action()

    threading.Thread(target=watch, daemon=True).start()


def stop_at_end_of_input(client: Client, stop: Callable[[], None]) -> None:
    limit = seconds("DRIVER_CLOSE_MS")
    at_end_of_input(stop if limit is None else lambda: client.close(limit))


def obey(client: Client, value: str) -> None:
    if value == "close":
        client.close()
    if value in ("close", "forward"):
        time.sleep(0.3)
        client.send("results", value)
    if value == "hang":
        time.sleep(3600)
    if value == "wrapped":
        raise RuntimeError from BaseExceptionGroup("", [OSError("the disk is full")])


def produce(client: Client, topic: str) -> None:
    def report(number: int, receipt: streambus.Receipt) -> None:
        try:
            say("stored", number, *receipt.result())
        except StreamBusError as error:
            say("failed", number, error.name)

    with ThreadPoolExecutor(1) as reporter:
        for number, line in enumerate(sys.stdin.buffer):
            key, _, value = line.rstrip(b"\n").partition(b" ")
            try:
                reporter.submit(report, number, client.write(topic, value, key=key))
            except StreamBusError as error:
                reporter.submit(say, "failed", number, error.name)
    # Each failure has its line already.
    with suppress(StreamBusError):
        client.flush()


def subscribe(client: Client, topic: str) -> None:
    with client.subscribe(topic, start=start()) as records:
        at_end_of_input(records.close)
        for record in records:
            say("record", record.partition, record.offset, record.text)


def create_consumer(client: Client, group: str, topic: str, dead: str | None) -> streambus.Consumer:
    retry = streambus.Retry(attempts=3, min_backoff=0.01, max_backoff=0.05)
    consumer = client.consumer(
        group,
        topic,
        retry=retry,
        dead_letters=dead,
        start=start(),
        instance_id=os.environ.get("DRIVER_INSTANCE_ID"),
        on_assign=hook("assigned"),
        on_revoke=hook("revoked"),
        on_lost=hook("lost"),
    )
    stop_at_end_of_input(client, consumer.stop)
    return consumer


def refuse_poison(record: Record) -> None:
    if record.value == b"poison":
        raise ValueError("the record is poison")


def consume(client: Client, group: str, topic: str, dead: str, work_ms: str) -> None:
    def handle(record: Record) -> None:
        say("begin", *describe(record))
        if record.value == b"crash":
            os._exit(3)
        time.sleep(int(work_ms) / 1000)
        obey(client, record.text)
        refuse_poison(record)
        say("end", *describe(record))

    create_consumer(client, group, topic, dead).run(handle)


def consume_batches(client: Client, group: str, topic: str, dead: str, most: str) -> None:
    def handle(records: list[Record]) -> None:
        say("batch", records[0].topic, records[0].partition, len(records))
        for record in records:
            say("begin", *describe(record))
        for record in records:
            refuse_poison(record)
        for record in records:
            say("end", *describe(record))

    create_consumer(client, group, topic, dead).run_batches(handle, max_records=int(most))


def iterate(client: Client, group: str, topic: str) -> None:
    with create_consumer(client, group, topic, None) as consumer:
        for record in consumer:
            say("end", *describe(record))


def transform(client: Client, group: str, topic: str, dead: str, to: str, transactional_id: str) -> None:
    def copy(record: Record, transaction: streambus.Transaction) -> None:
        transaction.write(to, record.value, key=record.key)
        refuse_poison(record)

    client.transactional_producer(transactional_id).transform(create_consumer(client, group, topic, dead), copy)


def add(client: Client, name: str) -> None:
    for key, value, when in map(str.split, sys.stdin):
        span = timedelta(milliseconds=int(when.lstrip("@")))
        at = datetime.fromtimestamp(0, UTC) + span if when.startswith("@") else None
        queue = client.queue(name)
        job_id = queue.add(value, key=key, headers={"from": "driver"}, at=at, delay=None if at else span)
        say("added", job_id, queue.why(job_id).reason)
    info = client.queue(name).describe()
    say("unfinished", info.waiting + info.delayed)


def work(client: Client, name: str, concurrency: str, timeout_ms: str) -> None:
    failures: dict[str, Callable[[], Exception]] = {
        "poison": lambda: ValueError("the job is poison"),
        "reject": lambda: streambus.PermanentError("the job is useless"),
        "later": lambda: streambus.RetryAfterError("the job is early", 3600),
    }

    def handle(job: streambus.Job) -> None:
        words = job.id, job.attempt, (job.key or b"").decode(), job.text
        say("begin", *words)
        if job.text in failures:
            raise failures[job.text]()
        obey(client, job.text)
        if job.text.isdigit() and job.attempt == 1:
            time.sleep(int(job.text) / 1000)
        say("end", *words)

    queue, retry = client.queue(name), streambus.Retry(attempts=3, min_backoff=0.01, max_backoff=0.05)
    stop_at_end_of_input(client, queue.stop)
    timeout = int(timeout_ms) / 1000
    queue.work(handle, concurrency=int(concurrency), order_by="key", retry=retry, dead_letters="dead", timeout=timeout)


async def work_on_one_thread(servers: str, name: str, concurrency: str, timeout_ms: str) -> None:
    async def handle(job: streambus.Job) -> None:
        words = job.id, job.attempt, (job.key or b"").decode(), job.text
        say("begin", *words)
        if job.text.startswith("block-"):
            await asyncio.sleep(0.01)
            time.sleep(int(job.text.removeprefix("block-")) / 1000)
            await asyncio.sleep(0.01)
        say("end", *words)

    async with streambus.aio.connect(servers) as client:
        queue = client.queue(name)
        at_end_of_input(queue.stop)
        await queue.work(handle, concurrency=int(concurrency), timeout=int(timeout_ms) / 1000)


def redrive(client: Client, name: str, condition: str) -> None:
    redriven = client.queue(name).redrive(filter=condition)
    say("redriven", redriven.sent, redriven.missing)


def measure(write: Callable[..., object], flush: Callable[[], object], topic: str, count: str, size: str) -> None:
    keys, value = [f"key-{index}".encode() for index in range(1000)], b"x" * int(size)
    for _ in ("warm-up", "measured"):
        began = time.perf_counter()
        for index in range(int(count)):
            write(topic, value, key=keys[index % 1000])
        flush()
    say("seconds", f"{time.perf_counter() - began:.6f}")


def bench(client: Client, *load: str) -> None:
    measure(client.write, client.flush, *load)


def bench_kafka(servers: str, *load: str) -> None:
    import google_crc32c
    from kafka import KafkaProducer
    from kafka.record import default_records

    # kafka-python needs a native checksum to be fast, and the one that it looks for has the LGPL.
    default_records.calc_crc32c = lambda data: google_crc32c.value(bytes(data))
    # Its batches may grow as large as ours.
    producer = KafkaProducer(
        bootstrap_servers=servers.split(","), enable_idempotence=True, acks="all", batch_size=256 << 10, linger_ms=5
    )
    measure(producer.send, producer.flush, *load)
    producer.close()


def export_spans(endpoint: str) -> None:
    from opentelemetry import trace
    from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter
    from opentelemetry.sdk.resources import Resource
    from opentelemetry.sdk.trace import TracerProvider, export, sampling

    provider = TracerProvider(sampling.ALWAYS_ON, Resource({"service.name": "driver-python"}))
    exporter = OTLPSpanExporter(f"{endpoint.rstrip('/')}/v1/traces")
    provider.add_span_processor(export.BatchSpanProcessor(exporter, schedule_delay_millis=100))
    trace.set_tracer_provider(provider)


COMMANDS: dict[str, Callable[..., None]] = {
    "produce": produce,
    "subscribe": subscribe,
    "consume": consume,
    "consume-batches": consume_batches,
    "iterate": iterate,
    "transform": transform,
    "add": add,
    "work": work,
    "redrive": redrive,
    "bench": bench,
}


def connect(servers: str) -> Client:
    token_file = os.environ.get("DRIVER_TOKEN_FILE")
    return streambus.connect(
        servers,
        token=Path(token_file).read_text if token_file else None,
        name=os.environ.get("DRIVER_NAME"),
        connect_timeout=seconds("DRIVER_CONNECT_TIMEOUT_MS"),
        send_timeout=seconds("DRIVER_SEND_TIMEOUT_MS") or 120,
        compression="gzip" if os.environ.get("DRIVER_COMPRESSION") == "gzip" else None,
        discovery=os.environ.get("DRIVER_DISCOVERY") != "off",
    )


def main(command: str, servers: str, *arguments: str) -> None:
    if command == "bench-kafka":
        bench_kafka(servers, *arguments)
        return
    if endpoint := os.environ.get("DRIVER_OTLP_ENDPOINT"):
        export_spans(endpoint)
    logging.basicConfig()
    if os.environ.get("DRIVER_ONE_THREAD") == "on":
        asyncio.run(work_on_one_thread(servers, *arguments))
        return
    try:
        with connect(servers) as client:
            COMMANDS[command](client, *arguments)
    except StreamBusError as error:
        say("error", error.name)
        sys.exit(str(error))


if __name__ == "__main__":
    main(*sys.argv[1:])
