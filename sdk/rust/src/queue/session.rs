//! The calls of one worker. A job keeps its place in the concurrency until the broker has its outcome.

use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{mpsc, watch};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::connection::{Connection, Hold};
use crate::proto::{self, Method};
use crate::{ErrorKind, Result};

/// The jobs of a worker that has died go to another after this time.
const LOCK_MS: u32 = 10_000;
const RENEWAL: Duration = Duration::from_secs(2);
const TAKE_WAIT_MS: u32 = 10_000;
/// The broker ends an attempt only if the worker fails to.
const GRACE_MS: u32 = 5000;
const JOBS_PER_REQUEST: usize = 1000;

pub struct Session {
    pub connection: Arc<Connection>,
    pub queue: String,
    topic: String,
    worker: String,
    /// Jobs that are taken and not settled.
    held: watch::Sender<usize>,
    _hold: Hold,
}

impl Session {
    pub async fn open(connection: Arc<Connection>, opening: proto::OpenQueueRequest) -> Result<Self> {
        let _hold = connection.hold();
        if let Some(warning) = persist(&connection, opening.clone()).await?.warning {
            tracing::warn!("{}. {}", warning.message, warning.remedy);
        }
        // These keys come from the operating system, and the program can't seed them.
        let worker = format!("rust-{:016x}", RandomState::new().hash_one(0));
        Ok(Self { connection, queue: opening.queue, topic: opening.topic, worker, held: watch::Sender::new(0), _hold })
    }

    pub async fn take(&self, number: u32, concurrency: usize) -> Result<Vec<proto::Job>> {
        let held = self.held.subscribe().wait_for(|held| *held < concurrency).await.map_or(0, |held| *held);
        let request = proto::TakeJobsRequest {
            queue: self.queue.clone(),
            topic: self.topic.clone(),
            worker: self.worker.clone(),
            max_jobs: JOBS_PER_REQUEST.min(concurrency - held) as u32,
            wait_ms: TAKE_WAIT_MS,
            lock_ms: LOCK_MS,
            number,
            settlements: Vec::new(),
        };
        let jobs = persist(&self.connection, request).await?.jobs;
        self.held.send_modify(|held| *held += jobs.len());
        Ok(jobs)
    }

    /// Settles and renews until `outcomes` ends, and then leaves the queue.
    pub async fn serve(
        self: Arc<Self>,
        outcomes: mpsc::UnboundedReceiver<proto::Settlement>,
        drained: CancellationToken,
        timeout_ms: u32,
    ) -> Result<()> {
        let patience = async {
            drained.cancelled().await;
            // After this time the locks have run out anyway.
            sleep(Duration::from_millis(LOCK_MS.into())).await;
            if *self.held.borrow() > 0 {
                self.warn_of_repeats();
            }
        };
        tokio::select! {
            result = self.settle(outcomes) => result,
            () = self.renew(timeout_ms.saturating_add(GRACE_MS)) => Ok(()),
            () = patience => Ok(()),
        }
    }

    async fn settle(&self, mut outcomes: mpsc::UnboundedReceiver<proto::Settlement>) -> Result<()> {
        loop {
            let mut settlements = Vec::new();
            let count = outcomes.recv_many(&mut settlements, JOBS_PER_REQUEST).await;
            let (queue, topic, worker) = (self.queue.clone(), self.topic.clone(), self.worker.clone());
            let request = proto::SettleJobsRequest { queue, topic, worker, settlements, leave: count == 0 };
            if !persist(&self.connection, request).await?.stale.is_empty() {
                self.warn_of_repeats();
            }
            if count == 0 {
                return Ok(());
            }
            self.held.send_modify(|held| *held -= count);
        }
    }

    /// It ignores failures: a lasting one also fails the next take or settlement.
    async fn renew(&self, timeout_ms: u32) {
        let request = proto::RenewJobsRequest { queue: self.queue.clone(), worker: self.worker.clone(), timeout_ms };
        loop {
            sleep(RENEWAL).await;
            if *self.held.borrow() > 0 {
                let _ = self.connection.call(request.clone()).await;
            }
        }
    }

    fn warn_of_repeats(&self) {
        tracing::warn!("the broker has not confirmed some finished jobs of {}, so they may run again", self.queue);
    }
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
