"""The options of `connect` that shape calls."""

import re
from dataclasses import dataclass

from .._errors import usage
from .batch import MAX_ANSWER_SECONDS
from .convert import duration


@dataclass(frozen=True, kw_only=True)
class Options:
    allow_plaintext_token: bool
    name: str | None
    connect_timeout: float | None
    send_timeout: float
    compression: str | None
    discovery: bool

    def __post_init__(self) -> None:
        if self.name is not None and not (isinstance(self.name, str) and re.fullmatch("[ -~]{1,64}", self.name)):
            raise usage(f"name is {self.name!r}", "Use 1 to 64 printable ASCII characters.")
        if self.connect_timeout is not None:
            duration("connect_timeout", self.connect_timeout)
        duration("send_timeout", self.send_timeout, MAX_ANSWER_SECONDS)
        if self.compression not in (None, "gzip"):
            raise usage(f"compression is {self.compression!r}", "Use 'gzip' or None.")
        if not isinstance(self.discovery, bool):
            raise usage(f"discovery is {self.discovery!r}", "Use True or False.")

    @property
    def metadata(self) -> tuple[tuple[str, str], ...]:
        # HTTP/2 forbids spaces at the ends of a value.
        return (("streambus-client-name", name),) if (name := (self.name or "").strip()) else ()
