import asyncio
import ssl
import subprocess
import sys
import textwrap
import threading
import time
import uuid
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from itertools import islice
from typing import Self

import streambus
from streambus._blocking.bridge import wait

QUICK = streambus.Retry(attempts=3, min_backoff=0.01, max_backoff=0.02)


def new_topic(client: streambus.Client, partitions: int = 1, configs: dict[str, str | int] | None = None) -> str:
    name = f"python-{uuid.uuid4().hex}"
    client.admin.create_topic(name, partitions=partitions, configs=configs)
    return name


def until(condition: Callable[[], object]) -> None:
    """Poll until pytest's time limit."""
    while not condition():
        time.sleep(0.005)


def fill(client: streambus.Client, topic: str, *values: str, partition: int = 0) -> None:
    for value in values:
        client.write(topic, value, partition=partition)
    client.flush()


def texts(client: streambus.Client, topic: str, count: int | None = None) -> list[str]:
    """Return the values that are there, or wait for `count` of them."""
    with client.subscribe(topic, until_end=count is None) as records:
        return [record.text for record in islice(records, count)]


def committed(client: streambus.Client, name: str) -> list[int | None]:
    """Return a group's offsets in the topic of the same name. The group also reads its dead letters."""
    return [one.committed_offset for one in client.admin.describe_group(name).partitions if one.topic == name]


@contextmanager
def program(code: str, server: str, topic: str) -> Iterator[subprocess.Popen[str]]:
    head = f"import asyncio, os, signal, sys, streambus\nserver, topic = {server!r}, {topic!r}\n"
    head += "signal.signal(signal.SIGINT, signal.default_int_handler)\n"
    command, pipe = [sys.executable, "-c", head + textwrap.dedent(code)], subprocess.PIPE
    with subprocess.Popen(command, stdout=pipe, stderr=pipe, text=True) as child:
        try:
            yield child
        finally:
            child.kill()


class Proxy:
    """Forwards to the broker. It can end TLS, lose requests or answers, and cut or refuse connections."""

    def __init__(self, target: str, tls: ssl.SSLContext | None = None) -> None:
        self.loses_answers = False
        self.loses_requests = False
        self.refuses = False
        self.forwarded_bytes = 0
        self.reconnected = threading.Event()
        self._target = target.rsplit(":", 1)
        self._writers: list[asyncio.StreamWriter] = []
        self._server = wait(asyncio.start_server(self._serve, "127.0.0.1", 0, ssl=tls))
        self.address = f"127.0.0.1:{self._server.sockets[0].getsockname()[1]}"

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self._server.get_loop().call_soon_threadsafe(self._server.close)
        self.cut()

    def cut(self) -> None:
        async def cut() -> None:
            while self._writers:
                self._writers.pop().transport.abort()
            self.loses_answers = self.loses_requests = False
            self.reconnected.clear()

        wait(cut())

    async def _serve(self, requests: asyncio.StreamReader, client: asyncio.StreamWriter) -> None:
        if self.refuses:
            client.transport.abort()
            return
        answers, broker = await asyncio.open_connection(self._target[0], self._target[1])
        self._writers += [client, broker]
        self.reconnected.set()

        async def forward(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            with suppress(OSError):
                while (data := await reader.read(1 << 16)) and not writer.is_closing():
                    if not (self.loses_answers if reader is answers else self.loses_requests):
                        self.forwarded_bytes += len(data)
                        writer.write(data)
                        await writer.drain()
            writer.close()

        await asyncio.gather(forward(requests, broker), forward(answers, client))
