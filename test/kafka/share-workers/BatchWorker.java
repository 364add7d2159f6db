import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Treats each poll as one unit of work, which the record "bad" spoils. Each group in KAFKA_GROUPS is named after the way
 * in which that attempt ends, and reads the topic with its name.
 */
public class BatchWorker {
  public static void main(String[] args) {
    for (String ending : System.getenv("KAFKA_GROUPS").split(",")) {
      new Thread(() -> {
        while (true) work(ending);
      }).start();
    }
  }

  /** Returns when the group needs a new consumer. */
  private static void work(String ending) {
    Map<String, Object> config = Map.of("bootstrap.servers", System.getenv("KAFKA_BROKERS"), "group.id", ending,
      "share.acknowledgement.mode", "explicit");
    var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(ending));
    while (true) {
      var records = consumer.poll(Duration.ofMillis(100));
      boolean isSpoiled = reportsBad(ending, records);
      if (isSpoiled && ending.equals("kill")) Runtime.getRuntime().halt(1);
      if (isSpoiled && ending.equals("close")) consumer.close();
      // After a timeout, the consumer stays open and sends heartbeats, as it does while its thread hangs.
      if (isSpoiled && (ending.equals("close") || ending.equals("timeout"))) return;
      for (var record : records) {
        var type = AcknowledgeType.ACCEPT;
        if (isSpoiled && ending.equals("release")) type = AcknowledgeType.RELEASE;
        if (record.value().equals("bad") && ending.equals("reject")) type = AcknowledgeType.REJECT;
        if (type == AcknowledgeType.ACCEPT) System.out.println(ending + " done " + record.value());
        consumer.acknowledge(record, type);
      }
      consumer.commitSync();
    }
  }

  private static boolean reportsBad(String ending, ConsumerRecords<String, String> records) {
    for (var record : records) {
      if (!record.value().equals("bad")) continue;
      System.out.println(ending + " delivery " + record.deliveryCount().orElseThrow());
      return true;
    }
    return false;
  }
}
