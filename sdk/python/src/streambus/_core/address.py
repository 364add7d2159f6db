"""Reads the addresses of brokers."""

import re
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from ipaddress import ip_address
from itertools import islice

from .._errors import InvalidArgumentError, usage

DEFAULT_PORT = 10400
MAX_LEARNED = 256
_ADDRESS = re.compile(r"(?:(https?)://)?([\w.-]+|\[[0-9a-f:.]+\])(?::([0-9]{1,5}))?/?")


@dataclass(frozen=True)
class Address:
    host: str
    port: int
    is_https: bool = field(compare=False)

    def __str__(self) -> str:
        return f"{self.host}:{self.port}"

    @property
    def is_loopback(self) -> bool:
        try:
            return ip_address(self.host.strip("[]")).is_loopback
        except ValueError:
            return self.host == "localhost"


def parse_addresses(servers: str | Iterable[str]) -> list[Address]:
    if isinstance(servers, Mapping):
        raise usage("the addresses are a dict", 'Pass "HOST:PORT" or a list of those, and the options as keywords.')
    text = servers if isinstance(servers, str) else ",".join(servers)
    return [_parse(part.strip()) for part in text.strip().strip(",").split(",")]


def parse_learned(texts: Iterable[str], asked: Address) -> list[Address]:
    """Skip what is malformed, and the loopback addresses of another machine."""
    addresses = []
    for text in islice(texts, MAX_LEARNED):
        with suppress(InvalidArgumentError):
            addresses.append(_parse(text))
    return [address for address in addresses if asked.is_loopback or not address.is_loopback]


def _parse(text: str) -> Address:
    if "@" in text:
        raise usage("an address has a user name or password", "Remove it, and pass `token`.")
    match = _ADDRESS.fullmatch(text.lower())
    if not match or not 0 < (port := int(match[3] or DEFAULT_PORT)) < 65536:
        remedy = "Use HOST, HOST:PORT, [IPV6]:PORT or https://HOST:PORT, with a port from 1 to 65535."
        raise usage(f"the address is {text!r}", remedy)
    return Address(match[2], port, match[1] == "https")
