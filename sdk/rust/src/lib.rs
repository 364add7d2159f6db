#![doc = include_str!("../README.md")]

mod address;
mod admin;
mod brokers;
mod call;
mod client;
mod client_builder;
mod connection;
mod consumer;
mod error;
mod health;
mod keys;
mod producer;
mod proto;
mod queue;
mod reader;
mod record;
mod retry;
mod runners;
mod silence;
mod streams;
mod subscription;
mod tls;
mod token;
#[cfg_attr(not(feature = "opentelemetry"), path = "trace_off.rs")]
mod trace;
mod transaction;

pub use admin::{Admin, Cluster, Group, Lag, NewTopic, Partition, Topic};
pub use bytes::Bytes;
pub use client::{Client, connect};
pub use client_builder::{ClientBuilder, Compression};
pub use consumer::{Consumer, HandlerError, Rebalance, Records, TopicPartition};
pub use error::{Error, ErrorKind, Result};
pub use keys::{Condition, Entry, Keys};
pub use producer::Receipt;
pub use queue::{Explanation, Job, Queue, QueueInfo, Redrive, Redriven, Worker};
pub use record::{Header, Place, Received, Record};
pub use streams::{Chunk, DurableStream, Lifetime, StreamOptions, StreamState};
pub use subscription::{Start, Subscription};
pub use tls::Pem;
pub use tonic::Code;
pub use transaction::{Output, Transaction, TransactionalProducer};

/// A [`Stream`](futures_util::Stream) that ends after its first error. Waiting for its next item is cancel safe.
pub type Items<T> = futures_util::stream::BoxStream<'static, Result<T>>;

type BoxError = Box<dyn std::error::Error + Send + Sync>;

/// Ignores poisoning, so that a panic in the program's logger doesn't spread to other tasks.
fn lock<T>(mutex: &std::sync::Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
}
