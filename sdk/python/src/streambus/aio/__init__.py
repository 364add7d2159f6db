"""The StreamBus client for asyncio. Records, options and errors are those of `streambus`."""

from ._admin import Admin
from ._client import Client, connect
from ._consumer import Consumer
from ._keys import Keys
from ._queue import Queue
from ._reader import Reader
from ._receipt import Receipt
from ._sender import Sender
from ._stream import Stream
from ._transactions import Transaction, TransactionalProducer

__all__ = [
    "Admin",
    "Client",
    "Consumer",
    "Keys",
    "Queue",
    "Reader",
    "Receipt",
    "Sender",
    "Stream",
    "Transaction",
    "TransactionalProducer",
    "connect",
]
