package io.streambus;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class GroupReaderTest extends BrokerFixture {
  private static final Duration LONG = Duration.ofMinutes(5);

  private static void failAt(String text, GroupReader records) {
    for (var record : records) {
      if (record.text().equals(text)) {
        throw new ArithmeticException();
      }
    }
  }

  @Test
  void anExceptionLeavesItsRecordUnfinished() {
    String topic = topic(1, "a", "b", "c");
    try (var records = client.consumer(group, topic).open()) {
      assertThrows(ArithmeticException.class, () -> failAt("b", records));
      assertEquals("b", records.iterator().next().text());
      assertEquals("b", records.poll(LONG).orElseThrow().text());
    }
    assertEquals(1, committed(topic));
  }

  @Test
  void commitFinishesOnlyARecordThatTheProgramHas() {
    String topic = topic(1, "a", "b");
    var records = client.consumer(group, topic).open();
    var loop = records.iterator();
    assertEquals("a", loop.next().text());
    records.commit();
    assertTrue(loop.hasNext());
    records.commit();
    records.close();
    assertEquals(1, committed(topic));
    assertEquals(Optional.empty(), records.poll(LONG));
    assertTrue(records.hasEnded());
  }

  @Test
  void rejectAndForEachUseUpAttempts() {
    String topic = topic(1, "bad", "good");
    String dead = topic(1);
    try (var records =
        client.consumer(group, topic).attempts(2).backoff(PAUSE, PAUSE).deadLetters(dead).open()) {
      assertThrows(IllegalStateException.class, () -> records.reject(new ArithmeticException()));
      assertEquals(1, records.poll(LONG).orElseThrow().attempt());
      records.reject(new ArithmeticException());
      assertThrows(
          NumberFormatException.class,
          () -> records.forEach(record -> Integer.parseInt(record.text())));
      assertEquals("good", records.poll(LONG).orElseThrow().text());
      assertEquals(Optional.empty(), records.poll(PAUSE));
      assertFalse(records.hasEnded());
    }
    assertEquals(List.of("bad"), texts(dead));
    assertEquals(2, committed(topic));
  }

  @Test
  void throwsFinalErrors() {
    try (var records = client.consumer("", topic(1)).open()) {
      assertFails("INVALID_GROUP_ID", () -> records.iterator().hasNext());
    }
  }
}
