//! Reads that take many responses: streaming calls, and paged lists.

use std::sync::Arc;

use futures_util::{Stream, StreamExt, TryStreamExt, stream};

use crate::call::{Body, Responses};
use crate::connection::Connection;
use crate::proto::{self, Method};
use crate::retry::Retry;
use crate::{Error, Items, Result};

/// A call with many responses, which is repeated for as long as its errors allow.
pub struct Reader<M> {
    /// The owner keeps it up to date, so that the next attempt continues where the last one ended.
    pub request: M,
    retry: Retry,
    responses: Option<Responses<M>>,
}

impl<M: Method> Reader<M> {
    pub fn new(connection: &Arc<Connection>, request: M) -> Self {
        Self { request, retry: connection.retry(), responses: None }
    }

    pub async fn next(&mut self) -> Result<Option<M::Response>> {
        let closing = self.retry.connection.closing.clone();
        loop {
            match closing.run_until_cancelled(self.attempt()).await.ok_or_else(Error::closed)? {
                Ok(response) => return Ok(response),
                Err(error) => {
                    self.responses = None;
                    self.retry.recover(error).await?;
                }
            }
        }
    }

    async fn attempt(&mut self) -> Result<Option<M::Response>> {
        match &mut self.responses {
            Some(responses) => responses.next().await.inspect(|_| self.retry.succeeded()),
            None => {
                let responses = self.responses.insert(self.retry.start(Body::single(&self.request)).await?);
                responses.next().await.inspect(|_| self.retry.reached())
            }
        }
    }
}

/// Lists page after page. `request` receives the cursor, and `split` returns the items and the next cursor.
pub fn list<M: Method + 'static, T: Send + 'static>(
    connection: &Arc<Connection>,
    request: impl Fn(String) -> M + Send + 'static,
    split: fn(M::Response) -> (Vec<T>, String),
) -> Items<T> {
    let connection = connection.clone();
    flatten(stream::try_unfold(Some(String::new()), move |after| {
        let (connection, request) = (connection.clone(), after.map(&request));
        async move {
            let Some(request) = request else { return Ok(None) };
            let (items, next) = split(connection.call(request).await?);
            Ok(Some((items, proto::non_empty(next))))
        }
    }))
}

pub fn flatten<T: Send + 'static>(pages: impl Stream<Item = Result<Vec<T>>> + Send + 'static) -> Items<T> {
    pages.map_ok(|page| stream::iter(page).map(Ok)).try_flatten().boxed()
}
