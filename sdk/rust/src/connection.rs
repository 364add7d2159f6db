//! The connection to one broker at a time: which one it is, and when the client moves to another.

use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout, timeout_at};
use tokio_util::sync::CancellationToken;
use tonic::metadata::{AsciiMetadataValue, MetadataMap};
use tonic::transport::{Channel, Endpoint};

use crate::address::{self, Transport};
use crate::brokers::{self, Brokers};
use crate::call::{Body, Responses};
use crate::proto::{self, Method};
use crate::retry::Retry;
use crate::runners::Runners;
use crate::token::Token;
use crate::trace::Tracer;
use crate::{Code, Compression, Error, ErrorKind, Result, health, lock, silence};

pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
pub const CALL_TIMEOUT: Duration = Duration::from_secs(30);
pub const WRITE_TIMEOUT: Duration = Duration::from_secs(120);
/// How long `connect` waits for the other brokers' addresses. The look-up then goes on in the background.
const DISCOVERY_WAIT: Duration = Duration::from_secs(1);

pub struct Options {
    pub token: Token,
    /// For every call.
    pub metadata: MetadataMap,
    pub transport: Transport,
    pub connect_timeout: Option<Duration>,
    pub send_timeout: Option<Duration>,
    pub compression: Compression,
    pub discovery: bool,
}

pub struct Connection {
    pub options: Options,
    /// Lock it after `route`.
    brokers: Mutex<Brokers>,
    /// `None` once the client is closed.
    route: Mutex<Option<Route>>,
    /// The latest error that was retried, until any call succeeds.
    outage: Mutex<Option<Error>>,
    pub heard_at: Mutex<Instant>,
    pub runners: Runners,
    /// Stops the readers, while the producer still waits for its answers.
    pub closing: CancellationToken,
    pub tracer: Tracer,
}

#[derive(Clone)]
pub struct Route {
    pub channel: Channel,
    /// Breaks off its calls when the broker has fallen silent.
    abandoned: CancellationToken,
    pub terms: Terms,
}

/// What a call has used. It outlives the call, and so has no channel that it would keep open.
#[derive(Clone, Default)]
pub struct Terms {
    /// Counts the moves to a next address, so that calls which fail together move only once.
    moves: usize,
    pub address: Arc<str>,
    authorization: Option<AsciiMetadataValue>,
}

impl Connection {
    pub async fn open(endpoints: Vec<Endpoint>, options: Options) -> Result<Arc<Self>> {
        let deadline = options.connect_timeout.map(|limit| Instant::now() + limit);
        let authorization = match options.connect_timeout {
            Some(limit) => timeout(limit, options.token.authorization()).await.map_err(|_| slow_token(limit))??,
            None => options.token.authorization().await?,
        };
        let (index, channel) = health::first_serving(&endpoints, &options.metadata, deadline).await?;
        let address = address::of(&endpoints[index]).into();
        let terms = Terms { moves: 0, address, authorization };
        let connection = Arc::new(Self {
            options,
            brokers: Mutex::new(Brokers::new(endpoints, index)),
            route: Mutex::new(Some(Route { channel, abandoned: CancellationToken::new(), terms })),
            outage: Mutex::default(),
            heard_at: Mutex::new(Instant::now()),
            runners: Runners::default(),
            closing: CancellationToken::new(),
            tracer: Tracer::global(),
        });
        tokio::spawn(silence::watch(Arc::downgrade(&connection)));
        if let Some(lookup) = connection.discover() {
            let latest = Instant::now() + DISCOVERY_WAIT;
            let _ = timeout_at(deadline.unwrap_or(latest).min(latest), lookup).await;
        }
        Ok(connection)
    }

    pub fn close(&self) {
        *lock(&self.route) = None;
    }

    pub fn retry(self: &Arc<Self>) -> Retry {
        Retry::new(self.clone())
    }

    /// Makes a call that is harmless to repeat.
    pub async fn call<M: Method>(self: &Arc<Self>, request: M) -> Result<M::Response> {
        self.retry().unary(request, CALL_TIMEOUT, |_| true).await
    }

    /// Makes a call that is repeated only if it has certainly had no effect.
    pub async fn call_once<M: Method>(self: &Arc<Self>, request: M) -> Result<M::Response> {
        self.retry().unary(request, CALL_TIMEOUT, Error::had_no_effect).await
    }

    pub fn route(&self) -> Result<Route> {
        lock(&self.route).clone().ok_or_else(Error::closed)
    }

