package io.streambus;

import io.grpc.Status;
import io.streambus.v1.EndTransactionRequest;
import io.streambus.v1.InitTransactionsRequest;
import io.streambus.v1.TransactionServiceGrpc;
import org.jspecify.annotations.Nullable;

/**
 * Runs the transactions of one transactional id, one at a time. After {@code PRODUCER_FENCED},
 * {@code INVALID_PRODUCER_ID_MAPPING} or {@code TRANSACTION_OUTCOME_UNKNOWN}, it runs no more.
 */
public final class Transactions {
  /**
   * The work of one transaction.
   *
   * @param <E> the checked exception that it may throw
   */
  @FunctionalInterface
  public interface Body<E extends Exception> {
    /** Writes the records. An exception aborts the transaction. */
    void run(Transaction transaction) throws E;
  }

  private final Connection connection;
  private final String id;
  private final int timeoutMs;
  private String producer = "";
  private boolean needsInit = true;
  private boolean running;
  private @Nullable StreamBusException fatal;

  Transactions(Connection connection, String id, int timeoutMs) {
    this.connection = connection;
    this.id = id;
    this.timeoutMs = timeoutMs;
    prepare();
  }

  /**
   * Runs the body on this thread, and commits all that it wrote or nothing.
   *
   * @throws E if the body does
   * @throws StreamBusException if a record or the commit fails
   */
  public <E extends Exception> void run(Body<E> body) throws E {
    run(body, null);
  }

  /** Also commits the group's offset after the records that the turn has handed out. */
  synchronized <E extends Exception> void run(Body<E> body, @Nullable Turn turn) throws E {
    if (running) {
      throw new IllegalStateException(
          "Transactions of " + id + " can't be nested; use the open one");
    }
    prepare();
    var records = new Producer(connection, producer);
    running = true;
    boolean enlisted = false;
    try {
      fill(records, body);
      if (turn != null && turn.unfinishedCount() > 0) {
        enlisted = true;
        Futures.await(turn.enlist(producer));
      }
      if (enlisted || records.hasTopics()) {
        commit();
      }
    } catch (Throwable e) {
      if (fatal == null && (enlisted || records.hasTopics())) {
        abort(e);
      }
      // A fenced producer's records fail with less helpful errors.
      if (e instanceof StreamBusException) {
        checkUsable();
      }
      throw e;
    } finally {
      running = false;
    }
  }

  synchronized void checkUsable() {
    if (fatal != null) {
      throw fatal.copy();
    }
  }

  /** Gets a producer at first, and after an abort that has failed. */
  private synchronized void prepare() {
    connection.checkOpen();
    checkUsable();
    if (!needsInit) {
      return;
    }
    var request =
        InitTransactionsRequest.newBuilder()
            .setTransactionalId(id)
            .setTimeoutMs(timeoutMs)
            .setProducer(producer)
            .build();
    try {
      producer =
          Futures.await(
                  connection.call(TransactionServiceGrpc.getInitTransactionsMethod(), request))
              .getProducer();
      needsInit = false;
    } catch (StreamBusException e) {
      finishIfFenced(e);
      throw e;
    }
  }

  /** Waits for all answers even if the body fails, so that no append arrives after the abort. */
  private static <E extends Exception> void fill(Producer records, Body<E> body) throws E {
    try (records) {
      body.run(new Transaction(records));
    }
  }

  private void commit() {
    try {
      end(EndTransactionRequest.newBuilder().setCommit(true), connection.timeouts.deliveryMs());
    } catch (StreamBusException e) {
      if (e.isNamed("PRODUCER_FENCED")) {
        fatal = e;
      } else if (!e.isNamed("TRANSACTION_ABORTABLE", "INVALID_TXN_STATE")) {
        fatal =
            new StreamBusException(
                Status.Code.UNKNOWN,
                "TRANSACTION_OUTCOME_UNKNOWN",
                "The commit of " + id + " may or may not have succeeded.",
                "Call transactions() again, and check the output before you repeat it.",
                e);
      }
      throw e;
    }
  }

  private void abort(Throwable reason) {
    try {
      end(EndTransactionRequest.newBuilder().setCommit(false), connection.timeouts.callMs());
    } catch (StreamBusException e) {
      needsInit = true;
      finishIfFenced(e);
      reason.addSuppressed(e);
    }
  }

  private void end(EndTransactionRequest.Builder request, int limitMs) {
    request.setTransactionalId(id).setProducer(producer);
    var call =
        new UnaryCall<>(
            connection, TransactionServiceGrpc.getEndTransactionMethod(), request.build());
    producer = Futures.await(call.timeoutMs(limitMs).start()).getProducer();
  }

  private void finishIfFenced(StreamBusException error) {
    if (error.isNamed("PRODUCER_FENCED", "INVALID_PRODUCER_ID_MAPPING")) {
      fatal = error;
    }
  }
}
