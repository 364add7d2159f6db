from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from collections.abc import Iterable as _Iterable, Mapping as _Mapping
from typing import ClassVar as _ClassVar, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class Record(_message.Message):
    __slots__ = ("key", "value", "headers", "timestamp_ms", "offset", "partition", "origin")
    KEY_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    HEADERS_FIELD_NUMBER: _ClassVar[int]
    TIMESTAMP_MS_FIELD_NUMBER: _ClassVar[int]
    OFFSET_FIELD_NUMBER: _ClassVar[int]
    PARTITION_FIELD_NUMBER: _ClassVar[int]
    ORIGIN_FIELD_NUMBER: _ClassVar[int]
    key: bytes
    value: bytes
    headers: _containers.RepeatedCompositeFieldContainer[Header]
    timestamp_ms: int
    offset: int
    partition: int
    origin: Origin
    def __init__(self, key: _Optional[bytes] = ..., value: _Optional[bytes] = ..., headers: _Optional[_Iterable[_Union[Header, _Mapping]]] = ..., timestamp_ms: _Optional[int] = ..., offset: _Optional[int] = ..., partition: _Optional[int] = ..., origin: _Optional[_Union[Origin, _Mapping]] = ...) -> None: ...

class Origin(_message.Message):
    __slots__ = ("topic", "partition", "offset")
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    PARTITION_FIELD_NUMBER: _ClassVar[int]
    OFFSET_FIELD_NUMBER: _ClassVar[int]
    topic: str
    partition: int
    offset: int
    def __init__(self, topic: _Optional[str] = ..., partition: _Optional[int] = ..., offset: _Optional[int] = ...) -> None: ...

class Header(_message.Message):
    __slots__ = ("key", "value")
    KEY_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    key: str
    value: bytes
    def __init__(self, key: _Optional[str] = ..., value: _Optional[bytes] = ...) -> None: ...

class Places(_message.Message):
    __slots__ = ("partitions", "offsets")
    PARTITIONS_FIELD_NUMBER: _ClassVar[int]
    OFFSETS_FIELD_NUMBER: _ClassVar[int]
    partitions: _containers.RepeatedScalarFieldContainer[int]
    offsets: _containers.RepeatedScalarFieldContainer[int]
    def __init__(self, partitions: _Optional[_Iterable[int]] = ..., offsets: _Optional[_Iterable[int]] = ...) -> None: ...

class SendRequest(_message.Message):
    __slots__ = ("topic", "records")
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    RECORDS_FIELD_NUMBER: _ClassVar[int]
    topic: str
    records: _containers.RepeatedCompositeFieldContainer[Record]
    def __init__(self, topic: _Optional[str] = ..., records: _Optional[_Iterable[_Union[Record, _Mapping]]] = ...) -> None: ...

class SendResponse(_message.Message):
    __slots__ = ("places",)
    PLACES_FIELD_NUMBER: _ClassVar[int]
    places: Places
    def __init__(self, places: _Optional[_Union[Places, _Mapping]] = ...) -> None: ...

class ProduceRequest(_message.Message):
    __slots__ = ("open", "append")
    class Open(_message.Message):
        __slots__ = ("topic", "producer", "marks", "can_resend")
        class MarksEntry(_message.Message):
            __slots__ = ("key", "value")
            KEY_FIELD_NUMBER: _ClassVar[int]
            VALUE_FIELD_NUMBER: _ClassVar[int]
            key: int
            value: int
            def __init__(self, key: _Optional[int] = ..., value: _Optional[int] = ...) -> None: ...
        TOPIC_FIELD_NUMBER: _ClassVar[int]
        PRODUCER_FIELD_NUMBER: _ClassVar[int]
        MARKS_FIELD_NUMBER: _ClassVar[int]
        CAN_RESEND_FIELD_NUMBER: _ClassVar[int]
        topic: str
        producer: str
        marks: _containers.ScalarMap[int, int]
        can_resend: bool
        def __init__(self, topic: _Optional[str] = ..., producer: _Optional[str] = ..., marks: _Optional[_Mapping[int, int]] = ..., can_resend: _Optional[bool] = ...) -> None: ...
    class Append(_message.Message):
        __slots__ = ("number", "partition_count", "records", "skips")
        NUMBER_FIELD_NUMBER: _ClassVar[int]
        PARTITION_COUNT_FIELD_NUMBER: _ClassVar[int]
        RECORDS_FIELD_NUMBER: _ClassVar[int]
        SKIPS_FIELD_NUMBER: _ClassVar[int]
        number: int
        partition_count: int
        records: _containers.RepeatedCompositeFieldContainer[Record]
        skips: _containers.RepeatedScalarFieldContainer[int]
        def __init__(self, number: _Optional[int] = ..., partition_count: _Optional[int] = ..., records: _Optional[_Iterable[_Union[Record, _Mapping]]] = ..., skips: _Optional[_Iterable[int]] = ...) -> None: ...
    OPEN_FIELD_NUMBER: _ClassVar[int]
    APPEND_FIELD_NUMBER: _ClassVar[int]
    open: ProduceRequest.Open
    append: ProduceRequest.Append
    def __init__(self, open: _Optional[_Union[ProduceRequest.Open, _Mapping]] = ..., append: _Optional[_Union[ProduceRequest.Append, _Mapping]] = ...) -> None: ...

class ProduceResponse(_message.Message):
    __slots__ = ("opened", "appended", "resend", "marks", "partition_count", "max_append_bytes")
    class MarksEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: int
        value: int
        def __init__(self, key: _Optional[int] = ..., value: _Optional[int] = ...) -> None: ...
    class Opened(_message.Message):
        __slots__ = ("producer",)
        PRODUCER_FIELD_NUMBER: _ClassVar[int]
        producer: str
        def __init__(self, producer: _Optional[str] = ...) -> None: ...
    class Appended(_message.Message):
        __slots__ = ("number", "places")
        NUMBER_FIELD_NUMBER: _ClassVar[int]
        PLACES_FIELD_NUMBER: _ClassVar[int]
        number: int
        places: Places
        def __init__(self, number: _Optional[int] = ..., places: _Optional[_Union[Places, _Mapping]] = ...) -> None: ...
    class Resend(_message.Message):
        __slots__ = ("number", "refusals", "skips")
        NUMBER_FIELD_NUMBER: _ClassVar[int]
        REFUSALS_FIELD_NUMBER: _ClassVar[int]
        SKIPS_FIELD_NUMBER: _ClassVar[int]
        number: int
        refusals: _containers.RepeatedCompositeFieldContainer[ProduceResponse.Refusal]
        skips: _containers.RepeatedScalarFieldContainer[int]
        def __init__(self, number: _Optional[int] = ..., refusals: _Optional[_Iterable[_Union[ProduceResponse.Refusal, _Mapping]]] = ..., skips: _Optional[_Iterable[int]] = ...) -> None: ...
    class Refusal(_message.Message):
        __slots__ = ("index", "problem")
        INDEX_FIELD_NUMBER: _ClassVar[int]
        PROBLEM_FIELD_NUMBER: _ClassVar[int]
        index: int
        problem: Problem
        def __init__(self, index: _Optional[int] = ..., problem: _Optional[_Union[Problem, _Mapping]] = ...) -> None: ...
    OPENED_FIELD_NUMBER: _ClassVar[int]
    APPENDED_FIELD_NUMBER: _ClassVar[int]
    RESEND_FIELD_NUMBER: _ClassVar[int]
    MARKS_FIELD_NUMBER: _ClassVar[int]
    PARTITION_COUNT_FIELD_NUMBER: _ClassVar[int]
    MAX_APPEND_BYTES_FIELD_NUMBER: _ClassVar[int]
    opened: ProduceResponse.Opened
    appended: ProduceResponse.Appended
    resend: ProduceResponse.Resend
    marks: _containers.ScalarMap[int, int]
    partition_count: int
    max_append_bytes: int
    def __init__(self, opened: _Optional[_Union[ProduceResponse.Opened, _Mapping]] = ..., appended: _Optional[_Union[ProduceResponse.Appended, _Mapping]] = ..., resend: _Optional[_Union[ProduceResponse.Resend, _Mapping]] = ..., marks: _Optional[_Mapping[int, int]] = ..., partition_count: _Optional[int] = ..., max_append_bytes: _Optional[int] = ...) -> None: ...

