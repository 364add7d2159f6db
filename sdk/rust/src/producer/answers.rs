//! The open appends of one topic, and the one answer that each record gets: its place, a failure, or a timeout.
//!
//! A timeout answers only the program. The append stays open, so that no later record can overtake it.

use std::collections::VecDeque;
use std::pin::pin;
use std::sync::Arc;

use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep_until};

use super::queue::{Append, Pending, Queue};
use super::{Report, Shared};
use crate::proto::produce_response::Appended;
use crate::{Error, Place, Result, lock};

pub struct Answers {
    pub shared: Arc<Shared>,
    pub topic: String,
    pub open: VecDeque<Append>,
    /// Records are answered in order, so a flush can wait for a count.
    pub count: watch::Sender<u64>,
    pub wake: Arc<Notify>,
}

impl Answers {
    pub fn complete(&mut self, Appended { number, places }: Appended) -> Result<()> {
        let places = places.unwrap_or_default();
        let places = places.partitions.into_iter().zip(places.offsets);
        if !self.open.front().is_some_and(|append| append.number == number && append.count == places.len()) {
            return Err(mismatch(number));
        }
        let Append { records, refused, count, size_bytes, .. } = self.open.pop_front().expect("checked above");
        let unanswered = records.len();
        for (record, (index, (partition, offset))) in
            records.into_iter().zip(places.enumerate().skip(count - unanswered))
        {
            if let Some(error) = refused.get(&index) {
                self.fail([record], error);
                continue;
            }
            record.span.stored(Place { partition, offset });
            let _ = record.answer.send(Ok(Place { partition, offset }));
        }
        self.release(unanswered, size_bytes);
        Ok(())
    }

    pub fn fail_open(&mut self, error: &Error) {
        let size_bytes = self.open.iter().map(|append| append.size_bytes).sum();
        let records: Vec<_> = self.open.drain(..).flat_map(|append| append.records).collect();
        self.fail_and_release(records, size_bytes, error);
    }

    pub fn fail_unsent(&self, records: Vec<Pending>, error: &Error) {
        let size_bytes = records.iter().map(|record| record.size_bytes as usize).sum();
        self.fail_and_release(records, size_bytes, error);
    }

    /// Runs `work`, and meanwhile fails the records whose time is up.
    pub async fn expire_during<F: Future>(&mut self, work: F) -> F::Output {
        let mut work = pin!(work);
        loop {
            tokio::select! {
                biased;
                () = self.next_deadline() => self.expire(),
                output = &mut work => return output,
                () = self.wake.notified() => {}
            }
        }
    }

    /// Completes when the time of the oldest record is up.
    pub async fn next_deadline(&self) {
        let sent = self.open.iter().find_map(|append| append.records.front()).map(|record| record.deadline);
        match sent.or_else(|| self.with_queue(|queue| queue.deadline())) {
            Some(deadline) => sleep_until(deadline).await,
            None => std::future::pending().await,
        }
    }

    pub fn expire(&mut self) {
        let now = Instant::now();
        let mut sent = Vec::new();
        let mut records = self.open.iter_mut().map(|append| &mut append.records);
        let all_expired = records.all(|records| {
            let count = records.iter().take_while(|record| record.deadline <= now).count();
            sent.extend(records.drain(..count));
            records.is_empty()
        });
        // Their append is still in memory, so their bytes stay counted.
        self.fail_and_release(sent, 0, &self.shared.timed_out(Error::unanswered));
        if all_expired {
            self.fail_unsent(self.with_queue(|queue| queue.take_expired(now)), &self.shared.timed_out(Error::unsent));
        }
    }

    fn fail_and_release(&self, records: Vec<Pending>, size_bytes: usize, error: &Error) {
        let count = records.len();
        if count > 0 {
            self.shared.fail_transaction(error);
        }
        self.fail(records, error);
        self.release(count, size_bytes);
    }

    fn fail(&self, records: impl IntoIterator<Item = Pending>, error: &Error) {
        let (mut count, mut unattended) = (0_u64, false);
        for Pending { answer, report, span, .. } in records {
            count += 1;
            span.fail(error.name());
            unattended |= answer.send(Err(error.clone())).is_err() || report == Report::CallerAndFlush;
        }
        if unattended {
            tracing::warn!(topic = self.topic, count, "records have failed: {error}");
            self.shared.fail_flush(error);
        }
    }

    fn release(&self, count: usize, size_bytes: usize) {
        self.shared.budget.add_permits(size_bytes);
        self.count.send_modify(|answered| *answered += count as u64);
    }

    pub fn with_queue<T>(&self, action: impl FnOnce(&mut Queue) -> T) -> T {
        action(lock(&self.shared.state).queues.get_mut(&self.topic).expect("only this task removes its queue"))
    }
}

pub fn mismatch(number: u64) -> Error {
    Error::unexpected(format!("the answer to append {number} doesn't match the request"))
}
