"""The transactions of one transactional id, one at a time."""

import asyncio

from grpc import StatusCode

from .._errors import StreamBusError, abortable, closed, usage
from .._proto import streambus_pb2 as pb
from .batch import ANSWER_SECONDS
from .calls import call, log
from .connection import Connection
from .producer import Producer


class Transactor:
    def __init__(self, connection: Connection, transactional_id: str, timeout_ms: int) -> None:
        # Once it is set, the producer is finished.
        self.fatal: StreamBusError | None = None
        self._connection = connection
        self._id = transactional_id
        self._timeout_ms = timeout_ms
        self._producer = ""
        self._needs_init = True
        self._is_enlisted = False
        self._lock = asyncio.Lock()
        self._owner: object = None

    async def prepare(self) -> None:
        if self.fatal:
            raise self.fatal.with_traceback(None)
        if self._connection.is_closed:
            raise closed()
        if self._needs_init:
            request = pb.InitTransactionsRequest(
                transactional_id=self._id, timeout_ms=self._timeout_ms, producer=self._producer
            )
            try:
                self._producer = (await call(self._connection, request, pb.InitTransactionsResponse)).producer
            except StreamBusError as error:
                self._finish_if_fenced(error)
                raise
            self._needs_init = False

    async def begin(self, owner: object) -> Producer:
        """Wait for the turn of a task or thread. It must call either `commit` or `abort` afterwards."""
        if self._owner is owner:
            raise usage(f"a transaction of {self._id} is already open here", "End it before you begin the next.")
        await self._lock.acquire()
        try:
            await self.prepare()
        except BaseException:
            self._release()
            raise
        self._owner, self._is_enlisted = owner, False
        return Producer(self._connection, self._producer)

    def note_enlisted(self) -> None:
        self._is_enlisted = True

    async def commit(self, records: Producer) -> None:
        try:
            await records.close()
            if records.has_sent or self._is_enlisted:
                await self._commit()
        except BaseException:
            await self.abort(records)
            raise
        self._release()

    async def abort(self, records: Producer) -> None:
        try:
            records.abandon(abortable("the transaction was aborted"))
            if not self.fatal and (records.has_sent or self._is_enlisted):
                self._needs_init = True
                await self._end(commit=False, seconds=30)
                self._needs_init = False
        except StreamBusError as error:
            self._finish_if_fenced(error)
            log.warning("Aborting a transaction of %s failed: %s", self._id, error)
        finally:
            self._release()

    async def _commit(self) -> None:
        try:
            await self._end(commit=True, seconds=ANSWER_SECONDS)
        except StreamBusError as error:
            if error.name in ("TRANSACTION_ABORTABLE", "INVALID_TXN_STATE"):
                raise
            self.fatal = error if error.name == "PRODUCER_FENCED" else self._unknown_outcome(str(error))
            raise self.fatal from None
        except BaseException as error:
            self.fatal = self._unknown_outcome(repr(error))
            raise

    async def _end(self, *, commit: bool, seconds: float) -> None:
        request = pb.EndTransactionRequest(transactional_id=self._id, producer=self._producer, commit=commit)
        self._producer = (await call(self._connection, request, pb.EndTransactionResponse, seconds=seconds)).producer

    def _finish_if_fenced(self, error: StreamBusError) -> None:
        if error.name in ("PRODUCER_FENCED", "INVALID_PRODUCER_ID_MAPPING"):
            self.fatal = error

    def _unknown_outcome(self, cause: str) -> StreamBusError:
        message = f"a commit of {self._id} may or may not have succeeded ({cause})"
        remedy = "Create a new producer, and check the output before you repeat the transaction."
        return StreamBusError(StatusCode.UNKNOWN, "TRANSACTION_OUTCOME_UNKNOWN", message, remedy)

    def _release(self) -> None:
        self._owner = None
        self._lock.release()
