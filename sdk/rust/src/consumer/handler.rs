//! Calls the program's handler, and describes its failures.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;
use std::{fmt, io};

use futures_util::FutureExt;

use super::Shared;
use crate::error::chain;
use crate::trace::Span;
use crate::{BoxError, Error, Received};

const MAX_REASON_CHARS: usize = 1000;
const MAX_CAUSES: usize = 20;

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

    /// The text for the broker. The error's own `Display` may panic.
    pub(crate) fn reason(&self) -> String {
        let text = catch_unwind(AssertUnwindSafe(|| self.to_string()))
            .unwrap_or_else(|panic| format!("the error's Display panicked: {}", text_of(&*panic)));
        text.chars().take(MAX_REASON_CHARS).collect()
    }
}

impl<E: Into<BoxError>> From<E> for HandlerError {
    fn from(cause: E) -> Self {
        Self { cause: cause.into(), permanent: false, delay: None }
    }
}

impl fmt::Display for HandlerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        chain(&*self.cause).take(MAX_CAUSES).enumerate().try_for_each(|(index, cause)| {
            f.write_str(if index == 0 { "" } else { ": " })?;
            let text = cause.to_string();
            if text.trim().is_empty() { write!(f, "{cause:?}") } else { f.write_str(&text) }
        })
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
pub(crate) async fn catch(work: impl Future<Output = Result<(), HandlerError>>) -> Result<(), HandlerError> {
    let result = AssertUnwindSafe(work).catch_unwind().await;
    result.unwrap_or_else(|panic| Err(format!("the handler panicked: {}", text_of(&*panic)).into()))
}

/// Knows the payloads of `panic!`, and the errors that a handler is likely to pass to `panic_any`.
fn text_of(panic: &(dyn Any + Send)) -> String {
    fn shown<T: ToString + 'static>(panic: &dyn Any) -> Option<String> {
        panic.downcast_ref().map(T::to_string).filter(|text| !text.is_empty())
    }
    let kinds =
        [shown::<String>, shown::<&str>, shown::<BoxError>, shown::<HandlerError>, shown::<Error>, shown::<io::Error>];
    kinds.iter().find_map(|shown| shown(panic)).unwrap_or_else(|| "no message".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug)]
    struct Broken;

    impl fmt::Display for Broken {
        fn fmt(&self, _: &mut fmt::Formatter<'_>) -> fmt::Result {
            std::panic::panic_any(io::Error::other("no words"))
        }
    }

    impl std::error::Error for Broken {}

    #[test]
    fn a_reason_survives_an_error_that_panics() {
        assert_eq!(HandlerError::from(Broken).reason(), "the error's Display panicked: no words");
    }
}
