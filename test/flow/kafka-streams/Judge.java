import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.TopologyTestDriver;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.state.BuiltInDslStoreSuppliers;

/**
 * Prints what Kafka Streams makes of each line of a file. A line is "ID KIND SIZE EVERY GRACE", and then records as
 * "TOPIC,KEY,VALUE,TIME". The second argument is a folder for state.
 */
public class Judge {
  public static void main(String[] args) throws Exception {
    Properties config = new Properties();
    config.put("state.dir", args[1]);
    config.put("bootstrap.servers", "127.0.0.1:1");
    config.put("default.key.serde", Serdes.StringSerde.class);
    config.put("default.value.serde", Serdes.StringSerde.class);
    config.put("dsl.store.suppliers.class", BuiltInDslStoreSuppliers.InMemoryDslStoreSuppliers.class);
    // Otherwise unmatched records wait for the wall clock.
    config.put("__emit.interval.ms.kstreams.outer.join.spurious.results.fix__", 0L);
    for (String line : Files.readAllLines(Path.of(args[0]))) {
      String[] words = line.split(" ");
      StreamsBuilder builder = new StreamsBuilder();
      results(builder, words[1], millis(words[2]), millis(words[3]), millis(words[4]))
          .foreach((key, value) -> System.out.println(words[0] + " " + key + " " + value));
      try (TopologyTestDriver driver = new TopologyTestDriver(builder.build(), config)) {
        for (int index = 5; index < words.length; index++) {
          String[] record = words[index].split(",");
          driver.createInputTopic(record[0], new StringSerializer(), new StringSerializer())
              .pipeInput(record[1], record[2].isEmpty() ? null : record[2], Long.parseLong(record[3]));
        }
      }
    }
  }

  static KStream<String, String> results(StreamsBuilder builder, String kind, Duration size, Duration every, Duration grace) {
    KStream<String, String> left = builder.stream("left", Consumed.with(Serdes.String(), Serdes.String()));
    ValueJoiner<String, String, String> pair = (a, b) -> a + "+" + b;
    JoinWindows within = JoinWindows.ofTimeDifferenceAndGrace(size, grace);
    return switch (kind) {
      case "tumbling", "hopping" ->
          closed(left.groupByKey().windowedBy(TimeWindows.ofSizeAndGrace(size, grace).advanceBy(every)).reduce(Judge::add));
      case "sessions" ->
          closed(left.groupByKey().windowedBy(SessionWindows.ofInactivityGapAndGrace(size, grace)).reduce(Judge::add));
      case "join" -> left.join(builder.<String, String>table("right"), pair);
      case "leftJoin" -> left.leftJoin(builder.<String, String>table("right"), pair);
      case "joinStream" -> left.join(builder.<String, String>stream("right"), pair, within);
      case "leftJoinStream" -> left.leftJoin(builder.<String, String>stream("right"), pair, within);
      default -> throw new IllegalArgumentException(kind);
    };
  }

  static KStream<String, String> closed(KTable<Windowed<String>, String> windows) {
    return windows.suppress(Suppressed.untilWindowCloses(Suppressed.BufferConfig.unbounded()))
        .toStream((key, value) -> key.key() + " " + key.window().start() + " " + key.window().end());
  }

  static String add(String a, String b) {
    return Long.toString(Long.parseLong(a) + Long.parseLong(b));
  }

  static Duration millis(String text) {
    return Duration.ofMillis(Long.parseLong(text));
  }
}
