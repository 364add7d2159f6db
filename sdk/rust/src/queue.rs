//! A work queue: adds jobs, and asks about them.

mod session;
mod stand_in;
mod stopwatch;
mod worker;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

pub use self::worker::{Job, Worker};
use crate::connection::Connection;
use crate::{Client, Code, Error, ErrorKind, HandlerError, Place, Record, Result, lock, proto};

const MAX_OPEN_QUEUES: usize = 1000;
const REDRIVE_TIMEOUT: Duration = Duration::from_secs(60);

/// The longest delay of each queue that a client has opened, by name and topic.
pub(crate) type OpenQueues = Mutex<BTreeMap<(String, String), Duration>>;

/// A queue of jobs; see [`Client::queue`]. Handles are cheap, and need no closing.
#[derive(Clone, Debug)]
pub struct Queue {
    client: Client,
    connection: Arc<Connection>,
    opening: proto::OpenQueueRequest,
}

/// Chooses the letters of [`Queue::redrive`]. The default is all.
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct Redrive(proto::RedriveQueueRequest);

impl Redrive {
    /// Only the letters that match; see `docs/using/filters.md`.
    pub fn filter(mut self, filter: impl Into<String>) -> Self {
        self.0.filter = filter.into();
        self
    }

    /// If the topic has deleted a letter's job, adds the letter's copy as a new job.
    pub fn or_to_topic(mut self) -> Self {
        self.0.to_topic = true;
        self
    }
}

/// The counts of [`Queue::redrive`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Redriven {
    /// The letters that this call sent back.
    pub sent: u64,
    /// The letters that stay, because the topic has deleted their jobs.
    pub missing: u64,
}

/// Why a job is where it is.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Explanation {
    /// For programs, such as `delayed`, `backoff`, `behindKey`, `running` or `finished`.
    pub reason: String,
    /// For people, such as "due in 3 days".
    pub text: String,
    /// How often a worker has had it.
    pub attempts: u32,
    /// When it may run, or when it began to.
    pub time: Option<SystemTime>,
    /// Why its last attempt failed.
    pub last_error: Option<String>,
}

/// The state of a queue.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct QueueInfo {
    /// Jobs that wait for a worker, or for an earlier job of their key.
    pub waiting: i64,
    /// Jobs that wait for their due time.
    pub delayed: i64,
    /// Jobs that a worker has.
    pub running: i64,
    /// Jobs that wait for their next attempt.
    pub retrying: i64,
    /// Jobs whose dead letters are not stored yet.
    pub dying: i64,
    /// Jobs that were done.
    pub done: i64,
    /// Dead letters that were stored.
    pub dead: i64,
    /// Jobs that failed for good without a topic for dead letters.
    pub dropped: i64,
    /// Jobs that the topic deleted before they were finished.
    pub expired: i64,
    /// How many workers it has.
    pub workers: u32,
    /// The id of the job that has waited longest, and how long that is.
    pub oldest: Option<(String, Duration)>,
    /// Whether `waiting` and `delayed` are right only in their sum.
    pub is_estimate: bool,
    /// Whether `waiting` is only an upper bound.
    pub is_upper_bound: bool,
    /// Why dead letters can't be stored or the topic can't be read.
    pub problem: Option<String>,
    /// All that are in force.
    pub settings: BTreeMap<String, String>,
    /// What puts its jobs at risk or holds them up.
    pub warnings: Vec<String>,
}

impl Queue {
    pub(crate) fn new(client: Client, connection: Arc<Connection>, queue: String) -> Self {
        let opening = proto::OpenQueueRequest { topic: queue.clone(), queue, ..Default::default() };
        Self { client, connection, opening }
    }

    /// The topic that has the jobs. The default is the queue's name.
    #[must_use]
    pub fn topic(mut self, topic: impl Into<String>) -> Self {
        self.opening.topic = topic.into();
        self
    }

    /// How many partitions the topic gets if it has to be created. The default, and 0, is one.
    #[must_use]
    pub fn partitions(mut self, partitions: u32) -> Self {
        self.opening.partitions = partitions;
        self
    }

    /// Stores a job once, as [`Client::send`] does, and returns its id.
    pub async fn add(&self, job: Record) -> Result<String> {
        self.add_after(job, Duration::ZERO).await
    }

    /// Adds a job that waits this long, up to 366 days.
    pub async fn add_after(&self, job: Record, delay: Duration) -> Result<String> {
        self.add_from(job, SystemTime::now(), delay).await
    }

