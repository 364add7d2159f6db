"""Describes what a handler has raised."""

from contextlib import suppress

_MAX_CAUSES = 20


def reason_of(failure: BaseException) -> str:
    """Name it with its causes and the members of its groups, in at most 1,000 characters of UTF-16."""
    parts: list[str] = []
    rest = [failure]
    for _ in range(_MAX_CAUSES):
        if not rest:
            break
        error = rest.pop(0)
        text = type(error).__name__
        with suppress(Exception):
            text = f"{text}: {error}".strip().removesuffix(":")
        if text not in parts:
            parts.append(text)
        cause = error.__cause__ if error.__suppress_context__ else error.__context__
        members = error.exceptions if isinstance(error, BaseExceptionGroup) else ()
        rest[:0] = members if cause is None else (*members, cause)
    return "; from ".join(parts).encode("utf-16-le", "replace")[:2000].decode("utf-16-le", "ignore")
