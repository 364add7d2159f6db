//! Runs a member's handlers and hooks in the caller's future, until the member has left its group.

use std::pin::pin;
use std::sync::Arc;

use futures_util::future::FutureExt;
use futures_util::stream::{FuturesUnordered, StreamExt};
use tokio::task::coop::{consume_budget, unconstrained};
use tokio_util::sync::CancellationToken;

use super::member::{Job, Outcome, Task};
use super::rebalance::PartitionId;
use super::{Consumer, Hook, Rebalance, Shared, handler, membership};
use crate::runners::Running;
use crate::{Code, Error, Result, lock};

enum Done {
    Job(Job, Result<Outcome>),
    Hook(PartitionId, Result<()>),
}

/// Closing the client waits for the member, and for its farewell if this future is dropped.
pub(super) async fn run<F>(consumer: Consumer, shared: &Arc<Shared>, work: impl Fn(Job) -> F) -> Result<()>
where
    F: Future<Output = Result<Outcome>>,
{
    let runners = &shared.connection.runners;
    let _running = runners.enter();
    serve(consumer, shared, Some(runners.enter_background()), work).await
}

pub(super) async fn serve<F>(
    consumer: Consumer,
    shared: &Arc<Shared>,
    until_left: Option<Running>,
    work: impl Fn(Job) -> F,
) -> Result<()>
where
    F: Future<Output = Result<Outcome>>,
{
    let Consumer { shutdown, concurrency, hook, .. } = consumer;
    let leave = CancellationToken::new();
    let membership = tokio::spawn(membership::run(shared.clone(), leave.clone()).inspect(|_| drop(until_left)));
    let leave_on_drop = leave.clone().drop_guard();
    let mut stop = pin!(
        async {
            tokio::select! {
                () = shutdown => {}
                () = shared.connection.runners.stopping.cancelled() => {}
                () = leave.cancelled() => lock(&shared.member).lose_all(),
            }
            lock(&shared.member).stop();
        }
        .fuse()
    );
    let mut running = FuturesUnordered::new();
    let mut result = Ok(());
    loop {
        while running.len() < concurrency {
            let Some(task) = lock(&shared.member).next_task() else { break };
            running.push(match task {
                Task::Job(job) => work(job.clone()).map(|outcome| Done::Job(job, outcome)).left_future(),
                Task::Hook(id, rebalance) => call(&hook, rebalance).map(|result| Done::Hook(id, result)).right_future(),
            });
        }
        if running.is_empty() && lock(&shared.member).is_stopping() {
            break;
        }
        // Handlers that never wait must not starve other tasks.
        consume_budget().await;
        tokio::select! {
            biased;
            () = &mut stop => {}
            Some(done) = running.next() => {
                // Check the signal again, because it may be why the handler has failed.
                if matches!(done, Done::Job(_, Ok(Outcome::Failed(_)))) {
                    unconstrained(&mut stop).now_or_never();
                }
                result = result.and(finish(shared, done));
            }
            () = shared.connection.runners.overdue.cancelled() => break,
            () = shared.changed.notified() => {}
        }
    }
    drop(running);
    drop(leave_on_drop);
    result.and(membership.await.unwrap_or_else(|_| Err(Error::closed())))
}

/// An error stops the member before it can start another record.
fn finish(shared: &Shared, done: Done) -> Result<()> {
    let member = &mut lock(&shared.member);
    match done {
        Done::Job(job, Ok(outcome)) => member.finish(&job, outcome),
        Done::Job(job, Err(error)) => {
            member.lose_all();
            member.stop();
            member.finish(&job, Outcome::Postponed);
            return Err(error);
        }
        Done::Hook(id, result) => {
            member.finish_hook(&id);
            result.inspect_err(|_| member.stop())?;
        }
    }
    Ok(())
}

async fn call(hook: &Option<Hook>, rebalance: Rebalance) -> Result<()> {
    let Some(hook) = hook else { return Ok(()) };
    handler::catch(async { hook(rebalance.clone()).await }).await.map_err(|error| {
        let reason = format!("the hook failed for {rebalance:?}: {}", error.reason());
        Error::new(Code::Aborted, "PROCESSING_FAILED", reason, "Fix the cause, and start the consumer again.")
    })
}
