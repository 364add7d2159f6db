//! Finds the first broker that is serving, and explains why the others aren't.

use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tonic::metadata::MetadataMap;
use tonic::transport::{Channel, Endpoint};

use crate::call::Body;
use crate::connection::CONNECT_TIMEOUT;
use crate::{Code, Compression, Error, Result, address, proto};

const PROBE_DELAY: Duration = Duration::from_millis(250);
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);
const MAIN_PORT: &str = "this is the broker's main port, and not its grpcPort";

/// The addresses share the time until `deadline`, so that a silent one leaves some for the others.
pub async fn first_serving(
    endpoints: &[Endpoint],
    metadata: &MetadataMap,
    deadline: Option<Instant>,
) -> Result<(usize, Channel)> {
    let mut causes = Vec::new();
    let mut tls_failed = false;
    for (index, endpoint) in endpoints.iter().enumerate() {
        let left = (endpoints.len() - index) as u32;
        let limit = deadline.map_or(CONNECT_TIMEOUT, |deadline| (deadline - Instant::now()) / left);
        let cause = match check(endpoint, metadata, limit).await {
            Ok(channel) => return Ok((index, channel)),
            Err(cause) => cause,
        };
        // The errors of rustls reach us as text only.
        tls_failed |= ["certificate", "fatal alert", "corrupt message", "tls"].iter().any(|word| cause.contains(word));
        causes.push(format!("{} ({cause})", endpoint.uri().to_string().trim_end_matches('/')));
    }
    let (name, check) = match tls_failed {
        true => {
            ("TLS_HANDSHAKE_FAILED", "that the broker uses TLS, and that both sides trust each other's certificate")
        }
        false => ("NETWORK_EXCEPTION", "that the broker is running, and whether it needs TLS or a client certificate"),
    };
    let remedy = format!("Check {check}. Use its --grpc-port, which is usually 10400 and not 9400.");
    Err(Error::new(Code::Unavailable, name, format!("can't connect to {}", causes.join(", ")), &remedy))
}

pub async fn is_serving(channel: Channel, metadata: &MetadataMap) -> bool {
    let call = Body::single(&proto::HealthCheckRequest {}).send(channel, metadata.clone(), Compression::None);
    async { call.await?.single().await }.await.is_ok_and(|health| health.status == proto::SERVING)
}

async fn check(endpoint: &Endpoint, metadata: &MetadataMap, limit: Duration) -> Result<Channel, String> {
    let channel = endpoint.connect_lazy();
    let call = Body::single(&proto::HealthCheckRequest {}).send(channel.clone(), metadata.clone(), Compression::None);
    let deadline = Instant::now() + limit;
    let probe = async {
        sleep(PROBE_DELAY.min(limit / 2)).await;
        is_main_port(endpoint).await
    };
    let answer = tokio::select! {
        biased;
        answer = timeout_at(deadline, async { call.await?.single().await }) => answer,
        true = probe => return Err(MAIN_PORT.into()),
    };
    match answer {
        Ok(Ok(health)) if health.status == proto::SERVING => Ok(channel),
        Ok(Ok(_)) => Err("the broker is not ready".into()),
        Ok(Err(error)) if error.code() == Code::FailedPrecondition => Err(error.to_string()),
        Ok(Err(_)) if timeout_at(deadline, is_main_port(endpoint)).await == Ok(true) => Err(MAIN_PORT.into()),
        Ok(Err(error)) => Err(error.reason().into()),
        Err(_) => Err(format!("no answer within {limit:.1?}")),
    }
}

/// Without TLS, the main port ignores HTTP/2. It reveals itself by the form of its errors in HTTP/1.1.
async fn is_main_port(endpoint: &Endpoint) -> bool {
    if endpoint.uri().scheme_str() != Some("http") {
        return false;
    }
    let mut answer = Vec::new();
    let ask = async {
        let mut stream = TcpStream::connect(address::of(endpoint)).await?;
        stream.write_all(b"GET /grpc HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n").await?;
        stream.take(4096).read_to_end(&mut answer).await
    };
    let _ = timeout(PROBE_TIMEOUT, ask).await;
    answer.starts_with(b"HTTP/1.") && String::from_utf8_lossy(&answer).contains("\"remedy\"")
}
