//! The task that sends the records of one topic, once and in order, over one `Produce` call at a time.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, sleep_until, timeout, timeout_at};

use super::queue::{Append, Limits, Pending, Queue};
use super::{Report, Shared};
use crate::call::{Body, Requests, Responses};
use crate::connection::{CONNECT_TIMEOUT, Retry, WRITE_TIMEOUT};
use crate::proto::produce_request::{self, Open};
use crate::proto::produce_response::{Appended, Kind};
use crate::proto::{ProduceRequest, ProduceResponse};
use crate::{Error, Place, Result, lock};

const IDLE_TIMEOUT: Duration = Duration::from_secs(30);

type Call = (Requests, Responses<ProduceRequest>);

struct Sender {
    shared: Arc<Shared>,
    retry: Retry,
    /// The topic, producer and marks.
    identity: Open,
    limits: Limits,
    open: VecDeque<Append>,
    answered: watch::Sender<u64>,
    wake: Arc<Notify>,
}

/// The caller must hold the state's lock until it has inserted the queue.
pub fn spawn(shared: Arc<Shared>, topic: String) -> Queue {
    let sender = Sender {
        retry: shared.connection.retry(),
        identity: Open {
            topic,
            producer: shared.transaction.clone().unwrap_or_default(),
            can_resend: true,
            ..Open::default()
        },
        limits: Limits::default(),
        open: VecDeque::new(),
        answered: watch::Sender::new(0),
        wake: Arc::default(),
        shared: shared.clone(),
    };
    let queue = Queue::new(sender.answered.subscribe(), sender.wake.clone());
    shared.runtime.spawn(sender.run());
    queue
}

impl Sender {
    async fn run(mut self) {
        while self.wait_for_records().await {
            let deadline = self.deadline();
            let call = timeout_at(deadline, self.connect()).await;
            match call.unwrap_or_else(|_| Err(self.retry.timed_out(WRITE_TIMEOUT))) {
                Ok(call) => {
                    if let Err(error) = self.serve(call).await {
                        self.recover(error).await;
                    }
                }
                Err(error) => {
                    let waiting = self.with_queue(Queue::take_all);
                    self.give_up(&error, waiting);
                }
            }
        }
    }

    /// Returns false when the task can end.
    async fn wait_for_records(&self) -> bool {
        let mut expired = false;
        loop {
            let closed = self.shared.closed.is_cancelled();
            {
                let queues = &mut lock(&self.shared.state).queues;
                if !self.open.is_empty() || !queues[&self.identity.topic].is_empty() {
                    return true;
                }
                if closed {
                    return false;
                }
                // A transaction needs its marks until it ends.
                if expired && self.shared.transaction.is_none() {
                    queues.remove(&self.identity.topic);
                    return false;
                }
            }
            tokio::select! {
                () = self.wake.notified() => {}
                () = self.shared.closed.cancelled() => {}
                () = sleep(IDLE_TIMEOUT) => expired = true,
            }
        }
    }

    async fn connect(&mut self) -> Result<Call> {
        // A failed transaction must not go on with a new producer, which would write outside it.
        if let (Some(_), Some(failure)) = (&self.shared.transaction, &lock(&self.shared.state).failure) {
            return Err(failure.clone());
        }
        loop {
            match self.open_call().await {
                Ok(call) => return Ok(call),
                Err(error) => self.retry.recover(error).await?,
            }
        }
    }

    async fn open_call(&mut self) -> Result<Call> {
        let open = self.identity.clone();
        let (requests, body) = Body::streaming(&ProduceRequest { kind: Some(produce_request::Kind::Open(open)) });
        let mut responses = self.retry.start(body).await?;
        loop {
            if let Some(Kind::Opened(opened)) = self.merge(responses.require().await?) {
                self.identity.producer = opened.producer;
                return Ok((requests, responses));
            }
        }
    }

