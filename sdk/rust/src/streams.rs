//! Durable streams: one small log for each path.

use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use futures_util::stream::{self, StreamExt};

use crate::connection::Connection;
use crate::producer::check_size;
use crate::proto::append_stream_request::Writer;
use crate::proto::{self, lifetime};
use crate::reader::Reader;
use crate::{Bytes, Error, Items, Result};

/// A small log with a path; see [`Client::stream`](crate::Client::stream).
#[derive(Debug)]
pub struct DurableStream {
    connection: Arc<Connection>,
    name: Option<proto::StreamName>,
    writer: Writer,
}

/// The settings of a new stream. By default it holds bytes, and doesn't expire.
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct StreamOptions {
    content_type: String,
    lifetime: Option<Lifetime>,
    fork_path: String,
    fork_offset: String,
}

impl StreamOptions {
    /// With `application/json`, the stream holds messages instead of bytes.
    pub fn content_type(self, content_type: impl Into<String>) -> Self {
        Self { content_type: content_type.into(), ..self }
    }

    /// Lets the stream expire.
    pub fn lifetime(self, lifetime: Lifetime) -> Self {
        Self { lifetime: Some(lifetime), ..self }
    }

    /// Begins with the content of another stream of the topic, up to `offset` or else to its end.
    pub fn fork(self, path: impl Into<String>, offset: Option<&str>) -> Self {
        Self { fork_path: path.into(), fork_offset: offset.unwrap_or_default().into(), ..self }
    }
}

/// When a stream expires.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lifetime {
    /// After it was unused for this long, rounded up to seconds.
    Ttl(Duration),
    /// At this time.
    ExpiresAt(SystemTime),
}

impl Lifetime {
    fn into_proto(self) -> Result<proto::Lifetime> {
        let kind = match self {
            Self::Ttl(ttl) => match ttl.as_nanos().div_ceil(1_000_000_000).try_into() {
                Ok(seconds) => lifetime::Kind::TtlSeconds(seconds),
                Err(_) => return Err(Error::usage(format!("the TTL is {ttl:?}"), "Use at most 136 years, or none.")),
            },
            Self::ExpiresAt(time) => lifetime::Kind::ExpiresAtMs(proto::time_ms(time)?),
        };
        Ok(proto::Lifetime { kind: Some(kind) })
    }
}

/// The settings and the end of a stream.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct StreamState {
    /// The type that it was created with.
    pub content_type: String,
    /// Where the next append will begin.
    pub next_offset: String,
    /// Whether it is closed for good.
    pub closed: bool,
    /// When it expires.
    pub lifetime: Option<Lifetime>,
}

/// A piece of a stream.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Chunk {
    /// Pieces of bytes, or one JSON message each. There may be none.
    pub parts: Vec<Bytes>,
    /// Where to continue after this chunk.
    pub next_offset: String,
    /// Whether the reader has caught up.
    pub up_to_date: bool,
    /// Whether the stream ends here for good.
    pub closed: bool,
}

impl DurableStream {
    pub(crate) fn new(connection: Arc<Connection>, topic: String, path: String) -> Self {
        // The operating system seeds RandomState, whereas a program can give fastrand a fixed seed.
        let random = RandomState::new();
        let id = format!("{:016x}{:016x}", random.hash_one(0), random.hash_one(1));
        Self { connection, name: Some(proto::StreamName { topic, path }), writer: Writer { id, epoch: 0, sequence: 0 } }
    }

    /// Creates the stream, unless it exists with the same settings.
    pub async fn create(&self, options: StreamOptions) -> Result<StreamState> {
        let StreamOptions { content_type, lifetime, fork_path, fork_offset } = options;
        let (name, lifetime) = (self.name.clone(), lifetime.map(Lifetime::into_proto).transpose()?);
        let request = proto::CreateStreamRequest { name, content_type, lifetime, fork_path, fork_offset };
        Ok(state(self.connection.call(request).await?.state))
    }

    /// Stores `body` once. In a JSON stream it is one message, or an array of messages.
    ///
    /// # Cancel safety
    ///
    /// The body may still be stored, but never after a later append of this handle.
    pub async fn append(&mut self, body: impl Into<Bytes>) -> Result<StreamState> {
        self.write(proto::AppendStreamRequest { body: body.into(), ..Default::default() }).await
    }

    /// Appends a last body, and closes the stream in the same step.
    pub async fn close_with(&mut self, body: impl Into<Bytes>) -> Result<StreamState> {
        self.write(proto::AppendStreamRequest { body: body.into(), close: true, ..Default::default() }).await
    }

    /// Closes the stream for good, which ends its live readers.
    pub async fn close(&mut self) -> Result<StreamState> {
        self.close_with(Bytes::new()).await
    }

    async fn write(&mut self, mut request: proto::AppendStreamRequest) -> Result<StreamState> {
        check_size(request.body.len())?;
        (request.name, request.writer) = (self.name.clone(), Some(self.writer.clone()));
        // Raise the epoch first, so that a dropped future counts as a failed append.
        let Writer { epoch, sequence, .. } = self.writer;
        (self.writer.epoch, self.writer.sequence) = (epoch + 1, 0);
        let response = self.connection.call(request).await?;
        (self.writer.epoch, self.writer.sequence) = (epoch, sequence + 1);
        Ok(state(response.state))
    }

    /// Reads what the stream holds, from a `next_offset` or else from its beginning.
    pub fn read(&self, offset: Option<&str>) -> Items<Chunk> {
        self.chunks(self.read_request(offset))
    }

    /// Like [`read`](Self::read), but waits for more until the stream is closed.
    ///
    /// The offset `now` means the end at the time of the first poll.
    pub fn follow(&self, offset: Option<&str>) -> Items<Chunk> {
        self.chunks(proto::ReadStreamRequest { live: true, ..self.read_request(offset) })
    }

    fn read_request(&self, offset: Option<&str>) -> proto::ReadStreamRequest {
        proto::ReadStreamRequest { name: self.name.clone(), offset: offset.unwrap_or_default().into(), live: false }
    }

    fn chunks(&self, request: proto::ReadStreamRequest) -> Items<Chunk> {
        let chunks = stream::try_unfold(Reader::new(&self.connection, request), |mut reader| async move {
            while let Some(response) = reader.next().await? {
                let proto::ReadStreamResponse { parts, next_offset, up_to_date, closed } = response;
                if !next_offset.is_empty() {
                    reader.request.offset.clone_from(&next_offset);
                    return Ok(Some((Chunk { parts, next_offset, up_to_date, closed }, reader)));
                }
            }
            Ok(None)
        });
        chunks.boxed()
    }

    /// Returns the settings and the end.
    pub async fn describe(&self) -> Result<StreamState> {
        Ok(state(self.connection.call(proto::DescribeStreamRequest { name: self.name.clone() }).await?.state))
    }

    /// Deletes the stream.
    pub async fn delete(self) -> Result<()> {
        self.connection.call_once(proto::DeleteStreamRequest { name: self.name }).await.map(drop)
    }
}

fn state(state: Option<proto::StreamState>) -> StreamState {
    let proto::StreamState { content_type, next_offset, closed, lifetime } = state.unwrap_or_default();
    let lifetime = lifetime.and_then(|lifetime| lifetime.kind).map(|kind| match kind {
        lifetime::Kind::TtlSeconds(seconds) => Lifetime::Ttl(Duration::from_secs(seconds.into())),
        lifetime::Kind::ExpiresAtMs(ms) => Lifetime::ExpiresAt(proto::time(ms)),
    });
    StreamState { content_type, next_offset, closed, lifetime }
}
