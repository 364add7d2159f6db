import java.util.Properties;
import java.util.Scanner;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.KTable;
import org.apache.kafka.streams.state.BuiltInDslStoreSuppliers;

/**
 * Kafka Streams' side of the benchmark. The arguments are the broker and a folder. A line "NAME ROW SUBJECT" starts a
 * count, which prints the time of its first record. The next line ends it.
 */
public class KeyedCount {
  static boolean hasBegun;

  public static void main(String[] args) {
    Scanner lines = new Scanner(System.in);
    while (lines.hasNextLine()) {
      String[] words = lines.nextLine().split(" ");
      Properties config = new Properties();
      config.put("bootstrap.servers", args[0]);
      config.put("state.dir", args[1]);
      config.put("application.id", words[0]);
      config.put("processing.guarantee", "exactly_once_v2");
      config.put("enable.metrics.push", false);
      config.put("producer.batch.size", 262144);
      config.put("default.key.serde", Serdes.StringSerde.class);
      config.put("default.value.serde", Serdes.ByteArraySerde.class);
      if (words[2].endsWith("memory")) {
        config.put("dsl.store.suppliers.class", BuiltInDslStoreSuppliers.InMemoryDslStoreSuppliers.class);
      }

      hasBegun = false;
      StreamsBuilder builder = new StreamsBuilder();
      KStream<String, byte[]> input = builder.<String, byte[]>stream("input").peek((key, value) -> {
        if (!hasBegun) System.out.println(System.currentTimeMillis());
        hasBegun = true;
      });
      KTable<String, Long> counts = input.groupByKey().count();
      if (words[1].equals("count-to")) counts.toStream().to(words[0] + "-out");
      try (KafkaStreams streams = new KafkaStreams(builder.build(), config)) {
        streams.start();
        lines.nextLine();
      }
      System.out.println("ended");
    }
  }
}