    /// Sends appends until the call fails or is no longer needed.
    async fn serve(&mut self, (requests, mut responses): Call) -> Result<()> {
        for append in &self.open {
            requests.send(append.request.clone());
        }
        let mut idle_at = Instant::now() + IDLE_TIMEOUT;
        let mut after_answer = false;
        loop {
            while let Some(append) = self.next_append(std::mem::take(&mut after_answer)) {
                requests.send(append.request.clone());
                self.open.push_back(append);
            }
            let idle = self.open.is_empty();
            tokio::select! {
                biased;
                response = responses.require() => match self.merge(response?) {
                    Some(Kind::Appended(appended)) => {
                        self.complete(appended)?;
                        (idle_at, after_answer) = (Instant::now() + IDLE_TIMEOUT, true);
                    }
                    Some(Kind::Resend(resend)) => {
                        let oldest = self.open.front_mut().filter(|append| append.number == resend.number);
                        oldest.ok_or_else(|| mismatch(resend.number))?.skip(resend);
                        for append in &self.open {
                            requests.send(append.request.clone());
                        }
                    }
                    _ => {}
                },
                () = self.wake.notified() => {}
                () = sleep_until(self.deadline()), if !idle => return Err(self.retry.timed_out(WRITE_TIMEOUT)),
                () = sleep_until(idle_at), if idle => break,
                () = self.shared.closed.cancelled(), if idle => break,
            }
        }
        tokio::spawn(async move { timeout(CONNECT_TIMEOUT, responses.finish()).await });
        Ok(())
    }

    fn next_append(&self, after_answer: bool) -> Option<Append> {
        if self.open.front().is_some_and(|append| append.doubtful) {
            return None;
        }
        self.with_queue(|queue| queue.take_due(self.limits, self.open.len(), after_answer))
    }

    fn merge(&mut self, response: ProduceResponse) -> Option<Kind> {
        self.identity.marks.extend(response.marks);
        if response.partition_count > 0 {
            self.limits.partition_count = response.partition_count;
        }
        if response.max_append_bytes > 0 {
            self.limits.max_append_bytes = response.max_append_bytes;
        }
        response.kind
    }

    fn complete(&mut self, Appended { number, places }: Appended) -> Result<()> {
        let places = places.unwrap_or_default();
        let places = places.partitions.into_iter().zip(places.offsets);
        if !self.open.front().is_some_and(|append| append.number == number && append.records.len() == places.len()) {
            return Err(mismatch(number));
        }
        let Append { records, refused, .. } = self.open.pop_front().expect("checked above");
        let (count, size_bytes) = totals(&records);
        for (index, (record, (partition, offset))) in records.into_iter().zip(places).enumerate() {
            if let Some(error) = refused.get(&index) {
                self.fail([record], error);
                continue;
            }
            record.span.stored(Place { partition, offset });
            let _ = record.answer.send(Ok(Place { partition, offset }));
        }
        self.release(count, size_bytes);
        self.retry.reset();
        Ok(())
    }

    async fn recover(&mut self, error: Error) {
        // Closing the client breaks a call that has nothing left to do.
        if self.shared.closed.is_cancelled() && self.open.is_empty() && self.with_queue(|queue| queue.is_empty()) {
            return;
        }
        let recovered = timeout_at(self.deadline(), self.retry.recover(error)).await;
        if let Err(error) = recovered.unwrap_or_else(|_| Err(self.retry.timed_out(WRITE_TIMEOUT))) {
            self.give_up(&error, Vec::new());
        }
    }

    /// Fails the open appends and `waiting`, and forgets the producer.
    fn give_up(&mut self, error: &Error, waiting: Vec<Pending>) {
        self.shared.fail_transaction(error);
        let records: Vec<_> = self.open.drain(..).flat_map(|append| append.records).chain(waiting).collect();
        let (count, size_bytes) = totals(&records);
        self.fail(records, error);
        self.release(count, size_bytes);
        self.identity.producer.clear();
        self.identity.marks.clear();
        self.retry.reset();
    }

    fn fail(&self, records: impl IntoIterator<Item = Pending>, error: &Error) {
        let (mut count, mut unattended) = (0_u64, false);
        for Pending { answer, report, span, .. } in records {
            count += 1;
            span.fail(error.name());
            unattended |= answer.send(Err(error.clone())).is_err() || report == Report::CallerAndFlush;
        }
        if unattended {
            tracing::warn!(topic = self.identity.topic, count, "records have failed: {error}");
            self.shared.fail_flush(error);
        }
    }

    fn release(&self, count: u64, size_bytes: usize) {
        self.shared.budget.add_permits(size_bytes);
        self.answered.send_modify(|answered| *answered += count);
    }

    fn deadline(&self) -> Instant {
        self.open.front().map_or_else(|| Instant::now() + WRITE_TIMEOUT, |append| append.deadline)
    }

    fn with_queue<T>(&self, action: impl FnOnce(&mut Queue) -> T) -> T {
        action(lock(&self.shared.state).queues.get_mut(&self.identity.topic).expect("only this task removes its queue"))
    }
}

fn mismatch(number: u64) -> Error {
    Error::unexpected(format!("the answer to append {number} doesn't match the request"))
}

fn totals(records: &[Pending]) -> (u64, usize) {
    (records.len() as u64, records.iter().map(|record| record.size_bytes as usize).sum())
}
