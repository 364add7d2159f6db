//! The entry point to all features.

use std::sync::Arc;
use std::time::Duration;

use crate::connection::Connection;
use crate::producer::Producer;
use crate::queue::OpenQueues;
use crate::{
    Admin, ClientBuilder, Consumer, DurableStream, Keys, Place, Queue, Receipt, Record, Result, Subscription,
    TransactionalProducer,
};

/// Connects with the default options; see [`Client::builder`].
pub async fn connect(servers: impl Into<String>) -> Result<Client> {
    Client::builder(servers).connect().await
}

/// A connection to StreamBus, which reconnects by itself. Clones share it, and are cheap.
#[derive(Clone, Debug)]
pub struct Client {
    connection: Arc<Connection>,
    producer: Arc<Producer>,
    pub(crate) queues: Arc<OpenQueues>,
}

impl Client {
    /// Begins a client for one or more addresses, separated by commas.
    ///
    /// An address is `HOST`, which means `HOST:10400`, or `HOST:PORT`. `https://` before it turns TLS on.
    pub fn builder(servers: impl Into<String>) -> ClientBuilder {
        ClientBuilder::new(servers.into())
    }

    pub(crate) fn new(connection: Arc<Connection>) -> Self {
        Self { producer: Arc::new(Producer::new(connection.clone(), None)), connection, queues: Arc::default() }
    }

    /// Stores a record once, and returns its place. Concurrent calls share requests.
    ///
    /// It retries for two minutes, or for the client's [`send_timeout`](ClientBuilder::send_timeout).
    ///
    /// # Cancel safety
    ///
    /// The record may still be stored. If it fails instead, [`flush`](Self::flush) reports that.
    pub async fn send(&self, topic: &str, record: Record) -> Result<Place> {
        self.producer.send(topic, record).await
    }

    /// Sends a record in the background, after those before it. It waits only while 32 MiB are unanswered.
    ///
    /// Await the [`Receipt`] for this record's result, or drop it and call [`flush`](Self::flush).
    ///
    /// # Cancel safety
    ///
    /// If you drop the future before it completes, the record is not sent.
    pub async fn enqueue(&self, topic: &str, record: Record) -> Result<Receipt> {
        self.producer.enqueue(topic, record).await
    }

    /// Waits for the answers to all records so far. Cancel safe.
    ///
    /// # Errors
    ///
    /// Returns the first failure of an enqueued record since the last flush of this client or a clone.
    /// Tasks that share a client, and need their own results, should await their receipts.
    pub async fn flush(&self) -> Result<()> {
        self.producer.flush().await
    }

    /// Stops consumers and workers, waits for their handlers, flushes, and closes this client and its clones.
    ///
    /// The handlers can use the client until they end. Other readers then fail.
    ///
    /// In the task that runs a consumer or worker, as in its handler, this only flushes. The rest follows in the
    /// background, so await their `run` too. Don't wait in a handler for another task that calls this.
    pub async fn close(self) -> Result<()> {
        self.stop(None).await
    }

    /// Like [`close`](Self::close), but drops the handlers that still run after `timeout`.
    ///
    /// Their jobs and records go back without losing an attempt.
    pub async fn close_with_timeout(self, timeout: Duration) -> Result<()> {
        self.stop(Some(timeout)).await
    }

    async fn stop(self, timeout: Option<Duration>) -> Result<()> {
        self.connection.runners.stopping.cancel();
        if self.connection.runners.need_caller() {
            tokio::spawn(self.clone().disconnect(timeout));
            return self.flush().await;
        }
        self.disconnect(timeout).await
    }

    async fn disconnect(self, timeout: Option<Duration>) -> Result<()> {
        self.connection.runners.wait(timeout).await;
        self.connection.closing.cancel();
        let flushed = self.producer.close().await;
        self.connection.close();
        flushed
    }

    /// Prepares to read a topic without a group.
    pub fn subscription(&self, topic: impl Into<String>) -> Subscription {
        Subscription::new(self.connection.clone(), topic.into())
    }

    /// Prepares to read topics as a member of a group.
    pub fn consumer(&self, group: impl Into<String>, topics: impl IntoIterator<Item: Into<String>>) -> Consumer {
        Consumer::new(self.connection.clone(), group.into(), topics.into_iter().map(Into::into).collect())
    }

    /// The work queue with this name. It is created at first use, with its topic and one for dead letters.
    pub fn queue(&self, name: impl Into<String>) -> Queue {
        Queue::new(self.clone(), self.connection.clone(), name.into())
    }

    /// Takes over a transactional id: fences its older producers, and aborts what they have left open.
    pub async fn transactional_producer(&self, id: impl Into<String>) -> Result<TransactionalProducer> {
        TransactionalProducer::init(self.connection.clone(), id.into(), None).await
    }

    /// Like [`Self::transactional_producer`], with another limit than 30 seconds for each transaction.
    pub async fn transactional_producer_with_timeout(
        &self,
        id: impl Into<String>,
        timeout: Duration,
    ) -> Result<TransactionalProducer> {
        TransactionalProducer::init(self.connection.clone(), id.into(), Some(timeout)).await
    }

    /// The keys of a topic that has a key index.
    pub fn keys(&self, topic: impl Into<String>) -> Keys {
        Keys { connection: self.connection.clone(), topic: topic.into() }
    }

    /// The stream with this path in the topic `streams`. Keep the handle for as long as you append.
    pub fn stream(&self, path: impl Into<String>) -> DurableStream {
        self.stream_in("", path)
    }

    /// Like [`Self::stream`], in another topic.
    pub fn stream_in(&self, topic: impl Into<String>, path: impl Into<String>) -> DurableStream {
        DurableStream::new(self.connection.clone(), topic.into(), path.into())
    }

    /// Manages topics and groups.
    pub fn admin(&self) -> Admin {
        Admin(self.connection.clone())
    }
}
