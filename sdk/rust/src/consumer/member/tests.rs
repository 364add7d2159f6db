//! Orders of events that a test with a broker can't force.

use super::*;
use crate::call::Body;
use crate::proto::consume_response::{self as response, Kind as Response};
use crate::proto::{Delivery, Record};

fn rejoin(member: &mut Member, id: &str) {
    member.end_call();
    member.joined(id, Body::streaming(&ConsumeRequest::default()).0);
}

/// Grants a lease, and delivers its offsets 0 to 2.
fn grant(member: &mut Member, lease: u64, partition: u32) {
    member.receive(Response::Lease(response::Lease { id: lease, topic: "t".into(), partition, ..Default::default() }));
    let records = (0..3).map(|offset| Record { offset, ..Record::default() }).collect();
    member.receive(Response::Delivery(Delivery { lease, partition, records, next_offset: 3, end_offset: 3 }));
}

fn handle_next(member: &mut Member) -> Option<(u32, i64)> {
    let job = member.next_job()?;
    let (record, next_offset) = member.record(&job, 0).unwrap();
    member.finish(&job, Outcome::Handled { next_offset });
    Some((record.partition, record.offset))
}

#[test]
fn partitions_take_turns() {
    let mut member = Member::default();
    grant(&mut member, 1, 0);
    grant(&mut member, 2, 1);
    let order: Vec<_> = std::iter::from_fn(|| handle_next(&mut member)).collect();
    assert_eq!(order, [(0, 0), (1, 0), (0, 1), (1, 1), (0, 2), (1, 2)]);
}

#[test]
fn a_handler_of_an_earlier_call_delays_the_new_lease_and_counts_only_for_its_member() {
    for (id, finished) in [("same", 1), ("other", 0)] {
        let mut member = Member::default();
        rejoin(&mut member, "same");
        grant(&mut member, 1, 0);
        let job = member.next_job().unwrap();
        rejoin(&mut member, id);
        grant(&mut member, 1, 0);
        assert_eq!(handle_next(&mut member), None);
        member.finish(&job, Outcome::Handled { next_offset: 1 });
        assert_eq!(member.finished[&job.partition], finished);
        assert_eq!(handle_next(&mut member), Some((0, 0)));
    }
}

#[test]
fn a_revoked_lease_is_released_when_its_handler_returns() {
    let mut member = Member::default();
    grant(&mut member, 1, 0);
    let job = member.next_job().unwrap();
    member.receive(Response::Revoke(response::Revoke { lease: 1, keeps_partition: false }));
    assert_eq!((member.call.leases.len(), member.record(&job, 1)), (1, None));
    member.finish(&job, Outcome::Handled { next_offset: 1 });
    assert_eq!((member.call.leases.len(), member.finished.len(), handle_next(&mut member)), (0, 0, None));
}

/// Runs the due hooks, and returns their names.
fn hooks(member: &mut Member) -> Vec<&'static str> {
    let mut names = Vec::new();
    while let Some(task) = member.next_task() {
        let (partition, rebalance) = match task {
            Task::Hook(partition, rebalance) => (partition, rebalance),
            Task::Job(job) => {
                member.finish(&job, Outcome::Postponed);
                break;
            }
        };
        member.finish_hook(&partition);
        names.push(match rebalance {
            Rebalance::Assigned(_) => "assigned",
            Rebalance::Revoked(_) => "revoked",
            Rebalance::Lost(_) => "lost",
        });
    }
    names
}

fn member_with_partition() -> Member {
    let mut member = Member::with_hooks();
    rejoin(&mut member, "same");
    grant(&mut member, 1, 0);
    assert_eq!(hooks(&mut member), ["assigned"]);
    member
}

#[test]
fn a_partition_is_released_after_its_handler_and_then_its_hook() {
    let mut member = member_with_partition();
    let job = member.next_job().unwrap();
    member.receive(Response::Revoke(response::Revoke { lease: 1, keeps_partition: false }));
    assert!(member.next_task().is_none());
    member.finish(&job, Outcome::Handled { next_offset: 1 });
    let Some(Task::Hook(partition, Rebalance::Revoked(_))) = member.next_task() else { panic!("no hook") };
    assert_eq!(member.call.leases.len(), 1);
    member.finish_hook(&partition);
    assert_eq!(member.call.leases.len(), 0);
}

#[test]
fn a_lease_that_ends_at_once_calls_no_hook() {
    let mut member = member_with_partition();
    let lease = response::Lease { id: 2, topic: "t".into(), partition: 1, ends_at_once: true, ..Default::default() };
    member.receive(Response::Lease(lease));
    assert_eq!(hooks(&mut member), [""; 0]);
}

#[test]
fn a_new_lease_of_a_kept_partition_calls_no_hook() {
    let mut member = member_with_partition();
    let job = member.next_job().unwrap();
    member.finish(&job, Outcome::Failed("poison".into()));
    grant(&mut member, 2, 0);
    member.receive(Response::Revoke(response::Revoke { lease: 2, keeps_partition: true }));
    assert_eq!(hooks(&mut member), [""; 0]);
    rejoin(&mut member, "same");
    grant(&mut member, 1, 0);
    assert_eq!(hooks(&mut member), [""; 0]);
    member.stop();
    grant(&mut member, 2, 1);
    assert_eq!(hooks(&mut member), ["revoked"]);
}

#[test]
fn a_partition_that_is_taken_during_its_revocation_is_lost() {
    let mut member = member_with_partition();
    let job = member.next_job().unwrap();
    member.receive(Response::Revoke(response::Revoke { lease: 1, keeps_partition: false }));
    member.receive(Response::Assignment(response::Assignment::default()));
    member.finish(&job, Outcome::Handled { next_offset: 1 });
    assert_eq!(hooks(&mut member), ["lost"]);
}

#[test]
fn a_new_member_loses_a_partition_even_if_it_receives_it_again() {
    let mut member = member_with_partition();
    rejoin(&mut member, "other");
    grant(&mut member, 1, 0);
    assert_eq!(hooks(&mut member), ["lost", "assigned"]);
}

#[test]
fn a_batch_spans_deliveries_and_halves_after_a_failure() {
    let mut member = Member::default();
    grant(&mut member, 1, 0);
    let records = (3..8).map(|offset| Record { offset, ..Record::default() }).collect();
    member.receive(Response::Delivery(Delivery { lease: 1, records, next_offset: 9, ..Default::default() }));
    let mut batches = Vec::new();
    for (max_records, fails) in [(2, false), (5, true), (5, false), (5, false), (5, false)] {
        let job = member.next_job().unwrap();
        let (batch, next_offset) = member.batch(&job, max_records).unwrap();
        let count = batch.len();
        batches.push((batch[0].offset, count, next_offset));
        let success = Outcome::Committed { count, next_offset };
        member.finish(&job, if fails { Outcome::failed(count, "poison".into()) } else { success });
    }
    assert_eq!(batches, [(0, 2, 2), (2, 5, 7), (2, 2, 4), (4, 2, 6), (6, 2, 9)]);
}
