//! Reads as a member of a group. Handlers run in the caller's future, and a task of its own serves the call.

mod dispatch;
mod handler;
mod lease;
mod member;
mod membership;
mod rebalance;
mod records;
mod transform;

use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::future::{self, BoxFuture, FutureExt};
use tokio::sync::Notify;

pub use self::handler::HandlerError;
pub(crate) use self::handler::{catch, traced};
use self::member::{Job, Member, Outcome};
pub use self::rebalance::{Rebalance, TopicPartition};
pub use self::records::Records;
use crate::connection::Connection;
use crate::proto::consume_request::{Join, Retry};
use crate::proto::duration_ms;
use crate::{Error, Output, Received, Result, Start, TransactionalProducer, lock};

type Hook = Box<dyn Fn(Rebalance) -> BoxFuture<'static, Result<(), HandlerError>> + Send + Sync>;

/// The options of a group's member; see [`Client::consumer`](crate::Client::consumer).
#[must_use = "call `run`, `run_batches`, `records` or `transform`"]
pub struct Consumer {
    connection: Arc<Connection>,
    join: Join,
    attempts: u32,
    backoff: (Duration, Duration),
    dead_letter_topic: String,
    session_timeout: Option<Duration>,
    progress_timeout: Option<Duration>,
    concurrency: usize,
    max_batch_records: usize,
    hook: Option<Hook>,
    shutdown: BoxFuture<'static, ()>,
}

/// What the handlers share with the task that serves the call.
struct Shared {
    connection: Arc<Connection>,
    join: Join,
    member: Mutex<Member>,
    /// Wakes the dispatcher.
    changed: Notify,
}

impl Consumer {
    pub(crate) fn new(connection: Arc<Connection>, group: String, topics: Vec<String>) -> Self {
        Self {
            connection,
            join: Join { group, topics, ..Join::default() },
            attempts: 5,
            backoff: (Duration::from_secs(1), Duration::from_secs(60)),
            dead_letter_topic: String::new(),
            session_timeout: None,
            progress_timeout: None,
            concurrency: 1,
            max_batch_records: 500,
            hook: None,
            shutdown: future::pending().boxed(),
        }
    }

    /// Where partitions without a committed offset begin. The default is the oldest record.
    ///
    /// The broker refuses [`Start::Last`] and [`Start::Offsets`] here. Pass those to [`crate::Admin::reset_offsets`].
    pub fn start(mut self, start: Start) -> Self {
        self.join.from = start.into_text();
        self
    }

    /// Handles only the records that match; see `docs/using/filters.md`.
    pub fn filter(mut self, filter: impl Into<String>) -> Self {
        self.join.filter = filter.into();
        self
    }

    /// A name that survives restarts of the program. A newer member with this name replaces the older one.
    pub fn instance_id(mut self, id: impl Into<String>) -> Self {
        self.join.instance_id = id.into();
        self
    }

    /// How much the broker may send ahead of the handlers. The default, and 0, is 8 MiB.
    pub fn buffer_bytes(mut self, bytes: u32) -> Self {
        self.join.buffer_bytes = bytes;
        self
    }

    /// How many attempts a record gets in all. The default is 5.
    pub fn attempts(self, attempts: u32) -> Self {
        Self { attempts, ..self }
    }

    /// The first and the longest pause between attempts. The defaults are a second and a minute.
    pub fn backoff(self, min: Duration, max: Duration) -> Self {
        Self { backoff: (min, max), ..self }
    }

    /// Moves a record to this topic after its last attempt. Otherwise its partition stops, with a warning in the log.
    pub fn dead_letters(self, topic: impl Into<String>) -> Self {
        Self { dead_letter_topic: topic.into(), ..self }
    }

    /// How long a silent member keeps its partitions. The default is 10 seconds.
    pub fn session_timeout(self, timeout: Duration) -> Self {
        Self { session_timeout: Some(timeout), ..self }
    }

    /// How long a handler may take before the member loses its partitions. The default is 5 minutes.
    pub fn progress_timeout(self, timeout: Duration) -> Self {
        Self { progress_timeout: Some(timeout), ..self }
    }

    /// How many handlers are in progress at once, each for another partition. The default is 1.
    ///
    /// It applies to [`run`](Self::run) and [`run_batches`](Self::run_batches).
    pub fn concurrency(self, concurrency: usize) -> Self {
        Self { concurrency, ..self }
    }

    /// The largest batch of [`run_batches`](Self::run_batches). The default is 500.
    pub fn max_batch_records(self, max_batch_records: usize) -> Self {
        Self { max_batch_records, ..self }
    }

