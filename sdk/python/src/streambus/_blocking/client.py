"""The blocking client."""

import atexit
from collections.abc import Callable, Iterable
from typing import Literal, Self

from .. import aio
from .._types import TLS, Record
from . import bridge
from .bridge import Facade, wait, wrapping
from .consumer import Consumer
from .handles import Admin, Keys, Reader, Stream
from .queue import Queue
from .sender import Sender
from .transactions import TransactionalProducer


class Client(Sender, Facade[aio.Client]):
    """A connection to a cluster, from `connect`. Threads can share it.

    Attributes:
        admin: Manages topics and groups.
    """

    def __init__(self, inner: aio.Client) -> None:
        Sender.__init__(self, inner._producer)
        Facade.__init__(self, inner)
        self.admin = Admin(inner.admin)
        atexit.register(self.close)

    subscribe = wrapping(aio.Client.subscribe, Reader[Record])
    consumer = wrapping(aio.Client.consumer, Consumer)
    queue = wrapping(aio.Client.queue, Queue)
    transactional_producer = wrapping(aio.Client.transactional_producer, lambda new: TransactionalProducer(wait(new)))
    keys = wrapping(aio.Client.keys, Keys)
    stream = wrapping(aio.Client.stream, Stream)

    def close(self, timeout: float | None = None) -> None:
        """Stop consumers and workers, wait for their handlers, flush, and disconnect. It raises what `flush` raises.

        The handlers can use the client until they end. If one of them calls this, it only flushes, and the rest follows
        in the background. It also runs at exit.

        Args:
            timeout: After this many seconds, the unfinished jobs and records go back without losing an attempt. Their
                handlers keep running, because nothing can cancel a thread.
        """
        if bridge.is_forked:
            atexit.unregister(self.close)
            return
        members = wait(self._inner._stop_members(timeout))
        if not wait(self._inner._is_in_handler()):
            atexit.unregister(self.close)
        for member in members:
            if member.iteration:
                member.iteration.end_if_unattended()
        wait(self._inner.close(timeout))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def connect(
    servers: str | Iterable[str] = "localhost",
    *,
    token: str | Callable[[], str] | None = None,
    tls: TLS | None = None,
    allow_plaintext_token: bool = False,
    name: str | None = None,
    connect_timeout: float | None = None,
    send_timeout: float = 120,
    compression: Literal["gzip"] | None = None,
    discovery: bool = True,
) -> Client:
    """Connect to the first broker that is serving. The client moves to the next when that one fails.

    Args:
        servers: The brokers' gRPC addresses, as a list or with commas. The default port is 10400.
        token: A token, or a function that is called again whenever a broker refuses its last token. The default is
            `STREAMBUS_TOKEN`.
        tls: Turns TLS on, as an address with `https://` does.
        allow_plaintext_token: Send the token to other machines even without TLS.
        name: The client's name in the console, with 1 to 64 printable ASCII characters.
        connect_timeout: The most seconds that this call takes. Without it, each address gets five.
        send_timeout: How many seconds a record may wait for its answer, at most 300.
        compression: `gzip` compresses records in both directions.
        discovery: Learn the other brokers' addresses. Turn it off behind a proxy, a tunnel or a load balancer.

    Raises:
        UnavailableError: No broker is serving.
    """
    connecting = aio.connect(
        servers,
        token=token,
        tls=tls,
        allow_plaintext_token=allow_plaintext_token,
        name=name,
        connect_timeout=connect_timeout,
        send_timeout=send_timeout,
        compression=compression,
        discovery=discovery,
    )
    return Client(wait(connecting.__aenter__()))