    /// Adds a job that waits until this time. A time in the past means now.
    pub async fn add_at(&self, job: Record, due: SystemTime) -> Result<String> {
        let now = SystemTime::now();
        self.add_from(job, now, due.duration_since(now).unwrap_or_default()).await
    }

    async fn add_from(&self, mut job: Record, now: SystemTime, delay: Duration) -> Result<String> {
        let topic = &self.opening.topic;
        let name = (self.opening.queue.clone(), topic.clone());
        // The topic may have been given a longer limit since. The broker enforces a shorter one.
        if lock(&self.client.queues).get(&name).is_none_or(|limit| delay > *limit) {
            self.open(delay).await?;
        }
        if !delay.is_zero() {
            if job.timestamp.is_some() {
                return Err(Error::usage("a delayed job has a timestamp", "Leave it out, or pass it to add_at."));
            }
            job = job.timestamp(now + delay).header("streambus-delay", "");
        }
        let Place { partition, offset } = match self.client.send(topic, job.clone()).await {
            Err(error) if is_missing(&error) => {
                self.open(delay).await?;
                self.client.send(topic, job).await?
            }
            sent => sent?,
        };
        Ok(format!("{partition}:{offset}"))
    }

    async fn open(&self, delay: Duration) -> Result<()> {
        let limit = proto::duration(self.connection.call(self.opening.clone()).await?.max_delay_ms);
        let (topic, mut queues) = (&self.opening.topic, lock(&self.client.queues));
        if queues.len() >= MAX_OPEN_QUEUES {
            queues.clear();
        }
        queues.insert((self.opening.queue.clone(), topic.clone()), limit);
        if delay > limit {
            let reason = format!("the job's delay is {delay:?}, but topic {topic} allows {limit:?}");
            let remedy = "Set the topic's delay.max.ms, up to 366d.";
            return Err(Error::new(Code::InvalidArgument, "INVALID_TIMESTAMP", reason, remedy));
        }
        Ok(())
    }

    /// Prepares a worker.
    pub fn worker(&self) -> Worker {
        Worker::new(self.connection.clone(), self.opening.clone())
    }

    /// Works with the default options until the client is closed; see [`Worker::run`].
    pub async fn work<F>(&self, handler: impl Fn(Job) -> F) -> Result<()>
    where
        F: Future<Output = Result<(), HandlerError>>,
    {
        self.worker().run(handler).await
    }

    /// Says why the job with this id waits.
    pub async fn why(&self, id: impl Into<String>) -> Result<Explanation> {
        let proto::OpenQueueRequest { queue, topic, .. } = self.opening.clone();
        let proto::ExplainJobResponse { reason, text, attempts, at_ms, error, .. } =
            self.connection.call(proto::ExplainJobRequest { queue, topic, id: id.into() }).await?;
        Ok(Explanation { reason, text, attempts, time: at_ms.map(proto::time), last_error: proto::non_empty(error) })
    }

    /// Sends the queue's dead letters back. Each goes back once, whoever calls and however often.
    pub async fn redrive(&self, letters: Redrive) -> Result<Redriven> {
        let mut request = proto::RedriveQueueRequest { queue: self.opening.queue.clone(), ..letters.0 };
        let mut total = Redriven::default();
        loop {
            let page = self.connection.retry().unary(request.clone(), REDRIVE_TIMEOUT, |_| true).await?;
            total.sent += u64::from(page.sent);
            total.missing += u64::from(page.missing);
            request.after = page.next;
            if request.after.is_empty() {
                return Ok(total);
            }
        }
    }

    /// Returns the counts of the queue's jobs, and its settings.
    pub async fn describe(&self) -> Result<QueueInfo> {
        let proto::DescribeQueueResponse { summary, settings, warnings } =
            self.connection.call(proto::DescribeQueueRequest { queue: self.opening.queue.clone() }).await?;
        let summary = summary.unwrap_or_default();
        Ok(QueueInfo {
            waiting: summary.waiting,
            delayed: summary.delayed,
            running: summary.running,
            retrying: summary.retrying,
            dying: summary.dying,
            done: summary.done,
            dead: summary.dead,
            dropped: summary.dropped,
            expired: summary.expired,
            workers: summary.workers,
            oldest: proto::non_empty(summary.oldest_id).map(|id| (id, proto::duration(summary.oldest_waited_ms))),
            is_estimate: summary.estimate,
            is_upper_bound: summary.upper_bound,
            problem: proto::non_empty(summary.problem),
            settings,
            warnings,
        })
    }
}

/// Whether a queue has lost its topic or its group.
fn is_missing(error: &Error) -> bool {
    matches!(error.kind(), ErrorKind::UnknownTopicOrPartition | ErrorKind::GroupNotFound)
}