class Start(_message.Message):
    __slots__ = ("offsets",)
    FROM_FIELD_NUMBER: _ClassVar[int]
    OFFSETS_FIELD_NUMBER: _ClassVar[int]
    offsets: Offsets
    def __init__(self, offsets: _Optional[_Union[Offsets, _Mapping]] = ..., **kwargs) -> None: ...

class Offsets(_message.Message):
    __slots__ = ("topic_id", "next", "compacted")
    class NextEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: int
        value: int
        def __init__(self, key: _Optional[int] = ..., value: _Optional[int] = ...) -> None: ...
    class CompactedEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: int
        value: int
        def __init__(self, key: _Optional[int] = ..., value: _Optional[int] = ...) -> None: ...
    TOPIC_ID_FIELD_NUMBER: _ClassVar[int]
    NEXT_FIELD_NUMBER: _ClassVar[int]
    COMPACTED_FIELD_NUMBER: _ClassVar[int]
    topic_id: str
    next: _containers.ScalarMap[int, int]
    compacted: _containers.ScalarMap[int, int]
    def __init__(self, topic_id: _Optional[str] = ..., next: _Optional[_Mapping[int, int]] = ..., compacted: _Optional[_Mapping[int, int]] = ...) -> None: ...

class SubscribeRequest(_message.Message):
    __slots__ = ("topic", "start", "partitions", "filter", "until_end", "ends")
    class EndsEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: int
        value: int
        def __init__(self, key: _Optional[int] = ..., value: _Optional[int] = ...) -> None: ...
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    START_FIELD_NUMBER: _ClassVar[int]
    PARTITIONS_FIELD_NUMBER: _ClassVar[int]
    FILTER_FIELD_NUMBER: _ClassVar[int]
    UNTIL_END_FIELD_NUMBER: _ClassVar[int]
    ENDS_FIELD_NUMBER: _ClassVar[int]
    topic: str
    start: Start
    partitions: _containers.RepeatedScalarFieldContainer[int]
    filter: str
    until_end: bool
    ends: _containers.ScalarMap[int, int]
    def __init__(self, topic: _Optional[str] = ..., start: _Optional[_Union[Start, _Mapping]] = ..., partitions: _Optional[_Iterable[int]] = ..., filter: _Optional[str] = ..., until_end: _Optional[bool] = ..., ends: _Optional[_Mapping[int, int]] = ...) -> None: ...

class SubscribeResponse(_message.Message):
    __slots__ = ("started", "delivery", "ends")
    class EndsEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: int
        value: int
        def __init__(self, key: _Optional[int] = ..., value: _Optional[int] = ...) -> None: ...
    STARTED_FIELD_NUMBER: _ClassVar[int]
    DELIVERY_FIELD_NUMBER: _ClassVar[int]
    ENDS_FIELD_NUMBER: _ClassVar[int]
    started: Offsets
    delivery: Delivery
    ends: _containers.ScalarMap[int, int]
    def __init__(self, started: _Optional[_Union[Offsets, _Mapping]] = ..., delivery: _Optional[_Union[Delivery, _Mapping]] = ..., ends: _Optional[_Mapping[int, int]] = ...) -> None: ...

class Delivery(_message.Message):
    __slots__ = ("partition", "records", "next_offset", "end_offset", "lease")
    PARTITION_FIELD_NUMBER: _ClassVar[int]
    RECORDS_FIELD_NUMBER: _ClassVar[int]
    NEXT_OFFSET_FIELD_NUMBER: _ClassVar[int]
    END_OFFSET_FIELD_NUMBER: _ClassVar[int]
    LEASE_FIELD_NUMBER: _ClassVar[int]
    partition: int
    records: _containers.RepeatedCompositeFieldContainer[Record]
    next_offset: int
    end_offset: int
    lease: int
    def __init__(self, partition: _Optional[int] = ..., records: _Optional[_Iterable[_Union[Record, _Mapping]]] = ..., next_offset: _Optional[int] = ..., end_offset: _Optional[int] = ..., lease: _Optional[int] = ...) -> None: ...

