"""The client for asyncio."""

import asyncio
from collections.abc import Callable, Generator, Iterable
from contextlib import suppress
from datetime import datetime, timedelta
from typing import Any, Literal, Self
from weakref import WeakSet

from .._core.assignment import Hook, Hooks
from .._core.connection import Connection
from .._core.convert import duration, milliseconds, set_from, to_start, whole
from .._core.credentials import TokenSource
from .._core.job import current_job
from .._core.member import Member
from .._core.options import Options
from .._core.producer import Producer
from .._core.subscription import deliveries
from .._core.transactor import Transactor
from .._core.worker import Worker, current_worker
from .._errors import StreamBusError, closed, usage
from .._proto import streambus_pb2 as pb
from .._types import TLS, Record, Retry, Start
from ._admin import Admin
from ._consumer import Consumer
from ._iteration import Iteration
from ._keys import Keys
from ._queue import Queue, Queues
from ._reader import Reader
from ._sender import Sender
from ._stream import Stream
from ._transactions import TransactionalProducer


class Client(Sender):
    """A connection to a cluster, from `connect`. The tasks of one event loop can share it.

    Attributes:
        admin: Manages topics and groups.
    """

    def __init__(self, connection: Connection) -> None:
        super().__init__(Producer(connection))
        self.admin = Admin(connection)
        self._connection = connection
        self._members: WeakSet[Member] = WeakSet()
        self._queues = Queues()
        self._closing: asyncio.Task[None] | None = None

    def subscribe(
        self,
        topic: str,
        *,
        start: Start = "earliest",
        partitions: Iterable[int] | None = None,
        filter: str | None = None,
        until_end: bool = False,
    ) -> Reader[Record]:
        """Read a topic without a group. After a lost connection, the reader resumes where it was.

        Args:
            topic: The topic.
            start: A datetime with a zone, a timedelta for how long ago, the next offset of each partition, or
                `earliest`, `latest`, `-15m`, `-10` or an ISO time.
            partitions: The default is all, including those that are added later.
            filter: The broker sends only records that match, as with `value.total > 100`.
            until_end: End at the records that are the newest when reading begins.
        """
        chosen = None if partitions is None else [whole("a partition", partition) for partition in partitions]
        if chosen == []:
            raise usage("partitions is empty", "Name at least one, or leave it out to read all.")
        request = pb.SubscribeRequest(
            topic=topic, start=to_start(start), partitions=chosen, filter=filter, until_end=until_end
        )
        return Reader(deliveries(self._connection, request))

    def consumer(
        self,
        group: str,
        topics: str | Iterable[str],
        *,
        start: str | datetime | timedelta = "earliest",
        filter: str | None = None,
        retry: Retry | None = None,
        dead_letters: str | None = None,
        concurrency: int = 1,
        instance_id: str | None = None,
        session_timeout: float = 10,
        progress_timeout: float = 300,
        buffer_bytes: int = 8 << 20,
        on_assign: Hook | None = None,
        on_revoke: Hook | None = None,
        on_lost: Hook | None = None,
    ) -> Consumer:
        """Return a member of a group, which joins when you run it or loop over it.

        Args:
            group: Its members share the partitions.
            topics: One name, or several.
            start: For partitions without a committed offset: a datetime with a zone, a timedelta for how long ago, or
                `earliest`, `latest`, `-15m`, `-10` or an ISO time.
            filter: The broker sends only records that match, as with `value.total > 100`.
            retry: The default is five attempts, with pauses from a second to a minute.
            dead_letters: The topic that gets a record after its last attempt. Without it, the partition stops there.
            concurrency: How many handlers run at once, each for another partition.
            instance_id: A name that survives restarts. A newer member with this name replaces the older one.
            session_timeout: After this many silent seconds, the member loses its partitions.
            progress_timeout: How many seconds a handler may take for one record.
            buffer_bytes: How much the broker sends ahead of the handlers.
            on_assign: Called with a `TopicPartition` before its first record. A hook that raises stops the consumer.
            on_revoke: Called after its last record, before another member gets it, and at a clean stop.
            on_lost: Called instead if another member may have the partition already. The default is `on_revoke`.
        """
        hooks = Hooks(on_assign, on_revoke, on_lost)
        for name, hook in hooks._asdict().items():
            if hook is not None and not callable(hook):
                raise usage(f"{name} is {hook!r}", "Pass a function that takes a TopicPartition.")
        retry = retry or Retry()
        if not isinstance(retry, Retry):
            raise usage(f"retry is {retry!r}", "Pass streambus.Retry(attempts=3), for example.")
        join = pb.ConsumeRequest.Join(
            group=group,
            topics=[topics] if isinstance(topics, str) else topics,
            filter=filter,
            instance_id=instance_id,
            buffer_bytes=whole("buffer_bytes", buffer_bytes, 1),
            session_timeout_ms=milliseconds("session_timeout", session_timeout),
            progress_timeout_ms=milliseconds("progress_timeout", progress_timeout),
            retry=pb.ConsumeRequest.Retry(
                attempts=whole("attempts", retry.attempts, 1),
                min_backoff_ms=milliseconds("min_backoff", retry.min_backoff),
                max_backoff_ms=milliseconds("max_backoff", retry.max_backoff),
                dead_letter_topic=dead_letters,
            ),
        )
        set_from(join, start)
        member = Member(self._connection, join, whole("concurrency", concurrency, 1), hooks)
        self._members.add(member)
        return Consumer(member)

    def queue(self, name: str, *, topic: str | None = None, partitions: int = 1) -> Queue:
        """Return a handle for a work queue. It is created at first use, with its topic and one for dead letters.

        Args:
            name: The name of the queue, and of its share group.
            topic: The topic that has the jobs. The default is the queue's name.
            partitions: How many the topic gets if it has to be created.
        """
        opening = pb.OpenQueueRequest(queue=name, topic=topic or name, partitions=whole("partitions", partitions, 1))
        return Queue(self._connection, self, opening, self._queues)

    async def transactional_producer(self, transactional_id: str, *, timeout: float = 30) -> TransactionalProducer:
        """Take over a transactional id, which fences older producers and aborts what they have left open.

        Keep the id across restarts, and give each process its own. A transaction may take `timeout` seconds.
        """
        transactor = Transactor(self._connection, transactional_id, milliseconds("timeout", timeout))
        await transactor.prepare()
        return TransactionalProducer(transactor)

    def keys(self, topic: str) -> Keys:
        """Return a handle to read and write a topic by key. The topic needs the setting `key.index`."""
        return Keys(self._connection, topic)

    def stream(self, path: str, *, topic: str = "streams") -> Stream:
        """Return a handle for a stream, which need not exist yet."""
        return Stream(self._connection, topic, path)

    async def close(self, timeout: float | None = None) -> None:
        """Stop consumers and workers, wait for their handlers, flush, and disconnect. It raises what `flush` raises.

        The handlers can use the client until they end. If one of them calls this, it only flushes, and the rest follows
        in the background.

        Args:
            timeout: After this many seconds, the handlers are cancelled, and their jobs and records go back without
                losing an attempt. Cancelling this call does that too.
        """
        await self._stop_members(timeout)
        if not await self._is_in_handler():
            return await self._close(timeout)

        async def close_later() -> None:
            # The producer has logged each failure.
            with suppress(StreamBusError):
                await self._close(timeout)

        if self._closing is None:
            self._closing = asyncio.create_task(close_later())
        return await self.flush()

    async def _close(self, timeout: float | None) -> None:
        try:
            for member in list(self._members):
                if isinstance(member.iteration, Iteration):
                    member.iteration.end_if_unattended()
            try:
                await self._wait_for_runners(timeout)
            finally:
                for runner in self._runners():
                    runner.abandon()
                await self._wait_for_runners(None)
            await self._producer.close()
        finally:
            self._producer.abandon(closed())
            await self._connection.close()

    def _runners(self) -> list[Member | Worker]:
        runners: list[Member | Worker] = [*self._members, *self._queues.workers]
        return [runner for runner in runners if runner.task and not runner.task.done()]

    async def _wait_for_runners(self, timeout: float | None) -> None:
        if tasks := [runner.task for runner in self._runners() if runner.task]:
            await asyncio.wait(tasks, timeout=timeout)

    async def _is_in_handler(self) -> bool:
        job, runners = current_job.get(), self._runners()
        return current_worker.get() in runners or bool(job and job.is_handling and job.member in runners)

    async def _stop_members(self, timeout: float | None) -> list[Member]:
        if timeout is not None and timeout != 0:
            duration("timeout", timeout)
        for worker in self._queues.workers:
            worker.stop()
        for member in self._members:
            member.stop()
        return list(self._members)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


class Connecting:
    """The result of `connect`. Await it, or use it with `async with`."""

    def __init__(self, create: Callable[[], Connection]) -> None:
        self._create = create

    def __await__(self) -> Generator[Any, None, Client]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> Client:
        connection = self._create()
        try:
            await connection.open()
        except BaseException:
            await connection.close()
            raise
        self._client = Client(connection)
        return self._client

    async def __aexit__(self, *_: object) -> None:
        await self._client.close()


def connect(
    servers: str | Iterable[str] = "localhost",
    *,
    token: TokenSource | None = None,
    tls: TLS | None = None,
    allow_plaintext_token: bool = False,
    name: str | None = None,
    connect_timeout: float | None = None,
    send_timeout: float = 120,
    compression: Literal["gzip"] | None = None,
    discovery: bool = True,
) -> Connecting:
    """Connect as `streambus.connect` does, with `await` or `async with`. The token function may be async."""
    options = Options(
        allow_plaintext_token=allow_plaintext_token,
        name=name,
        connect_timeout=connect_timeout,
        send_timeout=send_timeout,
        compression=compression,
        discovery=discovery,
    )
    return Connecting(lambda: Connection(servers, token, tls, options))
