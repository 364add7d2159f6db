//! Orders of events that a test with a broker can't force.

use super::*;
use crate::call::Body;
use crate::proto::Record;
use crate::proto::consume_response::{self as response, Kind as Response};

fn rejoin(member: &mut Member, id: &str) {
    member.end_call();
    member.joined(id, Body::streaming(&ConsumeRequest::default()).0);
}

/// Grants a lease, and delivers its offsets 0 to 2.
fn grant(member: &mut Member, lease: u64, partition: u32) {
    member.receive(Response::Lease(response::Lease { id: lease, partition, ..Default::default() }));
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
    member.receive(Response::Revoke(response::Revoke { lease: 1 }));
    assert_eq!((member.call.leases.len(), member.record(&job, 1)), (1, None));
    member.finish(&job, Outcome::Handled { next_offset: 1 });
    assert_eq!((member.call.leases.len(), member.finished.len(), handle_next(&mut member)), (0, 0, None));
}
