//! The leases of a group's member: which record is next, and what to acknowledge. It never waits.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Bound::{Excluded, Unbounded};
use std::sync::Arc;
use std::time::{Duration, Instant};

use prost::Message;
use tokio::sync::oneshot;

use crate::call::Requests;
use crate::proto::consume_request::{Ack, Enlist, Finished, Heartbeat, Join, Kind, Nack, Release};
use crate::proto::{ConsumeRequest, Delivery, Problem, consume_response};
use crate::{Error, HandlerError, Received};

const ACK_INTERVAL: Duration = Duration::from_millis(100);
const MAX_REASON_CHARS: usize = 1000;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct PartitionId {
    index: u32,
    topic_id: Arc<str>,
}

/// The right to handle the next records of a partition. It may outlive its lease, call and member id.
#[derive(Clone)]
pub struct Job {
    member_id: Arc<str>,
    call: u64,
    lease: u64,
    partition: PartitionId,
}

pub enum Outcome {
    /// The job's first record is finished.
    Handled {
        next_offset: i64,
    },
    /// The job's first record has failed.
    Failed(HandlerError),
    Committed {
        count: usize,
        next_offset: i64,
    },
    /// A transaction of several records has failed.
    Aborted {
        count: usize,
    },
    /// Nothing has changed.
    Postponed,
}

struct Lease {
    topic: Arc<str>,
    partition: PartitionId,
    first_offset: i64,
    first_attempt: u32,
    deliveries: VecDeque<Delivery>,
    /// The next record of the first delivery.
    index: usize,
    /// For each transaction, until the first delivery ends.
    max_records: usize,
    next_offset: i64,
    acked_offset: i64,
    acked_at: Instant,
    revoked: bool,
}

impl Lease {
    fn ack(&mut self, id: u64) -> Kind {
        (self.acked_offset, self.acked_at) = (self.next_offset, Instant::now());
        Kind::Ack(Ack { lease: id, next_offset: self.next_offset })
    }
}

/// What ends with a call.
#[derive(Default)]
struct Call {
    number: u64,
    requests: Option<Requests>,
    leases: BTreeMap<u64, Lease>,
    /// The leases that have a record to handle.
    ready: BTreeSet<u64>,
    last_served: u64,
    enlisting: Option<oneshot::Sender<Option<Problem>>>,
}

/// Joins waiting deliveries, so that they can share a transaction. The first may be in a handler's hands.
fn join(deliveries: &mut VecDeque<Delivery>, delivery: Delivery) {
    const FULL_DELIVERY_RECORDS: usize = 1000;
    match deliveries.iter_mut().skip(1).next_back() {
        Some(last) if last.records.len() < FULL_DELIVERY_RECORDS => {
            last.records.extend(delivery.records);
            last.next_offset = delivery.next_offset;
        }
        _ => deliveries.push_back(delivery),
    }
}

fn send(requests: &Option<Requests>, kind: Kind) {
    if let Some(requests) = requests {
        requests.send(ConsumeRequest { kind: Some(kind) }.encode_to_vec());
    }
}

#[derive(Default)]
pub struct Member {
    id: Arc<str>,
    call: Call,
    running_since: BTreeMap<PartitionId, Instant>,
    finished: BTreeMap<PartitionId, i64>,
    stopping: bool,
}

impl Member {
    pub fn join(&self, options: &Join) -> ConsumeRequest {
        let finished = self.finished.iter().map(|(partition, &next_offset)| Finished {
            topic_id: partition.topic_id.to_string(),
            partition: partition.index,
            next_offset,
        });
        let join = Join { member_id: self.id.to_string(), finished: finished.collect(), ..options.clone() };
        ConsumeRequest { kind: Some(Kind::Join(join)) }
    }

    pub fn joined(&mut self, id: &str, requests: Requests) {
        if *self.id != *id {
            self.id = id.into();
            self.finished.clear();
        }
        self.call.requests = Some(requests);
    }

    /// Acknowledges what is finished, closes our side of the call, and drops its leases.
    pub fn end_call(&mut self) {
        self.ack_all();
        self.call = Call { number: self.call.number + 1, ..Call::default() };
    }

    pub fn stop(&mut self) {
        self.stopping = true;
    }

    pub fn heartbeat(&mut self) {
        self.ack_all();
        let busy_ms = self.running_since.values().min().map_or(0, |since| since.elapsed().as_millis());
        send(&self.call.requests, Kind::Heartbeat(Heartbeat { busy_ms: busy_ms.try_into().unwrap_or(u32::MAX) }));
    }

    fn ack_all(&mut self) {
        for (&id, lease) in &mut self.call.leases {
            if lease.next_offset > lease.acked_offset {
                send(&self.call.requests, lease.ack(id));
            }
        }
    }

    pub fn receive(&mut self, response: consume_response::Kind) {
        use consume_response::Kind::*;
        match response {
            Lease(lease) => self.add(lease),
            Delivery(delivery) => self.update(delivery.lease, |lease| join(&mut lease.deliveries, delivery)),
            Revoke(revoke) => self.update(revoke.lease, |lease| lease.revoked = true),
            Enlisted(enlisted) => {
                if let Some(enlisting) = self.call.enlisting.take() {
                    let _ = enlisting.send(enlisted.problem);
                }
            }
            Warning(problem) => tracing::warn!("{}", Error::from_problem(problem)),
            Joined(_) => {}
        }
    }

    fn add(&mut self, granted: consume_response::Lease) {
        let lease = Lease {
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
        };
        self.finished.insert(lease.partition.clone(), granted.offset);
        self.call.leases.insert(granted.id, lease);
    }