    /// Calls `hook` when the member receives or gives up a partition. A retry or a reconnect that keeps it calls none.
    ///
    /// A hook takes a handler's place in the [`concurrency`](Self::concurrency), and has the same progress timeout.
    /// If it fails or panics, the consumer stops cleanly and returns that error. Dropping a consumer calls no hook.
    pub fn on_rebalance<F>(self, hook: impl Fn(Rebalance) -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<(), HandlerError>> + Send + 'static,
    {
        Self { hook: Some(Box::new(move |rebalance| hook(rebalance).boxed())), ..self }
    }

    /// Stops cleanly when `signal` completes: lets running handlers return, commits, and leaves the group.
    pub fn shutdown_on(self, signal: impl Future + Send + 'static) -> Self {
        Self { shutdown: signal.map(drop).boxed(), ..self }
    }

    /// Calls `handler` at least once for each record, in the order of its partition, until the shutdown signal.
    ///
    /// An error or a panic counts as a failed attempt. Handlers run inside this future, so they can borrow.
    /// Move blocking work to [`tokio::task::spawn_blocking`].
    ///
    /// # Errors
    ///
    /// Fails only if the member can't go on, for example without the right to read. It retries lost connections.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future drops the running handlers, and their records are delivered again.
    /// The member commits the finished records and leaves in the background.
    pub async fn run<F>(self, handler: impl Fn(Received) -> F) -> Result<()>
    where
        F: Future<Output = Result<(), HandlerError>>,
    {
        let (shared, handler) = (&self.share()?, &handler);
        let work = |job: Job| async move {
            let record = lock(&shared.member).record(&job, 0);
            let Some((record, next_offset)) = record else { return Ok(Outcome::Postponed) };
            Ok(match handler::call(shared, record, handler).await {
                Ok(()) => Outcome::Handled { next_offset },
                Err(error) => Outcome::Failed(error),
            })
        };
        dispatch::run(self, shared, work).await
    }

    /// Like [`run`](Self::run), but `handler` gets the waiting records of one partition. It never waits for more.
    ///
    /// Success finishes them all. After a failure it gets half as many, so a record may come several times.
    /// Only a record that fails alone uses up an attempt.
    pub async fn run_batches<F>(self, handler: impl Fn(Vec<Received>) -> F) -> Result<()>
    where
        F: Future<Output = Result<(), HandlerError>>,
    {
        let (shared, handler, max_records) = (&self.share()?, &handler, self.max_batch_records);
        let work = |job: Job| async move {
            let batch = lock(&shared.member).batch(&job, max_records);
            let Some((batch, next_offset)) = batch else { return Ok(Outcome::Postponed) };
            let count = batch.len();
            Ok(match handler::call_batch(shared, batch, handler).await {
                Ok(()) => Outcome::Committed { count, next_offset },
                Err(error) => Outcome::failed(count, error),
            })
        };
        dispatch::run(self, shared, work).await
    }

    /// Returns the records as a stream, for a plain loop. A record is finished when you ask for the next.
    ///
    /// The stream ends after the shutdown signal, or after an error with which [`run`](Self::run) would fail.
    pub fn records(self) -> Result<Records> {
        let shared = self.share()?;
        Ok(Records::new(self, shared))
    }

    /// Like [`run`](Self::run), but commits the handler's [`Output`] together with the offsets: exactly once.
    ///
    /// One handler runs at a time. Several records share a transaction, and if that fails, the handler sees them again.
    pub async fn transform<F>(
        self,
        producer: TransactionalProducer,
        handler: impl Fn(Received, Output) -> F,
    ) -> Result<()>
    where
        F: Future<Output = Result<(), HandlerError>>,
    {
        let shared = &self.share()?;
        dispatch::run(self.concurrency(1), shared, |job| transform::run(shared, job, &producer, &handler)).await
    }

    fn share(&self) -> Result<Arc<Shared>> {
        if self.connection.runners.stopping.is_cancelled() {
            return Err(Error::closed());
        }
        let counts = [
            ("attempts", self.attempts as usize),
            ("concurrency", self.concurrency),
            ("max_batch_records", self.max_batch_records),
        ];
        if let Some((option, _)) = counts.iter().find(|(_, count)| *count == 0) {
            return Err(Error::usage(format!("{option} is 0"), "Use 1 or more."));
        }
        let (min, max) = self.backoff;
        if min > max {
            return Err(Error::usage(format!("backoff is {min:?} to {max:?}"), "Put the shorter pause first."));
        }
        let pause_ms = |pause: Duration| duration_ms("backoff", Some(pause.max(Duration::from_millis(1))));
        let join = Join {
            session_timeout_ms: duration_ms("session_timeout", self.session_timeout)?,
            progress_timeout_ms: duration_ms("progress_timeout", self.progress_timeout)?,
            retry: Some(Retry {
                attempts: self.attempts,
                min_backoff_ms: pause_ms(min)?,
                max_backoff_ms: pause_ms(max)?,
                dead_letter_topic: self.dead_letter_topic.clone(),
            }),
            ..self.join.clone()
        };
        let connection = self.connection.clone();
        let member = Mutex::new(if self.hook.is_some() { Member::with_hooks() } else { Member::default() });
        Ok(Arc::new(Shared { connection, join, member, changed: Notify::new() }))
    }
}

impl fmt::Debug for Consumer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Join { group, topics, .. } = &self.join;
        f.debug_struct("Consumer").field("group", group).field("topics", topics).finish_non_exhaustive()
    }
}
