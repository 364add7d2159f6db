//! Transactions. A task ends each one, so that a dropped future can't leave it half ended.

use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{Mutex, oneshot};
use tokio::task::JoinHandle;

use crate::connection::{Connection, WRITE_TIMEOUT};
use crate::producer::Producer;
use crate::proto::{self, EndTransactionRequest, InitTransactionsRequest};
use crate::{Code, Error, ErrorKind, Place, Receipt, Record, Result};

/// Runs one transaction at a time; see [`Client::transactional_producer`](crate::Client::transactional_producer).
///
/// After [`ErrorKind::ProducerFenced`] or [`ErrorKind::TransactionOutcomeUnknown`], it begins no more transactions.
#[derive(Debug)]
pub struct TransactionalProducer(Arc<Mutex<State>>);

#[derive(Debug)]
struct State {
    connection: Arc<Connection>,
    /// The transactional id, the timeout, and the latest producer.
    identity: InitTransactionsRequest,
    needs_init: bool,
    finished: Option<Error>,
}

impl TransactionalProducer {
    pub(crate) async fn init(connection: Arc<Connection>, id: String, timeout: Option<Duration>) -> Result<Self> {
        let timeout_ms = proto::duration_ms("the transaction timeout", timeout)?;
        let identity = InitTransactionsRequest { transactional_id: id, timeout_ms, producer: String::new() };
        let mut state = State { connection, identity, needs_init: true, finished: None };
        state.prepare().await?;
        Ok(Self(Arc::new(Mutex::new(state))))
    }

    /// Begins a transaction, once the previous one has ended. Cancel safe.
    pub async fn begin(&mut self) -> Result<Transaction<'_>> {
        self.begin_shared().await
    }

    pub(crate) async fn begin_shared(&self) -> Result<Transaction<'_>> {
        let mut state = self.0.clone().lock_owned().await;
        state.prepare().await?;
        let producer = state.identity.producer.clone();
        let records = Arc::new(Producer::new(state.connection.clone(), Some(producer.clone())));
        let output = Output(records.clone());
        let (decide, decision) = oneshot::channel();
        let ended = tokio::spawn(async move { state.end(&records, decision.await.unwrap_or(Decision::Abort)).await });
        Ok(Transaction { output, producer, decide, ended, owner: PhantomData })
    }

    /// Waits for the last transaction to end, and fails if no other can begin.
    pub(crate) async fn check(&self) -> Result<()> {
        self.0.lock().await.prepare().await
    }
}

#[derive(Debug)]
enum Decision {
    Commit,
    Abort,
}

impl State {
    async fn prepare(&mut self) -> Result<()> {
        if let Some(error) = &self.finished {
            return Err(error.clone());
        }
        if self.needs_init {
            let response = self.connection.call(self.identity.clone()).await;
            self.identity.producer = response.inspect_err(|error| self.note(error))?.producer;
            self.needs_init = false;
        }
        Ok(())
    }

    async fn end(&mut self, records: &Producer, decision: Decision) -> Result<()> {
        let stored = records.close().await;
        let empty = records.is_unused();
        match (decision, stored) {
            (Decision::Abort, _) if empty => Ok(()),
            (Decision::Abort, _) => self.abort().await,
            (Decision::Commit, stored) if empty => stored,
            (Decision::Commit, Ok(())) => self.commit().await,
            (Decision::Commit, Err(error)) => self.abort_after(error).await,
        }
    }

    async fn commit(&mut self) -> Result<()> {
        if self.connection.closing.is_cancelled() {
            return self.abort_after(Error::closed()).await;
        }
        let request = EndTransactionRequest { commit: true, ..self.abort_request() };
        let error = match self.connection.retry().unary(request, WRITE_TIMEOUT, |_| true).await {
            Ok(response) => {
                self.identity.producer = response.producer;
                return Ok(());
            }
            Err(error) if matches!(error.name(), "TRANSACTION_ABORTABLE" | "INVALID_TXN_STATE") => {
                return self.abort_after(error).await;
            }
            Err(error) if error.kind() == ErrorKind::ProducerFenced => error,
            Err(error) => Error::new(
                Code::Unknown,
                "TRANSACTION_OUTCOME_UNKNOWN",
                format!("the commit ended with {}: {}", error.name(), error.reason()),
                "Create a new producer, and check the outcome before you repeat the transaction.",
            ),
        };
        Err(self.finished.insert(error).clone())
    }

    async fn abort(&mut self) -> Result<()> {
        let response = self.connection.call(self.abort_request()).await;
        self.needs_init = response.is_err();
        self.identity.producer = response.inspect_err(|error| self.note(error))?.producer;
        Ok(())
    }

    /// Reports the cause, unless the abort shows that the producer is finished.
    async fn abort_after(&mut self, cause: Error) -> Result<()> {
        let _ = self.abort().await;
        Err(self.finished.clone().unwrap_or(cause))
    }

    fn abort_request(&self) -> EndTransactionRequest {
        let InitTransactionsRequest { transactional_id, producer, .. } = self.identity.clone();
        EndTransactionRequest { transactional_id, producer, commit: false }
    }

    fn note(&mut self, error: &Error) {
        if matches!(error.name(), "PRODUCER_FENCED" | "INVALID_PRODUCER_ID_MAPPING") {
            self.finished = Some(error.clone());
        }
    }
}

/// Records that become visible together, or not at all. Dropping it aborts it in the background.
#[derive(Debug)]
#[must_use = "a transaction is aborted unless you commit it"]
pub struct Transaction<'a> {
    pub(crate) output: Output,
    producer: String,
    decide: oneshot::Sender<Decision>,
    ended: JoinHandle<Result<()>>,
    owner: PhantomData<&'a mut TransactionalProducer>,
}

impl Transaction<'_> {
    /// Adds a record, and waits for its place.
    pub async fn send(&self, topic: &str, record: Record) -> Result<Place> {
        self.output.send(topic, record).await
    }

    /// Adds a record without waiting for its answer.
    pub async fn enqueue(&self, topic: &str, record: Record) -> Result<Receipt> {
        self.output.enqueue(topic, record).await
    }

    /// Waits for all records, and commits. If one of them has failed, it aborts and returns that error.
    ///
    /// # Cancel safety
    ///
    /// Once the future has been polled, the commit goes on without it.
    pub async fn commit(self) -> Result<()> {
        self.end(Decision::Commit).await
    }

    /// Discards the records. They stay invisible even if this fails.
    pub async fn abort(self) -> Result<()> {
        self.end(Decision::Abort).await
    }

    /// Returns the producer for `Enlist`.
    pub(crate) fn enlist(&self) -> String {
        self.output.0.mark_used();
        self.producer.clone()
    }

    async fn end(self, decision: Decision) -> Result<()> {
        let _ = self.decide.send(decision);
        self.ended.await.unwrap_or_else(|_| Err(Error::closed()))
    }
}

/// Adds records to the transaction of [`Consumer::transform`](crate::Consumer::transform).
#[derive(Clone, Debug)]
pub struct Output(Arc<Producer>);

impl Output {
    pub(crate) fn has_timed_out(&self) -> bool {
        self.0.has_timed_out()
    }

    /// Adds a record, and waits for its place.
    pub async fn send(&self, topic: &str, record: Record) -> Result<Place> {
        self.0.send(topic, record).await
    }

    /// Adds a record without waiting for its answer. If it fails, so does the transaction.
    pub async fn enqueue(&self, topic: &str, record: Record) -> Result<Receipt> {
        self.0.enqueue(topic, record).await
    }
}
