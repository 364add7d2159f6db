//! Leaves each broker that falls silent while another one answers, until the client is closed.

use std::sync::Weak;
use std::time::Duration;

use futures_util::future::select_ok;
use tokio::time::{Instant, sleep, timeout};
use tonic::metadata::MetadataMap;
use tonic::transport::{Channel, Endpoint};

use crate::connection::Connection;
use crate::{address, health, lock};

const PING_AFTER: Duration = Duration::from_millis(500);
const IDLE_AFTER: Duration = Duration::from_secs(60);
const IDLE_PING_AFTER: Duration = Duration::from_secs(5);
const PING_PATIENCE: Duration = Duration::from_millis(300);
const PROBE_PATIENCE: Duration = Duration::from_millis(500);
const INQUIRY_LIMIT: Duration = Duration::from_secs(5);
const MAX_WITNESSES: usize = 3;

/// It holds the connection only for moments, so that dropping the client still closes it.
pub async fn watch(connection: Weak<Connection>) -> Option<()> {
    let quiet = || Some(lock(&connection.upgrade()?.heard_at).elapsed());
    loop {
        sleep(match quiet()? {
            short if short < PING_AFTER => PING_AFTER - short,
            long if long > IDLE_AFTER => IDLE_PING_AFTER,
            _ => PING_AFTER,
        })
        .await;
        let (route, metadata, endpoints) = {
            let connection = connection.upgrade()?;
            let mut endpoints = connection.endpoints_from_current();
            endpoints.truncate(1 + MAX_WITNESSES);
            let metadata: Vec<_> = endpoints.iter().map(|one| connection.metadata_at(address::of(one))).collect();
            (connection.route().ok()?, metadata, endpoints)
        };
        if endpoints.len() == 1 || quiet()? < PING_AFTER {
            continue;
        }
        if let Ok(Some(witness)) = timeout(INQUIRY_LIMIT, find_witness(&route.channel, &endpoints, &metadata)).await {
            connection.upgrade()?.abandon(&route, witness);
        }
    }
}

/// Returns a broker that answers, if the first of `endpoints` answers neither a ping nor a new connection meanwhile.
/// A ping alone proves nothing: it may be behind a large request, or the whole network may be slow.
async fn find_witness(channel: &Channel, endpoints: &[Endpoint], metadata: &[MetadataMap]) -> Option<Endpoint> {
    let probes = endpoints.iter().enumerate().map(|(index, endpoint)| {
        Box::pin(async move {
            sleep(PING_PATIENCE).await;
            let start = Instant::now();
            if !health::is_serving(endpoint.connect_lazy(), &metadata[index]).await {
                return Err(());
            }
            if index > 0 {
                sleep(PROBE_PATIENCE.saturating_sub(start.elapsed()).max(2 * start.elapsed())).await;
            }
            Ok(index)
        })
    });
    // Unless a witness is first, this waits for the ping, because one probe for each ping is enough.
    let first_answer = async { select_ok(probes).await.map(|(index, _)| index) };
    tokio::select! {
        biased;
        // Calls notice a failure by themselves.
        _ = health::is_serving(channel.clone(), &metadata[0]) => None,
        Ok(index @ 1..) = first_answer => Some(endpoints[index].clone()),
    }
}
