//! A worker of a queue. Handlers run in the caller's future, and a task of its own settles jobs and renews locks.

use std::fmt;
use std::ops::Deref;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{self, BoxFuture, FusedFuture, FutureExt};
use futures_util::stream::{FuturesUnordered, StreamExt};
use tokio::task::coop::unconstrained;
use tokio::task::yield_now;

use super::session::Session;
use super::stand_in;
use crate::connection::Connection;
use crate::consumer::{catch, traced};
use crate::proto::settlement::Outcome;
use crate::{Error, HandlerError, Received, Result, proto};

/// A record of a queue. The timestamp of a delayed job is its due time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Job {
    /// It is the same in every attempt.
    pub id: String,
    /// The job's content and attempt.
    pub record: Received,
}

impl Deref for Job {
    type Target = Received;

    fn deref(&self) -> &Received {
        &self.record
    }
}

/// The options of a worker; see [`Queue::worker`](crate::Queue::worker).
///
/// The broker stores order, attempts, backoff and dead letters for all workers, and keeps those that you leave out.
#[must_use = "call `run`"]
pub struct Worker {
    connection: Arc<Connection>,
    opening: proto::OpenQueueRequest,
    concurrency: usize,
    timeout: Duration,
    shutdown: BoxFuture<'static, ()>,
}

impl Worker {
    pub(super) fn new(connection: Arc<Connection>, opening: proto::OpenQueueRequest) -> Self {
        let opening = proto::OpenQueueRequest { worker: true, ..opening };
        let timeout = Duration::from_secs(300);
        Self { connection, opening, concurrency: 1, timeout, shutdown: future::pending().boxed() }
    }

    /// How many jobs are in progress at once, up to 4000. The default is 1.
    pub fn concurrency(self, concurrency: usize) -> Self {
        Self { concurrency, ..self }
    }

    /// Lets one job of a key be under way at a time, across all workers.
    pub fn order_by_key(self) -> Self {
        self.set("queue.order", "key")
    }

    /// How many attempts a job gets in all. A new queue has 5.
    pub fn attempts(self, attempts: u32) -> Self {
        self.set("share.delivery.count.limit", attempts.to_string())
    }

    /// The first and the longest pause between attempts. A new queue has a second and a minute.
    pub fn backoff(self, min: Duration, max: Duration) -> Self {
        self.set("queue.backoff", format!("{}ms..{}ms", min.as_millis(), max.as_millis()))
    }

    /// The topic that gets a job after its last attempt. A new queue has `NAME.dead`. An empty name drops such jobs.
    pub fn dead_letters(self, topic: impl Into<String>) -> Self {
        self.set("errors.deadletterqueue.topic.name", topic).set("errors.deadletterqueue.copy.record.enable", "true")
    }

    /// After this time, the attempt fails and its handler is dropped. The default is 5 minutes.
    pub fn timeout(self, timeout: Duration) -> Self {
        Self { timeout, ..self }
    }

    /// Stops cleanly when `signal` completes: lets running handlers return, reports their outcomes, and leaves.
    pub fn shutdown_on(self, signal: impl Future + Send + 'static) -> Self {
        Self { shutdown: signal.map(drop).boxed(), ..self }
    }

    fn set(mut self, name: &str, value: impl Into<String>) -> Self {
        self.opening.settings.insert(name.into(), value.into());
        self
    }