class ConsumeRequest(_message.Message):
    __slots__ = ("join", "ack", "nack", "release", "heartbeat", "enlist")
    class Join(_message.Message):
        __slots__ = ("group", "topics", "member_id", "instance_id", "filter", "buffer_bytes", "session_timeout_ms", "progress_timeout_ms", "retry", "finished")
        GROUP_FIELD_NUMBER: _ClassVar[int]
        TOPICS_FIELD_NUMBER: _ClassVar[int]
        MEMBER_ID_FIELD_NUMBER: _ClassVar[int]
        INSTANCE_ID_FIELD_NUMBER: _ClassVar[int]
        FROM_FIELD_NUMBER: _ClassVar[int]
        FILTER_FIELD_NUMBER: _ClassVar[int]
        BUFFER_BYTES_FIELD_NUMBER: _ClassVar[int]
        SESSION_TIMEOUT_MS_FIELD_NUMBER: _ClassVar[int]
        PROGRESS_TIMEOUT_MS_FIELD_NUMBER: _ClassVar[int]
        RETRY_FIELD_NUMBER: _ClassVar[int]
        FINISHED_FIELD_NUMBER: _ClassVar[int]
        group: str
        topics: _containers.RepeatedScalarFieldContainer[str]
        member_id: str
        instance_id: str
        filter: str
        buffer_bytes: int
        session_timeout_ms: int
        progress_timeout_ms: int
        retry: ConsumeRequest.Retry
        finished: _containers.RepeatedCompositeFieldContainer[ConsumeRequest.Finished]
        def __init__(self, group: _Optional[str] = ..., topics: _Optional[_Iterable[str]] = ..., member_id: _Optional[str] = ..., instance_id: _Optional[str] = ..., filter: _Optional[str] = ..., buffer_bytes: _Optional[int] = ..., session_timeout_ms: _Optional[int] = ..., progress_timeout_ms: _Optional[int] = ..., retry: _Optional[_Union[ConsumeRequest.Retry, _Mapping]] = ..., finished: _Optional[_Iterable[_Union[ConsumeRequest.Finished, _Mapping]]] = ..., **kwargs) -> None: ...
    class Retry(_message.Message):
        __slots__ = ("attempts", "min_backoff_ms", "max_backoff_ms", "dead_letter_topic")
        ATTEMPTS_FIELD_NUMBER: _ClassVar[int]
        MIN_BACKOFF_MS_FIELD_NUMBER: _ClassVar[int]
        MAX_BACKOFF_MS_FIELD_NUMBER: _ClassVar[int]
        DEAD_LETTER_TOPIC_FIELD_NUMBER: _ClassVar[int]
        attempts: int
        min_backoff_ms: int
        max_backoff_ms: int
        dead_letter_topic: str
        def __init__(self, attempts: _Optional[int] = ..., min_backoff_ms: _Optional[int] = ..., max_backoff_ms: _Optional[int] = ..., dead_letter_topic: _Optional[str] = ...) -> None: ...
    class Finished(_message.Message):
        __slots__ = ("topic_id", "partition", "next_offset")
        TOPIC_ID_FIELD_NUMBER: _ClassVar[int]
        PARTITION_FIELD_NUMBER: _ClassVar[int]
        NEXT_OFFSET_FIELD_NUMBER: _ClassVar[int]
        topic_id: str
        partition: int
        next_offset: int
        def __init__(self, topic_id: _Optional[str] = ..., partition: _Optional[int] = ..., next_offset: _Optional[int] = ...) -> None: ...
    class Ack(_message.Message):
        __slots__ = ("lease", "next_offset")
        LEASE_FIELD_NUMBER: _ClassVar[int]
        NEXT_OFFSET_FIELD_NUMBER: _ClassVar[int]
        lease: int
        next_offset: int
        def __init__(self, lease: _Optional[int] = ..., next_offset: _Optional[int] = ...) -> None: ...
    class Nack(_message.Message):
        __slots__ = ("lease", "offset", "reason", "permanent")
        LEASE_FIELD_NUMBER: _ClassVar[int]
        OFFSET_FIELD_NUMBER: _ClassVar[int]
        REASON_FIELD_NUMBER: _ClassVar[int]
        PERMANENT_FIELD_NUMBER: _ClassVar[int]
        lease: int
        offset: int
        reason: str
        permanent: bool
        def __init__(self, lease: _Optional[int] = ..., offset: _Optional[int] = ..., reason: _Optional[str] = ..., permanent: _Optional[bool] = ...) -> None: ...
    class Release(_message.Message):
        __slots__ = ("lease", "next_offset")
        LEASE_FIELD_NUMBER: _ClassVar[int]
        NEXT_OFFSET_FIELD_NUMBER: _ClassVar[int]
        lease: int
        next_offset: int
        def __init__(self, lease: _Optional[int] = ..., next_offset: _Optional[int] = ...) -> None: ...
    class Heartbeat(_message.Message):
        __slots__ = ("busy_ms",)
        BUSY_MS_FIELD_NUMBER: _ClassVar[int]
        busy_ms: int
        def __init__(self, busy_ms: _Optional[int] = ...) -> None: ...
    class Enlist(_message.Message):
        __slots__ = ("producer", "lease", "next_offset")
        PRODUCER_FIELD_NUMBER: _ClassVar[int]
        LEASE_FIELD_NUMBER: _ClassVar[int]
        NEXT_OFFSET_FIELD_NUMBER: _ClassVar[int]
        producer: str
        lease: int
        next_offset: int
        def __init__(self, producer: _Optional[str] = ..., lease: _Optional[int] = ..., next_offset: _Optional[int] = ...) -> None: ...
    JOIN_FIELD_NUMBER: _ClassVar[int]
    ACK_FIELD_NUMBER: _ClassVar[int]
    NACK_FIELD_NUMBER: _ClassVar[int]
    RELEASE_FIELD_NUMBER: _ClassVar[int]
    HEARTBEAT_FIELD_NUMBER: _ClassVar[int]
    ENLIST_FIELD_NUMBER: _ClassVar[int]
    join: ConsumeRequest.Join
    ack: ConsumeRequest.Ack
    nack: ConsumeRequest.Nack
    release: ConsumeRequest.Release
    heartbeat: ConsumeRequest.Heartbeat
    enlist: ConsumeRequest.Enlist
    def __init__(self, join: _Optional[_Union[ConsumeRequest.Join, _Mapping]] = ..., ack: _Optional[_Union[ConsumeRequest.Ack, _Mapping]] = ..., nack: _Optional[_Union[ConsumeRequest.Nack, _Mapping]] = ..., release: _Optional[_Union[ConsumeRequest.Release, _Mapping]] = ..., heartbeat: _Optional[_Union[ConsumeRequest.Heartbeat, _Mapping]] = ..., enlist: _Optional[_Union[ConsumeRequest.Enlist, _Mapping]] = ...) -> None: ...

class ConsumeResponse(_message.Message):
    __slots__ = ("joined", "lease", "delivery", "revoke", "enlisted", "warning", "assignment")
    class Joined(_message.Message):
        __slots__ = ("heartbeat_ms", "member_id")
        HEARTBEAT_MS_FIELD_NUMBER: _ClassVar[int]
        MEMBER_ID_FIELD_NUMBER: _ClassVar[int]
        heartbeat_ms: int
        member_id: str
        def __init__(self, heartbeat_ms: _Optional[int] = ..., member_id: _Optional[str] = ...) -> None: ...
    class Lease(_message.Message):
        __slots__ = ("id", "topic", "topic_id", "partition", "offset", "attempt", "ends_at_once")
        ID_FIELD_NUMBER: _ClassVar[int]
        TOPIC_FIELD_NUMBER: _ClassVar[int]
        TOPIC_ID_FIELD_NUMBER: _ClassVar[int]
        PARTITION_FIELD_NUMBER: _ClassVar[int]
        OFFSET_FIELD_NUMBER: _ClassVar[int]
        ATTEMPT_FIELD_NUMBER: _ClassVar[int]
        ENDS_AT_ONCE_FIELD_NUMBER: _ClassVar[int]
        id: int
        topic: str
        topic_id: str
        partition: int
        offset: int
        attempt: int
        ends_at_once: bool
        def __init__(self, id: _Optional[int] = ..., topic: _Optional[str] = ..., topic_id: _Optional[str] = ..., partition: _Optional[int] = ..., offset: _Optional[int] = ..., attempt: _Optional[int] = ..., ends_at_once: _Optional[bool] = ...) -> None: ...
    class Revoke(_message.Message):
        __slots__ = ("lease", "keeps_partition")
        LEASE_FIELD_NUMBER: _ClassVar[int]
        KEEPS_PARTITION_FIELD_NUMBER: _ClassVar[int]
        lease: int
        keeps_partition: bool
        def __init__(self, lease: _Optional[int] = ..., keeps_partition: _Optional[bool] = ...) -> None: ...
    class Assignment(_message.Message):
        __slots__ = ("partitions",)
        class Partition(_message.Message):
            __slots__ = ("topic_id", "partition")
            TOPIC_ID_FIELD_NUMBER: _ClassVar[int]
            PARTITION_FIELD_NUMBER: _ClassVar[int]
            topic_id: str
            partition: int
            def __init__(self, topic_id: _Optional[str] = ..., partition: _Optional[int] = ...) -> None: ...
        PARTITIONS_FIELD_NUMBER: _ClassVar[int]
        partitions: _containers.RepeatedCompositeFieldContainer[ConsumeResponse.Assignment.Partition]
        def __init__(self, partitions: _Optional[_Iterable[_Union[ConsumeResponse.Assignment.Partition, _Mapping]]] = ...) -> None: ...
    class Enlisted(_message.Message):
        __slots__ = ("problem",)
        PROBLEM_FIELD_NUMBER: _ClassVar[int]
        problem: Problem
        def __init__(self, problem: _Optional[_Union[Problem, _Mapping]] = ...) -> None: ...
    JOINED_FIELD_NUMBER: _ClassVar[int]
    LEASE_FIELD_NUMBER: _ClassVar[int]
    DELIVERY_FIELD_NUMBER: _ClassVar[int]
    REVOKE_FIELD_NUMBER: _ClassVar[int]
    ENLISTED_FIELD_NUMBER: _ClassVar[int]
    WARNING_FIELD_NUMBER: _ClassVar[int]
    ASSIGNMENT_FIELD_NUMBER: _ClassVar[int]
    joined: ConsumeResponse.Joined
    lease: ConsumeResponse.Lease
    delivery: Delivery
    revoke: ConsumeResponse.Revoke
    enlisted: ConsumeResponse.Enlisted
    warning: Problem
    assignment: ConsumeResponse.Assignment
    def __init__(self, joined: _Optional[_Union[ConsumeResponse.Joined, _Mapping]] = ..., lease: _Optional[_Union[ConsumeResponse.Lease, _Mapping]] = ..., delivery: _Optional[_Union[Delivery, _Mapping]] = ..., revoke: _Optional[_Union[ConsumeResponse.Revoke, _Mapping]] = ..., enlisted: _Optional[_Union[ConsumeResponse.Enlisted, _Mapping]] = ..., warning: _Optional[_Union[Problem, _Mapping]] = ..., assignment: _Optional[_Union[ConsumeResponse.Assignment, _Mapping]] = ...) -> None: ...

