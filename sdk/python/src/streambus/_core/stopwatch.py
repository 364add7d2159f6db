"""Measures the time of an attempt, without the time for which its neighbours block the event loop."""

from collections.abc import Awaitable, Callable, Generator
from dataclasses import dataclass, field
from time import monotonic
from typing import Any

# Shorter steps are ordinary work. Leaving those out too would stop the watches of a busy worker.
_BLOCKING_SECONDS = 0.01


@dataclass
class Activity:
    """What the handlers of one worker do to the event loop."""

    blocked_seconds: float = 0
    # When the loop last began a handler's step, or was free.
    alive_at: float = field(default_factory=monotonic)


class Stopwatch[Result]:
    """Await it in place of `work`."""

    def __init__(self, activity: Activity, work: Awaitable[Result]) -> None:
        self._activity = activity
        self._work = work
        self._began = monotonic() - activity.blocked_seconds

    @property
    def seconds(self) -> float:
        return monotonic() - self._activity.blocked_seconds - self._began

    def __await__(self) -> Generator[Any, Any, Result]:
        steps = self._work.__await__()
        resume: Callable[[Any], Any] = steps.send
        value: Any = None
        while True:
            self._activity.alive_at = began = monotonic()
            try:
                awaited = resume(value)
            except StopIteration as end:
                result: Result = end.value
                return result
            finally:
                if (took := monotonic() - began) > _BLOCKING_SECONDS:
                    self._activity.blocked_seconds += took
                    self._began -= took
            try:
                resume, value = steps.send, (yield awaited)
            except BaseException as error:
                resume, value = steps.throw, error
