package io.streambus;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.grpc.Status;
import io.streambus.FakeBroker.Exchange;
import io.streambus.v1.ProduceRequest;
import io.streambus.v1.ProduceResponse;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class SendTimeoutTest {
  private static final Duration SHORT = Duration.ofMillis(1);

  private final FakeBroker broker;
  private final StreamBus client;

  SendTimeoutTest() throws IOException {
    broker = new FakeBroker();
    client = StreamBus.connect(broker.address());
  }

  @AfterEach
  void close() {
    client.close();
    broker.close();
  }

  private Exchange<ProduceRequest, ProduceResponse> open() throws InterruptedException {
    var call = broker.produces.take();
    var response = ProduceResponse.newBuilder().setPartitionCount(1).setMaxAppendBytes(16 << 20);
    response.getOpenedBuilder().setProducer("p");
    call.send(response.build());
    return call;
  }

  /** Answers the next append, which must have one record, and returns its value. */
  private static String store(Exchange<ProduceRequest, ProduceResponse> call, long offset)
      throws InterruptedException {
    var append = call.await(ProduceRequest::hasAppend).getAppend();
    assertEquals(1, append.getRecordsCount());
    var response = ProduceResponse.newBuilder();
    response.getAppendedBuilder().getPlacesBuilder().addPartitions(0).addOffsets(offset);
    call.send(response.build());
    return append.getRecords(0).getValue().toStringUtf8();
  }

  private static StreamBusException timeoutOf(CompletableFuture<Receipt> future) {
    var error = assertThrows(StreamBusException.class, () -> Futures.await(future));
    assertEquals("REQUEST_TIMED_OUT", error.name());
    return error;
  }

  @Test
  void withdrawsAWaitingRecordFromBetweenOthers() throws Exception {
    var first = client.send("t", NewRecord.of("first"));
    assertFalse(timeoutOf(client.send("t", NewRecord.of("late"), SHORT)).mayBeStored());
    var call = open();
    assertEquals("first", store(call, 0));
    assertEquals(0, first.get().offset());
    client.write("t", NewRecord.of("last"));
    assertEquals("last", store(call, 1));
  }

  @Test
  void keepsRetryingASentRecordBeforeLaterOnes() throws Exception {
    var first = client.send("t", NewRecord.of("first"));
    var call = open();
    store(call, 0);
    first.get();
    assertTrue(timeoutOf(client.send("t", NewRecord.of("late"), SHORT)).mayBeStored());
    client.flush();
    call.responses().onError(Status.UNAVAILABLE.asException());
    var last = client.send("t", NewRecord.of("last"));
    call = open();
    assertEquals("p", call.requests().take().getOpen().getProducer());
    assertEquals("late", store(call, 1));
    assertEquals("last", store(call, 2));
    assertEquals(2, last.get().offset());
  }

  @Test
  void aRefusedRecordMayBeStoredOnlyIfAnEarlierCallSentIt() throws Exception {
    var repeated = client.send("t", NewRecord.of("repeated"));
    var call = open();
    call.await(ProduceRequest::hasAppend);
    call.responses().onError(Status.UNAVAILABLE.asException());
    call = open();
    assertTrue(refuse(call, repeated).mayBeStored());
    assertFalse(refuse(call, client.send("t", NewRecord.of("new"))).mayBeStored());
  }

  private static StreamBusException refuse(
      Exchange<ProduceRequest, ProduceResponse> call, CompletableFuture<Receipt> future)
      throws InterruptedException {
    call.await(ProduceRequest::hasAppend);
    var response = ProduceResponse.newBuilder();
    var refusal = response.getResendBuilder().addSkips(0).addRefusalsBuilder();
    refusal.getProblemBuilder().setName("INVALID_RECORD");
    call.send(response.build());
    store(call, -1);
    return assertThrows(StreamBusException.class, () -> Futures.await(future));
  }

  @Test
  void boundsTheWaitForBufferSpace() throws Exception {
    var large = NewRecord.of(new byte[11 << 20]);
    var first = client.send("t", large);
    var _ = client.send("t", large);
    var _ = client.send("t", large);
    assertFalse(timeoutOf(client.send("t", NewRecord.of("late"), SHORT)).mayBeStored());
    assertFalse(first.isDone());
    broker.produces.take().responses().onError(Status.NOT_FOUND.asException());
    assertFalse(assertThrows(StreamBusException.class, () -> Futures.await(first)).mayBeStored());
  }

  @Test
  void closeReportsAWriteThatTimedOut() {
    var writer = StreamBus.builder(broker.address()).sendTimeout(SHORT).connect();
    writer.write("t", NewRecord.of("late"));
    var error = assertThrows(StreamBusException.class, writer::close);
    assertTrue(error.getMessage().contains("was not stored"), error.getMessage());
  }
}