class Problem(_message.Message):
    __slots__ = ("name", "message", "remedy")
    NAME_FIELD_NUMBER: _ClassVar[int]
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    REMEDY_FIELD_NUMBER: _ClassVar[int]
    name: str
    message: str
    remedy: str
    def __init__(self, name: _Optional[str] = ..., message: _Optional[str] = ..., remedy: _Optional[str] = ...) -> None: ...

class InitTransactionsRequest(_message.Message):
    __slots__ = ("transactional_id", "timeout_ms", "producer")
    TRANSACTIONAL_ID_FIELD_NUMBER: _ClassVar[int]
    TIMEOUT_MS_FIELD_NUMBER: _ClassVar[int]
    PRODUCER_FIELD_NUMBER: _ClassVar[int]
    transactional_id: str
    timeout_ms: int
    producer: str
    def __init__(self, transactional_id: _Optional[str] = ..., timeout_ms: _Optional[int] = ..., producer: _Optional[str] = ...) -> None: ...

class InitTransactionsResponse(_message.Message):
    __slots__ = ("producer",)
    PRODUCER_FIELD_NUMBER: _ClassVar[int]
    producer: str
    def __init__(self, producer: _Optional[str] = ...) -> None: ...

class EndTransactionRequest(_message.Message):
    __slots__ = ("transactional_id", "producer", "commit")
    TRANSACTIONAL_ID_FIELD_NUMBER: _ClassVar[int]
    PRODUCER_FIELD_NUMBER: _ClassVar[int]
    COMMIT_FIELD_NUMBER: _ClassVar[int]
    transactional_id: str
    producer: str
    commit: bool
    def __init__(self, transactional_id: _Optional[str] = ..., producer: _Optional[str] = ..., commit: _Optional[bool] = ...) -> None: ...

class EndTransactionResponse(_message.Message):
    __slots__ = ("producer",)
    PRODUCER_FIELD_NUMBER: _ClassVar[int]
    producer: str
    def __init__(self, producer: _Optional[str] = ...) -> None: ...

class GetKeyRequest(_message.Message):
    __slots__ = ("topic", "key")
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    topic: str
    key: bytes
    def __init__(self, topic: _Optional[str] = ..., key: _Optional[bytes] = ...) -> None: ...

class GetKeyResponse(_message.Message):
    __slots__ = ("record",)
    RECORD_FIELD_NUMBER: _ClassVar[int]
    record: Record
    def __init__(self, record: _Optional[_Union[Record, _Mapping]] = ...) -> None: ...

class PutKeyRequest(_message.Message):
    __slots__ = ("topic", "record", "if_offset", "if_exists")
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    RECORD_FIELD_NUMBER: _ClassVar[int]
    IF_OFFSET_FIELD_NUMBER: _ClassVar[int]
    IF_EXISTS_FIELD_NUMBER: _ClassVar[int]
    topic: str
    record: Record
    if_offset: int
    if_exists: bool
    def __init__(self, topic: _Optional[str] = ..., record: _Optional[_Union[Record, _Mapping]] = ..., if_offset: _Optional[int] = ..., if_exists: _Optional[bool] = ...) -> None: ...

class PutKeyResponse(_message.Message):
    __slots__ = ("partition", "offset")
    PARTITION_FIELD_NUMBER: _ClassVar[int]
    OFFSET_FIELD_NUMBER: _ClassVar[int]
    partition: int
    offset: int
    def __init__(self, partition: _Optional[int] = ..., offset: _Optional[int] = ...) -> None: ...

class ListKeysRequest(_message.Message):
    __slots__ = ("topic", "prefix", "limit", "after")
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    LIMIT_FIELD_NUMBER: _ClassVar[int]
    AFTER_FIELD_NUMBER: _ClassVar[int]
    topic: str
    prefix: bytes
    limit: int
    after: str
    def __init__(self, topic: _Optional[str] = ..., prefix: _Optional[bytes] = ..., limit: _Optional[int] = ..., after: _Optional[str] = ...) -> None: ...

class ListKeysResponse(_message.Message):
    __slots__ = ("records", "next")
    RECORDS_FIELD_NUMBER: _ClassVar[int]
    NEXT_FIELD_NUMBER: _ClassVar[int]
    records: _containers.RepeatedCompositeFieldContainer[Record]
    next: str
    def __init__(self, records: _Optional[_Iterable[_Union[Record, _Mapping]]] = ..., next: _Optional[str] = ...) -> None: ...

class StreamName(_message.Message):
    __slots__ = ("topic", "path")
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    PATH_FIELD_NUMBER: _ClassVar[int]
    topic: str
    path: str
    def __init__(self, topic: _Optional[str] = ..., path: _Optional[str] = ...) -> None: ...

class StreamState(_message.Message):
    __slots__ = ("content_type", "next_offset", "closed", "lifetime")
    CONTENT_TYPE_FIELD_NUMBER: _ClassVar[int]
    NEXT_OFFSET_FIELD_NUMBER: _ClassVar[int]
    CLOSED_FIELD_NUMBER: _ClassVar[int]
    LIFETIME_FIELD_NUMBER: _ClassVar[int]
    content_type: str
    next_offset: str
    closed: bool
    lifetime: Lifetime
    def __init__(self, content_type: _Optional[str] = ..., next_offset: _Optional[str] = ..., closed: _Optional[bool] = ..., lifetime: _Optional[_Union[Lifetime, _Mapping]] = ...) -> None: ...

