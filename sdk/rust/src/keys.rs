//! A topic with a key index, used as a table.

use std::sync::Arc;
use std::time::SystemTime;

use crate::connection::Connection;
use crate::producer::check_size;
use crate::proto::{self, put_key_request};
use crate::{Bytes, Header, Items, Place, Record, Result, reader};

/// The keys of a topic; see [`Client::keys`](crate::Client::keys).
///
/// If a write loses its connection, times out or is dropped, read the key to learn whether it has happened.
#[derive(Clone, Debug)]
pub struct Keys {
    pub(crate) connection: Arc<Connection>,
    pub(crate) topic: String,
}

/// The latest record of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Entry {
    /// The key.
    pub key: Bytes,
    /// Its value.
    pub value: Bytes,
    /// The version of the value, for [`Condition::Offset`].
    pub offset: i64,
    /// The record's headers.
    pub headers: Vec<Header>,
    /// The record's time.
    pub timestamp: SystemTime,
}

/// What must hold for a write. Otherwise it fails with [`ErrorKind::KeyChanged`](crate::ErrorKind::KeyChanged).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Condition {
    /// The write has no condition.
    Always,
    /// The key has a value.
    Exists,
    /// The key has no value.
    Absent,
    /// The key still has the value with this offset.
    Offset(i64),
}

impl Keys {
    /// Returns the key's value, if it has one. It sees every write that was answered before.
    pub async fn get(&self, key: impl AsRef<[u8]>) -> Result<Option<Entry>> {
        let request = proto::GetKeyRequest { topic: self.topic.clone(), key: copy(key) };
        Ok(self.connection.call(request).await?.record.map(entry))
    }

    /// Sets the key's value.
    pub async fn put(&self, key: impl AsRef<[u8]>, value: impl Into<Bytes>) -> Result<Place> {
        self.write(Record::new(value).key(copy(key)), Condition::Always).await
    }

    /// Deletes the key.
    pub async fn delete(&self, key: impl AsRef<[u8]>) -> Result<Place> {
        self.write(Record::tombstone(copy(key)), Condition::Always).await
    }

    /// Writes a record with a key, if the condition holds. A [tombstone](Record::tombstone) deletes the key.
    pub async fn write(&self, record: Record, condition: Condition) -> Result<Place> {
        check_size(record.size_bytes())?;
        let condition = match condition {
            Condition::Always => None,
            Condition::Exists => Some(put_key_request::Condition::IfExists(true)),
            Condition::Absent => Some(put_key_request::Condition::IfExists(false)),
            Condition::Offset(offset) => Some(put_key_request::Condition::IfOffset(offset)),
        };
        let request = proto::PutKeyRequest { topic: self.topic.clone(), record: Some(record.into_proto()?), condition };
        let proto::PutKeyResponse { partition, offset } = self.connection.call_once(request).await?;
        Ok(Place { partition, offset })
    }

    /// Lists the keys that begin with `prefix`, in byte order.
    pub fn list(&self, prefix: impl AsRef<[u8]>) -> Items<Entry> {
        let first = proto::ListKeysRequest { topic: self.topic.clone(), prefix: copy(prefix), ..Default::default() };
        reader::list(
            &self.connection,
            move |after| proto::ListKeysRequest { after, ..first.clone() },
            |page| (page.records.into_iter().map(entry).collect(), page.next),
        )
    }
}

fn copy(bytes: impl AsRef<[u8]>) -> Bytes {
    Bytes::copy_from_slice(bytes.as_ref())
}

fn entry(record: proto::Record) -> Entry {
    Entry {
        key: record.key.unwrap_or_default(),
        value: record.value.unwrap_or_default(),
        offset: record.offset,
        headers: record.headers.into_iter().map(Header::from_proto).collect(),
        timestamp: proto::time(record.timestamp_ms.unwrap_or(0)),
    }
}
