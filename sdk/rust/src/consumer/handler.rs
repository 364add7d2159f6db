//! Calls the program's handler, and describes its failures.

use std::fmt;
use std::panic::AssertUnwindSafe;
use std::time::Duration;

use futures_util::FutureExt;

use super::Shared;
use crate::error::chain;
use crate::trace::Span;
use crate::{BoxError, Received};

/// The failure of a handler. `?` turns any error into one that is worth another attempt.
///
/// ```
/// use streambus::{HandlerError, Received};
///
/// fn quantity(record: &Received) -> Result<u32, HandlerError> {
///     record.text()?.parse().map_err(HandlerError::permanent)
/// }
///
/// assert!(quantity(&Received::default()).unwrap_err().is_permanent());
/// ```
#[derive(Debug)]
pub struct HandlerError {
    cause: BoxError,
    permanent: bool,
    delay: Option<Duration>,
}

impl HandlerError {
    /// A failure that another attempt won't fix. The record becomes a dead letter at once, or stops its partition.
    pub fn permanent(cause: impl Into<BoxError>) -> Self {
        Self { cause: cause.into(), permanent: true, delay: None }
    }

    /// A failure after which a queue's job waits this long, up to a day. A consumer uses its backoff all the same.
    pub fn retry_after(cause: impl Into<BoxError>, delay: Duration) -> Self {
        Self { cause: cause.into(), permanent: false, delay: Some(delay) }
    }

    /// The wait that [`retry_after`](Self::retry_after) has asked for.
    pub fn delay(&self) -> Option<Duration> {
        self.delay
    }

    /// Whether the remaining attempts are skipped.
    pub fn is_permanent(&self) -> bool {
        self.permanent
    }
}

impl<E: Into<BoxError>> From<E> for HandlerError {
    fn from(cause: E) -> Self {
        Self { cause: cause.into(), permanent: false, delay: None }
    }
}

impl fmt::Display for HandlerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.cause)?;
        chain(&*self.cause).skip(1).try_for_each(|cause| write!(f, ": {cause}"))
    }
}

pub(super) async fn call<F>(shared: &Shared, record: Received, handler: impl FnOnce(Received) -> F) -> F::Output
where
    F: Future<Output = Result<(), HandlerError>>,
{
    let span = shared.connection.tracer.process(&shared.join.group, &record);
    traced(span, async { handler(record).await }).await
}

pub(super) async fn call_batch<F>(
    shared: &Shared,
    batch: Vec<Received>,
    handler: impl Fn(Vec<Received>) -> F,
) -> F::Output
where
    F: Future<Output = Result<(), HandlerError>>,
{
    let span = shared.connection.tracer.process_batch(&shared.join.group, &batch);
    traced(span, async { handler(batch).await }).await
}

pub(crate) async fn traced(
    span: Span,
    work: impl Future<Output = Result<(), HandlerError>>,
) -> Result<(), HandlerError> {
    span.around(catch(work)).await.inspect_err(|_| span.fail("PROCESSING_FAILED"))
}

/// Turns a panic into a failure.
pub(super) async fn catch(work: impl Future<Output = Result<(), HandlerError>>) -> Result<(), HandlerError> {
    AssertUnwindSafe(work).catch_unwind().await.unwrap_or_else(|panic| {
        let message = panic.downcast_ref::<String>().map(String::as_str).or(panic.downcast_ref::<&str>().copied());
        Err(format!("the handler panicked: {}", message.unwrap_or("no message")).into())
    })
}
