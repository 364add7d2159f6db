import asyncio
import sys
from datetime import datetime

import pytest
from support import Proxy

import streambus
from streambus import Client, InvalidArgumentError, Job, Retry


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


def test_a_failure_of_the_program_costs_the_job_no_attempt(client: Client, topic: str) -> None:
    async def is_async(_: Job) -> None:
        pass

    name = f"{topic}-jobs"
    job_id = client.queue(name).add("a")
    with pytest.raises(SystemExit):
        client.queue(name).work(lambda _: sys.exit(2))
    with pytest.raises(InvalidArgumentError, match="the handler is async"):
        client.queue(name).work(is_async)
    with pytest.raises(InvalidArgumentError, match="can't close its client"):
        client.queue(name).work(lambda _: client.close())
    assert client.queue(name).why(job_id).attempts == 0


def test_refuses_unclear_times(client: Client, topic: str) -> None:
    queue = client.queue(topic)
    with pytest.raises(InvalidArgumentError, match="tzinfo"):
        queue.add("a", at=datetime(2030, 1, 1))
    with pytest.raises(InvalidArgumentError, match="delay is -1"):
        queue.add("a", delay=-1)
