//! The waiting records of one topic, and the rules that divide them into appends.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use bytes::{BufMut, Bytes, BytesMut};
use prost::Message;
use tokio::sync::{Notify, oneshot, watch};
use tokio::time::Instant;

use super::{Report, runtime_ended};
use crate::trace::Span;
use crate::{Error, Place, Result, proto};

const FULL_APPEND_BYTES: u32 = 256 << 10;
const MAX_OPEN_APPENDS: usize = 5;
/// The protobuf tags of `ProduceRequest.append` and `Append.records`.
const APPEND_TAG: u8 = 2 << 3 | 2;
const RECORD_TAG: u8 = 3 << 3 | 2;

/// A record without an answer.
pub struct Pending {
    pub deadline: Instant,
    pub size_bytes: u32,
    pub answer: oneshot::Sender<Result<Place>>,
    pub report: Report,
    pub span: Span,
}

struct Waiting {
    pending: Pending,
    partition: Option<u32>,
    encoded_bytes: usize,
}

/// The latest that the broker has reported.
#[derive(Clone, Copy, Default)]
pub struct Limits {
    pub partition_count: u32,
    pub max_append_bytes: u32,
}

impl Limits {
    fn full_bytes(self) -> u32 {
        self.max_append_bytes.min(FULL_APPEND_BYTES)
    }

    /// Whether the broker may refuse the record.
    fn doubts(self, record: &Waiting) -> bool {
        record.pending.size_bytes > self.max_append_bytes || record.partition >= Some(self.partition_count)
    }
}

pub struct Append {
    pub number: u64,
    /// An encoded `ProduceRequest`.
    pub request: Bytes,
    /// The last of its `count` records. Those before them have timed out.
    pub records: VecDeque<Pending>,
    pub count: usize,
    pub size_bytes: usize,
    /// No other append may be open beside this one.
    pub doubtful: bool,
    /// That of its first record.
    pub deadline: Instant,
    /// The errors of the records that the broker leaves out, by index.
    pub refused: BTreeMap<usize, Error>,
}

impl Append {
    /// Notes the records that the broker refuses. They fail when the append is answered.
    pub fn skip(&mut self, proto::produce_response::Resend { refusals, skips, .. }: proto::produce_response::Resend) {
        for refusal in refusals {
            self.refused.insert(refusal.index as usize, Error::from_refusal(refusal.problem.unwrap_or_default()));
        }
        // Protobuf merges two encoded messages that follow each other.
        let more = proto::produce_request::Kind::Append(proto::produce_request::Append { skips, ..Default::default() });
        self.request = [&self.request[..], &proto::ProduceRequest { kind: Some(more) }.encode_to_vec()].concat().into();
    }
}

pub struct Queue {
    waiting: VecDeque<Waiting>,
    /// The waiting records. Encoding them at once frees their memory on the thread that has allocated it.
    encoded: BytesMut,
    size_bytes: u32,
    full_bytes: u32,
    number: u64,
    accepted: u64,
    answered: watch::Receiver<u64>,
    wake: Arc<Notify>,
}

impl Queue {
    pub fn new(answered: watch::Receiver<u64>, wake: Arc<Notify>) -> Self {
        let (waiting, encoded) = Default::default();
        let number = fastrand::u64(..1 << 30);
        Self { waiting, encoded, size_bytes: 0, full_bytes: FULL_APPEND_BYTES, number, accepted: 0, answered, wake }
    }

    pub fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    pub fn is_abandoned(&self) -> bool {
        self.answered.has_changed().is_err()
    }

    pub fn push(&mut self, record: &proto::Record, pending: Pending) {
        let (size_before, position) = (self.size_bytes, self.encoded.len());
        self.encoded.put_u8(RECORD_TAG);
        record.encode_length_delimited(&mut self.encoded).expect("a BytesMut grows");
        self.size_bytes += pending.size_bytes;
        self.accepted += 1;
        let encoded_bytes = self.encoded.len() - position;
        self.waiting.push_back(Waiting { pending, partition: record.partition, encoded_bytes });
        if size_before == 0 || (size_before < self.full_bytes && self.size_bytes >= self.full_bytes) {
            self.wake.notify_one();
        }
    }