class Lifetime(_message.Message):
    __slots__ = ("ttl_seconds", "expires_at_ms")
    TTL_SECONDS_FIELD_NUMBER: _ClassVar[int]
    EXPIRES_AT_MS_FIELD_NUMBER: _ClassVar[int]
    ttl_seconds: int
    expires_at_ms: int
    def __init__(self, ttl_seconds: _Optional[int] = ..., expires_at_ms: _Optional[int] = ...) -> None: ...

class CreateStreamRequest(_message.Message):
    __slots__ = ("name", "content_type", "lifetime", "fork_path", "fork_offset")
    NAME_FIELD_NUMBER: _ClassVar[int]
    CONTENT_TYPE_FIELD_NUMBER: _ClassVar[int]
    LIFETIME_FIELD_NUMBER: _ClassVar[int]
    FORK_PATH_FIELD_NUMBER: _ClassVar[int]
    FORK_OFFSET_FIELD_NUMBER: _ClassVar[int]
    name: StreamName
    content_type: str
    lifetime: Lifetime
    fork_path: str
    fork_offset: str
    def __init__(self, name: _Optional[_Union[StreamName, _Mapping]] = ..., content_type: _Optional[str] = ..., lifetime: _Optional[_Union[Lifetime, _Mapping]] = ..., fork_path: _Optional[str] = ..., fork_offset: _Optional[str] = ...) -> None: ...

class CreateStreamResponse(_message.Message):
    __slots__ = ("state", "existed")
    STATE_FIELD_NUMBER: _ClassVar[int]
    EXISTED_FIELD_NUMBER: _ClassVar[int]
    state: StreamState
    existed: bool
    def __init__(self, state: _Optional[_Union[StreamState, _Mapping]] = ..., existed: _Optional[bool] = ...) -> None: ...

class AppendStreamRequest(_message.Message):
    __slots__ = ("name", "content_type", "body", "close", "writer")
    class Writer(_message.Message):
        __slots__ = ("id", "epoch", "sequence")
        ID_FIELD_NUMBER: _ClassVar[int]
        EPOCH_FIELD_NUMBER: _ClassVar[int]
        SEQUENCE_FIELD_NUMBER: _ClassVar[int]
        id: str
        epoch: int
        sequence: int
        def __init__(self, id: _Optional[str] = ..., epoch: _Optional[int] = ..., sequence: _Optional[int] = ...) -> None: ...
    NAME_FIELD_NUMBER: _ClassVar[int]
    CONTENT_TYPE_FIELD_NUMBER: _ClassVar[int]
    BODY_FIELD_NUMBER: _ClassVar[int]
    CLOSE_FIELD_NUMBER: _ClassVar[int]
    WRITER_FIELD_NUMBER: _ClassVar[int]
    name: StreamName
    content_type: str
    body: bytes
    close: bool
    writer: AppendStreamRequest.Writer
    def __init__(self, name: _Optional[_Union[StreamName, _Mapping]] = ..., content_type: _Optional[str] = ..., body: _Optional[bytes] = ..., close: _Optional[bool] = ..., writer: _Optional[_Union[AppendStreamRequest.Writer, _Mapping]] = ...) -> None: ...

class AppendStreamResponse(_message.Message):
    __slots__ = ("state", "duplicate")
    STATE_FIELD_NUMBER: _ClassVar[int]
    DUPLICATE_FIELD_NUMBER: _ClassVar[int]
    state: StreamState
    duplicate: bool
    def __init__(self, state: _Optional[_Union[StreamState, _Mapping]] = ..., duplicate: _Optional[bool] = ...) -> None: ...

class ReadStreamRequest(_message.Message):
    __slots__ = ("name", "offset", "live")
    NAME_FIELD_NUMBER: _ClassVar[int]
    OFFSET_FIELD_NUMBER: _ClassVar[int]
    LIVE_FIELD_NUMBER: _ClassVar[int]
    name: StreamName
    offset: str
    live: bool
    def __init__(self, name: _Optional[_Union[StreamName, _Mapping]] = ..., offset: _Optional[str] = ..., live: _Optional[bool] = ...) -> None: ...

class ReadStreamResponse(_message.Message):
    __slots__ = ("parts", "next_offset", "up_to_date", "closed")
    PARTS_FIELD_NUMBER: _ClassVar[int]
    NEXT_OFFSET_FIELD_NUMBER: _ClassVar[int]
    UP_TO_DATE_FIELD_NUMBER: _ClassVar[int]
    CLOSED_FIELD_NUMBER: _ClassVar[int]
    parts: _containers.RepeatedScalarFieldContainer[bytes]
    next_offset: str
    up_to_date: bool
    closed: bool
    def __init__(self, parts: _Optional[_Iterable[bytes]] = ..., next_offset: _Optional[str] = ..., up_to_date: _Optional[bool] = ..., closed: _Optional[bool] = ...) -> None: ...

class DescribeStreamRequest(_message.Message):
    __slots__ = ("name",)
    NAME_FIELD_NUMBER: _ClassVar[int]
    name: StreamName
    def __init__(self, name: _Optional[_Union[StreamName, _Mapping]] = ...) -> None: ...

class DescribeStreamResponse(_message.Message):
    __slots__ = ("state",)
    STATE_FIELD_NUMBER: _ClassVar[int]
    state: StreamState
    def __init__(self, state: _Optional[_Union[StreamState, _Mapping]] = ...) -> None: ...

class DeleteStreamRequest(_message.Message):
    __slots__ = ("name",)
    NAME_FIELD_NUMBER: _ClassVar[int]
    name: StreamName
    def __init__(self, name: _Optional[_Union[StreamName, _Mapping]] = ...) -> None: ...

class DeleteStreamResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class OpenQueueRequest(_message.Message):
    __slots__ = ("queue", "topic", "partitions", "worker", "settings")
    class SettingsEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    PARTITIONS_FIELD_NUMBER: _ClassVar[int]
    WORKER_FIELD_NUMBER: _ClassVar[int]
    SETTINGS_FIELD_NUMBER: _ClassVar[int]
    queue: str
    topic: str
    partitions: int
    worker: bool
    settings: _containers.ScalarMap[str, str]
    def __init__(self, queue: _Optional[str] = ..., topic: _Optional[str] = ..., partitions: _Optional[int] = ..., worker: _Optional[bool] = ..., settings: _Optional[_Mapping[str, str]] = ...) -> None: ...

class OpenQueueResponse(_message.Message):
    __slots__ = ("settings", "max_delay_ms", "warning")
    class SettingsEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    SETTINGS_FIELD_NUMBER: _ClassVar[int]
    MAX_DELAY_MS_FIELD_NUMBER: _ClassVar[int]
    WARNING_FIELD_NUMBER: _ClassVar[int]
    settings: _containers.ScalarMap[str, str]
    max_delay_ms: int
    warning: Problem
    def __init__(self, settings: _Optional[_Mapping[str, str]] = ..., max_delay_ms: _Optional[int] = ..., warning: _Optional[_Union[Problem, _Mapping]] = ...) -> None: ...