    /// Calls `handler` at least once for each job, until the shutdown signal or until the client is closed.
    ///
    /// An error or a panic counts as a failed attempt. Handlers run inside this future, so they can borrow.
    /// While one blocks the thread, another thread renews the locks, and the other jobs' time stands still.
    /// Move blocking work to [`tokio::task::spawn_blocking`], so that the other jobs can go on.
    ///
    /// # Errors
    ///
    /// Fails only if the worker can't go on, for example without the right to read. It retries lost connections.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future drops the running handlers. The worker gives their jobs back in the background.
    pub async fn run<F>(self, handler: impl Fn(Job) -> F) -> Result<()>
    where
        F: Future<Output = Result<(), HandlerError>>,
    {
        let Self { connection, opening, concurrency, timeout, shutdown } = self;
        proto::duration_ms("timeout", Some(timeout))?;
        if !(1..=4000).contains(&concurrency) {
            return Err(Error::usage(format!("concurrency is {concurrency}"), "Use 1 to 4000."));
        }
        if connection.runners.stopping.is_cancelled() {
            return Err(Error::closed());
        }
        let runners = &connection.runners;
        let _running = runners.enter();
        let session = Arc::new(Session::new(connection.clone(), opening, timeout));
        let mut stop = pin!(runners.stopping.run_until_cancelled(session.failed.run_until_cancelled(shutdown)).fuse());
        tokio::select! {
            _ = &mut stop => return Ok(()),
            opened = session.open() => opened?,
        }
        let stand_in = stand_in::start(session.clone())
            .map_err(|error| Error::usage(format!("no thread could start: {error}"), "Raise the limit of threads."))?;
        let serving = tokio::spawn({
            let (session, guards) = (session.clone(), (stand_in, runners.enter_background()));
            async move {
                let _guards = guards;
                session.serve().await
            }
        });
        let drained = session.drained.clone().drop_guard();
        let result = runners.overdue.run_until_cancelled(work(&session, concurrency, stop, &handler)).await;
        drop(drained);
        if result.is_none() {
            tracing::warn!("the time to close has run out, so the running jobs of {} go back", session.opening.queue);
        }
        result.unwrap_or(Ok(())).and(serving.await.unwrap_or_else(|_| Err(Error::closed())))
    }
}

/// Takes and runs jobs until the stop, and then finishes those that are running.
async fn work<F>(
    session: &Session,
    concurrency: usize,
    mut stop: impl FusedFuture + Unpin,
    handler: &impl Fn(Job) -> F,
) -> Result<()>
where
    F: Future<Output = Result<(), HandlerError>>,
{
    let topic: Arc<str> = session.opening.topic.as_str().into();
    let mut running = FuturesUnordered::new();
    let mut number = 0;
    let result = 'takes: loop {
        if stop.is_terminated() {
            break Ok(());
        }
        number = number % u32::MAX + 1;
        let mut take = pin!(session.take(number, concurrency));
        let taken = loop {
            tokio::select! {
                biased;
                _ = &mut stop => break 'takes Ok(()),
                Some(()) = running.next() => {}
                taken = &mut take => break taken,
            }
        };
        let Ok(jobs) = taken else { break taken.map(drop) };
        // Each job may block the thread, so the next needs its own look at the stop and the locks.
        for job in jobs {
            unconstrained(&mut stop).now_or_never();
            if stop.is_terminated() || !session.has_fresh_locks() {
                let outcome = Outcome::GiveBack.into();
                session.finish(proto::Settlement { receipt: job.receipt, outcome, ..Default::default() });
                continue;
            }
            let blocked = session.stopwatch.blocked();
            let mut attempt = Box::pin(attempt(session, &topic, job, handler));
            if future::poll_immediate(&mut attempt).await.is_none() {
                running.push(attempt);
            }
            if session.stopwatch.blocked() > blocked {
                yield_now().await;
            }
        }
    };
    while running.next().await.is_some() {}
    result
}

async fn attempt<F>(session: &Session, topic: &Arc<str>, job: proto::Job, handler: &impl Fn(Job) -> F)
where
    F: Future<Output = Result<(), HandlerError>>,
{
    let proto::Job { id, partition, record, attempt, receipt } = job;
    let record = Received { attempt, ..Received::from_proto(topic, partition, record.unwrap_or_default()) };
    let (queue, timeout) = (&session.opening.queue, session.timeout);
    let span = session.connection.tracer.process(queue, &record);
    let work = async {
        let handling = catch(async { handler(Job { id: id.clone(), record }).await });
        let result = session.stopwatch.limit(timeout, handling).await;
        result.unwrap_or_else(|| Err(format!("the job took longer than its timeout of {timeout:?}").into()))
    };
    let Err(error) = traced(span, work).await else {
        return session.finish(proto::Settlement { receipt, outcome: Outcome::Done.into(), ..Default::default() });
    };
    let reason = error.reason();
    tracing::warn!("attempt {attempt} of job {id} in {queue} failed: {reason}");
    session.finish(proto::Settlement {
        receipt,
        outcome: if error.is_permanent() { Outcome::Reject } else { Outcome::Retry }.into(),
        delay_ms: error.delay().map(|delay| delay.as_millis().min(86_400_000) as u32),
        reason,
    });
}

impl fmt::Debug for Worker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Worker").field("queue", &self.opening.queue).finish_non_exhaustive()
    }
}
