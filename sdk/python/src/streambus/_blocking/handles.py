"""The blocking forms of readers, keys, streams and administration."""

from collections.abc import Iterator
from typing import Self

from .. import aio
from .._core.batches import DEFAULT_MAX_RECORDS
from .._core.convert import whole
from .._types import Chunk, Entry
from .bridge import Facade, blocking, wait, wrapping


class Reader[Item](Facade[aio.Reader[Item]]):
    """An iterator that reads only as fast as you take its items. With `with`, reading ends with the block."""

    def __init__(self, inner: aio.Reader[Item]) -> None:
        super().__init__(wait(inner.__aenter__()))

    def batches(self, max_records: int = DEFAULT_MAX_RECORDS) -> Iterator[list[Item]]:
        """Iterate over lists of the items that have arrived, without waiting for more. Records share a partition."""
        whole("max_records", max_records, 1)
        return iter(lambda: wait(self._inner._take(max_records)), [])

    def close(self) -> None:
        """End the iteration, also for a thread that is waiting in it."""
        wait(self._inner.aclose())

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> Item:
        while len(self._inner._items) > 0 or wait(self._inner._fill()):
            try:
                return self._inner._items.popleft()
            except IndexError:
                # Another thread took the item, or closed the reader.
                continue
        raise StopIteration


class Keys(Facade[aio.Keys]):
    """The keys of a topic that has the setting `key.index`, from `Client.keys`."""

    get = blocking(aio.Keys.get)
    put = blocking(aio.Keys.put)
    delete = blocking(aio.Keys.delete)
    scan = wrapping(aio.Keys.scan, Reader[Entry])


class Stream(Facade[aio.Stream]):
    """A handle for one stream, from `Client.stream`. Reuse it, because the broker remembers each one that appends."""

    create = blocking(aio.Stream.create)
    append = blocking(aio.Stream.append)
    read = wrapping(aio.Stream.read, Reader[Chunk])
    describe = blocking(aio.Stream.describe)
    delete = blocking(aio.Stream.delete)


class Admin(Facade[aio.Admin]):
    """The administration that programs need, as `Client.admin`."""

    create_topic = blocking(aio.Admin.create_topic)
    alter_topic = blocking(aio.Admin.alter_topic)
    delete_topic = blocking(aio.Admin.delete_topic)
    describe_topic = blocking(aio.Admin.describe_topic)
    list_topics = blocking(aio.Admin.list_topics)
    list_groups = blocking(aio.Admin.list_groups)
    describe_group = blocking(aio.Admin.describe_group)
    reset_offsets = blocking(aio.Admin.reset_offsets)
    delete_group = blocking(aio.Admin.delete_group)
    describe_cluster = blocking(aio.Admin.describe_cluster)