class TakeJobsRequest(_message.Message):
    __slots__ = ("queue", "topic", "worker", "max_jobs", "wait_ms", "lock_ms", "number", "settlements")
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    WORKER_FIELD_NUMBER: _ClassVar[int]
    MAX_JOBS_FIELD_NUMBER: _ClassVar[int]
    WAIT_MS_FIELD_NUMBER: _ClassVar[int]
    LOCK_MS_FIELD_NUMBER: _ClassVar[int]
    NUMBER_FIELD_NUMBER: _ClassVar[int]
    SETTLEMENTS_FIELD_NUMBER: _ClassVar[int]
    queue: str
    topic: str
    worker: str
    max_jobs: int
    wait_ms: int
    lock_ms: int
    number: int
    settlements: _containers.RepeatedCompositeFieldContainer[Settlement]
    def __init__(self, queue: _Optional[str] = ..., topic: _Optional[str] = ..., worker: _Optional[str] = ..., max_jobs: _Optional[int] = ..., wait_ms: _Optional[int] = ..., lock_ms: _Optional[int] = ..., number: _Optional[int] = ..., settlements: _Optional[_Iterable[_Union[Settlement, _Mapping]]] = ...) -> None: ...

class TakeJobsResponse(_message.Message):
    __slots__ = ("jobs", "lock_ms", "stale")
    JOBS_FIELD_NUMBER: _ClassVar[int]
    LOCK_MS_FIELD_NUMBER: _ClassVar[int]
    STALE_FIELD_NUMBER: _ClassVar[int]
    jobs: _containers.RepeatedCompositeFieldContainer[Job]
    lock_ms: int
    stale: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, jobs: _Optional[_Iterable[_Union[Job, _Mapping]]] = ..., lock_ms: _Optional[int] = ..., stale: _Optional[_Iterable[str]] = ...) -> None: ...

class Job(_message.Message):
    __slots__ = ("id", "partition", "record", "attempt", "receipt")
    ID_FIELD_NUMBER: _ClassVar[int]
    PARTITION_FIELD_NUMBER: _ClassVar[int]
    RECORD_FIELD_NUMBER: _ClassVar[int]
    ATTEMPT_FIELD_NUMBER: _ClassVar[int]
    RECEIPT_FIELD_NUMBER: _ClassVar[int]
    id: str
    partition: int
    record: Record
    attempt: int
    receipt: str
    def __init__(self, id: _Optional[str] = ..., partition: _Optional[int] = ..., record: _Optional[_Union[Record, _Mapping]] = ..., attempt: _Optional[int] = ..., receipt: _Optional[str] = ...) -> None: ...

class Settlement(_message.Message):
    __slots__ = ("receipt", "outcome", "delay_ms", "reason")
    class Outcome(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
        __slots__ = ()
        OUTCOME_UNSPECIFIED: _ClassVar[Settlement.Outcome]
        OUTCOME_DONE: _ClassVar[Settlement.Outcome]
        OUTCOME_RETRY: _ClassVar[Settlement.Outcome]
        OUTCOME_REJECT: _ClassVar[Settlement.Outcome]
        OUTCOME_GIVE_BACK: _ClassVar[Settlement.Outcome]
    OUTCOME_UNSPECIFIED: Settlement.Outcome
    OUTCOME_DONE: Settlement.Outcome
    OUTCOME_RETRY: Settlement.Outcome
    OUTCOME_REJECT: Settlement.Outcome
    OUTCOME_GIVE_BACK: Settlement.Outcome
    RECEIPT_FIELD_NUMBER: _ClassVar[int]
    OUTCOME_FIELD_NUMBER: _ClassVar[int]
    DELAY_MS_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    receipt: str
    outcome: Settlement.Outcome
    delay_ms: int
    reason: str
    def __init__(self, receipt: _Optional[str] = ..., outcome: _Optional[_Union[Settlement.Outcome, str]] = ..., delay_ms: _Optional[int] = ..., reason: _Optional[str] = ...) -> None: ...

class SettleJobsRequest(_message.Message):
    __slots__ = ("queue", "topic", "worker", "settlements", "leave")
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    WORKER_FIELD_NUMBER: _ClassVar[int]
    SETTLEMENTS_FIELD_NUMBER: _ClassVar[int]
    LEAVE_FIELD_NUMBER: _ClassVar[int]
    queue: str
    topic: str
    worker: str
    settlements: _containers.RepeatedCompositeFieldContainer[Settlement]
    leave: bool
    def __init__(self, queue: _Optional[str] = ..., topic: _Optional[str] = ..., worker: _Optional[str] = ..., settlements: _Optional[_Iterable[_Union[Settlement, _Mapping]]] = ..., leave: _Optional[bool] = ...) -> None: ...

class SettleJobsResponse(_message.Message):
    __slots__ = ("stale",)
    STALE_FIELD_NUMBER: _ClassVar[int]
    stale: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, stale: _Optional[_Iterable[str]] = ...) -> None: ...

class RenewJobsRequest(_message.Message):
    __slots__ = ("queue", "worker", "timeout_ms")
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    WORKER_FIELD_NUMBER: _ClassVar[int]
    TIMEOUT_MS_FIELD_NUMBER: _ClassVar[int]
    queue: str
    worker: str
    timeout_ms: int
    def __init__(self, queue: _Optional[str] = ..., worker: _Optional[str] = ..., timeout_ms: _Optional[int] = ...) -> None: ...

class RenewJobsResponse(_message.Message):
    __slots__ = ("jobs",)
    JOBS_FIELD_NUMBER: _ClassVar[int]
    jobs: int
    def __init__(self, jobs: _Optional[int] = ...) -> None: ...

class ExplainJobRequest(_message.Message):
    __slots__ = ("queue", "topic", "id")
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    queue: str
    topic: str
    id: str
    def __init__(self, queue: _Optional[str] = ..., topic: _Optional[str] = ..., id: _Optional[str] = ...) -> None: ...

class ExplainJobResponse(_message.Message):
    __slots__ = ("reason", "text", "attempts", "at_ms", "error", "behind", "worker", "ahead")
    REASON_FIELD_NUMBER: _ClassVar[int]
    TEXT_FIELD_NUMBER: _ClassVar[int]
    ATTEMPTS_FIELD_NUMBER: _ClassVar[int]
    AT_MS_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    BEHIND_FIELD_NUMBER: _ClassVar[int]
    WORKER_FIELD_NUMBER: _ClassVar[int]
    AHEAD_FIELD_NUMBER: _ClassVar[int]
    reason: str
    text: str
    attempts: int
    at_ms: int
    error: str
    behind: str
    worker: str
    ahead: int
    def __init__(self, reason: _Optional[str] = ..., text: _Optional[str] = ..., attempts: _Optional[int] = ..., at_ms: _Optional[int] = ..., error: _Optional[str] = ..., behind: _Optional[str] = ..., worker: _Optional[str] = ..., ahead: _Optional[int] = ...) -> None: ...

