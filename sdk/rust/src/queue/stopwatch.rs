//! Limits the time of an attempt, without the time for which its neighbours block the thread.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::Mutex;
use std::task::Poll;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::lock;

/// Shorter polls are ordinary work. Leaving those out too would stop the watches of a busy worker.
const BLOCKING: Duration = Duration::from_millis(10);

/// Shared by the attempts of one worker.
pub struct Stopwatch {
    blocked: Mutex<Duration>,
    /// When the worker last began a poll or a take.
    active_at: Mutex<Instant>,
}

impl Stopwatch {
    pub fn new() -> Self {
        Self { blocked: Mutex::default(), active_at: Mutex::new(Instant::now()) }
    }

    /// How long handlers have blocked the thread in all.
    pub fn blocked(&self) -> Duration {
        *lock(&self.blocked)
    }

    pub fn note_activity(&self) -> Instant {
        let now = Instant::now();
        *lock(&self.active_at) = now;
        now
    }

    pub fn inactive_for(&self) -> Duration {
        lock(&self.active_at).elapsed()
    }

    /// Returns `None` at the timeout. A result that is ready counts, however late it is.
    pub async fn limit<T>(&self, timeout: Duration, work: impl Future<Output = T>) -> Option<T> {
        let (mut work, mut timer) = (pin!(work), pin!(sleep(timeout)));
        let mut seen = self.blocked();
        poll_fn(|cx| {
            let by_others = self.blocked() - seen;
            if !by_others.is_zero() {
                let deadline = timer.deadline() + by_others;
                timer.as_mut().reset(deadline);
            }
            let began = self.note_activity();
            let polled = work.as_mut().poll(cx);
            if began.elapsed() > BLOCKING {
                *lock(&self.blocked) += began.elapsed();
            }
            seen = self.blocked();
            match polled {
                Poll::Ready(result) => Poll::Ready(Some(result)),
                Poll::Pending => timer.as_mut().poll(cx).map(|()| None),
            }
        })
        .await
    }
}