    /// Changes a lease. Unless its partition is busy, it then ends finished deliveries, and answers a revocation.
    fn update(&mut self, id: u64, change: impl FnOnce(&mut Lease)) {
        let Call { leases, ready, requests, .. } = &mut self.call;
        let Some(lease) = leases.get_mut(&id) else { return };
        change(lease);
        if self.running_since.contains_key(&lease.partition) {
            return;
        }
        while let Some(delivery) = lease.deliveries.front().filter(|delivery| lease.index == delivery.records.len()) {
            (lease.next_offset, lease.index, lease.max_records) = (delivery.next_offset, 0, usize::MAX);
            lease.deliveries.pop_front();
            self.finished.insert(lease.partition.clone(), lease.next_offset);
            send(requests, lease.ack(id));
        }
        if lease.revoked {
            send(requests, Kind::Release(Release { lease: id, next_offset: lease.next_offset }));
            self.finished.remove(&lease.partition);
            leases.remove(&id);
            ready.remove(&id);
        } else if !lease.deliveries.is_empty() {
            ready.insert(id);
        }
    }

    /// Serves the leases in turn, so that a busy partition can't starve the others.
    pub fn next_job(&mut self) -> Option<Job> {
        if self.stopping {
            return None;
        }
        let Call { number, leases, ready, last_served, .. } = &mut self.call;
        let mut in_turn = ready.range((Excluded(*last_served), Unbounded)).chain(ready.iter()).copied();
        let lease = in_turn.find(|id| !self.running_since.contains_key(&leases[id].partition))?;
        ready.remove(&lease);
        *last_served = lease;
        let partition = leases[&lease].partition.clone();
        self.running_since.insert(partition.clone(), Instant::now());
        Some(Job { member_id: self.id.clone(), call: *number, lease, partition })
    }

    fn lease_of(&self, job: &Job) -> Option<&Lease> {
        self.call.leases.get(&job.lease).filter(|_| job.call == self.call.number)
    }

    /// Returns the job's record at `index` and the offset after it, if that record may start.
    pub fn record(&self, job: &Job, index: usize) -> Option<(Received, i64)> {
        let lease = self.lease_of(job).filter(|lease| !lease.revoked && !self.stopping && index < lease.max_records)?;
        let delivery = lease.deliveries.front()?;
        let (record, rest) = delivery.records.get(lease.index + index..)?.split_first()?;
        let attempt = if record.offset == lease.first_offset { lease.first_attempt } else { 1 };
        let next_offset = if rest.is_empty() { delivery.next_offset } else { record.offset + 1 };
        let received = Received::from_proto(&lease.topic, lease.partition.index, record.clone());
        Some((Received { attempt, ..received }, next_offset))
    }

    /// The receiver fails if the job's call ends before the answer.
    pub fn enlist(&mut self, job: &Job, producer: String, next_offset: i64) -> oneshot::Receiver<Option<Problem>> {
        let (sender, receiver) = oneshot::channel();
        if self.lease_of(job).is_some() {
            self.call.enlisting = Some(sender);
            send(&self.call.requests, Kind::Enlist(Enlist { producer, lease: job.lease, next_offset }));
        }
        receiver
    }

    pub fn finish(&mut self, job: &Job, outcome: Outcome) {
        self.running_since.remove(&job.partition);
        if let Outcome::Handled { next_offset } | Outcome::Committed { next_offset, .. } = outcome
            && job.member_id == self.id
            && let Some(finished) = self.finished.get_mut(&job.partition)
        {
            *finished = next_offset.max(*finished);
        }
        if self.lease_of(job).is_some() {
            self.apply(job.lease, outcome);
        }
        if self.lease_of(job).is_none() {
            // A newer lease of the partition may have been waiting for this job.
            let waiting = self.call.leases.iter().filter(|(_, lease)| lease.partition == job.partition);
            for id in waiting.map(|(&id, _)| id).collect::<Vec<_>>() {
                self.update(id, |_| {});
            }
        }
    }

    fn apply(&mut self, id: u64, outcome: Outcome) {
        match outcome {
            Outcome::Handled { next_offset } => self.advance(id, 1, next_offset, ACK_INTERVAL),
            Outcome::Committed { count, next_offset } => self.advance(id, count, next_offset, Duration::ZERO),
            Outcome::Aborted { count } => self.update(id, |lease| lease.max_records = count / 2),
            Outcome::Failed(error) if !self.stopping => self.nack(id, &error),
            Outcome::Failed(_) | Outcome::Postponed => self.update(id, |_| {}),
        }
    }

    fn advance(&mut self, id: u64, count: usize, next_offset: i64, ack_interval: Duration) {
        self.update(id, |lease| (lease.index, lease.next_offset) = (lease.index + count, next_offset));
        if let Some(lease) = self.call.leases.get_mut(&id)
            && lease.next_offset > lease.acked_offset
            && lease.acked_at.elapsed() >= ack_interval
        {
            send(&self.call.requests, lease.ack(id));
        }
    }

    fn nack(&mut self, id: u64, error: &HandlerError) {
        let Some(lease) = self.call.leases.remove(&id) else { return };
        let offset = lease.deliveries[0].records[lease.index].offset;
        let reason: String = error.to_string().chars().take(MAX_REASON_CHARS).collect();
        tracing::warn!(topic = &*lease.topic, partition = lease.partition.index, offset, "a record failed: {reason}");
        send(&self.call.requests, Kind::Nack(Nack { lease: id, offset, reason, permanent: error.is_permanent() }));
    }
}

#[cfg(test)]
mod tests;