class QueueSummary(_message.Message):
    __slots__ = ("name", "topics", "dead_letter_topic", "workers", "waiting", "delayed", "running", "retrying", "dying", "done", "dead", "dropped", "expired", "oldest_id", "oldest_waited_ms", "estimate", "problem", "upper_bound")
    NAME_FIELD_NUMBER: _ClassVar[int]
    TOPICS_FIELD_NUMBER: _ClassVar[int]
    DEAD_LETTER_TOPIC_FIELD_NUMBER: _ClassVar[int]
    WORKERS_FIELD_NUMBER: _ClassVar[int]
    WAITING_FIELD_NUMBER: _ClassVar[int]
    DELAYED_FIELD_NUMBER: _ClassVar[int]
    RUNNING_FIELD_NUMBER: _ClassVar[int]
    RETRYING_FIELD_NUMBER: _ClassVar[int]
    DYING_FIELD_NUMBER: _ClassVar[int]
    DONE_FIELD_NUMBER: _ClassVar[int]
    DEAD_FIELD_NUMBER: _ClassVar[int]
    DROPPED_FIELD_NUMBER: _ClassVar[int]
    EXPIRED_FIELD_NUMBER: _ClassVar[int]
    OLDEST_ID_FIELD_NUMBER: _ClassVar[int]
    OLDEST_WAITED_MS_FIELD_NUMBER: _ClassVar[int]
    ESTIMATE_FIELD_NUMBER: _ClassVar[int]
    PROBLEM_FIELD_NUMBER: _ClassVar[int]
    UPPER_BOUND_FIELD_NUMBER: _ClassVar[int]
    name: str
    topics: _containers.RepeatedScalarFieldContainer[str]
    dead_letter_topic: str
    workers: int
    waiting: int
    delayed: int
    running: int
    retrying: int
    dying: int
    done: int
    dead: int
    dropped: int
    expired: int
    oldest_id: str
    oldest_waited_ms: int
    estimate: bool
    problem: str
    upper_bound: bool
    def __init__(self, name: _Optional[str] = ..., topics: _Optional[_Iterable[str]] = ..., dead_letter_topic: _Optional[str] = ..., workers: _Optional[int] = ..., waiting: _Optional[int] = ..., delayed: _Optional[int] = ..., running: _Optional[int] = ..., retrying: _Optional[int] = ..., dying: _Optional[int] = ..., done: _Optional[int] = ..., dead: _Optional[int] = ..., dropped: _Optional[int] = ..., expired: _Optional[int] = ..., oldest_id: _Optional[str] = ..., oldest_waited_ms: _Optional[int] = ..., estimate: _Optional[bool] = ..., problem: _Optional[str] = ..., upper_bound: _Optional[bool] = ...) -> None: ...

class DescribeQueueRequest(_message.Message):
    __slots__ = ("queue",)
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    queue: str
    def __init__(self, queue: _Optional[str] = ...) -> None: ...

class DescribeQueueResponse(_message.Message):
    __slots__ = ("summary", "settings", "warnings")
    class SettingsEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    SUMMARY_FIELD_NUMBER: _ClassVar[int]
    SETTINGS_FIELD_NUMBER: _ClassVar[int]
    WARNINGS_FIELD_NUMBER: _ClassVar[int]
    summary: QueueSummary
    settings: _containers.ScalarMap[str, str]
    warnings: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, summary: _Optional[_Union[QueueSummary, _Mapping]] = ..., settings: _Optional[_Mapping[str, str]] = ..., warnings: _Optional[_Iterable[str]] = ...) -> None: ...

class ListQueuesRequest(_message.Message):
    __slots__ = ("after", "limit")
    AFTER_FIELD_NUMBER: _ClassVar[int]
    LIMIT_FIELD_NUMBER: _ClassVar[int]
    after: str
    limit: int
    def __init__(self, after: _Optional[str] = ..., limit: _Optional[int] = ...) -> None: ...

class ListQueuesResponse(_message.Message):
    __slots__ = ("queues", "next")
    QUEUES_FIELD_NUMBER: _ClassVar[int]
    NEXT_FIELD_NUMBER: _ClassVar[int]
    queues: _containers.RepeatedCompositeFieldContainer[QueueSummary]
    next: str
    def __init__(self, queues: _Optional[_Iterable[_Union[QueueSummary, _Mapping]]] = ..., next: _Optional[str] = ...) -> None: ...

class RedriveQueueRequest(_message.Message):
    __slots__ = ("queue", "filter", "to_topic", "after")
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    FILTER_FIELD_NUMBER: _ClassVar[int]
    TO_TOPIC_FIELD_NUMBER: _ClassVar[int]
    AFTER_FIELD_NUMBER: _ClassVar[int]
    queue: str
    filter: str
    to_topic: bool
    after: str
    def __init__(self, queue: _Optional[str] = ..., filter: _Optional[str] = ..., to_topic: _Optional[bool] = ..., after: _Optional[str] = ...) -> None: ...

class RedriveQueueResponse(_message.Message):
    __slots__ = ("sent", "missing", "next")
    SENT_FIELD_NUMBER: _ClassVar[int]
    MISSING_FIELD_NUMBER: _ClassVar[int]
    NEXT_FIELD_NUMBER: _ClassVar[int]
    sent: int
    missing: int
    next: str
    def __init__(self, sent: _Optional[int] = ..., missing: _Optional[int] = ..., next: _Optional[str] = ...) -> None: ...

class CreateTopicRequest(_message.Message):
    __slots__ = ("name", "partitions", "replication_factor", "configs", "if_not_exists")
    class ConfigsEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    NAME_FIELD_NUMBER: _ClassVar[int]
    PARTITIONS_FIELD_NUMBER: _ClassVar[int]
    REPLICATION_FACTOR_FIELD_NUMBER: _ClassVar[int]
    CONFIGS_FIELD_NUMBER: _ClassVar[int]
    IF_NOT_EXISTS_FIELD_NUMBER: _ClassVar[int]
    name: str
    partitions: int
    replication_factor: int
    configs: _containers.ScalarMap[str, str]
    if_not_exists: bool
    def __init__(self, name: _Optional[str] = ..., partitions: _Optional[int] = ..., replication_factor: _Optional[int] = ..., configs: _Optional[_Mapping[str, str]] = ..., if_not_exists: _Optional[bool] = ...) -> None: ...

class CreateTopicResponse(_message.Message):
    __slots__ = ("topic_id",)
    TOPIC_ID_FIELD_NUMBER: _ClassVar[int]
    topic_id: str
    def __init__(self, topic_id: _Optional[str] = ...) -> None: ...

class AlterTopicRequest(_message.Message):
    __slots__ = ("name", "configs", "partitions")
    class ConfigsEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    NAME_FIELD_NUMBER: _ClassVar[int]
    CONFIGS_FIELD_NUMBER: _ClassVar[int]
    PARTITIONS_FIELD_NUMBER: _ClassVar[int]
    name: str
    configs: _containers.ScalarMap[str, str]
    partitions: int
    def __init__(self, name: _Optional[str] = ..., configs: _Optional[_Mapping[str, str]] = ..., partitions: _Optional[int] = ...) -> None: ...

class AlterTopicResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class DeleteTopicRequest(_message.Message):
    __slots__ = ("name",)
    NAME_FIELD_NUMBER: _ClassVar[int]
    name: str
    def __init__(self, name: _Optional[str] = ...) -> None: ...

class DeleteTopicResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class DescribeTopicRequest(_message.Message):
    __slots__ = ("name", "partial")
    NAME_FIELD_NUMBER: _ClassVar[int]
    PARTIAL_FIELD_NUMBER: _ClassVar[int]
    name: str
    partial: bool
    def __init__(self, name: _Optional[str] = ..., partial: _Optional[bool] = ...) -> None: ...

