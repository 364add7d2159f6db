package io.streambus.driver;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.streambus.NewRecord;
import io.streambus.StreamBus;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiConsumer;
import java.util.stream.IntStream;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** Measures the seconds that a producer takes for {@code count} records, after a warm-up. */
record Bench(String topic, int count, int valueBytes) {
  static Bench of(String[] args) {
    return new Bench(args[2], Integer.parseInt(args[3]), Integer.parseInt(args[4]));
  }

  double streamBus(StreamBus client) {
    return measure((key, value) -> client.write(topic, NewRecord.of(key, value)), client::flush);
  }

  double kafka(String servers) {
    Map<String, Object> config =
        Map.of(
            "bootstrap.servers",
            servers,
            "enable.idempotence",
            true,
            "compression.type",
            "none",
            "batch.size",
            256 << 10,
            "enable.metrics.push",
            false);
    var failure = new AtomicReference<Exception>();
    try (var producer =
        new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer())) {
      double seconds =
          measure(
              (key, value) -> {
                var _ =
                    producer.send(
                        new ProducerRecord<>(topic, key, value),
                        (place, error) -> failure.compareAndSet(null, error));
              },
              producer::flush);
      if (failure.get() != null) {
        throw new IllegalStateException(failure.get());
      }
      return seconds;
    }
  }

  private double measure(BiConsumer<byte[], byte[]> send, Runnable flush) {
    byte[][] keys =
        IntStream.range(0, 1000).mapToObj(i -> ("key-" + i).getBytes(UTF_8)).toArray(byte[][]::new);
    byte[] value = new byte[valueBytes];
    long startNanos = 0;
    for (int round = 0; round < 2; round++) {
      startNanos = System.nanoTime();
      for (int i = 0; i < count; i++) {
        send.accept(keys[i % keys.length], value);
      }
      flush.run();
    }
    return (System.nanoTime() - startNanos) / 1e9;
  }
}
