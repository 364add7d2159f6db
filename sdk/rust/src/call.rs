//! One gRPC call. Tonic only sees bytes, so that the producer can encode a record once and send it many times.

use std::marker::PhantomData;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::{Buf, BufMut, Bytes};
use futures_util::Stream;
use prost::Message;
use tokio::sync::mpsc;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tonic::codec::{Codec, CompressionEncoding, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::metadata::MetadataMap;
use tonic::transport::Channel;
use tonic::{Request, Status, Streaming};

use crate::error::root_cause;
use crate::proto::Method;
use crate::{Compression, Error, Result};

const MAX_MESSAGE_BYTES: usize = 17 << 20;

/// The client's side of a call. Dropping it closes that side.
pub struct Requests(mpsc::UnboundedSender<Bytes>);

impl Requests {
    /// A broken call reports its error through [`Responses`].
    pub fn send(&self, message: impl Into<Bytes>) {
        let _ = self.0.send(message.into());
    }

    /// Keeps our side open even if this is dropped, until the call ends or `until` is cancelled.
    pub fn hold_open(&self, until: CancellationToken) {
        let sender = self.0.clone();
        tokio::spawn(async move { until.run_until_cancelled(sender.closed()).await });
    }
}

/// The requests of a call to the method `M`.
pub struct Body<M>(Outgoing, Option<Instant>, PhantomData<M>);

impl<M: Method> Body<M> {
    pub fn single(request: &M) -> Self {
        Self::streaming(request).1
    }

    pub fn streaming(first: &M) -> (Requests, Self) {
        let (sender, receiver) = mpsc::unbounded_channel();
        let requests = Requests(sender);
        requests.send(first.encode_to_vec());
        (requests, Self(Outgoing(receiver), None, PhantomData))
    }

    /// The broker ends the call then, and begins no write after it.
    pub fn deadline(self, deadline: Instant) -> Self {
        Self(self.0, Some(deadline), PhantomData)
    }

    pub async fn send(self, channel: Channel, metadata: MetadataMap, compression: Compression) -> Result<Responses<M>> {
        let mut grpc = tonic::client::Grpc::new(channel).max_decoding_message_size(MAX_MESSAGE_BYTES);
        grpc = grpc.accept_compressed(CompressionEncoding::Gzip);
        if compression == Compression::Gzip {
            grpc = grpc.send_compressed(CompressionEncoding::Gzip);
        }
        grpc.ready().await.map_err(|error| Error::broken(root_cause(&error)))?;
        let mut request = Request::from_parts(metadata, Default::default(), self.0);
        if let Some(deadline) = self.1 {
            // Tonic rounds down, and its own timer must not end the call before the deadline.
            request.set_timeout(deadline - Instant::now() + Duration::from_millis(1));
        }
        let response = grpc.streaming(request, http::uri::PathAndQuery::from_static(M::PATH), BytesCodec).await;
        Ok(Responses(response.map_err(Error::from_opening)?.into_inner(), CancellationToken::new(), PhantomData))
    }
}

/// The broker's side of a call.
pub struct Responses<M>(Streaming<Bytes>, CancellationToken, PhantomData<M>);

impl<M: Method> Responses<M> {
    /// Makes the call fail when `abandoned` is cancelled.
    pub fn until(self, abandoned: CancellationToken) -> Self {
        Self(self.0, abandoned, PhantomData)
    }

    /// Returns `None` when the call has ended without an error. Cancel safe.
    pub async fn next(&mut self) -> Result<Option<M::Response>> {
        let message = self.1.run_until_cancelled(self.0.message()).await.ok_or_else(Error::silent)?;
        let message = message.map_err(Error::from_status)?;
        message.map(Message::decode).transpose().map_err(|error| Error::unexpected(error.to_string()))
    }

    /// Like `next`, for a call that must not end yet.
    pub async fn require(&mut self) -> Result<M::Response> {
        self.next().await?.ok_or_else(|| Error::broken("the call ended early"))
    }

    /// Reads to the end. Dropping an unfinished call would reset its stream, and servers limit the rate of resets.
    pub async fn finish(&mut self) -> Result<()> {
        while self.next().await?.is_some() {}
        Ok(())
    }

    pub async fn single(mut self) -> Result<M::Response> {
        let response = self.require().await?;
        self.finish().await?;
        Ok(response)
    }
}

struct Outgoing(mpsc::UnboundedReceiver<Bytes>);

impl Stream for Outgoing {
    type Item = Bytes;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Bytes>> {
        self.0.poll_recv(cx)
    }
}

struct BytesCodec;

impl Codec for BytesCodec {
    type Encode = Bytes;
    type Decode = Bytes;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self
    }

    fn decoder(&mut self) -> Self {
        Self
    }
}

impl Encoder for BytesCodec {
    type Item = Bytes;
    type Error = Status;

    fn encode(&mut self, message: Bytes, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        buffer.put_slice(&message);
        Ok(())
    }
}

impl Decoder for BytesCodec {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        Ok(Some(buffer.copy_to_bytes(buffer.remaining())))
    }
}
