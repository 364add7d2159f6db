"""The StreamBus client. Begin with `connect`, or with `streambus.aio.connect` for asyncio."""

from . import aio
from ._blocking.client import Client, connect
from ._blocking.consumer import Consumer
from ._blocking.handles import Admin, Keys, Reader, Stream
from ._blocking.queue import Queue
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
    RetryAfterError,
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
    Explanation,
    GroupInfo,
    Headers,
    Job,
    PartitionInfo,
    PartitionLag,
    Place,
    QueueInfo,
    Record,
    Redriven,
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
    "Explanation",
    "GroupInfo",
    "Headers",
    "InvalidArgumentError",
    "Job",
    "Keys",
    "NotFoundError",
    "PartitionInfo",
    "PartitionLag",
    "PermanentError",
    "PermissionDeniedError",
    "Place",
    "Queue",
    "QueueInfo",
    "Reader",
    "Receipt",
    "Record",
    "Redriven",
    "Retry",
    "RetryAfterError",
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
