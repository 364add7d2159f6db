//! The calls of one worker. A job keeps its place in the concurrency until the broker has its outcome.

use std::collections::VecDeque;
use std::hash::{BuildHasher, RandomState};
use std::ops::Range;
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use tokio::sync::watch;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::is_missing;
use super::stopwatch::Stopwatch;
use crate::connection::Connection;
use crate::proto::{self, Method};
use crate::{ErrorKind, Result, lock};

/// The jobs of a worker that has died go to another after this time.
const LOCK: Duration = Duration::from_secs(10);
pub const RENEWAL: Duration = Duration::from_secs(2);
const TAKE_WAIT_MS: u32 = 10_000;
const REOPEN_PAUSE: Duration = Duration::from_millis(200);
/// A worker that is inactive for this much more than the timeout hangs, so its locks may run out.
const GRACE: Duration = Duration::from_secs(5);
const JOBS_PER_REQUEST: usize = 1000;

pub struct Session {
    pub connection: Arc<Connection>,
    pub opening: proto::OpenQueueRequest,
    pub timeout: Duration,
    pub stopwatch: Stopwatch,
    /// Cancelled when no more outcomes follow.
    pub drained: CancellationToken,
    /// Cancelled when outcomes can't be reported any more.
    pub failed: CancellationToken,
    worker: String,
    jobs: watch::Sender<Jobs>,
    locks: Mutex<Locks>,
}

#[derive(Default)]
struct Jobs {
    /// Jobs that are taken and not settled.
    held: usize,
    outcomes: VecDeque<proto::Settlement>,
    /// How many outcomes came before those.
    confirmed: usize,
    /// The stand-in may have sent so many of all outcomes, which makes their receipts stale.
    sent_early: usize,
}

/// The times come from the wall clock, which also counts while the machine is suspended.
struct Locks {
    renewed_at: SystemTime,
    /// The latest take, or the latest renewal that has followed it without a gap.
    proven_at: SystemTime,
    /// A take is being repeated, so the worker may have more locks than it knows of.
    is_repeating: bool,
}

impl Session {
    pub fn new(connection: Arc<Connection>, opening: proto::OpenQueueRequest, timeout: Duration) -> Self {
        let now = SystemTime::now();
        Self {
            connection,
            opening,
            timeout,
            stopwatch: Stopwatch::new(),
            drained: CancellationToken::new(),
            failed: CancellationToken::new(),
            // These keys come from the operating system, and the program can't seed them.
            worker: format!("rust-{:016x}", RandomState::new().hash_one(0)),
            jobs: watch::Sender::default(),
            locks: Mutex::new(Locks { renewed_at: now, proven_at: now, is_repeating: false }),
        }
    }

    pub async fn open(&self) -> Result<()> {
        if let Some(warning) = persist(&self.connection, self.opening.clone()).await?.warning {
            tracing::warn!("{}. {}", warning.message, warning.remedy);
        }
        Ok(())
    }

    pub async fn take(&self, number: u32, concurrency: usize) -> Result<Vec<proto::Job>> {
        let held = self.jobs.subscribe().wait_for(|jobs| jobs.held < concurrency).await.map_or(0, |jobs| jobs.held);
        let request = proto::TakeJobsRequest {
            queue: self.opening.queue.clone(),
            topic: self.opening.topic.clone(),
            worker: self.worker.clone(),
            max_jobs: JOBS_PER_REQUEST.min(concurrency - held) as u32,
            wait_ms: TAKE_WAIT_MS,
            lock_ms: LOCK.as_millis() as u32,
            number,
            settlements: Vec::new(),
        };
        let taken = self.take_fresh(request).await;
        lock(&self.locks).is_repeating = false;
        if taken.as_ref().is_err_and(is_missing) {
            sleep(REOPEN_PAUSE).await;
            return self.open().await.map(|()| Vec::new());
        }
        taken.inspect(|taken| self.jobs.send_modify(|jobs| jobs.held += taken.len()))
    }

    /// Repeats the request if its answer may be old, as after a freeze. The broker then returns only the jobs that the
    /// worker still has. Renewals during the repeat let even a slow answer pass.
    async fn take_fresh(&self, request: proto::TakeJobsRequest) -> Result<Vec<proto::Job>> {
        loop {
            self.stopwatch.note_activity();
            lock(&self.locks).proven_at = SystemTime::now();
            let taken = persist(&self.connection, request.clone()).await?.jobs;
            if taken.is_empty() || self.has_fresh_locks() {
                return Ok(taken);
            }
            lock(&self.locks).is_repeating = true;
        }
    }

    /// Whether the locks of the latest take last long enough for the next renewal to arrive.
    pub fn has_fresh_locks(&self) -> bool {
        age(lock(&self.locks).proven_at) < LOCK / 2
    }

    pub fn finish(&self, outcome: proto::Settlement) {
        self.jobs.send_modify(|jobs| jobs.outcomes.push_back(outcome));
    }

