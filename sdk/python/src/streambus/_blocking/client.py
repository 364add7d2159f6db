"""The blocking client."""

import atexit
from collections.abc import Callable, Iterable
from typing import Self

from .. import aio
from .._types import TLS, Record
from . import bridge
from .bridge import Facade, wait, wrapping
from .consumer import Consumer
from .handles import Admin, Keys, Reader, Stream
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
    transactional_producer = wrapping(aio.Client.transactional_producer, lambda new: TransactionalProducer(wait(new)))
    keys = wrapping(aio.Client.keys, Keys)
    stream = wrapping(aio.Client.stream, Stream)

    def close(self) -> None:
        """Stop the consumers, flush, and disconnect. It raises what `flush` raises. The program's exit calls it too."""
        atexit.unregister(self.close)
        if not bridge.is_forked:
            wait(self._inner.close())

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
) -> Client:
    """Connect to the first broker that is serving. The client moves to the next when that one fails.

    Args:
        servers: The brokers' gRPC addresses, as a list or with commas. The default port is 10400.
        token: A token, or a function that is called again whenever a broker refuses its last token. The default is
            `STREAMBUS_TOKEN`.
        tls: Turns TLS on, as an address with `https://` does.
        allow_plaintext_token: Send the token to other machines even without TLS.

    Raises:
        UnavailableError: No broker is serving.
    """
    connecting = aio.connect(servers, token=token, tls=tls, allow_plaintext_token=allow_plaintext_token)
    return Client(wait(connecting.__aenter__()))
