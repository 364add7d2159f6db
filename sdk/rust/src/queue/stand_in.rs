//! A thread that renews a worker's locks and reports its finished jobs while the program's runtime is blocked.

use std::convert::Infallible;
use std::sync::{Arc, mpsc};
use std::time::{Duration, SystemTime};
use std::{io, thread};

use tokio::runtime;
use tokio::time::timeout;

use super::session::{RENEWAL, Session};
use crate::call::Body;
use crate::connection::Connection;
use crate::proto::Method;

const LOOK: Duration = Duration::from_secs(1);

/// The thread ends when the result is dropped.
pub fn start(session: Arc<Session>) -> io::Result<mpsc::Sender<Infallible>> {
    let (guard, ended) = mpsc::channel();
    thread::Builder::new().name("streambus-locks".into()).spawn(move || {
        // Outcomes are counted from the worker's first.
        let (mut reported, mut finished) = (0, 0);
        while ended.recv_timeout(LOOK) == Err(mpsc::RecvTimeoutError::Timeout) {
            let sent_at = SystemTime::now();
            if let Some(renewal) = session.renewal(RENEWAL + LOOK / 2)
                && send(&session.connection, &renewal)
            {
                session.renewed(sent_at);
            }
            let now_finished = session.finished_count();
            if let Some((report, end)) = session.early_report(reported..finished)
                && send(&session.connection, &report)
            {
                reported = end;
            }
            finished = now_finished;
        }
    })?;
    Ok(guard)
}

/// Makes one attempt on a connection of its own, because the blocked runtime drives the client's.
fn send<M: Method>(connection: &Connection, request: &M) -> bool {
    let Ok(runtime) = runtime::Builder::new_current_thread().enable_all().build() else { return false };
    let call = async {
        let mut route = connection.route()?;
        route.channel = connection.endpoints_from_current()[0].connect_lazy();
        connection.start(route, Body::single(request)).await?.single().await
    };
    let is_answered = matches!(runtime.block_on(async { timeout(RENEWAL, call).await }), Ok(Ok(_)));
    runtime.shutdown_background();
    is_answered
}
