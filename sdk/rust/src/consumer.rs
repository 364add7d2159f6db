//! Reads as a member of a group. Handlers run in the caller's future, and a task of its own serves the call.

mod handler;
mod member;
mod membership;
mod transform;

use std::fmt;
use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::future::{self, BoxFuture, FusedFuture, FutureExt};
use futures_util::stream::{FuturesUnordered, StreamExt};
use tokio::sync::Notify;
use tokio::task::coop::{consume_budget, unconstrained};
use tokio_util::sync::CancellationToken;

pub use self::handler::HandlerError;
use self::member::{Job, Member, Outcome};
use crate::connection::Connection;
use crate::proto::consume_request::{Join, Retry};
use crate::proto::duration_ms;
use crate::{Error, Output, Received, Result, Start, TransactionalProducer, lock};

/// The options of a group's member; see [`Client::consumer`](crate::Client::consumer).
#[must_use = "call `run` or `transform`"]
pub struct Consumer {
    connection: Arc<Connection>,
    join: Join,
    attempts: u32,
    backoff: (Duration, Duration),
    dead_letter_topic: String,
    session_timeout: Option<Duration>,
    progress_timeout: Option<Duration>,
    concurrency: usize,
    shutdown: BoxFuture<'static, ()>,
}

/// What the handlers share with the task that serves the call.
struct Shared {
    connection: Arc<Connection>,
    join: Join,
    member: Mutex<Member>,
    delivered: Notify,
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

    /// How many handlers [`run`](Self::run) has in progress at once, each for another partition. The default is 1.
    pub fn concurrency(self, concurrency: usize) -> Self {
        Self { concurrency, ..self }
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
        self.dispatch(shared, work).await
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
        self.concurrency(1).dispatch(shared, |job| transform::run(shared, job, &producer, &handler)).await
    }

    fn share(&self) -> Result<Arc<Shared>> {
        if self.connection.closing.is_cancelled() {
            return Err(Error::closed());
        }
        if self.attempts == 0 || self.concurrency == 0 {
            let option = if self.attempts == 0 { "attempts" } else { "concurrency" };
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
        Ok(Arc::new(Shared { connection, join, member: Mutex::default(), delivered: Notify::new() }))
    }

    async fn dispatch<F>(self, shared: &Arc<Shared>, work: impl Fn(Job) -> F) -> Result<()>
    where
        F: Future<Output = Result<Outcome>>,
    {
        let leave = CancellationToken::new();
        let membership = tokio::spawn(membership::run(shared.clone(), leave.clone()));
        let leave_on_drop = leave.clone().drop_guard();
        let mut stop = pin!(
            async {
                tokio::select! {
                    () = self.shutdown => {}
                    () = self.connection.closing.cancelled() => {}
                    () = leave.cancelled() => {}
                }
                lock(&shared.member).stop();
            }
            .fuse()
        );
        let mut running = FuturesUnordered::new();
        let mut result = Ok(());
        while result.is_ok() && !(stop.is_terminated() && running.is_empty()) {
            while running.len() < self.concurrency {
                let Some(job) = lock(&shared.member).next_job() else { break };
                running.push(work(job.clone()).map(|outcome| (job, outcome)));
            }
            // Handlers that never wait must not starve other tasks.
            consume_budget().await;
            tokio::select! {
                biased;
                () = &mut stop => {}
                Some((job, outcome)) = running.next() => {
                    // Check the signal again, because it may be why the handler has failed.
                    if matches!(outcome, Ok(Outcome::Failed(_))) {
                        unconstrained(&mut stop).now_or_never();
                    }
                    result = outcome.map(|outcome| lock(&shared.member).finish(&job, outcome));
                }
                () = shared.delivered.notified() => {}
            }
        }
        drop(leave_on_drop);
        result.and(membership.await.unwrap_or_else(|_| Err(Error::closed())))
    }
}

impl fmt::Debug for Consumer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Join { group, topics, .. } = &self.join;
        f.debug_struct("Consumer").field("group", group).field("topics", topics).finish_non_exhaustive()
    }
}
