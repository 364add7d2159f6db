package io.streambus;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class DurableStreamTest extends BrokerFixture {
  private final String path = unique();
  private final DurableStream stream = client.stream(path);

  @BeforeEach
  void createStream() {
    stream.create(NewStream.of("application/json").withTtl(Duration.ofHours(1))).join();
  }

  private static List<String> messages(Subscription<StreamChunk> chunks) {
    return chunks.stream().flatMap(chunk -> chunk.messages().stream()).toList();
  }

  @Test
  void appendsInOrderAndGoesOnAfterAFailure() {
    var follower = stream.follow(DurableStream.NOW);
    var appends = Stream.of("0", "{", "[1,2]").map(stream::append).toList();
    assertTrue(stream.finish().join().closed());
    assertThrows(CompletionException.class, appends.get(1)::join);
    assertEquals(numbers(3), messages(follower));
    assertEquals(List.of("1", "2"), messages(stream.read(appends.get(0).join().nextOffset())));
    assertEquals(Optional.of(Duration.ofHours(1)), stream.describe().join().ttl());
    assertFails("STREAM_CLOSED", stream.append("3")::join);
  }

  @Test
  void storesAndReadsOnceAcrossALostConnection() throws Exception {
    try (var relay = new Relay();
        var other = StreamBus.connect(relay.address())) {
      var remote = other.stream(path);
      remote.append("0").join();
      var follower = remote.follow(DurableStream.BEGINNING);
      relay.mute();
      var lost = remote.append("1");
      assertTrue(
          stream.follow(DurableStream.BEGINNING).stream()
              .anyMatch(chunk -> chunk.messages().contains("1")));
      relay.cut();
      lost.thenRun(() -> remote.finish().join()).get();
      assertEquals(numbers(2), messages(follower));
    }
  }

  @Test
  void forksDeletesAndRecreates() {
    stream.append("0").join();
    var fork = client.stream(unique());
    fork.create(NewStream.forkOf(path)).join();
    fork.append("1").join();
    assertEquals(numbers(2), messages(fork.read(DurableStream.BEGINNING)));
    fork.delete().join();
    assertFails("STREAM_NOT_FOUND", fork.describe()::join);
    fork.create(NewStream.of("application/octet-stream")).join();
    fork.append(new byte[] {0, -1}).join();
    assertArrayEquals(
        new byte[] {0, -1}, fork.read(DurableStream.BEGINNING).iterator().next().bytes());
  }
}
