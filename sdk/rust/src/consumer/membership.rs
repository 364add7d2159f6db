//! The task that keeps a member in its group: it joins, reads the call, sends heartbeats, and leaves.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, MissedTickBehavior, interval, sleep, timeout, timeout_at};
use tokio_util::sync::CancellationToken;

use super::Shared;
use crate::call::{Body, Responses};
use crate::proto::ConsumeRequest;
use crate::proto::consume_response::Kind;
use crate::retry::Retry;
use crate::{Error, Result, lock};

const JOIN_TIMEOUT: Duration = Duration::from_secs(10);
const LEAVE_TIMEOUT: Duration = Duration::from_secs(5);

/// Runs until `leave` is cancelled. After a final error, it cancels `leave` itself.
pub async fn run(shared: Arc<Shared>, leave: CancellationToken) -> Result<()> {
    let _leave_on_drop = leave.clone().drop_guard();
    let calls = async {
        let mut retry = shared.connection.retry();
        while let Err(error) = serve(&shared, &mut retry, &leave).await {
            lock(&shared.member).end_call();
            retry.recover(error).await.inspect_err(|_| lock(&shared.member).lose_all())?;
        }
        Ok(())
    };
    let overdue = async {
        leave.cancelled().await;
        sleep(LEAVE_TIMEOUT).await;
    };
    tokio::select! {
        result = calls => {
            if result.is_ok() || !shared.connection.closing.is_cancelled() {
                return result;
            }
        }
        () = overdue => {}
    }
    tracing::warn!(group = shared.join.group, "stopped without the broker's answer, so some records may come again");
    Ok(())
}

async fn serve(shared: &Shared, retry: &mut Retry, leave: &CancellationToken) -> Result<()> {
    let (mut responses, period) = join(shared, retry, leave).await?;
    let mut heartbeats = interval(period);
    heartbeats.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut heard_at = Instant::now();
    loop {
        tokio::select! {
            biased;
            () = leave.cancelled() => break,
            _ = heartbeats.tick() => lock(&shared.member).heartbeat(),
            response = timeout_at(heard_at + 3 * period, responses.require()) => {
                if let Some(kind) = response.map_err(|_| silent(3 * period))??.kind {
                    lock(&shared.member).receive(kind);
                    shared.changed.notify_one();
                }
                heard_at = Instant::now();
                retry.succeeded();
            }
        }
    }
    lock(&shared.member).end_call();
    responses.finish().await
}

/// Returns the call, and the time between heartbeats.
async fn join(
    shared: &Shared,
    retry: &mut Retry,
    leave: &CancellationToken,
) -> Result<(Responses<ConsumeRequest>, Duration)> {
    let (requests, body) = Body::streaming(&lock(&shared.member).join(&shared.join));
    // Closing our side of a silent call would make the member leave, although it goes on at another broker.
    requests.hold_open(leave.clone());
    let mut responses = timeout(JOIN_TIMEOUT, retry.start(body)).await.map_err(|_| silent(JOIN_TIMEOUT))??;
    loop {
        let response = timeout(JOIN_TIMEOUT, responses.require()).await.map_err(|_| silent(JOIN_TIMEOUT))??;
        if let Some(Kind::Joined(joined)) = response.kind {
            lock(&shared.member).joined(&joined.member_id, requests);
            shared.changed.notify_one();
            return Ok((responses, Duration::from_millis(joined.heartbeat_ms.max(1).into())));
        }
    }
}

fn silent(duration: Duration) -> Error {
    Error::broken(format!("the broker was silent for {duration:?}"))
}
