"""The partitions that a member holds, and the rebalance hooks that are due for them."""

import inspect
from collections import deque
from collections.abc import Callable
from typing import TYPE_CHECKING, NamedTuple

from .._proto import streambus_pb2 as pb
from .._types import TopicPartition
from .job import Job

if TYPE_CHECKING:
    from .member import Member

type Hook = Callable[[TopicPartition], object]


class Hooks(NamedTuple):
    on_assign: Hook | None
    on_revoke: Hook | None
    on_lost: Hook | None


class HookCall(Job):
    def __init__(self, member: Member, hook: Hook, partition: TopicPartition) -> None:
        super().__init__(member)
        self.partition = partition
        self._hook = hook

    def run(self) -> None:
        with self._handling():
            self._refuse_coroutine(self._hook(self.partition), "a rebalance hook")

    async def run_async(self) -> None:
        with self._handling():
            if inspect.isawaitable(result := self._hook(self.partition)):
                await result
        self._pass_on_cancellation()


class Assignment:
    """A hook becomes due only when a partition enters or leaves, so the hooks of one partition alternate."""

    def __init__(self, hooks: Hooks) -> None:
        self.due: dict[TopicPartition, deque[Hook]] = {}
        self._hooks = hooks
        self._topic_ids: dict[TopicPartition, str] = {}

    def add(self, partition: TopicPartition, topic_id: str) -> None:
        if self._topic_ids.get(partition) != topic_id:
            # The topic may have been recreated.
            self.lose(partition)
            self._topic_ids[partition] = topic_id
            self._schedule(partition, self._hooks.on_assign)

    def name_of(self, topic_id: str) -> str:
        return next((one.topic for one, known in self._topic_ids.items() if known == topic_id), "")

    def revoke(self, partition: TopicPartition, topic_id: str) -> None:
        if self._topic_ids.get(partition) == topic_id:
            del self._topic_ids[partition]
            self._schedule(partition, self._hooks.on_revoke)

    def lose(self, partition: TopicPartition) -> None:
        if self._topic_ids.pop(partition, None) is not None:
            self._schedule(partition, self._hooks.on_lost or self._hooks.on_revoke)

    def revoke_all(self) -> None:
        for partition, topic_id in list(self._topic_ids.items()):
            self.revoke(partition, topic_id)

    def lose_all(self) -> None:
        for partition in list(self._topic_ids):
            self.lose(partition)

    def keep_only(self, assignment: pb.ConsumeResponse.Assignment) -> set[TopicPartition]:
        """Return the partitions that are lost."""
        kept = {(one.topic_id, one.partition) for one in assignment.partitions}
        lost = {one for one, topic_id in self._topic_ids.items() if (topic_id, one.partition) not in kept}
        for partition in sorted(lost):
            self.lose(partition)
        return lost

    def take_hook(self, partition: TopicPartition) -> Hook:
        hook = self.due[partition].popleft()
        if not self.due[partition]:
            del self.due[partition]
        return hook

    def _schedule(self, partition: TopicPartition, hook: Hook | None) -> None:
        if hook is not None:
            self.due.setdefault(partition, deque()).append(hook)