    /// Takes the records of the next append, if one is due. It need not be full right after an answer.
    pub fn take_due(&mut self, limits: Limits, open_appends: usize, after_answer: bool) -> Option<Append> {
        self.full_bytes = limits.full_bytes();
        if limits.doubts(self.waiting.front()?) {
            return (open_appends == 0).then(|| Append { doubtful: true, ..self.take(1, limits.partition_count) });
        }
        let due = open_appends == 0 || after_answer || self.size_bytes >= self.full_bytes;
        if !due || open_appends >= MAX_OPEN_APPENDS {
            return None;
        }
        let mut size_bytes = 0;
        let fitting = self.waiting.iter().take_while(|record| {
            size_bytes += record.pending.size_bytes;
            size_bytes <= self.full_bytes && !limits.doubts(record)
        });
        Some(self.take(fitting.count().max(1), limits.partition_count))
    }

    pub fn take_all(&mut self) -> Vec<Pending> {
        (self.size_bytes, self.encoded) = Default::default();
        self.waiting.drain(..).map(|record| record.pending).collect()
    }

    pub fn deadline(&self) -> Option<Instant> {
        self.waiting.front().map(|record| record.pending.deadline)
    }

    pub fn take_expired(&mut self, now: Instant) -> Vec<Pending> {
        let count = self.waiting.iter().take_while(|record| record.pending.deadline <= now).count();
        self.remove(count).0
    }

    /// Returns the first records, and their encoded form.
    fn remove(&mut self, count: usize) -> (Vec<Pending>, BytesMut) {
        let mut encoded_bytes = 0;
        let records = self.waiting.drain(..count).map(|record| {
            encoded_bytes += record.encoded_bytes;
            self.size_bytes -= record.pending.size_bytes;
            record.pending
        });
        (records.collect(), self.encoded.split_to(encoded_bytes))
    }

    fn take(&mut self, count: usize, partition_count: u32) -> Append {
        let size_before = self.size_bytes;
        let (records, encoded) = self.remove(count);
        let (deadline, size_bytes) = (records[0].deadline, (size_before - self.size_bytes) as usize);
        self.number += 1;
        let number = self.number;
        let head = proto::produce_request::Append { number, partition_count, ..Default::default() }.encode_to_vec();
        let mut prefix = vec![APPEND_TAG];
        prost::encode_length_delimiter(head.len() + encoded.len(), &mut prefix).expect("a Vec grows");
        let request = [&prefix, &head, &encoded[..]].concat().into();
        let (records, refused) = (records.into(), BTreeMap::new());
        Append { number, request, records, count, size_bytes, doubtful: false, deadline, refused }
    }

    /// Completes when the records so far are answered.
    pub fn flushed(&self) -> impl Future<Output = Result<()>> + use<> {
        let (accepted, mut answered) = (self.accepted, self.answered.clone());
        async move { answered.wait_for(|&count| count >= accepted).await.map(drop).map_err(|_| runtime_ended()) }
    }
}

impl Drop for Queue {
    fn drop(&mut self) {
        let count = self.accepted - *self.answered.borrow();
        if count > 0 {
            tracing::error!(count, "records may be lost; await Client::close before the runtime shuts down");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Record;
    use crate::trace::Tracer;

    fn push(queue: &mut Queue, value: &'static str, deadline: Instant) {
        let mut record = Record::new(value);
        let span = Tracer::global().send("orders", &mut record);
        let pending = Pending { deadline, size_bytes: 1, answer: oneshot::channel().0, report: Report::Caller, span };
        queue.push(&record.into_proto().unwrap(), pending);
    }

    #[test]
    fn the_time_in_the_queue_counts_towards_the_deadline() {
        let (mut queue, deadline) = (Queue::new(watch::channel(1).1, Arc::default()), Instant::now());
        push(&mut queue, "tea", deadline);
        assert_eq!(queue.take(1, 1).deadline, deadline);
    }

    #[test]
    fn an_expired_record_is_in_no_append() {
        let (mut queue, now) = (Queue::new(watch::channel(2).1, Arc::default()), Instant::now());
        push(&mut queue, "late", now);
        push(&mut queue, "tea", now + std::time::Duration::from_secs(1));
        assert_eq!(queue.take_expired(now).len(), 1);
        let request = proto::ProduceRequest::decode(queue.take(1, 1).request).unwrap();
        let Some(proto::produce_request::Kind::Append(append)) = request.kind else { panic!("{request:?}") };
        assert_eq!(append.records, [Record::new("tea").into_proto().unwrap()]);
    }
}
