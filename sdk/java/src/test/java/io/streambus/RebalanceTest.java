package io.streambus;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.grpc.Status;
import io.streambus.FakeBroker.Exchange;
import io.streambus.v1.ConsumeRequest;
import io.streambus.v1.ConsumeResponse;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The test plays the broker. Each handler and each onRevoked waits for a permit. */
class RebalanceTest implements RebalanceListener {
  private final BlockingQueue<String> events = new LinkedBlockingQueue<>();
  private final Semaphore permits = new Semaphore(0);
  private final FakeBroker broker;
  private final StreamBus client;
  private Exchange<ConsumeRequest, ConsumeResponse> call;

  RebalanceTest() throws IOException {
    broker = new FakeBroker();
    client = StreamBus.connect(broker.address());
  }

  @AfterEach
  void close() {
    permits.release(100);
    client.close();
    broker.close();
  }

  @Override
  public void onAssigned(TopicPartition partition) {
    events.add("assigned " + partition.partition());
  }

  @Override
  public void onRevoked(TopicPartition partition) throws InterruptedException {
    events.add("revoked " + partition.partition());
    permits.acquire();
  }

  @Override
  public void onLost(TopicPartition partition) {
    events.add("lost " + partition.partition());
  }

  private GroupConsumer start(RebalanceListener listener) throws InterruptedException {
    var consumer =
        client
            .consumer("g", "t")
            .concurrency(3)
            .rebalanceListener(listener)
            .start(record -> {
              events.add("record " + record.offset());
              permits.acquire();
              events.add("done");
            });
    join("m");
    return consumer;
  }

  private void join(String memberId) throws InterruptedException {
    call = broker.consumes.take();
    var response = ConsumeResponse.newBuilder();
    response.getJoinedBuilder().setMemberId(memberId).setHeartbeatMs(600_000);
    call.send(response.build());
  }

  private void lease(int id, int partition) {
    var response = ConsumeResponse.newBuilder();
    response.getLeaseBuilder().setId(id).setTopic("t").setTopicId("id").setPartition(partition);
    call.send(response.build());
  }

  private void deliver(int lease, int count) {
    var response = ConsumeResponse.newBuilder();
    for (int offset = 0; offset < count; offset++) {
      response.getDeliveryBuilder().addRecordsBuilder().setOffset(offset);
    }
    response.getDeliveryBuilder().setLease(lease).setNextOffset(count);
    call.send(response.build());
  }

  private void revoke(int lease, boolean keepsPartition) {
    var revoke =
        ConsumeResponse.Revoke.newBuilder().setLease(lease).setKeepsPartition(keepsPartition);
    call.send(ConsumeResponse.newBuilder().setRevoke(revoke).build());
  }

  private void expect(String... expected) throws InterruptedException {
    for (String event : expected) {
      assertEquals(event, events.take());
    }
  }

  @Test
  void revokesAfterTheHandlerAndBeforeTheRelease() throws Exception {
    start(this);
    lease(1, 0);
    deliver(1, 2);
    expect("assigned 0", "record 0");
    revoke(1, false);
    // This hook shows that the client has read the Revoke.
    lease(2, 1);
    expect("assigned 1");
    permits.release();
    expect("done", "revoked 0");
    // Requests keep their order, so an early Release would come first.
    revoke(2, true);
    assertEquals(2, call.await(ConsumeRequest::hasRelease).getRelease().getLease());
    permits.release();
    assertEquals(1, call.await(ConsumeRequest::hasRelease).getRelease().getNextOffset());
  }

  @Test
  void callsNothingWhileThePartitionStays() throws Exception {
    var consumer = start(this);
    lease(1, 0);
    expect("assigned 0");
    revoke(1, true);
    call.await(ConsumeRequest::hasRelease);
    lease(2, 0);
    call.responses().onError(Status.UNAVAILABLE.asException());
    join("m");
    lease(1, 0);
    deliver(1, 1);
    permits.release(2);
    expect("record 0", "done");
    consumer.close();
    assertEquals(List.of("revoked 0"), List.copyOf(events));
  }

  @Test
  void losesAPartitionAfterItsHandlerAndGetsItBack() throws Exception {
    start(this);
    lease(1, 0);
    deliver(1, 2);
    expect("assigned 0", "record 0");
    call.send(
        ConsumeResponse.newBuilder()
            .setAssignment(ConsumeResponse.Assignment.getDefaultInstance())
            .build());
    revoke(1, false);
    lease(2, 0);
    lease(3, 1);
    expect("assigned 1");
    permits.release();
    expect("done", "lost 0", "assigned 0");
  }

  @Test
  void losesEverythingAsANewMemberAndAfterAFinalError() throws Exception {
    var consumer = start(this);
    lease(1, 0);
    expect("assigned 0");
    call.responses().onError(Status.UNAVAILABLE.asException());
    join("other");
    lease(1, 0);
    expect("lost 0", "assigned 0");
    call.responses().onError(Status.PERMISSION_DENIED.asException());
    assertThrows(StreamBusException.class, consumer::await);
    assertEquals(List.of("lost 0"), List.copyOf(events));
  }

  @Test
  void aFailingHookEndsTheConsumerBeforeAnyRecord() throws Exception {
    var failure = new IOException("no state");
    var consumer =
        start(
            new RebalanceListener() {
              @Override
              public void onAssigned(TopicPartition partition) throws Exception {
                permits.acquire();
                throw failure;
              }
            });
    lease(1, 0);
    deliver(1, 1);
    permits.release(2);
    assertSame(failure, assertThrows(CompletionException.class, consumer::await).getCause());
    assertFalse(events.contains("record 0"));
  }
}