    pub async fn start<M: Method>(&self, route: Route, body: Body<M>) -> Result<Responses<M>> {
        let Route { channel, abandoned, terms } = route;
        let mut metadata = self.metadata_at(&terms.address);
        if [proto::PutKeyRequest::PATH, proto::AppendStreamRequest::PATH].contains(&M::PATH) {
            self.tracer.inject(&mut metadata);
        }
        if let Some(authorization) = terms.authorization {
            metadata.insert("authorization", authorization);
        }
        let responses = abandoned.run_until_cancelled(body.send(channel, metadata, self.options.compression)).await;
        Ok(responses.ok_or_else(Error::silent)??.until(abandoned))
    }

    /// Returns the metadata without the token.
    pub fn metadata_at(&self, address: &str) -> MetadataMap {
        let mut metadata = self.options.metadata.clone();
        if let Some(cluster_id) = lock(&self.brokers).cluster_id_at(address) {
            metadata.insert("streambus-cluster-id", cluster_id);
        }
        metadata
    }

    pub fn outage(&self) -> Option<Error> {
        lock(&self.outage).clone()
    }

    /// Returns the previous value.
    pub fn set_outage(&self, error: Option<Error>) -> Option<Error> {
        std::mem::replace(&mut lock(&self.outage), error)
    }

    pub fn move_on(self: &Arc<Self>, failed: &Terms, error: &Error) {
        {
            let (mut route, mut brokers) = (lock(&self.route), lock(&self.brokers));
            let Some(route) = route.as_mut().filter(|route| route.terms.moves == failed.moves) else { return };
            // Keep a working connection to the only broker.
            if error.code() != Code::Unavailable || (brokers.all().len() == 1 && error.kind() != ErrorKind::Network) {
                return;
            }
            brokers.advance();
            self.turn(route, brokers.current());
        }
        self.discover();
    }

    pub fn endpoints_from_current(&self) -> Vec<Endpoint> {
        lock(&self.brokers).beginning_with_current()
    }

    /// Moves to the witness and breaks off the silent broker's calls, unless one has just moved on.
    pub fn abandon(self: &Arc<Self>, silent: &Route, witness: Endpoint) {
        {
            let (mut route, mut brokers) = (lock(&self.route), lock(&self.brokers));
            let Some(route) = route.as_mut().filter(|route| route.terms.moves == silent.terms.moves) else { return };
            self.turn(route, &witness);
            brokers.move_to(witness.clone());
        }
        let (from, to) = (&silent.terms.address, address::of(&witness));
        tracing::warn!("leaving {from} for {to}: silent while another one answers");
        silent.abandoned.cancel();
        self.discover();
    }

    fn turn(&self, route: &mut Route, to: &Endpoint) {
        route.channel = to.connect_lazy();
        route.abandoned = CancellationToken::new();
        route.terms.moves += 1;
        route.terms.address = address::of(to).into();
    }

    /// Returns whether there is another token than the rejected one.
    pub async fn renew_token(&self, rejected: &Terms) -> Result<bool> {
        let authorization = self.options.token.authorization().await?;
        let renewed = authorization != rejected.authorization;
        lock(&self.route).as_mut().ok_or_else(Error::closed)?.terms.authorization = authorization;
        Ok(renewed)
    }

    /// Asks the current broker for the others, once. A failure changes nothing.
    fn discover(self: &Arc<Self>) -> Option<JoinHandle<()>> {
        let route = self.route().ok().filter(|_| self.options.discovery)?;
        let connection = self.clone();
        Some(tokio::spawn(async move {
            let body = Body::single(&proto::DescribeClusterRequest {});
            let lookup = timeout(CONNECT_TIMEOUT, async { connection.start(route, body).await?.single().await });
            let Some(Ok(Ok(cluster))) = connection.closing.run_until_cancelled(lookup).await else { return };
            let known = lock(&connection.brokers).all().to_vec();
            let learned = brokers::endpoints_of(&cluster.grpc_addresses, &known, &connection.options.transport);
            let mut brokers = lock(&connection.brokers);
            if !learned.is_empty() {
                brokers.cluster_id = cluster.cluster_id.parse().ok();
            }
            brokers.learn(learned);
        }))
    }
}

fn slow_token(limit: Duration) -> Error {
    let reason = format!("the token function did not return within {limit:?}");
    Error::new(Code::DeadlineExceeded, "REQUEST_TIMED_OUT", reason, "Check it, or raise connect_timeout.")
}

impl fmt::Debug for Connection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(lock(&self.brokers).all().iter().map(Endpoint::uri)).finish()
    }
}
