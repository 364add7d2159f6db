package io.streambus;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.grpc.Status;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class ProducerTest extends BrokerFixture {
  @Test
  void keepsEveryField() {
    String topic = topic(3);
    var time = Instant.ofEpochMilli(System.currentTimeMillis() - 1000);
    var sent =
        NewRecord.of("kéy", null)
            .withPartition(2)
            .withTimestamp(time)
            .withHeader("a", "1")
            .withHeader("a", "2")
            .withHeader("b", (byte[]) null);
    assertEquals(new Receipt(2, 0), client.send(topic, sent).join());
    var record = client.subscription(topic).open().iterator().next();
    assertEquals("kéy", record.keyText());
    assertNull(record.value());
    assertEquals(time, record.timestamp());
    assertEquals("[a=1, a=2, b=null]", record.headers().toString());
    assertEquals(Optional.of("2"), record.header("a"));
  }

  @Test
  void closeWaitsForMoreRecordsThanTheBufferHolds() {
    String topic = topic(1);
    try (var writer = StreamBus.connect(SERVER)) {
      numbers(5000)
          .forEach(n -> writer.write(topic, NewRecord.of(n).withHeader("pad", new byte[8000])));
    }
    assertEquals(numbers(5000), texts(topic));
  }

  @Test
  void refusedRecordsFailNoOthers() {
    String topic = topic(1);
    client.write(topic, NewRecord.of("a"));
    var large = client.send(topic, NewRecord.of(new byte[10 << 20]));
    var huge = client.send(topic, NewRecord.of(new byte[17 << 20]));
    client.write(topic, NewRecord.of("b"));
    var astray = client.send(topic, NewRecord.of("x").withPartition(7));
    client.write(topic, NewRecord.of("c"));
    client.flush();
    assertFails("MESSAGE_TOO_LARGE", large::join);
    assertFails("MESSAGE_TOO_LARGE", huge::join);
    assertTrue(astray.isCompletedExceptionally());
    assertEquals(List.of("a", "b", "c"), texts(topic));
  }

  @Test
  void flushAndCloseReportFailedWritesOnce() {
    client.write(unique(), NewRecord.of("a"));
    var error = assertThrows(StreamBusException.class, client::flush);
    assertEquals(Status.Code.NOT_FOUND, error.code());
    assertTrue(error.remedy().contains(" ") && error.getMessage().contains(error.remedy()));
    client.flush();
    client.write(unique(), NewRecord.of("a"));
    assertFails("UNKNOWN_TOPIC_OR_PARTITION", client::close);
    assertThrows(IllegalStateException.class, () -> client.write("a", NewRecord.of("a")));
    assertThrows(IllegalStateException.class, () -> client.admin().listTopics().join());
  }

  @Test
  void callbackMayWaitForLaterRecordsFlushAndClose() throws Exception {
    String topic = topic(1);
    try (var relay = new Relay()) {
      var writer = StreamBus.connect(relay.address());
      relay.mute();
      var first = writer.send(topic, NewRecord.of("a"));
      var second = writer.send(topic, NewRecord.of("b"));
      var sum =
          first.thenApply(receipt -> {
            long offsets =
                second.join().offset() + writer.send(topic, NewRecord.of("c")).join().offset();
            writer.flush();
            writer.close();
            return offsets;
          });
      relay.cut();
      assertEquals(3, sum.get());
    }
  }

  @Test
  void storesOnceWhenTheAnswerIsLost() throws Exception {
    String topic = topic(1);
    try (var relay = new Relay();
        var writer = StreamBus.connect(relay.address() + "," + SERVER)) {
      writer.send(topic, NewRecord.of("a")).join();
      relay.mute();
      var lost = writer.send(topic, NewRecord.of("b"));
      first(topic, 2);
      relay.goDown();
      assertEquals(new Receipt(0, 1), lost.get());
    }
    assertEquals(List.of("a", "b"), texts(topic));
  }

  @Test
  void givesUpAtTheTimeLimit() throws Exception {
    try (var relay = new Relay();
        var writer = StreamBus.builder(relay.address()).deliveryTimeout(PAUSE).connect()) {
      relay.goDown();
      assertFails("REQUEST_TIMED_OUT", writer.send("orders", NewRecord.of("a"))::join);
      var error = assertThrows(StreamBusException.class, () -> StreamBus.connect(relay.address()));
      assertTrue(error.getMessage().contains(relay.address()), error.getMessage());
    }
  }

  @Test
  void outlivesTheRequestOfAGrpcServer() throws Exception {
    String topic = topic(1);
    var request = io.grpc.Context.ROOT.withCancellation();
    request.cancel(null);
    request.call(() -> client.admin().deleteTopic(topic)).join();
    assertFalse(client.admin().listTopics().join().contains(topic));
  }
}
