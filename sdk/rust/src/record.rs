//! Records, as they are sent and received.

use std::str::Utf8Error;
use std::sync::Arc;
use std::time::SystemTime;

use crate::{Bytes, Result, proto};

/// A record to send.
///
/// ```
/// let record = streambus::Record::new("tea").key("ada").header("source", "shop");
/// assert_eq!(record.key.unwrap(), "ada");
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
#[must_use]
pub struct Record {
    /// Records with the same key go to the same partition, and stay in order.
    pub key: Option<Bytes>,
    /// `None` makes the record a tombstone.
    pub value: Option<Bytes>,
    /// A name may occur more than once.
    pub headers: Vec<Header>,
    /// The default is the broker's time.
    pub timestamp: Option<SystemTime>,
    /// By default, the key decides.
    pub partition: Option<u32>,
}

impl Record {
    /// A record with this value.
    pub fn new(value: impl Into<Bytes>) -> Self {
        Self { value: Some(value.into()), ..Self::default() }
    }

    /// A record without a value, which deletes its key.
    pub fn tombstone(key: impl Into<Bytes>) -> Self {
        Self::default().key(key)
    }

    /// Sets the key.
    pub fn key(self, key: impl Into<Bytes>) -> Self {
        Self { key: Some(key.into()), ..self }
    }

    /// Adds a header.
    pub fn header(mut self, name: impl Into<String>, value: impl Into<Bytes>) -> Self {
        self.headers.push(Header { name: name.into(), value: Some(value.into()) });
        self
    }

    /// Sets the time, which is stored in milliseconds.
    pub fn timestamp(self, timestamp: SystemTime) -> Self {
        Self { timestamp: Some(timestamp), ..self }
    }

    /// Chooses the partition.
    pub fn partition(self, partition: u32) -> Self {
        Self { partition: Some(partition), ..self }
    }

    /// The size as `max_append_bytes` counts it.
    pub(crate) fn size_bytes(&self) -> usize {
        let len = |bytes: &Option<Bytes>| bytes.as_ref().map_or(0, Bytes::len);
        let headers: usize = self.headers.iter().map(|header| 10 + header.name.len() + len(&header.value)).sum();
        32 + len(&self.key) + len(&self.value) + headers
    }

    pub(crate) fn into_proto(self) -> Result<proto::Record> {
        Ok(proto::Record {
            key: self.key,
            value: self.value,
            headers: self
                .headers
                .into_iter()
                .map(|Header { name, value }| proto::Header { key: name, value })
                .collect(),
            timestamp_ms: self.timestamp.map(proto::time_ms).transpose()?,
            partition: self.partition,
            offset: 0,
            origin: None,
        })
    }
}

/// A header of a record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Header {
    /// Its name.
    pub name: String,
    /// Its value, if it has one.
    pub value: Option<Bytes>,
}

impl Header {
    pub(crate) fn from_proto(header: proto::Header) -> Self {
        Self { name: header.key, value: header.value }
    }
}

/// Where a record is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Place {
    /// The partition of the topic.
    pub partition: u32,
    /// The offset in that partition.
    pub offset: i64,
}

/// A record that was read. A dead letter that was sent back shows its original topic, partition and offset.
///
/// Its bytes share one buffer with the records around it. Copy those that you keep for long.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Received {
    /// Its topic.
    pub topic: Arc<str>,
    /// Its partition.
    pub partition: u32,
    /// Its offset in the partition.
    pub offset: i64,
    /// Its key, if it has one.
    pub key: Option<Bytes>,
    /// `None` for a tombstone.
    pub value: Option<Bytes>,
    /// In the order in which they were sent.
    pub headers: Vec<Header>,
    /// The time that the sender or the broker gave it.
    pub timestamp: SystemTime,
    /// 1 at first, and higher when a consumer's handler has failed for it.
    pub attempt: u32,
}

impl Received {
    /// The value as UTF-8. That of a tombstone is empty.
    pub fn text(&self) -> Result<&str, Utf8Error> {
        str::from_utf8(self.value.as_deref().unwrap_or_default())
    }

    /// The value of the last header with this name.
    pub fn header(&self, name: &str) -> Option<&[u8]> {
        self.headers.iter().rfind(|header| header.name == name)?.value.as_deref()
    }

    pub(crate) fn from_proto(topic: &Arc<str>, partition: u32, record: proto::Record) -> Self {
        let (topic, partition, offset) = match record.origin {
            Some(origin) => (origin.topic.into(), origin.partition, origin.offset),
            None => (topic.clone(), partition, record.offset),
        };
        let headers = record.headers.into_iter().map(Header::from_proto).collect();
        let timestamp = proto::time(record.timestamp_ms.unwrap_or(0));
        Self { topic, partition, offset, key: record.key, value: record.value, headers, timestamp, attempt: 1 }
    }
}

/// An empty record, to fill in when you test a handler.
impl Default for Received {
    fn default() -> Self {
        Self::from_proto(&Arc::default(), 0, proto::Record::default())
    }
}
