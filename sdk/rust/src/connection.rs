//! The connection to one broker at a time, and the rules for retries.

use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tonic::metadata::{AsciiMetadataValue, MetadataMap};
use tonic::transport::{Channel, Endpoint};

use crate::call::{Body, Responses};
use crate::proto::{self, Method};
use crate::token::Token;
use crate::trace::Tracer;
use crate::{Code, Error, ErrorKind, Result, lock};

pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
pub const CALL_TIMEOUT: Duration = Duration::from_secs(30);
pub const WRITE_TIMEOUT: Duration = Duration::from_secs(120);
const MIN_PAUSE: Duration = Duration::from_millis(50);
const MAX_PAUSE: Duration = Duration::from_secs(1);

pub struct Connection {
    endpoints: Vec<Endpoint>,
    token: Token,
    /// `None` once the client is closed.
    route: Mutex<Option<Route>>,
    /// Stops the readers, while the producer still waits for its answers.
    pub closing: CancellationToken,
    pub tracer: Tracer,
}

#[derive(Clone)]
struct Route {
    /// Counts the moves to a next address, so that calls which fail together move only once.
    moves: usize,
    channel: Channel,
    authorization: Option<AsciiMetadataValue>,
}

impl Connection {
    pub async fn open(endpoints: Vec<Endpoint>, token: Token) -> Result<Arc<Self>> {
        let authorization = token.authorization().await?;
        let (moves, channel) = first_serving(&endpoints).await?;
        let route = Mutex::new(Some(Route { moves, channel, authorization }));
        Ok(Arc::new(Self { endpoints, token, route, closing: CancellationToken::new(), tracer: Tracer::global() }))
    }

    pub fn close(&self) {
        *lock(&self.route) = None;
    }

    pub fn retry(self: &Arc<Self>) -> Retry {
        Retry { connection: self.clone(), pause: MIN_PAUSE, moves: 0, authorization: None, last_error: None }
    }

    /// Makes a call that is harmless to repeat.
    pub async fn call<M: Method>(self: &Arc<Self>, request: M) -> Result<M::Response> {
        self.retry().unary(request, CALL_TIMEOUT, |_| true).await
    }

    /// Makes a call that is repeated only if it has certainly had no effect.
    pub async fn call_once<M: Method>(self: &Arc<Self>, request: M) -> Result<M::Response> {
        self.retry().unary(request, CALL_TIMEOUT, Error::had_no_effect).await
    }
}

impl fmt::Debug for Connection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.endpoints.iter().map(Endpoint::uri)).finish()
    }
}

async fn first_serving(endpoints: &[Endpoint]) -> Result<(usize, Channel)> {
    let mut causes = Vec::new();
    let mut tls_failed = false;
    for (index, endpoint) in endpoints.iter().enumerate() {
        let channel = endpoint.connect_lazy();
        let check = Body::single(&proto::HealthCheckRequest {}).send(channel.clone(), MetadataMap::new());
        let cause = match timeout(CONNECT_TIMEOUT, async { check.await?.single().await }).await {
            Ok(Ok(health)) if health.status == proto::SERVING => return Ok((index, channel)),
            Ok(Ok(_)) => "the broker is not ready".into(),
            Ok(Err(error)) => error.reason().into(),
            Err(_) => format!("no answer within {CONNECT_TIMEOUT:?}"),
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

/// The attempts of one operation.
pub struct Retry {
    pub connection: Arc<Connection>,
    pause: Duration,
    /// The route of the latest attempt.
    moves: usize,
    authorization: Option<AsciiMetadataValue>,
    last_error: Option<Error>,
}

impl Retry {
    pub async fn start<M: Method>(&mut self, body: Body<M>) -> Result<Responses<M>> {
        let route = lock(&self.connection.route).clone().ok_or_else(Error::closed)?;
        (self.moves, self.authorization) = (route.moves, route.authorization);
        let mut metadata = MetadataMap::new();
        if [proto::PutKeyRequest::PATH, proto::AppendStreamRequest::PATH].contains(&M::PATH) {
            self.connection.tracer.inject(&mut metadata);
        }
        if let Some(authorization) = &self.authorization {
            metadata.insert("authorization", authorization.clone());
        }
        body.send(route.channel, metadata).await
    }

    pub async fn unary<M: Method>(
        mut self,
        request: M,
        limit: Duration,
        repeatable: fn(&Error) -> bool,
    ) -> Result<M::Response> {
        let attempts = async {
            loop {
                match async { self.start(Body::single(&request)).await?.single().await }.await {
                    Ok(response) => return Ok(response),
                    Err(error) if repeatable(&error) => self.recover(error).await?,
                    Err(error) => {
                        self.move_on(&error);
                        return Err(error);
                    }
                }
            }
        };
        timeout(limit, attempts).await.unwrap_or_else(|_| Err(self.timed_out(limit)))
    }

    /// Prepares the next attempt, or returns the error if it is final.
    pub async fn recover(&mut self, error: Error) -> Result<()> {
        match error.code() {
            Code::Unavailable => self.move_on(&error),
            Code::Unauthenticated if self.renew_token().await? => {}
            _ => return Err(error),
        }
        tracing::warn!("retrying after {}: {}", error.name(), error.reason());
        self.last_error = Some(error);
        sleep(self.pause.mul_f64(0.8 + 0.4 * fastrand::f64())).await;
        self.pause = MAX_PAUSE.min(self.pause * 2);
        Ok(())
    }

    /// Notes progress, so that the next pause is short again.
    pub fn reset(&mut self) {
        (self.pause, self.last_error) = (MIN_PAUSE, None);
    }

    pub fn timed_out(&self, limit: Duration) -> Error {
        Error::timed_out(limit, self.last_error.as_ref())
    }

    fn move_on(&self, error: &Error) {
        let endpoints = &self.connection.endpoints;
        // Keep a working connection to the only broker.
        if error.code() == Code::Unavailable
            && (endpoints.len() > 1 || error.kind() == ErrorKind::Network)
            && let Some(route) = lock(&self.connection.route).as_mut()
            && route.moves == self.moves
        {
            route.moves += 1;
            route.channel = endpoints[route.moves % endpoints.len()].connect_lazy();
        }
    }

    /// Returns whether there is another token than the rejected one.
    async fn renew_token(&self) -> Result<bool> {
        let authorization = self.connection.token.authorization().await?;
        let renewed = authorization != self.authorization;
        lock(&self.connection.route).as_mut().ok_or_else(Error::closed)?.authorization = authorization;
        Ok(renewed)
    }
}
