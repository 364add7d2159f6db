//! Accepts records, and queues them for one task for each topic.

mod answers;
mod queue;
mod sender;

use std::collections::BTreeMap;
use std::fmt;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::sync::{Semaphore, oneshot};
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;

use self::queue::{Pending, Queue};
use crate::connection::{Connection, WRITE_TIMEOUT};
use crate::{Code, Error, ErrorKind, Place, Record, Result, lock};

const MAX_RECORD_BYTES: usize = 16 << 20;
const MAX_UNANSWERED_BYTES: usize = 32 << 20;

/// The future result of an enqueued record. The record is sent whether or not you await it.
#[derive(Debug)]
pub struct Receipt(oneshot::Receiver<Result<Place>>);

impl Future for Receipt {
    type Output = Result<Place>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        Pin::new(&mut self.0).poll(cx).map(|answer| answer.unwrap_or_else(|_| Err(runtime_ended())))
    }
}

fn runtime_ended() -> Error {
    Error::usage("the client's Tokio runtime has shut down", "Keep it running, or connect again.")
}

/// Its tasks end when it is closed or dropped, and all records are answered.
pub struct Producer(Arc<Shared>);

struct Shared {
    connection: Arc<Connection>,
    runtime: tokio::runtime::Handle,
    /// The `producer` of the transaction, if the records belong to one.
    transaction: Option<String>,
    /// One permit for each byte.
    budget: Semaphore,
    closed: CancellationToken,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    queues: BTreeMap<String, Queue>,
    /// For the next flush. In a transaction it stays.
    failure: Option<Error>,
    /// Whether the transaction has a record or an offset, so that the broker must end it.
    used: bool,
}

/// Who learns that a record has failed.
#[derive(Clone, Copy, PartialEq)]
enum Report {
    Caller,
    CallerAndFlush,
}

impl Producer {
    pub fn new(connection: Arc<Connection>, transaction: Option<String>) -> Self {
        Self(Arc::new(Shared {
            connection,
            runtime: tokio::runtime::Handle::current(),
            transaction,
            budget: Semaphore::new(MAX_UNANSWERED_BYTES),
            closed: CancellationToken::new(),
            state: Mutex::default(),
        }))
    }

    pub async fn send(&self, topic: &str, record: Record) -> Result<Place> {
        self.accept(topic, record, Report::Caller).await?.await
    }

    pub async fn enqueue(&self, topic: &str, record: Record) -> Result<Receipt> {
        self.accept(topic, record, Report::CallerAndFlush).await
    }

    async fn accept(&self, topic: &str, mut record: Record, report: Report) -> Result<Receipt> {
        let span = self.0.connection.tracer.send(topic, &mut record);
        let refuse = |error: Error| {
            span.fail(error.name());
            self.0.fail_transaction(&error);
            error
        };
        let size_bytes = check_size(record.size_bytes()).map_err(refuse)?;
        let record = record.into_proto().map_err(refuse)?;
        let deadline = self.0.connection.options.send_timeout.map(|timeout| Instant::now() + timeout);
        let permit = tokio::select! {
            biased;
            permit = self.0.budget.acquire_many(size_bytes) => permit,
            Some(()) = self.0.wait_until(deadline) => return Err(refuse(self.0.timed_out(Error::unsent))),
        };
        let deadline = deadline.unwrap_or_else(|| Instant::now() + WRITE_TIMEOUT);

        let mut state = lock(&self.0.state);
        // Check again under the lock, so that no record slips in behind the last flush.
        let Some(permit) = permit.ok().filter(|_| !self.0.budget.is_closed()) else {
            return Err(match self.0.transaction {
                Some(_) => Error::usage("the transaction has ended", "Send its records before that."),
                None => Error::closed(),
            });
        };
        let queue = match state.queues.get_mut(topic) {
            Some(queue) => queue,
            None => state.queues.entry(topic.into()).or_insert(sender::spawn(self.0.clone(), topic.into())),
        };
        if queue.is_abandoned() {
            return Err(runtime_ended());
        }
        permit.forget();
        let (answer, receipt) = oneshot::channel();
        queue.push(&record, Pending { deadline, size_bytes, answer, report, span });
        state.used = true;
        Ok(Receipt(receipt))
    }

    pub fn mark_used(&self) {
        lock(&self.0.state).used = true;
    }

    pub fn is_unused(&self) -> bool {
        !lock(&self.0.state).used
    }

    /// Whether a timeout has failed the transaction.
    pub fn has_timed_out(&self) -> bool {
        lock(&self.0.state).failure.as_ref().is_some_and(|error| error.kind() == ErrorKind::TimedOut)
    }

    pub async fn flush(&self) -> Result<()> {
        let waits: Vec<_> = lock(&self.0.state).queues.values().map(Queue::flushed).collect();
        for flushed in waits {
            flushed.await?;
        }
        let failure = &mut lock(&self.0.state).failure;
        if self.0.transaction.is_some() { failure.clone() } else { failure.take() }.map_or(Ok(()), Err)
    }

    pub async fn close(&self) -> Result<()> {
        self.0.budget.close();
        self.0.closed.cancel();
        self.flush().await
    }
}

pub fn check_size(size_bytes: usize) -> Result<u32> {
    if size_bytes > MAX_RECORD_BYTES {
        let reason = format!("the record has {size_bytes} bytes, and the limit is {MAX_RECORD_BYTES}");
        return Err(Error::new(Code::InvalidArgument, "MESSAGE_TOO_LARGE", reason, "Split it into smaller records."));
    }
    Ok(size_bytes as u32)
}

impl Shared {
    fn send_timeout(&self) -> Duration {
        self.connection.options.send_timeout.unwrap_or(WRITE_TIMEOUT)
    }

    fn timed_out(&self, describe: fn(Duration, Option<&Error>) -> Error) -> Error {
        describe(self.send_timeout(), self.connection.outage().as_ref())
    }

    /// Uses the client's timers, because the caller may run outside Tokio.
    async fn wait_until(&self, deadline: Option<Instant>) -> Option<()> {
        let sleep = {
            let _runtime = self.runtime.enter();
            sleep_until(deadline?)
        };
        sleep.await;
        Some(())
    }

    fn fail_transaction(&self, error: &Error) {
        if self.transaction.is_some() {
            self.fail_flush(error);
        }
    }

    fn fail_flush(&self, error: &Error) {
        lock(&self.state).failure.get_or_insert_with(|| error.clone());
    }
}

impl Drop for Producer {
    fn drop(&mut self) {
        self.0.closed.cancel();
    }
}

impl fmt::Debug for Producer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Producer").finish_non_exhaustive()
    }
}
