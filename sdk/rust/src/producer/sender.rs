//! The task that sends the records of one topic, once and in order, over one `Produce` call at a time.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until, timeout, timeout_at};

use super::Shared;
use super::answers::{Answers, mismatch};
use super::queue::{Append, Limits, Queue};
use crate::call::{Body, Requests, Responses};
use crate::connection::{CONNECT_TIMEOUT, WRITE_TIMEOUT};
use crate::proto::produce_request::{self, Open};
use crate::proto::produce_response::Kind;
use crate::proto::{ProduceRequest, ProduceResponse};
use crate::retry::Retry;
use crate::{Error, Result, lock};

const IDLE_TIMEOUT: Duration = Duration::from_secs(30);

type Call = (Requests, Responses<ProduceRequest>);

struct Sender {
    shared: Arc<Shared>,
    link: Link,
    answers: Answers,
}

/// What outlives a call.
struct Link {
    retry: Retry,
    /// The topic, producer and marks.
    identity: Open,
    limits: Limits,
}

/// The caller must hold the state's lock until it has inserted the queue.
pub fn spawn(shared: Arc<Shared>, topic: String) -> Queue {
    let producer = shared.transaction.clone().unwrap_or_default();
    let identity = Open { topic: topic.clone(), producer, can_resend: true, ..Open::default() };
    let link = Link { retry: shared.connection.retry(), identity, limits: Limits::default() };
    let (open, count) = (VecDeque::new(), watch::Sender::new(0));
    let answers = Answers { shared: shared.clone(), topic, open, count, wake: Arc::default() };
    let queue = Queue::new(answers.count.subscribe(), answers.wake.clone());
    shared.runtime.spawn(Sender { shared: shared.clone(), link, answers }.run());
    queue
}

impl Sender {
    async fn run(mut self) {
        while self.wait_for_records().await {
            let connect = timeout_at(self.deadline(), self.link.connect(&self.shared));
            match self.answers.expire_during(connect).await {
                Ok(Ok(call)) => {
                    if let Err(error) = self.serve(call).await {
                        self.recover(error).await;
                    }
                }
                Ok(Err(error)) => {
                    self.give_up(&error);
                    self.answers.fail_unsent(self.answers.with_queue(Queue::take_all), &error);
                }
                Err(_) => self.give_up(&self.timed_out()),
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
                if !self.answers.open.is_empty() || !queues[&self.answers.topic].is_empty() {
                    return true;
                }
                if closed {
                    return false;
                }
                // A transaction needs its marks until it ends.
                if expired && self.shared.transaction.is_none() {
                    queues.remove(&self.answers.topic);
                    return false;
                }
            }
            tokio::select! {
                () = self.answers.wake.notified() => {}
                () = self.shared.closed.cancelled() => {}
                () = sleep(IDLE_TIMEOUT) => expired = true,
            }
        }
    }

    /// Sends appends until the call fails or is no longer needed.
    async fn serve(&mut self, (requests, mut responses): Call) -> Result<()> {
        self.send_open(&requests);
        let mut idle_at = Instant::now() + IDLE_TIMEOUT;
        let mut after_answer = false;
        loop {
            while let Some(append) = self.next_append(std::mem::take(&mut after_answer)) {
                requests.send(append.request.clone());
                self.answers.open.push_back(append);
            }
            let idle = self.answers.open.is_empty();
            tokio::select! {
                biased;
                response = responses.require() => match self.link.merge(response?) {
                    Some(Kind::Appended(appended)) => {
                        self.answers.complete(appended)?;
                        self.link.retry.succeeded();
                        (idle_at, after_answer) = (Instant::now() + IDLE_TIMEOUT, true);
                    }
                    Some(Kind::Resend(resend)) => {
                        let oldest = self.answers.open.front_mut().filter(|append| append.number == resend.number);
                        oldest.ok_or_else(|| mismatch(resend.number))?.skip(resend);
                        self.send_open(&requests);
                    }
                    _ => {}
                },
                () = self.answers.next_deadline(), if !idle => self.answers.expire(),
                () = self.answers.wake.notified() => {}
                () = sleep_until(self.deadline()), if !idle => return Err(self.timed_out()),
                () = sleep_until(idle_at), if idle => break,
                () = self.shared.closed.cancelled(), if idle => break,
            }
        }
        tokio::spawn(async move { timeout(CONNECT_TIMEOUT, responses.finish()).await });
        Ok(())
    }

    fn send_open(&self, requests: &Requests) {
        for append in &self.answers.open {
            requests.send(append.request.clone());
        }
    }

    fn next_append(&self, after_answer: bool) -> Option<Append> {
        let open = &self.answers.open;
        if open.front().is_some_and(|append| append.doubtful) {
            return None;
        }
        self.answers.with_queue(|queue| queue.take_due(self.link.limits, open.len(), after_answer))
    }

    async fn recover(&mut self, error: Error) {
        // Closing the client breaks a call that has nothing left to do.
        let idle = self.answers.open.is_empty() && self.answers.with_queue(|queue| queue.is_empty());
        if idle && self.shared.closed.is_cancelled() {
            return;
        }
        let recovery = timeout_at(self.deadline(), self.link.retry.recover(error));
        if let Err(error) = self.answers.expire_during(recovery).await.unwrap_or_else(|_| Err(self.timed_out())) {
            self.give_up(&error);
        } else if idle {
            // The next record may meet another outage.
            self.link.retry.reset();
        }
    }

    /// Fails the open appends, and forgets the producer.
    fn give_up(&mut self, error: &Error) {
        self.shared.fail_transaction(error);
        self.answers.fail_open(error);
        self.link.identity.producer.clear();
        self.link.identity.marks.clear();
        self.link.retry.reset();
    }

    /// When to give up the open appends. A short timeout doesn't change that.
    fn deadline(&self) -> Instant {
        let timeout = self.shared.send_timeout();
        let oldest = self.answers.open.front().map_or_else(|| Instant::now() + timeout, |append| append.deadline);
        oldest + WRITE_TIMEOUT.saturating_sub(timeout)
    }

    fn timed_out(&self) -> Error {
        let limit = self.shared.send_timeout().max(WRITE_TIMEOUT);
        Error::unanswered(limit, self.shared.connection.outage().as_ref())
    }
}

impl Link {
    async fn connect(&mut self, shared: &Shared) -> Result<Call> {
        // A failed transaction must not go on with a new producer, which would write outside it.
        if let (Some(_), Some(failure)) = (&shared.transaction, &lock(&shared.state).failure) {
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
}
