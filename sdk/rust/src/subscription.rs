//! Reads a topic without a group.

use std::collections::BTreeMap;
use std::iter;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use futures_util::{Stream, TryStreamExt, stream};

use crate::connection::Connection;
use crate::proto::subscribe_response::Kind;
use crate::proto::{self, SubscribeRequest, start};
use crate::reader::{Reader, flatten};
use crate::{Error, Items, Received, Result};

/// Where reading begins.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Start {
    /// The oldest record.
    #[default]
    Earliest,
    /// The next record to arrive.
    Latest,
    /// This many records before the end.
    Last(u64),
    /// This long ago.
    Ago(Duration),
    /// The first record from this time on. The time types of `chrono`, `jiff` and `time` convert with `into()`.
    At(SystemTime),
    /// The next offset to read, by partition. Other partitions start at their oldest record.
    Offsets(BTreeMap<u32, i64>),
    /// Anything that `from` accepts in the HTTP API, such as `2026-11-23T10:00Z` or a resume token.
    Text(String),
}

impl Start {
    pub(crate) fn into_text(self) -> String {
        match self {
            Self::Earliest => "earliest".into(),
            Self::Latest | Self::Last(0) => "latest".into(),
            Self::Last(count) => format!("-{count}"),
            Self::Ago(duration) => format!("-{}ms", duration.as_millis()),
            Self::At(time) => proto::time_text(time),
            Self::Offsets(next) => {
                next.iter().map(|(partition, offset)| format!("{partition}:{offset}")).collect::<Vec<_>>().join(",")
            }
            Self::Text(text) => text,
        }
    }

    pub(crate) fn into_proto(self) -> proto::Start {
        let kind = match self {
            Self::Offsets(next) => start::Kind::Offsets(proto::Offsets { next, ..Default::default() }),
            other => start::Kind::From(other.into_text()),
        };
        proto::Start { kind: Some(kind) }
    }
}

/// The options for reading without a group; see [`Client::subscription`](crate::Client::subscription).
#[derive(Clone, Debug)]
#[must_use = "call `open`"]
pub struct Subscription {
    connection: Arc<Connection>,
    request: SubscribeRequest,
}

impl Subscription {
    pub(crate) fn new(connection: Arc<Connection>, topic: String) -> Self {
        Self { connection, request: SubscribeRequest { topic, ..Default::default() } }
    }

    /// Begins here instead of at the oldest record.
    pub fn start(mut self, start: Start) -> Self {
        self.request.start = Some(start.into_proto());
        self
    }

    /// Reads only these partitions. With none, it reads all, including those that are added later.
    pub fn partitions(mut self, partitions: impl IntoIterator<Item = u32>) -> Self {
        self.request.partitions = partitions.into_iter().collect();
        self
    }

    /// Reads only the records that match; see `docs/using/filters.md`.
    pub fn filter(mut self, filter: impl Into<String>) -> Self {
        self.request.filter = filter.into();
        self
    }

    /// Ends at the records that are the newest when it opens.
    pub fn until_end(mut self) -> Self {
        self.request.until_end = true;
        self
    }

    /// Returns the records, once the broker has fixed the start. Drop the stream to stop.
    ///
    /// After a lost connection it retries for ever, and continues without a gap or a duplicate.
    pub async fn open(self) -> Result<Items<Received>> {
        Ok(flatten(self.deliveries().await?))
    }

    /// Like [`open`](Self::open), but each item has 1 to `max_records` records of one partition.
    ///
    /// A batch has the records that arrived together. It never waits for more.
    pub async fn open_batches(self, max_records: usize) -> Result<Items<Vec<Received>>> {
        if max_records == 0 {
            return Err(Error::usage("max_records is 0", "Use 1 or more."));
        }
        let split = move |records: Vec<Received>| {
            let mut records = records.into_iter();
            let batches = iter::repeat_with(move || records.by_ref().take(max_records).collect::<Vec<_>>());
            batches.take_while(|batch| !batch.is_empty()).collect()
        };
        Ok(flatten(self.deliveries().await?.map_ok(split)))
    }

    async fn deliveries(self) -> Result<impl Stream<Item = Result<Vec<Received>>>> {
        let topic = self.request.topic.as_str().into();
        let mut cursor = Cursor { topic, reader: Reader::new(&self.connection, self.request), started: false };
        while !cursor.started && cursor.next().await?.is_some() {}
        Ok(stream::try_unfold(
            cursor,
            |mut cursor| async move { Ok(cursor.next().await?.map(|records| (records, cursor))) },
        ))
    }
}

struct Cursor {
    topic: Arc<str>,
    reader: Reader<SubscribeRequest>,
    started: bool,
}

impl Cursor {
    async fn next(&mut self) -> Result<Option<Vec<Received>>> {
        let Some(response) = self.reader.next().await? else { return Ok(None) };
        let request = &mut self.reader.request;
        match response.kind {
            Some(Kind::Started(offsets)) => {
                request.start = Some(proto::Start { kind: Some(start::Kind::Offsets(offsets)) });
                if !self.started {
                    (self.started, request.ends) = (true, response.ends);
                }
            }
            Some(Kind::Delivery(proto::Delivery { partition, records, next_offset, .. })) => {
                if let Some(proto::Start { kind: Some(start::Kind::Offsets(offsets)) }) = &mut request.start {
                    offsets.next.insert(partition, next_offset);
                }
                let records = records.into_iter().map(|record| Received::from_proto(&self.topic, partition, record));
                return Ok(Some(records.collect()));
            }
            None => {}
        }
        Ok(Some(Vec::new()))
    }
}
