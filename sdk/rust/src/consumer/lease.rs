//! One lease: its waiting records, and how far they are finished.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Instant;

use super::rebalance::PartitionId;
use crate::Received;
use crate::proto::consume_request::{Ack, Kind};
use crate::proto::{Delivery, consume_response};

pub struct Lease {
    pub topic: Arc<str>,
    pub partition: PartitionId,
    first_offset: i64,
    first_attempt: u32,
    pub deliveries: VecDeque<Delivery>,
    /// The next record of the first delivery.
    pub index: usize,
    /// For each transaction or batch, until the first delivery ends.
    pub max_records: usize,
    pub next_offset: i64,
    pub acked_offset: i64,
    pub acked_at: Instant,
    pub revoked: bool,
}

impl Lease {
    pub fn new(granted: consume_response::Lease) -> Self {
        Self {
            topic: granted.topic.into(),
            partition: PartitionId { index: granted.partition, topic_id: granted.topic_id.into() },
            first_offset: granted.offset,
            first_attempt: granted.attempt,
            deliveries: VecDeque::new(),
            index: 0,
            max_records: usize::MAX,
            next_offset: granted.offset,
            acked_offset: granted.offset,
            acked_at: Instant::now(),
            revoked: false,
        }
    }

    pub fn ack(&mut self, id: u64) -> Kind {
        (self.acked_offset, self.acked_at) = (self.next_offset, Instant::now());
        Kind::Ack(Ack { lease: id, next_offset: self.next_offset })
    }

    /// Joins waiting deliveries, so that they can share a transaction. The first may be in a handler's hands.
    pub fn receive(&mut self, delivery: Delivery) {
        const FULL_DELIVERY_RECORDS: usize = 1000;
        match self.deliveries.iter_mut().skip(1).next_back() {
            Some(last) if last.records.len() < FULL_DELIVERY_RECORDS => append(last, delivery),
            _ => self.deliveries.push_back(delivery),
        }
    }

    /// Moves waiting records into the first delivery until it has `count`, unless a batch of it has failed.
    pub fn gather(&mut self, count: usize) {
        while self.max_records == usize::MAX
            && self.deliveries.front().is_some_and(|first| first.records.len() - self.index < count)
            && let Some(next) = self.deliveries.remove(1)
        {
            self.deliveries[0].records.drain(..std::mem::take(&mut self.index));
            append(&mut self.deliveries[0], next);
        }
    }

    /// Returns the unfinished record at `index` and the offset after it, if that record may start.
    pub fn record(&self, index: usize) -> Option<(Received, i64)> {
        let delivery = self.deliveries.front().filter(|_| !self.revoked && index < self.max_records)?;
        let (record, rest) = delivery.records.get(self.index + index..)?.split_first()?;
        let attempt = if record.offset == self.first_offset { self.first_attempt } else { 1 };
        let next_offset = if rest.is_empty() { delivery.next_offset } else { record.offset + 1 };
        let received = Received::from_proto(&self.topic, self.partition.index, record.clone());
        Some((Received { attempt, ..received }, next_offset))
    }
}

fn append(delivery: &mut Delivery, next: Delivery) {
    delivery.records.extend(next.records);
    delivery.next_offset = next.next_offset;
}