class DescribeTopicResponse(_message.Message):
    __slots__ = ("topic_id", "configs", "partitions")
    class ConfigsEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    class Partition(_message.Message):
        __slots__ = ("start_offset", "end_offset", "size_bytes", "missing")
        START_OFFSET_FIELD_NUMBER: _ClassVar[int]
        END_OFFSET_FIELD_NUMBER: _ClassVar[int]
        SIZE_BYTES_FIELD_NUMBER: _ClassVar[int]
        MISSING_FIELD_NUMBER: _ClassVar[int]
        start_offset: int
        end_offset: int
        size_bytes: int
        missing: bool
        def __init__(self, start_offset: _Optional[int] = ..., end_offset: _Optional[int] = ..., size_bytes: _Optional[int] = ..., missing: _Optional[bool] = ...) -> None: ...
    TOPIC_ID_FIELD_NUMBER: _ClassVar[int]
    CONFIGS_FIELD_NUMBER: _ClassVar[int]
    PARTITIONS_FIELD_NUMBER: _ClassVar[int]
    topic_id: str
    configs: _containers.ScalarMap[str, str]
    partitions: _containers.RepeatedCompositeFieldContainer[DescribeTopicResponse.Partition]
    def __init__(self, topic_id: _Optional[str] = ..., configs: _Optional[_Mapping[str, str]] = ..., partitions: _Optional[_Iterable[_Union[DescribeTopicResponse.Partition, _Mapping]]] = ...) -> None: ...

class ListTopicsRequest(_message.Message):
    __slots__ = ("after", "limit")
    AFTER_FIELD_NUMBER: _ClassVar[int]
    LIMIT_FIELD_NUMBER: _ClassVar[int]
    after: str
    limit: int
    def __init__(self, after: _Optional[str] = ..., limit: _Optional[int] = ...) -> None: ...

class ListTopicsResponse(_message.Message):
    __slots__ = ("names", "next")
    NAMES_FIELD_NUMBER: _ClassVar[int]
    NEXT_FIELD_NUMBER: _ClassVar[int]
    names: _containers.RepeatedScalarFieldContainer[str]
    next: str
    def __init__(self, names: _Optional[_Iterable[str]] = ..., next: _Optional[str] = ...) -> None: ...

class ListGroupsRequest(_message.Message):
    __slots__ = ("after", "limit")
    AFTER_FIELD_NUMBER: _ClassVar[int]
    LIMIT_FIELD_NUMBER: _ClassVar[int]
    after: str
    limit: int
    def __init__(self, after: _Optional[str] = ..., limit: _Optional[int] = ...) -> None: ...

class ListGroupsResponse(_message.Message):
    __slots__ = ("names", "next")
    NAMES_FIELD_NUMBER: _ClassVar[int]
    NEXT_FIELD_NUMBER: _ClassVar[int]
    names: _containers.RepeatedScalarFieldContainer[str]
    next: str
    def __init__(self, names: _Optional[_Iterable[str]] = ..., next: _Optional[str] = ...) -> None: ...

class DescribeGroupRequest(_message.Message):
    __slots__ = ("name", "partial")
    NAME_FIELD_NUMBER: _ClassVar[int]
    PARTIAL_FIELD_NUMBER: _ClassVar[int]
    name: str
    partial: bool
    def __init__(self, name: _Optional[str] = ..., partial: _Optional[bool] = ...) -> None: ...

class DescribeGroupResponse(_message.Message):
    __slots__ = ("state", "member_ids", "partitions")
    class Lag(_message.Message):
        __slots__ = ("topic", "partition", "member_id", "committed_offset", "lag_records", "lag_ms", "stop_reason", "missing", "upper_bound")
        TOPIC_FIELD_NUMBER: _ClassVar[int]
        PARTITION_FIELD_NUMBER: _ClassVar[int]
        MEMBER_ID_FIELD_NUMBER: _ClassVar[int]
        COMMITTED_OFFSET_FIELD_NUMBER: _ClassVar[int]
        LAG_RECORDS_FIELD_NUMBER: _ClassVar[int]
        LAG_MS_FIELD_NUMBER: _ClassVar[int]
        STOP_REASON_FIELD_NUMBER: _ClassVar[int]
        MISSING_FIELD_NUMBER: _ClassVar[int]
        UPPER_BOUND_FIELD_NUMBER: _ClassVar[int]
        topic: str
        partition: int
        member_id: str
        committed_offset: int
        lag_records: int
        lag_ms: int
        stop_reason: str
        missing: bool
        upper_bound: bool
        def __init__(self, topic: _Optional[str] = ..., partition: _Optional[int] = ..., member_id: _Optional[str] = ..., committed_offset: _Optional[int] = ..., lag_records: _Optional[int] = ..., lag_ms: _Optional[int] = ..., stop_reason: _Optional[str] = ..., missing: _Optional[bool] = ..., upper_bound: _Optional[bool] = ...) -> None: ...
    STATE_FIELD_NUMBER: _ClassVar[int]
    MEMBER_IDS_FIELD_NUMBER: _ClassVar[int]
    PARTITIONS_FIELD_NUMBER: _ClassVar[int]
    state: str
    member_ids: _containers.RepeatedScalarFieldContainer[str]
    partitions: _containers.RepeatedCompositeFieldContainer[DescribeGroupResponse.Lag]
    def __init__(self, state: _Optional[str] = ..., member_ids: _Optional[_Iterable[str]] = ..., partitions: _Optional[_Iterable[_Union[DescribeGroupResponse.Lag, _Mapping]]] = ...) -> None: ...

class ResetOffsetsRequest(_message.Message):
    __slots__ = ("group", "topic", "to", "dry_run")
    GROUP_FIELD_NUMBER: _ClassVar[int]
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    TO_FIELD_NUMBER: _ClassVar[int]
    DRY_RUN_FIELD_NUMBER: _ClassVar[int]
    group: str
    topic: str
    to: Start
    dry_run: bool
    def __init__(self, group: _Optional[str] = ..., topic: _Optional[str] = ..., to: _Optional[_Union[Start, _Mapping]] = ..., dry_run: _Optional[bool] = ...) -> None: ...

class ResetOffsetsResponse(_message.Message):
    __slots__ = ("offsets",)
    OFFSETS_FIELD_NUMBER: _ClassVar[int]
    offsets: Offsets
    def __init__(self, offsets: _Optional[_Union[Offsets, _Mapping]] = ...) -> None: ...

class DeleteGroupRequest(_message.Message):
    __slots__ = ("name",)
    NAME_FIELD_NUMBER: _ClassVar[int]
    name: str
    def __init__(self, name: _Optional[str] = ...) -> None: ...

class DeleteGroupResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class DescribeClusterRequest(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class DescribeClusterResponse(_message.Message):
    __slots__ = ("cluster_id", "brokers", "grpc_addresses")
    CLUSTER_ID_FIELD_NUMBER: _ClassVar[int]
    BROKERS_FIELD_NUMBER: _ClassVar[int]
    GRPC_ADDRESSES_FIELD_NUMBER: _ClassVar[int]
    cluster_id: str
    brokers: _containers.RepeatedScalarFieldContainer[str]
    grpc_addresses: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, cluster_id: _Optional[str] = ..., brokers: _Optional[_Iterable[str]] = ..., grpc_addresses: _Optional[_Iterable[str]] = ...) -> None: ...
