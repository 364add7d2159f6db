"""The event loop that all blocking clients share, and blocking methods made from those of streambus.aio."""

import asyncio
import functools
import os
import threading
from collections.abc import Callable, Coroutine
from concurrent.futures import Future
from typing import Any, Concatenate

from .._errors import usage

_lock = threading.Lock()
_loop: asyncio.AbstractEventLoop | None = None
_thread: threading.Thread | None = None
is_forked = False


class Facade[Inner]:
    def __init__(self, inner: Inner) -> None:
        self._inner = inner


def submit[Result](coroutine: Coroutine[Any, Any, Result]) -> Future[Result]:
    global _loop, _thread
    if not may_block():
        coroutine.close()
        require_may_block()
    with _lock:
        if _loop is None:
            _loop = asyncio.new_event_loop()
            _thread = threading.Thread(target=_loop.run_forever, name="streambus", daemon=True)
            _thread.start()
    return asyncio.run_coroutine_threadsafe(coroutine, _loop)


def wait[Result](coroutine: Coroutine[Any, Any, Result]) -> Result:
    future = submit(coroutine)
    try:
        return future.result()
    finally:
        # Ctrl-C ends the call too.
        future.cancel()


def blocking[Inner, **Arguments, Result](
    method: Callable[Concatenate[Inner, Arguments], Coroutine[Any, Any, Result]],
) -> Callable[Concatenate[Facade[Inner], Arguments], Result]:
    """Return the blocking form of an async method, with its signature and docstring."""

    @functools.wraps(method)
    def call(self: Facade[Inner], /, *args: Arguments.args, **kwargs: Arguments.kwargs) -> Result:
        return wait(method(self._inner, *args, **kwargs))

    return call


def wrapping[Inner, **Arguments, Result, Wrapped](
    method: Callable[Concatenate[Inner, Arguments], Result], wrap: Callable[[Result], Wrapped]
) -> Callable[Concatenate[Facade[Inner], Arguments], Wrapped]:
    """Return the blocking form of a method that creates an object of streambus.aio."""

    @functools.wraps(method)
    def call(self: Facade[Inner], /, *args: Arguments.args, **kwargs: Arguments.kwargs) -> Wrapped:
        async def create() -> Result:
            return method(self._inner, *args, **kwargs)

        return wrap(wait(create()))

    return call


def may_block() -> bool:
    """Return whether the event loop would go on while this thread waits for it."""
    return not is_forked and threading.current_thread() is not _thread


def require_may_block() -> None:
    if is_forked:
        remedy = "Connect only after the fork, or use multiprocessing's start method 'spawn'."
        raise usage("this process was forked from one that had connected, and lacks gRPC's threads", remedy)
    if not may_block():
        raise usage("a receipt's callback can't wait for the client", "Pass the work to another thread.")


def _note_fork() -> None:
    global is_forked
    is_forked = _loop is not None


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_note_fork)
