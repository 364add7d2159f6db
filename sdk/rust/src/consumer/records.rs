//! A group's records as a stream. Its job hands each record to the program, and waits until the program returns.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::{fmt, thread};

use futures_util::future::{BoxFuture, FutureExt};
use futures_util::stream::{FusedStream, Stream};
use tokio::sync::{mpsc, oneshot};

use super::member::{Job, Outcome};
use super::{Consumer, Shared, dispatch};
use crate::{HandlerError, Received, Result, lock};

/// The records of a group's member; see [`Consumer::records`].
///
/// **Asking for the next record finishes the last one.** So don't use adapters that read ahead, such as `buffered`,
/// `chunks` or `try_for_each_concurrent`. Waiting for the next record is cancel safe.
///
/// Hooks run while you wait for a record, so keep asking.
/// Dropping the stream leaves the group in the background, without hooks. An unfinished record is delivered again.
#[must_use = "the member joins its group when you ask for the first record"]
pub struct Records {
    shared: Arc<Shared>,
    /// `None` once the member has left.
    member: Option<BoxFuture<'static, Result<()>>>,
    handed: mpsc::UnboundedReceiver<(Received, Current)>,
    current: Option<Current>,
}

struct Current {
    job: Job,
    next_offset: i64,
    /// Dropping it ends the job.
    _hold: oneshot::Sender<()>,
}

impl Records {
    pub(super) fn new(consumer: Consumer, shared: Arc<Shared>) -> Self {
        let (hand, handed) = mpsc::unbounded_channel();
        let member = {
            let shared = shared.clone();
            async move {
                let work = async |job: Job| {
                    let record = lock(&shared.member).record(&job, 0);
                    let Some((record, next_offset)) = record else { return Ok(Outcome::Postponed) };
                    let (_hold, held) = oneshot::channel();
                    let _ = hand.send((record, Current { job, next_offset, _hold }));
                    let _ = held.await;
                    Ok(Outcome::Reported)
                };
                // Closing the client can't wait for a stream that the program may never poll again.
                dispatch::serve(consumer.concurrency(1), &shared, None, work).await
            }
        };
        Self { shared, member: Some(member.boxed()), handed, current: None }
    }

    /// Finishes the last record without asking for another. [`close`](Self::close) waits until the broker has that.
    pub fn commit(&mut self) {
        self.report(|next_offset| Outcome::Committed { count: 1, next_offset });
    }

    /// Counts a failed attempt for the last record, as a handler's error does. It comes again or becomes a dead letter.
    pub fn fail(&mut self, error: impl Into<HandlerError>) {
        self.report(|_| Outcome::Failed(error.into()));
    }

    /// Stops cleanly: runs the hooks, commits the finished records, and leaves the group.
    ///
    /// The last record is delivered again, unless you [`commit`](Self::commit) first.
    pub async fn close(mut self) -> Result<()> {
        lock(&self.shared.member).stop();
        self.shared.changed.notify_one();
        self.report(|_| Outcome::Postponed);
        self.member.take().unwrap_or_else(|| async { Ok(()) }.boxed()).await
    }

    fn report(&mut self, outcome: impl FnOnce(i64) -> Outcome) {
        if let Some(current) = self.current.take() {
            let outcome = outcome(current.next_offset);
            lock(&self.shared.member).finish(&current.job, outcome);
        }
    }
}

impl Stream for Records {
    type Item = Result<Received>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.report(|next_offset| Outcome::Handled { next_offset });
        let Some(member) = &mut self.member else { return Poll::Ready(None) };
        if let Poll::Ready(result) = member.poll_unpin(cx) {
            self.member = None;
            return Poll::Ready(result.err().map(Err));
        }
        // Only the poll above can hand over a record, so the channel needs no waker.
        let Ok((record, current)) = self.handed.try_recv() else { return Poll::Pending };
        self.current = Some(current);
        Poll::Ready(Some(Ok(record)))
    }
}

impl FusedStream for Records {
    fn is_terminated(&self) -> bool {
        self.member.is_none()
    }
}

impl Drop for Records {
    fn drop(&mut self) {
        if thread::panicking() {
            self.fail("the loop panicked");
        }
    }
}

impl fmt::Debug for Records {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Records").field("group", &self.shared.join.group).finish_non_exhaustive()
    }
}