    /// Settles and renews until the worker is drained, and then leaves the queue.
    pub async fn serve(&self) -> Result<()> {
        let settle = async {
            let result = self.settle().await;
            self.failed.cancel();
            self.drained.cancelled().await;
            result
        };
        let patience = async {
            self.drained.cancelled().await;
            // After this time the locks have run out anyway.
            sleep(LOCK).await;
            if !self.jobs.borrow().outcomes.is_empty() {
                self.warn_of_repeats();
            }
        };
        tokio::select! {
            result = settle => result,
            () = self.renew() => Ok(()),
            () = patience => Ok(()),
        }
    }

    async fn settle(&self) -> Result<()> {
        let mut changes = self.jobs.subscribe();
        loop {
            let finished = async { drop(changes.wait_for(|jobs| !jobs.outcomes.is_empty()).await) };
            self.drained.run_until_cancelled(finished).await;
            let is_drained = self.drained.is_cancelled();
            let mut request = self.report(self.jobs.borrow().outcomes.iter());
            let count = request.settlements.len();
            request.leave = is_drained && count < JOBS_PER_REQUEST;
            let leave = request.leave;
            let has_stale = match persist(&self.connection, request).await {
                // The jobs of a deleted queue are gone, and the next take opens it again.
                Err(error) if is_missing(&error) => false,
                answer => !answer?.stale.is_empty(),
            };
            let mut is_repeat = false;
            self.jobs.send_modify(|jobs| {
                is_repeat = jobs.sent_early > jobs.confirmed;
                jobs.outcomes.drain(..count);
                (jobs.held, jobs.confirmed) = (jobs.held - count, jobs.confirmed + count);
            });
            if has_stale && !is_repeat {
                self.warn_of_repeats();
            }
            if leave {
                return Ok(());
            }
        }
    }

    fn report<'a>(&self, outcomes: impl Iterator<Item = &'a proto::Settlement>) -> proto::SettleJobsRequest {
        let (queue, topic, worker) = (self.opening.queue.clone(), self.opening.topic.clone(), self.worker.clone());
        let settlements = outcomes.take(JOBS_PER_REQUEST).cloned().collect();
        proto::SettleJobsRequest { queue, topic, worker, settlements, leave: false }
    }

    pub fn finished_count(&self) -> usize {
        let jobs = self.jobs.borrow();
        jobs.confirmed + jobs.outcomes.len()
    }

    /// Returns a request with the unconfirmed outcomes of this range, and where they end.
    pub fn early_report(&self, range: Range<usize>) -> Option<(proto::SettleJobsRequest, usize)> {
        let mut report = None;
        self.jobs.send_if_modified(|jobs| {
            let start = range.start.max(jobs.confirmed);
            if start < range.end {
                let request = self.report(jobs.outcomes.range(start - jobs.confirmed..range.end - jobs.confirmed));
                jobs.sent_early = start + request.settlements.len();
                report = Some((request, jobs.sent_early));
            }
            false
        });
        report
    }

    /// It ignores failures: a lasting one also fails the next take or settlement.
    async fn renew(&self) {
        loop {
            sleep(RENEWAL).await;
            let sent_at = SystemTime::now();
            if let Some(request) = self.renewal(Duration::ZERO)
                && self.connection.call(request).await.is_ok()
            {
                self.renewed(sent_at);
            }
        }
    }

    /// Returns a request if the worker has locks that were last confirmed at least so long ago.
    pub fn renewal(&self, min_age: Duration) -> Option<proto::RenewJobsRequest> {
        let held = self.jobs.borrow().held;
        let mut locks = lock(&self.locks);
        if held == 0 && !locks.is_repeating {
            locks.renewed_at = SystemTime::now();
            return None;
        }
        let is_due = age(locks.renewed_at) >= min_age && self.stopwatch.inactive_for() < self.timeout + GRACE;
        // The broker's own limit would count from the take, and so include the time of the job's neighbours.
        let (queue, worker) = (self.opening.queue.clone(), self.worker.clone());
        is_due.then_some(proto::RenewJobsRequest { queue, worker, timeout_ms: 0 })
    }

    pub fn renewed(&self, sent_at: SystemTime) {
        let mut locks = lock(&self.locks);
        locks.renewed_at = sent_at;
        if age(locks.proven_at) < LOCK {
            locks.proven_at = locks.proven_at.max(sent_at);
        }
    }

    fn warn_of_repeats(&self) {
        let queue = &self.opening.queue;
        tracing::warn!("the broker has not confirmed some finished jobs of {queue}, so they may run again");
    }
}

fn age(time: SystemTime) -> Duration {
    time.elapsed().unwrap_or_else(|ahead| ahead.duration())
}

/// Repeats a call through outages of any length.
async fn persist<M: Method + Clone>(connection: &Arc<Connection>, request: M) -> Result<M::Response> {
    loop {
        match connection.call(request.clone()).await {
            Err(error) if error.kind() == ErrorKind::TimedOut => {}
            result => return result,
        }
    }
}
