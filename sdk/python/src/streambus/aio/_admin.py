"""Topics, groups and the cluster."""

from collections.abc import Mapping

from .._core.calls import call
from .._core.connection import Connection
from .._core.convert import optional_whole, to_start, whole
from .._proto import streambus_pb2 as pb
from .._types import ClusterInfo, GroupInfo, PartitionInfo, PartitionLag, Start, TopicInfo


class Admin:
    """The administration that programs need, as `Client.admin`."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection

    async def create_topic(
        self,
        name: str,
        *,
        partitions: int = 1,
        replication_factor: int | None = None,
        configs: Mapping[str, str | int] | None = None,
        exist_ok: bool = False,
    ) -> str:
        """Create a topic, and return its id. With `exist_ok`, an existing topic stays as it is."""
        request = pb.CreateTopicRequest(
            name=name,
            partitions=whole("partitions", partitions, 1),
            replication_factor=optional_whole("replication_factor", replication_factor, 1),
            configs=_texts(configs or {}),
            if_not_exists=exist_ok,
        )
        return (await call(self._connection, request, pb.CreateTopicResponse, is_repeatable=exist_ok)).topic_id

    async def alter_topic(
        self, name: str, *, partitions: int | None = None, configs: Mapping[str, str | int | None] | None = None
    ) -> None:
        """Raise the total of partitions, or change settings. A setting of None returns to its default."""
        partitions = optional_whole("partitions", partitions, 1)
        request = pb.AlterTopicRequest(name=name, partitions=partitions, configs=_texts(configs or {}))
        await call(self._connection, request, pb.AlterTopicResponse)

    async def delete_topic(self, name: str) -> None:
        """Delete a topic and its records."""
        await call(self._connection, pb.DeleteTopicRequest(name=name), pb.DeleteTopicResponse, is_repeatable=False)

    async def describe_topic(self, name: str) -> TopicInfo:
        """Return a topic's settings and partitions."""
        topic = await call(self._connection, pb.DescribeTopicRequest(name=name), pb.DescribeTopicResponse)
        partitions = [PartitionInfo(one.start_offset, one.end_offset, one.size_bytes) for one in topic.partitions]
        return TopicInfo(topic.topic_id, dict(topic.configs), partitions)

    async def list_topics(self) -> list[str]:
        """Return the names of all topics."""
        return await self._names(pb.ListTopicsRequest(), pb.ListTopicsResponse)

    async def list_groups(self) -> list[str]:
        """Return the names of all groups."""
        return await self._names(pb.ListGroupsRequest(), pb.ListGroupsResponse)

    async def describe_group(self, name: str) -> GroupInfo:
        """Return a group's members, offsets and lag."""
        group = await call(self._connection, pb.DescribeGroupRequest(name=name), pb.DescribeGroupResponse)
        return GroupInfo(group.state, list(group.member_ids), [_lag(lag) for lag in group.partitions])

    async def reset_offsets(self, group: str, topic: str, to: Start, *, dry_run: bool = False) -> dict[int, int]:
        """Move a group that has no members. Return the new offset of each partition."""
        request = pb.ResetOffsetsRequest(group=group, topic=topic, to=to_start(to), dry_run=dry_run)
        return dict((await call(self._connection, request, pb.ResetOffsetsResponse)).offsets.next)

    async def delete_group(self, name: str) -> None:
        """Delete a group that has no members, with its offsets."""
        await call(self._connection, pb.DeleteGroupRequest(name=name), pb.DeleteGroupResponse, is_repeatable=False)

    async def describe_cluster(self) -> ClusterInfo:
        """Return the cluster's id and brokers."""
        cluster = await call(self._connection, pb.DescribeClusterRequest(), pb.DescribeClusterResponse)
        return ClusterInfo(cluster.cluster_id, list(cluster.brokers))

    async def _names(
        self,
        request: pb.ListTopicsRequest | pb.ListGroupsRequest,
        response: type[pb.ListTopicsResponse | pb.ListGroupsResponse],
    ) -> list[str]:
        names: list[str] = []
        while True:
            page: pb.ListTopicsResponse | pb.ListGroupsResponse = await call(self._connection, request, response)
            names += page.names
            if not page.next:
                return names
            request.after = page.next


def _texts(configs: Mapping[str, str | int | None]) -> dict[str, str]:
    return {
        name: "" if value is None else str(value).lower() if isinstance(value, bool) else str(value)
        for name, value in configs.items()
    }


def _lag(lag: pb.DescribeGroupResponse.Lag) -> PartitionLag:
    committed = lag.committed_offset if lag.HasField("committed_offset") else None
    member_id, stop_reason = lag.member_id or None, lag.stop_reason or None
    return PartitionLag(
        lag.topic, lag.partition, member_id, committed, lag.lag_records, lag.lag_ms, stop_reason, lag.upper_bound
    )
