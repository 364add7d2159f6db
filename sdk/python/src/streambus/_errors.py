"""The exceptions, and their translation from gRPC."""

from urllib.parse import unquote

from grpc import StatusCode
from grpc.aio import AioRpcError


class StreamBusError(Exception):
    """A failure of the broker or the client.

    Attributes:
        code: The gRPC status code.
        name: The name in docs/reference/errors.md, such as `KEY_CHANGED`.
        remedy: What to do about it.
    """

    def __init__(self, code: StatusCode, name: str, message: str, remedy: str) -> None:
        super().__init__(code, name, message, remedy)
        self.code = code
        self.name = name
        self.remedy = remedy
        self._message = message

    def __str__(self) -> str:
        # The broker's messages already have the name and the remedy.
        text = self._message if self._message.startswith(self.name) else f"{self.name}: {self._message}"
        return text if self.remedy in text else f"{text.rstrip('.')}. {self.remedy}"


class InvalidArgumentError(StreamBusError, ValueError):
    """An argument is wrong, or the client is used in a wrong way."""


class NotFoundError(StreamBusError):
    """The topic, group or stream doesn't exist."""


class AlreadyExistsError(StreamBusError):
    """The name is taken."""


class AbortedError(StreamBusError):
    """Another change came first, as when the condition of a write doesn't hold."""


class UnauthenticatedError(StreamBusError):
    """The token is missing, wrong or expired."""


class PermissionDeniedError(StreamBusError):
    """The token lacks a right."""


class UnavailableError(StreamBusError):
    """No broker could serve the call in time. A write may still have succeeded."""


class SendTimeoutError(UnavailableError):
    """A record got no answer in time. Its name is `REQUEST_TIMED_OUT`.

    Attributes:
        may_be_stored: False if the record never left the client, so that sending it again can't store it twice.
    """

    may_be_stored = True


class PermanentError(Exception):
    """Raise it in a handler if another attempt at the record is useless."""


class RetryAfterError(Exception):
    """Raise it in the handler of a queue to replace the backoff before the job's next attempt.

    Attributes:
        seconds: How long the job waits. More than a day counts as a day.
    """

    def __init__(self, reason: str, seconds: float) -> None:
        super().__init__(reason, seconds)
        self.seconds = min(max(0, seconds), 86_400)

    def __str__(self) -> str:
        return str(self.args[0])


_CLASSES: dict[StatusCode, type[StreamBusError]] = {
    StatusCode.INVALID_ARGUMENT: InvalidArgumentError,
    StatusCode.NOT_FOUND: NotFoundError,
    StatusCode.ALREADY_EXISTS: AlreadyExistsError,
    StatusCode.ABORTED: AbortedError,
    StatusCode.UNAUTHENTICATED: UnauthenticatedError,
    StatusCode.PERMISSION_DENIED: PermissionDeniedError,
    StatusCode.UNAVAILABLE: UnavailableError,
    StatusCode.DEADLINE_EXCEEDED: UnavailableError,
}
# The library reports a broken connection or stream with any of these.
_BROKEN = {StatusCode.UNAVAILABLE, StatusCode.INTERNAL, StatusCode.CANCELLED, StatusCode.UNKNOWN}


def usage(message: str, remedy: str) -> StreamBusError:
    return InvalidArgumentError(StatusCode.INVALID_ARGUMENT, "USAGE", message, remedy)


def closed() -> StreamBusError:
    return usage("the client is closed", "Use it inside its `with` block, or connect again.")


def broken(message: str) -> StreamBusError:
    return UnavailableError(StatusCode.UNAVAILABLE, "NETWORK_EXCEPTION", message, "Check the broker and the network.")


def send_timed_out(message: str, *, may_be_stored: bool) -> SendTimeoutError:
    remedy = "It was not stored, so you can send it again."
    if may_be_stored:
        remedy = "It may still be stored, so check that before you send it again."
    error = SendTimeoutError(StatusCode.DEADLINE_EXCEEDED, "REQUEST_TIMED_OUT", message, remedy)
    error.may_be_stored = may_be_stored
    return error


def abortable(message: str) -> StreamBusError:
    return AbortedError(StatusCode.ABORTED, "TRANSACTION_ABORTABLE", message, "Run the transaction again.")


def refused(name: str, message: str, remedy: str) -> StreamBusError:
    return InvalidArgumentError(StatusCode.INVALID_ARGUMENT, name, message, remedy)


def is_missing(error: StreamBusError) -> bool:
    """Return whether a queue has lost its topic or its group."""
    return error.name in ("UNKNOWN_TOPIC_OR_PARTITION", "GROUP_ID_NOT_FOUND")


def trailer(error: AioRpcError, name: str) -> str:
    metadata = error.trailing_metadata()
    return unquote(metadata.get(name) or "") if metadata else ""


def from_grpc(error: AioRpcError) -> StreamBusError:
    code, message, name = error.code(), error.details() or "", trailer(error, "streambus-error")
    if not name and (code in _BROKEN or "RST_STREAM" in message):
        return broken(message)
    remedy = trailer(error, "streambus-remedy") if name else "Check that the address is a broker's gRPC port."
    return _CLASSES.get(code, StreamBusError)(code, name or "UNKNOWN_SERVER_ERROR", message, remedy)
