"""Reads tokens and PEM files."""

import asyncio
import inspect
import os
import re
import ssl
import textwrap
from collections.abc import Awaitable, Callable
from pathlib import Path

import grpc

from .._errors import UnauthenticatedError, usage
from .._types import TLS, Pem

type TokenSource = str | Callable[[], str | Awaitable[str]]


async def read_token(source: TokenSource) -> str:
    try:
        # A plain function may block, so it stays off the event loop.
        result = await asyncio.to_thread(source) if callable(source) else source
        token = await result if inspect.isawaitable(result) else result
    except Exception as error:
        message, code = f"the token function raised {type(error).__name__}", grpc.StatusCode.UNAUTHENTICATED
        raise UnauthenticatedError(code, "AUTHENTICATION_REQUIRED", message, "Correct that function.") from error
    match = re.fullmatch(r"[\s\ufeff]*([!-~]*)\s*", token) if isinstance(token, str) else None
    if not match:
        raise usage("the token isn't one word of ASCII text", "Pass only the token, as a str and without 'Bearer'.")
    return match[1]


def channel_credentials(tls: TLS | None) -> grpc.ChannelCredentials | None:
    """Return None if neither the program nor the environment asks for TLS."""
    ca, cert, key = (
        getattr(tls, name, None) or os.environ.get(f"STREAMBUS_TLS_{name.upper()}") for name in ("ca", "cert", "key")
    )
    if not (tls or ca or cert or key):
        return None
    if bool(cert) != bool(key):
        remedy = "Pass both `cert` and `key`, or set both STREAMBUS_TLS_CERT and STREAMBUS_TLS_KEY."
        raise usage(f"the client's TLS {'key' if cert else 'certificate'} is missing", remedy)
    return grpc.ssl_channel_credentials(
        read_pem(ca, "CERTIFICATE") if ca else None,
        read_pem(key, "PRIVATE KEY") if key else None,
        read_pem(cert, "CERTIFICATE") if cert else None,
    )


def read_pem(source: Pem, kind: str) -> bytes:
    """Return the blocks of one kind in their standard form, however an editor has saved them."""
    if isinstance(source, str) and "-----BEGIN" in source:
        source = source.encode()
    name = "the PEM data" if isinstance(source, bytes) else os.fspath(source)
    try:
        content = source if isinstance(source, bytes) else Path(source).expanduser().read_bytes()
    except OSError as error:
        raise usage(f"can't read {name}: {error.strerror}", "Correct the path or its permissions.") from None
    # PEM is ASCII, so this also decodes UTF-16 and drops a byte order mark.
    text = content.replace(b"\0", b"").decode("ascii", "ignore")
    pem = ""
    for label, body in re.findall(rf"-----BEGIN ([A-Z ]*{kind})-----(.*?)-----END \1-----", text, re.DOTALL):
        if "ENCRYPTED" in label or ",ENCRYPTED" in body:
            raise usage(f"the key in {name} has a password", "Remove it with `openssl pkey -in OLD -out NEW`.")
        pem += f"-----BEGIN {label}-----\n{textwrap.fill(''.join(body.split()), 64)}\n-----END {label}-----\n"
    if not pem:
        raise usage(f"{name} has no complete {kind.lower()}", f"Use a PEM file with -----BEGIN {kind}-----.")
    if kind == "CERTIFICATE":
        try:
            ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).load_verify_locations(cadata=pem)
        except ssl.SSLError:
            raise usage(f"a certificate in {name} is damaged", "Copy the file again.") from None
    return pem.encode()
