"""The StreamBus client. Begin with `connect`, or with `streambus.aio.connect` for asyncio."""

from . import aio
from ._blocking.client import Client, connect
from ._blocking.consumer import Consumer
from ._blocking.handles import Admin, Keys, Reader, Stream
from ._blocking.receipt import Receipt
from ._blocking.sender import Sender
from ._blocking.transactions import Transaction, TransactionalProducer
from ._errors import (
    AbortedError,
    AlreadyExistsError,
    InvalidArgumentError,
    NotFoundError,
    PermanentError,
    PermissionDeniedError,
    SendTimeoutError,
    StreamBusError,
    UnauthenticatedError,
    UnavailableError,
)
from ._types import (
    TLS,
    Chunk,
    ClusterInfo,
    Data,
    Entry,
    GroupInfo,
    Headers,
    PartitionInfo,
    PartitionLag,
    Place,
    Record,
    Retry,
    Start,
    StreamInfo,
    TopicInfo,
    TopicPartition,
)
from ._version import __version__

__all__ = [
    "TLS",
    "AbortedError",
    "Admin",
    "AlreadyExistsError",
    "Chunk",
    "Client",
    "ClusterInfo",
    "Consumer",
    "Data",
    "Entry",
    "GroupInfo",
    "Headers",
    "InvalidArgumentError",
    "Keys",
    "NotFoundError",
    "PartitionInfo",
    "PartitionLag",
    "PermanentError",
    "PermissionDeniedError",
    "Place",
    "Reader",
    "Receipt",
    "Record",
    "Retry",
    "SendTimeoutError",
    "Sender",
    "Start",
    "Stream",
    "StreamBusError",
    "StreamInfo",
    "TopicInfo",
    "TopicPartition",
    "Transaction",
    "TransactionalProducer",
    "UnauthenticatedError",
    "UnavailableError",
    "__version__",
    "aio",
    "connect",
]
