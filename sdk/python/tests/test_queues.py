import asyncio
import sys
from datetime import datetime

import pytest
from support import Proxy

import streambus
from streambus import Client, InvalidArgumentError, Job, Retry
from streambus._core.reason import reason_of


def test_async_worker_cancels_at_the_timeout_and_finishes_its_job_when_cancelled(proxy: Proxy, topic: str) -> None:
    async def main() -> None:
        events: list[str] = []
        began, may_end = asyncio.Event(), asyncio.Event()

        async def handle(job: Job) -> None:
            try:
                if job.attempt == 2:
                    began.set()
                await may_end.wait()
                events.append(f"done {job.attempt}")
            except asyncio.CancelledError:
                events.append(f"cancelled {job.attempt}")
                raise

        async with streambus.aio.connect(proxy.address) as client:
            queue = client.queue(f"{topic}-jobs")
            assert list(await asyncio.gather(queue.add("a", delay=60), queue.add("b"))) == ["0:0", "0:1"]
            retry = Retry(min_backoff=0.01, max_backoff=0.01)
            working = asyncio.create_task(queue.work(handle, retry=retry, timeout=1))
            await began.wait()
            working.cancel()
            await asyncio.sleep(0)
            may_end.set()
            await asyncio.wait([working])
            info = await queue.describe()
        assert (working.cancelled(), events, info.done, info.workers) == (True, ["cancelled 1", "done 2"], 1, 0)

    asyncio.run(main())


@pytest.mark.parametrize("way", ["limit", "cancelled close", "second cancellation", "end of the loop"])
def test_a_forced_stop_cancels_the_job_and_gives_it_back(client: Client, server: str, topic: str, way: str) -> None:
    job_id = client.queue(topic).add("a")
    cancelled: list[str] = []

    async def main() -> None:
        began = asyncio.Event()

        async def handle(job: Job) -> None:
            began.set()
            try:
                await asyncio.Event().wait()
            finally:
                cancelled.append(job.id)

        other = await streambus.aio.connect(server)
        working = asyncio.create_task(other.queue(topic).work(handle))
        await began.wait()
        if way == "end of the loop":
            return
        if way == "cancelled close":
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(other.close(), 0.001)
        if way == "second cancellation":
            working.cancel()
            await other.admin.describe_cluster()
            working.cancel()
            await asyncio.wait([working])
        await other.close(timeout=0)

    asyncio.run(main())
    why = client.queue(topic).why(job_id)
    assert (cancelled, why.attempts, client.queue(topic).describe().workers) == ([job_id], 0, 0)


def test_an_async_handler_closes_its_client_before_the_next_job_starts(client: Client, server: str, topic: str) -> None:
    queue = client.queue(topic)
    _, second = queue.add("a"), queue.add("b")

    async def main() -> None:
        async with streambus.aio.connect(server) as other:

            async def handle(_: Job) -> None:
                await other.close()
                await other.queue(topic).add("c")

            await other.queue(topic).work(handle, concurrency=2)

    asyncio.run(main())
    info = queue.describe()
    assert (info.done, info.waiting, queue.why(second).attempts) == (1, 2, 0)


def test_a_reason_survives_an_exception_without_a_text() -> None:
    class BrokenError(BaseException):
        def __str__(self) -> str:
            raise ValueError

    error = BrokenError()
    error.__cause__ = BaseExceptionGroup("both", [KeyError("tea"), error])
    assert reason_of(error) == "BrokenError; from BaseExceptionGroup: both (2 sub-exceptions); from KeyError: 'tea'"


def test_a_failure_of_the_program_costs_the_job_no_attempt(client: Client, topic: str) -> None:
    async def is_async(_: Job) -> None:
        pass

    name = f"{topic}-jobs"
    job_id = client.queue(name).add("a")
    with pytest.raises(SystemExit):
        client.queue(name).work(lambda _: sys.exit(2))
    with pytest.raises(InvalidArgumentError, match="the handler is async"):
        client.queue(name).work(is_async)
    assert client.queue(name).why(job_id).attempts == 0


def test_refuses_unclear_times(client: Client, topic: str) -> None:
    queue = client.queue(topic)
    with pytest.raises(InvalidArgumentError, match="tzinfo"):
        queue.add("a", at=datetime(2030, 1, 1))
    with pytest.raises(InvalidArgumentError, match="delay is nan"):
        queue.add("a", delay=float("nan"))
