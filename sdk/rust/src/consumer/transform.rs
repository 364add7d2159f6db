//! Handles some records of one delivery in one transaction.

use std::time::{Duration, Instant};

use super::member::{Job, Outcome};
use super::{Shared, handler};
use crate::{Error, ErrorKind, HandlerError, Output, Received, Result, Transaction, TransactionalProducer, lock};

const BATCH_TIME: Duration = Duration::from_millis(100);

pub async fn run<F>(
    shared: &Shared,
    job: Job,
    producer: &TransactionalProducer,
    handler: &impl Fn(Received, Output) -> F,
) -> Result<Outcome>
where
    F: Future<Output = Result<(), HandlerError>>,
{
    let attempt = async {
        let outcome = transact(shared, &job, producer.begin_shared().await?, handler).await;
        // A fenced producer or an unreachable broker is not the record's fault.
        producer.check().await?;
        Ok::<_, Error>(outcome)
    };
    match attempt.await {
        Err(error) if error.kind() == ErrorKind::TimedOut => Ok(Outcome::Postponed),
        Err(error) if error.kind() == ErrorKind::Usage && shared.connection.closing.is_cancelled() => {
            Ok(Outcome::Postponed)
        }
        result => result,
    }
}

async fn transact<F>(
    shared: &Shared,
    job: &Job,
    transaction: Transaction<'_>,
    handler: &impl Fn(Received, Output) -> F,
) -> Outcome
where
    F: Future<Output = Result<(), HandlerError>>,
{
    let output = transaction.output.clone();
    // A record that timed out is not the fault of the input.
    let failed = |count, error| if output.has_timed_out() { Outcome::Postponed } else { Outcome::failed(count, error) };
    let began = Instant::now();
    let (mut count, mut reached) = (0, None);
    while began.elapsed() < BATCH_TIME {
        let Some((record, next_offset)) = lock(&shared.member).record(job, count) else { break };
        (count, reached) = (count + 1, Some(next_offset));
        if let Err(error) = handler::call(shared, record, |record| handler(record, output.clone())).await {
            return failed(count, error);
        }
    }
    let Some(next_offset) = reached else { return Outcome::Postponed };
    let enlisted = lock(&shared.member).enlist(job, transaction.enlist(), next_offset);
    let committed = match enlisted.await {
        Ok(None) => transaction.commit().await,
        Ok(Some(problem)) => Err(Error::from_problem(problem)),
        Err(_) => return Outcome::Postponed,
    };
    match committed {
        Ok(()) => Outcome::Committed { count, next_offset },
        Err(error) => failed(count, error.into()),
    }
}
