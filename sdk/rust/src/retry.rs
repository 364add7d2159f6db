//! The attempts of one operation: which errors are retried, the pauses, and the warning for each outage.

use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep, timeout_at};

use crate::call::{Body, Responses};
use crate::connection::{Connection, Terms};
use crate::proto::Method;
use crate::{Code, Error, ErrorKind, Result, lock};

const MIN_PAUSE: Duration = Duration::from_millis(50);
const MAX_PAUSE: Duration = Duration::from_secs(1);
const MAX_TURNED_AWAY: u32 = 3;

pub struct Retry {
    pub connection: Arc<Connection>,
    pause: Duration,
    /// Those of the latest attempt.
    terms: Terms,
    last_error: Option<Error>,
    turned_away: u32,
}

impl Retry {
    pub fn new(connection: Arc<Connection>) -> Self {
        Self { connection, pause: MIN_PAUSE, terms: Terms::default(), last_error: None, turned_away: 0 }
    }

    pub async fn start<M: Method>(&mut self, body: Body<M>) -> Result<Responses<M>> {
        let route = self.connection.route()?;
        self.terms = route.terms.clone();
        self.connection.start(route, body).await
    }

    pub async fn unary<M: Method>(
        mut self,
        request: M,
        limit: Duration,
        repeatable: fn(&Error) -> bool,
    ) -> Result<M::Response> {
        let deadline = Instant::now() + limit;
        let attempts = async {
            loop {
                match async { self.start(Body::single(&request).deadline(deadline)).await?.single().await }.await {
                    Ok(response) => {
                        self.succeeded();
                        return Ok(response);
                    }
                    Err(_) if Instant::now() >= deadline => pending().await,
                    Err(error) if repeatable(&error) => self.recover(error).await?,
                    Err(error) => {
                        self.connection.move_on(&self.terms, &error);
                        return Err(error);
                    }
                }
            }
        };
        let outcome = timeout_at(deadline, attempts).await;
        outcome.unwrap_or_else(|_| Err(Error::timed_out(limit, self.last_error.as_ref())))
    }

    /// Prepares the next attempt, or returns the error if it is final.
    pub async fn recover(&mut self, error: Error) -> Result<()> {
        // The channel reconnects by itself. If that doesn't help, this is an outage like any other.
        if error.is_turned_away() && self.turned_away < MAX_TURNED_AWAY {
            self.turned_away += 1;
            return Ok(());
        }
        let address = &self.terms.address;
        match error.code() {
            Code::Unavailable => self.connection.move_on(&self.terms, &error),
            Code::Unauthenticated if self.connection.renew_token(&self.terms).await? => {}
            _ => {
                self.connection.set_outage(None);
                return Err(error);
            }
        }
        // Operations that fail together share one warning, and one that keeps failing doesn't repeat it.
        if self.connection.set_outage(Some(error.clone())).is_none() && self.last_error.is_none() {
            tracing::warn!("retrying after a call to {address} failed with {}: {}", error.name(), error.reason());
        } else {
            tracing::debug!("another call to {address} failed with {}: {}", error.name(), error.reason());
        }
        self.last_error = Some(error);
        sleep(self.pause.mul_f64(0.8 + 0.4 * fastrand::f64())).await;
        self.pause = MAX_PAUSE.min(self.pause * 2);
        Ok(())
    }

    /// Notes progress, which ends an outage.
    pub fn succeeded(&mut self) {
        self.connection.set_outage(None);
        *lock(&self.connection.heard_at) = Instant::now();
        self.reset();
    }

    /// Notes a call's first response. That ends an outage of the network, but another error may come again.
    pub fn reached(&mut self) {
        if self.last_error.take_if(|error| error.kind() == ErrorKind::Network).is_some() {
            self.connection.set_outage(None);
        }
    }

    /// Makes the next pause short again.
    pub fn reset(&mut self) {
        (self.pause, self.last_error, self.turned_away) = (MIN_PAUSE, None, 0);
    }
}
