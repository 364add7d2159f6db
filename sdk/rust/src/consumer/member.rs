//! The leases of a group's member: which record is next, and what to acknowledge. It never waits.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Unbounded};
use std::sync::Arc;
use std::time::{Duration, Instant};

use prost::Message;
use tokio::sync::oneshot;

use super::lease::Lease;
use super::rebalance::{PartitionId, Rebalance, Rebalances};
use crate::call::Requests;
use crate::proto::consume_request::{Enlist, Finished, Heartbeat, Join, Kind, Nack, Release};
use crate::proto::{ConsumeRequest, Problem, consume_response};
use crate::{Error, HandlerError, Received};

const ACK_INTERVAL: Duration = Duration::from_millis(100);

/// A partition has one task at a time.
pub enum Task {
    Job(Job),
    Hook(PartitionId, Rebalance),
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
    /// A transaction or batch of several records has failed.
    Aborted {
        count: usize,
    },
    /// Nothing has changed.
    Postponed,
    /// The job has already been finished with another outcome.
    Reported,
}

impl Outcome {
    /// Only a record that fails alone has used up an attempt.
    pub fn failed(count: usize, error: HandlerError) -> Self {
        if count == 1 {
            return Self::Failed(error);
        }
        tracing::warn!("{count} records failed together, and are tried again in smaller parts: {error}");
        Self::Aborted { count }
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
    /// `None` if the program has no hook.
    rebalances: Option<Rebalances>,
    stopping: bool,
}

impl Member {
    pub fn with_hooks() -> Self {
        Self { rebalances: Some(Rebalances::default()), ..Self::default() }
    }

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
            self.lose_all();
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
        if let Some(rebalances) = &mut self.rebalances {
            rebalances.revoke_all();
        }
    }

    pub fn is_stopping(&self) -> bool {
        self.stopping
    }

    pub fn lose_all(&mut self) {
        if let Some(rebalances) = &mut self.rebalances {
            rebalances.lose_all_but(&BTreeSet::new());
        }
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
            Delivery(delivery) => self.update(delivery.lease, |lease| lease.receive(delivery)),
            Revoke(revoke) => self.revoke(revoke),
            Assignment(assignment) => self.keep_only(assignment),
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
        // Older brokers don't set `ends_at_once`, even for the nameless lease of a deleted topic.
        let brings_records = !granted.ends_at_once && !granted.topic.is_empty();
        let (id, lease) = (granted.id, Lease::new(granted));
        if let Some(rebalances) = self.rebalances.as_mut().filter(|_| brings_records && !self.stopping) {
            rebalances.assign(&lease.partition, &lease.topic);
        }
        self.finished.insert(lease.partition.clone(), lease.next_offset);
        self.call.leases.insert(id, lease);
    }

    fn revoke(&mut self, revoke: consume_response::Revoke) {
        if let (Some(rebalances), Some(lease)) = (&mut self.rebalances, self.call.leases.get(&revoke.lease))
            && !revoke.keeps_partition
        {
            rebalances.revoke(&lease.partition);
        }
        self.update(revoke.lease, |lease| lease.revoked = true);
    }

    fn keep_only(&mut self, assignment: consume_response::Assignment) {
        let kept = assignment.partitions.into_iter();
        let kept = kept.map(|one| PartitionId { index: one.partition, topic_id: one.topic_id.into() }).collect();
        if let Some(rebalances) = &mut self.rebalances {
            rebalances.lose_all_but(&kept);
        }
        for id in self.leases_of(|partition| !kept.contains(partition)) {
            self.update(id, |lease| lease.revoked = true);
        }
    }

    fn leases_of(&self, matches: impl Fn(&PartitionId) -> bool) -> Vec<u64> {
        self.call.leases.iter().filter(|(_, lease)| matches(&lease.partition)).map(|(&id, _)| id).collect()
    }

    /// Changes a lease. Unless its partition is busy, it then ends finished deliveries, and answers a revocation.
    fn update(&mut self, id: u64, change: impl FnOnce(&mut Lease)) {
        let Call { leases, ready, requests, .. } = &mut self.call;
        let Some(lease) = leases.get_mut(&id) else { return };
        change(lease);
        let hook_is_due = self.rebalances.as_ref().is_some_and(|rebalances| rebalances.is_due(&lease.partition));
        if self.running_since.contains_key(&lease.partition) {
            return;
        }
        while let Some(delivery) = lease.deliveries.front().filter(|delivery| lease.index == delivery.records.len()) {
            (lease.next_offset, lease.index, lease.max_records) = (delivery.next_offset, 0, usize::MAX);
            lease.deliveries.pop_front();
            self.finished.insert(lease.partition.clone(), lease.next_offset);
            send(requests, lease.ack(id));
        }
        if lease.revoked && hook_is_due {
            ready.remove(&id);
        } else if lease.revoked {
            send(requests, Kind::Release(Release { lease: id, next_offset: lease.next_offset }));
            self.finished.remove(&lease.partition);
            leases.remove(&id);
            ready.remove(&id);
        } else if !lease.deliveries.is_empty() {
            ready.insert(id);
        }
    }

    /// Hooks come first, so that no record of a partition starts while its hook is due.
    pub fn next_task(&mut self) -> Option<Task> {
        let is_idle = |partition: &PartitionId| !self.running_since.contains_key(partition);
        let Some((partition, rebalance)) = self.rebalances.as_mut().and_then(|all| all.take(is_idle)) else {
            return self.next_job().map(Task::Job);
        };
        self.running_since.insert(partition.clone(), Instant::now());
        Some(Task::Hook(partition, rebalance))
    }

    /// Serves the leases in turn, so that a busy partition can't starve the others.
    fn next_job(&mut self) -> Option<Job> {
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
        self.lease_of(job).filter(|_| !self.stopping)?.record(index)
    }

    /// Returns up to `max_records` of the job's records, and the offset after them.
    pub fn batch(&mut self, job: &Job, max_records: usize) -> Option<(Vec<Received>, i64)> {
        self.lease_of(job)?;
        self.call.leases.get_mut(&job.lease)?.gather(max_records);
        let (batch, offsets): (_, Vec<_>) = (0..max_records).map_while(|index| self.record(job, index)).unzip();
        Some((batch, *offsets.last()?))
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
        if matches!(outcome, Outcome::Reported) {
            return;
        }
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
            self.resume(&job.partition);
        }
    }

    pub fn finish_hook(&mut self, partition: &PartitionId) {
        self.running_since.remove(partition);
        self.resume(partition);
    }

    fn resume(&mut self, partition: &PartitionId) {
        for id in self.leases_of(|other| other == partition) {
            self.update(id, |_| {});
        }
    }

    fn apply(&mut self, id: u64, outcome: Outcome) {
        match outcome {
            Outcome::Handled { next_offset } => self.advance(id, 1, next_offset, ACK_INTERVAL),
            Outcome::Committed { count, next_offset } => self.advance(id, count, next_offset, Duration::ZERO),
            Outcome::Aborted { count } => self.update(id, |lease| lease.max_records = count / 2),
            Outcome::Failed(error) if !self.stopping => self.nack(id, &error),
            Outcome::Failed(_) | Outcome::Postponed | Outcome::Reported => self.update(id, |_| {}),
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
        let reason = error.reason();
        tracing::warn!(topic = &*lease.topic, partition = lease.partition.index, offset, "a record failed: {reason}");
        send(&self.call.requests, Kind::Nack(Nack { lease: id, offset, reason, permanent: error.is_permanent() }));
    }
}

#[cfg(test)]
mod tests;
