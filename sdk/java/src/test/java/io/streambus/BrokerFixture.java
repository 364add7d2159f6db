package io.streambus;

import static java.util.Objects.requireNonNull;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.function.Executable;

/** Gives each test a client of the broker at STREAMBUS_TEST_SERVER. */
abstract class BrokerFixture {
  static final String SERVER =
      requireNonNull(
          System.getenv("STREAMBUS_TEST_SERVER"),
          "Set STREAMBUS_TEST_SERVER to a broker's gRPC address");
  static final Duration PAUSE = Duration.ofMillis(10);

  final StreamBus client = StreamBus.connect(SERVER);
  final String group = unique();

  @AfterEach
  void closeClient() {
    client.close();
  }

  static String unique() {
    return "java-" + UUID.randomUUID();
  }

  static List<String> numbers(int count) {
    return IntStream.range(0, count).mapToObj(Integer::toString).toList();
  }

  /** Creates a topic, and writes the values to each of its partitions. */
  String topic(int partitions, String... values) {
    String topic = unique();
    client.admin().createTopic(NewTopic.of(topic).withPartitions(partitions)).join();
    for (int partition = 0; partition < partitions; partition++) {
      for (String value : values) {
        client.write(topic, NewRecord.of(value).withPartition(partition));
      }
    }
    client.flush();
    return topic;
  }

  List<String> texts(String topic) {
    return texts(client.subscription(topic));
  }

  static List<String> texts(SubscriptionBuilder builder) {
    return builder.untilEnd().open().stream().map(ReceivedRecord::text).toList();
  }

  /** Waits for the first values of a topic. */
  List<String> first(String topic, int count) {
    try (var records = client.subscription(topic).open()) {
      return records.stream().limit(count).map(ReceivedRecord::text).toList();
    }
  }

  long committed(String topic) {
    return client.admin().describeGroup(group).join().partitions().stream()
        .filter(partition -> partition.topic().equals(topic))
        .findFirst()
        .orElseThrow()
        .committedOffset()
        .orElse(0);
  }

  static void assertFails(String name, Executable action) {
    Throwable error = Futures.unwrap(assertThrows(RuntimeException.class, action));
    assertEquals(
        name, assertInstanceOf(StreamBusException.class, error).name(), error.getMessage());
  }
}
