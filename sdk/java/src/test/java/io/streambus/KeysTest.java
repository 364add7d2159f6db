package io.streambus;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class KeysTest extends BrokerFixture {
  private final String topic = unique();
  private final Keys keys = client.keys(topic);

  @BeforeEach
  void createTopic() {
    client.admin().createTopic(NewTopic.of(topic).withConfig("key.index", "latest")).join();
  }

  @Test
  void checksConditions() {
    var record = NewRecord.of("a", "1");
    assertFails("KEY_CHANGED", keys.replace(record)::join);
    assertEquals(new Receipt(0, 0), keys.putIfAbsent(record).join());
    assertFails("KEY_CHANGED", keys.putIfAbsent(record)::join);
    keys.replace(NewRecord.of("a", "2"), 0).join();
    assertFails("KEY_CHANGED", keys.replace(record, 0)::join);
    assertEquals("2", keys.get("a").join().orElseThrow().text());
    keys.delete("a").join();
    assertEquals(Optional.empty(), keys.get("a").join());
  }

  @Test
  void listsAllPages() {
    numbers(2500).forEach(n -> client.write(topic, NewRecord.of("k" + n, n)));
    client.send(topic, NewRecord.of("other", "x")).join();
    assertEquals(
        numbers(2500).stream().sorted().toList(), keys.list("k").map(StoredRecord::text).toList());
  }

  @Test
  void cancelledReadsBreakNoWrite() throws Exception {
    String other = topic(1, "a");
    Callable<Void> work =
        () -> {
          for (int i = 0; i < 100; i++) {
            first(other, 1);
            keys.put(NewRecord.of("a", "1")).join();
          }
          return null;
        };
    var threads = Executors.newCachedThreadPool();
    try {
      for (var outcome : threads.invokeAll(Collections.nCopies(32, work))) {
        outcome.get();
      }
    } finally {
      threads.shutdown();
    }
    assertEquals(3199, keys.get("a").join().orElseThrow().offset());
  }

  @Test
  void neverRepeatsAWriteThatMayHaveSucceeded() throws Exception {
    try (var relay = new Relay();
        var writer = StreamBus.connect(relay.address() + "," + SERVER)) {
      relay.mute();
      var lost = writer.keys(topic).put(NewRecord.of("a", "1"));
      first(topic, 1);
      relay.goDown();
      assertFails("NETWORK_EXCEPTION", lost::join);
      writer.keys(topic).put(NewRecord.of("a", "2")).join();
    }
    assertEquals(List.of("1", "2"), texts(topic));
  }
}
